//! A request that adds partitions can arrive while the coordinator writes a change of the producer epoch. The first
//! check that fails decides whether the producer retries or is fenced.

use crate::era::Release;

rule! {
    /// What a coordinator checks first when a request adds partitions to a transaction.
    PendingTransition("pending-transition", Transactions) {
        /// The coordinator checks the producer id and epoch before it looks for a pending state transition.
        CheckedLast("checked-last", "before 4.0", [(Release::FIRST, Release::new(4, 0, 0))]),
        /// The coordinator first looks for a pending state transition, and responds with CONCURRENT_TRANSACTIONS.
        CheckedFirst("checked-first", "Kafka 4.0", [(Release::new(4, 0, 0), Release::NEXT)]),
    }
}

impl PendingTransition {
    /// Returns whether a pending state transition is checked before the producer id and epoch.
    pub fn is_checked_first(self) -> bool {
        self == PendingTransition::CheckedFirst
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::rules::Rule;

    #[test]
    fn the_behaviour_changes_in_4_0() {
        for (release, expected) in [(Release::new(3, 9, 2), false), (Release::new(4, 0, 0), true)] {
            assert_eq!(PendingTransition::of(release).is_checked_first(), expected, "{release}");
        }
    }
}
