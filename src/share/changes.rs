//! The changes that one step of a broker has made to the state of share groups.
//!
//! A record can be released, acquired again and pass the start offset within one step, so the state after a step does
//! not show all that has happened to it. A broker therefore keeps the changes of its last step.

use crate::common::share::{SharePartitionKey, StateBatch, StateCause, StoredState};
use crate::ids::{LeaderEpoch, Offset, TopicPartition};
use crate::messages::share_state::StateCall;
use std::sync::Arc;

/// A change to the state of share groups on one broker.
#[derive(Clone, Debug)]
pub enum Change {
    /// A change to a share-partition that this broker leads.
    Led(SharePartitionKey, TopicPartition, PartitionChange),
    /// The share coordinator has committed a record.
    Committed(Box<Commit>),
    /// The share coordinator has loaded a partition of `__share_group_state`, whose log ends at this offset.
    Loaded(TopicPartition, Offset, Vec<(SharePartitionKey, StoredState)>),
    /// The share coordinator has deleted the records of a partition below this offset.
    Pruned(TopicPartition, Offset),
}

/// A change to a share-partition on its leader.
#[derive(Clone, Debug)]
pub enum PartitionChange {
    /// The share-partition was loaded from the stored state, and starts at this offset.
    Loaded {
        /// The epoch of the partition's leader.
        leader_epoch: LeaderEpoch,
        /// The state that the share coordinator has returned.
        stored: StoredState,
        /// The start offset.
        start: i64,
    },
    /// Records have a new state. The member is the one that has acquired them, or that had until now.
    Records {
        /// The records and their new state.
        batch: StateBatch,
        /// Why the state has changed.
        cause: StateCause,
        /// The id of the member, if one is involved.
        member: Option<Arc<str>>,
    },
    /// A member has acknowledged records, whose new states now wait for their write.
    Acknowledging {
        /// The id of the member.
        member: Arc<str>,
        /// The records and their new states.
        batches: Vec<StateBatch>,
    },
    /// The start offset has moved to this offset.
    StartMoved(i64),
    /// The leader has removed the share-partition from its memory.
    Dropped,
}

/// A committed record of `__share_group_state`.
#[derive(Clone, Debug)]
pub struct Commit {
    /// The share-partition that the record belongs to.
    pub key: SharePartitionKey,
    /// The partition of `__share_group_state`, and the end offset of the record's batch.
    pub at: (TopicPartition, Offset),
    /// The call that has caused the record, unless the coordinator has loaded the record or written it by itself.
    pub call: Option<StateCall>,
    /// The state after the record. `None` if it is a tombstone.
    pub state: Option<StoredState>,
}
