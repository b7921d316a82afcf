//! The known flaw `kept-position`: a consumer skips records.
//!
//! No node can mark it. Positions and committed offsets have no topic id, so nothing shows that one belongs to a
//! deleted topic.

use crate::base::nodes::Process;
use crate::causes::flaws::prelude::*;
use crate::causes::flaws::shared::groups::is_about;
use crate::history::observation::tap::{Content, Message};
use kafka::collections::{SortedMap, SortedSet};
use kafka::command::Delivery;
use kafka::ids::{LeaderEpoch, NodeId, Offset, TopicPartition};
use kafka::messages::{Request, Response};
use std::sync::mpsc::channel;

pub const FLAW: Known = Known {
    name: "kept-position",
    source: "KIP-516",
    about: "A consumer tracks its position by topic name. Suppose that the topic is deleted, is created again, and \
        grows beyond that position before the next fetch. The consumer then skips the first records of the new topic \
        without an error. A leader epoch of the deleted topic, in a late commit or ListOffsets response, can also stop \
        the consumer.",
    end: End::Never,
    subject: Subject::Clients,
    violates: &["no-silent-gap", "at-least-once", "consumer-progress", "consumers-arrive"],
    // A change that shifts the next fetch hides the flaw.
    evidence: Evidence::replayed(state_of_deleted_topic)
        .explaining(&["no-silent-gap", "at-least-once", "consumer-progress", "consumers-arrive"])
        .hidden_by(Changes::Any),
    without: without_topic_deletion,
};

pub const DETAILS: Details = Details {
    consequence: "a consumer skips records",
    needs: "a recreated topic",
    clusters: "all",
    description: "A consumer keeps its position by the name of a topic. If the topic is deleted and created again, and \
        grows beyond that position before the consumer fetches again, the consumer continues at its old offset and \
        skips the first records without an error. A group skips them too, after a late commit of that position, or \
        if its coordinator has not removed the deleted topic's offset in time. If the new topic is still shorter, \
        the consumer may take that for a truncation, and moves back only to the end of its leader epoch. If the offset \
        has a higher leader epoch than the new partition, a member of 2.2 or later ignores the partition's leader, and \
        reads nothing until the partition reaches that epoch. A late ListOffsets response for the deleted topic has \
        that effect once the consumer seeks, as in `consumer/listed-epoch-of-a-deleted-topic`.",
    source: "`SubscriptionState` keeps positions by `TopicPartition`. The topic id of KIP-516 is not part of a \
        `FetchPosition`.",
    scenarios: &["consumer/position-in-a-deleted-topic"],
    prevention: "when a topic is recreated, stop its consumers, and then delete or reset their committed offsets.",
    test: "the plan without the steps that delete and recreate topics. The consumer must have a position or a leader \
        epoch of the deleted topic.",
    real_remark: Some("The stop after a late ListOffsets response occurs there too."),
};

/// Searches the failing run for what a consumer or its group has kept of a deleted topic.
fn state_of_deleted_topic(run: &Run<'_>, violation: &Finding) -> Option<String> {
    match violation.property {
        "no-silent-gap" => position_in_deleted_topic(run, violation),
        "at-least-once" => {
            commit_for_deleted_topic(run, violation).or_else(|| offset_of_deleted_topic(run, violation))
        }
        "consumer-progress" | "consumers-arrive" => epoch_of_deleted_topic(run, violation),
        _ => None,
    }
}

/// Searches the failing run for a poll that skipped the record, and began at a position of a deleted topic.
fn position_in_deleted_topic(run: &Run<'_>, violation: &Finding) -> Option<String> {
    let partition = violation.partition();
    let node = violation.subject.node?;
    let mut was_kept = false;
    run.first(|world| {
        let is_kept = world.checks.accounts().positions.is_of_deleted_topic(node, partition);
        // The first poll in the new topic makes the position one of that topic.
        let has_polled = std::mem::replace(&mut was_kept, is_kept) && !is_kept;
        (has_polled && world.now() == violation.at).then(|| {
            format!(
                "{} kept its position in {partition} from a deleted topic with the same name.",
                world.nodes.name(node)
            )
        })
    })
}

/// Searches the failing run for a commit after the deletion of a topic, whose offset the new topic has not reached.
fn commit_for_deleted_topic(run: &Run<'_>, violation: &Finding) -> Option<String> {
    let partition = violation.partition();
    let mut first_id = None;
    let mut last_append = None;
    // The new topic may reach an offset while its commit waits behind another request, or for replication.
    let mut sent_early = SortedSet::new();
    run.first(|world| {
        let id = world.nodes.control_plane().topic_id(partition.topic);
        first_id = first_id.or(id);
        let is_beyond_new_log = |offset: &Offset| {
            let mut replicas = world.checks.history.get(partition).into_iter().flat_map(|log| &log.replicas);
            id != first_id && (id.is_none() || replicas.all(|replica| replica.end < *offset))
        };
        if id != first_id {
            sent_early.extend(commits_under_way(world, violation).into_iter().filter(is_beyond_new_log));
        }
        let groups = world.nodes.brokers().flat_map(|(_, broker)| broker.groups().groups());
        let own = groups.filter(|group| is_about(violation, &group.name));
        let record = own.filter_map(|group| group.offsets.get(&partition)).max_by_key(|it| it.appended_at)?;
        let is_new = Some(record.appended_at) > last_append;
        last_append = last_append.max(Some(record.appended_at));
        let offset = record.committed.offset;
        let is_of_deleted_topic = is_beyond_new_log(&offset) || sent_early.contains(&offset);
        (is_new && is_of_deleted_topic && offset > violation.offset()).then(|| {
            format!("A consumer committed its position {offset} in {partition} after the topic was deleted.")
        })
    })
}

/// Returns the offsets that the violation's group has sent for its partition, and that no broker has handled yet.
fn commits_under_way(world: &World, violation: &Finding) -> Vec<Offset> {
    let mut offsets = Vec::new();
    world.under_way(&mut |request| {
        if let Request::OffsetCommit(commit) = request
            && is_about(violation, &commit.group)
        {
            let entry = commit.partitions.iter().find(|it| it.partition == violation.partition());
            offsets.extend(entry.map(|it| it.offset));
        }
    });
    offsets
}

/// Searches the failing run for a consumer that ignores a partition's leader, because a committed offset or a
/// ListOffsets response had a leader epoch that the partition has yet to reach.
fn epoch_of_deleted_topic(run: &Run<'_>, violation: &Finding) -> Option<String> {
    let partition = violation.partition();
    let mut highest_listed = SortedMap::<NodeId, LeaderEpoch>::new();
    // The consumers that have accepted a lower epoch since. One that never accepts the new topic has another flaw.
    let mut accepted = SortedSet::new();
    let (tap, messages) = channel();
    let end = run.watch(|world| {
        world.checks.tap.open(&tap);
        for message in messages.try_iter() {
            if let Some(epoch) = listed_epoch(&message, partition) {
                let highest = highest_listed.entry(message.exchange.client).or_insert(epoch);
                *highest = epoch.max(*highest);
            }
        }
        for (node, listed) in &highest_listed {
            let Process::Consumer(consumer) = &*world.nodes.slot(*node).process else { continue };
            let used = consumer.metadata().leader(partition).and_then(|leader| leader.epoch);
            if used.is_some_and(|used| used < *listed) {
                accepted.insert(*node);
            }
        }
    })?;
    let current = end.checks.history.get(partition)?.state.as_ref()?.leader_epoch;
    for (node, slot) in (0..).map(NodeId).zip(&end.nodes.slots) {
        let Process::Consumer(consumer) = &*slot.process else { continue };
        let name = &slot.name;
        let group = consumer.member().map(|member| member.membership.group());
        let is_reported =
            violation.subject.node == Some(node) || group.is_some_and(|it| is_about(violation, it));
        if !is_reported || !consumer.metadata().doubts(partition) {
            continue;
        }
        let source = if let Some(group) = group
            && let Some(epoch) = committed_epoch(&end, group, partition)
            && epoch > current
        {
            format!("Group {group} has committed leader epoch {epoch}")
        } else if accepted.contains(&node) && highest_listed[&node] > current {
            format!("ListOffsets gave {name} leader epoch {}", highest_listed[&node])
        } else {
            continue;
        };
        return Some(format!("{source}, but the new {partition} is in epoch {current}."));
    }
    None
}

/// Returns the highest leader epoch that a coordinator has with a group's committed offset.
fn committed_epoch(world: &World, group: &str, partition: TopicPartition) -> Option<LeaderEpoch> {
    let copies = world.nodes.brokers().filter_map(|(_, broker)| broker.groups().group(group));
    copies.filter_map(|copy| copy.offsets.get(&partition)?.committed.leader_epoch).max()
}

/// Returns the leader epoch that a ListOffsets response has for a partition.
fn listed_epoch(message: &Message, partition: TopicPartition) -> Option<LeaderEpoch> {
    let Content::Response(response) = &message.content else { return None };
    let Response::ListOffsets(response) = &**response else { return None };
    let (_, listed) = response.partitions.iter().find(|(of, _)| *of == partition)?;
    listed.as_ref().ok()?.leader_epoch
}

/// Searches the failing run for a member that began to read a new topic at its group's offset in the deleted one.
fn offset_of_deleted_topic(run: &Run<'_>, violation: &Finding) -> Option<String> {
    let partition = violation.partition();
    let group = violation.subject.group.as_deref()?;
    let mut last_id = None;
    let mut committed = None;
    let mut inherited = SortedSet::new();
    // The position that each consumer has reached in a topic that was created again.
    let mut positions = SortedMap::<NodeId, Offset>::new();
    run.first(|world| {
        let id = world.nodes.control_plane().topic_id(partition.topic);
        if std::mem::replace(&mut last_id, id).is_some_and(|last| Some(last) != id) {
            inherited.extend(committed);
            positions.clear();
        }
        let copies = world.nodes.brokers().filter_map(|(_, broker)| broker.groups().group(group));
        let latest =
            copies.filter_map(|copy| copy.offsets.get(&partition)).max_by_key(|record| record.appended_at);
        committed = latest.map(|record| record.committed.offset).or(committed);
        let log = world.checks.history.get(partition).filter(|log| log.is_made_anew)?;
        for (node, delivery) in world.deliveries() {
            let kept = match delivery {
                Delivery::Polled { partition: polled, from, position, batches, .. }
                    if *polled == partition =>
                {
                    let is_first = batches.iter().any(|batch| log.has_committed(batch))
                        && positions.insert(*node, *position) != Some(*from);
                    (is_first && inherited.contains(from) && *from > violation.offset()).then_some(from)
                }
                // The consumer takes a position beyond the end of its leader epoch for a truncation.
                Delivery::PositionReset { partition: reset, from, to } if *reset == partition => from
                    .as_ref()
                    .filter(|from| !positions.contains_key(node) && *from > to && *to > violation.offset()),
                _ => None,
            };
            if let Some(from) = kept
                && world.nodes.member(*node).is_some_and(|member| **member.membership.group() == *group)
            {
                return Some(format!(
                    "Group {group} kept offset {from} of {partition} from a deleted topic."
                ));
            }
        }
        None
    })
}
