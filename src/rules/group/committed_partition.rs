//! The group coordinator validates an offset commit against its own metadata, which may not have the newest partitions
//! yet.

use crate::era::Release;

rule! {
    /// For which partitions the group coordinator accepts offset commits.
    CommittedPartition("committed-partition", Coordinators) {
        /// The coordinator accepts a commit for any partition of a topic that it knows.
        OfTopic("of-topic", "before KAFKA-6796", [(Release::FIRST, Release::new(2, 0, 0))]),
        /// The coordinator accepts commits only for partitions that it knows, so it may reject a partition that was
        /// just added.
        Itself("itself", "KAFKA-6796", [(Release::new(2, 0, 0), Release::NEXT)]),
    }
}

impl CommittedPartition {
    /// Returns whether the group coordinator treats the partition of an offset commit as existing.
    pub fn exists(self, knows_topic: bool, knows_partition: bool) -> bool {
        match self {
            CommittedPartition::OfTopic => knows_topic,
            CommittedPartition::Itself => knows_partition,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn situations() {
        for (knows_topic, knows_partition, before, since) in
            [(false, false, false, false), (true, false, true, false), (true, true, true, true)]
        {
            assert_eq!(CommittedPartition::OfTopic.exists(knows_topic, knows_partition), before);
            assert_eq!(CommittedPartition::Itself.exists(knows_topic, knows_partition), since);
        }
    }
}
