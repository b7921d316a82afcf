//! Attributes the time that `send()` calls wait to partitions.
//!
//! Most applications name only a topic. They learn the partition with the result, so until then only the producer
//! knows it.

use super::calls::Ledger;
use super::send::Send;
use crate::base::nodes::{Nodes, Process, Status};
use kafka::collections::SortedMap;
use kafka::ids::TopicPartition;
use kafka::time::Micros;

impl Ledger {
    /// Returns the `send()` calls without a result, oldest first, each with its partition. The partition's number is
    /// unknown if the producer has not chosen one, or if its process has ended.
    pub(crate) fn open_with_partitions(&self, nodes: &Nodes) -> Vec<(&Send, TopicPartition)> {
        let mut chosen = SortedMap::new();
        if self.open().any(|send| !send.partition.is_known()) {
            for node in self.producers.keys() {
                let slot = nodes.slot(*node);
                if let Process::Producer(producer) = &*slot.process
                    && slot.status != Status::Down
                {
                    chosen.extend(producer.partitions_of_sends());
                }
            }
        }
        self.open().map(|send| (send, chosen.get(&send.id).copied().unwrap_or(send.partition))).collect()
    }

    /// Returns the longest wait for the result of a `send()` call to a partition, or `None` if there was no call.
    /// A waiting call counts with its time so far. A call without a known partition counts for all of its topic.
    pub fn longest_wait_for(&self, partition: TopicPartition, nodes: &Nodes) -> Option<Micros> {
        let whole_topic = TopicPartition { topic: partition.topic, partition: TopicPartition::UNKNOWN };
        let mut longest = self.longest.get(&partition).max(self.longest.get(&whole_topic)).copied();
        for (send, destination) in self.open_with_partitions(nodes) {
            if destination == partition || destination == whole_topic {
                longest = longest.max(Some(send.waited(nodes.now)));
            }
        }
        // The calls of a real client are not visible, so its records have no wait.
        longest.filter(|_| self.sends.iter().any(|send| send.partition.topic == partition.topic))
    }
}
