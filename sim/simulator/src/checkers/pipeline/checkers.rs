//! The state of the checkers that remember something between events.

use crate::checkers::properties::*;
use std::sync::Arc;

/// The checkers that have a state of their own. All others read only the observation and the accounts.
#[derive(Clone, Default)]
pub(crate) struct Checkers {
    pub accepted_requests: one_active_controller::AcceptedRequests,
    pub at_least_once: at_least_once::AtLeastOnce,
    pub bounded_poll_rate: bounded_poll_rate::BoundedPollRate,
    pub committed_offset_owner: committed_offset_owner::CommittedOffsetOwner,
    pub definite_error: definite_error::DefiniteError,
    pub end_offset_monotone: end_offset_monotone::EndOffsetMonotone,
    pub exchanges: contracts::exchanges::Exchanges,
    pub lost_heartbeat: lost_heartbeat::LostHeartbeat,
    pub moved_clocks: Arc<isr_shrinks::Moved>,
    pub one_member_per_instance: one_member_per_instance::OneMemberPerInstance,
    pub owed_responses: contracts::owed_responses::OwedResponses,
    pub stable_offset_monotone: stable_offset_monotone::StableOffsetMonotone,
    pub unfenced_isr: unfenced_isr::UnfencedIsr,
}
