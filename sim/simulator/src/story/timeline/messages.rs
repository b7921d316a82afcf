//! The list of network messages in a run's timeline. Each entry has a sender, a receiver, the content and a delivery
//! state. ZooKeeper pings are left out unless the timeline has a window.
//!
//! Every event knows the id of the event that caused it. For an arrival, that is the event that sent the message. This
//! id is used to find the arriving message in the list.

use super::TimelineContext;
use super::traffic::Traffic;
use crate::base::facts::{EventId, Fact, MessageEvent};
use crate::story::message_lines;
use kafka::collections::SortedMap;
use kafka::ids::NodeId;
use kafka::messages::consumer_group_heartbeat::ConsumerGroupHeartbeatRequest;
use kafka::messages::share_group_heartbeat::ShareGroupHeartbeatRequest;
use kafka::messages::zookeeper::{ZooKeeperAnswer, ZooKeeperRequest};
use kafka::messages::{Request, Response};
use std::collections::VecDeque;

/// The delivery state of a message.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub enum Fate {
    /// The message has been sent and is still travelling through the simulated network.
    UnderWay,
    /// An injected network fault is holding the message back, so that it is not delivered yet.
    Held,
    /// The message arrived. The value is the id of the event in which it arrived.
    Arrived(EventId),
    /// The message was dropped by an injected fault, or lost because its connection closed. The value is the id of the
    /// event in which this happened.
    Lost(EventId),
}

/// A request or response that was sent during the run, after cluster startup.
#[derive(Clone, Debug)]
pub struct Message {
    /// The event in which the message was sent.
    pub sent: EventId,
    /// The node that sent the message.
    pub from: NodeId,
    /// The node that the message was sent to.
    pub to: NodeId,
    /// The text that describes the message, given as an index into the list of all such texts ([`Messages::words`]).
    pub words: usize,
    /// Whether the message is routine traffic, such as an empty fetch, that carries no records and no state change.
    pub is_idle: bool,
    /// Whether an injected network fault held the message back at some point.
    pub was_held: bool,
    /// The delivery state of the message.
    pub fate: Fate,
}

/// The key by which an in-flight message is looked up: the event in which the message was sent, the sending node, and
/// the receiving node.
type Route = (EventId, NodeId, NodeId);

/// All messages that were sent during a run, after cluster startup.
#[derive(Clone, Default, Debug)]
pub struct Messages {
    /// The messages, in the order in which they were sent.
    pub all: Vec<Message>,
    /// The texts that describe the recorded messages. Each distinct text is stored once, and messages refer to it by
    /// index.
    pub words: Vec<String>,
    /// The indexes in `all` of the messages of each kind.
    pub traffic: SortedMap<Traffic, Vec<usize>>,
    /// Whether ZooKeeper pings are recorded.
    pub(super) has_pings: bool,
    places: SortedMap<String, usize>,
    under_way: SortedMap<Route, VecDeque<usize>>,
    held: Vec<usize>,
    /// Whether a message has been held since the timeline last read which links hold messages.
    pub(super) has_new_hold: bool,
    /// The event at which cluster startup ended and recording began.
    pub(super) first: EventId,
}

/// The receiver of a network message, what happened to the message, and whether it is routine traffic.
struct MessageFact {
    to: NodeId,
    event: MessageEvent,
    is_idle: bool,
}

impl Messages {
    /// Updates the run's list of network messages from one fact. Ignores facts that are not about a message.
    pub(super) fn take(
        &mut self,
        event: EventId,
        cause: EventId,
        node: NodeId,
        fact: &Fact<'_>,
        context: TimelineContext<'_>,
    ) {
        let Some(message_fact) = message_fact(fact, self.has_pings) else { return };
        match message_fact.event {
            MessageEvent::Sent => {
                let era = &context.nodes.slot(node).era;
                let words = match fact {
                    Fact::Request { request, .. } => message_lines::request(request, era),
                    Fact::Response { response, .. } => message_lines::response(response, context.names, era),
                    _ => return,
                };
                let words = self.place(words);
                if let Some(kind) = Traffic::of(fact, context.nodes) {
                    self.traffic.entry(kind).or_default().push(self.all.len());
                }
                self.under_way.entry((event, node, message_fact.to)).or_default().push_back(self.all.len());
                let (is_idle, was_held, fate) = (message_fact.is_idle, false, Fate::UnderWay);
                self.all.push(Message {
                    sent: event,
                    from: node,
                    to: message_fact.to,
                    words,
                    is_idle,
                    was_held,
                    fate,
                });
            }
            MessageEvent::Held => {
                let sent = self.under_way.get(&(event, node, message_fact.to));
                if let Some(place) = sent.and_then(|sent| sent.back().copied()) {
                    (self.all[place].fate, self.all[place].was_held) = (Fate::Held, true);
                    self.held.push(place);
                    self.has_new_hold = true;
                }
            }
            // There is nothing to record when an injected fault stops holding a message back. The message's arrival is
            // recorded later.
            MessageEvent::Released => {}
            MessageEvent::Lost => {
                // In-flight messages are indexed by the event that sent them. Try the current event first, in case an
                // injected fault dropped the message as it was sent. Then try the event that caused the current one, in
                // case the message was lost on arrival.
                let routes = [(event, node, message_fact.to), (cause, node, message_fact.to)];
                if let Some(place) = routes.into_iter().find_map(|route| self.end(route)) {
                    self.all[place].fate = Fate::Lost(event);
                }
            }
            MessageEvent::Arrived => {
                if let Some(place) = self.end((cause, node, message_fact.to)) {
                    self.all[place].fate = Fate::Arrived(event);
                }
            }
        }
    }

    fn place(&mut self, words: String) -> usize {
        if let Some(place) = self.places.get(&words) {
            return *place;
        }
        self.words.push(words.clone());
        self.places.insert(words, self.words.len() - 1);
        self.words.len() - 1
    }

    /// Finds the message that has just arrived or been lost, and returns its index in the list of all messages. `route`
    /// holds the event that sent the message, the sender and the receiver.
    ///
    /// 1. Takes the oldest in-flight message with this route. That message no longer counts as in flight.
    /// 2. If there is none, searches the messages that an injected fault holds back. Takes the oldest with the same
    ///    sender and receiver.
    fn end(&mut self, route: Route) -> Option<usize> {
        let (sent, from, to) = route;
        let Some(waiting) = self.under_way.get_mut(&route) else {
            let is_it =
                |message: &Message| (message.from, message.to, message.fate) == (from, to, Fate::Held);
            // A message that was sent during cluster startup is not in the list of messages. Do not match its arrival
            // or loss to another message that a fault is holding back.
            let mut held = self.held.iter().copied().filter(|_| sent > self.first);
            return held.find(|place| is_it(&self.all[*place]));
        };
        let place = waiting.pop_front();
        if waiting.is_empty() {
            self.under_way.remove(&route);
        }
        place
    }
}

/// Extracts the receiver of a network message, and what happened to the message, from a fact. Returns `None` if the
/// event is not about a message, or is about a ZooKeeper ping that is not wanted.
fn message_fact(fact: &Fact<'_>, wants_pings: bool) -> Option<MessageFact> {
    match fact {
        Fact::Request { to, request: Request::ZooKeeper(ZooKeeperRequest::Ping), event, .. } => {
            wants_pings.then_some(MessageFact { to: *to, event: *event, is_idle: true })
        }
        Fact::Response { response: Response::ZooKeeper(answer), .. }
            if answer.answer == ZooKeeperAnswer::Pong =>
        {
            None
        }
        Fact::Request { to, request, event, .. } => {
            let is_idle = matches!(
                request,
                Request::Fetch(_)
                    | Request::Heartbeat(_)
                    | Request::ConsumerGroupHeartbeat(ConsumerGroupHeartbeatRequest {
                        epoch: 1..,
                        owned: None,
                        ..
                    })
                    | Request::ShareGroupHeartbeat(ShareGroupHeartbeatRequest { epoch: 1.., .. })
                    | Request::BrokerHeartbeat(_)
                    | Request::Metadata(_)
                    | Request::FindCoordinator(_)
            ) || matches!(request, Request::ShareFetch(it) if it.session.acknowledgements.is_empty());
            Some(MessageFact { to: *to, event: *event, is_idle })
        }
        Fact::Response { to, response, event } => {
            let is_idle = match response {
                Response::Fetch(fetch) => {
                    let is_dull = |part: &kafka::messages::fetch::FetchedPartition| {
                        part.error.is_none() && part.diverging_epoch.is_none() && part.records.is_empty()
                    };
                    fetch.error.is_none() && fetch.partitions.iter().all(is_dull)
                }
                Response::Heartbeat(answer) => answer.error.is_none(),
                Response::ConsumerGroupHeartbeat(answer) => {
                    answer.error.is_none() && answer.assignment.is_none()
                }
                Response::ShareGroupHeartbeat(answer) => {
                    answer.0.error.is_none() && answer.0.assignment.is_none()
                }
                Response::ShareFetch(answer) => {
                    let is_empty =
                        answer.fetched.values().all(|it| it.as_ref().is_ok_and(|it| it.acquired.is_empty()));
                    is_empty && answer.session.error.is_none() && answer.session.results.is_empty()
                }
                Response::BrokerHeartbeat(_) | Response::Metadata(_) | Response::FindCoordinator(_) => true,
                _ => false,
            };
            Some(MessageFact { to: *to, event: *event, is_idle })
        }
        _ => None,
    }
}
