//! The argument of the step `shutdown`.

use crate::language::grammar::words::{Role, Span};
use crate::language::syntax::strict::objects;
use schemars::{JsonSchema, Schema, SchemaGenerator, json_schema};
use serde::de::{self, Deserializer, Error, MapAccess, SeqAccess, Visitor};
use serde::ser::Serializer;
use serde::{Deserialize, Serialize};
use std::borrow::Cow;
use std::fmt;

/// The argument of the scenario step `shutdown`.
#[derive(Clone, PartialEq, Debug)]
pub struct Shutdown {
    /// The broker or controller that gets SIGTERM.
    pub node: Role,
    /// The time after which the process is killed if it has not exited.
    pub grace_period: Option<Span>,
}

#[derive(Deserialize, Serialize, JsonSchema)]
#[serde(deny_unknown_fields, remote = "Self")]
#[schemars(rename = "Shutdown")]
struct ShutdownInFull {
    /// The broker or controller that gets SIGTERM.
    node: Role,
    /// The time after which the process is killed if it has not exited, like `terminationGracePeriodSeconds` in
    /// Kubernetes. Default: no limit.
    #[serde(skip_serializing_if = "Option::is_none")]
    grace_period: Option<Span>,
}

objects!(ShutdownInFull);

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
                let full = ShutdownInFull::deserialize(de::value::MapAccessDeserializer::new(map))?;
                Ok(Shutdown { node: full.node, grace_period: full.grace_period })
            }
        }
        deserializer.deserialize_any(ShortOrFull)
    }
}

impl serde::Serialize for Shutdown {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        if self.grace_period.is_none() {
            return self.node.serialize(serializer);
        }
        let full = ShutdownInFull { node: self.node.clone(), grace_period: self.grace_period };
        Serialize::serialize(&full, serializer)
    }
}

impl JsonSchema for Shutdown {
    fn inline_schema() -> bool {
        true
    }
    fn schema_name() -> Cow<'static, str> {
        "ShortOrFullShutdown".into()
    }
    fn json_schema(generator: &mut SchemaGenerator) -> Schema {
        json_schema!({
            "anyOf": [generator.subschema_for::<Role>(), generator.subschema_for::<ShutdownInFull>()]
        })
    }
}
