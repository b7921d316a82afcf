//! The argument of the step `shutdown`.

use crate::language::grammar::words::{Role, Span};
use schemars::JsonSchema;
use serde::de::{self, Deserializer, Error, MapAccess, SeqAccess, Visitor};
use serde::ser::Serializer;
use serde::{Deserialize, Serialize};
use std::fmt;

/// The argument of the scenario step `shutdown`.
#[derive(Clone, PartialEq, Debug, Deserialize, Serialize, JsonSchema)]
#[serde(deny_unknown_fields, remote = "Self")]
#[schemars(description = "")]
pub struct Shutdown {
    /// The broker or controller that gets SIGTERM.
    pub node: Role,
    /// The time after which the process is killed if it has not exited, like `terminationGracePeriodSeconds` in
    /// Kubernetes. Default: no limit.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub grace_period: Option<Span>,
}

impl From<Role> for Shutdown {
    fn from(node: Role) -> Shutdown {
        Shutdown { node, grace_period: None }
    }
}

impl<'de> de::Deserialize<'de> for Shutdown {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        struct ShortOrFull;
        impl<'de> Visitor<'de> for ShortOrFull {
            type Value = Shutdown;
            fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                f.write_str("a node name, or an object such as {\"node\": ..., \"grace_period\": \"30s\"}")
            }
            fn visit_str<E: Error>(self, text: &str) -> Result<Shutdown, E> {
                Role::parse(text).map(Shutdown::from).map_err(E::custom)
            }
            fn visit_seq<A: SeqAccess<'de>>(self, list: A) -> Result<Shutdown, A::Error> {
                Role::read_list(list).map(Shutdown::from)
            }
            fn visit_map<A: MapAccess<'de>>(self, map: A) -> Result<Shutdown, A::Error> {
                Shutdown::deserialize(de::value::MapAccessDeserializer::new(map))
            }
        }
        deserializer.deserialize_any(ShortOrFull)
    }
}

impl serde::Serialize for Shutdown {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        match self.grace_period {
            None => self.node.serialize(serializer),
            Some(_) => Shutdown::serialize(self, serializer),
        }
    }
}
