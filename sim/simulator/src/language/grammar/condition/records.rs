//! The argument of the condition `read`.

use crate::language::grammar::words::Many;
use schemars::JsonSchema;
use serde::de::{self, Deserializer, Error, Visitor};
use serde::{Deserialize, Serialize};
use std::fmt;

/// The argument of a scenario's `read` condition: the records that must have been read, and optionally the consumer
/// that must have read them.
#[derive(Clone, PartialEq, Debug, Deserialize, Serialize, JsonSchema)]
#[serde(deny_unknown_fields, remote = "Self")]
#[schemars(description = "")]
pub struct Reading {
    /// The values of the records.
    #[serde(rename = "value")]
    pub values: Many<String>,
    /// The name of the consumer. Default: any consumer.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub by: Option<String>,
}

impl<'de> de::Deserialize<'de> for Reading {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        struct ShortOrFull;
        impl<'de> Visitor<'de> for ShortOrFull {
            type Value = Reading;
            fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                f.write_str(
                    "the record values to be read: \"m1\", a list, or {\"value\": \"m1\", \"by\": \"consumer-1\"}",
                )
            }
            fn visit_str<E: Error>(self, value: &str) -> Result<Reading, E> {
                Ok(Reading { values: Many(vec![value.to_owned()]), by: None })
            }
            fn visit_seq<A: de::SeqAccess<'de>>(self, list: A) -> Result<Reading, A::Error> {
                let values = Many::deserialize(de::value::SeqAccessDeserializer::new(list))?;
                Ok(Reading { values, by: None })
            }
            fn visit_map<A: de::MapAccess<'de>>(self, map: A) -> Result<Reading, A::Error> {
                Reading::deserialize(de::value::MapAccessDeserializer::new(map))
            }
        }
        deserializer.deserialize_any(ShortOrFull)
    }
}
