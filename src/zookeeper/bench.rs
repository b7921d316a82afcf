//! A test harness: ZooKeeper, client nodes with sessions, and a network without delay in which tests inject faults.

use super::ZooKeeper;
use crate::collections::{SortedMap, SortedSet};
use crate::command::NodeCommand;
use crate::era::{Era, RELEASES};
use crate::ids::{CallId, ConnectionId, NodeId};
use crate::messages::zookeeper::{ZooKeeperAnswer, ZooKeeperRequest};
use crate::messages::{Request, Response};
use crate::node::{Channel, ChannelEvent, Delivery, Disconnected, Effect, Input, Node, ReplyTo};
use crate::note::{Note, ZooKeeperNote};
use crate::testing::TestEnv;
use crate::time::{Micros, Time};
use std::collections::VecDeque;

/// A message in transit.
#[allow(clippy::large_enum_variant, reason = "a test has only a few messages in transit")]
enum Message {
    ToServer { client: usize, connection: ConnectionId, ordinal: u32, request: ZooKeeperRequest },
    ToClient { client: usize, input: Input },
}

/// A client's connection to ZooKeeper in the test harness. It tracks the requests that have no response yet, in order,
/// and counts the requests that were sent.
#[derive(Default)]
struct Connection {
    client: usize,
    open: bool,
    outstanding: VecDeque<CallId>,
    sent: u32,
}

/// A test harness with a ZooKeeper server and its client nodes. The client at index `i` has `NodeId(i + 1)`.
pub(crate) struct Bench<N> {
    pub zookeeper: ZooKeeper,
    pub nodes: Vec<N>,
    pub notes: Vec<ZooKeeperNote>,
    /// The results that the client nodes have reported to their applications, each with the node's index.
    pub deliveries: Vec<(usize, Delivery)>,
    /// The isolated nodes: they can neither send, receive nor connect.
    pub cut: SortedSet<usize>,
    /// The client nodes that get no responses from ZooKeeper. Their requests still reach ZooKeeper.
    pub deaf: SortedSet<usize>,
    /// An injected fault, as (node index, count). The node receives `count` more responses from ZooKeeper, and all
    /// later responses to that node are lost.
    pub answers_left: Option<(usize, u32)>,
    server: TestEnv,
    clients: Vec<TestEnv>,
    connections: SortedMap<ConnectionId, Connection>,
    queue: VecDeque<Message>,
}

impl<N: Node> Bench<N> {
    /// Creates the test harness, starts all nodes at time 0, and delivers the messages that they send.
    pub fn new(nodes: Vec<N>) -> Bench<N> {
        let mut bench = Bench {
            zookeeper: ZooKeeper::new(),
            clients: nodes.iter().map(|_| TestEnv::new()).collect(),
            nodes,
            notes: Vec::new(),
            deliveries: Vec::new(),
            cut: SortedSet::new(),
            deaf: SortedSet::new(),
            answers_left: None,
            server: TestEnv::new(),
            connections: SortedMap::new(),
            queue: VecDeque::new(),
        };
        for client in 0..bench.nodes.len() {
            bench.step_client(client, Input::Start);
        }
        bench.run_until_idle();
        bench
    }

    pub fn now(&self) -> Time {
        self.server.now
    }

    /// Passes an application command to a test node, and delivers all resulting messages.
    pub fn command(&mut self, client: usize, command: NodeCommand) {
        self.step_client(client, command.into());
        self.run_until_idle();
    }

    /// Calls the closure `act` on a client node, and delivers all resulting messages.
    pub fn with<T>(&mut self, client: usize, act: impl FnOnce(&mut N, &mut TestEnv) -> T) -> T {
        let result = act(&mut self.nodes[client], &mut self.clients[client]);
        let effects = std::mem::take(&mut self.clients[client].effects);
        self.carry_out(client, effects);
        self.run_until_idle();
        result
    }

    /// Expires a test node's ZooKeeper sessions.
    pub fn expire(&mut self, client: usize) {
        self.step_server(NodeCommand::ExpireSession(NodeId(client as u16 + 1)).into());
        self.run_until_idle();
    }

    /// Breaks a test node's connection to ZooKeeper.
    pub fn reset(&mut self, client: usize) {
        let open: Vec<ConnectionId> = self
            .connections
            .iter()
            .filter(|(_, it)| it.open && it.client == client)
            .map(|(id, _)| *id)
            .collect();
        for connection in open {
            self.break_connection(connection, true);
        }
        self.run_until_idle();
    }

    /// Advances the time by `span`, and wakes each node at its deadlines.
    pub fn advance(&mut self, span: Micros) {
        let until = self.now() + span;
        loop {
            let deadlines = self.nodes.iter().map(Node::deadline).chain([self.zookeeper.deadline()]);
            let next = deadlines.flatten().min().filter(|at| *at <= until);
            let now = next.unwrap_or(until).max(self.now());
            self.server.now = now;
            for client in &mut self.clients {
                client.now = now;
            }
            if next.is_none() {
                break;
            }
            if self.zookeeper.deadline().is_some_and(|at| at <= now) {
                self.step_server(Input::Wake);
            }
            for client in 0..self.nodes.len() {
                if self.nodes[client].deadline().is_some_and(|at| at <= now) {
                    self.step_client(client, Input::Wake);
                }
            }
            self.run_until_idle();
        }
    }

    /// Sends one request directly to the ZooKeeper server, as an extra client outside the test's nodes. The number `by`
    /// identifies this client, and determines its node id and connection id.
    pub fn ask(&mut self, by: u16, request: ZooKeeperRequest) -> ZooKeeperAnswer {
        let to = ReplyTo { connection: ConnectionId(60_000 + u32::from(by)), ordinal: 0 };
        let request = Input::Request {
            reply_to: to,
            from: NodeId(60_000 + by),
            version: 0,
            request: Request::ZooKeeper(request),
        };
        let effects = self.server.step(&mut self.zookeeper, request);
        let mut answer = None;
        let mut rest = Vec::new();
        for effect in effects {
            match effect {
                Effect::Reply { to: reply_to, response: Response::ZooKeeper(response) } if reply_to == to => {
                    answer = Some(response.answer);
                }
                other => rest.push(other),
            }
        }
        self.carry_out_server(rest);
        self.run_until_idle();
        answer.expect("ZooKeeper responds immediately")
    }

    fn step_client(&mut self, client: usize, input: Input) {
        let effects = self.clients[client].step(&mut self.nodes[client], input);
        self.carry_out(client, effects);
    }

    fn step_server(&mut self, input: Input) {
        let effects = self.server.step(&mut self.zookeeper, input);
        self.carry_out_server(effects);
    }

    fn channel(&mut self, client: usize, event: ChannelEvent) {
        let input = Input::Channel { to: NodeId::ZOOKEEPER, channel: Channel::ZooKeeper, event };
        self.queue.push_back(Message::ToClient { client, input });
    }

    fn carry_out(&mut self, client: usize, effects: Vec<Effect>) {
        for effect in effects {
            match effect {
                Effect::Connect { .. } => {
                    let id = ConnectionId(self.connections.len() as u32);
                    assert!(
                        !self.connections.values().any(|it| it.open && it.client == client),
                        "a client must have only one connection at a time"
                    );
                    let open = !self.cut.contains(&client);
                    self.connections.insert(id, Connection { client, open, ..Connection::default() });
                    let peer = Era::of(RELEASES[0]);
                    let event = if open {
                        ChannelEvent::Connected {
                            peer,
                            transaction_version: 0,
                            answered_by: crate::ids::NodeId::ZOOKEEPER,
                        }
                    } else {
                        ChannelEvent::Failed
                    };
                    self.channel(client, event);
                }
                Effect::Disconnect { .. } => {
                    let open = self.connections.iter().find(|(_, it)| it.open && it.client == client);
                    if let Some(id) = open.map(|(id, _)| *id) {
                        self.break_connection(id, false);
                    }
                }
                Effect::Send { call, request: Request::ZooKeeper(request), .. } => {
                    let open = self.connections.iter_mut().find(|(_, it)| it.open && it.client == client);
                    let Some((id, it)) = open else {
                        let input = Input::Answer { call, answer: Err(Disconnected) };
                        self.queue.push_back(Message::ToClient { client, input });
                        continue;
                    };
                    it.outstanding.push_back(call);
                    it.sent += 1;
                    let (connection, ordinal) = (*id, it.sent);
                    self.queue.push_back(Message::ToServer { client, connection, ordinal, request });
                }
                Effect::Deliver(delivery) => self.deliveries.push((client, delivery)),
                Effect::Note(_) => {}
                other => panic!("unexpected effect from a ZooKeeper client: {other:?}"),
            }
        }
    }

    fn carry_out_server(&mut self, effects: Vec<Effect>) {
        for effect in effects {
            match effect {
                Effect::Reply { to, response } => {
                    let it = self
                        .connections
                        .get_mut(&to.connection)
                        .expect("the response is for a known connection");
                    if !it.open || self.deaf.contains(&it.client) || self.cut.contains(&it.client) {
                        continue;
                    }
                    if let Some((client, left)) = &mut self.answers_left
                        && *client == it.client
                    {
                        let Some(fewer) = left.checked_sub(1) else { continue };
                        *left = fewer;
                    }
                    let call = it.outstanding.pop_front().expect("the response belongs to a pending request");
                    let client = it.client;
                    let input = Input::Answer { call, answer: Ok(response) };
                    self.queue.push_back(Message::ToClient { client, input });
                }
                Effect::Push { connection, event } => {
                    let Some(it) = self.connections.get(&connection).filter(|it| it.open) else { continue };
                    let client = it.client;
                    if self.deaf.contains(&client) || self.cut.contains(&client) {
                        continue;
                    }
                    let input = Input::Pushed { from: NodeId::ZOOKEEPER, channel: Channel::ZooKeeper, event };
                    self.queue.push_back(Message::ToClient { client, input });
                }
                Effect::HangUp { connection } => {
                    if self.connections.get(&connection).is_some_and(|it| it.open) {
                        self.break_connection(connection, true);
                    }
                }
                Effect::Note(note) => match *note {
                    Note::ZooKeeper(note) => self.notes.push(note),
                    other => panic!("unexpected message from ZooKeeper: {other:?}"),
                },
                other => panic!("unexpected effect from ZooKeeper: {other:?}"),
            }
        }
    }

    /// Closes a ZooKeeper connection and notifies both ends. The client is not notified if it closed the connection
    /// itself or is isolated.
    fn break_connection(&mut self, connection: ConnectionId, notify: bool) {
        let it = self.connections.get_mut(&connection).expect("it exists");
        it.open = false;
        let (client, lost) = (it.client, std::mem::take(&mut it.outstanding));
        for call in lost {
            let input = Input::Answer { call, answer: Err(Disconnected) };
            self.queue.push_back(Message::ToClient { client, input });
        }
        if notify && !self.cut.contains(&client) {
            self.channel(client, ChannelEvent::Disconnected);
        }
        if !self.cut.contains(&client) {
            self.step_server(Input::PeerGone { connection });
        }
    }

    fn run_until_idle(&mut self) {
        while let Some(message) = self.queue.pop_front() {
            match message {
                Message::ToServer { client, connection, ordinal, request } => {
                    if self.cut.contains(&client) || !self.connections[&connection].open {
                        continue;
                    }
                    self.step_server(Input::Request {
                        reply_to: ReplyTo { connection, ordinal },
                        from: NodeId(client as u16 + 1),
                        version: 0,
                        request: Request::ZooKeeper(request),
                    });
                }
                Message::ToClient { client, input } => self.step_client(client, input),
            }
        }
    }
}
