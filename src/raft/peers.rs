//! Whom a member of the quorum has asked something, and whom it may ask next (`RequestManager`).

use crate::ids::{CallId, NodeId};
use crate::time::Time;

/// What is known of a connection to somebody (`RequestManager.ConnectionState`).
#[derive(Copy, Clone, Default, Debug)]
pub(super) struct Peer {
    /// The request that is not answered.
    pub in_flight: Option<CallId>,
    /// Whether it was asked in another role, so that its answer is of no interest.
    pub is_forgotten: bool,
    /// Nothing is asked before.
    pub backs_off_until: Time,
}

/// All that were ever asked. They are few, and looked at after every step.
#[derive(Clone, Default, Debug)]
pub(super) struct Peers(Vec<(NodeId, Peer)>);

impl Peers {
    pub fn get(&self, node: NodeId) -> Option<&Peer> {
        self.0.iter().find(|(known, _)| *known == node).map(|(_, peer)| peer)
    }

    /// The same, known from now on.
    pub fn entry(&mut self, node: NodeId) -> &mut Peer {
        let place = self.0.iter().position(|(known, _)| *known == node).unwrap_or_else(|| {
            self.0.push((node, Peer::default()));
            self.0.len() - 1
        });
        &mut self.0[place].1
    }

    /// Who has yet to answer this call.
    pub fn asked_by(&mut self, call: CallId) -> Option<&mut (NodeId, Peer)> {
        self.0.iter_mut().find(|(_, peer)| peer.in_flight == Some(call))
    }

    pub fn values(&self) -> impl Iterator<Item = &Peer> {
        self.0.iter().map(|(_, peer)| peer)
    }

    /// What was asked in another role is of no interest (`resetConnections`).
    pub fn forget_requests(&mut self) {
        for (_, peer) in &mut self.0 {
            (peer.backs_off_until, peer.is_forgotten) = (Time::ZERO, true);
        }
    }
}
