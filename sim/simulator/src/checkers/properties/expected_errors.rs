//! `expected-errors`: a correct client never gets an error that means a malformed request or a bug of the server.
//!
//! No fault of a machine or of the network explains such an error. Unusual settings can, so the property is checked
//! only on request.

use super::demand::report_answer;
use crate::checkers::findings::{Context, Part, Property, PropertyIndex, breach};
use crate::history::observation::exchange::Exchange;
use kafka::era::Release;
use kafka::error::ErrorCode;
use kafka::messages::Response;

pub(crate) const INFO: Property = Property {
    name: "expected-errors",
    claim: "no request of a producer, a consumer or a follower fails as malformed or unsupported, or with \
         UNKNOWN_SERVER_ERROR",
    broken: "a correct request fails with an error that only a bug explains",
    scope: "The requests of operators are not checked.",
    judges: Some(Part::Answering),
    ..Property::mechanism(PropertyIndex::expected_errors, Release::NEXT)
};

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
    if !context.in_force(&INFO) || context.nodes.slot(exchange.client).process.is_admin_client() {
        return;
    }
    let Some(error) = response.first_error(None).filter(|error| UNEXPECTED.contains(error)) else { return };
    // Many of these responses name no partition, so the violation belongs to the cluster as a whole.
    report_answer(&INFO, exchange, response, None, breach!("{error:?}"), context);
}
