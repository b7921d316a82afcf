//! The events that a group coordinator reports to the simulator about a consumer group.

use super::notes;
use crate::common::Reason;
use crate::ids::{Offset, TopicPartition};
use crate::time::Micros;
use std::sync::Arc;

/// Why a group coordinator removed committed offsets.
///
/// Internal: not covered by the compatibility promise.
#[doc(hidden)]
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub enum OffsetsRemoval {
    /// The offsets have expired (`offsets.retention.minutes`).
    Expired,
    /// The topic of the offsets was deleted.
    TopicDeleted,
    /// An admin client sent DeleteGroups or OffsetDelete.
    Requested,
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
    }
}
