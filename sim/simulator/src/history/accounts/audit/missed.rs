//! What a reader has missed because retention, DeleteRecords or compaction removed it first.

use kafka::ids::{Offset, TopicPartition};

/// The records of one partition that retention or DeleteRecords deleted before a reader had read them.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct DeletedUnread {
    /// The name of the reader: `group` followed by the group id, or the name of a consumer without a group.
    pub reader: String,
    /// The partition that had the records.
    pub partition: TopicPartition,
    /// The number of acknowledged records that were deleted before the reader had read them.
    pub deleted: u64,
    /// How many of the `deleted` records an operator deleted with DeleteRecords. Retention deleted the others.
    pub by_operator: u64,
    /// The number of acknowledged records that the reader skipped when `auto.offset.reset=latest` moved it to the end
    /// of the log. Deleted records are not counted.
    pub skipped: u64,
}

/// A key whose value a reader has received, and whose tombstone expired before the reader reached it.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct MissedTombstone {
    /// The name of the reader: `group` followed by the group id, or the name of a consumer without a group.
    pub reader: String,
    /// The partition that had the tombstone.
    pub partition: TopicPartition,
    /// The key, as quoted text or as hexadecimal bytes.
    pub key: String,
    /// The offset of the tombstone.
    pub offset: Offset,
}
