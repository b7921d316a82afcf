//! Finds the key of a tombstone that an application has sent, so that reports can name the record `tombstone(key)`.

use crate::base::record_name;
use crate::history::accounts::ledger::{Outcome, Send};
use crate::history::observation::cleanup::CleanupHistory;
use crate::history::observation::committed_log::CommittedLog;
use kafka::ids::{NodeId, TopicPartition};
use kafka::log::batch::RecordBatch;
use kafka::log::partition_log::BatchInfo;
use std::sync::Arc;

/// Returns the label `tombstone(key)` for a `send()` call whose first record is a tombstone. Returns `None` if the key
/// is not short text, if the tombstone's offset is unknown, or if retention has deleted the tombstone.
pub(super) fn name(
    committed_log: &CommittedLog,
    cleanup: Option<&CleanupHistory>,
    send: &Send,
    on_disk: &dyn Fn(NodeId, TopicPartition) -> Vec<RecordBatch>,
) -> Option<Arc<str>> {
    let batch = send.batch?;
    let offset = match send.outcome {
        Outcome::Acked(_, Some(offset)) => offset,
        _ => Some(batch.base_offset).filter(|offset| *offset == batch.last_offset)?,
    };
    let key = match cleanup.and_then(|cleanup| cleanup.contents.get(&batch)) {
        Some(content) => content.records.iter().find(|entry| entry.offset == offset)?.key.clone(),
        None => {
            let mut stored =
                committed_log.replicas.iter().flat_map(|seen| on_disk(seen.node, committed_log.partition));
            let stored = stored.find(|stored| BatchInfo::of(&stored.header) == batch)?;
            let record = stored.records().map_while(Result::ok).find(|record| record.offset == offset);
            record?.key
        }
    };
    Some(format!("tombstone({})", record_name::own(&key?)?).into())
}
