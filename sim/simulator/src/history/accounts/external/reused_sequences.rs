//! Finds the records that a broker has acknowledged without appending them.
//!
//! A broker recognizes a retry only by its producer id, epoch and sequence numbers. If a client gives these to other
//! records, the broker answers with the offset of the earlier batch, and the new records are lost. So are the same
//! records in a new transaction, if the earlier batch was aborted.

use super::record_id::RecordId;
use kafka::collections::SortedMap;
use kafka::ids::{Offset, TopicPartition};
use kafka::log::batch::RecordBatch;
use kafka::log::records::Record;
use kafka::messages::Request;

/// The records of one batch that a broker has dropped as a duplicate, although the log does not have them.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct DroppedBatch {
    pub partition: TopicPartition,
    /// The base offset of the earlier batch, which the broker has acknowledged again.
    pub offset: Offset,
    /// The base sequence number of both batches.
    pub sequence: i32,
    /// The CRC of the dropped batch.
    pub crc: u32,
    /// The id of each lost record, if it has one.
    pub ids: Vec<Option<Box<str>>>,
}

/// A broker remembers five batches of a producer. A client may have sent each with several timestamps.
const REMEMBERED: usize = 16;

/// The CRCs of the last batches of each transactional producer.
#[derive(Clone, Default, Debug)]
pub struct TransactionalBatches {
    producers: SortedMap<i64, SortedMap<TopicPartition, LastBatches>>,
}

#[derive(Clone, Default, Debug)]
struct LastBatches {
    open: Vec<u32>,
    aborted: Vec<u32>,
}

fn remember(all: &mut Vec<u32>, crc: u32) {
    all.retain(|known| *known != crc);
    if all.len() == REMEMBERED {
        all.remove(0);
    }
    all.push(crc);
}

impl TransactionalBatches {
    /// Takes a request that leaves its client.
    pub fn on_request(&mut self, request: &Request) {
        match request {
            Request::Produce(produce) if produce.transactional_id.is_some() => {
                for (partition, records) in &produce.partitions {
                    for batch in records.entries() {
                        self.on_batch(*partition, batch);
                    }
                }
            }
            Request::EndTxn(end) => self.on_end(end.producer.0, end.committed),
            _ => {}
        }
    }

    pub fn on_batch(&mut self, partition: TopicPartition, batch: &RecordBatch) {
        let own = self.producers.entry(batch.header.producer_id).or_default();
        remember(&mut own.entry(partition).or_default().open, batch.header.crc);
    }

    pub fn on_end(&mut self, producer: i64, is_committed: bool) {
        let Some(own) = self.producers.get_mut(&producer) else { return };
        for last in own.values_mut() {
            for crc in last.open.drain(..).filter(|_| !is_committed) {
                remember(&mut last.aborted, crc);
            }
        }
    }

    /// Returns the CRCs of the batches that a producer had aborted when it first sent this one.
    pub fn aborted_before(&self, partition: TopicPartition, sent: &RecordBatch) -> &[u32] {
        let last = self.producers.get(&sent.header.producer_id).and_then(|own| own.get(&partition));
        last.filter(|last| !last.aborted.contains(&sent.header.crc)).map_or(&[], |last| &last.aborted)
    }
}

/// Timestamps do not count, because some clients set them anew for a retry, and a broker may replace them.
fn has_same_content(one: &Record, other: &Record) -> bool {
    one.key == other.key && one.value == other.value && one.headers == other.headers
}

impl DroppedBatch {
    /// Compares an acknowledged batch with the batch that the log has at its offset. Returns `None` unless the broker
    /// has mistaken `sent` for a retry of `stored`. `aborted` comes from [`TransactionalBatches::aborted_before`].
    pub fn find(
        partition: TopicPartition,
        sent: &RecordBatch,
        stored: &RecordBatch,
        aborted: &[u32],
        record_id: Option<&RecordId>,
    ) -> Option<DroppedBatch> {
        let numbers = |batch: &RecordBatch| {
            (batch.header.producer_id, batch.header.producer_epoch, batch.header.base_sequence)
        };
        if numbers(sent) != numbers(stored) {
            return None;
        }
        let sent_records: Vec<Record> = sent.records().map_while(Result::ok).collect();
        let stored_records: Vec<Record> = stored.records().map_while(Result::ok).collect();
        // Compaction has removed some records, so what the batch had is unknown.
        if sent_records.len() != stored_records.len() {
            return None;
        }
        let mut ids = Vec::new();
        for (record, at_its_offset) in sent_records.iter().zip(&stored_records) {
            let is_stored = has_same_content(record, at_its_offset)
                || stored_records.iter().any(|other| has_same_content(record, other));
            if !is_stored || aborted.contains(&stored.header.crc) {
                ids.push(record_id.and_then(|record_id| record_id.read(partition.topic, record)));
            }
        }
        if ids.is_empty() {
            return None;
        }
        Some(DroppedBatch {
            partition,
            offset: stored.header.base_offset,
            sequence: sent.header.base_sequence,
            crc: sent.header.crc,
            ids,
        })
    }
}
