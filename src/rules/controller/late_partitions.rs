//! The controller never creates partitions that are added to a topic that is being deleted. But the admin tool has
//! already written them into the topic's znode, where the next controller finds them.

use crate::era::Release;

rule! {
    /// What the controller does with partitions that are added to a topic that is being deleted.
    LatePartitions("late-partitions", Controlling) {
        /// The controller ignores partitions that are added to a topic while the topic is being deleted. They stay in
        /// the topic's znode, so the next controller has to delete partitions that were never created.
        Ignored("ignored", "before KAFKA-6612", [(Release::FIRST, Release::new(2, 0, 0))]),
        /// If partitions are added to a topic while it is being deleted, the controller removes them from the topic's
        /// znode.
        TakenOut("taken-out", "KAFKA-6612", [(Release::new(2, 0, 0), Release::NEXT)]),
    }
}

impl LatePartitions {
    /// Returns whether the controller removes partitions from a topic's znode if they were added while the topic was
    /// being deleted.
    pub fn are_taken_out(self) -> bool {
        self == LatePartitions::TakenOut
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::rules::Rule;

    #[test]
    fn late_partitions_are_removed_from_2_0() {
        for (release, expected) in [(Release::new(1, 1, 1), false), (Release::new(2, 0, 0), true)] {
            let rule = LatePartitions::of(release);
            assert_eq!(rule.are_taken_out(), expected, "{release}");
        }
    }
}
