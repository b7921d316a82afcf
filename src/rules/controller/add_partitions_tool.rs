//! A broker checks more than a tool that writes to ZooKeeper, for example whether the topic is being deleted.

use crate::era::Release;

rule! {
    /// How `kafka-topics.sh` adds partitions in a cluster with ZooKeeper.
    AddPartitionsTool("add-partitions-tool", Administering) {
        /// The tool writes the new assignment to ZooKeeper.
        WritesZookeeper("writes-zookeeper", "before KIP-604", [(Release::FIRST, Release::new(3, 0, 0))]),
        /// The tool has no `--zookeeper` option, and sends its request to a broker.
        AsksBroker("asks-broker", "KIP-604", [(Release::new(3, 0, 0), Release::NEXT)]),
    }
}

impl AddPartitionsTool {
    /// Returns whether a broker's checks apply to the new partitions.
    pub fn asks_a_broker(self) -> bool {
        self == AddPartitionsTool::AsksBroker
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::rules::Rule;

    #[test]
    fn the_behaviour_changes_in_3_0() {
        for (release, expected) in [(Release::new(2, 8, 2), false), (Release::new(3, 0, 0), true)] {
            assert_eq!(AddPartitionsTool::of(release).asks_a_broker(), expected, "{release}");
        }
    }
}
