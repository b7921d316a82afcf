//! Evaluates the conditions on consumer groups.

use super::Evaluate;
use crate::base::layout::few;
use crate::language::grammar::condition::claim;
use crate::language::grammar::condition::groups::LagIs;
use crate::language::grammar::groups::{CommittedIs, GroupIs, OwnsIs, ResultsAre};
use crate::runner::watch::Watch;
use kafka::group::OFFSETS_TOPIC;

/// Returns whether a group may exist, but no running broker has loaded its partition of `__consumer_offsets`. That no
/// coordinator knows the group then says nothing about its members.
fn lacks_coordinator(group: &str, watch: &Watch<'_>) -> bool {
    let nodes = &watch.world.nodes;
    if watch.observed().group(group).is_some() {
        return false;
    }
    let Some(partition) = nodes.coordinator_partition(OFFSETS_TOPIC, group) else { return false };
    let leader =
        watch.observed().leader(partition).and_then(|leader| nodes.broker(nodes.broker_node(leader)?));
    !leader.is_some_and(|broker| broker.groups().coordinates(partition.partition))
}

impl Evaluate<GroupIs> for claim::Group {
    fn holds(is: &GroupIs, watch: &Watch<'_>) -> bool {
        !lacks_coordinator(&is.of, watch) && watch.observed().is_group(is)
    }

    fn what_is(is: &GroupIs, watch: &Watch<'_>) -> Vec<String> {
        watch.observed().group_in_words(&is.of, watch.era)
    }
}

impl Evaluate<OwnsIs> for claim::Owns {
    fn holds(owns: &OwnsIs, watch: &Watch<'_>) -> bool {
        watch.observed().owns(owns)
    }

    fn what_is(owns: &OwnsIs, watch: &Watch<'_>) -> Vec<String> {
        vec![watch.observed().owned_in_words(&owns.by)]
    }
}

impl Evaluate<CommittedIs> for claim::Committed {
    fn holds(is: &CommittedIs, watch: &Watch<'_>) -> bool {
        watch.observed().has_committed(is)
    }

    fn what_is(is: &CommittedIs, watch: &Watch<'_>) -> Vec<String> {
        vec![watch.observed().committed_in_words(&is.group, is.of.0)]
    }
}

impl Evaluate<ResultsAre> for claim::Results {
    fn holds(results: &ResultsAre, watch: &Watch<'_>) -> bool {
        watch.sends.times_done(&results.group, &results.of) == results.count
    }

    fn what_is(results: &ResultsAre, watch: &Watch<'_>) -> Vec<String> {
        let is = ResultsAre { count: watch.sends.times_done(&results.group, &results.of), ..results.clone() };
        vec![is.to_string()]
    }
}

impl LagIs {
    /// Returns the lag, if the partition has a leader and the group has committed an offset for it.
    fn actual(&self, watch: &Watch<'_>) -> Option<u64> {
        let (observed, of) = (watch.observed(), self.of.0);
        let leader = observed.replica(observed.0.nodes.broker_node(observed.leader(of)?)?, of)?;
        Some((leader.high_watermark - observed.committed(&self.group, of)?).max(0) as u64)
    }
}

impl Evaluate<LagIs> for claim::Lag {
    fn holds(lag: &LagIs, watch: &Watch<'_>) -> bool {
        let wanted = lag.is.or(lag.at_least).unwrap_or(0)..=lag.is.or(lag.at_most).unwrap_or(u64::MAX);
        lag.actual(watch).is_some_and(|actual| wanted.contains(&actual))
    }

    fn what_is(lag: &LagIs, watch: &Watch<'_>) -> Vec<String> {
        let (group, of) = (&lag.group, lag.of);
        vec![match lag.actual(watch) {
            Some(actual) => format!("group {group} has a lag of {actual} in {of}"),
            None => format!("{of} has no leader, or group {group} has no committed offset for it"),
        }]
    }
}

impl Evaluate<String> for claim::CaughtUp {
    fn holds(name: &String, watch: &Watch<'_>) -> bool {
        watch.observed().group(name).is_some_and(|(_, group)| watch.observed().has_caught_up(group))
    }

    fn what_is(name: &String, watch: &Watch<'_>) -> Vec<String> {
        let observed = watch.observed();
        let Some((_, group)) = observed.group(name) else { return observed.group_in_words(name, watch.era) };
        let behind = observed.partitions_of(group).filter_map(|of| match observed.lag(group, of) {
            Some(0) => None,
            Some(lag) if group.offsets.contains_key(&of) => Some(format!("a lag of {lag} in {of}")),
            Some(lag) => Some(format!("a lag of {lag} and no committed offset in {of}")),
            None => Some(format!("an unknown lag in {of}, which has no leader")),
        });
        vec![match &behind.collect::<Vec<_>>()[..] {
            [] if observed.has_caught_up(group) => format!("group {name} has no lag"),
            [] if group.members.is_empty() && group.offsets.is_empty() => {
                format!("group {name} has no member, and has committed no offset")
            }
            [] if observed.partitions_of(group).next().is_none() => format!("group {name} consumes no topic"),
            [] => format!("group {name} has not read the records above the high watermark"),
            behind => format!("group {name} has {}", few(behind, ", ")),
        }]
    }
}
