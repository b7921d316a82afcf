//! Where the packets of a connection go.
//!
//! Each SYN goes to the machine that has the address at that moment. Once a machine has accepted the connection, its
//! ends are fixed. If one of them then gives up its address, the other's packets still go there:
//!
//! | at that address is | a SYN | data |
//! |---|---|---|
//! | another machine | reaches it | is answered with a reset |
//! | nobody, and `vacant` is `silent` | is repeated | is retransmitted |
//! | nobody, and `vacant` is `reset` | is refused | ends the connection for the sender |
//! | nobody, and `vacant` is `unreachable` | fails after 3 s | is retransmitted |

use super::Network;
use super::connection::{AcceptorEnd, Connection};
use super::link::CutKind;
use crate::base::spec::Vacant;
use crate::engine::packet::Direction;
use kafka::endpoint::Address;
use kafka::ids::{ConnectionId, NodeId};
use kafka::time::{Micros, Time};

impl Network {
    /// How long ARP asks for an address before the sender gets "unreachable".
    pub const ARP_TIMEOUT: Micros = Micros::from_millis(3_000);

    /// Directs a connection that no machine has accepted yet to the machine that has its address now.
    pub(crate) fn route(&mut self, id: ConnectionId, now: Time) {
        let Some(connection) = self.connections.get(id) else { return };
        let is_attempt = connection.acceptor_end == AcceptorEnd::NotYet && !connection.broken;
        let Some(address) = connection.address.filter(|_| is_attempt) else { return };
        let listener = self.addresses.listener_of(connection.channel);
        let receiver = self.addresses.receiver(connection.opener, address, listener, now);
        connection.acceptor = receiver.unwrap_or(connection.wanted);
        connection.lane(Direction::Forward).dead_end = receiver.is_none().then_some(address);
    }

    /// Directs all connections that no machine has accepted yet.
    pub(super) fn route_attempts(&mut self, now: Time) {
        for id in self.connections.ids(|connection| connection.acceptor_end == AcceptorEnd::NotYet) {
            self.route(id, now);
        }
    }

    /// Gives a machine another address. A machine that had that address has none afterwards.
    pub(crate) fn move_to(&mut self, node: NodeId, address: Address, now: Time) {
        if self.addresses.of(node) == Some(address) {
            return;
        }
        for leaver in self.addresses.holder(address).into_iter().chain([node]) {
            self.leave_address(leaver);
        }
        self.addresses.assign(node, address, now);
        self.route_attempts(now);
    }

    /// Takes a machine's address away. Its sockets disappear without a word.
    fn leave_address(&mut self, node: NodeId) {
        let Some(address) = self.addresses.release(node) else { return };
        self.forget_unacknowledged(node);
        for direction in [Direction::Forward, Direction::Backward] {
            let leads_there = |connection: &Connection| {
                let is_forwarded = direction == Direction::Forward && connection.address != Some(address);
                connection.ends(direction).1 == node
                    && connection.acceptor_end != AcceptorEnd::NotYet
                    && !is_forwarded
            };
            for id in self.connections.ids(leads_there) {
                let connection = self.connections.get(id).expect("the id is from the table");
                connection.lane(direction).dead_end.get_or_insert(address);
            }
        }
    }

    /// Returns what happens to a packet of a connection, unless it can reach the other end.
    pub fn cut_on(&self, connection: &Connection, direction: Direction) -> Option<CutKind> {
        let (from, to) = connection.ends(direction);
        let listener = self.addresses.listener_of(connection.channel);
        self.links
            .cut_kind(from, to)
            .or_else(|| self.listener_cuts.kind(connection, listener, direction))
            .or_else(|| self.answer_of_dead_end(connection, direction))
    }

    fn answer_of_dead_end(&self, connection: &Connection, direction: Direction) -> Option<CutKind> {
        let address = connection.lanes[direction as usize].dead_end?;
        if connection.acceptor_end != AcceptorEnd::NotYet && self.addresses.holder(address).is_some() {
            return Some(CutKind::Reset);
        }
        let timer = connection.retransmission(direction);
        let has_arp_failed = timer.is_some_and(|timer| timer.due.since(timer.since) >= Network::ARP_TIMEOUT);
        Some(match self.addresses.vacant() {
            Vacant::Reset => CutKind::Reset,
            Vacant::Unreachable if has_arp_failed => CutKind::Unreachable,
            Vacant::Unreachable | Vacant::Silent => CutKind::Silent,
        })
    }
}
