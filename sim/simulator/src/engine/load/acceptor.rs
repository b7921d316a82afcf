//! The listen backlog and the acceptor thread (`Acceptor`, `ConnectionQuotas`), and the closing of idle connections.
//!
//! 1. The operating system completes the TCP handshake while the backlog has room. Otherwise it drops the SYN, and the
//!    client's machine repeats it like any other that gets no answer.
//! 2. The acceptor takes connections from the backlog in order. It waits at `max.connections` and at
//!    `max.connection.creation.rate`, and closes a connection above `max.connections.per.ip`.
//! 3. It assigns the connections to the network threads in turn, and waits if each has 20 connections to set up.
//! 4. If `max.connections` is lowered, the broker closes the connections that have been unused for longest.
//!
//! Left out: a separate inter-broker listener, which Kafka exempts from `max.connections`; the unbounded queue of new
//! connections before 2.2; closing an idle connection whose request is in a purgatory.

use super::call::{Client, Peer};
use super::pool::CONTROL_PLANE;
use super::{Action, BrokerMachine, Timer};
use kafka::broker::ConnectionRate;
use kafka::ids::ConnectionId;
use kafka::node::Channel;
use kafka::note::BrokerNote;
use kafka::time::{Micros, Time};
use std::collections::VecDeque;

/// The number of new connections that may wait for one network thread (`ConnectionQueueSize`, KIP-402).
const NEW_CONNECTIONS: usize = 20;

#[derive(Clone, Debug)]
pub(super) struct Acceptor {
    backlog: VecDeque<ConnectionId>,
    /// The number of data plane connections that are assigned to a network thread.
    pub open: u64,
    /// The number of times that the acceptor has moved on to the next network thread.
    turns: usize,
    rate: ConnectionRate,
    /// The last connection that was counted in `rate`, and the time until which the acceptor delays it.
    counted: Option<(ConnectionId, Time)>,
    pub dropped: u64,
    /// The time of the next check for idle connections (`Timer::IdleCheck`), if one is scheduled.
    idle_check: Option<Time>,
}

impl Acceptor {
    pub fn new(rate: ConnectionRate) -> Acceptor {
        Acceptor {
            backlog: VecDeque::new(),
            open: 0,
            turns: 0,
            rate,
            counted: None,
            dropped: 0,
            idle_check: None,
        }
    }

    /// Returns the acceptor of the broker's next process.
    pub fn restarted(&self) -> Acceptor {
        Acceptor::new(self.rate.restarted())
    }

    /// Returns the time from which `max.connection.creation.rate` allows the first connection of the backlog. Counts
    /// the connection on the first call for it.
    fn allowed_at(&mut self, id: ConnectionId, limit: u32, now: Time) -> Time {
        self.counted.take_if(|(counted, _)| *counted != id);
        self.counted.get_or_insert_with(|| (id, now + self.rate.record(limit, now))).1
    }
}

impl BrokerMachine {
    /// Returns whether the listen backlog has room for a connection attempt.
    pub fn admits(&mut self, channel: Channel, now: Time) -> bool {
        // Linux holds one connection more than the configured backlog.
        let has_room = self.acceptor.backlog.len() <= self.config.listen_backlog as usize;
        if has_room || !self.serves(channel) || self.is_control_plane(channel) {
            return true;
        }
        self.now = now;
        self.acceptor.dropped += 1;
        if self.is_news("backlog", 1) {
            self.report(BrokerNote::BacklogFull { size: self.config.listen_backlog });
        }
        false
    }

    /// Adds a connection whose TCP handshake is complete to the backlog.
    pub fn on_connected(&mut self, id: ConnectionId, client: Client, now: Time) {
        if self.add_peer(id, client, now) {
            self.acceptor.backlog.push_back(id);
            self.accept();
        }
    }

    /// Starts to track a connection that was already open when the scenario set the broker's hardware limits.
    pub fn adopt(&mut self, id: ConnectionId, client: Client, now: Time) {
        if self.add_peer(id, client, now) {
            let processor = self.next_processor();
            self.assign(id, processor);
        }
    }

    /// Starts to track a connection. Returns whether the connection still needs a network thread of the data plane.
    fn add_peer(&mut self, id: ConnectionId, client: Client, now: Time) -> bool {
        self.now = now;
        if !self.serves(client.channel) {
            return false;
        }
        let processor = self.is_control_plane(client.channel).then_some(CONTROL_PLANE);
        let unread = VecDeque::new();
        self.peers
            .insert(id, Peer { client, processor, unread, call: None, muted_until: now, last_used: now });
        self.schedule_idle_check(now);
        processor.is_none()
    }

    /// Returns whether the broker's socket server accepts this kind of connection. A KRaft controller in the same
    /// process has its own socket server.
    pub(super) fn serves(&self, channel: Channel) -> bool {
        let is_for_controller = matches!(
            channel,
            Channel::Raft | Channel::Heartbeat | Channel::Forwarding | Channel::ToController
        );
        !(self.is_kraft && is_for_controller)
    }

    fn is_control_plane(&self, channel: Channel) -> bool {
        self.config.control_plane_listener.is_some()
            && matches!(channel, Channel::Controller | Channel::ToController)
    }

    /// Accepts connections from the backlog until it is empty or the acceptor must wait.
    pub(super) fn accept(&mut self) {
        self.close_excess_connections();
        while let Some(&id) = self.acceptor.backlog.front() {
            let allowed_at = self.acceptor.allowed_at(id, self.config.max_connection_creation_rate, self.now);
            if self
                .config
                .max_connections
                .checked_sub(1)
                .is_none_or(|others| self.has_more_connections_than(others))
            {
                return self.report_limit("max.connections");
            }
            if allowed_at > self.now {
                self.timers.insert((allowed_at, Timer::Accept));
                return self.report_limit("max.connection.creation.rate");
            }
            if self.exceeds_limit_per_ip(id) {
                self.close(id, "max.connections.per.ip");
                continue;
            }
            let Some(processor) = self.processor_with_room() else { return };
            self.acceptor.backlog.pop_front();
            self.assign(id, processor);
            if self.reports.details.connections {
                let (client, connections) = (self.peers[&id].client.node, self.connections_of(processor));
                self.report(BrokerNote::ConnectionAccepted { client, thread: processor - 1, connections });
            }
            self.set_up(id, processor);
        }
    }

    /// Returns the connections that count towards `max.connections`. Those of the operator do not: the simulated one
    /// keeps them open, whereas each of Kafka's tools ends after its work.
    fn limited_connections(&self) -> impl Iterator<Item = (&ConnectionId, &Peer)> {
        let is_accepted = |peer: &Peer| peer.processor.is_some_and(|processor| processor != CONTROL_PLANE);
        self.peers.iter().filter(move |(_, peer)| is_accepted(peer) && !peer.client.is_tool)
    }

    fn has_more_connections_than(&self, limit: u32) -> bool {
        self.acceptor.open > u64::from(limit) && self.limited_connections().count() > limit as usize
    }

    fn close_excess_connections(&mut self) {
        while self.has_more_connections_than(self.config.max_connections) {
            let oldest = self.limited_connections().min_by_key(|(_, peer)| peer.last_used);
            let (&id, _) = oldest.expect("there are more connections than the limit");
            self.close(id, "max.connections");
        }
    }

    /// Returns the number of connections that a network thread serves.
    pub(super) fn connections_of(&self, processor: usize) -> usize {
        self.peers.values().filter(|peer| peer.processor == Some(processor)).count()
    }

    fn report_limit(&mut self, setting: &'static str) {
        if self.is_news(setting, 1) {
            self.report(BrokerNote::AcceptorWaits { setting });
        }
    }

    /// Returns whether accepting a connection would exceed `max.connections.per.ip`. Each node has its own address.
    fn exceeds_limit_per_ip(&self, id: ConnectionId) -> bool {
        let limit = self.config.max_connections_per_ip as usize;
        let node = self.peers[&id].client.node;
        let from_node = |peer: &&Peer| peer.client.node == node && peer.processor.is_some();
        self.peers.len() > limit && self.peers.values().filter(from_node).count() >= limit
    }

    fn next_processor(&mut self) -> usize {
        self.acceptor.turns += 1;
        1 + (self.acceptor.turns - 1) % self.config.network_threads as usize
    }

    fn processor_with_room(&mut self) -> Option<usize> {
        for _ in self.processors.data_plane() {
            let processor = self.next_processor();
            if self.processors[processor].new_connections < NEW_CONNECTIONS {
                return Some(processor);
            }
        }
        None
    }

    fn assign(&mut self, id: ConnectionId, processor: usize) {
        self.acceptor.open += 1;
        self.peers.get_mut(&id).expect("an accepted connection is tracked").processor = Some(processor);
    }

    /// Closes a connection from the broker's side, because of the given setting.
    pub(super) fn close(&mut self, id: ConnectionId, setting: &'static str) {
        self.report(BrokerNote::ConnectionClosed { client: self.peers[&id].client.node, setting });
        self.remove_peer(id);
        self.actions.push_back(Action::Close(id));
    }

    /// Stops tracking a connection that either side has closed, and accepts another one in its place.
    pub(super) fn forget(&mut self, id: ConnectionId) {
        self.remove_peer(id);
        self.accept();
    }

    fn remove_peer(&mut self, id: ConnectionId) {
        match self.peers.remove(&id).map(|peer| peer.processor) {
            None | Some(Some(CONTROL_PLANE)) => {}
            Some(None) => self.acceptor.backlog.retain(|waiting| *waiting != id),
            Some(Some(_)) => self.acceptor.open -= 1,
        }
    }

    /// Sets the timer for `connections.max.idle.ms`, for a connection that was last used at `last_used`.
    pub(super) fn schedule_idle_check(&mut self, last_used: Time) {
        if let (None, Some(limit)) = (self.acceptor.idle_check, self.config.connections_max_idle) {
            // Kafka closes a connection that has been idle for longer than the limit.
            let at = last_used + limit + Micros(1);
            self.acceptor.idle_check = Some(at);
            self.timers.insert((at, Timer::IdleCheck));
        }
    }

    pub(super) fn close_idle_connections(&mut self) {
        self.acceptor.idle_check = None;
        let Some(limit) = self.config.connections_max_idle else { return };
        let is_unused =
            |peer: &Peer| peer.processor.is_some() && peer.call.is_none() && peer.unread.is_empty();
        let unused = self.peers.iter().filter(|(_, peer)| is_unused(peer));
        let (expired, recent): (Vec<_>, Vec<_>) = unused
            .map(|(id, peer)| (*id, peer.last_used))
            .partition(|(_, used)| self.now.since(*used) > limit);
        expired.into_iter().for_each(|(id, _)| self.close(id, "connections.max.idle.ms"));
        if let Some(oldest) = recent.into_iter().map(|(_, used)| used).min() {
            self.schedule_idle_check(oldest);
        }
        self.accept();
    }
}
