//! The record that InitProducerId writes has no start time, but the coordinator's cache can keep one
//! (`completeTransitionTo`). DescribeTransactions and ListTransactions use the cache.

use crate::era::Release;

rule! {
    /// Whether a coordinator keeps the start time of the last transaction after InitProducerId.
    LastStartTime("last-start-time", Transactions) {
        /// The cache keeps the start time.
        Kept("kept", "before 4.1", [(Release::FIRST, Release::new(4, 1, 0))]),
        /// The cache has no start time, like the record.
        Cleared("cleared", "Kafka 4.1", [(Release::new(4, 1, 0), Release::NEXT)]),
    }
}

impl LastStartTime {
    /// Returns whether the cache keeps the start time of the last transaction.
    pub fn is_kept(self) -> bool {
        self == LastStartTime::Kept
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::rules::Rule;

    #[test]
    fn the_behaviour_changes_in_4_1() {
        for (release, expected) in [(Release::new(4, 0, 2), true), (Release::new(4, 1, 0), false)] {
            assert_eq!(LastStartTime::of(release).is_kept(), expected, "{release}");
        }
    }
}
