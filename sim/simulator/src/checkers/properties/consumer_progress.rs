//! `consumer-progress`: a consumer group keeps committing offsets while it has records to read.

use super::excuse::{is_blocked_group, is_stopped_by_application, readable_end};
use crate::base::nodes::{Nodes, Process};
use crate::checkers::findings::{Context, Property, PropertyIndex, exceptions, report};
use crate::history::observation::committed_log::CommittedLog;
use crate::history::observation::groups_seen::{GroupsSeen, members};
use crate::history::observation::history::History;
use kafka::collections::Collect;
use kafka::consumer::application::Doing;
use kafka::consumer::member::Member;
use kafka::consumer::membership::MemberState;
use kafka::ids::{NodeId, Offset, Topic};
use kafka::time::{Micros, Time};
use std::collections::BTreeSet;

pub(crate) const INFO: Property = Property {
    name: "consumer-progress",
    claim: "a consumer group keeps committing offsets while it has records to read. This is violated if, at the end \
         of the run, a group with a running subscriber has been stuck for 30 seconds at one offset of a partition \
         that has a leader",
    broken: "a consumer group keeps running but makes no progress",
    also_called: "Liveness: consumer groups make progress",
    scope: "It assumes that processing a record takes less than 30 seconds.",
    exceptions: Exception::ALL,
    ..Property::liveness(PropertyIndex::consumer_progress)
};

exceptions! {
    /// The group has no coordinator, or its application cannot finish a transaction: the output topic is deleted or
    /// waits for a replica that is down, or a transaction coordinator cannot write.
    BlockedGroup,
    /// From 2.3 on, a consumer does not commit a position while it validates it (KIP-320), and commits again only after
    /// its next record. The owner of the partition must have processed all that it can read, and be polling.
    ValidatedPosition,
}

/// How long a group may lag in a partition without committing a new offset before `consumer-progress` is violated.
const MAX_STALL: Micros = Micros(30_000_000);

pub(crate) fn finish(groups: &GroupsSeen, history: &History, context: &mut Context<'_>) {
    for (name, seen) in groups.all() {
        let mut members = members(context.nodes, name);
        members
            .retain(|(_, member)| !matches!(member.membership.member_state(), Some(MemberState::Fatal(_))));
        members.retain(|(node, _)| !is_stopped_by_application(*node, context.nodes));
        let topics = members.iter().flat_map(|(_, member)| member.membership.topics().iter().copied());
        let topics: BTreeSet<Topic> = topics.collect_btree_set();
        for committed_log in history.committed_logs().filter(|log| topics.contains(&log.partition.topic)) {
            let partition = committed_log.partition;
            let (offset, since) = seen.committed.get(&partition).copied().unwrap_or((Offset(0), seen.first));
            let Some(waits_since) = first_commit_time_from(committed_log, offset) else { continue };
            if committed_log.leader().is_none() || context.at < waits_since.max(since) + MAX_STALL {
                continue;
            }
            let nodes = context.nodes;
            let is_processed =
                members.iter().any(|(node, member)| has_processed_all(*node, member, committed_log, nodes));
            if context.excuses(Exception::BlockedGroup, is_blocked_group(name, history, context))
                || context.excuses(Exception::ValidatedPosition, is_processed)
            {
                continue;
            }
            report!(context, &INFO, { partition, offset, group: name },
                "group {group} has been stuck at offset {offset} of {partition} for {seconds} s, although there \
                 are records to read.",
                seconds = context.at.since(since).millis() / 1000);
        }
    }
}

/// Returns whether a consumer group member has caught up in a partition: it owns the partition, has processed every
/// record that it can read there, and is polling for more.
fn has_processed_all(node: NodeId, member: &Member, committed_log: &CommittedLog, nodes: &Nodes) -> bool {
    let Process::Consumer(consumer) = &*nodes.slot(node).process else { return false };
    let end = readable_end(consumer, committed_log, nodes);
    let position = consumer.position(committed_log.partition);
    matches!(member.application.doing, Doing::Polls { .. })
        && !member.application.has_work_of(committed_log.partition)
        && member.membership.assigned().contains(&committed_log.partition)
        && position.zip(end).is_some_and(|(position, end)| position >= end)
}

/// Returns when the first record at or after `offset` was committed, if there is such a record.
fn first_commit_time_from(committed_log: &CommittedLog, offset: Offset) -> Option<Time> {
    let index = committed_log.committed.partition_point(|old| old.batch.last_offset < offset);
    committed_log.committed.get(index).map(|committed| committed.at)
}
