//! Since the sticky partitioner, a producer asks its partitioner a second time if a record needs a new batch.
//! `RoundRobinPartitioner` then counts twice. If every record starts a batch and the number of partitions is even, half
//! of the partitions get nothing.

use crate::era::Release;

rule! {
    /// Where `RoundRobinPartitioner` sends a record that needs a new batch.
    RoundRobinBatch("round-robin-batch", Producing) {
        /// The record goes to the partition whose turn it is.
        InTurn("in-turn", "KAFKA-17632", [(Release::FIRST, Release::new(2, 4, 0)), (Release::new(3, 9, 2), Release::NEXT)]),
        /// The partition whose turn it is gets skipped, and the record goes to the next one.
        Skips("skips", "KIP-480", [(Release::new(2, 4, 0), Release::new(3, 9, 2))]),
    }
}

impl RoundRobinBatch {
    /// Returns whether the partition whose turn it is gets skipped. `has_room` is true if the record fits into its
    /// last batch.
    pub fn skips(self, has_room: bool) -> bool {
        self == RoundRobinBatch::Skips && !has_room
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::rules::Rule;

    #[test]
    fn a_partition_without_room_is_skipped_until_the_fix() {
        for (release, expected) in [("2.4.0", true), ("3.9.1", true), ("3.9.2", false), ("4.0.0", false)] {
            let rule = RoundRobinBatch::of(Release::parse(release).expect("a release"));
            assert_eq!((rule.skips(false), rule.skips(true)), (expected, false), "{release}");
        }
    }
}
