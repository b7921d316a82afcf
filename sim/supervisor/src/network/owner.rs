//! The ports and connections of the supervisor's owner.

use super::{Attempt, ConnectionId, Destination, Link, Reach, Route, State};
use crate::{ContainerId, Event, GroupId, Supervisor};
use std::net::{Ipv4Addr, SocketAddr};

impl Supervisor {
    /// Reserves a port on loopback for the caller.
    pub fn listen(&mut self, address: SocketAddr) {
        self.network.owner_ports.insert(address);
    }

    /// Makes a port of the programs a part of the run, even while nothing listens on it. The connections of relayed
    /// groups to it are refused unless it `accepts` them, and are otherwise reported as [`Event::Relayed`].
    pub fn relay(&mut self, address: SocketAddr, accepts: bool) {
        self.network.relayed_ports.insert(address, accepts);
    }

    /// Also relays the connections of a container to its own ports from now on.
    pub fn relay_own_connections(&mut self) {
        self.network.relays_own = true;
    }

    /// Sets what happens to the new connections of one container, or of all, to a port of [`Supervisor::listen`] or
    /// [`Supervisor::relay`].
    pub fn set_reach(&mut self, from: Option<ContainerId>, address: SocketAddr, reach: Reach) {
        self.network.attempts.set_reach(from, address, reach, self.now);
        if self.network.attempts.next_due() <= self.now {
            self.scheduler.touch();
        }
    }

    /// Returns whether a program waits to repeat a SYN for a port that is open again.
    pub fn awaits_syn(&self) -> bool {
        let attempts = &self.network.attempts;
        attempts.unanswered().iter().any(|waiting| {
            let Attempt { group, destination, .. } = waiting.attempt;
            let reach = self.groups.get(&group).map(|own| attempts.reach(own.container, destination.address));
            reach == Some(Reach::Open) && !waiting.is_abandoned()
        })
    }

    /// Connects the caller to a port of a group, unless nothing accepts the connection there.
    pub fn connect_to(&mut self, group: GroupId, port: u16) -> Option<ConnectionId> {
        let own = self.groups.get(&group)?;
        let local = SocketAddr::from((Ipv4Addr::LOCALHOST, port));
        let route = self.network.ports.connect(own, Destination::on_loopback(local)).ok()?;
        let Route::Listener { inode, end, .. } = route else {
            return None;
        };
        let peer = SocketAddr::from((Ipv4Addr::LOCALHOST, self.network.ports.assign().unwrap_or(0)));
        let connection = self.network.connections.add_to_owner(end, 0);
        if let State::Listening { backlog, .. } = &mut self.network.socket(inode).state {
            backlog.push_back(Link { connection, local, peer });
        }
        self.scheduler.touch();
        Some(connection)
    }

    /// Returns whether a process of a group listens on a port.
    pub fn is_listening(&self, group: GroupId, port: u16) -> bool {
        self.groups.get(&group).is_some_and(|group| self.network.ports.is_listening(group.container, port))
    }

    /// Sends bytes to the program, unless the connection is closed.
    pub fn send<'a>(&mut self, connection: ConnectionId, pieces: impl IntoIterator<Item = &'a [u8]>) {
        self.network.connections.send_from_owner(connection, pieces, self.now);
        self.scheduler.touch();
    }

    /// Ends the stream to the program, which can still send. Nothing may be sent afterwards.
    pub fn finish(&mut self, connection: ConnectionId) {
        self.network.connections.finish_for_owner(connection, self.now);
        self.scheduler.touch();
    }

    /// Returns whether the program has closed a connection for receiving too, and not only for sending.
    pub fn is_closed(&self, connection: ConnectionId) -> bool {
        self.network.connections.has_hung_up(connection)
    }

    /// Sets whether bytes are taken from a connection. Otherwise the program's writes wait once its socket is full.
    pub fn set_reading(&mut self, connection: ConnectionId, is_read: bool) {
        if self.network.connections.set_reading(connection, is_read) {
            self.scheduler.touch();
        }
    }

    /// Closes a connection. The program notices that when its socket has taken all that was sent.
    pub fn close_when_sent(&mut self, connection: ConnectionId) {
        self.network.connections.close_for_owner(connection, self.now);
        self.events.retain(
            |event| !matches!(event, Event::Received(of, _) | Event::Closed(of) if *of == connection),
        );
        self.scheduler.touch();
    }

    /// Closes a connection. What the program's socket has had no room for is lost.
    pub fn close(&mut self, connection: ConnectionId) {
        self.network.connections.discard_unsent(connection);
        self.close_when_sent(connection);
    }
}
