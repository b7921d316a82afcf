//! Conditions on records: whether they were acknowledged, failed or were read.

use super::{Claim, claim};
use crate::scenarios::check::mentions::value;
use crate::scenarios::names::{ClientKind, Names};
use crate::scenarios::problem::Problem;
use crate::scenarios::run::sends::SendResult;
use crate::scenarios::run::watch::Watch;
use crate::scenarios::source::{Found, Path};
use crate::scenarios::strict::objects;
use crate::scenarios::words::Many;
use schemars::JsonSchema;
use serde::de::{self, Deserializer, Error, Visitor};
use serde::{Deserialize, Serialize};
use std::fmt;

/// The argument of a scenario's `read` condition: the records that must have been read, and optionally the consumer
/// that must have read them.
#[derive(Clone, PartialEq, Debug)]
pub struct Reading {
    /// The values of the records.
    pub values: Many<String>,
    /// The name of the consumer. `None` matches any consumer.
    pub by: Option<String>,
}

#[derive(Deserialize, Serialize, JsonSchema)]
#[serde(deny_unknown_fields, remote = "Self")]
#[schemars(rename = "Reading")]
pub(in crate::scenarios) struct ReadingInFull {
    /// The values of the records.
    pub(in crate::scenarios) value: Many<String>,
    /// The name of the consumer. Default: any consumer.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(in crate::scenarios) by: Option<String>,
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
                let full = ReadingInFull::deserialize(de::value::MapAccessDeserializer::new(map))?;
                Ok(Reading { values: full.value, by: full.by })
            }
        }
        deserializer.deserialize_any(ShortOrFull)
    }
}

impl JsonSchema for Reading {
    fn inline_schema() -> bool {
        true
    }
    fn schema_name() -> std::borrow::Cow<'static, str> {
        "ShortOrFullReading".into()
    }
    fn json_schema(generator: &mut schemars::SchemaGenerator) -> schemars::Schema {
        schemars::json_schema!({
            "anyOf": [
                generator.subschema_for::<Many<String>>(),
                generator.subschema_for::<ReadingInFull>(),
            ]
        })
    }
}

objects!(ReadingInFull);

fn values(names: &Names, many: &Many<String>, path: &Path) -> Result<(), Found> {
    many.0.iter().enumerate().try_for_each(|(index, one)| value(names, one, &path.index(index)))
}

fn in_words(values: &Many<String>, watch: &Watch<'_>) -> Vec<String> {
    let (ledger, nodes) = (&watch.world.checks.ledger, &watch.world.nodes);
    values.0.iter().map(|value| watch.sends.in_words(value, ledger, nodes, watch.era)).collect()
}

impl Claim<Many<String>> for claim::Acked {
    fn check(many: &Many<String>, names: &Names, path: &Path) -> Result<(), Found> {
        values(names, many, path)
    }

    fn holds(many: &Many<String>, watch: &Watch<'_>) -> bool {
        many.0.iter().all(|value| matches!(watch.result_of(value), Some(SendResult::Acked(_))))
    }

    fn what_is(many: &Many<String>, watch: &Watch<'_>) -> Vec<String> {
        in_words(many, watch)
    }

    fn say(many: &Many<String>, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} acked", many.0.join(", "))
    }
}

impl Claim<Many<String>> for claim::Failed {
    fn check(many: &Many<String>, names: &Names, path: &Path) -> Result<(), Found> {
        values(names, many, path)
    }

    fn holds(many: &Many<String>, watch: &Watch<'_>) -> bool {
        many.0.iter().all(|value| matches!(watch.result_of(value), Some(SendResult::Failed(..))))
    }

    fn what_is(many: &Many<String>, watch: &Watch<'_>) -> Vec<String> {
        in_words(many, watch)
    }

    fn say(many: &Many<String>, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} failed", many.0.join(", "))
    }
}

impl Claim<Reading> for claim::Read {
    fn check(reading: &Reading, names: &Names, path: &Path) -> Result<(), Found> {
        let consumers = names.clients.iter().filter(|client| client.kind == ClientKind::Consumer);
        let mut consumers = consumers.map(|client| client.name.as_str());
        if reading
            .by
            .as_ref()
            .map_or(!names.share_consumers.is_empty(), |by| names.share_consumers.contains(by))
        {
            let problem = Problem::new("`read` does not see the records of a share consumer");
            return Err((
                path.clone(),
                problem.help("use the condition `share`, or name another consumer in `by`"),
            ));
        }
        let Some(by) = &reading.by else { return values(names, &reading.values, path) };
        if !consumers.clone().any(|name| name == by) {
            let problem = Problem::new(format!("there is no consumer `{by}`"));
            let problem = problem.near_or_list(by, consumers.by_ref()).help(
                "declare the consumer in `cluster.clients`; a `consume` step creates only consumer-1 automatically",
            );
            return Err((path.key("by"), problem));
        }
        values(names, &reading.values, &path.key("value"))
    }

    fn holds(reading: &Reading, watch: &Watch<'_>) -> bool {
        let by = reading.by.as_ref().map(|name| watch.world.nodes.find(name));
        reading.values.0.iter().all(|value| match by {
            None => watch.sends.is_read(value, None),
            Some(None) => false,
            Some(by) => watch.sends.is_read(value, by),
        })
    }

    fn what_is(reading: &Reading, watch: &Watch<'_>) -> Vec<String> {
        in_words(&reading.values, watch)
    }

    fn say(reading: &Reading, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} read", reading.values.0.join(", "))?;
        reading.by.as_ref().map_or(Ok(()), |by| write!(f, " by {by}"))
    }
}
