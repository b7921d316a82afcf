//! The lanes: one character a broker beside every line, so that the eye can follow it down the page.
//!
//! How many partitions a broker leads is counted anew only after its roles have changed, and once for all that one event
//! changes.

use crate::world::facts::EventId;
use crate::world::nodes::{Nodes, Status};
use kafka::broker::Broker;
use kafka::broker::view::Role;
use kafka::ids::{BrokerId, NodeId, TopicPartition};
use kafka::note::{BrokerNote, Note, ReplicaNote, ZooKeeperNote};
use std::sync::Arc;

/// A broker that is down.
pub(super) const DOWN: char = '#';
/// One that is paused.
pub(super) const PAUSED: char = 'z';
/// One that leads more than can be told in a digit.
pub(super) const MANY: char = '+';
/// One that has nothing to do with what is told.
const NEITHER: char = '·';

/// Something counted, and whether it may be otherwise by now.
#[derive(Clone, Debug)]
struct Counted<T> {
    value: T,
    /// The last event whose outcome it includes.
    as_of: Option<EventId>,
    /// The last event that may have changed it.
    changed: EventId,
}

impl<T: Default> Default for Counted<T> {
    fn default() -> Counted<T> {
        Counted { value: T::default(), as_of: None, changed: EventId::default() }
    }
}

impl<T> Counted<T> {
    fn refresh(&mut self, event: EventId, count: impl FnOnce() -> T) -> &T {
        if self.as_of.is_none_or(|as_of| as_of < self.changed) {
            self.value = count();
            self.as_of = Some(event);
        }
        &self.value
    }
}

/// What the lanes are drawn from.
#[derive(Clone, Default, Debug)]
pub(super) struct Lanes {
    /// The partitions of all topics, in order.
    partitions: Counted<Arc<[TopicPartition]>>,
    /// How many of them each broker leads, by node.
    leads: Vec<Counted<u32>>,
    /// The last ones drawn: mostly the next are the same.
    last: Arc<str>,
}

impl Lanes {
    /// A node has noted something in an event: it may lead others now, or there may be other partitions.
    pub fn hear(&mut self, event: EventId, node: NodeId, note: &Note) {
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

    fn of(&mut self, node: NodeId) -> &mut Counted<u32> {
        let index = usize::from(node.0);
        if self.leads.len() <= index {
            self.leads.resize(index + 1, Counted::default());
        }
        &mut self.leads[index]
    }

    /// Whether there are several partitions, so that each must be named.
    pub fn many(&mut self, event: EventId, nodes: &Nodes) -> bool {
        self.partitions(event, nodes).len() > 1
    }

    fn partitions(&mut self, event: EventId, nodes: &Nodes) -> &Arc<[TopicPartition]> {
        self.partitions.refresh(event, || nodes.control_plane().partitions().into())
    }

    /// A character for each broker, by its id. For one partition `L` leads, `f` follows; for several how many it leads;
    /// `#` down, `z` paused.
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

/// The character of each broker, in the order of their ids. `count_leads` says how many of the partitions a broker leads.
pub(super) fn symbols(
    partitions: &[TopicPartition],
    nodes: &Nodes,
    mut count_leads: impl FnMut(NodeId, &Broker) -> u32,
) -> String {
    let mut brokers: Vec<(BrokerId, NodeId)> = nodes.broker_nodes().collect();
    brokers.sort();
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

/// How many of these partitions, which are sorted, a broker leads.
pub(super) fn leads(broker: &Broker, partitions: &[TopicPartition]) -> u32 {
    let own = broker.partitions().into_iter().filter(|own| partitions.binary_search(own).is_ok());
    let leads = own.filter(|own| broker.replica(*own).is_some_and(|view| view.role == Role::Leader));
    leads.count() as u32
}
