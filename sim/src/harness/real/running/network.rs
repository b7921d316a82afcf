//! The network between the real processes, without I/O. It gets the bytes of the host's relayed connections, and says
//! when each message arrives. Faults mean what they mean in the simulated network: a rule or a cut applies to a message
//! when it is sent, and no message overtakes another on its connection.

use crate::gateway::{reach_over, silence};
use crate::host::{ConnectionId, Reach};
use bytes::{Buf, Bytes, BytesMut};
use kafka::collections::{SortedMap, SortedSet};
use kafka::ids::NodeId;
use kafka::messages::ApiKey;
use kafka::time::{Micros, Time};
use kafka::wire::peer::read_request;
use rand_chacha::ChaCha8Rng;
use rand_core::{Rng, SeedableRng};
use simulator::base::spec::NetworkSpec;
use simulator::engine::net::connection::Flow;
use simulator::engine::net::link::CutKind;
use simulator::engine::net::rules::Effects;
use std::collections::VecDeque;

/// The length of the size with which the frames of Kafka and of ZooKeeper begin.
const SIZE: usize = 4;

/// Removes the first frame from a stream, if it is complete, and returns it without its size.
pub fn take_frame(stream: &mut BytesMut) -> Option<Bytes> {
    let length = u32::from_be_bytes(*stream.first_chunk()?) as usize;
    if stream.len() < SIZE + length {
        return None;
    }
    stream.advance(SIZE);
    Some(stream.split_to(length).freeze())
}

pub fn with_size(frame: Bytes) -> Vec<Bytes> {
    vec![Bytes::copy_from_slice(&(frame.len() as u32).to_be_bytes()), frame]
}

#[derive(Clone)]
pub(crate) struct Request {
    pub api: ApiKey,
    pub version: i16,
    pub frame: Bytes,
    pub correlation_id: i32,
}

impl Request {
    pub fn of(frame: &Bytes) -> Option<Request> {
        let mut header = frame.get(..8)?;
        let key = header.get_i16();
        let api = *ApiKey::ALL.iter().find(|api| api.key() == key)?;
        Some(Request {
            api,
            version: header.get_i16(),
            correlation_id: header.get_i32(),
            frame: frame.clone(),
        })
    }

    fn gets_response(&self) -> bool {
        self.api != ApiKey::Produce
            || read_request(self.api, self.frame.clone()).is_ok_and(|body| body.i16("Acks") != 0)
    }
}

/// A message that a process has sent.
pub(crate) struct Message {
    pub from: NodeId,
    pub to: NodeId,
    pub is_response: bool,
    /// The message itself, or the request that it answers. ZooKeeper's messages and unknown APIs have none.
    pub request: Option<Request>,
    pub frame: Bytes,
}

#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub(crate) enum Fate {
    Hold,
    Delay(Micros),
    Drop,
}

/// What a step `hold`, `delay` or `drop` does.
pub(crate) struct Rule {
    pub api: Option<ApiKey>,
    /// `None` is any node.
    pub clients: Option<Vec<NodeId>>,
    pub server: Option<NodeId>,
    pub is_for_responses: bool,
    /// How many more messages it can affect.
    pub left: u32,
    pub fate: Fate,
}

#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(crate) struct RuleId(usize);

impl Rule {
    fn matches(&self, message: &Message) -> bool {
        let api = message.request.as_ref().map(|request| request.api);
        let [client, server] =
            if message.is_response { [message.to, message.from] } else { [message.from, message.to] };
        // These count as a part of connecting, because simulated nodes do not send them.
        let connects =
            matches!(api, Some(ApiKey::ApiVersions | ApiKey::SaslHandshake | ApiKey::SaslAuthenticate));
        let has_api = if self.api.is_some() { api == self.api } else { !connects };
        has_api
            && self.left > 0
            && self.is_for_responses == message.is_response
            && self.clients.as_ref().is_none_or(|nodes| nodes.contains(&client))
            && self.server.is_none_or(|node| node == server)
    }
}

#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) enum Packet {
    Frame(Bytes),
    Close,
}

pub(super) struct Waiting {
    packet: Packet,
    held_by: Option<RuleId>,
    delay: Micros,
}

impl Waiting {
    /// Returns a packet that no rule holds or delays.
    pub fn new(packet: Packet) -> Waiting {
        Waiting { packet, held_by: None, delay: Micros::ZERO }
    }
}

/// One end of a connection, with what it has sent.
pub(super) struct End {
    pub node: NodeId,
    pub peer: ConnectionId,
    is_server: bool,
    speaks_kafka: bool,
    pub state: EndState,
    /// Whether what it has sent is acknowledged. It is never [`Flow::Aborted`], for which the `state` has a value.
    pub flow: Flow,
    session: Session,
    /// The beginning of a frame.
    partial: BytesMut,
    /// The packets that wait for a rule to end, for a proxy, or for their retransmission.
    pub backlog: VecDeque<Waiting>,
    /// No further packet of this end arrives earlier.
    last_arrival: Time,
    /// The requests of a client that have no response yet, the oldest first.
    pub unanswered: VecDeque<Request>,
}

impl End {
    /// Returns whether a packet waits that no rule holds.
    pub fn is_next_free(&self) -> bool {
        self.backlog.front().is_some_and(|first| first.held_by.is_none())
    }
}

#[derive(Copy, Clone, PartialEq, Eq)]
pub(super) enum EndState {
    Open,
    /// It has sent its last packet.
    Closed,
    /// Its machine has dropped the socket or has lost power, and has told nobody. It answers data with a reset.
    Forgotten,
}

/// The SASL session of a broker's end.
#[derive(Copy, Clone, PartialEq, Eq)]
enum Session {
    None,
    LoggedIn,
    /// The next request closes the connection.
    Expired,
    /// The request with this correlation id has arrived since. A broker would read it after its earlier responses.
    Closing(i32),
}

/// One direction between two machines.
pub(crate) struct Link {
    pub shape: NetworkSpec,
    cut: Option<CutKind>,
    /// When the link has transmitted all earlier bytes.
    free_at: Time,
}

pub(crate) struct Network {
    default_shape: NetworkSpec,
    /// Seed 0 has no jitter.
    jitter: Option<ChaCha8Rng>,
    links: SortedMap<(NodeId, NodeId), Link>,
    pub(super) ends: SortedMap<ConnectionId, End>,
    /// When the retransmission timer of each end expires, unless it has been stopped since.
    pub(super) timers: SortedSet<(Time, ConnectionId)>,
    /// The ends whose processes have not yet got the error of their sockets.
    pub(super) failed: VecDeque<ConnectionId>,
    /// Each packet with its destination, by its time of arrival and its number.
    in_flight: SortedMap<(Time, u64), (ConnectionId, Packet)>,
    packets: u64,
    rules: Vec<Rule>,
    /// The number of messages that each rule has matched, if there were any.
    matched: SortedMap<RuleId, u64>,
    without_power: SortedSet<NodeId>,
}

impl Network {
    pub fn new(default_shape: NetworkSpec, seed: u64) -> Network {
        Network {
            default_shape,
            jitter: (seed != 0).then(|| ChaCha8Rng::seed_from_u64(seed)),
            links: SortedMap::new(),
            ends: SortedMap::new(),
            timers: SortedSet::new(),
            failed: VecDeque::new(),
            in_flight: SortedMap::new(),
            packets: 0,
            rules: Vec::new(),
            matched: SortedMap::new(),
            without_power: SortedSet::new(),
        }
    }

    pub fn link(&mut self, from: NodeId, to: NodeId) -> &mut Link {
        let loopback = NetworkSpec { latency: Micros::ZERO, jitter: Micros::ZERO, bytes_per_second: None };
        let shape = if from == to { loopback } else { self.default_shape.clone() };
        self.links.entry((from, to)).or_insert(Link { shape, cut: None, free_at: Time::ZERO })
    }

    pub(super) fn end(&mut self, id: ConnectionId) -> &mut End {
        self.ends.get_mut(&id).expect("the connection is relayed")
    }

    pub fn connect(
        &mut self,
        client: (ConnectionId, NodeId),
        server: (ConnectionId, NodeId),
        speaks_kafka: bool,
        now: Time,
    ) {
        // The host connects at once, so the first request waits for the round trip of TCP's handshake.
        let forth = self.link(client.1, server.1).shape.latency;
        let first_arrival = now + forth + self.link(server.1, client.1).shape.latency + forth;
        for ((id, node), peer) in [(client, server.0), (server, client.0)] {
            let end = End {
                node,
                peer,
                is_server: id == server.0,
                speaks_kafka,
                state: if self.has_power(node) { EndState::Open } else { EndState::Forgotten },
                flow: Flow::Open,
                session: Session::None,
                partial: BytesMut::new(),
                backlog: VecDeque::new(),
                last_arrival: first_arrival,
                unanswered: VecDeque::new(),
            };
            self.ends.insert(id, end);
        }
    }

    /// Takes bytes that a process has sent, and returns the messages that they complete.
    pub fn receive(&mut self, id: ConnectionId, bytes: &[u8], now: Time) -> Vec<Message> {
        let mut messages = Vec::new();
        self.end(id).partial.extend_from_slice(bytes);
        while let Some(frame) = take_frame(&mut self.end(id).partial) {
            if self.end(id).state == EndState::Open {
                let message = self.identify(id, frame);
                self.apply_rules(id, &message, now);
                self.close_expired_session(id, now);
                messages.push(message);
            }
        }
        messages
    }

    fn identify(&mut self, id: ConnectionId, frame: Bytes) -> Message {
        let End { node, peer, is_server, speaks_kafka, .. } = *self.end(id);
        let mut request = None;
        if is_server {
            let correlation_id = frame.first_chunk().copied().map(i32::from_be_bytes);
            let unanswered = &mut self.end(peer).unanswered;
            // Earlier requests get no response any more, as with `acks=0`.
            if let Some(position) =
                unanswered.iter().position(|one| Some(one.correlation_id) == correlation_id)
            {
                request = unanswered.drain(..=position).next_back();
            }
            // After a refusal, the broker closes the connection by itself.
            let is_login = request.as_ref().is_some_and(|it| it.api == ApiKey::SaslAuthenticate);
            if is_login && self.end(id).session == Session::None {
                self.end(id).session = Session::LoggedIn;
            }
        } else if speaks_kafka {
            request = Request::of(&frame);
            self.end(id).unanswered.extend(request.clone());
        }
        Message { from: node, to: self.end(peer).node, is_response: is_server, request, frame }
    }

    fn apply_rules(&mut self, id: ConnectionId, message: &Message, now: Time) {
        let mut waiting = Waiting::new(Packet::Frame(message.frame.clone()));
        if let Some(position) = self.rules.iter().position(|rule| rule.matches(message)) {
            *self.matched.entry(RuleId(position)).or_default() += 1;
            self.rules[position].left -= 1;
            match self.rules[position].fate {
                Fate::Hold => waiting.held_by = Some(RuleId(position)),
                Fate::Delay(delay) => waiting.delay = delay,
                Fate::Drop => return self.break_connection(id, now),
            }
        }
        self.end(id).backlog.push_back(waiting);
        self.transmit(id, now);
    }

    /// TCP loses a message only with its connection. Earlier requests still arrive.
    fn break_connection(&mut self, id: ConnectionId, now: Time) {
        for id in [id, self.end(id).peer] {
            let end = self.end(id);
            if end.is_server {
                end.backlog.retain(|waiting| waiting.held_by.is_none());
            }
            self.close(id, now);
        }
    }

    /// Ends the sessions of a client, and returns their number. A broker cannot be told to do that, so the network
    /// closes each connection when the broker would: in place of handling the next request.
    pub fn expire_sessions(&mut self, client: NodeId) -> usize {
        let ids = self.ends_where(|end| {
            end.session == Session::LoggedIn
                && end.state == EndState::Open
                && self.ends[&end.peer].node == client
        });
        for id in &ids {
            self.end(*id).session = Session::Expired;
        }
        ids.len()
    }

    /// Closes a connection whose session is [`Session::Closing`], unless the broker still owes a response.
    fn close_expired_session(&mut self, id: ConnectionId, now: Time) {
        let End { session: Session::Closing(refused), peer, .. } = *self.end(id) else { return };
        let mut earlier = self.ends[&peer].unanswered.iter().take_while(|one| one.correlation_id != refused);
        if !earlier.any(Request::gets_response) {
            self.close(id, now);
            self.close(peer, now);
        }
    }

    /// Notes that a process has closed a connection. Its peer learns that after all earlier packets.
    pub fn close(&mut self, id: ConnectionId, now: Time) {
        let end = self.end(id);
        if end.state == EndState::Open {
            end.state = EndState::Closed;
            end.backlog.push_back(Waiting::new(Packet::Close));
            self.transmit(id, now);
        }
    }

    /// Puts the first packet that waits at an end on its way.
    pub(super) fn send_next(&mut self, id: ConnectionId, now: Time) {
        let End { node, peer, .. } = *self.end(id);
        let to = self.end(peer).node;
        let Waiting { packet, delay, .. } = self.end(id).backlog.pop_front().expect("a packet waits");
        let draw = self.jitter.as_mut().map_or(0, Rng::next_u64);
        let link = self.link(node, to);
        link.free_at = link.free_at.max(now);
        if let (Packet::Frame(frame), Some(rate)) = (&packet, link.shape.bytes_per_second) {
            link.free_at += Micros((SIZE + frame.len()) as u64 * 1_000_000 / rate.max(1));
        }
        let arrival = link.free_at + link.shape.latency + Micros(draw % (link.shape.jitter.0 + 1)) + delay;
        let arrival = arrival.max(self.end(id).last_arrival);
        self.end(id).last_arrival = arrival;
        self.packets += 1;
        self.in_flight.insert((arrival, self.packets), (peer, packet));
    }

    fn ends_where(&self, is_wanted: impl Fn(&End) -> bool) -> Vec<ConnectionId> {
        self.ends.iter().filter(|(_, end)| is_wanted(end)).map(|(id, _)| *id).collect()
    }

    fn transmit_all(&mut self, is_wanted: impl Fn(&End) -> bool, now: Time) {
        for id in self.ends_where(|end| !end.backlog.is_empty() && is_wanted(end)) {
            self.transmit(id, now);
        }
    }

    /// Returns when [`Network::take_arrived`] next has something to do.
    pub fn next_arrival(&self) -> Time {
        if !self.failed.is_empty() {
            return Time::ZERO;
        }
        let packet = self.in_flight.first_key_value().map_or(Time::NEVER, |((arrival, _), _)| *arrival);
        self.timers.first().map_or(packet, |(due, _)| packet.min(*due))
    }

    /// Returns the next packet that has arrived by `now`, with its connection and its node.
    pub fn take_arrived(&mut self, now: Time) -> Option<(ConnectionId, NodeId, Packet)> {
        while self.next_arrival() <= now {
            if let Some(id) = self.failed.pop_front() {
                return Some((id, self.end(id).node, Packet::Close));
            }
            let at = self.next_arrival();
            if let Some(&(due, id)) = self.timers.first().filter(|(due, _)| *due == at) {
                self.timers.remove(&(due, id));
                self.retransmit(id, due);
                continue;
            }
            let (_, (id, packet)) = self.in_flight.pop_first()?;
            let End { node, peer, state, session, .. } = *self.end(id);
            let is_expired = matches!(session, Session::Expired | Session::Closing(_));
            match state {
                _ if !self.has_power(node) => self.keep_unanswered(peer, packet, at),
                EndState::Forgotten if packet == Packet::Close => {}
                EndState::Forgotten => self.answer_with_reset(id, at),
                // A closed socket that gets data gives up what it is retransmitting.
                EndState::Closed if packet != Packet::Close && self.timer(id).is_some() => {
                    self.abort(id);
                    self.answer_with_reset(id, at);
                }
                EndState::Open | EndState::Closed if is_expired && packet != Packet::Close => {
                    if let (Session::Expired, Packet::Frame(frame)) = (session, &packet)
                        && let Some(request) = Request::of(frame)
                    {
                        self.end(id).session = Session::Closing(request.correlation_id);
                        self.close_expired_session(id, now);
                    }
                }
                EndState::Open | EndState::Closed => {
                    if packet == Packet::Close {
                        self.end(id).state = EndState::Closed;
                    }
                    return Some((id, node, packet));
                }
            }
        }
        None
    }

    pub fn add_rule(&mut self, rule: Rule) -> RuleId {
        self.rules.push(rule);
        RuleId(self.rules.len() - 1)
    }

    pub fn has_matched(&self, rule: RuleId) -> bool {
        self.matched.contains_key(&rule)
    }

    pub fn effects(&self, rules: &[RuleId]) -> Effects {
        let mut effects = Effects { added: rules.len(), ..Effects::default() };
        for id in rules {
            let rule = &self.rules[id.0];
            let messages = self.matched.get(id).copied().unwrap_or(0);
            effects.applied += usize::from(messages > 0);
            effects.waiting += usize::from(messages == 0 && rule.left > 0);
            effects.messages += messages;
            if let Fate::Delay(delay) = rule.fate {
                effects.delay = effects.delay + Micros(delay.0 * messages);
            }
        }
        effects
    }

    /// Returns whether a link is cut, or a rule holds messages.
    pub fn is_blocked(&self) -> bool {
        self.links.values().any(|link| link.cut.is_some())
            || self.rules.iter().any(|rule| rule.fate == Fate::Hold && rule.left > 0)
            || self.ends.values().flat_map(|end| &end.backlog).any(|waiting| waiting.held_by.is_some())
    }

    /// Returns whether the machine of an end has dropped its socket, and its peer does not know that.
    pub fn is_forgotten(&self, id: ConnectionId) -> bool {
        self.ends[&id].state == EndState::Forgotten
    }

    pub fn has_power(&self, node: NodeId) -> bool {
        !self.without_power.contains(&node)
    }

    /// Ends a rule, and sends the messages that it holds.
    pub fn release(&mut self, rule: RuleId, now: Time) {
        self.rules[rule.0].left = 0;
        for waiting in self.ends.values_mut().flat_map(|end| &mut end.backlog) {
            waiting.held_by.take_if(|holder| *holder == rule);
        }
        self.transmit_all(|_| true, now);
    }

    /// Cuts or heals one direction. A proxy passes on what it has held, and TCP waits for its timers.
    pub fn set_cut(&mut self, from: NodeId, to: NodeId, cut: Option<CutKind>, now: Time) {
        self.link(from, to).cut = cut;
        self.transmit_all(|end| end.flow == Flow::Open, now);
    }

    pub(super) fn cut(&self, from: NodeId, to: NodeId) -> Option<CutKind> {
        self.links.get(&(from, to))?.cut
    }

    /// Closes the connections between two nodes at once, and loses their messages.
    pub fn reset(&mut self, one: NodeId, other: NodeId, now: Time) {
        let ids = self
            .ends_where(|end| [[one, other], [other, one]].contains(&[end.node, self.ends[&end.peer].node]));
        self.in_flight.retain(|_, (id, _)| !ids.contains(id));
        for id in ids {
            self.end(id).backlog.clear();
            self.end(id).flow = Flow::Open;
            self.end(id).state = EndState::Closed;
            self.packets += 1;
            self.in_flight.insert((now, self.packets), (id, Packet::Close));
        }
    }

    pub fn power_off(&mut self, node: NodeId) {
        self.without_power.insert(node);
        for id in self.ends_where(|end| end.node == node) {
            // What a rule or a proxy holds is in the network already. The rest is still in the machine's memory.
            if self.timer(id).is_some() {
                self.forget(id);
            } else if self.end(id).state == EndState::Open {
                self.end(id).state = EndState::Forgotten;
            }
        }
    }

    pub fn power_on(&mut self, node: NodeId) {
        self.without_power.remove(&node);
    }

    /// Returns what happens to a SYN.
    pub fn reach(&self, from: NodeId, to: NodeId) -> Reach {
        match reach_over(self.cut(from, to), self.cut(to, from)) {
            Reach::Open if !self.has_power(to) => silence(),
            reach => reach,
        }
    }
}
