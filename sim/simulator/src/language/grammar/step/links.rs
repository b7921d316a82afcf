//! The arguments of the steps that cut, heal or slow down network links, or reset their connections.

pub use crate::language::grammar::network::{Answer, ListenerWord};

use crate::language::grammar::short_forms::As;
use crate::language::grammar::words::{Bandwidth, Many, Role, Share, Span};
use crate::language::syntax::strict::objects;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// A network partition between two sets of nodes.
#[derive(Clone, PartialEq, Debug, Deserialize, Serialize, JsonSchema)]
#[serde(deny_unknown_fields, remote = "Self")]
pub struct Cut {
    /// The nodes on one side of the link.
    pub from: Many<Role>,
    /// The nodes on the other side of the link.
    pub to: Many<Role>,
    /// Blocks only the connections that the nodes in `from` open to this listener of the nodes in `to`, as a firewall
    /// does for one port. Default: all connections.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub listener: Option<ListenerWord>,
    /// If true, only traffic from `from` to `to` is blocked. That also stops the acknowledgements of the other
    /// direction, whose connections stall after 0.2 s. Default: both directions.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub one_way: bool,
    /// What a sender gets for a blocked packet. Default: `silent`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub answer: Option<Answer>,
    /// If true, a proxy accepts the data, and passes it on at the `heal`, even after the sender has closed the
    /// connection. By default TCP retransmits after its backoff, and gives up in the end.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub proxy: bool,
}

impl Cut {
    /// Returns a cut that drops packets silently, in both directions.
    pub fn between(from: Many<Role>, to: Many<Role>) -> Cut {
        Cut { from, to, listener: None, one_way: false, answer: None, proxy: false }
    }
}

/// The links between two sets of nodes, in both directions.
#[derive(Clone, PartialEq, Debug, Deserialize, Serialize, JsonSchema)]
#[serde(deny_unknown_fields, remote = "Self")]
pub struct Link {
    /// The nodes on one side of the link.
    pub from: Many<Role>,
    /// The nodes on the other side of the link.
    pub to: Many<Role>,
}

/// The argument of a `reset` step: the two nodes whose connections are reset.
#[derive(Clone, PartialEq, Debug, Deserialize, Serialize, JsonSchema)]
#[serde(deny_unknown_fields, remote = "Self")]
pub struct Between {
    /// The two nodes whose connections are reset.
    pub between: [Role; 2],
}

/// New network parameters for the links between two sets of nodes. Omitted keys keep their values.
#[derive(Clone, PartialEq, Debug, Deserialize, Serialize, JsonSchema)]
#[serde(deny_unknown_fields, remote = "Self")]
pub struct SlowLink {
    /// The nodes on one side of the link.
    pub from: Many<Role>,
    /// The nodes on the other side of the link.
    pub to: Many<Role>,
    /// The one-way latency.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub latency: Option<Span>,
    /// The maximum random delay that is added to the latency.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub jitter: Option<Span>,
    /// The bandwidth, such as `1MB/s`.
    #[schemars(extend("minimum" = 1))]
    #[serde(skip_serializing_if = "Option::is_none")]
    #[serde(default, with = "As::<Option<Bandwidth>>")]
    pub bandwidth: Option<u64>,
    /// The share of packets that the link loses, such as `2%`. TCP retransmits them, and sends more slowly.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub loss: Option<Share>,
    /// If true, only the direction from `from` to `to` changes. Default: both directions.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub one_way: bool,
}

/// The argument of the scenario step `drop_idle`, which makes the network drop idle connections.
#[derive(Clone, PartialEq, Debug, Deserialize, Serialize, JsonSchema)]
#[serde(deny_unknown_fields, remote = "Self")]
pub struct DropIdle {
    /// The nodes that open the connections.
    pub from: Many<Role>,
    /// The nodes that they connect to.
    pub to: Many<Role>,
    /// How long a connection may be idle.
    pub after: Span,
    /// Whether the next packet on a dropped connection is answered with a reset. By default it is lost silently.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub reset: bool,
}

objects!(Cut, Link, Between, SlowLink, DropIdle);
