//! `group-converges`: a consumer group becomes stable once no member joins or leaves.

use super::excuse::is_blocked_group;
use crate::checkers::findings::{Context, Property, PropertyIndex, exceptions, report};
use crate::history::observation::groups_seen::{GroupsSeen, current, led_offsets_partition};
use crate::history::observation::history::History;
use kafka::group::metadata::GroupState;
use kafka::ids::Offset;
use kafka::time::{Micros, Time};

pub(crate) const INFO: Property = Property {
    name: "group-converges",
    claim: "at the end of the run every group with members is stable, and has had the same generation or epoch for 15 seconds",
    broken: "a consumer group never stops rebalancing",
    also_called: "GroupConverges",
    scope: "It assumes that no step changes the members of a group in the last 15 seconds of the run.",
    exceptions: Exception::ALL,
    ..Property::liveness(PropertyIndex::group_converges)
};

exceptions! {
    /// The group has no coordinator, or its application cannot finish a transaction: the output topic is deleted or
    /// waits for a replica that is down, or a transaction coordinator cannot write.
    BlockedGroup,
}

/// How long a consumer group must have gone without a rebalance at the end of the run to count as stable.
const MIN_STABLE_TIME: Micros = Micros(15_000_000);

pub(crate) fn finish(groups: &GroupsSeen, history: &History, context: &mut Context<'_>) {
    for (group_id, seen) in groups.all() {
        let Some(group) = current(context.nodes, group_id).filter(|group| group.members().next().is_some())
        else {
            continue;
        };
        if has_converged(group.state(), seen.since, context.at)
            || context.excuses(Exception::BlockedGroup, is_blocked_group(group_id, history, context))
        {
            continue;
        }
        let Some(committed_log) = led_offsets_partition(history, context.nodes, group_id) else { continue };
        let group_state =
            group.consumer.map_or(format!("{:?}", group.state()), |group| group.state().name().to_owned());
        let generation = group.generation_in_words();
        let ago = context.at.since(seen.since).millis();
        let began = if group.state() == GroupState::Stable {
            format!(", which began only {ago} ms before the end")
        } else {
            String::new()
        };
        let partition = committed_log.partition;
        let place = (partition, Offset(i64::from(group.generation())));
        report!(context, &INFO, { partition, group: group_id, place },
            "group {group} was not stable in the last {seconds} s of the run: it is {group_state} in \
             {generation}{began}.",
            seconds = MIN_STABLE_TIME.millis() / 1000);
    }
}

pub fn has_converged(state: GroupState, since: Time, now: Time) -> bool {
    state == GroupState::Stable && now >= since + MIN_STABLE_TIME
}
