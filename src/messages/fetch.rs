//! Fetch (API key 1): a follower or a consumer reads from the leader (a consumer, since KIP-392, perhaps from a
//! follower).
//!
//! | field                      | since         | why                                                        |
//! |----------------------------|---------------|------------------------------------------------------------|
//! | replica_id                 | 0             | a follower's broker id; -1 for a consumer                  |
//! | max_bytes                  | 3 (KIP-74)    | bounds the whole response                                  |
//! | records in format v2       | 4 (KIP-98)    | v1 up to version 3: converted, if the log has v2           |
//! | isolation_level            | 4 (KIP-98)    | read_committed: nothing behind an open transaction         |
//! | answer.last_stable_offset  | 4 (KIP-98)    | where the first open transaction begins                    |
//! | answer.aborted             | 4 (KIP-98)    | which records of the answer were aborted                   |
//! | log_start_offset           | 5 (KIP-107)   | the follower's; the leader's in the answer                 |
//! | session_id, session_epoch  | 7 (KIP-227)   | only what has changed since the last fetch is named        |
//! | forgotten_topics_data      | 7 (KIP-227)   | what is not read any more                                  |
//! | answer.error, .session_id  | 7 (KIP-227)   | the session is unknown; its id                             |
//! | current_leader_epoch       | 9 (KIP-320)   | fences asker and asked if they disagree on who leads       |
//! | last_fetched_epoch         | 12 (KIP-595)  | of the record below the fetch offset: finds divergence     |
//! | answer.diverging_epoch     | 12 (KIP-595)  | where the asker's log leaves the leader's                  |
//! | answer.current_leader      | 12 (KIP-595)  | the quorum's, in answers about the metadata log            |
//! | answer.snapshot            | 12 (KIP-630)  | what to read instead, if the log begins behind the asker's |
//! | topic_id                   | 13 (KIP-516)  | a deleted topic is not taken for a new one of its name     |
//! | directory                  | 17 (KIP-853)  | of the metadata log: the disk of who asks                  |
//! | rack_id                    | 11 (KIP-392)  | lets the leader name a nearer replica                      |
//! | answer.preferred_replica   | 11 (KIP-392)  | that replica                                               |

use crate::common::OffsetAndEpoch;
use crate::era::Release;
use crate::error::KafkaError;
use crate::ids::{BrokerEpoch, BrokerId, DirectoryId, LeaderEpoch, Offset, TopicId, TopicPartition};
use crate::log::batch::RecordBatch;
use crate::time::Micros;
use std::sync::Arc;

/// First release and newest version, ascending.
pub const VERSIONS: &[(Release, i16)] = &[
    (Release::new_0(10, 2, 0), 3),
    (Release::new_0(11, 0, 0), 5),
    (Release::new(1, 0, 0), 6),
    (Release::new(1, 1, 0), 7),
    (Release::new(2, 0, 0), 8),
    (Release::new(2, 1, 0), 10),
    (Release::new(2, 3, 0), 11),
    (Release::new(2, 7, 0), 12),
    (Release::new(3, 1, 0), 13),
    (Release::new(3, 5, 0), 15),
    (Release::new(3, 7, 0), 16),
    (Release::new(3, 9, 0), 17),
    (Release::new(4, 1, 0), 18),
];

/// The first version whose answers carry message format v2.
pub const CARRIES_V2: i16 = 4;

/// The first version that can belong to a session.
pub const HAS_SESSIONS: i16 = 7;

/// What a consumer is given of transactions (`isolation.level`).
#[derive(Copy, Clone, PartialEq, Eq, Default, Debug)]
pub enum IsolationLevel {
    /// Every record.
    #[default]
    ReadUncommitted,
    /// Only what is committed, or in no transaction.
    ReadCommitted,
}

/// A transaction of which an answer has records, and that was aborted.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub struct AbortedTransaction {
    /// Its first record in this partition.
    pub first_offset: Offset,
    /// Whose.
    pub producer_id: i64,
}

/// A fetch request.
#[derive(Clone, PartialEq, Debug)]
pub struct FetchRequest {
    /// What a consumer wants of transactions.
    pub isolation: IsolationLevel,
    /// The life of the follower that asks, in clusters without ZooKeeper (KIP-903).
    pub replica_epoch: Option<BrokerEpoch>,
    /// The follower that asks, or [`BrokerId::NONE`] for a consumer.
    pub replica: BrokerId,
    /// Of the metadata log: the disk of whoever asks.
    pub directory: Option<DirectoryId>,
    /// How long the broker may wait for `min_bytes`.
    pub max_wait: Micros,
    /// How much is worth answering.
    pub min_bytes: u32,
    /// Bound on the whole response; the first batch is returned whole in any case.
    pub max_bytes: u32,
    /// Where a consumer stands (`client.rack`).
    pub rack: Option<Arc<str>>,
    /// Where it stands in a session.
    pub session: Option<FetchMetadata>,
    /// What is read, in this order; of a session's request only what is new or has changed.
    pub partitions: Vec<FetchPartition>,
    /// What a session is not to read any more.
    pub forgotten: Vec<TopicPartition>,
}

/// Where a fetch stands in a session (`FetchMetadata`).
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub struct FetchMetadata {
    /// The session, or [`FetchMetadata::NO_SESSION`]. A request that names all partitions ends it.
    pub session: i32,
    /// 0 in a request that names all partitions and asks for a session; then 1, 2, 3 ...
    pub epoch: i32,
}

/// One partition of a fetch request.
#[derive(Copy, Clone, PartialEq, Debug)]
pub struct FetchPartition {
    /// Which partition.
    pub partition: TopicPartition,
    /// The id of its topic, as the sender knows it.
    pub topic_id: Option<TopicId>,
    /// From where: for a follower its log end offset.
    pub fetch_offset: Offset,
    /// The follower's log start offset.
    pub log_start_offset: Option<Offset>,
    /// Bound on this partition's bytes.
    pub max_bytes: u32,
    /// The leader epoch the asker believes in.
    pub current_leader_epoch: Option<LeaderEpoch>,
    /// The epoch of the asker's last record.
    pub last_fetched_epoch: Option<LeaderEpoch>,
}

/// A fetch response.
#[derive(Clone, PartialEq, Debug)]
pub struct FetchResponse {
    /// Why there is nothing: the session is unknown, or at another request.
    pub error: Option<KafkaError>,
    /// The session that the next request may belong to, or [`FetchMetadata::NO_SESSION`].
    pub session: i32,
    /// Partition by partition, in the order of the request; in a session only those with news.
    pub partitions: Vec<FetchedPartition>,
    /// Bytes of batches that did not fit as a whole: a broker sends what the asker's bounds leave room for, and the asker
    /// throws it away. Counted for consumers alone.
    pub cut_off: u64,
}

/// What was read of one partition.
#[derive(Clone, PartialEq, Debug)]
pub struct FetchedPartition {
    /// Which partition.
    pub partition: TopicPartition,
    /// Why nothing was read.
    pub error: Option<KafkaError>,
    /// The leader's high watermark; [`Offset::NONE`] with an error.
    pub high_watermark: Offset,
    /// Up to where nothing can be aborted any more, for who reads committed records alone.
    pub last_stable_offset: Option<Offset>,
    /// Aborted transactions that the records are part of, for the same.
    pub aborted: Vec<AbortedTransaction>,
    /// The leader's log start offset.
    pub log_start_offset: Option<Offset>,
    /// Set instead of records if the asker's log has left the leader's.
    pub diverging_epoch: Option<DivergingEpoch>,
    /// A nearer replica to read from; no records then.
    pub preferred_replica: Option<BrokerId>,
    /// Of the metadata log: who leads its quorum, and in which epoch. From version 16 on also who leads a partition that a
    /// consumer is refused (KIP-951).
    pub current_leader: Option<CurrentLeader>,
    /// Of the metadata log: the snapshot that its reader needs instead of records.
    pub snapshot: Option<OffsetAndEpoch>,
    /// Whole batches; the first may begin below the fetch offset.
    pub records: Vec<RecordBatch>,
}

/// Who leads the quorum, or a partition (`LeaderIdAndEpoch`).
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub struct CurrentLeader {
    /// The leader, if whoever answers knows one.
    pub leader: Option<BrokerId>,
    /// The epoch.
    pub epoch: LeaderEpoch,
}

/// The largest epoch not above the asker's that the leader knows, and where it ended.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub struct DivergingEpoch {
    /// The epoch.
    pub epoch: LeaderEpoch,
    /// Its end offset in the leader's log.
    pub end_offset: Offset,
}

impl FetchMetadata {
    /// The id of no session.
    pub const NO_SESSION: i32 = 0;
    /// Names all partitions, and would like a session.
    pub const INITIAL: FetchMetadata = FetchMetadata { session: FetchMetadata::NO_SESSION, epoch: 0 };
    /// The epoch of a request that closes its session, if it has one, and does not want a new one.
    pub const FINAL_EPOCH: i32 = -1;

    /// Whether the request names all its partitions.
    pub fn is_full(self) -> bool {
        self.epoch == 0 || self.epoch == FetchMetadata::FINAL_EPOCH
    }

    /// Of the next request in the same fetch session.
    pub fn next(self) -> FetchMetadata {
        FetchMetadata { epoch: self.epoch.checked_add(1).unwrap_or(1), ..self }
    }

    /// Of a request that ends the fetch session and would like another.
    pub fn anew(self) -> FetchMetadata {
        FetchMetadata { epoch: 0, ..self }
    }
}

impl FetchRequest {
    /// Drops what `version` does not carry.
    pub fn for_version(mut self, version: i16) -> FetchRequest {
        self.keep_to(version);
        self
    }

    /// The same in its place.
    pub(super) fn keep_to(&mut self, version: i16) {
        if version < CARRIES_V2 {
            self.isolation = IsolationLevel::ReadUncommitted;
        }
        if version < HAS_SESSIONS {
            self.session = None;
        }
        if version < 11 {
            self.rack = None;
        }
        if version < 15 {
            self.replica_epoch = None;
        }
        if version < 17 {
            self.directory = None;
        }
        for partition in &mut self.partitions {
            if version < 5 {
                partition.log_start_offset = None;
            }
            if version < 9 {
                partition.current_leader_epoch = None;
            }
            if version < 12 {
                partition.last_fetched_epoch = None;
            }
            if version < 13 {
                partition.topic_id = None;
            }
        }
    }

    /// Whether it belongs to a session and reads on whatever that session reads, or more.
    pub fn is_next_in_session(&self) -> bool {
        self.forgotten.is_empty() && self.session.is_some_and(|session| !session.is_full())
    }

    /// About how many bytes.
    pub fn wire_size(&self) -> u64 {
        48 + 48 * self.partitions.len() as u64 + 16 * self.forgotten.len() as u64
    }
}

impl FetchResponse {
    /// An answer outside any session.
    pub fn of(partitions: Vec<FetchedPartition>) -> FetchResponse {
        FetchResponse { error: None, session: FetchMetadata::NO_SESSION, partitions, cut_off: 0 }
    }

    /// Drops what `version` does not carry.
    pub fn for_version(mut self, version: i16) -> FetchResponse {
        for partition in &mut self.partitions {
            if version < 5 {
                partition.log_start_offset = None;
            }
            if version < 11 {
                partition.preferred_replica = None;
            }
            if version < 12 {
                partition.diverging_epoch = None;
                partition.current_leader = None;
                partition.snapshot = None;
            }
        }
        self
    }

    /// About how many bytes.
    pub fn wire_size(&self) -> u64 {
        let records = |fetched: &FetchedPartition| fetched.records.iter().map(RecordBatch::size).sum::<u64>();
        24 + self.cut_off + self.partitions.iter().map(|fetched| 48 + records(fetched)).sum::<u64>()
    }
}
