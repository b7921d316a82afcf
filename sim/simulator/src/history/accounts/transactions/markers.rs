//! Computes the outcome of each transaction from the markers in a log.

use crate::history::observation::history::History;
use kafka::collections::{Collect, SortedMap};
use kafka::coordinator::is_internal;
use kafka::ids::{NodeId, Offset, TopicPartition};
use kafka::log::batch::RecordBatch;
use kafka::log::records::{CONTROL, ControlRecord, TRANSACTIONAL};
use std::collections::BTreeMap;

/// The outcome of a transactional batch according to the markers in the log.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub enum Decided {
    /// The batch's transaction was committed. The value is the offset of the commit marker.
    Committed(Offset),
    /// The batch's transaction was aborted. The value is the offset of the abort marker.
    Aborted(Offset),
    /// The batch's transaction is still open: the log has no commit or abort marker for it yet.
    Open,
}

/// Returns the outcome of each transactional batch in a log, by base offset.
pub fn decided(log: &[RecordBatch]) -> BTreeMap<Offset, Decided> {
    let mut all = BTreeMap::new();
    let mut open: SortedMap<i64, Vec<Offset>> = SortedMap::new();
    for batch in log.iter().filter(|batch| batch.header.attributes & (TRANSACTIONAL | CONTROL) != 0) {
        let (offset, producer) = (batch.header.base_offset, batch.header.producer_id);
        let decided = match ControlRecord::of(batch) {
            // Skip an empty control batch. Compaction can remove a transaction marker's record and keep its batch
            // header.
            None if batch.header.attributes & CONTROL != 0 => continue,
            None => {
                all.insert(offset, Decided::Open);
                open.entry(producer).or_default().push(offset);
                continue;
            }
            Some(ControlRecord::Commit { .. }) => Decided::Committed(offset),
            Some(ControlRecord::Abort { .. }) => Decided::Aborted(offset),
            Some(ControlRecord::Other(_)) => continue,
        };
        all.extend(open.remove(&producer).unwrap_or_default().into_iter().map(|of| (of, decided)));
    }
    all
}

/// For each partition, the transactional batches in the leader's log. Each batch comes with the outcome of its
/// transaction: committed, aborted or still open.
pub(crate) type Written = SortedMap<TopicPartition, Vec<(RecordBatch, Decided)>>;

/// Reads the transactional batches from the leaders' logs, except in internal topics. Transaction markers count only if
/// they are below the high watermark.
pub(crate) fn written(
    history: &History,
    on_disk: &dyn Fn(NodeId, TopicPartition) -> Vec<RecordBatch>,
) -> Written {
    let own =
        history.committed_logs().filter(|committed_log| !is_internal(committed_log.partition.topic.name()));
    own.filter_map(|committed_log| {
        let leader = committed_log.leader()?;
        let mut log = on_disk(leader.node, committed_log.partition);
        log.retain(|batch| {
            batch.header.attributes & CONTROL == 0 || batch.header.base_offset < leader.high_watermark
        });
        let decided = decided(&log);
        let with_end = |batch: RecordBatch| decided.get(&batch.header.base_offset).map(|end| (batch, *end));
        Some((committed_log.partition, log.into_iter().filter_map(with_end).collect()))
    })
    .collect_map()
}
