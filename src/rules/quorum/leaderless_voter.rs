//! A new quorum leader announces itself only to the voters that it knows. Other voters must discover the leader
//! themselves.

use crate::era::Release;

rule! {
    /// What a KRaft voter that knows no leader does until it starts an election.
    LeaderlessVoter("leaderless-voter", Electing) {
        /// A voter that knows no leader waits for a BeginQuorumEpoch request. If the leader does not know that this
        /// node is a voter, the leader never sends that request.
        Waits("waits", "before KAFKA-17030", [(Release::FIRST, Release::new(3, 9, 1))]),
        /// A voter without a leader sends Fetch requests to other controllers to discover the leader.
        Asks("asks", "KAFKA-17030", [(Release::new(3, 9, 1), Release::NEXT)]),
    }
}

impl LeaderlessVoter {
    /// Returns whether the voter sends Fetch requests to discover the leader.
    pub fn asks(self) -> bool {
        self == LeaderlessVoter::Asks
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::rules::Rule;

    #[test]
    fn a_voter_fetches_to_discover_the_leader_from_3_9_1_on() {
        for (release, asks) in [((3, 9, 0), false), ((3, 9, 1), true), ((4, 0, 0), true)] {
            let release = Release::new(release.0, release.1, release.2);
            assert_eq!(LeaderlessVoter::of(release).asks(), asks, "{release}");
        }
    }
}
