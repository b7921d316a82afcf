//! What the properties of coordinators and share sessions know about a broker's step and its unanswered requests.

use crate::checkers::findings::{ExceptionId, Property};
use crate::history::observation::committed_log::Deletion;
use crate::history::observation::history::History;
use crate::history::observation::steps::FinishedStep;
use kafka::broker::Broker;
use kafka::collections::SortedSet;
use kafka::error::ErrorCode;
use kafka::group::metadata::GroupState;
use kafka::ids::{LeaderEpoch, Offset, TopicId, TopicPartition};
use kafka::messages::Request;
use kafka::node::ReplyTo;
use std::sync::Arc;

/// A step of a broker, with what the properties need to judge it.
pub(super) struct BrokerStep<'a> {
    pub finished: &'a FinishedStep<'a>,
    pub broker: &'a Broker,
    pub history: &'a History,
    /// The latest time in milliseconds that the broker's wall clock has shown. That clock can jump back.
    pub latest_millis: i64,
    /// The groups that a DeleteGroups or OffsetDelete request has named.
    pub deleted_groups: &'a SortedSet<Arc<str>>,
}

impl BrokerStep<'_> {
    /// Returns whether a partition does not exist, or an operator has ever deleted a topic of its name.
    pub fn may_be_deleted(&self, partition: TopicPartition) -> bool {
        self.history.deleted.get(partition).is_some()
            || self
                .history
                .get(partition)
                .is_none_or(|log| log.deletion != Deletion::NotOrdered || log.is_made_anew)
    }
}

/// The reason for which a request must fail.
#[derive(Copy, Clone)]
pub(super) struct Objection {
    pub property: &'static Property,
    /// A clause that follows "although".
    pub because: &'static str,
    /// The exception within whose bounds the request was when it arrived.
    pub exception: Option<ExceptionId>,
}

/// The state of a coordinator's partition when a request for it arrived.
#[derive(Clone)]
pub(super) struct Arrival {
    pub partition: TopicPartition,
    /// The leader epoch and the log end offset, if the broker was the leader.
    pub led: Option<(LeaderEpoch, Offset)>,
    pub topic_id: Option<TopicId>,
    /// Why the broker was not the coordinator, as a clause that follows "although".
    pub misdirection: Option<&'static str>,
    /// Why the coordinator must refuse the request, as the same kind of clause.
    pub objection: Option<&'static str>,
    /// The state of the request's group, if that was a classic group.
    pub classic_state: Option<GroupState>,
}

/// A request that has no response yet.
#[derive(Clone)]
pub(super) struct Waiting {
    pub reply_to: ReplyTo,
    pub request: Request,
    /// Whether the broker may handle the request in a later step than that of its arrival, or never.
    pub is_held_back: bool,
    /// The partitions whose logs the request concerns. It is empty if the request is held back.
    pub arrivals: Vec<Arrival>,
    pub objection: Option<Objection>,
    /// An error that `rebalance-protocol` forbids for the request, with a clause that follows "although".
    pub misleading_error: Option<(ErrorCode, &'static str)>,
    /// For an offset commit, the offset of the first record since its arrival that has one of its offsets.
    pub stored_at: Option<Offset>,
}

/// The circumstances in which a batch is read.
pub(super) struct Append<'a> {
    pub step: &'a BrokerStep<'a>,
    pub partition: TopicPartition,
    pub high_watermark: Offset,
    /// Whether the broker has appended the batch in this step, and not found it when it became the leader.
    pub is_new: bool,
    pub waiting: &'a mut [Waiting],
}
