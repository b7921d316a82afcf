//! Producers assume that the partitions of a topic are numbered from 0 without gaps, but an explicit assignment can use
//! any numbers.

use crate::era::Release;

rule! {
    /// Whether the partition numbers of a new topic must be consecutive, in a cluster with ZooKeeper.
    PartitionNumbers("partition-numbers", Administering) {
        /// The numbers are not checked.
        Any("any", "before KAFKA-7864", [(Release::FIRST, Release::new(2, 3, 0))]),
        /// An assignment with a gap is rejected.
        Consecutive("consecutive", "KAFKA-7864", [(Release::new(2, 3, 0), Release::NEXT)]),
    }
}

impl PartitionNumbers {
    /// Returns whether an assignment with a gap is rejected.
    pub fn must_be_consecutive(self) -> bool {
        self == PartitionNumbers::Consecutive
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::rules::Rule;

    #[test]
    fn the_behaviour_changes_in_2_3() {
        for (release, expected) in [(Release::new(2, 2, 2), false), (Release::new(2, 3, 0), true)] {
            assert_eq!(PartitionNumbers::of(release).must_be_consecutive(), expected, "{release}");
        }
    }
}
