//! Cuts that block the connections to one listener, as a firewall does for one port.

use super::connection::Connection;
use super::link::{Cut, CutKind};
use crate::engine::packet::Direction;
use kafka::collections::SortedMap;
use kafka::endpoint::Listener;
use kafka::ids::NodeId;

/// The cuts of listeners, by the node that opens connections, the node that accepts them, and its listener.
#[derive(Clone, Default)]
pub struct ListenerCuts(SortedMap<(NodeId, NodeId, Listener), Cut>);

impl ListenerCuts {
    /// Returns whether no listener is blocked.
    #[inline]
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Returns how the connections from `opener` to a listener of `acceptor` are blocked, if they are.
    pub fn get(&self, (opener, acceptor): (NodeId, NodeId), listener: Listener) -> Option<Cut> {
        self.0.get(&(opener, acceptor, listener)).copied()
    }

    /// Returns whether some listener of `acceptor` is blocked for `opener`.
    pub fn any(&self, opener: NodeId, acceptor: NodeId) -> bool {
        self.0.keys().any(|(from, to, _)| (*from, *to) == (opener, acceptor))
    }

    /// Returns what happens to a packet of a connection to `listener`, if that is blocked in its direction.
    pub(super) fn kind(
        &self,
        connection: &Connection,
        listener: Listener,
        direction: Direction,
    ) -> Option<CutKind> {
        let cut = self.get((connection.opener, connection.acceptor), listener)?;
        (direction == Direction::Forward || cut.is_both_ways).then_some(cut.kind)
    }

    pub(super) fn cut(&mut self, (opener, acceptor): (NodeId, NodeId), listener: Listener, cut: Cut) {
        if opener != acceptor {
            self.0.insert((opener, acceptor, listener), cut);
        }
    }

    pub(super) fn heal(&mut self, opener: NodeId, acceptor: NodeId) {
        self.0.retain(|(from, to, _), _| (*from, *to) != (opener, acceptor));
    }

    /// Blocks the same listeners for the new client `node` as for `like`.
    pub(super) fn add_client(&mut self, node: NodeId, like: NodeId) {
        let of_like = self.0.iter().filter(|((opener, ..), _)| *opener == like);
        for (key, cut) in
            Vec::from_iter(of_like.map(|(&(_, to, listener), cut)| ((node, to, listener), *cut)))
        {
            self.0.insert(key, cut);
        }
    }
}
