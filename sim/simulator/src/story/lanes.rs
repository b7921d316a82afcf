//! The broker status columns, called lanes, of the story. Every line has one character per broker. It shows whether the
//! broker is down, paused, a leader or a follower.
//!
//! In a cluster with several partitions, the character is the number of partitions that the broker leads. That number
//! is cached. It is recomputed only after an event that may have changed it, such as a leader change.

use crate::base::facts::EventId;
use crate::base::nodes::{Nodes, Status};
use kafka::broker::Broker;
use kafka::broker::replica::view::Role;
use kafka::collections::SharedSort;
use kafka::coordinator::is_internal;
use kafka::ids::{BrokerId, NodeId, TopicPartition};
use kafka::note::{BrokerNote, Note, ReplicaNote, ZooKeeperNote};
use std::sync::Arc;

/// The status character printed for a broker that is down.
pub(super) const DOWN: char = '#';
/// The status character printed for a broker that is paused.
pub(super) const PAUSED: char = 'z';
/// The status character printed for a broker that leads more than nine partitions.
pub(super) const MANY: char = '+';
/// The status character printed for a broker that is neither leader nor follower. Used only in a cluster with a single
/// partition.
const NEITHER: char = '·';

/// A cached input for the broker status that each output line shows, such as the number of partitions that a broker
/// leads. The value is recomputed only after an event that may have changed it.
#[derive(Clone, Default, Debug)]
struct Cached<T> {
    value: T,
    /// The id of the event during which the cached `value` was last computed, or `None` if it was never computed.
    as_of: Option<EventId>,
    /// The id of the latest event, such as a leader change, that may have made the cached `value` stale.
    changed: EventId,
}

impl<T> Cached<T> {
    fn refresh(&mut self, event: EventId, count: impl FnOnce() -> T) -> &T {
        if self.as_of.is_none_or(|as_of| as_of < self.changed) {
            self.value = count();
            self.as_of = Some(event);
        }
        &self.value
    }
}

/// Computes the status character that each output line shows for each broker, such as `L` for leader. Caches the list
/// of partitions and the number of partitions that each broker leads.
#[derive(Clone, Default, Debug)]
pub(super) struct Lanes {
    /// A cached, sorted list of the partitions of all topics in the simulated cluster.
    partitions: Cached<Arc<[TopicPartition]>>,
    /// The number of partitions that each broker leads, indexed by node id.
    leads: Vec<Cached<u32>>,
    /// The broker statuses shown on the previous output line, one character per broker, such as `Lff` for a leader and
    /// two followers. The statuses rarely change, so the string is reused for the following lines.
    last: Arc<str>,
}

impl Lanes {
    /// Invalidates the cached values that the event `note` may have changed. The cache holds the list of partitions,
    /// and the number of partitions that each broker leads. `node` is the node that reported the event.
    pub fn on_note(&mut self, event: EventId, node: NodeId, note: &Note) {
        match note {
            Note::Replica(
                _,
                ReplicaNote::BecameLeader { .. }
                | ReplicaNote::BecameFollower { .. }
                | ReplicaNote::KeptFollowing { .. }
                | ReplicaNote::Stopped { .. },
            )
            | Note::Broker(BrokerNote::Started { .. } | BrokerNote::LogDirectoryFailed) => {
                self.of(node).changed = event;
            }
            Note::ZooKeeper(ZooKeeperNote::Created { .. } | ZooKeeperNote::Deleted { .. }) => {
                self.partitions.changed = event;
                self.leads.iter_mut().for_each(|leads| leads.changed = event);
            }
            _ => {}
        }
    }

    fn of(&mut self, node: NodeId) -> &mut Cached<u32> {
        let index = usize::from(node.0);
        if self.leads.len() <= index {
            self.leads.resize(index + 1, Cached::default());
        }
        &mut self.leads[index]
    }

    /// Returns whether the cluster has several partitions, in which case printed lines must name their partition.
    pub fn many(&mut self, event: EventId, nodes: &Nodes) -> bool {
        self.partitions(event, nodes).len() > 1
    }

    fn partitions(&mut self, event: EventId, nodes: &Nodes) -> &Arc<[TopicPartition]> {
        self.partitions.refresh(event, || nodes.control_plane().partitions().into())
    }

    /// Returns one character per broker, in the order of broker ids: `#` if down, `z` if paused. Otherwise, with one
    /// partition, `L` for the leader and `f` for a follower; with several, the number of partitions that the broker
    /// leads.
    pub fn draw(&mut self, event: EventId, nodes: &Nodes) -> Arc<str> {
        let partitions = Arc::clone(self.partitions(event, nodes));
        let lanes = symbols(&partitions, nodes, |node, broker| {
            *self.of(node).refresh(event, || leads(broker, &partitions))
        });
        if *self.last != *lanes {
            self.last = lanes.into();
        }
        Arc::clone(&self.last)
    }
}

/// Returns the status character of each broker, in the order of broker ids. `count_leads` returns how many of the
/// partitions a broker leads.
pub(crate) fn symbols(
    partitions: &[TopicPartition],
    nodes: &Nodes,
    mut count_leads: impl FnMut(NodeId, &Broker) -> u32,
) -> String {
    let mut brokers: Vec<(BrokerId, NodeId)> = nodes.broker_nodes().collect();
    brokers.shared_sort();
    let symbol = |(_, node)| match (nodes.slot(node).status, nodes.broker(node)) {
        (Status::Down, _) | (_, None) => DOWN,
        (Status::Paused, _) => PAUSED,
        (Status::Up, Some(broker)) => match partitions {
            [] => NEITHER,
            [one] => match broker.replica(*one).map(|view| view.role) {
                Some(Role::Leader) => 'L',
                Some(Role::Follower(_)) => 'f',
                Some(Role::Idle) | None => NEITHER,
            },
            _ => char::from_digit(count_leads(node, broker), 10).unwrap_or(MANY),
        },
    };
    brokers.into_iter().map(symbol).collect()
}

/// Returns whether the leader counts include internal topics. They do not if one of those has over nine partitions:
/// with the 50 of Kafka's default, every broker would always show [`MANY`].
pub(super) fn counts_internal_topics(partitions: &[TopicPartition]) -> bool {
    !partitions.iter().any(|it| it.partition >= 9 && is_internal(it.topic.name()))
}

/// Returns how many of the given partitions have this broker as their leader. `partitions` must be sorted.
pub(crate) fn leads(broker: &Broker, partitions: &[TopicPartition]) -> u32 {
    let counts_internal = counts_internal_topics(partitions);
    let own = broker.partitions().into_iter().filter(|own| partitions.binary_search(own).is_ok());
    let own = own.filter(|own| counts_internal || !is_internal(own.topic.name()));
    let leads = own.filter(|own| broker.replica(*own).is_some_and(|view| view.role == Role::Leader));
    leads.count() as u32
}
