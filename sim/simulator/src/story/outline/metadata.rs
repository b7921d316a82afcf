//! Finds the elections, ISR changes and fenced brokers of an outline, by comparing the cluster's metadata after each
//! event with its previous state.
//!
//! The notes of a controller would not do. A KRaft controller reports a change when it writes it, and one that has lost
//! its majority writes changes that are never committed.

use super::Outline;
use super::event::{Election, Event, Sentence, What};
use crate::base::control_plane::{Agreed, ControlPlane};
use crate::base::nodes::Nodes;
use crate::story::Zoom;
use crate::story::wording::listed;
use kafka::collections::{SharedSort, SortedSet};
use kafka::coordinator::is_internal;
use kafka::ids::{BrokerId, TopicPartition};
use kafka::time::Time;
use std::collections::BTreeMap;
use std::sync::Arc;

/// The metadata as it was after the previous event.
#[derive(Clone, Default, Debug)]
pub(super) struct Metadata {
    partitions_version: u64,
    partitions: BTreeMap<TopicPartition, Partition>,
    unfenced_version: u64,
    /// The time of the last call, and how many of the states that commits at that time have replaced were read.
    read_at: Time,
    read_states: usize,
    /// The KRaft brokers that are not fenced.
    unfenced: SortedSet<BrokerId>,
    /// The ISR that the leader of each partition has proposed since the partition's last change.
    proposals: BTreeMap<TopicPartition, Vec<BrokerId>>,
}

#[derive(Clone, Debug)]
struct Partition {
    leader: BrokerId,
    isr: Vec<BrokerId>,
    /// The eligible leader replicas, which a clean election can choose although they are not in the ISR.
    eligible: Vec<BrokerId>,
    is_being_reassigned: bool,
}

impl Metadata {
    pub fn on_proposal(&mut self, partition: TopicPartition, isr: &[BrokerId]) {
        self.proposals.insert(partition, isr.to_vec());
    }
}

impl Outline {
    /// Adds the changes of the metadata since the previous call. While the cluster starts, `has_begun` is false, and
    /// the state is only stored.
    pub(crate) fn read_metadata(&mut self, nodes: &Nodes, has_begun: bool) {
        let mut events = Vec::new();
        if let Some(agreed) = &nodes.agreed {
            let mut has_changed = agreed.unfenced_version() != self.metadata.unfenced_version;
            self.metadata.unfenced_version = agreed.unfenced_version();
            // One commit can elect a broker and then fence it. Such a state has no versions of its own.
            for replaced in self.unread_states(agreed, nodes.now) {
                events.extend(self.changes_of_brokers(&**replaced, nodes));
                events.extend(self.changes_of_partitions(replaced.partitions(), &**replaced, nodes));
                has_changed = true;
            }
            if has_changed {
                events.extend(self.changes_of_brokers(&**agreed, nodes));
            }
        }
        let plane = nodes.control_plane();
        let version = plane.partition_states_version();
        if version != self.metadata.partitions_version {
            let changed = plane.partitions_changed_since(self.metadata.partitions_version);
            let changed = changed.unwrap_or_else(|| {
                let known = self.metadata.partitions.keys().copied();
                known.chain(plane.partitions()).collect()
            });
            self.metadata.partitions_version = version;
            events.extend(self.changes_of_partitions(changed, plane, nodes));
        }
        if has_begun {
            for event in events {
                self.add_event(event);
            }
        }
    }

    /// Returns the states that the commits at the time `now` have passed through, without those of an earlier call.
    fn unread_states<'a>(&mut self, agreed: &'a Agreed, now: Time) -> &'a [Arc<Agreed>] {
        let states = agreed.replaced_at(now);
        let read = if self.metadata.read_at == now { self.metadata.read_states } else { 0 };
        self.metadata.read_at = now;
        self.metadata.read_states = states.len();
        states.get(read..).unwrap_or_default()
    }

    fn changes_of_partitions(
        &mut self,
        partitions: Vec<TopicPartition>,
        plane: &dyn ControlPlane,
        nodes: &Nodes,
    ) -> Vec<Event> {
        let mut events = Vec::new();
        for partition in partitions {
            events.extend(self.changes_of_partition(partition, plane, nodes));
        }
        // Of the changes in one commit, those of leaders are told before those of ISRs.
        events.shared_sort_by_key(|event| {
            matches!(event.what, What::LeftIsr { .. } | What::JoinedIsr | What::BelowMinIsr { .. })
        });
        events
    }

    fn changes_of_brokers(&mut self, plane: &dyn ControlPlane, nodes: &Nodes) -> Vec<Event> {
        let mut events = Vec::new();
        for (broker, node) in nodes.broker_nodes() {
            let is_unfenced = plane.is_registered(broker);
            if is_unfenced == self.metadata.unfenced.contains(&broker) {
                continue;
            }
            let sentence = if is_unfenced {
                self.metadata.unfenced.insert(broker);
                Sentence::of("Unfenced", listed(Zoom::Story, "unfences ", nodes.name(node), ""))
            } else {
                self.metadata.unfenced.remove(&broker);
                Sentence::of("Fenced", listed(Zoom::Story, "fences ", nodes.name(node), ""))
            };
            events.push(Event::new(nodes.now, controller_name(nodes), None, What::Other(sentence)));
        }
        events
    }

    fn changes_of_partition(
        &mut self,
        partition: TopicPartition,
        plane: &dyn ControlPlane,
        nodes: &Nodes,
    ) -> Vec<Event> {
        let Some((state, _)) = plane.partition_state(partition) else {
            self.metadata.partitions.remove(&partition);
            return Vec::new();
        };
        let new = Partition {
            leader: state.leader,
            isr: state.isr.clone(),
            eligible: plane.eligible(partition).to_vec(),
            is_being_reassigned: plane.adding(partition).is_some(),
        };
        let Some(old) = self.metadata.partitions.insert(partition, new.clone()) else { return Vec::new() };
        if (old.leader == new.leader && old.isr == new.isr) || plane.is_being_deleted(partition.topic) {
            return Vec::new();
        }
        let proposal = self.metadata.proposals.remove(&partition).unwrap_or_default();
        let is_proposed = old.leader == new.leader && is_same_set(&proposal, &new.isr);
        let mut changes = Vec::from_iter(change_of_leader(partition, &old, &new, &proposal, nodes));
        for broker in old.isr.iter().filter(|broker| !new.isr.contains(broker)) {
            changes.push((broker_name(*broker, nodes), What::LeftIsr { is_lagging: is_proposed }));
        }
        // An elected replica that was not in the ISR is part of the election's line.
        for broker in new.isr.iter().filter(|broker| !old.isr.contains(broker) && **broker != new.leader) {
            changes.push((broker_name(*broker, nodes), What::JoinedIsr));
        }
        changes.extend(fall_below_min_isr(partition, &old, &new, nodes));
        if is_internal(partition.topic.name()) {
            let is_used = self.has_records(partition);
            changes.retain(|(_, what)| is_used && stops_coordinator(what));
        }
        changes
            .into_iter()
            .map(|(subject, what)| Event::new(nodes.now, subject, Some(partition), what))
            .collect()
    }
}

/// Returns whether an event of an internal partition keeps its coordinator from serving clients, or can lose its state.
fn stops_coordinator(what: &What) -> bool {
    matches!(
        what,
        What::LostLeader | What::BelowMinIsr { .. } | What::Elected { election: Election::Unclean, .. }
    )
}

/// Returns the event for a new leader, or for none. `proposal` is the ISR that the former leader has asked for.
fn change_of_leader(
    partition: TopicPartition,
    old: &Partition,
    new: &Partition,
    proposal: &[BrokerId],
    nodes: &Nodes,
) -> Option<(Arc<str>, What)> {
    if new.leader == old.leader {
        return None;
    }
    if new.leader == BrokerId::NONE {
        return Some((controller_name(nodes), What::LostLeader));
    }
    let plane = nodes.control_plane();
    let was_candidate = old.isr.contains(&new.leader) || old.eligible.contains(&new.leader);
    // The change that adds the last replica of a reassignment to the ISR can also elect it.
    let completes_reassignment =
        proposal.contains(&new.leader) && !plane.assignment(partition).contains(&old.leader);
    let is_preferred = plane.assignment(partition).first() == Some(&new.leader) && !new.is_being_reassigned;
    let election = if !was_candidate && !completes_reassignment && new.isr == [new.leader] {
        Election::Unclean
    } else if is_preferred && new.isr.contains(&old.leader) && is_same_set(&old.isr, &new.isr) {
        Election::Preferred
    } else {
        Election::Clean
    };
    let leader = broker_name(new.leader, nodes);
    let former = (old.leader != BrokerId::NONE).then(|| broker_name(old.leader, nodes));
    Some((controller_name(nodes), What::Elected { leader, former, election }))
}

/// Returns an event if a partition now has a leader with too small an ISR, and was not in that state before.
fn fall_below_min_isr(
    partition: TopicPartition,
    old: &Partition,
    new: &Partition,
    nodes: &Nodes,
) -> Option<(Arc<str>, What)> {
    let leader = nodes.broker(nodes.broker_node(new.leader)?)?;
    let minimum = leader.replica(partition)?.min_insync_replicas;
    if new.isr.len() >= minimum || old.isr.len() < minimum {
        return None;
    }
    Some((broker_name(new.leader, nodes), What::BelowMinIsr { isr: new.isr.clone(), minimum }))
}

fn is_same_set(one: &[BrokerId], other: &[BrokerId]) -> bool {
    one.len() == other.len() && one.iter().all(|broker| other.contains(broker))
}

fn broker_name(broker: BrokerId, nodes: &Nodes) -> Arc<str> {
    match nodes.broker_node(broker) {
        Some(node) => Arc::clone(&nodes.slot(node).name),
        None => format!("broker-{broker}").into(),
    }
}

/// Returns the name of the active controller. A controller can die before ZooKeeper handles its write.
fn controller_name(nodes: &Nodes) -> Arc<str> {
    match nodes.active_controller() {
        Some((node, _)) => nodes.name_as_controller(node).into(),
        None => "controller".into(),
    }
}
