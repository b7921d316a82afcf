//! The history of consumer groups and transactions, as their coordinators know them.
//!
//! A broker that has missed an election may still act as a coordinator. Its state is left out: only the broker that
//! leads the coordinator's partition in the cluster metadata counts.

use crate::base::facts::EventId;
use crate::base::groups::GroupView;
use crate::base::nodes::{Nodes, Process};
use crate::story::timeline::Series;
use kafka::broker::Broker;
use kafka::collections::{Collect, SortedMap};
use kafka::coordinator::Revisions;
use kafka::group::metadata::Group;
use kafka::ids::{NodeId, Offset, TopicPartition};
use kafka::transaction::metadata::TransitMetadata;
use std::collections::BTreeSet;
use std::sync::Arc;

/// The history of a coordinator and its state, by group id or transactional id. `None` while no broker has the state.
type Coordinated<T> = SortedMap<Arc<str>, Series<Option<(NodeId, T)>>>;

/// The state of a group.
#[derive(Clone, PartialEq, Debug)]
pub struct GroupState {
    pub state: &'static str,
    pub generation: i32,
    pub is_consumer_group: bool,
    /// The id of each member, and whether the coordinator holds its JoinGroup request or, in a consumer group, whether
    /// it has reached the group epoch.
    pub members: Vec<(Arc<str>, bool)>,
    /// In a consumer group, the partitions that cannot move until their owners have given them up.
    pub revoking: Vec<TopicPartition>,
}

/// The histories of all groups and transactions.
#[derive(Clone, Default, Debug)]
pub struct Coordinators {
    pub groups: Coordinated<GroupState>,
    /// The committed offsets of each group. An offset that has expired or was lost is `None`.
    pub committed: SortedMap<Arc<str>, SortedMap<TopicPartition, Series<Option<Offset>>>>,
    pub transactions: Coordinated<TransitMetadata>,
    /// The number of times that a partition of an internal topic may have changed its leader.
    pub(in crate::story::timeline) leader_changes: u64,
    readings: SortedMap<NodeId, Reading>,
}

/// What a broker's coordinators were last read at.
#[derive(Copy, Clone, Debug)]
struct Reading {
    /// The broker's incarnation unless it was down, and [`Coordinators::leader_changes`]. If one of them has changed
    /// since, everything is read again.
    basis: (Option<u32>, u64),
    /// The version of the group coordinator's groups, and the revision of the transaction coordinator.
    groups: u64,
    transactions: u64,
}

/// Returns the groups that a broker coordinates.
pub(super) fn groups_of<'a>(broker: &'a Broker, nodes: &'a Nodes) -> impl Iterator<Item = &'a Group> {
    broker.groups().groups().filter(move |group| coordinates(broker, &group.name, nodes))
}

fn coordinates(broker: &Broker, group: &str, nodes: &Nodes) -> bool {
    let groups = broker.groups();
    leads(broker, TopicPartition { topic: groups.topic(), partition: groups.partition_of(group) }, nodes)
}

/// Returns the transactional ids that a broker coordinates, each with its state.
pub(super) fn transactions_of<'a>(
    broker: &'a Broker,
    nodes: &'a Nodes,
) -> impl Iterator<Item = (&'a Arc<str>, &'a TransitMetadata)> {
    broker.transactions().into_iter().flat_map(move |coordinator| {
        let own = coordinator
            .transactions()
            .filter(move |(id, _)| leads(broker, coordinator.partition_of(id), nodes));
        own.map(|(id, transaction)| (id, &transaction.now))
    })
}

fn leads(broker: &Broker, partition: TopicPartition, nodes: &Nodes) -> bool {
    nodes.control_plane().partition_state(partition).is_some_and(|(state, _)| state.leader == broker.id())
}

impl Coordinators {
    /// Records the groups and transactions that the coordinators of `node` have changed. Returns those groups.
    pub(super) fn record<'a>(
        &mut self,
        event: EventId,
        node: NodeId,
        nodes: &'a Nodes,
    ) -> Vec<GroupView<'a>> {
        let mut changed = Vec::new();
        let (slot, broker) = (nodes.slot(node), nodes.broker(node));
        if !matches!(*slot.process, Process::Broker(_)) {
            return changed;
        }
        let groups = broker.map(|broker| broker.groups());
        let transactions = broker.and_then(|broker| Some(broker.transactions()?.revisions()));
        let now = Reading {
            basis: (broker.map(|_| slot.life), self.leader_changes),
            groups: groups.map_or(0, |groups| groups.groups_version()),
            transactions: transactions.map_or(0, Revisions::latest),
        };
        let before = self.readings.insert(node, now).filter(|before| before.basis == now.basis);
        let recent =
            groups.zip(before).and_then(|(groups, before)| groups.groups_changed_since(before.groups));
        let names: BTreeSet<Arc<str>> = match recent {
            Some(recent) => recent.into_iter().cloned().collect_btree_set(),
            None => {
                let own = groups.into_iter().flat_map(|groups| groups.groups()).map(|group| &group.name);
                own.chain(self.groups.keys()).cloned().collect_btree_set()
            }
        };
        for name in names {
            let own = broker.filter(|broker| coordinates(broker, &name, nodes));
            let state = own.and_then(|broker| GroupView::of(broker.groups(), &name)).map(|group| {
                changed.push(group);
                self.record_offsets(event, group.stored);
                let has_joined = |id: &Arc<str>| match group.consumer {
                    Some(known) => known.members[id].assignment.is_reconciled_to(known.epoch),
                    None => {
                        group.stored.members.iter().any(|member| member.id == *id && member.joins.is_some())
                    }
                };
                GroupState {
                    state: group.state_name(&slot.era),
                    generation: group.generation(),
                    is_consumer_group: group.consumer.is_some(),
                    members: group
                        .members()
                        .map(|member| (Arc::clone(member.id), has_joined(member.id)))
                        .collect(),
                    revoking: group.revoking(),
                }
            });
            update(&mut self.groups, (event, node), name, state);
        }
        for id in to_read(&self.transactions, transactions, before.map(|before| before.transactions)) {
            let state = broker.and_then(|broker| {
                let own = broker.transactions().filter(|own| leads(broker, own.partition_of(&id), nodes));
                Some(own?.transaction(&id)?.now.clone())
            });
            update(&mut self.transactions, (event, node), id, state);
        }
        changed
    }

    fn record_offsets(&mut self, event: EventId, group: &Group) {
        let committed = self.committed.entry(Arc::clone(&group.name)).or_default();
        group.offsets.keys().for_each(|partition| _ = committed.entry(*partition).or_default());
        for (partition, series) in committed {
            series.set(event, group.offsets.get(partition).map(|record| record.committed.offset));
        }
    }
}

/// Returns the ids that a coordinator has changed since a revision. Without a revision, returns all ids that it or the
/// timeline has.
fn to_read<T>(all: &Coordinated<T>, revisions: Option<&Revisions>, since: Option<u64>) -> BTreeSet<Arc<str>> {
    let changed = revisions.into_iter().flat_map(|revisions| revisions.since(since.unwrap_or(0)));
    changed.chain(since.is_none().then(|| all.keys()).into_iter().flatten()).cloned().collect_btree_set()
}

/// Records the state that `node` has for an id now. Without a state, ends the one that `node` had.
fn update<T: PartialEq>(
    all: &mut Coordinated<T>,
    (event, node): (EventId, NodeId),
    id: Arc<str>,
    state: Option<T>,
) {
    let had_state = || {
        all.get(&id).is_some_and(|series| matches!(series.0.last(), Some((_, Some((at, _)))) if *at == node))
    };
    if state.is_some() || had_state() {
        all.entry(id).or_default().set(event, state.map(|state| (node, state)));
    }
}
