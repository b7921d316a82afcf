//! Tracks the batches of idempotent producers that a leader has stored with other bytes than it received.
//!
//! A topic's `compression.type` and `LogAppendTime` change the CRC, by which the checkers recognize a batch. The
//! leader's producer state shows which of the received batches it has appended at an offset.

use crate::base::nodes::Nodes;
use crate::history::observation::shared_index::SharedIndex;
use crate::history::observation::shared_list::SharedList;
use kafka::collections::SortedMap;
use kafka::config::TopicConfig;
use kafka::ids::{NodeId, TopicPartition};
use kafka::log::batch::BatchHeader;
use kafka::log::partition_log::{BatchInfo, PartitionLog};
use kafka::log::producer_state::sequence_after;
use kafka::messages::produce::ProduceRequest;

/// The number of batches that are kept for each replica until it appends them. A rejected batch is never appended, so
/// the oldest are dropped.
const MOST_RECEIVED: usize = 32;

#[derive(Clone, Debug)]
struct Rewritten {
    partition: TopicPartition,
    stored: BatchInfo,
    sent: BatchInfo,
}

#[derive(Clone, Default, Debug)]
pub(crate) struct RewrittenBatches {
    received: SortedMap<(NodeId, TopicPartition), Vec<BatchHeader>>,
    rewritten: SharedList<Rewritten>,
    by_stored_crc: SharedIndex,
}

impl RewrittenBatches {
    /// Called just before a broker handles a produce request.
    pub fn on_request(&mut self, broker: NodeId, request: &ProduceRequest, nodes: &Nodes) {
        for (partition, records) in &request.partitions {
            let replica = nodes.broker(broker).and_then(|broker| broker.replica(*partition));
            if !replica.is_some_and(|replica| may_rewrite(replica.log.config())) {
                continue;
            }
            for batch in records.entries().iter().filter(|batch| batch.header.producer_id >= 0) {
                let received = self.received.entry((broker, *partition)).or_default();
                if received.len() == MOST_RECEIVED {
                    received.remove(0);
                }
                received.push(batch.header);
            }
        }
    }

    /// Called for each batch that a leader has appended to its log.
    pub fn on_append(&mut self, leader: NodeId, log: &PartitionLog, stored: &BatchInfo) {
        let partition = log.partition();
        let Some(received) = self.received.get_mut(&(leader, partition)) else { return };
        let is_its_origin = |sent: &BatchHeader| sent.crc == stored.crc || is_stored_as(sent, stored, log);
        let Some(index) = received.iter().rposition(is_its_origin) else { return };
        let sent = BatchInfo::of(&received.remove(index));
        if sent.crc != stored.crc {
            self.by_stored_crc.push(stored.crc);
            self.rewritten.push(Rewritten { partition, stored: *stored, sent });
        }
    }

    /// Returns a stored batch with the CRC, the size and the timestamp that it had in its produce request.
    pub fn as_sent(&self, partition: TopicPartition, stored: &BatchInfo) -> BatchInfo {
        let mut candidates =
            self.by_stored_crc.places(stored.crc).filter_map(|place| self.rewritten.get(place));
        match candidates.find(|it| it.partition == partition && it.stored == *stored) {
            Some(Rewritten { sent, .. }) => {
                BatchInfo { crc: sent.crc, size: sent.size, max_timestamp: sent.max_timestamp, ..*stored }
            }
            None => *stored,
        }
    }
}

fn may_rewrite(config: &TopicConfig) -> bool {
    config.log_append_time || config.compression.is_some()
}

/// Returns whether the producer state of a log has the epoch and the sequence number of `sent` for a stored batch.
fn is_stored_as(sent: &BatchHeader, stored: &BatchInfo, log: &PartitionLog) -> bool {
    let Some(producer) = log.producers().known().get(&sent.producer_id) else { return false };
    let remembered = producer.batches.iter().find(|batch| batch.last_offset == stored.last_offset);
    let last_sequence = sequence_after(sent.base_sequence, sent.last_offset_delta);
    producer.epoch == sent.producer_epoch
        && remembered.is_some_and(|batch| batch.last_sequence == last_sequence)
}
