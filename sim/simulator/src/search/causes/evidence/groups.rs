//! Evidence of the known flaws of consumer groups and share groups.

use super::{Run, mentions};
use crate::base::nodes::Process;
use crate::observers::checkers::Violation;
use crate::observers::checkers::exchanges::tap::{Content, Message};
use crate::observers::checkers::share::account::Fate;
use crate::simulation::World;
use kafka::broker::Broker;
use kafka::collections::SortedMap;
use kafka::command::Delivery;
use kafka::consumer::membership::RebalanceEvent;
use kafka::group::consumer::Timeout;
use kafka::ids::{NodeId, Offset, TopicPartition};
use kafka::messages::Request;
use kafka::time::Timestamp;
use std::sync::Arc;
use std::sync::mpsc::channel;

/// A committed offset of a consumer group without members.
struct IdleOffset {
    coordinator: NodeId,
    group: Arc<str>,
    /// When `offsets.retention.minutes` have passed since the commit.
    due: Timestamp,
}

/// Returns whether the violation is that this consumer group has skipped records.
fn is_about(violation: &Violation, group: &str) -> bool {
    violation.report.iter().any(|line| line.starts_with(&format!("group {group} ")))
}

/// Searches the failing run for an empty group whose offset expired on time, and had not passed the skipped record.
pub(super) fn offset_expired(run: &Run<'_>, violation: &Violation) -> Option<String> {
    let partition = violation.partition;
    let mut idle = Vec::<IdleOffset>::new();
    run.first(|world| {
        let has_expired = |offset: &IdleOffset| {
            let is_due = world.wall_clock(offset.coordinator) >= offset.due;
            world.nodes.broker(offset.coordinator).map(Broker::groups).is_some_and(|groups| {
                let group = groups.group(&offset.group);
                is_due
                    && groups.coordinates(groups.partition_of(&offset.group))
                    && group.is_none_or(|group| !group.offsets.contains_key(&partition))
            })
        };
        let expired = idle.drain(..).filter(has_expired).find(|it| is_about(violation, &it.group));
        for (coordinator, broker) in world.nodes.brokers() {
            let groups = broker.groups();
            for group in groups.groups() {
                let Some(stored) = group.offsets.get(&partition) else { continue };
                let is_empty =
                    groups.committed_consumer_group(&group.name).is_some_and(|it| it.members.is_empty());
                if is_empty && stored.committed.offset <= violation.offset {
                    let retention = groups.offsets_retention().millis() as i64;
                    let due = Timestamp(stored.committed.commit_timestamp.0 + retention);
                    idle.push(IdleOffset { coordinator, group: group.name.clone(), due });
                }
            }
        }
        let millis = world.now().millis();
        expired.map(|IdleOffset { group, .. }| {
            format!("Group {group} had no members, and lost its offset of {partition} at {millis} ms.")
        })
    })
}

pub(super) fn reset_before_first_commit(run: &Run<'_>, violation: &Violation) -> Option<String> {
    let partition = violation.partition;
    // Where each group without a committed offset has started last. Its earlier offsets may have expired.
    let mut starts = SortedMap::new();
    run.first(|world| {
        let groups = world.nodes.brokers().flat_map(|(_, broker)| broker.groups().groups());
        for group in groups.filter(|it| it.offsets.contains_key(&partition)) {
            starts.remove(&group.name);
        }
        world.deliveries().iter().find_map(|(node, delivery)| {
            let Delivery::PositionReset { partition: of, from: None, to } = delivery else { return None };
            let Process::Consumer(consumer) = &*world.nodes.slot(*node).process else { return None };
            let group = consumer.member().filter(|_| *of == partition)?.membership.group();
            let earlier = starts.insert(group.clone(), *to)?;
            ((earlier..*to).contains(&violation.offset) && is_about(violation, group)).then(|| {
                let millis = world.now().millis();
                format!("Group {group} had not committed yet, and started {partition} again at offset {to} at {millis} ms.")
            })
        })
    })
}

pub(super) fn finished_offsets_reused(world: &World, violation: &Violation) -> Option<String> {
    let partition = violation.partition;
    world.checks.history.get(partition)?.unclean?;
    world.checks.share_accounts(&world.nodes).iter().find_map(|account| {
        let group = &account.group;
        let is_reported = violation.report.iter().any(|line| line.starts_with(&format!("share group {group} ")));
        let offset = account.entries.iter().find(|entry| entry.fate == Fate::Skipped)?.offsets.start;
        let is_reused = account.reused.iter().any(|offsets| offsets.contains(&offset));
        (account.partition == partition && is_reported && is_reused).then(|| {
            format!(
                "Offset {offset} of {partition} got a new record after an unclean election, and group {group} had \
                 finished it."
            )
        })
    })
}

/// Searches the failing run for a coordinator that finds the record of a consumer group after that of a classic group,
/// in a log with records that another broker's cleaner has removed first.
pub(super) fn upgrade_missed(run: &Run<'_>) -> Option<String> {
    run.first(|world| {
        for (node, broker) in world.nodes.brokers() {
            let groups = broker.groups();
            for partition in broker.partitions().into_iter().filter(|it| it.topic == groups.topic()) {
                let reason = groups.inconsistency(partition.partition);
                if reason.is_some_and(|reason| reason.starts_with("a classic group"))
                    && let Some(cleanup) = world.checks.history.cleanups.get(partition)
                    && cleanup.compacted.values().any(|removal| removal.node != node)
                {
                    let name = world.nodes.name(node);
                    return Some(format!(
                        "After another broker had compacted {partition}, {name} found the record of a consumer \
                         group for a classic group."
                    ));
                }
            }
        }
        None
    })
}

/// Searches the failing run for a member that has had no session timer since its coordinator could not append.
pub(super) fn leave_reverted(run: &Run<'_>, violation: &Violation) -> Option<String> {
    /// The records that remove a member are larger than this.
    const REMOVAL_BYTES: u64 = 128;
    // For each member without a timer, whether its coordinator's appends were refused when it lost that timer.
    let mut timeless = SortedMap::<(NodeId, Arc<str>, Arc<str>), bool>::new();
    run.watch(|world| {
        let before = std::mem::take(&mut timeless);
        for (node, broker) in world.nodes.brokers() {
            let groups = broker.groups();
            for name in groups.groups().map(|group| &group.name) {
                let consumers = groups.consumer_group(name).into_iter().flat_map(|it| it.members.keys());
                let sharers = groups.share_group(name).into_iter().flat_map(|it| it.members.keys());
                for id in consumers
                    .chain(sharers)
                    .filter(|id| groups.timeout_of(name, id, Timeout::Session).is_none())
                {
                    let partition =
                        TopicPartition { topic: groups.topic(), partition: groups.partition_of(name) };
                    let limit = broker.replica(partition).map(|view| view.log.config().max_message_bytes);
                    let key = (node, name.clone(), id.clone());
                    let was_refused =
                        before.get(&key).copied().unwrap_or(limit.is_some_and(|it| it < REMOVAL_BYTES));
                    timeless.insert(key, was_refused);
                }
            }
        }
    })?;
    let ((_, group, id), _) = timeless.iter().find(|((_, group, id), was_refused)| {
        **was_refused
            && (mentions(&violation.report, id) || mentions(&violation.report, &format!("group {group}")))
    })?;
    Some(format!(
        "The coordinator of group {group} could not append the removal of {id}, which has no session timer."
    ))
}

/// Searches the failing run for a transaction that appends one of its earlier offsets again, after a newer one.
pub(super) fn pending_offset_restored(run: &Run<'_>, violation: &Violation) -> Option<String> {
    let is_named = |group: &str| mentions(&violation.report, &format!("group {group}"));
    // The offsets that each transaction has stored for a group's partition, each with the position of its record.
    let mut stored = SortedMap::<(Arc<str>, Offset, TopicPartition), Vec<(Offset, Offset)>>::new();
    run.watch(|world| {
        for (_, broker) in world.nodes.brokers() {
            let groups = broker.groups();
            for group in groups.groups().filter(|it| !it.pending_txn_offsets.is_empty() && is_named(&it.name))
            {
                let shard =
                    TopicPartition { topic: groups.topic(), partition: groups.partition_of(&group.name) };
                for (producer, offsets) in &group.pending_txn_offsets {
                    let first = broker.replica(shard).and_then(|view| view.log.open_transaction(*producer));
                    let Some(first) = first else { continue };
                    for (partition, record) in offsets {
                        let all = stored.entry((group.name.clone(), first, *partition)).or_default();
                        if all.last().is_none_or(|(_, at)| *at < record.appended_at) {
                            all.push((record.committed.offset, record.appended_at));
                        }
                    }
                }
            }
        }
    })?;
    stored.iter().find_map(|((group, _, partition), all)| {
        let (last, _) = all.last()?;
        let mut later = all.iter().map(|(offset, _)| offset).skip_while(|offset| *offset != last);
        let is_lost =
            |offset: Offset| violation.property != "whole-transaction" || offset == violation.offset;
        let newer = later.find(|offset| *offset != last && is_lost(**offset))?;
        Some(format!(
            "A transaction stored the offsets {last}, {newer} and again {last} of {partition} for {group}."
        ))
    })
}

/// Searches the failing run for a member that has the partition from an assignment which its coordinator had already
/// replaced. A coordinator that does not wait for a revocation replaces the assignment after the member has taken it.
pub(super) fn withdrawn_offer_taken(run: &Run<'_>, violation: &Violation) -> Option<String> {
    let partition = violation.partition;
    let mut took_late = SortedMap::<NodeId, bool>::new();
    let end = run.watch(|world| {
        for (node, delivery) in world.deliveries() {
            if let Delivery::Rebalanced(RebalanceEvent::Assigned(added)) = delivery
                && added.contains(&partition)
            {
                took_late.insert(*node, is_withdrawn(world, *node, partition));
            }
        }
    })?;
    let mut names = took_late.iter().filter(|(_, is_late)| **is_late).map(|(node, _)| end.nodes.name(*node));
    let name = names.find(|name| mentions(&violation.report, name))?;
    Some(format!("{name} took {partition} after its coordinator had counted that partition as revoked."))
}

/// Returns whether a coordinator has a member in a later epoch than the member knows, and without a partition.
fn is_withdrawn(world: &World, node: NodeId, partition: TopicPartition) -> bool {
    let Process::Consumer(consumer) = &*world.nodes.slot(node).process else { return false };
    let Some(membership) = consumer.member().map(|member| &member.membership) else { return false };
    let (id, epoch) = membership.generation();
    world.nodes.brokers().any(|(_, broker)| {
        let known =
            broker.groups().consumer_group(membership.group()).and_then(|group| group.members.get(id));
        known.is_some_and(|known| {
            let taken = broker.groups().topics().named(known.assignment.taken());
            known.assignment.epoch > epoch && !taken.contains(&partition)
        })
    })
}

/// Searches the failing run for a commit after the deletion of a topic, whose offset the new topic has not reached.
pub(super) fn commit_for_deleted_topic(run: &Run<'_>, violation: &Violation) -> Option<String> {
    let partition = violation.partition;
    let mut first_id = None;
    let mut last_append = None;
    run.first(|world| {
        let id = world.nodes.control_plane().topic_id(partition.topic);
        first_id = first_id.or(id);
        let groups = world.nodes.brokers().flat_map(|(_, broker)| broker.groups().groups());
        let own = groups.filter(|group| is_about(violation, &group.name));
        let record = own.filter_map(|group| group.offsets.get(&partition)).max_by_key(|it| it.appended_at)?;
        let is_new = Some(record.appended_at) > last_append;
        last_append = last_append.max(Some(record.appended_at));
        let offset = record.committed.offset;
        let mut replicas = world.checks.history.get(partition).into_iter().flat_map(|log| &log.replicas);
        let is_beyond_log = replicas.all(|replica| replica.end < offset);
        (is_new && id != first_id && is_beyond_log && offset > violation.offset).then(|| {
            format!("A consumer committed its position {offset} in {partition} after the topic was deleted.")
        })
    })
}

/// Searches the failing run for a member that has a partition only through a pattern which it has given up.
pub(super) fn pattern_kept(run: &Run<'_>, violation: &Violation) -> Option<String> {
    let (tap, messages) = channel();
    let mut groups = Vec::new();
    let end = run.watch(|world| {
        world.checks.tap_messages(&tap);
        groups.extend(messages.try_iter().filter_map(|message| group_with_omitted_pattern(&message)));
    })?;
    let name = groups.iter().find(|name| mentions(&violation.report, &format!("group {name}")))?;
    for (_, broker) in end.nodes.brokers() {
        let Some(group) = broker.groups().consumer_group(name) else { continue };
        for member in group.members.values() {
            let subscription = &member.subscription;
            if subscription.pattern.is_none() || subscription.topics.is_empty() {
                continue;
            }
            for partition in broker.groups().topics().named(member.assignment.taken()) {
                let is_related =
                    violation.property != "consumer-progress" || partition == violation.partition;
                if is_related && !subscription.topics.contains(partition.topic.name()) {
                    let client = &subscription.client;
                    return Some(format!(
                        "Group {name} assigns {partition} to {client} through its former pattern."
                    ));
                }
            }
        }
    }
    None
}

/// Returns the group of a full heartbeat that has topics and no pattern, if its member had only a pattern until then.
fn group_with_omitted_pattern(message: &Message) -> Option<Arc<str>> {
    let Content::Request(request, _) = &message.content else { return None };
    let Request::ConsumerGroupHeartbeat(heartbeat) = &**request else { return None };
    if heartbeat.rebalance_timeout.is_none()
        || heartbeat.pattern.is_some()
        || heartbeat.topics.as_ref()?.is_empty()
    {
        return None;
    }
    let Process::Broker(broker) = &*message.server else { return None };
    let (_, member) =
        broker.groups().consumer_group(&heartbeat.group)?.members.iter().find(|(id, member)| {
            **id == heartbeat.member
                || heartbeat.instance.is_some() && member.subscription.instance == heartbeat.instance
        })?;
    let had_only_pattern = member.subscription.pattern.is_some() && member.subscription.topics.is_empty();
    had_only_pattern.then(|| heartbeat.group.clone())
}
