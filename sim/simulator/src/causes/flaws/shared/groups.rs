//! What the evidence of several known flaws of groups reads from a run.

use crate::causes::flaws::prelude::*;
use kafka::consumer::membership::{MemberState, Membership};
use kafka::error::ErrorCode;
use kafka::ids::NodeId;

/// Returns whether the violation concerns this group.
pub fn is_about(violation: &Finding, group: &str) -> bool {
    violation.subject.group.as_deref() == Some(group)
}

/// Returns whether the violation's record is on the right side of the offset that has expired at the mark.
pub fn follows_from_expiry(mark: &Mark, violation: &Finding, _: &World) -> bool {
    let Some((expired, record)) = mark.subject.offset().zip(violation.subject.offset()) else { return false };
    // A repeated result is listed under its second output.
    let is_repeated = violation.property == "exactly-one-result" && violation.listed_under.is_some();
    if is_repeated { record < expired } else { expired <= record }
}

/// Returns whether the violation is the absence of a consumer of the marked group whose membership
/// UNKNOWN_SERVER_ERROR has ended.
pub fn is_ended_by_server_error(mark: &Mark, violation: &Finding, world: &World) -> bool {
    let membership = violation.subject.node.and_then(|node| membership_of(world, node));
    let state = membership.and_then(Membership::member_state);
    violation.property == "members-join"
        && violation.subject.group == mark.subject.group
        && matches!(state, Some(MemberState::Fatal(ErrorCode::UNKNOWN_SERVER_ERROR)))
}

pub fn membership_of(world: &World, node: NodeId) -> Option<&Membership> {
    world.nodes.member(node).map(|member| &member.membership)
}
