//! The timeline of the network: the kinds of its cuts, its losses, the hosts of its nodes, and what it waits for.

use super::timers::Timer;
use crate::base::facts::EventId;
use crate::base::nodes::{Nodes, Status};
use crate::engine::net::Network;
use crate::engine::net::connection::{AcceptorEnd, OpenerEnd};
use crate::engine::net::link::CutKind;
use crate::engine::packet::Direction;
use crate::story::timeline::Series;
use kafka::collections::SortedMap;
use kafka::endpoint::{Address, Host, Listener};
use kafka::ids::NodeId;
use kafka::time::{Micros, Time};
use std::sync::Arc;

const LISTENERS: [Listener; 3] = [Listener::Clients, Listener::Brokers, Listener::Controllers];

/// A wait for a retransmission is listed only if its data is delayed at least this long.
const NOTABLE_DELAY: Micros = Micros(1_000_000);

const READINESS: &str = "readiness";

/// What one direction of a link does to packets.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub enum Impairment {
    /// It blocks all connections, or those to one listener.
    Cut(CutKind, Option<Listener>),
    /// It loses this many packets in a million.
    Loss(u32),
}

/// A node that has left its first address, or that advertises `localhost`.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct UnusualHost {
    pub node: NodeId,
    pub has_moved: bool,
    /// The listeners on which it advertises `localhost`.
    pub localhost: Vec<Listener>,
}

#[derive(Clone, Default, Debug)]
pub struct NetworkDetails {
    /// Each with its sender and its receiver.
    pub impairments: Series<Vec<(NodeId, NodeId, Impairment)>>,
    pub hosts: Series<Vec<UnusualHost>>,
    /// The address of each node that has moved.
    addresses: SortedMap<NodeId, Address>,
    /// The timers that faults have started. The network keeps only their ends.
    started: Vec<Timer>,
}

impl NetworkDetails {
    /// Records what a fault has changed.
    pub(super) fn read_fault(&mut self, event: EventId, nodes: &Nodes, network: &Network) {
        let mut impairments = Vec::new();
        for (from, to) in nodes.ids().flat_map(|from| nodes.ids().map(move |to| (from, to))) {
            let cut = network.links.cut_kind(from, to).map(|kind| Impairment::Cut(kind, None));
            let of_listener = |listener| {
                network
                    .listener_cuts
                    .get((from, to), listener)
                    .map(|cut| Impairment::Cut(cut.kind, Some(listener)))
            };
            let loss = Some(network.links.loss(from, to)).filter(|share| *share > 0).map(Impairment::Loss);
            let all = cut.into_iter().chain(LISTENERS.into_iter().filter_map(of_listener)).chain(loss);
            impairments.extend(all.map(|impairment| (from, to, impairment)));
        }
        self.impairments.set(event, impairments);
        let addresses = &network.addresses;
        self.start("dns-outage", NodeId::ZOOKEEPER, addresses.dns.fails_until(), nodes);
        for node in nodes.ids() {
            self.start(READINESS, node, addresses.ready_at(node), nodes);
            if let Some(address) = addresses.of(node).filter(|_| addresses.former_of(node).is_some())
                && self.addresses.insert(node, address) != Some(address)
            {
                self.start("dns-delay", node, nodes.now + addresses.dns.delay(), nodes);
            }
        }
    }

    /// Starts a timer that ends in the future, in place of an earlier one of its kind and its node.
    fn start(&mut self, kind: &'static str, node: NodeId, ends: Time, nodes: &Nodes) {
        let is_own = |timer: &Timer| (timer.kind, timer.node) == (kind, node);
        self.started.retain(|timer| !is_own(timer) || timer.ends == ends);
        if ends > nodes.now && !self.started.iter().any(is_own) {
            let about = Arc::clone(&nodes.slot(node).name);
            self.started.push(Timer { kind, node, about, ends, length: ends.since(nodes.now) });
        }
    }

    pub(super) fn read_hosts(&mut self, event: EventId, nodes: &Nodes, network: &Network) {
        let addresses = &network.addresses;
        let host_of = |node: NodeId| {
            let is_localhost = |listener: &Listener| {
                addresses.has_listener(node, *listener)
                    && addresses.known_hosts(node).on(*listener) == Host::Address(Address::Loopback)
            };
            let localhost = Vec::from_iter(LISTENERS.into_iter().filter(is_localhost));
            let has_moved = self.addresses.contains_key(&node);
            (has_moved || !localhost.is_empty()).then_some(UnusualHost { node, has_moved, localhost })
        };
        let hosts = nodes.ids().filter_map(host_of).collect();
        self.hosts.set(event, hosts);
    }

    /// Returns the running timers of faults, and those of the connections that wait although their link works.
    pub(super) fn timers(&self, nodes: &Nodes, network: &Network) -> Vec<Timer> {
        let is_running = |timer: &&Timer| {
            timer.ends > nodes.now
                && (timer.kind != READINESS || network.addresses.ready_at(timer.node) == timer.ends)
        };
        let mut all = Vec::from_iter(self.started.iter().filter(is_running).cloned());
        for connection in network.connections.all() {
            let directions = [
                (Direction::Forward, connection.opener_end != OpenerEnd::Closed),
                (Direction::Backward, connection.acceptor_end != AcceptorEnd::Gone),
            ];
            for (direction, is_open) in directions {
                let Some(timer) = connection.retransmission(direction).filter(|_| is_open) else { continue };
                let ((node, peer), length) = (connection.ends(direction), timer.due.since(timer.since));
                let works = nodes.slot(peer).status != Status::Down
                    && network.obstacle_on(connection, nodes.now).is_none();
                if works && length >= NOTABLE_DELAY {
                    let about = Arc::clone(&nodes.slot(peer).name);
                    all.push(Timer { kind: "retransmission", node, about, ends: timer.due, length });
                }
            }
        }
        all
    }
}
