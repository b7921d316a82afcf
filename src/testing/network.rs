//! A minimal network with a latency of one millisecond, for unit tests with several nodes. Per-node clocks, fault
//! injection and a printed account of the run are only available in the simulator.

use super::TestEnv;
use crate::collections::{SortedMap, SortedSet};
use crate::era::Era;
use crate::ids::{CallId, ConnectionId, NodeId};
use crate::messages::{Request, Response};
use crate::node::{Channel, ChannelEvent, Disconnected, Effect, ExitReason, Input, Node, ReplyTo};
use crate::note::Note;
use crate::time::{Micros, Time, Timestamp};

const MS: Micros = Micros::from_millis(1);
/// The connection id of requests that a test sends directly to a node. Connections between nodes have lower ids.
const CLIENT: ConnectionId = ConnectionId(1_000_000);

enum Event {
    /// An input for a node. It is dropped if the node has been killed or restarted since it was queued.
    Input { node: usize, incarnation: u32, from: Option<usize>, input: Box<Input> },
    /// A request from one test node reaches another test node over the given connection.
    Request { connection: usize, ordinal: u32, version: i16, request: Request },
}

struct Connection {
    from: usize,
    to: usize,
    channel: Channel,
    open: bool,
    /// The requests on this connection that have no response yet. Each is a pair: the request's position in the order
    /// of sending, and the id that its sender gave it.
    outstanding: Vec<(u32, CallId)>,
    sent: u32,
}

/// A set of test nodes, and the messages in flight between them.
pub(crate) struct Network<N> {
    pub era: Era,
    /// The process of each node, or `None` if the node is not running.
    pub nodes: Vec<Option<N>>,
    pub envs: Vec<TestEnv>,
    pub now: Time,
    /// The nodes that are cut off from the network. All messages to and from them are silently dropped.
    pub cut: SortedSet<usize>,
    pub exits: Vec<(usize, ExitReason)>,
    pub notes: Vec<(usize, Note)>,
    /// The responses to the requests that the test itself sent.
    pub replies: Vec<Response>,
    incarnations: Vec<u32>,
    queue: SortedMap<(Time, u64), Event>,
    count: u64,
    connections: Vec<Connection>,
}

impl<N: Node> Network<N> {
    /// Creates a test network. `places` is its number of nodes, none of which is running yet.
    pub fn new(era: Era, places: usize) -> Network<N> {
        Network {
            era,
            nodes: (0..places).map(|_| None).collect(),
            envs: (0..places).map(|_| TestEnv::new()).collect(),
            now: Time::ZERO,
            cut: SortedSet::new(),
            exits: Vec::new(),
            notes: Vec::new(),
            replies: Vec::new(),
            incarnations: vec![0; places],
            queue: SortedMap::new(),
            count: 0,
            connections: Vec::new(),
        }
    }

    /// Starts a process on a node, with the disk that the node's previous process left.
    pub fn start(&mut self, node: usize, process: N) {
        self.nodes[node] = Some(process);
        self.incarnations[node] += 1;
        self.step(node, Input::Start);
    }

    fn push(&mut self, after: Micros, event: Event) {
        self.count += 1;
        self.queue.insert((self.now + after, self.count), event);
    }

    fn schedule_input(&mut self, node: usize, from: Option<usize>, after: Micros, input: Input) {
        self.push(
            after,
            Event::Input { node, incarnation: self.incarnations[node], from, input: Box::new(input) },
        );
    }

    /// Makes a node handle this input, at the current time.
    pub fn step(&mut self, node: usize, input: Input) {
        let Some(process) = &mut self.nodes[node] else { return };
        self.envs[node].now = self.now;
        self.envs[node].wall = Timestamp(1_000_000 + self.now.millis() as i64);
        let effects = self.envs[node].step(process, input);
        for effect in effects {
            self.perform(node, effect);
            if self.nodes[node].is_none() {
                break;
            }
        }
    }

    fn find(&self, from: usize, to: NodeId, channel: Channel) -> Option<usize> {
        let to = usize::from(to.0);
        let matches_channel =
            |it: &Connection| it.open && (it.from, it.to, it.channel) == (from, to, channel);
        self.connections.iter().position(matches_channel)
    }

    fn perform(&mut self, node: usize, effect: Effect) {
        match effect {
            Effect::Connect { to, channel, .. } => {
                assert_eq!(self.find(node, to, channel), None, "opened twice: {node} to {to} {channel:?}");
                let target = usize::from(to.0);
                let is_cut = self.cut.contains(&node) || self.cut.contains(&target);
                let open = self.nodes[target].is_some() && !is_cut;
                let peer = self.era.clone();
                let event = if open {
                    ChannelEvent::Connected { peer, transaction_version: 0, answered_by: to }
                } else {
                    ChannelEvent::Failed
                };
                if open {
                    let (outstanding, sent) = (Vec::new(), 0);
                    let it = Connection { from: node, to: target, channel, open, outstanding, sent };
                    self.connections.push(it);
                }
                self.schedule_input(node, None, Micros(2 * MS.0), Input::Channel { to, channel, event });
            }
            Effect::Disconnect { to, channel } => {
                if let Some(connection) = self.find(node, to, channel) {
                    self.close(connection, false);
                }
            }
            Effect::Send { to, channel, call, version, request, expects_answer } => {
                assert!(expects_answer);
                let Some(connection) = self.find(node, to, channel) else {
                    self.schedule_input(
                        node,
                        None,
                        Micros::ZERO,
                        Input::Answer { call, answer: Err(Disconnected) },
                    );
                    return;
                };
                let it = &mut self.connections[connection];
                it.sent += 1;
                it.outstanding.push((it.sent, call));
                let ordinal = it.sent;
                self.push(MS, Event::Request { connection, ordinal, version, request });
            }
            Effect::Reply { to, response } if to.connection >= CLIENT => self.replies.push(response),
            Effect::Reply { to, response } => {
                let it = &mut self.connections[to.connection.0 as usize];
                let waiting = it.outstanding.iter().position(|(ordinal, _)| *ordinal == to.ordinal);
                if let Some(index) = waiting.filter(|_| it.open) {
                    let (call, from) = (it.outstanding[index].1, it.from);
                    if !self.cut.contains(&node) && !self.cut.contains(&from) {
                        self.connections[to.connection.0 as usize].outstanding.remove(index);
                    }
                    self.schedule_input(from, Some(node), MS, Input::Answer { call, answer: Ok(response) });
                }
            }
            Effect::Push { connection, event } => {
                let Some(it) = self.connections.get(connection.0 as usize).filter(|it| it.open) else {
                    return;
                };
                let (from, channel) = (it.from, it.channel);
                self.schedule_input(
                    from,
                    Some(node),
                    MS,
                    Input::Pushed { from: NodeId(node as u16), channel, event },
                );
            }
            Effect::HangUp { connection } => {
                if connection < CLIENT {
                    self.close(connection.0 as usize, true);
                }
            }
            Effect::Note(note) => self.notes.push((node, *note)),
            Effect::Exit(reason) => {
                self.exits.push((node, reason));
                self.kill(node);
            }
            Effect::Deliver(_) => {
                panic!("a node in a test network must be a server, which pushes no deliveries")
            }
        }
    }

    /// Closes a connection between two test nodes. If `by_peer` is true, the server side closed the connection, and the
    /// client side is notified.
    fn close(&mut self, connection: usize, by_peer: bool) {
        let it = &mut self.connections[connection];
        if !std::mem::replace(&mut it.open, false) {
            return;
        }
        let (from, to, channel) = (it.from, it.to, it.channel);
        for (_, call) in std::mem::take(&mut it.outstanding) {
            self.schedule_input(from, None, MS, Input::Answer { call, answer: Err(Disconnected) });
        }
        if by_peer {
            let event = ChannelEvent::Disconnected;
            self.schedule_input(from, None, MS, Input::Channel { to: NodeId(to as u16), channel, event });
        } else {
            let connection = ConnectionId(connection as u32);
            self.schedule_input(to, None, MS, Input::PeerGone { connection });
        }
    }

    /// Kills a node's process, like SIGKILL, and closes its connections.
    pub fn kill(&mut self, node: usize) {
        self.nodes[node] = None;
        self.incarnations[node] += 1;
        for connection in 0..self.connections.len() {
            let (from, to) = (self.connections[connection].from, self.connections[connection].to);
            if from == node || to == node {
                self.close(connection, to == node);
            }
        }
    }

    /// Runs the network for `millis` milliseconds of simulated time.
    pub fn run(&mut self, millis: i64) {
        let until = self.now + Micros::from_millis(millis);
        let mut wakes = (self.now, 0);
        loop {
            let next = self.queue.first_key_value().map(|((at, _), _)| *at);
            let deadline = |node: usize| Some((self.nodes[node].as_ref()?.deadline()?, node));
            let waking = (0..self.nodes.len()).filter_map(deadline).min();
            match (next, waking) {
                (Some(at), _) if at <= until && waking.is_none_or(|(wake, _)| at <= wake) => {
                    self.now = self.now.max(at);
                    let (_, event) = self.queue.pop_first().expect("just seen");
                    self.deliver(event);
                }
                (_, Some((wake, node))) if wake <= until => {
                    self.now = self.now.max(wake);
                    wakes = if wakes.0 == self.now { (wakes.0, wakes.1 + 1) } else { (self.now, 0) };
                    assert!(wakes.1 < 1_000, "node {node} is in a busy loop of wake-ups at {:?}", self.now);
                    self.step(node, Input::Wake);
                }
                _ => break,
            }
        }
        self.now = until;
    }

    fn deliver(&mut self, event: Event) {
        let is_cut = |one: usize, other: usize| self.cut.contains(&one) || self.cut.contains(&other);
        match event {
            Event::Input { node, incarnation, from, input } => {
                let is_lost = from.is_some_and(|from| is_cut(from, node));
                if self.incarnations[node] == incarnation && !is_lost {
                    self.step(node, *input);
                }
            }
            Event::Request { connection, ordinal, version, request } => {
                let it = &self.connections[connection];
                let (from, to) = (NodeId(it.from as u16), it.to);
                if it.open && !is_cut(it.from, to) {
                    let reply_to = ReplyTo { connection: ConnectionId(connection as u32), ordinal };
                    self.step(to, Input::Request { reply_to, from, version, request });
                }
            }
        }
    }

    /// Sends a request to a node from a client that the test simulates.
    pub fn ask(&mut self, node: usize, version: i16, request: Request) {
        let reply_to = ReplyTo { connection: CLIENT, ordinal: 0 };
        self.step(node, Input::Request { reply_to, from: NodeId(99), version, request });
    }
}
