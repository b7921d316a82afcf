//! The condition for the marks of the known flaws that leave a member without a session timer.

use crate::causes::flaws::prelude::*;
use kafka::group::consumer_group::Timeout;

/// Returns whether the violation concerns the marked member, and that member still has no session timer.
pub fn is_untimed(mark: &Mark, violation: &Finding, world: &World) -> bool {
    let Some((group, id)) = mark.subject.group.as_ref().zip(mark.subject.member.as_ref()) else {
        return false;
    };
    let is_reported = match &violation.subject.group {
        Some(reported) => reported == group,
        // `derived-state` names only the coordinator and its partition.
        None => {
            violation.subject.node == Some(mark.node) && violation.subject.partition == mark.subject.partition
        }
    };
    let Some(groups) = world.nodes.broker(mark.node).map(|broker| broker.groups()) else { return false };
    let is_member = groups.consumer_group(group).is_some_and(|group| group.members.contains_key(id))
        || groups.share_group(group).is_some_and(|group| group.members.contains_key(id));
    is_reported && is_member && groups.timeout_of(group, id, Timeout::Session).is_none()
}
