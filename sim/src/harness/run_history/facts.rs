//! What one run of a scenario has led to, in the same form for the simulated cluster and for real Kafka.

use bytes::Bytes;
use kafka::collections::{SortedMap, SortedSet};
use kafka::ids::{LeaderEpoch, Offset, TopicPartition};
use kafka::log::batch::RecordBatch;
use kafka::log::records::{ControlRecord, TRANSACTIONAL};
use kafka::time::{Micros, Time};
use simulator::base::record_name;
use simulator::history::accounts::share_fates::Fate;
use simulator::runner::Unmet;

#[derive(Clone, Default)]
pub(crate) struct Facts {
    pub hash: u64,
    /// The step at which the run has ended early, or one that has had no effect.
    pub not_reached: Option<Unmet>,
    /// The violated properties. Only a simulated run checks any.
    pub violated: Vec<String>,
    pub acknowledged: Tally,
    pub failed: Tally,
    pub lost: Tally,
    pub consumers: SortedMap<String, Consumed>,
    /// The offsets that each consumer group has committed.
    pub committed: SortedMap<(String, TopicPartition), i64>,
    /// The partitions of all topics that are not internal.
    pub partitions: SortedMap<TopicPartition, FinalLogs>,
    /// For each share group and partition, the number of records with each fate.
    pub shares: SortedMap<(String, TopicPartition), SortedMap<Fate, u64>>,
    /// The nodes that were killed because their grace period had ended.
    pub killed_late: SortedSet<String>,
    /// The class of the first exception from `poll` that has ended the application of each consumer.
    pub uncaught: SortedMap<String, String>,
    /// The number of logins of each user that a broker has refused, if there were any.
    pub refused_logins: SortedMap<String, u64>,
    /// With KRaft, the longest time from the end of the active controller's process to the election of the next one.
    pub without_controller: Micros,
    /// The longest time from a send to its result, or to the end of the run.
    pub longest_wait: Option<Micros>,
    /// The time at which the run has ended.
    pub ended: Time,
}

/// Some records: the values that the scenario names, and the number of the others.
#[derive(Clone, Default)]
pub(crate) struct Tally {
    pub named: Vec<String>,
    pub generated: u64,
}

impl Tally {
    pub fn add(&mut self, name: Option<&str>) {
        match name {
            Some(name) => self.named.push(name.to_owned()),
            None => self.generated += 1,
        }
    }

    pub fn count(&self) -> u64 {
        self.named.len() as u64 + self.generated
    }
}

#[derive(Clone, Default)]
pub(crate) struct Consumed {
    pub reads: Vec<Read>,
    /// How many of `reads` belong to processes that have ended.
    pub reads_of_ended_processes: usize,
    /// The records that the application of a group member has processed, once for each time.
    pub processed: Vec<Read>,
    /// The partitions that its group has assigned to the consumer.
    pub owned: Vec<TopicPartition>,
    /// When the consumer has last got an assignment.
    pub assigned_at: Option<Time>,
}

impl Consumed {
    /// Returns the reads that the application may still process.
    pub fn current_reads(&self) -> impl Iterator<Item = &Read> {
        self.reads[self.reads_of_ended_processes..].iter().filter(|read| self.owned.contains(&read.partition))
    }
}

/// A record that `poll` has returned.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Read {
    pub partition: TopicPartition,
    pub offset: i64,
    pub name: Option<String>,
    /// The number in a generated value. A truncation or a new topic can put another record at the same offset.
    pub number: Option<i64>,
}

#[derive(Clone, Default)]
pub(crate) struct FinalLogs {
    pub leader: Option<String>,
    pub isr: SortedSet<i32>,
    /// What each assigned broker has on its disk.
    pub replicas: SortedMap<String, Vec<LogRecord>>,
}

impl FinalLogs {
    /// Returns the log of the leader, or else the one that reaches furthest.
    pub fn leading(&self) -> &[LogRecord] {
        let of_leader = self.leader.as_ref().and_then(|leader| self.replicas.get(leader));
        let longest = || self.replicas.values().max_by_key(|log| log.last().map(|record| record.offset));
        of_leader.or_else(longest).map_or(&[], Vec::as_slice)
    }
}

#[derive(Clone)]
pub(crate) struct LogRecord {
    pub offset: Offset,
    pub epoch: LeaderEpoch,
    pub producer: i64,
    pub key: Option<Bytes>,
    pub value: Option<Bytes>,
    pub kind: RecordKind,
}

#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub(crate) enum RecordKind {
    /// A record of a committed transaction, or of none.
    Visible,
    Aborted,
    /// A record whose transaction has no marker in the log.
    Open,
    CommitMarker,
    AbortMarker,
}

impl LogRecord {
    pub fn all_of(batches: &[RecordBatch]) -> Vec<LogRecord> {
        let mut records = Vec::new();
        // The log is read backwards, so the marker of a transaction is seen before its records.
        let mut outcomes = SortedMap::new();
        for batch in batches.iter().rev() {
            let producer = batch.header.producer_id;
            let kind = match ControlRecord::of(batch) {
                Some(ControlRecord::Commit { .. }) => {
                    outcomes.insert(producer, RecordKind::Visible);
                    RecordKind::CommitMarker
                }
                Some(ControlRecord::Abort { .. }) => {
                    outcomes.insert(producer, RecordKind::Aborted);
                    RecordKind::AbortMarker
                }
                Some(ControlRecord::Other(_)) => continue,
                None if batch.header.attributes & TRANSACTIONAL == 0 => RecordKind::Visible,
                None => outcomes.get(&producer).copied().unwrap_or(RecordKind::Open),
            };
            let epoch = batch.header.partition_leader_epoch;
            for record in Vec::from_iter(batch.records().map_while(Result::ok)).into_iter().rev() {
                records.push(LogRecord {
                    offset: record.offset,
                    epoch,
                    producer,
                    key: record.key,
                    value: record.value,
                    kind,
                });
            }
        }
        records.reverse();
        records
    }

    pub fn is_marker(&self) -> bool {
        matches!(self.kind, RecordKind::CommitMarker | RecordKind::AbortMarker)
    }

    /// Returns the value, if the scenario names it.
    pub fn name(&self) -> Option<&str> {
        record_name::own(self.value.as_ref()?)
    }

    /// Returns the number that follows the zero byte of a generated value.
    pub fn number(&self) -> Option<i64> {
        let [0, rest @ ..] = self.value.as_deref()? else { return None };
        rest.first_chunk().copied().map(i64::from_le_bytes)
    }

    pub fn as_read(&self, partition: TopicPartition) -> Read {
        Read { partition, offset: self.offset.0, name: self.name().map(str::to_owned), number: self.number() }
    }

    /// Returns how the condition `replica` writes a named record or a tombstone.
    pub fn label(&self) -> Option<String> {
        match (self.key.as_deref().and_then(record_name::own), &self.value) {
            (Some(key), None) => Some(format!("tombstone({key})")),
            _ => self.name().map(str::to_owned),
        }
    }
}
