//! A read-only view of a replica's state. The simulator reads it to check correctness properties, and to print what
//! happened in a simulated run.

use crate::broker::replica::leader::RemoteReplica;
use crate::ids::{BrokerId, LeaderEpoch, Offset, ZkVersion};
use crate::log::partition_log::PartitionLog;
use crate::note::Decided;

/// The role of a replica, according to its own broker.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub enum Role {
    /// The replica is the leader.
    Leader,
    /// The replica follows this leader, which is [`BrokerId::NONE`] if the partition has no leader.
    Follower(BrokerId),
    /// The controller has not given the replica a role since the broker started.
    Idle,
}

/// A read-only view of a replica's state on its own broker.
#[derive(Copy, Clone, Debug)]
pub struct ReplicaView<'a> {
    /// Whether the replica is leader, follower or idle.
    pub role: Role,
    /// The replica's current leader epoch.
    pub leader_epoch: LeaderEpoch,
    /// The start offset of the current leader epoch. `None` unless the replica is the leader.
    pub epoch_start: Option<Offset>,
    /// The replica's high watermark.
    pub high_watermark: Offset,
    /// The leader's committed ISR. Empty unless the replica is the leader.
    pub isr: &'a [BrokerId],
    /// The union of `isr` and any proposed ISR (KIP-497). Empty unless the replica is the leader.
    pub maximal_isr: &'a [BrokerId],
    /// The leader's state for each follower. Empty unless the replica is the leader.
    pub followers: &'a [RemoteReplica],
    /// The assigned replicas.
    pub replicas: &'a [BrokerId],
    /// Those of `replicas` that a reassignment is adding.
    pub adding: &'a [BrokerId],
    /// The version of the partition state (the partition epoch) that the replica has.
    pub zk_version: ZkVersion,
    /// The effective `min.insync.replicas` of the topic.
    pub min_insync_replicas: usize,
    /// The method by which this replica, as a follower, chose the offset of its last log truncation. The method differs
    /// between Kafka releases. `None` if the log has not been truncated since the broker started.
    pub last_cut: Option<Decided>,
    /// The replica's log, with its offsets, batches and leader epochs.
    pub log: &'a PartitionLog,
}
