//! The arguments of the steps that change addresses and advertised listeners, or stop DNS.

pub use crate::language::grammar::network::HostWord;

use crate::language::grammar::network::ListenerWord;
use crate::language::grammar::words::{Role, Span, from_text};
use crate::language::syntax::strict::{any_case, objects};
use schemars::{JsonSchema, Schema, SchemaGenerator, json_schema};
use serde::de::{Deserializer, Error, Visitor};
use serde::ser::Serializer;
use serde::{Deserialize, Serialize};
use std::borrow::Cow;
use std::fmt;

const NEW: &str = "new";
const FORMER_OF: &str = "former of ";

/// The address with which a node starts again.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum NewAddress {
    /// An address that no machine has had.
    New,
    /// The address at which another node ran before it went down or moved.
    FormerOf(Role),
}

from_text!(NewAddress, "\"new\", or an address such as \"former of broker-1\"", {
    "type": "string",
    "description": "An IP address: new, or the one at which another node ran before, as in former of broker-1.",
    "pattern": format!("^({}|{}.+)$", any_case(NEW), any_case(FORMER_OF))
});

impl NewAddress {
    /// Parses `new`, or an address such as `former of broker-1`.
    pub fn parse(text: &str) -> Result<NewAddress, String> {
        match text.split_at_checked(FORMER_OF.len()) {
            _ if text.eq_ignore_ascii_case(NEW) => Ok(NewAddress::New),
            Some((words, node)) if words.eq_ignore_ascii_case(FORMER_OF) => {
                Role::parse(node).map(NewAddress::FormerOf)
            }
            _ => Err(format!(
                "`{text}` is not an address; expected `new`, or one such as `former of broker-1`"
            )),
        }
    }
}

impl fmt::Display for NewAddress {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            NewAddress::New => f.pad(NEW),
            NewAddress::FormerOf(node) => write!(f, "{FORMER_OF}{node}"),
        }
    }
}

impl Serialize for NewAddress {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_str(self)
    }
}

/// The argument of the scenario step `advertise`, which changes an entry of a broker's `advertised.listeners`.
#[derive(Clone, PartialEq, Debug, Deserialize, Serialize, JsonSchema)]
#[serde(deny_unknown_fields, remote = "Self")]
pub struct Advertise {
    /// The broker, or a rack or a list of brokers.
    pub node: Role,
    /// The listener: `clients` or `brokers`.
    pub listener: ListenerWord,
    /// The host that the broker advertises from its next start on.
    #[serde(rename = "as")]
    pub host: HostWord,
}

/// The argument of the scenario step `dns_outage`.
#[derive(Clone, PartialEq, Debug, Deserialize, Serialize, JsonSchema)]
#[serde(deny_unknown_fields, remote = "Self")]
pub struct DnsOutage {
    /// How long lookups fail.
    #[serde(rename = "for")]
    pub span: Span,
}

objects!(Advertise, DnsOutage);
