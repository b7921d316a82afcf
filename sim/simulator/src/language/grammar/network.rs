//! The keys `network` and `advertise` of a scenario's cluster, and the words that they share with steps.

use super::short_forms::As;
use super::words::{Bandwidth, Span};
use crate::base::spec::{AddressSpec, HostKind, Vacant};
use crate::language::syntax::strict::{is_default, objects, words};
use kafka::endpoint::Listener;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use std::fmt;

/// The network between all nodes.
#[derive(Clone, PartialEq, Debug, Default, Deserialize, Serialize, JsonSchema)]
#[serde(deny_unknown_fields, remote = "Self")]
pub struct Network {
    /// The one-way latency between two nodes. Default: 1 ms.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub latency: Option<Span>,
    /// The maximum random delay that is added to the network latency. A run with seed 0 adds no delay. Default: 1 ms.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub jitter: Option<Span>,
    /// The bandwidth in each direction of a connection, such as `1MB/s`. Default: unlimited.
    #[schemars(extend("minimum" = 1))]
    #[serde(skip_serializing_if = "Option::is_none")]
    #[serde(default, with = "As::<Option<Bandwidth>>")]
    pub bandwidth: Option<u64>,
    /// The caches and the delay of DNS.
    #[serde(default, skip_serializing_if = "is_default")]
    pub dns: Dns,
    /// What a sender gets from an address that no machine has, or from a broker that is not ready. `unreachable` takes
    /// 3 s there. Default: `silent`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub vacant: Option<Answer>,
}

/// How names are resolved.
#[derive(Clone, PartialEq, Debug, Default, Deserialize, Serialize, JsonSchema)]
#[serde(deny_unknown_fields, remote = "Self")]
pub struct Dns {
    /// How long a process keeps the address of a name, like the JVM's `networkaddress.cache.ttl`. Default: 30 s.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub cache: Option<Span>,
    /// How long a process remembers that a lookup has failed, like `networkaddress.cache.negative.ttl`. Default: 10 s.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub negative: Option<Span>,
    /// The time from a node's start with a new address until DNS has that address. Default: 0 s.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub delay: Option<Span>,
}

/// The host that servers advertise on each of their listeners.
#[derive(Clone, PartialEq, Debug, Default, Deserialize, Serialize, JsonSchema)]
#[serde(deny_unknown_fields, remote = "Self")]
pub struct Listeners {
    /// The host of a broker for producers, consumers and admin clients. Default: `name`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub clients: Option<HostWord>,
    /// The host of a broker for other brokers. Default: `name`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub brokers: Option<HostWord>,
    /// The host of a controller in `controller.quorum.voters`, or of ZooKeeper in `zookeeper.connect`. Default: `name`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub controllers: Option<HostWord>,
}

/// The host that a server advertises.
#[derive(Copy, Clone, PartialEq, Eq, Debug, Deserialize, Serialize, JsonSchema)]
#[serde(rename_all = "kebab-case", remote = "Self")]
pub enum HostWord {
    /// The DNS name of its machine.
    Name,
    /// The IP address that its machine has when it starts.
    Address,
    /// An address that leads to the node wherever it runs, such as that of a Service in Kubernetes.
    Stable,
    /// `localhost`, which leads each node to its own machine.
    Localhost,
}

/// A listener of a server.
#[derive(Copy, Clone, PartialEq, Eq, Debug, Deserialize, Serialize, JsonSchema)]
#[serde(rename_all = "kebab-case", remote = "Self")]
pub enum ListenerWord {
    /// A broker's listener for producers, consumers and admin clients.
    Clients,
    /// A broker's listener for other brokers (`inter.broker.listener.name`).
    Brokers,
    /// A KRaft controller's listener (`controller.listener.names`), or ZooKeeper's port.
    Controllers,
}

/// What a sender gets for a packet that cannot reach its destination.
#[derive(Copy, Clone, PartialEq, Eq, Debug, Deserialize, Serialize, JsonSchema)]
#[serde(rename_all = "kebab-case", remote = "Self")]
pub enum Answer {
    /// Nothing, so a connection attempt or a request waits for its timeout.
    Silent,
    /// A TCP reset. A new connection is refused, and an established one fails at its next write.
    Reset,
    /// ICMP's "unreachable". A new connection fails at once, and an established one waits as with `silent`.
    Unreachable,
}

objects!(Network, Dns, Listeners);
words!(HostWord, ListenerWord, Answer);

impl Network {
    /// Returns the names and addresses of this network, whose servers advertise `listeners`.
    pub fn addresses(&self, listeners: &Listeners) -> AddressSpec {
        let default = AddressSpec::default();
        let words = [listeners.clients, listeners.brokers, listeners.controllers];
        AddressSpec {
            cache: self.dns.cache.map_or(default.cache, |span| span.0),
            negative_cache: self.dns.negative.map_or(default.negative_cache, |span| span.0),
            dns_delay: self.dns.delay.map_or(default.dns_delay, |span| span.0),
            vacant: match self.vacant {
                None | Some(Answer::Silent) => Vacant::Silent,
                Some(Answer::Reset) => Vacant::Reset,
                Some(Answer::Unreachable) => Vacant::Unreachable,
            },
            advertised: words.map(|word| word.map(HostKind::from).unwrap_or_default()),
        }
    }
}

impl From<HostWord> for HostKind {
    fn from(word: HostWord) -> HostKind {
        match word {
            HostWord::Name => HostKind::Name,
            HostWord::Address => HostKind::Address,
            HostWord::Stable => HostKind::Stable,
            HostWord::Localhost => HostKind::Localhost,
        }
    }
}

impl From<ListenerWord> for Listener {
    fn from(word: ListenerWord) -> Listener {
        match word {
            ListenerWord::Clients => Listener::Clients,
            ListenerWord::Brokers => Listener::Brokers,
            ListenerWord::Controllers => Listener::Controllers,
        }
    }
}

impl fmt::Display for ListenerWord {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(match self {
            ListenerWord::Clients => "clients",
            ListenerWord::Brokers => "brokers",
            ListenerWord::Controllers => "controllers",
        })
    }
}
