//! How long each partition of a group had no reader.
//!
//! A partition *has a reader* while a member of the group has it that runs and can reach the partition's leader. What a member has
//! is what its rebalance listener was told. Counted from the moment at which a member first had it, so that the time in which a
//! group forms is no outage; and on to the end, also where all members were closed.
//!
//! Left out: members that poll no more, or whose application has paused a partition; partitions without a leader, which are
//! counted as such.

use super::{Partition, Scene, Stopwatch};
use crate::world::facts::LifeEvent;
use crate::world::nodes::Process;
use kafka::command::Delivery;
use kafka::consumer::membership::RebalanceEvent;
use kafka::ids::{NodeId, TopicPartition};
use kafka::partition_map::PartitionMap;
use kafka::time::{Micros, Time};
use std::collections::BTreeMap;
use std::sync::Arc;

/// A partition that nobody of a group read for some time.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Unread {
    /// The group.
    pub group: Arc<str>,
    /// The partition.
    pub partition: TopicPartition,
    /// For how long, all in all.
    pub total: Micros,
    /// The longest without a break.
    pub longest: Micros,
}

/// Who reads what, by group and partition.
#[derive(Clone, Default, Debug)]
pub(super) struct Readers(Arc<BTreeMap<(Arc<str>, TopicPartition), Reader>>);

#[derive(Clone, Default, Debug)]
struct Reader {
    /// The members that have it: for a moment one may not know yet that it is another's.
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

    /// A member is given partitions, or gives them up.
    pub fn on_delivery(&mut self, node: NodeId, delivery: &Delivery, scene: Scene<'_>) {
        let Delivery::Rebalanced(event) = delivery else { return };
        let readers = Arc::make_mut(&mut self.0);
        match event {
            RebalanceEvent::Assigned(partitions) | RebalanceEvent::ReadsOn(partitions) => {
                let Process::Consumer(consumer) = &*scene.nodes.slot(node).process else { return };
                let Some(member) = consumer.member() else { return };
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

    /// The memory of these processes is gone, and with it what they had.
    pub fn on_lives(&mut self, lives: &[(NodeId, LifeEvent)]) {
        let is_gone = |node: &NodeId| {
            lives.iter().any(|(other, life)| other == node && *life != LifeEvent::DiskDamaged)
        };
        if self.0.values().any(|reader| reader.by.iter().any(is_gone)) {
            let readers = Arc::make_mut(&mut self.0).values_mut();
            readers.for_each(|reader| reader.by.retain(|node| !is_gone(node)));
        }
    }

    /// Looks who can read now.
    pub fn look(&mut self, partitions: &PartitionMap<Partition>, scene: Scene<'_>) {
        for ((_, partition), reader) in Arc::make_mut(&mut self.0) {
            let leader = partitions.get(*partition).map(|partition| partition.leader);
            let reads =
                |node: &NodeId| scene.runs(*node) && leader.is_none_or(|leader| scene.talk(*node, leader));
            let has_reader = reader.by.iter().any(reads);
            let is_deleted = || {
                scene.nodes.control_plane().partition_state(*partition).is_none()
                    || scene.nodes.control_plane().is_being_deleted(partition.topic)
            };
            reader.unread.set(!has_reader && !is_deleted(), scene.nodes.now);
        }
    }

    /// What nobody read for some time.
    pub fn unread(&self, now: Time) -> impl Iterator<Item = Unread> {
        self.0.iter().filter_map(move |((group, partition), reader)| {
            let (total, longest) = reader.unread.read(now);
            let unread = Unread { group: Arc::clone(group), partition: *partition, total, longest };
            (total > Micros::ZERO).then_some(unread)
        })
    }
}
