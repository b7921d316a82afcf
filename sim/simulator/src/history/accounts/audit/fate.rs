//! The states in which a produced record can end.

use kafka::ids::Offset;

/// The state of a produced record at the end of the run, such as kept, deleted or lost.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum RecordFate {
    /// The current leader has the record.
    Kept,
    /// The acknowledged batch is gone, but the current leader has a second copy that a producer retry wrote. The value
    /// is the offset of that copy.
    Duplicate(Offset),
    /// Kafka does not guarantee that the record is durable, because it was never acknowledged. This state is also used
    /// if the simulator does not know which batch in the log contains the record.
    NotPromised,
    /// The current leader has the record's batch, but an operator has deleted the first records of that batch. The
    /// value is the log start offset.
    KeptFrom(Offset),
    /// An operator deleted the record with DeleteRecords. The value is the log start offset.
    Deleted(Offset),
    /// Retention deleted the record. The value is the log start offset.
    Expired(Offset),
    /// Compaction removed the record, and was allowed to. The value is the log start offset.
    Compacted(Offset),
    /// An operator deleted the record's topic.
    TopicDeleted,
    /// The record belongs to an aborted transaction.
    Aborted,
    /// The record belongs to a transaction that is still open.
    Open,
    /// The application was told that the record's transaction committed, but the marker at this offset aborted the
    /// record.
    Torn(Offset),
    /// The record is unavailable but not lost. Either its partition has no leader, or the leader's copy of the record
    /// is damaged. Other replicas have the record and may be elected leader.
    Waiting,
    /// The record was acknowledged, but the partition no longer has it.
    Lost {
        /// The configuration or fault that makes the loss expected rather than a bug, such as `acks=1`,
        /// `unclean-election` or `power-loss`. `None` if nothing allows the loss.
        declared: Option<&'static str>,
        /// Text for the report of a lost record: which broker removed the record from its log, when and why.
        how: String,
    },
}

impl RecordFate {
    /// Returns whether the current leader has the record or a duplicate of it.
    pub fn is_kept(&self) -> bool {
        matches!(self, RecordFate::Kept | RecordFate::KeptFrom(_) | RecordFate::Duplicate(_))
    }
}
