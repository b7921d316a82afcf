//! The input and the output of a service at one moment.

use kafka::ids::{Offset, Topic, TopicPartition};
use simulator::observers::checkers::external::RecordState;
use std::collections::BTreeMap;

pub(crate) use simulator::observers::checkers::external::Place;

/// The topics that a service reads or writes, and how far it has read.
#[derive(Default)]
pub(crate) struct Logs {
    /// Each topic, or why it cannot be read.
    pub topics: BTreeMap<Topic, Result<Log, String>>,
    /// For each partition of the input, the offset up to which its consumers are finished. It is the lowest of the
    /// groups that commit in the topic or share it, or else the one being fetched.
    pub positions: BTreeMap<TopicPartition, Offset>,
    /// Whether a group has committed an offset for an input topic, or a share group reads one.
    pub has_commits: bool,
}

/// The records of a topic.
#[derive(Default)]
pub(crate) struct Log {
    /// The records, by partition and offset.
    pub entries: Vec<Entry>,
    /// Where each batch begins, with its CRC, in the same order.
    pub batches: Vec<(Place, u32)>,
    /// Whether the log start offset of a partition has moved.
    pub has_deleted: bool,
}

/// A record in a log.
#[derive(Clone, Debug)]
pub(crate) struct Entry {
    pub id: Option<Box<str>>,
    pub place: Place,
    pub state: RecordState,
    pub timestamp: i64,
}

impl Logs {
    /// Returns the base offset and the CRC of the batch that has the record at `place`.
    pub fn batch_at(&self, place: Place) -> Option<(Offset, u32)> {
        let log = self.topics.get(&place.0.topic)?.as_ref().ok()?;
        let ((partition, base_offset), crc) = log.batches.iter().rfind(|(start, _)| *start <= place)?;
        (*partition == place.0).then_some((*base_offset, *crc))
    }
}
