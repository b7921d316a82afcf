//! A voter that restarts and does not learn of the current leader starts an unnecessary election.

use crate::era::Release;

rule! {
    /// To which voters the leader of a KRaft quorum sends BeginQuorumEpoch, and how often.
    BeginQuorumEpoch("begin-quorum-epoch", Electing) {
        /// The leader sends BeginQuorumEpoch to each voter only until that voter has responded. A voter that restarts
        /// later knows no leader, and starts an election.
        Once("once", "KIP-595", [(Release::FIRST, Release::new(3, 9, 0))]),
        /// The leader sends BeginQuorumEpoch to all voters periodically.
        Repeated("repeated", "KAFKA-16536", [(Release::new(3, 9, 0), Release::new(4, 2, 0))]),
        /// The leader sends BeginQuorumEpoch periodically to the voters that are not fetching.
        RepeatedToTheSilent("repeated-to-the-silent", "KAFKA-16926", [(Release::new(4, 2, 0), Release::NEXT)]),
    }
}

impl BeginQuorumEpoch {
    /// Returns whether the leader resends BeginQuorumEpoch to a voter, half a fetch timeout after the previous one.
    pub fn tells_again(self, has_fetched_since: bool) -> bool {
        match self {
            BeginQuorumEpoch::Once => false,
            BeginQuorumEpoch::Repeated => true,
            BeginQuorumEpoch::RepeatedToTheSilent => !has_fetched_since,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_leader_resends_begin_quorum_epoch_from_3_9_on() {
        for (rule, silent, fetching) in [
            (BeginQuorumEpoch::Once, false, false),
            (BeginQuorumEpoch::Repeated, true, true),
            (BeginQuorumEpoch::RepeatedToTheSilent, true, false),
        ] {
            assert_eq!((rule.tells_again(false), rule.tells_again(true)), (silent, fetching), "{rule}");
        }
    }
}
