//! The state of the checkers that remember something between events.

use crate::base::facts::Handed;
use crate::observers::checkers::observation::groups_seen::GroupsSeen;
use crate::observers::checkers::properties::*;
use kafka::ids::{NodeId, TopicPartition};
use std::sync::Arc;

/// The checkers that have a state of their own. All others read only the observation and the accounts.
#[derive(Clone, Default)]
pub(crate) struct Checkers {
    pub accepted_requests: one_active_controller::AcceptedRequests,
    pub at_least_once: at_least_once::AtLeastOnce,
    pub bounded_poll_rate: bounded_poll_rate::BoundedPollRate,
    pub committed_offset_owner: committed_offset_owner::CommittedOffsetOwner,
    pub complete_read: complete_read::CompleteRead,
    pub definite_error: definite_error::DefiniteError,
    pub end_offset_monotone: end_offset_monotone::EndOffsetMonotone,
    pub exchanges: contracts::exchanges::Exchanges,
    pub lost_heartbeat: lost_heartbeat::LostHeartbeat,
    pub moved_clocks: Arc<isr_shrinks::Moved>,
    pub no_silent_gap: no_silent_gap::NoSilentGap,
    pub one_member_per_instance: one_member_per_instance::OneMemberPerInstance,
    pub owed_responses: contracts::owed_responses::OwedResponses,
    pub reset_for_cause: reset_for_cause::ResetForCause,
    pub stable_offset_monotone: stable_offset_monotone::StableOffsetMonotone,
    pub unfenced_isr: unfenced_isr::UnfencedIsr,
}

impl Checkers {
    /// Follows a command that an application has given to its client.
    pub fn on_handed(&mut self, client: NodeId, handed: &Handed) {
        self.no_silent_gap.on_handed(client, handed);
        self.complete_read.on_handed(client, handed);
        self.reset_for_cause.on_handed(client, handed);
        self.at_least_once.on_handed(client, handed);
    }

    /// Forgets the positions of a consumer whose process has started or ended.
    pub fn forget_positions(&mut self, node: NodeId) {
        self.no_silent_gap.on_process_event(node);
        self.complete_read.forget(node);
        self.reset_for_cause.on_process_event(node);
    }

    /// Forgets a partition whose topic was deleted.
    pub fn topic_is_deleted(&mut self, partition: TopicPartition, groups: &GroupsSeen) {
        self.no_silent_gap.topic_is_deleted(partition);
        self.reset_for_cause.topic_is_deleted(partition);
        self.end_offset_monotone.topic_is_deleted(partition);
        self.at_least_once.topic_is_deleted(partition, groups);
    }
}
