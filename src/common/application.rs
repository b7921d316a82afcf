//! How a consumer's application processes records and commits offsets.

use crate::ids::{Offset, TopicPartition};
use crate::time::Micros;

/// What an application does with the records that `poll` returns.
#[derive(Copy, Clone, PartialEq, Eq, Default, Debug)]
pub struct Processing {
    /// The processing time for each record.
    pub per_record: Micros,
    /// When the application commits offsets.
    pub commits: Commits,
    /// The number of worker threads that process records while polling continues. With 0, the polling thread processes
    /// them.
    pub threads: u32,
    /// Whether the application pauses a partition while its worker threads process that partition's records, so that
    /// `poll` returns no more of them.
    pub pauses: bool,
    /// Whether the application ignores records with duplicate keys. It stores the keys that it has processed in a
    /// table, and a record takes effect only if its key is new.
    pub once_per_key: bool,
}

/// The whole behaviour of a consumer's application: how long it processes records, which records throw, and when and
/// what it commits.
#[derive(Clone, PartialEq, Eq, Default, Debug)]
pub struct ApplicationBehaviour {
    /// The shortest processing time of a record, the threads that process records, and when offsets are committed.
    pub processing: Processing,
    /// The longest processing time of a record. Times are spread evenly from [`Processing::per_record`] up to this one.
    pub longest_processing: Option<Micros>,
    /// The seed from which the processing time of each record is derived.
    pub seed: u64,
    /// The values of the records whose processing throws an exception.
    pub throws_on: Vec<bytes::Bytes>,
    /// With the value N, processing also throws for every Nth offset of each partition.
    pub throws_every: Option<u32>,
    /// How often such a record throws before it succeeds. `None` if it always throws.
    pub throws_times: Option<u32>,
    /// What the application does when processing or `poll` throws.
    pub after_exception: AfterException,
    /// With [`AfterException::Retry`], how often a record is tried before it is skipped.
    pub attempts: u32,
    /// Whether the application commits the offset after its last processed record instead of the consumer's position.
    pub commits_last_record: bool,
    /// Whether the application stops before each commit until it is told to poll again. Its driver uses the pause to
    /// flush a producer.
    pub flushes_before_commit: bool,
    /// Whether the application stops after the records of each `poll` until it is told that their `send()` calls have
    /// returned.
    pub waits_for_sends: bool,
    /// With `group.protocol=consumer`, how long `onPartitionsRevoked` takes in a rebalance.
    pub revocation_time: Micros,
    /// With `group.protocol=consumer`, whether the coordinator matches the application's pattern
    /// (`SubscriptionPattern`).
    pub matches_at_broker: bool,
}

/// What a consumer's application does after an exception.
#[derive(Copy, Clone, PartialEq, Eq, Default, Debug)]
pub enum AfterException {
    /// The exception ends the poll loop, and the application closes the consumer. After an exception in a rebalance,
    /// it only stops polling.
    #[default]
    Close,
    /// The exception ends the process without `close`, and a supervisor starts it again.
    Restart,
    /// The application catches the exception around the whole loop body, so it drops the rest of the polled records.
    PollAgain,
    /// The application catches the exception around each record, and continues with the next record.
    SkipRecord,
    /// The application seeks back to the record and polls it again.
    Retry,
}

impl AfterException {
    /// Returns whether the application catches an exception of `poll`, and calls it again.
    pub fn polls_again(self) -> bool {
        !matches!(self, AfterException::Close | AfterException::Restart)
    }
}

/// When a consumer's application commits offsets explicitly.
#[derive(Copy, Clone, PartialEq, Eq, Default, Debug)]
pub enum Commits {
    /// The application never commits; it relies on `enable.auto.commit`.
    #[default]
    Never,
    /// The application calls `commitSync` before it processes the records. Records that are unprocessed at a crash are
    /// never processed.
    BeforeWork,
    /// The application calls `commitSync` after it has processed the records. After a crash, records whose offsets were
    /// not committed are processed again. If the application uses worker threads, it commits after each `poll`,
    /// provided that the workers have processed more records.
    AfterWork,
    /// The application calls `commitAsync` after it has processed the records.
    AfterWorkAsync,
}

/// A range of consecutive records in one partition.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub struct RecordRange {
    /// The partition that holds the records.
    pub partition: TopicPartition,
    /// The offset of the first record.
    pub from: Offset,
    /// The offset after the last record.
    pub to: Offset,
}
