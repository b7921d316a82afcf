//! Tracks the batches that idempotent producers have sent more than once.
//!
//! A leader can append an attempt after the producer has completed the batch, or after its process has ended. The
//! attempts are therefore recorded when they are sent.

use super::shared_index::SharedIndex;
use super::shared_list::SharedList;
use crate::base::nodes::Process;
use kafka::ids::TopicPartition;
use kafka::messages::produce::ProduceRequest;

/// A batch that was sent again with one producer epoch and sequence number.
#[derive(Clone, Debug)]
pub(crate) struct Retry {
    partition: TopicPartition,
    crc: u32,
    /// The CRCs that the batch had before the producer gave it another epoch or sequence number.
    pub earlier_crcs: Vec<u32>,
}

#[derive(Clone, Default, Debug)]
pub(crate) struct RetriedBatches {
    retries: SharedList<Retry>,
    by_crc: SharedIndex,
}

impl RetriedBatches {
    /// Called after the step in which a process has sent a produce request.
    pub fn on_request(&mut self, sender: &Process, request: &ProduceRequest) {
        let Process::Producer(producer) = sender else { return };
        if !producer.is_idempotent() {
            return;
        }
        for &(partition, _) in &request.partitions {
            for (batch, _) in producer.unfinished(partition).filter(|(_, attempts)| *attempts > 1) {
                for entry in batch.records.entries() {
                    let crc = entry.header.crc;
                    if self.get(partition, crc).is_none() {
                        self.by_crc.push(crc);
                        self.retries.push(Retry { partition, crc, earlier_crcs: batch.earlier_crcs.clone() });
                    }
                }
            }
        }
    }

    /// Returns the retry that has this CRC.
    pub fn get(&self, partition: TopicPartition, crc: u32) -> Option<&Retry> {
        let mut candidates = self.by_crc.places(crc).filter_map(|place| self.retries.get(place));
        candidates.find(|retry| retry.partition == partition && retry.crc == crc)
    }
}
