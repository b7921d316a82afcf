//! The events that a group coordinator reports to the simulator about a consumer group.

use super::notes;
use crate::common::share::{RecordState, StateCause};
use crate::common::{EpochReason, Reason};
use crate::error::ErrorCode;
use crate::ids::{Offset, TopicPartition};
use crate::time::Micros;
use std::sync::Arc;

/// Why a group coordinator removed committed offsets.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub enum OffsetsRemoval {
    /// The offsets have expired (`offsets.retention.minutes`).
    Expired,
    /// The topic of the offsets was deleted.
    TopicDeleted,
    /// An admin client sent DeleteGroups or OffsetDelete.
    Requested,
    /// The coordinator has loaded a tombstone, which does not say why it was written.
    Loaded,
}

notes! {
    /// An event that a group coordinator reports to the simulator about a consumer group.
    GroupNote {
        /// A new member was added to the group.
        MemberJoined {
            /// The member id.
            member: Arc<str>,
        },
        /// A member left the group.
        MemberLeft {
            /// The member id.
            member: Arc<str>,
        },
        /// The coordinator removed a member from the group.
        MemberRemoved {
            /// The member id.
            member: Arc<str>,
            /// True if the member was removed because it did not send JoinGroup or SyncGroup in time. False if it was
            /// removed because its session expired.
            late: bool,
        },
        /// A rebalance started: the members must rejoin.
        RebalanceBegan {
            /// The id of the group's generation before the rebalance.
            generation: i32,
            /// The reason for the rebalance.
            reason: Reason,
        },
        /// A new generation of the group started.
        GenerationBegan {
            /// The generation id.
            generation: i32,
            /// The selected assignor.
            protocol: Option<Arc<str>>,
            /// The member id of the group leader.
            leader: Option<Arc<str>>,
            /// The member ids of the generation.
            members: Vec<Arc<str>>,
        },
        /// The group is stable: every member has an assignment.
        Stable {
            /// The generation id.
            generation: i32,
        },
        /// Committed offsets were written to `__consumer_offsets` and took effect.
        Committed {
            /// The committed offset of each partition.
            offsets: Vec<(TopicPartition, Offset)>,
        },
        /// Committed offsets were removed, because they expired, their topic was deleted, or an admin client deleted
        /// them.
        OffsetsForgotten {
            /// The partitions whose offsets were removed.
            partitions: Vec<TopicPartition>,
            /// Why the offsets were removed.
            cause: OffsetsRemoval,
        },
        /// The group was removed because it had neither members nor offsets.
        Forgotten,
        /// A new coordinator loaded the group from `__consumer_offsets`.
        Loaded {
            /// The group's generation id.
            generation: i32,
            /// The number of members in the group.
            members: usize,
            /// The number of partitions with a committed offset.
            offsets: usize,
        },
        /// The broker stopped coordinating the group, and unloaded it.
        Unloaded,
        /// A new coordinator finished loading the group's partition of `__consumer_offsets`. Reported only if simulated
        /// time passed during the load.
        OffsetsPartitionRead {
            /// The partition that the coordinator loaded.
            partition: TopicPartition,
            /// The number of bytes that the coordinator read.
            bytes: u64,
            /// The number of records that the coordinator read.
            records: u64,
            /// The time that the coordinator needed to load the partition.
            took: Micros,
        },
        /// The tombstones of a DeleteGroups or OffsetDelete request could not be appended, so the coordinator restored
        /// the deleted group and offsets.
        DeletionReverted,
        /// A batch could not be appended to `__consumer_offsets`, so the coordinator reverted its changes to the group.
        WriteReverted,
        /// A request or timer failed because the high watermark of `__consumer_offsets` did not pass the writes before
        /// it.
        WriteTimedOut,
        /// A new coordinator could not load the group's partition of `__consumer_offsets`, and serves none of its
        /// groups.
        LoadFailed {
            /// The partition.
            partition: TopicPartition,
            /// What is wrong with the partition.
            reason: &'static str,
        },
        /// The epoch of a consumer group rose.
        GroupEpochRaised {
            /// The new group epoch.
            epoch: i32,
            /// What has changed.
            reason: EpochReason,
        },
        /// The coordinator computed the target assignment of a consumer group.
        TargetComputed {
            /// The assignment epoch.
            epoch: i32,
            /// The name of the assignor.
            assignor: &'static str,
            /// The member id and the target of each member whose target has changed.
            targets: Vec<(Arc<str>, Vec<TopicPartition>)>,
        },
        /// The epoch or the partitions of a member of a consumer group changed.
        MemberReconciled {
            /// The member id.
            member: Arc<str>,
            /// The member epoch.
            epoch: i32,
            /// The partitions that the member may own.
            assigned: Vec<TopicPartition>,
            /// The partitions that the member must revoke.
            revoking: Vec<TopicPartition>,
            /// The partitions of its target that other members still have.
            awaited: Vec<TopicPartition>,
        },
        /// A consumer group is stable: every member has its target assignment.
        Reconciled {
            /// The group epoch.
            epoch: i32,
        },
        /// The coordinator removed a member of a consumer group that did not revoke its partitions in time.
        RevocationTimedOut {
            /// The member id.
            member: Arc<str>,
        },
        /// A static member of a consumer group left, and keeps its partitions until its session expires.
        MemberAway {
            /// The member id.
            member: Arc<str>,
        },
        /// A member took the place of a static member of a consumer group.
        MemberReplaced {
            /// The former member id.
            former: Arc<str>,
            /// The new member id.
            member: Arc<str>,
        },
        /// The coordinator matched a regular expression of a consumer group, with a new result.
        PatternMatched {
            /// The regular expression.
            pattern: Arc<str>,
            /// The topics that match.
            topics: Vec<Arc<str>>,
        },
        /// A group with members changed its protocol.
        Converted {
            /// True if a classic group became a consumer group, and false for the reverse.
            to_consumer: bool,
            /// The generation that became the group epoch, or the reverse.
            epoch: i32,
        },
        /// A member of a share group has other partitions.
        ShareAssigned {
            /// The member id.
            member: Arc<str>,
            /// Its epoch.
            epoch: i32,
            /// Its partitions.
            assigned: Vec<TopicPartition>,
        },
        /// The share coordinator has answered the initialization of partitions.
        SharePartitionsInitialized {
            /// The partitions.
            partitions: Vec<TopicPartition>,
            /// The error, if the initialization has failed.
            error: Option<ErrorCode>,
        },
        /// A leader has loaded a share-partition.
        SharePartitionLoaded {
            /// The partition.
            partition: TopicPartition,
            /// The start offset.
            start: i64,
            /// The `share.auto.offset.reset` that gave the start offset, if none was stored.
            reset: Option<&'static str>,
            /// The first and last offset, the state and the delivery count of each stored batch.
            batches: Vec<((i64, i64), RecordState, i16)>,
        },
        /// A leader could not load a share-partition.
        ShareLoadFailed {
            /// The partition.
            partition: TopicPartition,
            /// The error.
            error: ErrorCode,
        },
        /// A leader has forgotten a share-partition, and its locks.
        SharePartitionDropped {
            /// The partition.
            partition: TopicPartition,
            /// The reason.
            reason: &'static str,
        },
        /// Records of a share-partition have a new state.
        ShareRecordsChanged {
            /// The partition.
            partition: TopicPartition,
            /// The first offset.
            first: i64,
            /// The last offset.
            last: i64,
            /// The new state.
            state: RecordState,
            /// The delivery count.
            count: i16,
            /// Why the state has changed.
            cause: StateCause,
            /// The member that has acquired the records, or that had until now.
            member: Option<Arc<str>>,
        },
        /// The start offset of a share-partition has moved.
        ShareStartMoved {
            /// The partition.
            partition: TopicPartition,
            /// The new start offset.
            start: i64,
        },
        /// A leader has refused the acknowledgements of a member.
        AcknowledgementRefused {
            /// The partition.
            partition: TopicPartition,
            /// The member id.
            member: Arc<str>,
            /// The error.
            error: ErrorCode,
        },
        /// A leader has given up a write to the share coordinator.
        ShareWriteFailed {
            /// The partition.
            partition: TopicPartition,
            /// The error.
            error: ErrorCode,
        },
        /// A share-partition could not look up the log start offset.
        ShareLookupFailed {
            /// The partition.
            partition: TopicPartition,
            /// The error.
            error: ErrorCode,
        },
    }
}
