//! The UDP ports of the containers. The sockets are real. If another container or another process of the machine has
//! the port that a program asks for, the program gets a free one, and the supervisor translates between the two.

use crate::state::ContainerId;
use std::collections::BTreeMap;

#[derive(Default)]
pub struct UdpPorts {
    /// The real port for each port that a container has bound.
    real: BTreeMap<(u16, ContainerId), u16>,
}

impl UdpPorts {
    pub fn on_bound(&mut self, container: ContainerId, port: u16, real: u16) {
        self.real.insert((port, container), real);
    }

    pub fn remove_all(&mut self, container: ContainerId) {
        self.real.retain(|(_, own), _| *own != container);
    }

    /// Returns the real port that a container has got when it has last bound `port`.
    pub fn own(&self, container: ContainerId, port: u16) -> Option<u16> {
        self.real.get(&(port, container)).copied()
    }

    /// Returns the real port to which a datagram for `port` goes: the container's own, or else that of the first
    /// container which has one.
    pub fn destination(&self, from: ContainerId, port: u16) -> Option<u16> {
        let mut of_others = self.real.range((port, ContainerId(0))..=(port, ContainerId(u32::MAX)));
        self.own(from, port).or_else(|| of_others.next().map(|(_, real)| *real))
    }

    pub fn has_translation(&self) -> bool {
        self.real.iter().any(|((port, _), real)| port != real)
    }

    /// Returns the port that the programs see in place of a real one.
    pub fn seen(&self, real: u16) -> u16 {
        self.real.iter().find(|(_, own)| **own == real).map_or(real, |((port, _), _)| *port)
    }
}
