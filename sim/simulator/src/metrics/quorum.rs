//! Metrics of KRaft controllers, and of brokers as readers of the metadata log. They belong to Kafka's groups
//! `raft-metrics`, `KafkaController` and `broker-metadata-metrics`.
//!
//! - Gauges are read from the process on demand. An unknown value is -1.
//! - Election latency starts at a voter's last change to prospective or candidate. It ends when the voter becomes the
//!   leader or a follower.
//! - Commit latency starts when the leader appends a batch, and ends when a majority has it. That time is divided by
//!   the number of records in the batch.

use super::Value;
use super::sampled::Sampled;
use kafka::broker::Broker;
use kafka::ids::{BrokerId, Offset};
use kafka::quorum::QuorumController;
use kafka::raft::client::RaftClient;
use kafka::raft::quorum_state::Role;
use kafka::time::Time;
use std::collections::VecDeque;

/// Names of the metrics that a KRaft controller has in addition to those of every replica of the metadata log
/// ([`OF_MEMBERS`]).
pub const OF_CONTROLLERS: &[&str] = &[
    "ActiveControllerCount",
    "ActiveBrokerCount",
    "FencedBrokerCount",
    "GlobalTopicCount",
    "GlobalPartitionCount",
    "OfflinePartitionsCount",
    "PreferredReplicaImbalanceCount",
    "LastAppliedRecordOffset",
    "LastCommittedRecordOffset",
    "commit-latency-avg",
    "commit-latency-max",
    "election-latency-avg",
    "election-latency-max",
];

/// Names of the metrics that every replica of the metadata log has.
pub const OF_MEMBERS: &[&str] =
    &["current-leader", "current-epoch", "current-vote", "high-watermark", "log-end-offset", "log-end-epoch"];

/// The metrics that report an unknown value as -1 instead of `NaN`.
pub(super) const UNKNOWN: &[&str] = &[
    "current-leader",
    "current-vote",
    "high-watermark",
    "last-applied-record-offset",
    "LastAppliedRecordOffset",
    "LastCommittedRecordOffset",
];

/// Names of the metrics that a broker in a KRaft cluster has in addition to [`OF_MEMBERS`].
pub const OF_READERS: &[&str] = &["last-applied-record-offset"];

/// The election and commit latencies that a member of the metadata quorum has measured.
#[derive(Clone, Default, Debug)]
pub(super) struct MemberSensors {
    role: &'static str,
    election_started: Option<Time>,
    /// The batches that the leader has appended to the metadata log, but that are not yet committed. Each entry holds
    /// the offset after the batch's last record, the batch's record count, and its append time.
    uncommitted: VecDeque<(Offset, u64, Time)>,
    known_to: Offset,
    /// The election latencies, in microseconds.
    elections: Sampled,
    /// The commit latencies of the metadata log, in microseconds.
    commits: Sampled,
}

impl MemberSensors {
    /// Updates the election and commit latencies after the quorum member has handled an event.
    pub fn update(&mut self, raft: &RaftClient, now: Time) {
        let role = raft.role().name();
        let is_new = std::mem::replace(&mut self.role, role) != role;
        match raft.role() {
            Role::Prospective(_) | Role::Candidate(_) if is_new => self.election_started = Some(now),
            Role::Leader(_) | Role::Follower { .. } if is_new => {
                if let Some(since) = self.election_started.take() {
                    self.elections.record(now.since(since).0, now);
                }
            }
            _ => {}
        }
        let Some(log) = raft.log().map(|log| log.log()) else { return };
        let end = log.end_offset();
        if !matches!(raft.role(), Role::Leader(_)) {
            self.uncommitted.clear();
        } else if end > self.known_to {
            let new =
                log.batches_from(self.known_to).iter().filter(|batch| batch.base_offset >= self.known_to);
            let count = |batch: &kafka::log::partition_log::BatchInfo| {
                (batch.last_offset + 1).0 - batch.base_offset.0
            };
            self.uncommitted.extend(new.map(|batch| (batch.last_offset + 1, count(batch) as u64, now)));
        }
        self.known_to = end;
        while let Some((behind, records, since)) = self.uncommitted.front().copied()
            && raft.high_watermark() >= Some(behind)
        {
            self.uncommitted.pop_front();
            self.commits.record(now.since(since).0 / records, now);
        }
    }

    fn latency(&self, name: &str, now: Time) -> Option<u64> {
        let of = if name.starts_with("commit") { &self.commits } else { &self.elections };
        // Election and commit latencies are measured in microseconds, but reported in milliseconds.
        let value = if name.ends_with("-avg") { of.average(now) } else { of.largest(now) };
        value.map(|value| value / 1000)
    }
}

/// Returns the value of the KRaft controller metric with this name.
pub(super) fn of_controller(
    (controller, raft): (&QuorumController, &RaftClient),
    measured: &MemberSensors,
    now: Time,
    name: &str,
) -> Value {
    if OF_MEMBERS.contains(&name) {
        return of_member(raft, name);
    }
    if name.contains("-latency-") {
        return Value(measured.latency(name, now));
    }
    let image = controller.committed();
    let is_active = controller.active_epoch().is_some();
    let partitions = || image.partitions().map(|(_, _, state)| state);
    let count = match name {
        "ActiveControllerCount" => usize::from(is_active),
        "ActiveBrokerCount" => image.brokers.values().filter(|broker| !broker.fenced).count(),
        "FencedBrokerCount" => image.brokers.values().filter(|broker| broker.fenced).count(),
        "GlobalTopicCount" => image.topics.len(),
        "GlobalPartitionCount" => partitions().count(),
        "OfflinePartitionsCount" => partitions().filter(|state| !state.has_leader()).count(),
        "PreferredReplicaImbalanceCount" => {
            partitions().filter(|state| state.replicas.first() != Some(&state.leader)).count()
        }
        "LastAppliedRecordOffset" => return offset(Some(controller.applied_to())),
        "LastCommittedRecordOffset" => return offset(Some(controller.committed_to())),
        other => unreachable!("metric {other} is listed but not implemented"),
    };
    Value(Some(count as u64 * 1000))
}

/// Returns a metric that only brokers in KRaft clusters have, or `None` if there is no such metric with that name.
pub(super) fn of_reader(broker: &Broker, name: &str) -> Option<Value> {
    let (raft, read_to) = broker.metadata_log()?;
    match name {
        "last-applied-record-offset" => Some(offset(Some(read_to))),
        name if OF_MEMBERS.contains(&name) => Some(of_member(raft, name)),
        _ => None,
    }
}

fn of_member(raft: &RaftClient, name: &str) -> Value {
    let election = raft.election();
    let id = |id: Option<BrokerId>| Value(id.map(|id| id.0 as u64 * 1000));
    match name {
        "current-leader" => id(election.leader),
        "current-vote" => id(election.voted),
        "current-epoch" => Value(Some(election.epoch.0 as u64 * 1000)),
        "high-watermark" => offset(raft.high_watermark()),
        "log-end-offset" => offset(Some(raft.log().map_or(Offset::ZERO, |log| log.end().offset))),
        "log-end-epoch" => Value(Some(raft.log().map_or(0, |log| log.end().epoch.0 as u64 * 1000))),
        other => unreachable!("metric {other} is listed but not implemented"),
    }
}

fn offset(offset: Option<Offset>) -> Value {
    Value(offset.and_then(|offset| u64::try_from(offset.0).ok()).map(|offset| offset * 1000))
}
