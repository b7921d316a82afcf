//! The sentences of an explanation.

use super::shape::{Answer, Party, Shape};
use crate::harness::checks::named;
use crate::harness::checks::stalls::in_seconds;
use crate::harness::run_history::ClusterHistory;
use crate::harness::run_history::traffic::{About, Exchange, FaultSpan, Produced, Traffic};
use kafka::error::ErrorCode;
use kafka::messages::produce::Acks;
use kafka::share::StateCause;
use kafka::time::{Micros, Time};
use serde::{Serialize, Serializer};
use simulator::base::layout::{counted, offset_range};
use simulator::base::nodes::CLIENT_PREFIX;
use simulator::base::real_programs::incident::{Incident, What};
use simulator::base::real_programs::instance::InstanceId;
use simulator::base::real_programs::system::{Caller, Direction, Transfer};
use std::fmt;
use std::sync::Arc;

/// The time from which the wait for a response is worth a mention.
const SLOW: Micros = Micros(200_000);

/// The subject of a sentence.
#[derive(Clone, Debug)]
pub(crate) enum Actor {
    Instance(InstanceId),
    /// A client with this `client.id`.
    Client(Arc<str>),
    /// The program that calls the control API.
    Test,
    Coordinator,
}

impl Actor {
    pub(super) fn of(exchange: &Exchange, cluster: &ClusterHistory) -> Actor {
        match exchange.instance {
            Some(instance) if cluster.has_instances() => Actor::Instance(instance),
            _ => Actor::Client(exchange.client_id.clone()),
        }
    }

    fn party(&self) -> Option<Party> {
        match self {
            Actor::Instance(instance) => Some(Party::Instance(*instance)),
            Actor::Client(id) => Some(Party::Client(Arc::clone(id))),
            Actor::Test | Actor::Coordinator => None,
        }
    }

    /// Returns the name in the column of a story.
    pub fn node_name(&self) -> String {
        match self {
            Actor::Instance(instance) => instance.node_name(),
            Actor::Client(id) => format!("{CLIENT_PREFIX}{id}"),
            Actor::Test => "test".to_owned(),
            Actor::Coordinator => "coordinator".to_owned(),
        }
    }
}

impl fmt::Display for Actor {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Actor::Instance(instance) => instance.fmt(f),
            Actor::Client(id) => write!(f, "client {id}"),
            Actor::Test | Actor::Coordinator => write!(f, "the {}", self.node_name()),
        }
    }
}

/// One line of an explanation.
#[derive(Clone, Debug)]
pub(crate) struct Event {
    pub at: Time,
    /// `None` if the text is a whole sentence.
    pub actor: Option<Actor>,
    pub text: String,
    pub(super) shape: Shape,
}

impl Event {
    pub(super) fn by(actor: Actor, at: Time, text: String) -> Event {
        Event { at, shape: Shape::Note(actor.party()), actor: Some(actor), text }
    }

    pub(super) fn sentence(at: Time, text: String, shape: Shape) -> Event {
        Event { at, actor: None, text, shape }
    }

    pub(super) fn of_incident(incident: &Incident, cluster: &ClusterHistory) -> Event {
        let instance = incident.instance.filter(|_| cluster.has_instances());
        let mut text = Incident { instance, ..incident.clone() }.text("a client", &cluster.era);
        if is_forced_expiry(incident) && cluster.is_simulated {
            text += "; Trial does not wait for its timeout";
        }
        let party = match incident.what {
            What::Unavailable { server, .. } => Some(Party::Server(server)),
            What::Refused { .. } => None,
            _ => instance.map(Party::Instance),
        };
        let shape = if is_injected(incident) { Shape::Fault(party) } else { Shape::Note(party) };
        Event::sentence(incident.at, text, shape)
    }

    pub(super) fn of_fault(fault: &FaultSpan) -> Event {
        Event::sentence(fault.at, format!("the fault {} begins", fault.step), Shape::Fault(None))
    }

    /// Describes the exchange at a position, with its result.
    pub(super) fn of_exchange(index: usize, traffic: &Traffic, cluster: &ClusterHistory) -> Event {
        let exchange = &traffic.exchanges[index];
        let action = action(&exchange.about, traffic);
        let text = match (exchange.result, &exchange.about) {
            (Some(Err(error)), _) => format!("{action}, and gets {}", error.name(&cluster.era)),
            // The commit that moved past the record has taken effect, whether or not its sender has learned that.
            (None, _) if traffic.passing_commit() != Some(index) => format!("{action}, and gets no response"),
            (Some(Ok(())), About::Produced(produced)) if produced.base_offset.is_some() => {
                format!("{action}, which is acknowledged")
            }
            (_, About::AskedForCommitted(Some((offset, arrived)))) => {
                let took = arrived.since(exchange.at);
                let late = if took >= SLOW { format!(" after {}", in_seconds(took)) } else { String::new() };
                let offset = if offset.0 < 0 { "none".to_owned() } else { offset.to_string() };
                format!("{action}, and gets {offset}{late}")
            }
            (_, About::AskedForEnd(Some(offset))) => format!("{action}, and gets {offset}"),
            _ => action,
        };
        let actor = Actor::of(exchange, cluster);
        let client = actor.party().expect("a request has a sender");
        let broker = Party::Broker(Arc::clone(&exchange.broker));
        let label = format!("{} {}", exchange.api.name_in(&cluster.era), argument(&exchange.about, traffic));
        let answer = match &exchange.about {
            About::Produced(Produced { base_offset: Some(base), index, .. }) => {
                Answer::Success(Some(format!("offset {}", *base + *index)))
            }
            About::AskedForCommitted(Some((offset, _))) | About::AskedForEnd(Some(offset)) => {
                Answer::Success(Some(format!("offset {offset}")))
            }
            _ if traffic.passing_commit() == Some(index) && exchange.result.is_none() => {
                Answer::Success(Some("stored".to_owned()))
            }
            _ => answer(exchange.result, cluster),
        };
        let is_delivery = matches!(exchange.about, About::Fetched { .. } | About::Acquired(_));
        let (from, to) = if is_delivery { (broker, client) } else { (client, broker) };
        Event {
            shape: Shape::arrow(from, to, label.trim_end().to_owned(), answer),
            ..Event::by(actor, exchange.at, text)
        }
    }
}

impl fmt::Display for Event {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match &self.actor {
            Some(actor) => write!(f, "{actor} {}", self.text),
            None => f.write_str(&self.text),
        }
    }
}

impl Serialize for Event {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serde_json::json!({ "at_ms": self.at.millis(), "text": self.to_string() }).serialize(serializer)
    }
}

/// Returns whether Trial has ended a session or a transaction before its timeout.
pub(super) fn is_forced_expiry(incident: &Incident) -> bool {
    matches!(incident.what, What::Evicted { .. } | What::TimedOut { .. })
}

/// Returns whether Trial has caused an incident, and neither the instance itself nor its supervision.
pub(super) fn is_injected(incident: &Incident) -> bool {
    !matches!(incident.what, What::Started | What::Resumed | What::Stopped(_) | What::Exited(_))
}

pub(super) fn answer(result: Option<Result<(), ErrorCode>>, cluster: &ClusterHistory) -> Answer {
    match result {
        Some(Ok(())) => Answer::Success(None),
        Some(Err(error)) => Answer::Error(error.name(&cluster.era).to_owned()),
        None => Answer::None(None),
    }
}

/// Returns what follows the name of a request's API in a diagram.
fn argument(about: &About, traffic: &Traffic) -> String {
    let id = named(&traffic.followed.id);
    let partition = || traffic.followed.place.expect("only a record with a place is read").0;
    match about {
        About::Fetched { first, last, .. } => {
            format!("{id} ({}, {})", partition(), offset_range(first.0, last.0))
        }
        About::FetchedBeyond(from) | About::Jumped { to: from, .. } => {
            format!("from offset {from}, after {id}")
        }
        About::AskedForCommitted(_) => partition().to_string(),
        About::AskedForEnd(_) => format!("{}, latest", partition()),
        About::Acquired(count) => format!("{id}, delivery {count}"),
        About::Acknowledged(kind) => format!("{id} {}", StateCause::Acknowledged(*kind).name()),
        About::Produced(produced) => format!("{} to {}", named(&produced.id), produced.partition),
        About::Committed { offset, .. } if traffic.followed.place.is_some_and(|(_, own)| own < *offset) => {
            format!("offset {offset}, past {id}")
        }
        About::Committed { offset, .. } => format!("offset {offset}"),
        About::Ended { is_commit: true, .. } => "commit".to_owned(),
        About::Ended { is_commit: false, .. } => "ABORT".to_owned(),
        About::Initialized => String::new(),
    }
}

fn action(about: &About, traffic: &Traffic) -> String {
    let place = || traffic.followed.place.expect("only a record with a place is read");
    match about {
        About::Fetched { first, last, .. } => {
            format!("fetches {}, {}", place().0, offset_range(first.0, last.0))
        }
        About::FetchedBeyond(from) => format!("fetches {} from offset {from}", place().0),
        About::Jumped { to, committed } => {
            let from = committed
                .map_or(String::new(), |committed| format!(" from the committed offset {committed}"));
            format!("JUMPS{from} to offset {to} of {}", place().0)
        }
        About::AskedForCommitted(_) => {
            format!("asks for the committed offset of {} (OffsetFetch)", place().0)
        }
        About::AskedForEnd(_) => format!("asks for the end of {} (ListOffsets)", place().0),
        About::Acquired(count) => {
            let (partition, offset) = place();
            format!("acquires offset {offset} of {partition}, with delivery count {count}")
        }
        About::Acknowledged(kind) => format!(
            "acknowledges {} as {}",
            named(&traffic.followed.id),
            StateCause::Acknowledged(*kind).name()
        ),
        About::Produced(produced) => {
            let how = match produced.acks {
                _ if produced.is_transactional => " in a transaction",
                Acks::None => " with acks=0",
                Acks::Leader => " with acks=1",
                Acks::All => "",
            };
            format!("sends {} to {}{how}", named(&produced.id), produced.partition)
        }
        About::Committed { offset, producer: None, .. } => format!("commits offset {offset}"),
        About::Committed { offset, .. } => format!("adds offset {offset} to its transaction"),
        About::Ended { is_commit: true, .. } => "commits its transaction".to_owned(),
        About::Ended { is_commit: false, .. } => "ABORTS its transaction".to_owned(),
        About::Initialized => "sends InitProducerId, which aborts an open transaction".to_owned(),
    }
}

/// Returns a virtual time in seconds, as in `12.4 s`.
pub(super) fn seconds(at: Time) -> String {
    in_seconds(at.since(Time::ZERO))
}

/// Returns a stall in words, as the predicate of a sentence.
pub(crate) fn stall(millis: u64) -> String {
    format!("stalls for {millis} ms")
}

/// Returns the line of a story for a transfer with ids, with the instance in whose column it stands.
pub(crate) fn story_of_transfer(transfer: &Transfer) -> Option<(InstanceId, String)> {
    let Transfer { caller, server, callee, direction, ids, .. } = transfer;
    let mut what = named(ids.first()?);
    if ids.len() > 1 {
        what += &format!(" and {}", counted(ids.len() as u64 - 1, "more id", "more ids"));
    }
    match (caller, direction) {
        (Caller::Instance(instance), Direction::Request) => {
            Some((*instance, format!("sends {what} to {server}")))
        }
        (Caller::Instance(instance), Direction::Reply) => {
            Some((*instance, format!("gets {what} from {server}")))
        }
        (Caller::Feed(feed), Direction::Request) => Some(((*callee)?, format!("gets {what} from {feed}"))),
        (Caller::Feed(_), Direction::Reply) => None,
    }
}
