//! `consumer-progress`: a group gets on with what there is to read.

use super::groups_seen::{GroupsSeen, coordinated_home, members};
use super::history::{Ghost, History};
use super::stable_offset_arrives::last_stable;
use super::{Context, PropertyInfo, PropertyKind};
use crate::checkers::deletion::writes_to_deleted_topic;
use crate::world::nodes::{Nodes, Process};
use kafka::consumer::application::Doing;
use kafka::consumer::member::Member;
use kafka::era::Release;
use kafka::ids::{NodeId, Offset, Topic, TopicPartition};
use kafka::time::{Micros, Time};
use std::collections::BTreeSet;

pub(in crate::checkers) const INFO: PropertyInfo = PropertyInfo {
    number: super::Place::consumer_progress as usize,
    name: "consumer-progress",
    claim: "at the end of the run a group with members has committed something new in the last 30 seconds in every partition with records for it",
    broken: "a consumer group works for ever and gets no further",
    also_called: "Progress of groups",
    kind: PropertyKind::Liveness,
    since: Release::NEXT,
    source: "",
    excused: "work that takes longer; partitions without a leader; a group without a coordinator or without a running application; an owner that has done all its work; a `transform` whose output topic is deleted",
};

/// Records may wait for so long.
const PATIENCE: Micros = Micros(30_000_000);

pub(in crate::checkers) fn finish(groups: &GroupsSeen, history: &History, context: &mut Context<'_>) {
    for (name, seen) in groups.all() {
        // Who would take its commits?
        if coordinated_home(history, context.nodes, name).is_none() {
            continue;
        }
        if writes_to_deleted_topic(name, history, context) {
            continue;
        }
        let members = members(context.nodes, name);
        // An application at which `poll` throws what it cannot mend has to begin again, and only its owner can see to that.
        if members.iter().all(|(_, member)| member.application.has_ended()) {
            continue;
        }
        let topics = members.iter().flat_map(|(_, member)| member.membership.topics().iter().copied());
        let topics: BTreeSet<Topic> = topics.collect();
        for partition in history.partitions().filter(|of| topics.contains(&of.topic)) {
            let Some(ghost) = history.get(partition) else { continue };
            // From whom should it read?
            if ghost.current_leader().is_none() {
                continue;
            }
            let (offset, since) = seen.committed.get(&partition).copied().unwrap_or((Offset(0), seen.first));
            let Some(waits_since) = first_behind(ghost, offset) else { continue };
            if context.at < waits_since.max(since) + PATIENCE {
                continue;
            }
            // What its owner has done it may not have committed: from 2.3 on nothing is, of a position that is being validated
            // (KIP-320), and the next commit comes with the next record.
            if members.iter().any(|(node, member)| has_done_all(*node, member, ghost, context.nodes)) {
                continue;
            }
            let line = line(name, partition, offset, context.at.since(since));
            context.find(&INFO, ghost, offset, || vec![line]);
        }
    }
}

/// Whether a member owns a partition, stands at its high watermark, and polls for more.
fn has_done_all(node: NodeId, member: &Member, ghost: &Ghost, nodes: &Nodes) -> bool {
    let Process::Consumer(consumer) = &*nodes.slot(node).process else { return false };
    let leader = ghost.current_leader().map(|index| &ghost.replicas[index]);
    let stable = last_stable(ghost, nodes).filter(|_| consumer.reads_committed());
    let position = consumer.position(ghost.partition);
    matches!(member.application.doing, Doing::Polls { .. })
        && !member.application.has_work_of(ghost.partition)
        && member.membership.assigned().contains(&ghost.partition)
        && leader.is_some_and(|leader| {
            position.is_some_and(|position| position >= stable.unwrap_or(leader.high_watermark))
        })
}

/// When the first record at or after an offset was committed, if there is one.
fn first_behind(ghost: &Ghost, offset: Offset) -> Option<Time> {
    let index = ghost.committed.partition_point(|old| old.batch.last_offset < offset);
    ghost.committed.get(index).map(|committed| committed.at)
}

fn line(group: &str, partition: TopicPartition, offset: Offset, stands: Micros) -> String {
    let seconds = stands.millis() / 1000;
    format!(
        "group {group} has stood at offset {offset} of {partition} for {seconds} s, with records to read there."
    )
}
