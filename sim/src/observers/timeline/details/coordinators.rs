//! The history of consumer groups and transactions, as their coordinators know them.
//!
//! A broker that has missed an election may still act as a coordinator. Its state is left out: only the broker that
//! leads the coordinator's partition in the cluster metadata counts.

use crate::base::facts::EventId;
use crate::base::nodes::Nodes;
use crate::observers::timeline::Series;
use kafka::broker::Broker;
use kafka::group::metadata::Group;
use kafka::ids::{NodeId, Offset, TopicPartition};
use kafka::transaction::metadata::TransitMetadata;
use std::collections::BTreeMap;
use std::sync::Arc;

/// The history of a coordinator and its state, by group id or transactional id. `None` while no broker has the state.
type Coordinated<T> = BTreeMap<Arc<str>, Series<Option<(NodeId, T)>>>;

/// The state of a group.
#[derive(Clone, PartialEq, Debug)]
pub(crate) struct GroupState {
    pub state: &'static str,
    pub generation: i32,
    /// The id of each member, and whether the coordinator holds its JoinGroup request.
    pub members: Vec<(Arc<str>, bool)>,
}

/// The histories of all groups and transactions.
#[derive(Clone, Default, Debug)]
pub(crate) struct Coordinators {
    pub groups: Coordinated<GroupState>,
    /// The committed offsets of each group. An offset that has expired or was lost is `None`.
    pub committed: BTreeMap<Arc<str>, BTreeMap<TopicPartition, Series<Option<Offset>>>>,
    pub transactions: Coordinated<TransitMetadata>,
}

/// Returns the groups that a broker coordinates.
pub(super) fn groups_of<'a>(broker: &'a Broker, nodes: &'a Nodes) -> impl Iterator<Item = &'a Group> {
    let groups = broker.groups();
    groups.groups().filter(move |group| {
        leads(
            broker,
            TopicPartition { topic: groups.topic(), partition: groups.partition_of(&group.name) },
            nodes,
        )
    })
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
    pub(super) fn record(&mut self, event: EventId, node: NodeId, nodes: &Nodes) {
        let broker = nodes.broker(node);
        let mut groups = BTreeMap::new();
        for group in broker.into_iter().flat_map(|broker| groups_of(broker, nodes)) {
            let members = group.members.iter().map(|member| (Arc::clone(&member.id), member.joins.is_some()));
            let state = group.state.name(&nodes.slot(node).era);
            groups.insert(
                &group.name,
                GroupState { state, generation: group.generation, members: members.collect() },
            );
            let committed = self.committed.entry(Arc::clone(&group.name)).or_default();
            group.offsets.keys().for_each(|partition| _ = committed.entry(*partition).or_default());
            for (partition, series) in committed {
                series.set(event, group.offsets.get(partition).map(|record| record.committed.offset));
            }
        }
        update(&mut self.groups, event, node, groups);
        let transactions = broker.into_iter().flat_map(|broker| transactions_of(broker, nodes));
        update(
            &mut self.transactions,
            event,
            node,
            transactions.map(|(id, now)| (id, now.clone())).collect(),
        );
    }
}

/// Records the states that `node` has now, and ends those that it no longer has.
fn update<T: PartialEq>(all: &mut Coordinated<T>, event: EventId, node: NodeId, now: BTreeMap<&Arc<str>, T>) {
    for (id, series) in all.iter_mut() {
        if matches!(series.0.last(), Some((_, Some((at, _)))) if *at == node) && !now.contains_key(id) {
            series.set(event, None);
        }
    }
    for (id, state) in now {
        all.entry(Arc::clone(id)).or_default().set(event, Some((node, state)));
    }
}
