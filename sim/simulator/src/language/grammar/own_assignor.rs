//! A custom partition assignor that a scenario describes as data. It models an application's own
//! `ConsumerPartitionAssignor`.

use crate::language::grammar::words::{Many, Partition, Table};
use kafka::collections::Collect;
use kafka::consumer::assignor::{Assignor, CustomAssignment, CustomAssignor};
use schemars::{JsonSchema, Schema, SchemaGenerator, json_schema};
use serde::de::{self, Deserialize, Deserializer, Error, MapAccess, Visitor};
use serde::{Serialize, Serializer};
use std::borrow::Cow;
use std::fmt;
use std::sync::Arc;

/// The assignment that a custom assignor produces.
#[derive(Clone, PartialEq, Debug)]
pub enum OwnAssignor {
    /// The custom assignor gives all partitions to every member of the consumer group.
    EverythingToEveryone,
    /// The custom assignor always returns this fixed map from consumer to partitions. A consumer that is not listed is
    /// assigned no partitions.
    Fixed(Table<Many<Partition>>),
}

const EVERYTHING: &str = "everything-to-everyone";

impl OwnAssignor {
    /// Converts a custom partition assignor as described in a scenario file to the `Assignor` that the simulated
    /// consumer uses.
    pub fn assignor(&self) -> Assignor {
        let (name, deals) = match self {
            OwnAssignor::EverythingToEveryone => (EVERYTHING, CustomAssignment::EverythingToEveryone),
            OwnAssignor::Fixed(table) => {
                let of = |many: &Many<Partition>| many.0.iter().map(|partition| partition.0).collect();
                let fixed = table.0.iter().map(|(name, many)| (Arc::from(name.as_str()), of(many)));
                ("fixed", CustomAssignment::Fixed(fixed.collect_btree_map()))
            }
        };
        Assignor::Custom(CustomAssignor { name: name.into(), deals })
    }
}

impl<'de> Deserialize<'de> for OwnAssignor {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        struct WordOrTable;
        impl<'de> Visitor<'de> for WordOrTable {
            type Value = OwnAssignor;
            fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                f.write_str(
                    "`everything-to-everyone`, or a map from consumer to partitions: {\"consumer-1\": \"orders-0\"}",
                )
            }
            fn visit_str<E: Error>(self, text: &str) -> Result<OwnAssignor, E> {
                match text {
                    EVERYTHING => Ok(OwnAssignor::EverythingToEveryone),
                    other => Err(E::invalid_value(de::Unexpected::Str(other), &self)),
                }
            }
            fn visit_map<A: MapAccess<'de>>(self, map: A) -> Result<OwnAssignor, A::Error> {
                Ok(OwnAssignor::Fixed(Table::deserialize(de::value::MapAccessDeserializer::new(map))?))
            }
        }
        deserializer.deserialize_any(WordOrTable)
    }
}

impl Serialize for OwnAssignor {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        match self {
            OwnAssignor::EverythingToEveryone => EVERYTHING.serialize(serializer),
            OwnAssignor::Fixed(table) => table.serialize(serializer),
        }
    }
}

impl JsonSchema for OwnAssignor {
    fn schema_name() -> Cow<'static, str> {
        "OwnAssignor".into()
    }
    fn json_schema(generator: &mut SchemaGenerator) -> Schema {
        let partitions = generator.subschema_for::<Many<Partition>>();
        json_schema!({
            "description": "A custom partition assignor for a consumer group. `everything-to-everyone` assigns all \
                 partitions to every member. A map from consumer name to partitions is a fixed assignment.",
            "anyOf": [{ "const": EVERYTHING }, { "type": "object", "additionalProperties": partitions }]
        })
    }
}
