//! What a cluster reports about the logs of a service.

use kafka::ids::Offset;
use kafka::log::batch::RecordBatch;

/// A change of the committed log of a partition.
#[derive(Clone, Debug)]
pub enum LogChange {
    /// A leader's high watermark has passed this batch.
    Committed(RecordBatch),
    /// A batch with this base offset is committed, but no replica can read it.
    Unreadable(Offset),
    /// The batches from this offset on are no longer in the committed log.
    Lost(Offset),
    /// Retention or DeleteRecords has deleted the records below this offset on some replica.
    Deleted(Offset),
    /// Compaction has removed further records on some replica.
    Compacted,
}
