//! Fetch (API key 1): a follower or a consumer reads from the leader. Since KIP-392 a consumer may also read from a
//! follower.
//!
//! The table lists notable fields, the first API version that has each, and its purpose.
//!
//! | field                       | since        | purpose                                                        |
//! |-----------------------------|--------------|----------------------------------------------------------------|
//! | replica_id                  | 0            | a follower's broker id; -1 for a consumer                      |
//! | max_bytes                   | 3 (KIP-74)   | limits the size of the whole response                          |
//! | records in format v2        | 4 (KIP-98)   | up to version 3, v2 records are down-converted to v1           |
//! | isolation_level             | 4 (KIP-98)   | read_committed: no records from the last stable offset on      |
//! | response.last_stable_offset | 4 (KIP-98)   | the first offset of the earliest open transaction              |
//! | response.aborted            | 4 (KIP-98)   | the aborted transactions among the returned records            |
//! | log_start_offset            | 5 (KIP-107)  | the follower's in the request; the leader's in the response    |
//! | session_id, session_epoch   | 7 (KIP-227)  | an incremental fetch lists only the changed partitions         |
//! | forgotten_topics_data       | 7 (KIP-227)  | the partitions to remove from the fetch session                |
//! | response.error              | 7 (KIP-227)  | reports an unknown fetch session                               |
//! | response.session_id         | 7 (KIP-227)  | the id of the fetch session                                    |
//! | current_leader_epoch        | 9 (KIP-320)  | fences a fetch if the two sides disagree on the leader epoch   |
//! | last_fetched_epoch          | 12 (KIP-595) | the epoch of the fetcher's last record, to detect divergence   |
//! | response.diverging_epoch    | 12 (KIP-595) | where the fetcher's log diverges from the leader's             |
//! | response.current_leader     | 12 (KIP-595) | the quorum leader, in responses for the metadata log           |
//! | response.snapshot           | 12 (KIP-630) | the snapshot to fetch if the offset is below the log start     |
//! | topic_id                    | 13 (KIP-516) | distinguishes a deleted topic from a new one of the same name  |
//! | directory                   | 17 (KIP-853) | the fetcher's directory id, for the metadata log               |
//! | rack_id                     | 11 (KIP-392) | lets the leader redirect a consumer to a nearer replica        |
//! | response.preferred_replica  | 11 (KIP-392) | the nearer replica                                             |

use crate::common::OffsetAndEpoch;
use crate::era::Release;
use crate::error::ErrorCode;
use crate::ids::{BrokerEpoch, BrokerId, DirectoryId, LeaderEpoch, Offset, TopicId, TopicPartition};
use crate::log::batch::RecordBatch;
use crate::time::Micros;
use std::sync::Arc;

/// Pairs of a Kafka release and the newest Fetch version that it supports. That version also applies to later releases,
/// until the next listed release.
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

/// The first version of Fetch whose responses carry message format v2.
pub const CARRIES_V2: i16 = 4;

/// The first version of Fetch that supports fetch sessions.
pub const HAS_SESSIONS: i16 = 7;

/// Which transactional records a consumer receives (`isolation.level`).
#[derive(Copy, Clone, PartialEq, Eq, Default, Debug)]
pub enum IsolationLevel {
    /// The consumer receives all records, including those of open and aborted transactions.
    #[default]
    ReadUncommitted,
    /// The consumer receives only committed and non-transactional records.
    ReadCommitted,
}

/// An aborted transaction that has records in a fetch response.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub struct AbortedTransaction {
    /// The offset of the transaction's first record in this partition.
    pub first_offset: Offset,
    /// The id of the producer that wrote the transaction.
    pub producer_id: i64,
}

/// A fetch request.
#[derive(Clone, PartialEq, Debug)]
pub struct FetchRequest {
    /// The sender's cluster id, in a fetch of the metadata log (KIP-595). A Raft client omits it if it is the quorum's.
    pub cluster_id: Option<&'static str>,
    /// The consumer's isolation level.
    pub isolation: IsolationLevel,
    /// The broker epoch of the follower that sends the Fetch request (KIP-903). Followers set it only in KRaft
    /// clusters.
    pub replica_epoch: Option<BrokerEpoch>,
    /// The fetching follower, or [`BrokerId::NONE`] for a consumer.
    pub replica: BrokerId,
    /// The directory id of the fetching replica. Used only for the metadata log.
    pub directory: Option<DirectoryId>,
    /// The maximum time that the broker waits for `min_bytes` of records to become available before it responds.
    pub max_wait: Micros,
    /// The minimum number of bytes to return. The broker delays its response until that many are available, or until
    /// `max_wait` has passed.
    pub min_bytes: u32,
    /// The size limit of the whole response. The first batch is returned in full even if it is larger.
    pub max_bytes: u32,
    /// The consumer's rack (`client.rack`).
    pub rack: Option<Arc<str>>,
    /// The id and epoch of the fetch session.
    pub session: Option<FetchMetadata>,
    /// The partitions to read, in this order. An incremental fetch lists only new and changed partitions.
    pub partitions: Vec<FetchPartition>,
    /// The partitions to remove from the fetch session.
    pub forgotten: Vec<TopicPartition>,
}

/// The fetch session id and epoch of a fetch request (`FetchMetadata`).
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub struct FetchMetadata {
    /// The fetch session id, or [`FetchMetadata::NO_SESSION`]. In a full fetch request, the id names an existing
    /// session that the broker should close.
    pub session: i32,
    /// The session epoch: 0 in a full request that creates a session, then 1, 2, 3 and so on in incremental requests.
    pub epoch: i32,
}

/// One partition of a fetch request.
#[derive(Copy, Clone, PartialEq, Debug)]
pub struct FetchPartition {
    /// The partition to read.
    pub partition: TopicPartition,
    /// The topic id, as the sender knows it.
    pub topic_id: Option<TopicId>,
    /// The offset to read from. For a follower this is its log end offset.
    pub fetch_offset: Offset,
    /// The follower's log start offset.
    pub log_start_offset: Option<Offset>,
    /// The maximum number of bytes to return for this partition.
    pub max_bytes: u32,
    /// The current leader epoch, as the sender knows it.
    pub current_leader_epoch: Option<LeaderEpoch>,
    /// The leader epoch of the last record in the fetching replica's log. The leader uses it to detect log divergence.
    pub last_fetched_epoch: Option<LeaderEpoch>,
}

/// A fetch response.
#[derive(Clone, PartialEq, Debug)]
pub struct FetchResponse {
    /// The top-level error, if the broker does not know the fetch session or the request has the wrong session epoch.
    pub error: Option<ErrorCode>,
    /// The fetch session id that the next Fetch request should use, or [`FetchMetadata::NO_SESSION`] if there is no
    /// session.
    pub session: i32,
    /// The data of each partition, in request order. An incremental response lists only the partitions with changes.
    pub partitions: Vec<FetchedPartition>,
    /// The total size in bytes of the incomplete batches in a fetch response. A Kafka broker fills a response up to its
    /// size limits, so a partition's last batch may be truncated, and the client discards it. The simulator omits these
    /// batches but adds their bytes to the size of the response.
    pub cut_off: u64,
    /// The share of each partition in `cut_off`, for the replication throttles. It is empty for a consumer.
    pub incomplete_batches: Vec<(TopicPartition, u64)>,
    /// How long the broker delays the consumer because it is above a quota.
    pub throttle_time: Micros,
    /// For a consumer with `read_committed`, the partitions whose first batch did not fit into the response. They
    /// have no list of aborted transactions.
    pub withheld: Vec<TopicPartition>,
}

/// One partition of a fetch response.
#[derive(Clone, PartialEq, Debug)]
pub struct FetchedPartition {
    /// The partition that was read.
    pub partition: TopicPartition,
    /// The error, if the partition could not be read.
    pub error: Option<ErrorCode>,
    /// The leader's high watermark, or [`Offset::NONE`] if the response has an error for this partition.
    pub high_watermark: Offset,
    /// The last stable offset: all transactions below it are committed or aborted. Set for consumers.
    pub last_stable_offset: Option<Offset>,
    /// The aborted transactions among the returned records. Only for `read_committed` fetches.
    pub aborted: Vec<AbortedTransaction>,
    /// The leader's log start offset.
    pub log_start_offset: Option<Offset>,
    /// The point at which the fetching replica's log diverges from the leader's log, if it does. If this field is set,
    /// no records are returned.
    pub diverging_epoch: Option<DivergingEpoch>,
    /// A replica closer to the consumer, which the consumer should fetch from instead (KIP-392). If this field is set,
    /// no records are returned.
    pub preferred_replica: Option<BrokerId>,
    /// The current leader and its epoch. In a response for the metadata log, this is the quorum leader. From Fetch
    /// version 16 on, a broker that rejects a consumer's fetch also reports the partition's leader here (KIP-951).
    pub current_leader: Option<CurrentLeader>,
    /// The id of a metadata snapshot that the fetching replica must download with FetchSnapshot before it can fetch
    /// records. If this field is set, no records are returned. Used only for the metadata log.
    pub snapshot: Option<OffsetAndEpoch>,
    /// The fetched record batches, without any truncated batch. The first batch may start below the fetch offset.
    pub records: Vec<RecordBatch>,
}

/// The current leader of the quorum or of a partition, with its epoch (`LeaderIdAndEpoch`).
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub struct CurrentLeader {
    /// The id of the current leader, if the responding node knows it.
    pub leader: Option<BrokerId>,
    /// The current leader epoch, as the responding node knows it.
    pub epoch: LeaderEpoch,
}

/// The point at which a fetcher's log diverges from the leader's log, as a leader epoch and its end offset. The leader
/// reports the largest epoch in its own log that is at most the epoch of the fetcher's last record.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub struct DivergingEpoch {
    /// The largest leader epoch in the leader's log that is not above the epoch of the fetcher's last record.
    pub epoch: LeaderEpoch,
    /// The offset at which the diverging epoch ends in the leader's log.
    pub end_offset: Offset,
}

impl FetchMetadata {
    /// The session id that means "no fetch session".
    pub const NO_SESSION: i32 = 0;
    /// The session id and epoch of a full fetch request that creates a session.
    pub const INITIAL: FetchMetadata = FetchMetadata { session: FetchMetadata::NO_SESSION, epoch: 0 };
    /// The special fetch session epoch that requests a fetch without a session. The broker closes the session that the
    /// request names, if any, and creates no new one.
    pub const FINAL_EPOCH: i32 = -1;

    /// Returns whether this is a full fetch request, which lists all its partitions.
    pub fn is_full(self) -> bool {
        self.epoch == 0 || self.epoch == FetchMetadata::FINAL_EPOCH
    }

    /// Returns the session id and epoch of the next incremental request in the same fetch session.
    pub fn next(self) -> FetchMetadata {
        FetchMetadata { epoch: self.epoch.checked_add(1).unwrap_or(1), ..self }
    }

    /// Returns the session id and epoch for a Fetch request that closes this fetch session and creates a new one.
    pub fn anew(self) -> FetchMetadata {
        FetchMetadata { epoch: 0, ..self }
    }
}

impl FetchRequest {
    /// Drops the fields that this version of Fetch does not have. Unlike `for_version`, it changes the request in
    /// place.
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
        if version < 12 {
            self.cluster_id = None;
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

    /// Returns whether this is an incremental fetch request that removes no partitions from its session.
    pub fn is_next_in_session(&self) -> bool {
        self.forgotten.is_empty() && self.session.is_some_and(|session| !session.is_full())
    }
}

impl super::Message for FetchRequest {
    fn for_version(mut self, version: i16) -> FetchRequest {
        self.keep_to(version);
        self
    }

    fn wire_size(&self) -> u64 {
        48 + 48 * self.partitions.len() as u64 + 16 * self.forgotten.len() as u64
    }
}

impl FetchResponse {
    /// Creates a fetch response with the given partitions, no top-level error and no fetch session.
    pub fn of(partitions: Vec<FetchedPartition>) -> FetchResponse {
        FetchResponse {
            error: None,
            session: FetchMetadata::NO_SESSION,
            partitions,
            cut_off: 0,
            throttle_time: Micros::ZERO,
            withheld: Vec::new(),
            incomplete_batches: Vec::new(),
        }
    }

    /// Creates a fetch response that rejects the whole request.
    pub(crate) fn refused(code: ErrorCode) -> FetchResponse {
        FetchResponse { error: Some(code), ..FetchResponse::of(Vec::new()) }
    }

    /// Returns the size of the incomplete batch that follows a partition's records in a response to a follower.
    pub(crate) fn incomplete_bytes(&self, partition: TopicPartition) -> u64 {
        self.incomplete_batches.iter().find(|(own, _)| *own == partition).map_or(0, |(_, bytes)| *bytes)
    }
}

impl super::Message for FetchResponse {
    fn for_version(mut self, version: i16) -> FetchResponse {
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

    fn wire_size(&self) -> u64 {
        24 + self.cut_off + self.partitions.iter().map(FetchedPartition::wire_size).sum::<u64>()
    }
}

impl FetchedPartition {
    /// Returns the size of the partition's record batches, in bytes.
    pub(crate) fn record_bytes(&self) -> u64 {
        self.records.iter().map(RecordBatch::size).sum()
    }

    /// Returns the approximate size of the partition's part of a response, in bytes.
    pub(crate) fn wire_size(&self) -> u64 {
        48 + self.record_bytes()
    }
}
