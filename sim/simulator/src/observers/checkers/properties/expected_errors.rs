//! `expected-errors`: a correct client never gets an error that means a malformed request or a bug of the server.
//!
//! No fault of a machine or of the network explains such an error. Unusual settings can, so the property is checked
//! only on request.

use super::demand::report_answer;
use crate::observers::checkers::findings::{Context, Part, Property, PropertyIndex, breach, exceptions};
use crate::observers::checkers::observation::exchange::Exchange;
use kafka::consumer::protocol::read_assignment;
use kafka::era::Release;
use kafka::error::ErrorCode;
use kafka::group::metadata::GroupState;
use kafka::ids::TopicPartition;
use kafka::messages::{ApiKey, Response};

pub(crate) const INFO: Property = Property {
    name: "expected-errors",
    claim: "no request of a producer, a consumer or a follower fails as malformed or unsupported, or with \
         UNKNOWN_SERVER_ERROR",
    broken: "a correct request fails with an error that only a bug explains",
    scope: "The requests of operators are not checked.",
    exceptions: Exception::ALL,
    judges: Some(Part::Answering),
    ..Property::mechanism(PropertyIndex::expected_errors, Release::NEXT)
};

exceptions! {
    /// Kafka fails to upgrade a classic group that is preparing a rebalance, or that owns a partition which its topic
    /// lacks. The request must be a ConsumerGroupHeartbeat, and the coordinator must have such a group.
    UnsettledUpgrade,
}

const UNEXPECTED: [ErrorCode; 12] = [
    ErrorCode::UNKNOWN_SERVER_ERROR,
    ErrorCode::INVALID_REQUEST,
    ErrorCode::UNSUPPORTED_VERSION,
    ErrorCode::UNSUPPORTED_COMPRESSION_TYPE,
    ErrorCode::INVALID_GROUP_ID,
    ErrorCode::INVALID_SESSION_TIMEOUT,
    ErrorCode::INVALID_TRANSACTION_TIMEOUT,
    ErrorCode::INVALID_REGULAR_EXPRESSION,
    ErrorCode::INCONSISTENT_GROUP_PROTOCOL,
    ErrorCode::UNSUPPORTED_ASSIGNOR,
    ErrorCode::GROUP_MAX_SIZE_REACHED,
    ErrorCode::OFFSET_METADATA_TOO_LARGE,
];

#[inline]
pub(crate) fn on_response(exchange: Exchange, response: &Response, context: &mut Context<'_>) {
    if !context.in_force(&INFO) {
        return;
    }
    let Some(error) = response.first_error(None).filter(|error| UNEXPECTED.contains(error)) else { return };
    if response.api() == Some(ApiKey::ConsumerGroupHeartbeat)
        && context.excuses(Exception::UnsettledUpgrade, has_unsettled_classic_group(exchange, context))
    {
        return;
    }
    // Many of these responses name no partition, so the violation belongs to the cluster as a whole.
    report_answer(&INFO, exchange, response, None, breach!("{error:?}"), context);
}

/// Returns whether the server has a classic group that has not chosen its assignor, or that owns a partition which its
/// topic lacks. Kafka throws an exception if it has to upgrade such a group.
fn has_unsettled_classic_group(exchange: Exchange, context: &Context<'_>) -> bool {
    let Some(coordinator) = context.nodes.broker(exchange.server).map(|broker| broker.groups()) else {
        return false;
    };
    let is_missing = |owned: TopicPartition| {
        coordinator.topics().get(owned.topic.name()).is_some_and(|topic| owned.partition >= topic.partitions)
    };
    coordinator.groups().any(|group| {
        let mut owned =
            group.members.iter().flat_map(|member| read_assignment(&member.assignment).unwrap_or_default());
        group.state == GroupState::PreparingRebalance || owned.any(is_missing)
    })
}
