//! The known flaw `oversized-group-record`: a consumer fails, and does not rejoin its group.

use crate::causes::flaws::prelude::*;
use crate::causes::flaws::shared::groups::is_ended_by_server_error;

pub const FLAW: Known = Known {
    name: "oversized-group-record",
    source: "KIP-848",
    about: "If the records of a heartbeat exceed max.message.bytes of __consumer_offsets, the coordinator answers \
        UNKNOWN_SERVER_ERROR. That error ends the consumer, and does not name the setting.",
    end: End::Never,
    subject: Subject::Coordinators,
    violates: &["members-join"],
    evidence: Evidence::marked(
        &[Part::Group],
        "At {millis} ms {node} refused a heartbeat in group {group}, because its records were too large.",
    )
    .only_if(is_ended_by_server_error)
    .explaining(&["members-join"]),
    without: without_size_limits,
};

pub const DETAILS: Details = Details {
    consequence: "a consumer fails, and does not rejoin its group",
    needs: "a low `max.message.bytes` of `__consumer_offsets`",
    clusters: "`group.protocol=consumer`",
    description: "A heartbeat that changes a group writes its records in one batch. If the log refuses that batch as \
        too large, the consumer gets a fatal error. It stays outside its group after the limit is raised.",
    source: "`CoordinatorOperationExceptionHelper.handleOperationException` maps MESSAGE_TOO_LARGE and \
        RECORD_LIST_TOO_LARGE to UNKNOWN_SERVER_ERROR, which `AbstractHeartbeatRequestManager` treats as fatal.",
    scenarios: &["consumer-protocol/group-record-too-large"],
    prevention: "do not lower `max.message.bytes` of `__consumer_offsets`.",
    test: "the plan without its changes of `max.message.bytes`. In the failing run, the records of a heartbeat in that \
        group must have been too large.",
    real_remark: None,
};
