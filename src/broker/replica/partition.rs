//! One replica of one partition on this broker (`kafka.cluster.Partition`).
//!
//! ```text
//!          LeaderAndIsr                 LeaderAndIsr
//!   Idle ---------------> Follower <---------------> Leader
//! ```
//!
//! - *Idle*: the replica was found on disk, or created while its leader was unknown. The controller has not given it a
//!   role.
//! - *Follower*: the replica fetches from a leader. Its high watermark is the leader's, limited to its own log end
//!   offset.
//! - *Leader*: the only role that accepts produced records and maintains the high watermark and the ISR
//!   ([`super::leader`]).
//!
//! The high watermark is never above the log end offset. In Kafka up to 2.3 it can be, between a truncation and the
//! next fetch, but nothing reads it during that time.

use crate::broker::replica::leader::LeaderState;
use crate::broker::replica::view::{ReplicaView, Role};
use crate::error::ErrorCode;
use crate::ids::{BrokerId, ControllerEpoch, LeaderEpoch, Offset, TopicPartition, ZkVersion};
use crate::log::partition_log::PartitionLog;
use crate::note::Decided;
use crate::rules::Rules;
use crate::safety::{LogCheck, ReplicaCheck};

/// A replica of a partition.
#[derive(Clone, Debug)]
pub struct Partition {
    /// The topic and partition number.
    pub tp: TopicPartition,
    /// The replica's log.
    pub log: PartitionLog,
    /// The replica's high watermark, which is never above the log end offset.
    pub high_watermark: Offset,
    /// Whether the replica is affected by KAFKA-9491 (rule `emptied-log`). In Kafka 2.4.0, a follower that empties its
    /// log leaves its high watermark below the log start offset. If it becomes leader before its next fetch, it cannot
    /// advance the high watermark.
    pub(in crate::broker) lost_high_watermark: bool,
    /// The current leader epoch, or [`LeaderEpoch::NONE`] until the controller has sent one.
    pub leader_epoch: LeaderEpoch,
    /// The epoch of the controller that sent the current state. ISR writes include it.
    pub controller_epoch: ControllerEpoch,
    /// The version of the partition state (the partition epoch), from the controller or from the last ISR change.
    pub zk_version: ZkVersion,
    /// Assigned replicas, preferred leader first.
    pub replicas: Vec<BrokerId>,
    /// Those of `replicas` that a reassignment is adding.
    pub adding: Vec<BrokerId>,
    /// Whether the controller has assigned this replica since the broker started. A replica that was only found on disk
    /// serves no requests and is not listed in the high watermark checkpoint.
    pub hosted: bool,
    /// The release-dependent algorithm, such as truncation to the end of a leader epoch, that chose the offset of this
    /// log's last truncation. `None` if the log has not been truncated since the broker started.
    pub last_cut: Option<Decided>,
    /// Whether the replica is leader, follower or idle.
    pub role: PartitionRole,
}

/// The role of a replica, with the state that belongs to the role.
#[derive(Clone, Debug)]
pub enum PartitionRole {
    /// The replica is the leader.
    Leader(LeaderState),
    /// The replica is a follower.
    Follower {
        /// The leader that the replica follows, or [`BrokerId::NONE`] if the partition has no leader.
        leader: BrokerId,
    },
    /// The controller has not given the replica a role since the broker started.
    Idle,
}

/// The safety checks that refuse one kind of request if its leader epoch is older or newer than the replica's.
#[derive(Copy, Clone)]
pub(super) struct EpochChecks {
    older: ReplicaCheck,
    newer: ReplicaCheck,
}

impl EpochChecks {
    pub const FOLLOWER_FETCH: Self =
        Self { older: ReplicaCheck::FencedFollowerFetch, newer: ReplicaCheck::UnknownEpochOfFollower };
    pub const CONSUMER_FETCH: Self =
        Self { older: ReplicaCheck::FencedConsumerFetch, newer: ReplicaCheck::UnknownEpochOfConsumer };
    pub const LIST_OFFSETS: Self =
        Self { older: ReplicaCheck::ListOffsetsEpoch, newer: ReplicaCheck::ListOffsetsEpoch };
    pub const EPOCH_END: Self = Self {
        older: ReplicaCheck::OffsetsForLeaderEpochFencing,
        newer: ReplicaCheck::OffsetsForLeaderEpochFencing,
    };
}

impl Partition {
    /// Creates a replica without a role. `checkpointed` is its high watermark from the checkpoint file.
    pub fn idle(tp: TopicPartition, log: PartitionLog, checkpointed: Option<Offset>) -> Partition {
        let mut partition = Partition {
            tp,
            log,
            high_watermark: Offset::ZERO,
            lost_high_watermark: false,
            leader_epoch: LeaderEpoch::NONE,
            controller_epoch: ControllerEpoch(0),
            zk_version: ZkVersion(0),
            replicas: Vec::new(),
            adding: Vec::new(),
            hosted: false,
            last_cut: None,
            role: PartitionRole::Idle,
        };
        let (stored, end) = (
            checkpointed.unwrap_or(Offset::ZERO).max(partition.log.start_offset()),
            partition.log.end_offset(),
        );
        partition.high_watermark =
            if LogCheck::HighWatermarkAfterRestart.decides(stored > end) { end } else { stored };
        partition
    }

    /// Returns whether this replica is the leader.
    pub fn is_leader(&self) -> bool {
        matches!(self.role, PartitionRole::Leader(_))
    }

    /// Returns the leader state, if this replica is the leader.
    #[inline]
    pub fn leader(&self) -> Option<&LeaderState> {
        match &self.role {
            PartitionRole::Leader(leader) => Some(leader),
            _ => None,
        }
    }

    /// Returns the mutable leader state, if this replica is the leader.
    #[inline]
    pub fn leader_mut(&mut self) -> Option<&mut LeaderState> {
        match &mut self.role {
            PartitionRole::Leader(leader) => Some(leader),
            _ => None,
        }
    }

    /// Returns the partition's leader, if this replica is a follower.
    pub fn followed(&self) -> Option<BrokerId> {
        match self.role {
            PartitionRole::Follower { leader } => Some(leader),
            _ => None,
        }
    }

    /// Checks that this replica may serve a request (Kafka's `getLocalLog`). `request_epoch` is the current leader
    /// epoch that the sender put in the request.
    ///
    /// # Errors
    /// If the request's leader epoch does not match the replica's (checked first). Also if the replica has no role yet,
    /// or is a follower while `leader_only` is set.
    #[inline]
    pub fn serves(
        &self,
        rules: &Rules,
        request_epoch: Option<LeaderEpoch>,
        leader_only: bool,
    ) -> Result<(), ErrorCode> {
        self.serves_with(rules, request_epoch, leader_only, EpochChecks::CONSUMER_FETCH)
    }

    /// Like [`Partition::serves`], with the safety checks of a particular kind of request.
    #[inline]
    pub(super) fn serves_with(
        &self,
        rules: &Rules,
        request_epoch: Option<LeaderEpoch>,
        leader_only: bool,
        checks: EpochChecks,
    ) -> Result<(), ErrorCode> {
        let fencing = rules.fencing.check(request_epoch, self.leader_epoch);
        let check = if fencing == Err(ErrorCode::FENCED_LEADER_EPOCH) { checks.older } else { checks.newer };
        if check.decides(fencing.is_err()) {
            return fencing;
        }
        let may = match self.role {
            PartitionRole::Leader(_) => true,
            PartitionRole::Follower { .. } => !ReplicaCheck::ReadFromFollower.decides(leader_only),
            PartitionRole::Idle => false,
        };
        if may { Ok(()) } else { Err(ErrorCode::NOT_LEADER_OR_FOLLOWER) }
    }

    /// Returns whether the controller has made this replica leader or follower since the broker started.
    pub(super) fn role_is_given(&self) -> bool {
        !matches!(self.role, PartitionRole::Idle)
    }

    /// Returns the effective `min.insync.replicas` that this replica enforces.
    pub fn min_insync_replicas(&self, rules: &Rules) -> usize {
        rules.high_watermark.effective_minimum(self.log.config().min_insync_replicas, self.replicas.len())
    }

    /// Returns the number of replicas to compare with `min.insync.replicas`. Normally this is `isr`, the size of the
    /// ISR. To test its own checks, the simulator can inject a bug that counts all assigned replicas instead.
    pub fn in_sync(&self, isr: usize, rules: &Rules) -> usize {
        if rules.planted.counts_all_replicas() { self.replicas.len() } else { isr }
    }

    /// Returns how many bytes a fetch can read from offset `from` up to offset `limit`. Only whole batches count,
    /// starting with the batch that contains `from`. The result is at most `enough` bytes.
    pub fn readable_bytes(&self, from: Offset, limit: Offset, enough: u64) -> u64 {
        if from >= limit {
            return 0;
        }
        let mut bytes = 0;
        for batch in self.log.batches_from(from) {
            if batch.last_offset >= limit || bytes >= enough {
                break;
            }
            bytes += u64::from(batch.size);
        }
        bytes.min(enough)
    }

    /// Clamps a high watermark to the range from the log start offset to the log end offset.
    pub fn bounded(&self, high_watermark: Offset) -> Offset {
        high_watermark.max(self.log.start_offset()).min(self.log.end_offset())
    }

    /// Returns a read-only view of this replica.
    pub fn view(&self, rules: &Rules) -> ReplicaView<'_> {
        let leader = self.leader();
        ReplicaView {
            role: match &self.role {
                PartitionRole::Leader(_) => Role::Leader,
                PartitionRole::Follower { leader } => Role::Follower(*leader),
                PartitionRole::Idle => Role::Idle,
            },
            leader_epoch: self.leader_epoch,
            epoch_start: leader.map(|leader| leader.epoch_start),
            high_watermark: self.high_watermark,
            isr: leader.map_or(&[], |leader| &leader.isr),
            maximal_isr: leader.map_or(&[], LeaderState::maximal_isr),
            followers: leader.map_or(&[], |leader| &leader.followers),
            replicas: &self.replicas,
            adding: &self.adding,
            zk_version: self.zk_version,
            min_insync_replicas: self.min_insync_replicas(rules),
            last_cut: self.last_cut,
            log: &self.log,
        }
    }
}
