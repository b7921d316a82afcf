//! What is remembered about external producers, and about their requests in flight.

use crate::history::accounts::transactions::TransactionKey;
use kafka::collections::SortedMap;
use kafka::ids::{ConnectionId, NodeId, Offset, ProducerIdAndEpoch, TopicPartition};
use kafka::log::batch::{BatchHeader, RecordSet};
use kafka::log::partition_log::BatchInfo;
use kafka::messages::produce::Acks;
use kafka::time::Time;
use std::sync::Arc;

/// What the checkers remember about external producers.
#[derive(Clone, Default, Debug)]
pub(crate) struct Writes {
    /// The latest acknowledged batch of each writer in each partition, with its base sequence.
    latest: SortedMap<Writer, SortedMap<TopicPartition, (i32, BatchInfo)>>,
    /// For each `transactional.id`, the producer that has acquired it most recently, and that producer's client node.
    pub owners: SortedMap<Arc<str>, (ProducerIdAndEpoch, NodeId)>,
}

/// The batches whose order Kafka guarantees: those of one idempotent producer, or else those of one connection.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
enum Writer {
    Idempotent(ProducerIdAndEpoch),
    Connection(ConnectionId),
}

/// A Produce request in flight.
#[derive(Clone, Debug)]
pub(crate) struct Produce {
    pub acks: Acks,
    pub at: Time,
    pub parts: Vec<Part>,
}

/// The records that a Produce request has for one partition.
#[derive(Clone, Debug)]
pub(crate) struct Part {
    pub partition: TopicPartition,
    /// The header of the first batch in `set`. Only in message formats before v2 can `set` have several batches.
    pub header: BatchHeader,
    pub set: RecordSet,
    pub transaction: Option<TransactionKey>,
    /// The client that had taken over the producer's `transactional.id` before the batch was first sent.
    pub successor: Option<NodeId>,
}

impl Part {
    pub(crate) fn is_idempotent(&self) -> bool {
        self.header.magic >= 2 && self.header.producer_id >= 0
    }

    pub(crate) fn producer(&self) -> ProducerIdAndEpoch {
        (self.header.producer_id, self.header.producer_epoch)
    }
}

impl Writes {
    pub fn on_close(&mut self, connection: ConnectionId) {
        self.latest.remove(&Writer::Connection(connection));
    }

    pub fn topic_is_deleted(&mut self, partition: TopicPartition) {
        self.latest.values_mut().for_each(|batches| _ = batches.remove(&partition));
    }

    /// Forgets the batches that are below `start` of their partition.
    pub fn forget_below(&mut self, start: impl Fn(TopicPartition) -> Offset) {
        self.latest.retain(|_, batches| {
            batches.retain(|partition, (_, batch)| batch.last_offset >= start(*partition));
            !batches.is_empty()
        });
    }

    /// Stores an acknowledged batch. Returns it and the writer's previous batch in the order in which they were sent.
    pub(crate) fn in_sent_order(
        &mut self,
        connection: ConnectionId,
        part: &Part,
        batch: BatchInfo,
    ) -> Option<[BatchInfo; 2]> {
        let sequence = part.header.base_sequence;
        if !part.is_idempotent() {
            // A broker answers the requests of a connection in order.
            let batches = self.latest.entry(Writer::Connection(connection)).or_default();
            let (_, previous) = batches.insert(part.partition, (0, batch))?;
            return Some([previous, batch]);
        }
        let batches = self.latest.entry(Writer::Idempotent(part.producer())).or_default();
        let (previous_sequence, previous) = batches.insert(part.partition, (sequence, batch))?;
        // Sequence numbers wrap around after `i32::MAX`. A producer whose state has expired may also restart at 0.
        match sequence.wrapping_sub(previous_sequence) & i32::MAX {
            _ if sequence == 0 => None,
            0 => None,
            ahead if ahead < 1 << 30 => Some([previous, batch]),
            _ => Some([batch, previous]),
        }
    }
}
