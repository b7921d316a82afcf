//! Says whether one node can reach another, and if not, why. Everything that explains or judges a run asks here.
//!
//! The answers are about the network alone. Whether the other node has power and runs is not part of them.

use super::Network;
use super::connection::{AcceptorEnd, Connection};
use crate::engine::packet::Direction;
use kafka::endpoint::{Address, Listener};
use kafka::ids::NodeId;
use kafka::time::Time;

/// Why a node does not reach the node that it wants.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum Obstacle {
    /// The link is cut, in at least one direction.
    Cut,
    /// The connections to this listener are blocked.
    ListenerBlocked,
    /// The process has an old address in its cache, although DNS has the new one.
    StaleCache {
        /// The node that has the old address now, if any.
        answers: Option<NodeId>,
    },
    /// No machine has the address. It is old, and DNS, the node's metadata or its settings still have it.
    Vacant,
    /// The same, but this node has taken the address.
    OtherNode(NodeId),
    /// The advertised host is `localhost`, which leads to the node's own machine.
    WrongHost,
    /// The lookup of the name fails, or the process remembers that it has failed.
    DnsOutage,
    /// The broker has started, but the way in for clients does not lead to it yet.
    NotReady,
}

impl Network {
    /// Returns why `from` cannot open a connection to a listener of `to` now, if it uses the host that `to`
    /// advertises. A node that still has an older host meets the obstacle of its attempt: see [`Self::obstacle_on`].
    pub fn obstacle(&self, from: NodeId, to: NodeId, listener: Listener, now: Time) -> Option<Obstacle> {
        if let Some(cut) = self.cut_between(from, to, listener) {
            return Some(cut);
        }
        if from == to || self.addresses.is_untouched() {
            return None;
        }
        let address = self.addresses.dns.peek(from, self.addresses.known_hosts(to).on(listener), now);
        let receiver = address.and_then(|address| self.addresses.receiver(from, address, listener, now));
        (receiver != Some(to)).then(|| self.why_not_at(address, (from, to), listener, now))
    }

    /// Returns why a connection, or an attempt to open it, does not reach the node that its opener wants.
    pub fn obstacle_on(&self, connection: &Connection, now: Time) -> Option<Obstacle> {
        let (from, to) = (connection.opener, connection.wanted);
        let listener = self.addresses.listener_of(connection.channel);
        if connection.reaches() == Some(to) {
            return self.cut_between(from, to, listener);
        }
        let is_left = connection.reaches().is_none() && connection.acceptor_end != AcceptorEnd::NotYet;
        Some(match self.why_not_at(connection.address, (from, to), listener, now) {
            // The node has returned to the address, but this connection ended at one of its former machines.
            Obstacle::NotReady if is_left => Obstacle::Vacant,
            Obstacle::NotReady if connection.reaches().is_some() => Obstacle::OtherNode(connection.acceptor),
            obstacle => obstacle,
        })
    }

    /// Returns why `from` would not reach a listener of `to` at the address of its last attempt. That explains a node
    /// which has an old host or address, and is between two attempts.
    pub fn obstacle_of_last_attempt(
        &self,
        from: NodeId,
        to: NodeId,
        listener: Listener,
        now: Time,
    ) -> Option<Obstacle> {
        let address = *self.last_attempts.get(&(from, to, listener))?;
        let receiver = address.and_then(|address| self.addresses.receiver(from, address, listener, now));
        (receiver != Some(to)).then(|| self.why_not_at(address, (from, to), listener, now))
    }

    /// Returns false if no node has an obstacle on its way to any other. That is cheap to tell in a healthy run.
    pub fn may_have_obstacle(&self) -> bool {
        self.links.any_cut() || !self.listener_cuts.is_empty() || !self.addresses.is_untouched()
    }

    /// Returns whether nothing is cut, all names have their addresses, and all servers are ready at a usable host.
    pub fn is_whole(&self, now: Time) -> bool {
        !self.links.any_cut() && self.listener_cuts.is_empty() && self.addresses.is_settled(now)
    }

    fn cut_between(&self, from: NodeId, to: NodeId, listener: Listener) -> Option<Obstacle> {
        if self.links.is_cut(from, to) || self.links.is_cut(to, from) {
            return Some(Obstacle::Cut);
        }
        self.listener_cuts.get((from, to), listener).map(|_| Obstacle::ListenerBlocked)
    }

    /// Returns why `from` does not find `to` at an address, which is `None` after a failed lookup.
    fn why_not_at(
        &self,
        address: Option<Address>,
        (from, to): (NodeId, NodeId),
        listener: Listener,
        now: Time,
    ) -> Obstacle {
        let Some(address) = address else { return Obstacle::DnsOutage };
        // An advertised address needs no lookup, even if the cache still has it from a bootstrap server's name.
        let host = self.addresses.known_hosts(to).on(listener);
        match self.addresses.owner(from, address) {
            Some(owner) if owner == to => Obstacle::NotReady,
            _ if address == Address::Loopback => Obstacle::WrongHost,
            answers if self.addresses.dns.is_stale(from, host, address, now) => {
                Obstacle::StaleCache { answers }
            }
            Some(other) => Obstacle::OtherNode(other),
            None => Obstacle::Vacant,
        }
    }
}

impl Connection {
    /// Returns the node whose machine gets this connection's requests, or `None` if they get nowhere.
    pub fn reaches(&self) -> Option<NodeId> {
        let has_receiver =
            self.address.is_some() && self.lanes[Direction::Forward as usize].dead_end.is_none();
        has_receiver.then_some(self.acceptor)
    }
}
