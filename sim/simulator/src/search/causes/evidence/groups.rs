//! Evidence of the known flaws of consumer groups and share groups.

use super::{Run, mentions};
use crate::base::nodes::Process;
use crate::observers::checkers::Violation;
use crate::observers::checkers::exchanges::tap::{Content, Message};
use crate::observers::checkers::share::account::Fate;
use crate::search::causes::scenario_causes::defaults::default_in;
use crate::simulation::World;
use kafka::broker::Broker;
use kafka::broker::replica::view::Role;
use kafka::collections::SortedMap;
use kafka::command::Delivery;
use kafka::config::ConfigKind;
use kafka::consumer::membership::{MemberState, Membership, RebalanceEvent};
use kafka::error::ErrorCode;
use kafka::group::consumer::Timeout;
use kafka::ids::{NodeId, Offset, TopicPartition};
use kafka::messages::Request;
use kafka::time::{Micros, Time, Timestamp};
use std::sync::Arc;
use std::sync::mpsc::channel;

/// The members whose absence lets a committed offset expire.
#[derive(Copy, Clone)]
pub(super) enum Absent {
    /// All members of a group with the consumer protocol.
    AllMembers,
    /// The subscribers of the offset's topic, in a group of either protocol that has other members.
    Subscribers,
}

/// A committed offset that no member keeps from expiring.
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

/// Searches the failing run for an unused offset that expired on time, and had not passed the skipped record.
pub(super) fn offset_expired(run: &Run<'_>, violation: &Violation, absent: Absent) -> Option<String> {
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
                let is_unused = match (absent, groups.committed_consumer_group(&group.name)) {
                    (Absent::AllMembers, consumers) => consumers.is_some_and(|it| it.members.is_empty()),
                    (Absent::Subscribers, Some(consumers)) => {
                        let topic = Arc::from(partition.topic.name());
                        !consumers.members.is_empty() && !consumers.subscribed_topics().contains(&&topic)
                    }
                    (Absent::Subscribers, None) => {
                        let topics = group.subscribed.as_ref();
                        !group.members.is_empty() && topics.is_some_and(|it| !it.contains(&partition.topic))
                    }
                };
                if is_unused && stored.committed.offset <= violation.offset {
                    let retention = groups.offsets_retention().millis() as i64;
                    let due = Timestamp(stored.committed.commit_timestamp.0 + retention);
                    idle.push(IdleOffset { coordinator, group: group.name.clone(), due });
                }
            }
        }
        let millis = world.now().millis();
        let members = match absent {
            Absent::AllMembers => "members",
            Absent::Subscribers => "subscriber of the topic",
        };
        expired.map(|IdleOffset { group, .. }| {
            format!("Group {group} had no {members}, and lost its offset of {partition} at {millis} ms.")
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
    let log = world.checks.history.get(partition).filter(|log| log.has_declared_loss())?;
    let loss = if log.unclean.is_some() { "an unclean election" } else { "a power failure" };
    world.checks.share_accounts(&world.nodes).iter().find_map(|account| {
        let group = &account.group;
        let is_reported = violation.report.iter().any(|line| line.starts_with(&format!("share group {group} ")));
        let offset = account.entries.iter().find(|entry| entry.fate == Fate::Skipped)?.offsets.start;
        let is_reused = account.reused.iter().any(|offsets| offsets.contains(&offset));
        (account.partition == partition && is_reported && is_reused).then(|| {
            format!(
                "Offset {offset} of {partition} got a new record after {loss}, and group {group} had finished it."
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
    // The epoch in which each member began to reconcile. It may learn the next one before its listener is called.
    let mut offered_in = SortedMap::<NodeId, i32>::new();
    let end = run.watch(|world| {
        for (node, delivery) in world.deliveries() {
            if let Delivery::Rebalanced(RebalanceEvent::Assigned(added)) = delivery
                && added.contains(&partition)
                && let Some(membership) = membership_of(world, *node)
            {
                let (_, current) = membership.generation();
                let epoch = offered_in.get(node).copied().unwrap_or(current);
                took_late.insert(*node, is_withdrawn(world, membership, epoch, partition));
            }
        }
        for node in (0..).map(NodeId).take(world.nodes.slots.len()) {
            if let Some(membership) = membership_of(world, node)
                && membership.member_state() == Some(MemberState::Reconciling)
            {
                let (_, epoch) = membership.generation();
                offered_in.entry(node).or_insert(epoch);
            } else {
                offered_in.remove(&node);
            }
        }
    })?;
    let mut names = took_late.iter().filter(|(_, is_late)| **is_late).map(|(node, _)| end.nodes.name(*node));
    let name = names.find(|name| mentions(&violation.report, name))?;
    Some(format!("{name} took {partition} after its coordinator had counted that partition as revoked."))
}

fn membership_of(world: &World, node: NodeId) -> Option<&Membership> {
    let Process::Consumer(consumer) = &*world.nodes.slot(node).process else { return None };
    consumer.member().map(|member| &member.membership)
}

/// Returns whether a coordinator has a member in a later epoch than `epoch`, and without a partition.
fn is_withdrawn(world: &World, membership: &Membership, epoch: i32, partition: TopicPartition) -> bool {
    let (id, _) = membership.generation();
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
    let (tap, messages) = channel();
    // The new topic may reach an offset between the arrival of its commit and the replication of that commit.
    let mut arrived_early = Vec::new();
    run.first(|world| {
        let id = world.nodes.control_plane().topic_id(partition.topic);
        first_id = first_id.or(id);
        let is_beyond_new_log = |offset: &Offset| {
            let mut replicas = world.checks.history.get(partition).into_iter().flat_map(|log| &log.replicas);
            id != first_id && (id.is_none() || replicas.all(|replica| replica.end < *offset))
        };
        world.checks.tap_messages(&tap);
        for message in messages.try_iter() {
            if let Content::Request(request, _) = &message.content
                && let Request::OffsetCommit(commit) = &**request
                && is_about(violation, &commit.group)
            {
                let entry = commit.partitions.iter().find(|it| it.partition == partition);
                arrived_early.extend(entry.map(|it| it.offset).filter(is_beyond_new_log));
            }
        }
        let groups = world.nodes.brokers().flat_map(|(_, broker)| broker.groups().groups());
        let own = groups.filter(|group| is_about(violation, &group.name));
        let record = own.filter_map(|group| group.offsets.get(&partition)).max_by_key(|it| it.appended_at)?;
        let is_new = Some(record.appended_at) > last_append;
        last_append = last_append.max(Some(record.appended_at));
        let offset = record.committed.offset;
        let is_of_deleted_topic = is_beyond_new_log(&offset) || arrived_early.contains(&offset);
        (is_new && is_of_deleted_topic && offset > violation.offset).then(|| {
            format!("A consumer committed its position {offset} in {partition} after the topic was deleted.")
        })
    })
}

/// Looks for a member that ignores a partition's leader, because the committed offset has a leader epoch that the
/// partition has yet to reach.
pub(super) fn epoch_of_deleted_topic(world: &World, violation: &Violation) -> Option<String> {
    let partition = violation.partition;
    let current = world.checks.history.get(partition)?.state.as_ref()?.leader_epoch;
    world.nodes.slots.iter().find_map(|slot| {
        let Process::Consumer(consumer) = &*slot.process else { return None };
        let group = consumer.member()?.membership.group();
        let epochs = world.nodes.brokers().filter_map(|(_, broker)| {
            broker.groups().group(group)?.offsets.get(&partition)?.committed.leader_epoch
        });
        let epoch = epochs.max()?;
        let is_reported = is_about(violation, group) || mentions(&violation.report, &slot.name);
        (is_reported && epoch > current && consumer.metadata().doubts(partition)).then(|| {
            format!("Group {group} has committed leader epoch {epoch}, but the new {partition} is in epoch {current}.")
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

/// Searches the failing run for a classic member without a session timer, whose join was not committed in time.
pub(super) fn join_timed_out(run: &Run<'_>, violation: &Violation) -> Option<String> {
    const TIMEOUT: &str = "offsets.commit.timeout.ms";
    let default = default_in(run.case.release, ConfigKind::Broker, TIMEOUT)?;
    let millis = run.case.plan.cluster.settings.get(TIMEOUT).map_or(default, |given| &given.0);
    let timeout = Micros::from_millis(millis.parse().ok()?);
    // For each classic member without a timer: since when it has had none, and whether its join has timed out.
    let mut timeless = SortedMap::<(NodeId, Arc<str>, Arc<str>), (Time, bool)>::new();
    run.watch(|world| {
        let before = std::mem::take(&mut timeless);
        for (node, broker) in world.nodes.brokers() {
            let groups = broker.groups();
            for name in groups.groups().map(|group| &group.name) {
                let Some(group) = groups.consumer_group(name) else { continue };
                for (id, member) in group.members.iter() {
                    let has_timer = groups.timeout_of(name, id, Timeout::Session).is_some();
                    if has_timer || member.subscription.classic.is_none() {
                        continue;
                    }
                    let key = (node, name.clone(), id.clone());
                    let (since, was_late) = before.get(&key).copied().unwrap_or((world.now(), false));
                    let is_committed =
                        groups.committed_consumer_group(name).is_some_and(|it| it.members.contains_key(id));
                    let is_late = !is_committed && world.now() >= since + timeout;
                    timeless.insert(key, (since, was_late || is_late));
                }
            }
        }
    })?;
    let ((_, group, id), _) = timeless.iter().find(|((_, group, id), (_, is_late))| {
        *is_late
            && (mentions(&violation.report, id) || mentions(&violation.report, &format!("group {group}")))
    })?;
    Some(format!("The join of {id} to group {group} timed out, and that member has no session timer."))
}

/// Searches the failing run for a member whose first position was reset to before the repeated input record, although
/// only a former leader's log ended before that position.
pub(super) fn reset_by_former_leader(run: &Run<'_>, violation: &Violation) -> Option<String> {
    // For each assigned partition from which its member has yet to read: the lowest log end of a former leader so far.
    let mut unread = SortedMap::<(NodeId, TopicPartition), Option<Offset>>::new();
    run.first(|world| {
        for ((_, partition), lowest) in unread.iter_mut() {
            *lowest = lowest.iter().copied().chain(end_of_former_leader(world, *partition)).min();
        }
        for (node, delivery) in world.deliveries() {
            match delivery {
                Delivery::Rebalanced(RebalanceEvent::Assigned(added)) => {
                    unread.extend(added.iter().map(|partition| ((*node, *partition), None)));
                }
                Delivery::Polled { partition, .. } => {
                    unread.remove(&(*node, *partition));
                }
                Delivery::PositionReset { partition, from: Some(from), to } => {
                    let Some(end) = unread.remove(&(*node, *partition)).flatten() else { continue };
                    let is_valid = *from <= world.checks.history.get(*partition)?.committed_end();
                    let is_repeated =
                        |offset| mentions(&violation.report, &format!("input offset {offset} of {partition}"));
                    if end < *from && is_valid && (to.0..from.0).any(is_repeated) {
                        let name = world.nodes.name(*node);
                        return Some(format!(
                            "{name} reset {partition} from {from} to {to}. The log of a former leader ended at {end}."
                        ));
                    }
                }
                _ => {}
            }
        }
        None
    })
}

/// Returns the lowest log end offset of the replicas that act as leaders, although the controller has replaced them.
fn end_of_former_leader(world: &World, partition: TopicPartition) -> Option<Offset> {
    let log = world.checks.history.get(partition)?;
    let epoch = log.state.as_ref()?.leader_epoch;
    let leaders = log.replicas.iter().filter(|seen| seen.alive && seen.role == Role::Leader);
    leaders.filter(|seen| seen.leader_epoch < epoch).map(|seen| seen.end).min()
}

/// Searches the failing run for a static member that was fenced by a broker which no longer coordinated its group.
pub(super) fn fenced_by_former_coordinator(run: &Run<'_>, violation: &Violation) -> Option<String> {
    let partition = violation.partition;
    let (tap, messages) = channel();
    run.first(|world| {
        world.checks.tap_messages(&tap);
        messages.try_iter().find_map(|message| {
            let Content::Response(response) = &message.content else { return None };
            let Process::Broker(broker) = &*message.server else { return None };
            response.first_error(None).filter(|error| *error == ErrorCode::FENCED_INSTANCE_ID)?;
            let state = world.checks.history.get(partition)?.state.as_ref()?;
            let is_deposed = broker.replica(partition)?.role == Role::Leader
                && world.nodes.broker_node(state.leader) != Some(message.exchange.server);
            let member = world.nodes.name(message.exchange.client);
            (is_deposed && mentions(&violation.report, &format!("{member} is fenced"))).then(|| {
                let name = world.nodes.name(message.exchange.server);
                format!("{name} fenced {member} after it had lost the leadership of {partition}.")
            })
        })
    })
}
