//! What was seen of consumer groups: when a generation began and who owns what in it, what is committed and where in the log
//! that stands, and who coordinates.
//!
//! A coordinator writes every change of a group into its partition of `__consumer_offsets`, so that is when it is looked at;
//! and when it has read that partition.

use super::history::{Ghost, History};
use crate::world::nodes::{Nodes, Process, Status};
use kafka::consumer::member::Member;
use kafka::consumer::protocol;
use kafka::group::coordinator::GroupCoordinator;
use kafka::group::metadata::{Group, GroupState};
use kafka::group::partition_for;
use kafka::ids::{LeaderEpoch, NodeId, Offset, TopicPartition};
use kafka::time::{Time, Timestamp};
use std::collections::BTreeMap;
use std::sync::Arc;

/// One group.
#[derive(Clone, Debug)]
pub(in crate::checkers) struct GroupSeen {
    /// When it was first seen.
    pub first: Time,
    /// Its generation.
    pub generation: i32,
    /// When that began, as far as the log knows.
    pub since: Time,
    /// What it has committed, and when that changed last.
    pub committed: BTreeMap<TopicPartition, (Offset, Time)>,
    /// What it has committed, as its newest coordinator has it.
    pub stands: BTreeMap<TopicPartition, Stands>,
    /// The owners of each partition in the newest generation that has an assignment.
    pub owners: BTreeMap<TopicPartition, Vec<Owner>>,
    /// Where in the log that generation begins.
    pub owners_from: Offset,
    /// When `owners` was looked at last.
    dealt_out: Option<DealtOut>,
    /// Up to which change of a coordinator's offsets `committed` was looked at, and `stands`.
    looked_at: Option<(Coordinator, u64)>,
    stood_at: Option<(Coordinator, u64)>,
}

/// The member that a partition is assigned to.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(in crate::checkers) enum Owner {
    /// A static member, by `group.instance.id`. A new process with this id inherits the assignment, whatever its
    /// `client.id` is.
    Static(Arc<str>),
    /// A dynamic member, by `client.id`.
    Dynamic(Arc<str>),
}

impl Owner {
    /// The member with this `group.instance.id` and `client.id`.
    pub(in crate::checkers) fn of(instance: Option<&Arc<str>>, client: &str) -> Owner {
        instance.map_or_else(|| Owner::Dynamic(client.into()), |instance| Owner::Static(instance.clone()))
    }
}

/// Nobody in a group has another part as long as this is the same: who coordinates it, its generation and state, since
/// when, and how often its coordinator has changed what its members have.
type DealtOut = (Coordinator, i32, GroupState, Option<Timestamp>, u64);

/// A committed offset, and where its record stands in the log.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub(in crate::checkers) struct Stands {
    pub offset: Offset,
    pub appended_at: Offset,
}

impl GroupSeen {
    /// Seen for the first time.
    pub(in crate::checkers) fn new(at: Time) -> GroupSeen {
        GroupSeen {
            first: at,
            generation: -1,
            since: at,
            committed: BTreeMap::new(),
            stands: BTreeMap::new(),
            owners: BTreeMap::new(),
            owners_from: Offset::ZERO,
            dealt_out: None,
            looked_at: None,
            stood_at: None,
        }
    }

    /// Returns the partitions of which something else may be committed now.
    fn look(&mut self, group: &Group, by: Coordinator, log_end: Offset, at: Time) -> Vec<TopicPartition> {
        let dealt_out = (by, group.generation, group.state, group.state_since, group.changes.shares);
        if self.generation != group.generation {
            self.dealt_out = None;
            (self.generation, self.since) = (group.generation, at);
            (self.owners, self.owners_from) = (BTreeMap::new(), Offset(i64::MAX));
        }
        if group.state == GroupState::Stable && self.dealt_out.replace(dealt_out) != Some(dealt_out) {
            let mut owners = BTreeMap::<_, Vec<_>>::new();
            for member in &group.members {
                let owner = Owner::of(member.instance.as_ref(), &member.client);
                for partition in protocol::read_assignment(&member.assignment).unwrap_or_default() {
                    owners.entry(partition).or_default().push(owner.clone());
                }
            }
            // Also within a generation: a group that was lost with its coordinator's log begins again with the same numbers.
            if self.owners_from == Offset(i64::MAX) || owners != self.owners {
                // Commits of the generation before stand below, since none was taken while this one was dealt out.
                (self.owners, self.owners_from) = (owners, log_end);
            }
        }
        let changed = changed(group, by, &mut self.looked_at);
        for partition in &changed {
            let Some(record) = group.offsets.get(partition) else { continue };
            let offset = record.committed.offset;
            let known = self.committed.entry(*partition).or_insert((offset, at));
            if known.0 != offset {
                *known = (offset, at);
            }
        }
        changed
    }

    /// Takes over where its commits stand in the log, as its newest coordinator has it.
    fn stand(&mut self, group: &Group, by: Coordinator) {
        if self.stood_at.is_none_or(|(before, _)| before != by) {
            self.stands.clear();
        }
        for partition in changed(group, by, &mut self.stood_at) {
            match group.offsets.get(&partition) {
                Some(record) => {
                    let (offset, appended_at) = (record.committed.offset, record.appended_at);
                    self.stands.insert(partition, Stands { offset, appended_at });
                }
                None => drop(self.stands.remove(&partition)),
            }
        }
    }
}

/// The partitions of which a group may have committed something else since it was looked at last.
fn changed(group: &Group, by: Coordinator, last: &mut Option<(Coordinator, u64)>) -> Vec<TopicPartition> {
    let before = last.replace((by, group.changes.offsets)).filter(|(before, _)| *before == by);
    match before.and_then(|(_, offsets)| group.changes.since(offsets)) {
        Some(recent) => recent.collect(),
        None => group.offsets.keys().copied().collect(),
    }
}

/// Who coordinates the groups of a partition: the epoch in which it leads, which process it is.
type Coordinator = (LeaderEpoch, NodeId, u32);

/// All groups.
#[derive(Clone, Default, Debug)]
pub(in crate::checkers) struct GroupsSeen {
    groups: Arc<BTreeMap<Arc<str>, GroupSeen>>,
    coordinators: Arc<BTreeMap<i32, Coordinator>>,
    /// What may have been committed when groups were looked at last.
    news: Arc<Vec<(Arc<str>, TopicPartition)>>,
}

/// The coordinator on a broker, if this is a partition of groups, and what it is as a leader of that. Only if it has read it.
fn coordinator(
    nodes: &Nodes,
    node: NodeId,
    partition: TopicPartition,
) -> Option<(&GroupCoordinator, Coordinator)> {
    let broker = nodes.broker(node)?;
    let groups = broker.groups();
    if groups.topic() != partition.topic || !groups.coordinates(partition.partition) {
        return None;
    }
    let epoch = broker.replica(partition)?.leader_epoch;
    Some((groups, (epoch, node, nodes.slot(node).life)))
}

impl GroupsSeen {
    /// The coordinator on this broker, if it has taken over this partition since it was looked at last.
    pub(in crate::checkers) fn taken_over<'a>(
        &self,
        node: NodeId,
        partition: TopicPartition,
        nodes: &'a Nodes,
    ) -> Option<&'a GroupCoordinator> {
        let (groups, now) = coordinator(nodes, node, partition)?;
        let before = self.coordinators.get(&partition.partition);
        before.is_none_or(|before| before.0 <= now.0 && *before != now).then_some(groups)
    }

    /// A replica has changed: if its broker coordinates groups there, they are looked at.
    pub(in crate::checkers) fn on_mark(
        &mut self,
        node: NodeId,
        partition: TopicPartition,
        nodes: &Nodes,
        at: Time,
    ) {
        let news = Arc::make_mut(&mut self.news);
        news.clear();
        let Some((coordinator, now)) = coordinator(nodes, node, partition) else { return };
        let before = self.coordinators.get(&partition.partition);
        let is_newest = before.is_none_or(|before| before.0 <= now.0);
        if is_newest && before != Some(&now) {
            Arc::make_mut(&mut self.coordinators).insert(partition.partition, now);
        }
        let log_end = nodes.broker(node).and_then(|broker| broker.replica(partition));
        let log_end = log_end.map_or(Offset::ZERO, |view| view.log.end_offset());
        let of_partition = |name: &str| coordinator.partition_of(name) == partition.partition;
        let groups = Arc::make_mut(&mut self.groups);
        for group in coordinator.groups().filter(|group| of_partition(&group.name)) {
            let seen = groups.entry(group.name.clone()).or_insert_with(|| GroupSeen::new(at));
            let changed = seen.look(group, now, log_end, at);
            news.extend(changed.into_iter().map(|partition| (group.name.clone(), partition)));
        }
        if !is_newest {
            return;
        }
        for (name, seen) in groups.iter_mut().filter(|(name, _)| of_partition(name)) {
            match coordinator.group(name) {
                Some(group) => seen.stand(group, now),
                None => {
                    (seen.dealt_out, seen.looked_at, seen.stood_at) = (None, None, None);
                    seen.stands.clear();
                }
            }
        }
    }

    /// What may have been committed when groups were looked at last.
    pub(in crate::checkers) fn news(&self) -> &[(Arc<str>, TopicPartition)] {
        &self.news
    }

    /// All groups, by name.
    pub(in crate::checkers) fn all(&self) -> impl Iterator<Item = (&Arc<str>, &GroupSeen)> {
        self.groups.iter()
    }

    /// A group.
    pub(in crate::checkers) fn get(&self, name: &str) -> Option<&GroupSeen> {
        self.groups.get(name)
    }
}

/// A group as its coordinator has it: of several that hold themselves for that, the one with the newest generation.
pub(in crate::checkers) fn current<'a>(nodes: &'a Nodes, name: &str) -> Option<&'a Group> {
    let known = nodes.brokers().filter_map(|(_, broker)| broker.groups().group(name));
    known.max_by_key(|group| group.generation)
}

/// The consumers that run and are, or want to be, in a group.
pub(in crate::checkers) fn members<'a>(nodes: &'a Nodes, group: &str) -> Vec<(NodeId, &'a Member)> {
    let slots = nodes.slots.iter().enumerate().filter(|(_, slot)| slot.status != Status::Down);
    let members = slots.filter_map(|(index, slot)| match &*slot.process {
        Process::Consumer(consumer) => Some((NodeId(index as u16), consumer.member()?)),
        _ => None,
    });
    members.filter(|(_, member)| **member.membership.group() == *group).collect()
}

/// The partition of `__consumer_offsets` that a group belongs to: a finding about the group is about that.
pub(in crate::checkers) fn home<'a>(history: &'a History, nodes: &Nodes, group: &str) -> Option<&'a Ghost> {
    let (_, broker) = nodes.brokers().next()?;
    let topic = broker.groups().topic();
    // Who has never been asked about a group may not know how many partitions there are.
    let count = history.partitions().filter(|of| of.topic == topic).count();
    history.get(TopicPartition { topic, partition: partition_for(group, count.max(1) as i32) })
}

/// The same, while somebody leads it: without that the group has no coordinator.
pub(in crate::checkers) fn coordinated_home<'a>(
    history: &'a History,
    nodes: &Nodes,
    group: &str,
) -> Option<&'a Ghost> {
    home(history, nodes, group).filter(|ghost| ghost.current_leader().is_some())
}
