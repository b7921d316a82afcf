//! How an event of an explanation is drawn in a sequence diagram.

use simulator::base::part_name::PartName;
use simulator::base::real_programs::instance::InstanceId;
use simulator::base::real_programs::system::Caller;
use std::fmt;
use std::sync::Arc;

/// A lane of the diagram. The variants are in the order of their lanes.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(super) enum Party {
    Feed(PartName),
    Instance(InstanceId),
    /// A client with this `client.id`.
    Client(Arc<str>),
    Broker(Arc<str>),
    Server(PartName),
}

#[derive(Clone, Debug)]
pub(super) enum Shape {
    Arrow(Arrow),
    /// A fault of one process, or else of the cluster or the network.
    Fault(Option<Party>),
    Note(Option<Party>),
}

/// A request with its result, or a response that delivers the record.
#[derive(Clone, Debug)]
pub(super) struct Arrow {
    pub from: Party,
    pub to: Party,
    pub label: String,
    pub answer: Answer,
    pub is_mistake: bool,
    /// A few words that make the arrow stand out.
    pub tag: Option<String>,
}

/// The result of a request, in a few words if there is more to say.
#[derive(Clone, Debug)]
pub(super) enum Answer {
    Success(Option<String>),
    Error(String),
    None(Option<String>),
}

impl Shape {
    pub fn arrow(from: Party, to: Party, label: String, answer: Answer) -> Shape {
        Shape::Arrow(Arrow { from, to, label, answer, is_mistake: false, tag: None })
    }

    pub fn parties(&self) -> Vec<&Party> {
        match self {
            Shape::Arrow(arrow) => vec![&arrow.from, &arrow.to],
            Shape::Fault(party) | Shape::Note(party) => party.iter().collect(),
        }
    }
}

impl From<Caller> for Party {
    fn from(caller: Caller) -> Party {
        match caller {
            Caller::Instance(instance) => Party::Instance(instance),
            Caller::Feed(feed) => Party::Feed(feed),
        }
    }
}

impl fmt::Display for Party {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Party::Feed(name) | Party::Server(name) => name.fmt(f),
            Party::Instance(instance) => instance.fmt(f),
            Party::Client(id) => write!(f, "client {id}"),
            Party::Broker(name) => f.write_str(name),
        }
    }
}
