//! The simulated network: TCP connections over links. A link has a latency and a bandwidth, and can be cut.
//!
//! A node connects to an address, which it has from [`dns`] or from its metadata. [`addresses`] knows who answers
//! there, and [`reach`] says why a node does not reach the one that it wants.
//!
//! How a message travels:
//!
//! 1. The message is sent when the sending process finishes handling its current event (`Network::transmit`).
//! 2. An injected fault may delay, hold or drop the message. Dropping a message breaks its connection.
//! 3. If the link is cut or loses the message, it waits for its retransmission (`blocked`). It also waits behind a
//!    blocked packet that travels in the same direction on its connection.
//! 4. The message waits for the link's bandwidth, then travels for the latency plus a jitter. The jitter is
//!    pseudo-random, and depends on the link and the send time. As in TCP, a message never overtakes an earlier packet
//!    on the same connection.
//! 5. The message reaches the receiving machine (`Network::arrive`). If the connection is closed there, the machine
//!    replies with RST. A machine without power does not reply, and the packet is retransmitted.
//! 6. The server process gets one request at a time from each connection. Kafka mutes the connection until it has sent
//!    the response.
//!
//! A connection ends when either side closes it or its process ends. A killed process (`kill`) sends FIN after
//! everything already sent. A machine that loses power (`power_off`) sends nothing. The other side then stays half-open
//! until it times out or sends to the restarted machine.
//!
//! The client process is notified of a lost connection with `Work::Lost`.
//! Requests that were already sent still arrive and are handled. Their responses are discarded.
//!
//! Not simulated: TCP windows, and keep-alive, whose first probe comes after two hours.

pub mod addresses;
pub mod blocked;
pub mod connection;
pub mod dns;
pub mod ends;
pub(crate) mod idle;
pub mod link;
pub mod listener_cuts;
pub mod reach;
pub mod retransmission;
mod routes;
pub mod rules;
mod speed_changes;

use super::schedule::entropy::{Domain, up_to};
use super::schedule::scheduler::{Pending, Scheduler};
use crate::base::facts::MessageRuleId;
use crate::base::spec::WorldSpec;
use crate::base::tracing_log;
use crate::engine::packet::{Direction, Packet};
use addresses::Addresses;
use connection::{Connection, Connections, Flow, Parked};
use kafka::collections::{SortedMap, SortedSet};
use kafka::endpoint::{Address, Listener};
use kafka::ids::{ConnectionId, NodeId};
use kafka::node::Channel;
use kafka::time::{Micros, Time};
use link::{Cut, Links};
use listener_cuts::ListenerCuts;
use rules::{MessageRules, Verdict};

pub(crate) use ends::Arrival;
pub use ends::{Loss, Replied};
pub use retransmission::SYSTEM_CONNECT_TIMEOUT;

/// The simulated network: its links, its connections, and the injected faults that hold, delay or drop messages.
#[derive(Clone)]
pub struct Network {
    /// The links between all machines.
    pub links: Links,
    /// The listeners that are blocked for some nodes.
    pub listener_cuts: ListenerCuts,
    /// The addresses of all machines, and their names.
    pub addresses: Addresses,
    /// The address at which each process last tried a listener of a node, once addresses or names have changed.
    last_attempts: SortedMap<(NodeId, NodeId, Listener), Option<Address>>,
    /// The injected faults that hold, delay or drop matching messages.
    pub rules: MessageRules,
    pub(crate) idle: idle::IdleTimeouts,
    /// All connections, including half-open ones.
    pub connections: Connections,
    /// For each node, the outgoing connections that are open or being opened. An entry holds the destination node, the
    /// purpose of the connection (its channel), and the connection id.
    channels: Vec<Vec<(NodeId, Channel, ConnectionId)>>,
}

impl Network {
    /// Creates the network of a cluster.
    pub fn new(spec: &WorldSpec) -> Network {
        let nodes = spec.nodes.len();
        Network {
            links: Links::new(nodes, &spec.network),
            listener_cuts: ListenerCuts::default(),
            addresses: Addresses::new(spec),
            last_attempts: SortedMap::new(),
            rules: MessageRules::default(),
            idle: idle::IdleTimeouts::default(),
            connections: Connections::default(),
            channels: vec![Vec::new(); nodes],
        }
    }

    /// Adds the new client `node`, whose links are copies of the links of `like`.
    pub(crate) fn add_node(&mut self, node: NodeId, like: NodeId) {
        self.channels.push(Vec::new());
        self.links.add_node(node, like);
        self.listener_cuts.add_client(node, like);
        self.addresses.add_client();
    }

    /// Returns the number of connections, including half-open ones.
    pub fn connection_count(&self) -> usize {
        self.connections.count()
    }

    /// Sends a packet on a connection. `at` is the time at which the sender hands it to the network.
    #[inline]
    pub(crate) fn transmit(
        &mut self,
        scheduler: &mut Scheduler,
        id: ConnectionId,
        direction: Direction,
        packet: Packet,
        at: Time,
        verdict: Verdict,
    ) {
        if verdict == Verdict::Lose {
            return self.lose(scheduler, id, at);
        }
        let Some(connection) = self.connections.get(id) else { return };
        let (from, to) = connection.ends(direction);
        let dropped =
            if self.idle.timeouts.is_empty() { None } else { self.idle.has_dropped(connection, at) };
        // A link that sends resets also lets the other end learn of a close.
        if dropped == Some(true) && !matches!(packet, Packet::Close) {
            self.links.sends(from, to);
            return self.lose(scheduler, id, at);
        }
        let is_recovering = connection.lanes.iter().any(|lane| lane.flow != Flow::Open);
        let lane = connection.lane(direction);
        if lane.finished {
            return;
        }
        self.links.sends(from, to);
        lane.finished = matches!(packet, Packet::Close | Packet::Refused);
        let cause = scheduler.cause;
        let (held_by, late) = match verdict {
            Verdict::Hold(rule) => (Some(rule), Micros::ZERO),
            Verdict::Late(late) => (None, late),
            Verdict::Send | Verdict::Lose => (None, Micros::ZERO),
        };
        let parked = Parked { packet, held_by, late, cause };
        let is_blocked = held_by.is_some() || !lane.backlog.is_empty() || is_recovering;
        let may_be_cut = lane.dead_end.is_some() || !self.listener_cuts.is_empty();
        if is_blocked || may_be_cut || dropped == Some(false) || self.links.is_impaired(from, to) {
            tracing::trace!(target: "trial::net", connection = id.0, ?direction, ?verdict, packet = ?parked.packet, "waits");
            lane.backlog.push_back(parked);
            self.flush(scheduler, id, direction, at);
        } else {
            dispatch(&mut self.links, scheduler, connection, direction, parked, at);
        }
    }

    /// Restores a network link that was cut, with all listeners. A proxy passes on what it has held, and TCP waits for
    /// its timers.
    pub(crate) fn heal(&mut self, scheduler: &mut Scheduler, one: NodeId, other: NodeId, at: Time) {
        self.links.heal(one, other);
        self.listener_cuts.heal(one, other);
        self.empty_proxies(scheduler, one, other, at);
    }

    /// Cuts one direction of a link, or both.
    pub(crate) fn cut(
        &mut self,
        scheduler: &mut Scheduler,
        (from, to): (NodeId, NodeId),
        cut: Cut,
        at: Time,
    ) {
        self.links.cut(from, to, cut);
        self.empty_proxies(scheduler, from, to, at);
    }

    /// Blocks the connections that `opener` opens to one listener of `acceptor`.
    pub(crate) fn cut_listener(
        &mut self,
        scheduler: &mut Scheduler,
        (opener, acceptor): (NodeId, NodeId),
        listener: Listener,
        cut: Cut,
        at: Time,
    ) {
        self.listener_cuts.cut((opener, acceptor), listener, cut);
        self.empty_proxies(scheduler, opener, acceptor, at);
    }

    /// Sends the packets between two nodes that wait without a timer, unless a proxy still holds them.
    fn empty_proxies(&mut self, scheduler: &mut Scheduler, one: NodeId, other: NodeId, at: Time) {
        for direction in [Direction::Forward, Direction::Backward] {
            let waits = |connection: &Connection| {
                let lane = &connection.lanes[direction as usize];
                let is_between = [(one, other), (other, one)].contains(&connection.ends(direction));
                is_between && lane.flow == Flow::Open && !lane.backlog.is_empty()
            };
            for id in self.connections.ids(waits) {
                self.route(id, at);
                self.flush(scheduler, id, direction, at);
            }
        }
    }

    /// Returns the sender and the receiver of each packet that an injected fault holds back.
    pub(crate) fn links_with_held_packets(&self) -> SortedSet<(NodeId, NodeId)> {
        let mut links = SortedSet::new();
        for connection in self.connections.all() {
            for direction in [Direction::Forward, Direction::Backward] {
                if connection.lanes[direction as usize].backlog.iter().any(|parked| parked.held_by.is_some())
                {
                    links.insert(connection.ends(direction));
                }
            }
        }
        links
    }

    /// Removes an injected message fault and sends the messages that it held, calling `released` for each.
    pub(crate) fn release(
        &mut self,
        scheduler: &mut Scheduler,
        rule: MessageRuleId,
        at: Time,
        released: &mut dyn FnMut(&Connection, Direction, &Packet),
    ) {
        self.rules.remove(rule);
        for direction in [Direction::Forward, Direction::Backward] {
            let holds = |connection: &Connection| {
                connection.lanes[direction as usize].backlog.iter().any(|parked| parked.held_by == Some(rule))
            };
            for id in self.connections.ids(holds) {
                let connection = self
                    .connections
                    .get(id)
                    .expect("the connection id was just read from the connection table");
                let lane = direction as usize;
                for index in 0..connection.lanes[lane].backlog.len() {
                    if connection.lanes[lane].backlog[index].held_by == Some(rule) {
                        connection.lanes[lane].backlog[index].held_by = None;
                        released(connection, direction, &connection.lanes[lane].backlog[index].packet);
                    }
                }
                self.flush(scheduler, id, direction, at);
            }
        }
    }
}

/// Computes a packet's arrival time and schedules its arrival.
#[inline]
fn dispatch(
    links: &mut Links,
    scheduler: &mut Scheduler,
    connection: &mut Connection,
    direction: Direction,
    parked: Parked,
    at: Time,
) {
    let (from, to) = connection.ends(direction);
    let id = connection.id;
    let lane = connection.lane(direction);
    let Parked { packet, late, cause, .. } = parked;
    let leaves = links.leave((from, to), id, at, || packet.wire_size());
    let (latency, jitter) = links.latency(from, to);
    let more = if scheduler.calm || jitter == Micros::ZERO {
        Micros::ZERO
    } else {
        Micros(up_to(scheduler.entropy.at(Domain::Latency, from, to, at), jitter.0))
    };
    let arrival = (leaves + latency + more + late).max(lane.last_arrival);
    let mut tie = scheduler.tie(from, to, at, u64::from(id.0));
    if arrival == lane.last_arrival {
        tie = tie.max(lane.last_tie);
    }
    (lane.last_arrival, lane.last_tie) = (arrival, tie);
    if tracing_log::is_on() {
        tracing::trace!(target: "trial::net", connection = id.0, from = from.0, to = to.0, ?arrival, ?packet, "sent");
    }
    let key = scheduler.key(arrival, tie);
    if leaves > at {
        links.keep_unsent((from, to), key, leaves, at);
    }
    scheduler.queue.push(key, (cause, Pending::Packet { connection: id, direction, packet }));
}
