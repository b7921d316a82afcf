//! The arguments of the steps that manage topics, partitions, replicas and znodes with Kafka's admin tools.

use super::Sentence;
use crate::language::grammar::cluster::TopicSpec;
use crate::language::grammar::words::{Partition, Setting, Table};
use crate::language::syntax::strict::objects;
use crate::language::syntax::tagged;
use schemars::{JsonSchema, Schema, SchemaGenerator, json_schema};
use serde::de::{self, Deserializer, Error, MapAccess, Visitor};
use serde::{Deserialize, Serialize};
use std::borrow::Cow;
use std::fmt;

/// A topic to create: its name, and the same keys as an entry of `cluster.topics`.
#[derive(Clone, PartialEq, Debug, Serialize)]
pub struct CreateTopic {
    /// The name of the topic.
    pub topic: String,
    /// The partitions, replicas and settings of the topic.
    #[serde(flatten)]
    pub spec: TopicSpec,
    /// The name of the Kafka error that the request must fail with, or a map from release to error name.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub refused: Option<Sentence>,
}

impl<'de> de::Deserialize<'de> for CreateTopic {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        struct Named;
        impl<'de> Visitor<'de> for Named {
            type Value = CreateTopic;
            fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                f.write_str("an object with the topic's name (`topic`), its replicas and its settings")
            }
            fn visit_map<A: MapAccess<'de>>(self, mut map: A) -> Result<CreateTopic, A::Error> {
                let (mut topic, mut refused) = (None, None);
                let spec = TopicSpec::read(&mut map, |key, map| match key {
                    "topic" => tagged::once(&mut topic, key, map),
                    "refused" => tagged::once(&mut refused, key, map),
                    _ => Ok(false),
                })?;
                let topic = topic.ok_or_else(|| A::Error::missing_field("topic"))?;
                Ok(CreateTopic { topic, spec, refused })
            }
        }
        deserializer.deserialize_map(Named)
    }
}

impl JsonSchema for CreateTopic {
    fn schema_name() -> Cow<'static, str> {
        "CreateTopic".into()
    }
    fn json_schema(generator: &mut SchemaGenerator) -> Schema {
        let mut schema = TopicSpec::json_schema(generator);
        let name = json_schema!({ "type": "string", "description": "The name of the topic." });
        schema.ensure_object()["properties"]["topic"] = name.to_value();
        let about = "The name of the Kafka error that the request must fail with, or a map from release to error name.";
        let mut refused = generator.subschema_for::<Sentence>();
        refused.insert("description".to_owned(), about.into());
        schema.ensure_object()["properties"]["refused"] = refused.to_value();
        schema.insert("required".to_owned(), serde_json::json!(["topic"]));
        schema
    }
}

/// A change of topic settings.
#[derive(Clone, PartialEq, Debug, Deserialize, Serialize, JsonSchema)]
#[serde(deny_unknown_fields, remote = "Self")]
pub struct SetTopic {
    /// The name of the topic.
    pub topic: String,
    /// The settings to change, by their Kafka names. `null` removes a setting.
    pub settings: Table<Option<Setting>>,
}

/// An increase of a topic's partition count.
#[derive(Clone, PartialEq, Debug, Deserialize, Serialize, JsonSchema)]
#[serde(deny_unknown_fields, remote = "Self")]
pub struct AddPartitions {
    /// The name of the topic.
    pub topic: String,
    /// The new total number of partitions.
    pub partitions: i32,
    /// The broker ids of each new partition's replicas. Default: assigned as Kafka assigns them.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub assignment: Option<Vec<Vec<i32>>>,
    /// The name of the Kafka error that the request must fail with.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub refused: Option<String>,
}

/// A topic to delete.
#[derive(Clone, PartialEq, Debug, Deserialize, Serialize, JsonSchema)]
#[serde(deny_unknown_fields, remote = "Self")]
pub struct DeleteTopic {
    /// The name of the topic.
    pub topic: String,
    /// The name of the Kafka error that the request must fail with, or a map from release to error name.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub refused: Option<Sentence>,
}

/// The records to delete from the start of a partition.
#[derive(Clone, PartialEq, Debug, Deserialize, Serialize, JsonSchema)]
#[serde(deny_unknown_fields, remote = "Self")]
pub struct DeleteRecords {
    /// The partition to delete records from.
    pub of: Partition,
    /// The first offset to keep. -1 means the high watermark.
    pub before: i64,
    /// The name of the Kafka error that the request must fail with, or a map from release to error name.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub refused: Option<Sentence>,
}

objects!(SetTopic, AddPartitions, DeleteTopic, DeleteRecords);
