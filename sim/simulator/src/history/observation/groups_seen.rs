//! The observed state of consumer groups: when each generation started, the committed offsets and their position in
//! the log, and the coordinators.
//!
//! A coordinator writes every change of a group to its partition of `__consumer_offsets`. So groups are observed when
//! that partition changes, and when a coordinator has loaded it.

use super::committed_log::CommittedLog;
use super::consumer_groups_seen;
use super::consumer_groups_seen::{ConsumerGroupChange, ConsumerGroupSeen, Coordinator};
use super::history::History;
use crate::base::groups::GroupView;
use crate::base::nodes::{Nodes, Status};
use kafka::collections::{Collect, SortedMap, SortedSet};
use kafka::consumer::member::Member;
use kafka::group::coordinator::GroupCoordinator;
use kafka::group::metadata::Group;
use kafka::group::partition_for;
use kafka::ids::{LeaderEpoch, NodeId, Offset, TopicPartition};
use kafka::log::partition_log::{BatchInfo, PartitionLog};
use kafka::time::Time;
use std::sync::Arc;

/// The observed state of one consumer group.
#[derive(Clone, Default, Debug)]
pub struct GroupSeen {
    /// The time at which the group was first observed.
    pub first: Time,
    /// The group's generation, or the epoch of a consumer group.
    pub generation: i32,
    /// The time at which the checkers first observed the consumer group's current generation.
    pub since: Time,
    /// The committed offset of each partition, and the time of its last change.
    pub committed: SortedMap<TopicPartition, (Offset, Time)>,
    /// The committed offset of each partition according to the group's latest coordinator.
    pub stored: SortedMap<TopicPartition, StoredOffset>,
    /// The version of the group's offsets that `committed` reflects.
    committed_version: Option<OffsetsVersion>,
    /// The version of the group's offsets that `stored` reflects.
    stored_version: Option<OffsetsVersion>,
    /// The members of a consumer group (KIP-848).
    consumer: Option<ConsumerGroupSeen>,
}

/// A coordinator, and its count of changes to a group's offsets. An update copies only what has changed since.
type OffsetsVersion = (Coordinator, u64);

/// A committed offset, and the offset of its commit record in `__consumer_offsets`.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub struct StoredOffset {
    pub offset: Offset,
    pub appended_at: Offset,
    /// The leader epoch of the commit record, if the coordinator's log contained that record.
    epoch: Option<LeaderEpoch>,
}

impl StoredOffset {
    /// Returns whether a log of `__consumer_offsets` has a record of another leader epoch at the offset of the commit
    /// record. An unclean leader election can cause that.
    pub(crate) fn is_replaced_in(&self, log: &PartitionLog) -> bool {
        self.epoch.zip(epoch_at(log, self.appended_at)).is_some_and(|(own, other)| own != other)
    }
}

/// Returns the leader epoch of the batch that contains `offset`.
fn epoch_at(log: &PartitionLog, offset: Offset) -> Option<LeaderEpoch> {
    log.batches_from(offset).first().filter(|batch| batch.base_offset <= offset).map(|batch| batch.epoch)
}

impl GroupSeen {
    /// Creates the state of a group that is first observed at time `at`.
    fn new(at: Time) -> GroupSeen {
        GroupSeen { first: at, generation: -1, since: at, ..GroupSeen::default() }
    }

    /// Updates the observed state of a group from its coordinator. Returns the partitions whose committed offset may
    /// have changed.
    fn observe(&mut self, view: GroupView<'_>, by: Coordinator, at: Time) -> Vec<TopicPartition> {
        let group = view.stored;
        if self.generation != view.generation() {
            self.generation = view.generation();
            self.since = at;
        }
        let changed = changed(group, by, &mut self.committed_version);
        for partition in &changed {
            let Some(record) = group.offsets.get(partition) else { continue };
            let offset = record.committed.offset;
            if self.committed.get(partition).is_none_or(|(known, _)| *known != offset) {
                self.committed.insert(*partition, (offset, at));
            }
        }
        changed
    }

    /// Copies the committed offsets, and the positions of their commit records, from the group's latest coordinator.
    fn update_stored(&mut self, group: &Group, by: Coordinator, log: Option<&PartitionLog>) {
        if self.stored_version.is_none_or(|(before, _)| before != by) {
            self.stored.clear();
        }
        for partition in changed(group, by, &mut self.stored_version) {
            match group.offsets.get(&partition) {
                Some(record) => {
                    let (offset, appended_at) = (record.committed.offset, record.appended_at);
                    let epoch = log.and_then(|log| epoch_at(log, appended_at));
                    self.stored.insert(partition, StoredOffset { offset, appended_at, epoch });
                }
                None => drop(self.stored.remove(&partition)),
            }
        }
    }
}

/// Returns the partitions whose committed offset may have changed since version `last`, and makes `last` current.
fn changed(group: &Group, by: Coordinator, last: &mut Option<OffsetsVersion>) -> Vec<TopicPartition> {
    let before = last.replace((by, group.changes.offsets)).filter(|(before, _)| *before == by);
    match before.and_then(|(_, offsets)| group.changes.since(offsets)) {
        Some(recent) => recent.collect(),
        None => group.offsets.keys().copied().collect(),
    }
}

/// The observed state of all consumer groups.
#[derive(Clone, Default, Debug)]
pub struct GroupsSeen {
    groups: Arc<SortedMap<Arc<str>, GroupSeen>>,
    coordinators: Arc<SortedMap<i32, Coordinator>>,
    /// For each partition of `__consumer_offsets`: the last observed coordinator, and the version of its groups.
    observed: Arc<SortedMap<i32, (Coordinator, u64)>>,
    /// The partitions of `__consumer_offsets` whose latest coordinator had uncommitted writes when it was last
    /// observed.
    uncommitted: SortedSet<i32>,
    /// For each partition of `__consumer_offsets`: when its latest coordinator was last observed.
    observed_at: SortedMap<i32, Time>,
    /// The (consumer group, partition) pairs whose committed offset may have changed in the last observed change of a
    /// `__consumer_offsets` partition.
    changed_offsets: Arc<Vec<(Arc<str>, TopicPartition)>>,
    /// Whether a new coordinator has taken over a group with committed offsets.
    pub has_moved_offsets: bool,
    /// Whether any consumer group (KIP-848) has had a member.
    pub has_seen_consumer_group: bool,
}

/// Returns a broker's group coordinator and that coordinator's identity (leader epoch, node and process incarnation).
/// Returns `None` unless the coordinator has loaded the given partition of `__consumer_offsets`, and all that it has
/// loaded is committed.
fn coordinator(
    nodes: &Nodes,
    node: NodeId,
    partition: TopicPartition,
) -> Option<(&GroupCoordinator, Coordinator)> {
    let broker = nodes.broker(node)?;
    let groups = broker.groups();
    if groups.topic() != partition.topic || !groups.has_committed_its_load(partition.partition) {
        return None;
    }
    let epoch = broker.replica(partition)?.leader_epoch;
    Some((groups, (epoch, node, nodes.slot(node).life)))
}

impl GroupsSeen {
    /// For tests: returns the state in which each group has committed its offset for one partition.
    pub fn with_offsets(partition: TopicPartition, offsets: &[(&str, i64)]) -> GroupsSeen {
        let seen = |&(group, offset): &(&str, i64)| {
            let committed = [(partition, (Offset(offset), Time::ZERO))].into();
            (group.into(), GroupSeen { committed, ..GroupSeen::new(Time::ZERO) })
        };
        GroupsSeen { groups: Arc::new(offsets.iter().map(seen).collect()), ..GroupsSeen::default() }
    }

    /// Returns a broker's group coordinator if it has just taken over this partition of `__consumer_offsets`. The
    /// takeover must have happened since the checkers last observed the partition.
    pub(crate) fn taken_over<'a>(
        &self,
        node: NodeId,
        partition: TopicPartition,
        nodes: &'a Nodes,
    ) -> Option<&'a GroupCoordinator> {
        let (groups, now) = coordinator(nodes, node, partition)?;
        let before = self.coordinators.get(&partition.partition);
        before.is_none_or(|before| before.0 <= now.0 && *before != now).then_some(groups)
    }

    /// Updates the observed state of the groups in a changed partition of `__consumer_offsets`, if this broker is their
    /// coordinator. Returns the changes of consumer groups (KIP-848), if it is their latest coordinator.
    pub(crate) fn on_replica_changed<'a>(
        &mut self,
        node: NodeId,
        partition: TopicPartition,
        history: &History,
        nodes: &'a Nodes,
    ) -> Vec<ConsumerGroupChange<'a>> {
        let at = nodes.now;
        let changed_offsets = Arc::make_mut(&mut self.changed_offsets);
        changed_offsets.clear();
        let Some((coordinator, now)) = coordinator(nodes, node, partition) else { return Vec::new() };
        let before = self.coordinators.get(&partition.partition);
        let is_newest = before.is_none_or(|before| before.0 <= now.0);
        if is_newest && before != Some(&now) {
            self.has_moved_offsets |= self.groups.iter().any(|(name, seen)| {
                !seen.stored.is_empty() && coordinator.partition_of(name) == partition.partition
            });
            Arc::make_mut(&mut self.coordinators).insert(partition.partition, now);
        }
        let log = nodes.broker(node).and_then(|broker| broker.replica(partition)).map(|view| view.log);
        if is_newest {
            self.observed_at.insert(partition.partition, at);
        }
        if is_newest && coordinator.has_uncommitted_writes(partition.partition) {
            self.uncommitted.insert(partition.partition);
        } else if is_newest {
            self.uncommitted.remove(&partition.partition);
        }
        let version = coordinator.groups_version();
        let last = Arc::make_mut(&mut self.observed).insert(partition.partition, (now, version));
        let recent =
            last.filter(|(by, _)| *by == now).and_then(|(_, last)| coordinator.groups_changed_since(last));
        let all = || coordinator.groups().map(|group| &group.name).chain(self.groups.keys()).collect_set();
        let names = recent.unwrap_or_else(all).into_iter();
        let names: Vec<_> =
            names.filter(|name| coordinator.partition_of(name) == partition.partition).cloned().collect();
        let groups = Arc::make_mut(&mut self.groups);
        let mut changes = Vec::new();
        for name in names {
            if let Some(view) = GroupView::of(coordinator, &name) {
                let group = view.stored;
                let seen = groups.entry(name).or_insert_with(|| GroupSeen::new(at));
                let changed = seen.observe(view, now, at);
                changed_offsets.extend(changed.into_iter().map(|partition| (group.name.clone(), partition)));
                if is_newest {
                    seen.update_stored(group, now, log);
                    self.has_seen_consumer_group |= view.consumer.is_some();
                    if history.get(partition).is_some() {
                        changes.extend(consumer_groups_seen::observe(&mut seen.consumer, view, now));
                    }
                }
            } else if let Some(seen) = groups.get_mut(&name).filter(|_| is_newest) {
                seen.committed_version = None;
                seen.stored_version = None;
                seen.stored.clear();
                seen.consumer = None;
            }
        }
        changes
    }

    /// Returns the (consumer group, partition) pairs whose committed offset may have changed in the last observed
    /// change of a `__consumer_offsets` partition.
    pub(crate) fn changed_offsets(&self) -> &[(Arc<str>, TopicPartition)] {
        &self.changed_offsets
    }

    /// Returns whether the last observed coordinator of a partition had writes above the high watermark.
    pub(crate) fn had_uncommitted_writes(&self, partition: i32) -> bool {
        self.uncommitted.contains(&partition)
    }

    /// Returns whether a batch was already committed when the latest coordinator of its partition was last observed.
    pub(crate) fn has_observed(&self, log: &CommittedLog, batch: &BatchInfo) -> bool {
        let committed = log.committed_at(batch.base_offset).filter(|committed| committed.batch == *batch);
        let observed_at = self.observed_at.get(&log.partition.partition);
        committed.zip(observed_at).is_some_and(|(committed, observed_at)| committed.at <= *observed_at)
    }

    /// Returns all groups, sorted by name.
    pub(crate) fn all(&self) -> impl Iterator<Item = (&Arc<str>, &GroupSeen)> {
        self.groups.iter()
    }

    /// Returns the observed state of the consumer group with this name.
    pub(crate) fn get(&self, name: &str) -> Option<&GroupSeen> {
        self.groups.get(name)
    }
}

/// Returns the state of a consumer group as stored by its coordinator. If several brokers act as the group's
/// coordinator, returns the state with the highest generation. The rejoin of a static member keeps the generation, so
/// the leader epoch decides a tie.
pub(crate) fn current<'a>(nodes: &'a Nodes, name: &str) -> Option<GroupView<'a>> {
    let leader_epoch = |node: NodeId| {
        let broker = nodes.broker(node)?;
        let groups = broker.groups();
        let partition = TopicPartition { topic: groups.topic(), partition: groups.partition_of(name) };
        broker.replica(partition).map(|view| view.leader_epoch)
    };
    let known =
        nodes.brokers().filter_map(|(node, broker)| Some((node, GroupView::of(broker.groups(), name)?)));
    let newest = known.max_by(|(one_node, one), (other_node, other)| {
        let by_generation = one.generation().cmp(&other.generation());
        by_generation.then_with(|| leader_epoch(*one_node).cmp(&leader_epoch(*other_node)))
    });
    newest.map(|(_, group)| group)
}

/// Returns the running consumers that are members of a group or are trying to join it.
pub(crate) fn members<'a>(nodes: &'a Nodes, group: &str) -> Vec<(NodeId, &'a Member)> {
    let running = nodes.ids().filter(|node| nodes.slot(*node).status != Status::Down);
    let members = running.filter_map(|node| Some((node, nodes.member(node)?)));
    members.filter(|(_, member)| **member.membership.group() == *group).collect()
}

/// Returns the observed state of the `__consumer_offsets` partition that stores a group. The checkers name this
/// partition when they report a property violation for the group.
pub(crate) fn offsets_partition<'a>(
    history: &'a History,
    nodes: &Nodes,
    group: &str,
) -> Option<&'a CommittedLog> {
    let (_, broker) = nodes.brokers().next()?;
    let topic = broker.groups().topic();
    // Get the partition count of `__consumer_offsets` from the partitions that the checkers have observed. A broker may
    // not know the count until it has received its first group request.
    let count = history.partitions().filter(|of| of.topic == topic).count();
    history.get(TopicPartition { topic, partition: partition_for(group, count.max(1) as i32) })
}

/// Returns a group's partition of `__consumer_offsets`. Returns `None` if that partition has no leader, which means
/// that the group has no coordinator.
pub(crate) fn led_offsets_partition<'a>(
    history: &'a History,
    nodes: &Nodes,
    group: &str,
) -> Option<&'a CommittedLog> {
    offsets_partition(history, nodes, group).filter(|committed_log| committed_log.current_leader().is_some())
}
