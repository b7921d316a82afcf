//! Measures how long no member of a consumer group was reading each of the group's partitions.
//!
//! A partition *has a reader* while it is owned by a group member that is running and can reach the partition's leader.
//! A member owns the partitions that were passed to its rebalance listener. Measurement starts when the partition is
//! first assigned, so the initial rebalance is not an outage. Measurement continues to the end of the run, even if all
//! members were closed.
//!
//! It does not count as an outage here if the owner has stopped polling or has paused the partition. The time in which
//! a partition has no leader is measured separately.

use super::{Context, Partition, Stopwatch};
use crate::base::facts::LifeEvent;
use kafka::collections::SortedMap;
use kafka::command::Delivery;
use kafka::consumer::membership::RebalanceEvent;
use kafka::ids::{NodeId, TopicPartition};
use kafka::partition_map::PartitionMap;
use kafka::time::{Micros, Time};
use std::sync::Arc;

/// A partition that no member of a group was reading for some time.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Unread {
    /// The id of the consumer group.
    pub group: Arc<str>,
    /// The partition that, for some time, no member of the consumer group was reading.
    pub partition: TopicPartition,
    /// The total time during which no member of the group was reading the partition.
    pub total: Micros,
    /// The longest continuous time during which no member of the group was reading the partition.
    pub longest: Micros,
}

/// For each group and partition, the members that own the partition and how long no member was reading it.
#[derive(Clone, Default, Debug)]
pub(super) struct Readers(Arc<SortedMap<(Arc<str>, TopicPartition), Reader>>);

#[derive(Clone, Default, Debug)]
struct Reader {
    /// The members that own the partition. There can briefly be several, if one has not yet learned that it lost the
    /// partition.
    by: Vec<NodeId>,
    unread: Stopwatch,
}

impl Readers {
    pub fn begin(&mut self, now: Time) {
        Arc::make_mut(&mut self.0).values_mut().for_each(|reader| reader.unread.restart(now));
    }

    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Updates the set of partitions that a consumer group member owns, after a rebalance has assigned or revoked
    /// partitions.
    pub fn on_delivery(&mut self, node: NodeId, delivery: &Delivery, context: Context<'_>) {
        let Delivery::Rebalanced(event) = delivery else { return };
        let readers = Arc::make_mut(&mut self.0);
        match event {
            RebalanceEvent::Assigned(partitions) | RebalanceEvent::ReadsOn(partitions) => {
                let Some(member) = context.nodes.member(node) else { return };
                let group: Arc<str> = Arc::from(&**member.membership.group());
                for partition in partitions {
                    let by = &mut readers.entry((Arc::clone(&group), *partition)).or_default().by;
                    if !by.contains(&node) {
                        by.push(node);
                    }
                }
            }
            _ => {
                let is_given_up = |partition: &TopicPartition| event.partitions().contains(partition);
                let given_up = readers.iter_mut().filter(|((_, partition), _)| is_given_up(partition));
                given_up.for_each(|(_, reader)| reader.by.retain(|by| *by != node));
            }
        }
    }

    /// Removes consumers that have stopped or restarted from each partition's list of owners.
    pub fn on_process_events(&mut self, process_events: &[(NodeId, LifeEvent)]) {
        let is_gone = |node: &NodeId| {
            process_events
                .iter()
                .any(|(other, process_event)| other == node && *process_event != LifeEvent::DiskDamaged)
        };
        if self.0.values().any(|reader| reader.by.iter().any(is_gone)) {
            let readers = Arc::make_mut(&mut self.0).values_mut();
            readers.for_each(|reader| reader.by.retain(|node| !is_gone(node)));
        }
    }

    /// Rechecks whether each partition is being read by its consumer group. A partition counts as being read if a
    /// member that owns it is running and can reach the partition's leader.
    pub fn update(&mut self, partitions: &PartitionMap<Partition>, context: Context<'_>) {
        for ((_, partition), reader) in Arc::make_mut(&mut self.0) {
            let leader = partitions.get(*partition).map(|partition| partition.leader);
            let reads = |node: &NodeId| {
                context.runs(*node) && leader.is_none_or(|leader| context.can_communicate(*node, leader))
            };
            let has_reader = reader.by.iter().any(reads);
            let is_deleted = || {
                context.nodes.control_plane().partition_state(*partition).is_none()
                    || context.nodes.control_plane().is_being_deleted(partition.topic)
            };
            reader.unread.set(!has_reader && !is_deleted(), context.nodes.now);
        }
    }

    /// Returns since when no member of a group has been reading a partition. Returns `None` if a member reads it now,
    /// or if it was never assigned.
    pub fn unread_since(&self, group: &Arc<str>, partition: TopicPartition) -> Option<Time> {
        self.0.get(&(Arc::clone(group), partition))?.unread.since
    }

    /// Returns the partitions that no member of a consumer group was reading for some time.
    pub fn unread(&self, now: Time) -> impl Iterator<Item = Unread> {
        self.0.iter().filter_map(move |((group, partition), reader)| {
            let (total, longest) = reader.unread.read(now);
            let unread = Unread { group: Arc::clone(group), partition: *partition, total, longest };
            (total > Micros::ZERO).then_some(unread)
        })
    }
}
