//! The arguments of the steps with which applications send records and read assigned partitions.

use super::{AcksWord, StartWord};
use crate::language::grammar::short_forms::{As, List, ValueSize};
use crate::language::grammar::words::{Destination, Many, Partition, Span};
use crate::language::syntax::strict::objects;
use schemars::JsonSchema;
use serde::{Deserialize, Deserializer, Serialize};

/// The default size in bytes of a generated record value.
pub const SIZE: u32 = 100;

/// The `value` of a `produce` step.
#[derive(Clone, PartialEq, Eq, Debug, Deserialize, Serialize)]
#[serde(from = "Option<String>", into = "Option<String>")]
pub enum RecordValue {
    /// The text that identifies the record.
    Text(String),
    /// A tombstone, which is written as `null`.
    Tombstone,
}

impl From<Option<String>> for RecordValue {
    fn from(value: Option<String>) -> RecordValue {
        value.map_or(RecordValue::Tombstone, RecordValue::Text)
    }
}

impl From<RecordValue> for Option<String> {
    fn from(value: RecordValue) -> Option<String> {
        match value {
            RecordValue::Text(text) => Some(text),
            RecordValue::Tombstone => None,
        }
    }
}

/// Deserializes a `value` key that is present. Serde's default would take `null` for an omitted key.
fn present<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Option<RecordValue>, D::Error> {
    RecordValue::deserialize(deserializer).map(Some)
}

/// The records to send: one `value`, a list of `values`, or `count` generated records of `size` bytes.
#[derive(Clone, PartialEq, Debug, Deserialize, Serialize, JsonSchema)]
#[serde(deny_unknown_fields, remote = "Self")]
pub struct Produce {
    /// The partition to send to, or a topic in which the producer chooses a partition for each record.
    pub to: Destination,
    /// The value of a single record. The output of the run identifies the record by this value, so it must be unique in
    /// the scenario. `null` sends a tombstone.
    #[serde(default, skip_serializing_if = "Option::is_none", deserialize_with = "present")]
    #[schemars(with = "Option<String>")]
    pub value: Option<RecordValue>,
    /// The values of several records. They are sent in one batch, unless `every` is given.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[serde(default, with = "As::<Option<List<String>>>")]
    pub values: Option<Vec<String>>,
    /// The number of records to generate. Their values are derived from the producer's name.
    #[schemars(range(min = 1, max = 1_000_000))]
    #[serde(skip_serializing_if = "Option::is_none")]
    pub count: Option<u64>,
    /// The size of each value that `count` generates, such as `1kB`. Default: 100 bytes.
    #[schemars(extend("minimum" = 1, "maximum" = 1_000_000))]
    #[serde(skip_serializing_if = "Option::is_none")]
    #[serde(default, with = "As::<Option<ValueSize>>")]
    pub size: Option<u32>,
    /// The `acks` setting that the producer must have. If `by` is omitted, the step uses the first producer with this
    /// setting. A producer is created if there is none.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub acks: Option<AcksWord>,
    /// The name of the producer. Default: the first producer whose `acks` setting matches this step's `acks`. It is
    /// created if there is none.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub by: Option<String>,
    /// The key of the records.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub key: Option<String>,
    /// The interval between two records. Without it, all records are sent in one batch.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub every: Option<Span>,
}

/// A manual partition assignment for a consumer.
#[derive(Clone, PartialEq, Debug, Deserialize, Serialize, JsonSchema)]
#[serde(deny_unknown_fields, remote = "Self")]
pub struct Consume {
    /// The name of the consumer. Default: `consumer-1`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub by: Option<String>,
    /// The partitions to read.
    pub from: Many<Partition>,
    /// The start position: `earliest`, `latest`, `reset` (follow `auto.offset.reset`; the default), an offset, or a
    /// time such as `{"ago": "10s"}`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub start: Option<StartWord>,
}

/// Steady traffic: a producer sends records once per interval, to the partitions or topics in round-robin order.
#[derive(Clone, PartialEq, Debug, Deserialize, Serialize, JsonSchema)]
#[serde(deny_unknown_fields, remote = "Self")]
pub struct Workload {
    /// The name of the producer. Default: `producer-1`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub by: Option<String>,
    /// The partitions or topics to send to, in round-robin order.
    pub to: Many<Destination>,
    /// The interval at which the producer sends records.
    pub every: Span,
    /// The number of records that the producer sends in each interval. Default: 1.
    #[schemars(range(min = 1, max = 10_000))]
    #[serde(skip_serializing_if = "Option::is_none")]
    pub records: Option<u32>,
    /// The size of each value, such as `1kB`. Default: 100 bytes.
    #[schemars(extend("minimum" = 1, "maximum" = 1_000_000))]
    #[serde(skip_serializing_if = "Option::is_none")]
    #[serde(default, with = "As::<Option<ValueSize>>")]
    pub size: Option<u32>,
    /// How many times the producer sends records. Give either `count` or `for`.
    #[schemars(range(min = 1, max = 1_000_000))]
    #[serde(skip_serializing_if = "Option::is_none")]
    pub count: Option<u64>,
    /// How long the traffic lasts. Give either `count` or `for`.
    #[serde(rename = "for", skip_serializing_if = "Option::is_none")]
    pub during: Option<Span>,
}

objects!(Produce, Consume, Workload);

impl Produce {
    /// Returns whether the `produce` step sends a tombstone, which is written as `"value": null`. For backward
    /// compatibility, the null is ignored if the step also has `values` or `count`.
    pub fn sends_tombstone(&self) -> bool {
        self.value == Some(RecordValue::Tombstone) && self.values.is_none() && self.count.is_none()
    }

    /// Returns the record value in the `value` key of this `produce` step. Returns `None` if the key is missing or is
    /// `null` (a tombstone).
    pub(crate) fn single_value(&self) -> Option<&String> {
        match &self.value {
            Some(RecordValue::Text(text)) => Some(text),
            Some(RecordValue::Tombstone) | None => None,
        }
    }

    /// Returns the number and the value size of the records that this `produce` step generates: `count` records, or one
    /// tombstone of size 0. Returns `None` if the step generates no records.
    pub fn nameless(&self) -> Option<(u64, u32)> {
        match self.sends_tombstone() {
            true => Some((1, 0)),
            false => self.count.map(|count| (count, self.size.unwrap_or(SIZE))),
        }
    }

    /// Returns the record values that the `produce` step gives explicitly, in `value` or `values`.
    pub fn named(&self) -> impl Iterator<Item = &String> {
        self.single_value().into_iter().chain(self.values.iter().flatten())
    }
}

impl Workload {
    /// Returns how many times the producer of a `workload` step sends records. The second value is the JSON key that
    /// determines this number, `count` or `for`. Error messages point to that key.
    pub fn sends(&self) -> (u64, &'static str) {
        match (self.count, self.during) {
            (Some(count), _) => (count, "count"),
            (None, during) => (during.map_or(0, |span| span.0.0.div_ceil(self.every.0.0.max(1))), "for"),
        }
    }
}
