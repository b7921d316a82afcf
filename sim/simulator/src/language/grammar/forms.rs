//! The arguments of scenario steps that have several JSON forms. For example, `acks` can be a number or a string. These
//! types have hand-written deserializers and JSON Schemas.

use crate::language::grammar::words::{Setting, Span, Table};
use kafka::messages::produce::Acks;
use schemars::{JsonSchema, Schema, SchemaGenerator, json_schema};
use serde::Deserialize;
use serde::de::{self, Deserializer, Error, MapAccess, Visitor};
use std::borrow::Cow;
use std::fmt;

/// A string argument of a scenario step, such as a message to print or an expected error. The scenario file gives
/// either one string for all Kafka releases, or a different string per release.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Sentence {
    /// The scenario file gives a single text, which applies to every Kafka release.
    Always(String),
    /// The scenario file gives a text per Kafka release. The key `else` covers the releases that no other key matches.
    /// Without `else`, those releases have no text.
    InEra(Table<String>),
}

impl Sentence {
    /// Returns all the strings that the scenario file gives for this argument, regardless of the Kafka release.
    pub fn texts(&self) -> impl Iterator<Item = &str> {
        let (always, in_era) = match self {
            Sentence::Always(text) => (Some(text), None),
            Sentence::InEra(table) => (None, Some(table.0.iter().map(|(_, text)| text))),
        };
        always.into_iter().chain(in_era.into_iter().flatten()).map(String::as_str)
    }
}

impl<'de> de::Deserialize<'de> for Sentence {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        struct TextOrTable;
        impl<'de> Visitor<'de> for TextOrTable {
            type Value = Sentence;
            fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                f.write_str(
                    "a string, or a map from Kafka release to string: {\"0.10.2\": \"text A\", \"else\": \"text B\"}",
                )
            }
            fn visit_str<E: Error>(self, text: &str) -> Result<Sentence, E> {
                Ok(Sentence::Always(text.to_owned()))
            }
            fn visit_map<A: MapAccess<'de>>(self, map: A) -> Result<Sentence, A::Error> {
                Ok(Sentence::InEra(Table::deserialize(de::value::MapAccessDeserializer::new(map))?))
            }
        }
        deserializer.deserialize_any(TextOrTable)
    }
}

impl JsonSchema for Sentence {
    fn schema_name() -> Cow<'static, str> {
        "Sentence".into()
    }
    fn json_schema(_: &mut SchemaGenerator) -> Schema {
        json_schema!({
            "description": "A message to print, or the name of an expected error. If it depends on the Kafka \
                 release, write a map from release to string. The key `else` matches all other releases.",
            "anyOf": [
                { "type": "string" },
                { "type": "object", "minProperties": 1, "additionalProperties": { "type": "string" } }
            ]
        })
    }
}

/// A value of `acks`, written as a number or a string.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub struct AcksWord(pub Acks);

impl AcksWord {
    /// Returns the value as it is written in a producer configuration.
    pub fn text(self) -> &'static str {
        match self.0 {
            Acks::All => "all",
            Acks::Leader => "1",
            Acks::None => "0",
        }
    }
}

impl<'de> de::Deserialize<'de> for AcksWord {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let Setting(text) = Setting::deserialize(deserializer)?;
        match text.as_str() {
            "all" | "-1" => Ok(AcksWord(Acks::All)),
            "1" => Ok(AcksWord(Acks::Leader)),
            "0" => Ok(AcksWord(Acks::None)),
            _ => Err(D::Error::custom(format!(
                "`{text}` is not a valid value of acks; expected \"all\", 1 or 0"
            ))),
        }
    }
}

impl JsonSchema for AcksWord {
    fn schema_name() -> Cow<'static, str> {
        "Acks".into()
    }
    fn json_schema(_: &mut SchemaGenerator) -> Schema {
        json_schema!({ "enum": ["all", "-1", "1", "0", -1, 0, 1] })
    }
}

/// The position at which a consumer starts to read.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub struct StartWord(pub kafka::command::StartAt);

impl<'de> de::Deserialize<'de> for StartWord {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        use kafka::command::StartAt;
        struct Word;
        const EXPECTED: &str = "\"earliest\", \"latest\", \"reset\", an offset, or {\"ago\": a duration}";
        impl<'de> Visitor<'de> for Word {
            type Value = StartWord;
            fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                f.write_str(EXPECTED)
            }
            fn visit_str<E: Error>(self, text: &str) -> Result<StartWord, E> {
                match text {
                    "earliest" => Ok(StartWord(StartAt::Earliest)),
                    "latest" => Ok(StartWord(StartAt::Latest)),
                    "reset" => Ok(StartWord(StartAt::Reset)),
                    _ => {
                        Err(E::custom(format!("`{text}` is not a valid start position; expected {EXPECTED}")))
                    }
                }
            }
            fn visit_u64<E: Error>(self, offset: u64) -> Result<StartWord, E> {
                let offset = i64::try_from(offset).map_err(|_| {
                    E::custom("the consumer's start offset is too large for a signed 64-bit integer")
                })?;
                Ok(StartWord(StartAt::Offset(kafka::ids::Offset(offset))))
            }
            fn visit_map<A: MapAccess<'de>>(self, mut map: A) -> Result<StartWord, A::Error> {
                let entry = map.next_entry::<String, Span>()?;
                match (entry, map.next_key::<String>()?) {
                    (Some((key, span)), None) if key == "ago" => Ok(StartWord(StartAt::Ago(span.0))),
                    _ => Err(A::Error::custom(format!(
                        "this is not a valid consumer start position; expected {EXPECTED}"
                    ))),
                }
            }
        }
        deserializer.deserialize_any(Word)
    }
}

impl JsonSchema for StartWord {
    fn schema_name() -> Cow<'static, str> {
        "Start".into()
    }
    fn json_schema(generator: &mut SchemaGenerator) -> Schema {
        json_schema!({
            "anyOf": [
                { "enum": ["earliest", "latest", "reset"] },
                { "type": "integer", "minimum": 0, "maximum": i64::MAX },
                {
                    "type": "object",
                    "properties": { "ago": generator.subschema_for::<Span>() },
                    "required": ["ago"],
                    "additionalProperties": false
                }
            ]
        })
    }
}
