//! Whether a replica can go offline if its partition has no state in ZooKeeper.
//!
//! A replica must be offline before it is deleted. A partition has no state if a controller died while it deleted the
//! topic's znodes, or if it was added to a topic that is being deleted (rule `late-partitions`).

use crate::era::Release;

rule! {
    /// Whether a replica can go offline if its partition has no state in ZooKeeper.
    StatelessReplica("stateless-replica", Controlling) {
        /// No. The deletion of its topic never ends, and nobody can use the topic's name again.
        Stays("stays", "before KAFKA-6650", [(Release::FIRST, Release::new(2, 0, 0))]),
        /// Yes.
        GoesOffline("goes-offline", "KAFKA-6650", [(Release::new(2, 0, 0), Release::NEXT)]),
    }
}

impl StatelessReplica {
    /// Whether it goes offline.
    pub fn goes_offline(self) -> bool {
        self == StatelessReplica::GoesOffline
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::rules::Rule;

    #[test]
    fn situations() {
        for (release, expected) in
            [(Release::new(1, 0, 2), false), (Release::new(1, 1, 1), false), (Release::new(2, 0, 0), true)]
        {
            let rule = StatelessReplica::of(release);
            assert_eq!(rule.goes_offline(), expected, "{release}");
        }
    }
}
