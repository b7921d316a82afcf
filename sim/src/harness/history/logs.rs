//! Every record that was ever committed in the topics of a service, also if retention or compaction has removed it.

use bytes::Bytes;
use kafka::ids::{Offset, Topic, TopicPartition};
use kafka::time::Time;
use std::collections::{BTreeMap, BTreeSet};

pub(crate) use simulator::observers::checkers::external::Place;

/// The log of each topic that a service reads or writes.
pub(crate) type Logs = BTreeMap<Topic, Log>;

/// The records of a topic.
#[derive(Clone, Default)]
pub(crate) struct Log {
    /// The records in the order in which a high watermark has passed them. No entry is ever removed.
    pub entries: Vec<Entry>,
    /// The indexes of the entries, in the order in which they have become [`State::Committed`].
    pub commits: Vec<usize>,
    /// The place of the first batch that was committed, but that no broker could read.
    pub unreadable: Option<Place>,
}

/// A record in a log.
#[derive(Clone, Debug)]
pub(crate) struct Entry {
    pub id: Option<Box<str>>,
    pub place: Place,
    /// The base offset and the CRC of the record's batch.
    pub batch: (Offset, u32),
    pub state: State,
    /// When a high watermark has passed the record.
    pub replicated_at: Time,
    /// When the record was committed or aborted. For an open one: when it was replicated.
    pub at: Time,
    pub timestamp: i64,
    pub key: Option<Bytes>,
    /// The value is kept only if an expectation compares it.
    pub value: Option<Bytes>,
    /// What has removed the record before its consumers were finished with it.
    pub removed_early: Option<Removal>,
}

/// Whether a `read_committed` consumer receives a record.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub(crate) enum State {
    Committed,
    /// The record's transaction has not ended.
    Open,
    Aborted,
    /// A leader that lacked the record has replaced it.
    Lost,
}

#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub(crate) enum Removal {
    /// Retention or DeleteRecords.
    Deletion,
    Compaction,
}

impl Entry {
    pub fn is_committed(&self) -> bool {
        self.state == State::Committed
    }
}

/// How far a service has read its input.
#[derive(Clone, Default)]
pub(crate) struct Positions {
    /// For each partition of the input, the offset up to which its consumers are finished. It is the lowest of the
    /// groups that commit in the topic or share it, or else the one being fetched.
    pub offsets: BTreeMap<TopicPartition, Offset>,
    /// The input topics for which a group has committed an offset, or which a share group reads.
    pub committed_topics: BTreeSet<Topic>,
}

impl Positions {
    /// Returns whether the consumers have moved past the record at `place`.
    pub fn have_passed(&self, (partition, offset): Place) -> bool {
        self.offsets.get(&partition).is_some_and(|position| *position > offset)
    }
}
