//! A node with an empty metadata log can catch up by replaying the whole log, or by starting from a snapshot.

use crate::era::Release;

rule! {
    /// What the KRaft leader sends first to a controller or broker whose metadata log is empty.
    EmptyFollower("empty-follower", Electing) {
        /// An empty replica fetches the metadata log from the start, if the leader still has the first record.
        ReadsTheLog("reads-the-log", "before KAFKA-15078", [(Release::FIRST, Release::new(3, 6, 0))]),
        /// An empty replica fetches the newest snapshot, if there is one, and then the rest of the metadata log.
        TakesASnapshot("takes-a-snapshot", "KAFKA-15078", [(Release::new(3, 6, 0), Release::NEXT)]),
    }
}

impl EmptyFollower {
    /// Returns whether a replica with an empty metadata log gets a snapshot even if the KRaft leader still has the
    /// whole log.
    pub fn takes_a_snapshot(self) -> bool {
        self == EmptyFollower::TakesASnapshot
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::rules::Rule;

    #[test]
    fn from_3_6_on_a_snapshot_comes_first() {
        for (release, takes) in [(Release::new(3, 5, 2), false), (Release::new(3, 6, 0), true)] {
            assert_eq!(EmptyFollower::of(release).takes_a_snapshot(), takes, "{release}");
        }
    }
}
