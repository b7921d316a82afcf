//! Finds the last record with a given key in a replica. The search reads from the log start offset, like a
//! `read_committed` consumer.
//!
//! The search skips the transactions that the broker's transaction index lists as aborted. It therefore agrees with a
//! consumer even if compaction has lost an index entry or an abort marker.
//!
//! While a scenario waits for such a record, the search is repeated after every simulated event. Each search therefore
//! continues where the previous one ended. It starts again from the beginning only if the searched batches may have
//! changed, for example by truncation or compaction.

use crate::simulation::World;
use bytes::Bytes;
use kafka::broker::replica::view::ReplicaView;
use kafka::ids::{NodeId, Offset, TopicPartition};
use kafka::log::batch::RecordBatch;
use kafka::log::partition_log::{BatchInfo, PartitionLog};
use kafka::log::records::ControlRecord;
use kafka::messages::fetch::AbortedTransaction;
use std::sync::Mutex;

/// The offset and value of a record that was found by searching a replica's log for a key.
#[derive(Clone, Debug)]
pub struct Keyed {
    /// The record's offset.
    pub offset: Offset,
    /// The record's value. `None` is a tombstone.
    pub value: Option<Bytes>,
}

/// What a `read_committed` consumer would see for one record key if it read a replica from the log start offset.
#[derive(Clone, Debug)]
pub struct Reading {
    /// The last record with the requested key that a `read_committed` consumer would receive.
    pub latest: Option<Keyed>,
    /// The offset at which a `read_committed` consumer of the replica would stop: the last stable offset, or the offset
    /// of the first batch that cannot be read.
    pub end: Offset,
    /// Whether a consumer of the replica would stop before the last stable offset, at a corrupt or unreadable batch.
    pub is_blocked: bool,
}

/// Detects when a cached search of a replica's log is out of date. The log must be searched again from the start if any
/// of these values changes:
///
/// - the broker's incarnation;
/// - the number of times that the log cleaner replaced segments;
/// - whether a disk fault has damaged the log.
type Version = (u32, u64, bool);

#[derive(Debug)]
struct Reader {
    node: NodeId,
    partition: TopicPartition,
    key: String,
    version: Version,
    /// The last batch of the replica's log that has been searched for the record key. The next search continues after
    /// this batch.
    last: Option<BatchInfo>,
    /// The last record with the requested key among the batches read so far, as a `read_committed` consumer sees them.
    found: Option<Keyed>,
}

impl Reader {
    /// Processes the batches of one Fetch response as a `read_committed` consumer would. For each transaction in
    /// `aborted`, skips that producer's transactional batches from the transaction's first offset up to the abort
    /// marker.
    fn take(&mut self, batches: &[RecordBatch], mut aborted: Vec<AbortedTransaction>) {
        for batch in batches {
            let (info, producer) = (BatchInfo::of(&batch.header), batch.header.producer_id);
            let has_begun = |transaction: &AbortedTransaction| {
                transaction.producer_id == producer && transaction.first_offset <= info.last_offset
            };
            if info.is_control {
                if let Some(ControlRecord::Abort { .. }) = ControlRecord::of(batch) {
                    aborted.retain(|transaction| !has_begun(transaction));
                }
            } else if !(info.is_transactional && aborted.iter().any(has_begun)) {
                for record in batch.records().map_while(Result::ok) {
                    if record.key.as_deref() == Some(self.key.as_bytes()) {
                        self.found = Some(Keyed { offset: record.offset, value: record.value });
                    }
                }
            }
            self.last = Some(info);
        }
    }

    /// Continues reading the replica's log up to the last stable offset (`stable`). If reading stops at a corrupt or
    /// unreadable batch, returns the offset of that batch.
    fn catch_up(&mut self, log: &PartitionLog, stable: Offset, world: &World) -> Option<Offset> {
        let mut disk = None;
        loop {
            let start = log.start_offset();
            let from = self.last.map_or(start, |last| start.max(last.last_offset + 1));
            log.batches_from(from).first().filter(|next| next.last_offset < stable)?;
            let disk = disk.get_or_insert_with(|| world.disk(self.node).clone());
            let batches = log.read(from, stable, 1 << 20, true, disk).unwrap_or_default();
            let is_intact = |batch: &&RecordBatch| batch.is_valid() && batch.header.last_offset() >= from;
            let intact = &batches[..batches.iter().take_while(is_intact).count()];
            let Some(last) = intact.last() else { return Some(from) };
            self.take(intact, log.aborted_transactions(from, last.header.next_offset()));
        }
    }
}

/// A cache for evaluating a scenario's `latest` conditions, which check the last record with a given key in a replica.
/// For each replica and key, it stores how far the log has been searched and what was found. A clone of the cache
/// starts empty.
#[derive(Default, Debug)]
pub struct KeyReaders(Mutex<Vec<Reader>>);

impl Clone for KeyReaders {
    fn clone(&self) -> Self {
        KeyReaders::default()
    }
}

impl KeyReaders {
    /// Reads the replica `view` on the broker `node` as a `read_committed` consumer would. Returns the last record with
    /// `key`, and the offset at which the consumer would stop.
    pub fn read(&self, world: &World, node: NodeId, view: &ReplicaView<'_>, key: &str) -> Reading {
        let (log, partition) = (view.log, view.log.partition());
        let is_damaged =
            world.checks.history.get(partition).is_some_and(|known| known.damaged.contains(&node));
        let version = (world.nodes.slot(node).life, log.replacements(), is_damaged);
        let stable = log.last_stable_offset(view.high_watermark);
        let is_still_there = |last: BatchInfo| {
            last.last_offset < stable && log.batches_from(last.base_offset).first() == Some(&last)
        };
        let mut readers = self.0.lock().expect("only the thread of the run uses its readers");
        let known =
            readers.iter().position(|own| (own.node, own.partition) == (node, partition) && own.key == key);
        let mut reader = known
            .map(|index| readers.swap_remove(index))
            .filter(|reader| reader.version == version && reader.last.is_none_or(is_still_there))
            .unwrap_or_else(|| Reader {
                node,
                partition,
                key: key.to_owned(),
                version,
                last: None,
                found: None,
            });
        let end = reader.catch_up(log, stable, world).unwrap_or(stable);
        let latest = reader.found.clone().filter(|record| record.offset >= log.start_offset());
        readers.push(reader);
        Reading { latest, end, is_blocked: end < stable }
    }
}
