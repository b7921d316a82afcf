//! The argument of the step `records`, which sets the timestamps, keys and tombstones of later records.

use crate::language::grammar::words::{Jump, Many};
use crate::language::syntax::strict::{is_default, objects, words};
use schemars::{JsonSchema, Schema, SchemaGenerator, json_schema};
use serde::de::{Error, Visitor};
use serde::{Deserialize, Deserializer, Serialize, Serializer};
use std::borrow::Cow;
use std::fmt;

/// The largest record timestamp that a scenario may give as a number. It is large enough for today's Unix time in
/// nanoseconds, and small enough that subtracting two timestamps cannot overflow an `i64`.
const LARGEST_TIMESTAMP: i64 = 4_000_000_000_000_000_000;

/// The argument of the `records` step: the timestamps, keys and tombstones of the records that later `produce` and
/// `workload` steps send. An omitted option is reset to its default, even if an earlier `records` step set it.
#[derive(Clone, PartialEq, Default, Debug, Deserialize, Serialize, JsonSchema)]
#[serde(deny_unknown_fields, remote = "Self")]
pub struct Records {
    /// The names of one or more producers. Default: all producers.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub by: Option<Many<String>>,
    /// The timestamp of each record. The default is `now`, the producer's wall clock. A duration such as `-24h` is
    /// added to that clock. `seconds` and `microseconds` give that clock in the wrong unit. `none` gives -1. A number
    /// is taken as milliseconds since 1970.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub timestamp: Option<RecordTimestamp>,
    /// Gives a key to each record whose step has no `key`. Takes an object with the `count` of different keys and their
    /// `distribution`: `uniform` (the default), `zipf` or `round-robin`. The keys are `key-0`, `key-1` and so on.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub keys: Option<Keys>,
    /// The probability that a generated record has a null value, such as `10%`. Default: `0%`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub tombstones: Option<Percent>,
}

/// The generated keys of records: `key-0`, `key-1` and so on.
#[derive(Copy, Clone, PartialEq, Eq, Debug, Deserialize, Serialize, JsonSchema)]
#[serde(deny_unknown_fields, remote = "Self")]
pub struct Keys {
    /// The number of different keys.
    #[schemars(range(min = 1, max = 1_000_000))]
    pub count: u32,
    /// How each record's key is chosen. Default: `uniform`.
    #[serde(default, skip_serializing_if = "is_default")]
    pub distribution: KeyDistribution,
}

/// How the key of a record is chosen.
#[derive(Copy, Clone, PartialEq, Eq, Default, Debug, Deserialize, Serialize, JsonSchema)]
#[serde(rename_all = "kebab-case", remote = "Self")]
pub enum KeyDistribution {
    /// Every key is equally likely.
    #[default]
    Uniform,
    /// A few keys are frequent: `key-0` is twice as likely as `key-1`, and three times as likely as `key-2`.
    Zipf,
    /// The records get the keys `key-0`, `key-1` and so on in order, and then `key-0` again.
    RoundRobin,
}

objects!(Records, Keys);
words!(KeyDistribution);

/// The timestamp that an application gives its records.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub enum RecordTimestamp {
    /// The application gives no timestamp, so the producer uses its wall clock.
    Now,
    /// The producer's wall clock plus a positive or negative duration.
    Shifted(Jump),
    /// The producer's wall clock in seconds instead of milliseconds.
    Seconds,
    /// The producer's wall clock in microseconds instead of milliseconds.
    Microseconds,
    /// A number of milliseconds since 1970, or -1 for a record without a timestamp.
    Fixed(i64),
}

const TIMESTAMP_FORMS: &str = "\"now\", a duration such as \"-24h\", \"seconds\", \"microseconds\", \"none\", or a \
    number of milliseconds since 1970";

impl<'de> Deserialize<'de> for RecordTimestamp {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        struct TextOrNumber;
        impl Visitor<'_> for TextOrNumber {
            type Value = RecordTimestamp;
            fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                f.write_str(TIMESTAMP_FORMS)
            }
            fn visit_str<E: Error>(self, text: &str) -> Result<RecordTimestamp, E> {
                match (text.to_ascii_lowercase().as_str(), text.trim().parse()) {
                    ("now", _) => Ok(RecordTimestamp::Now),
                    ("seconds", _) => Ok(RecordTimestamp::Seconds),
                    ("microseconds", _) => Ok(RecordTimestamp::Microseconds),
                    ("none", _) => Ok(RecordTimestamp::Fixed(-1)),
                    (_, Ok(number)) => self.visit_i64(number),
                    _ => Jump::parse(text.strip_prefix('+').unwrap_or(text))
                        .map(RecordTimestamp::Shifted)
                        .map_err(|why| match why.contains("is not a duration") {
                            true => {
                                E::custom(format!("`{text}` is not a timestamp; expected {TIMESTAMP_FORMS}"))
                            }
                            false => E::custom(why),
                        }),
                }
            }
            fn visit_i64<E: Error>(self, number: i64) -> Result<RecordTimestamp, E> {
                match number {
                    -1..=LARGEST_TIMESTAMP => Ok(RecordTimestamp::Fixed(number)),
                    _ => Err(out_of_range(number)),
                }
            }
            fn visit_u64<E: Error>(self, number: u64) -> Result<RecordTimestamp, E> {
                self.visit_i64(i64::try_from(number).map_err(|_| out_of_range::<E>(number))?)
            }
        }
        deserializer.deserialize_any(TextOrNumber)
    }
}

fn out_of_range<E: Error>(number: impl fmt::Display) -> E {
    E::custom(format!(
        "`{number}` is not a timestamp; expected 0 to {LARGEST_TIMESTAMP} milliseconds since 1970, or a duration \
         such as \"-24h\""
    ))
}

impl Serialize for RecordTimestamp {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        match self {
            RecordTimestamp::Now => serializer.serialize_str("now"),
            RecordTimestamp::Shifted(jump) => serializer.collect_str(jump),
            RecordTimestamp::Seconds => serializer.serialize_str("seconds"),
            RecordTimestamp::Microseconds => serializer.serialize_str("microseconds"),
            RecordTimestamp::Fixed(-1) => serializer.serialize_str("none"),
            RecordTimestamp::Fixed(millis) => serializer.serialize_i64(*millis),
        }
    }
}

impl JsonSchema for RecordTimestamp {
    fn schema_name() -> Cow<'static, str> {
        "RecordTimestamp".into()
    }
    fn json_schema(_: &mut SchemaGenerator) -> Schema {
        json_schema!({ "anyOf": [
            { "type": "string", "enum": ["now", "seconds", "microseconds", "none"] },
            { "type": "string", "pattern": format!("^[-+]?{}$", crate::language::grammar::words::SPAN_PATTERN) },
            { "type": "integer", "minimum": -1, "maximum": LARGEST_TIMESTAMP },
        ] })
    }
}

impl fmt::Display for RecordTimestamp {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match *self {
            RecordTimestamp::Now | RecordTimestamp::Shifted(Jump { millis: 0 }) => {
                f.write_str("current timestamps")
            }
            RecordTimestamp::Shifted(Jump { millis: millis @ ..0 }) => {
                write!(f, "timestamps {duration} in the past", duration = Jump { millis: -millis })
            }
            RecordTimestamp::Shifted(duration) => write!(f, "timestamps {duration} in the future"),
            RecordTimestamp::Seconds => f.write_str("timestamps in seconds instead of milliseconds"),
            RecordTimestamp::Microseconds => {
                f.write_str("timestamps in microseconds instead of milliseconds")
            }
            RecordTimestamp::Fixed(-1) => f.write_str("no timestamp (-1)"),
            RecordTimestamp::Fixed(epoch_millis) => write!(f, "the fixed timestamp {epoch_millis}"),
        }
    }
}

/// A whole percentage from 0 to 100: `"10%"`.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub struct Percent(u8);

impl Percent {
    /// Returns the percentage `percent`, or `None` if it is above 100.
    pub fn new(percent: u8) -> Option<Percent> {
        (percent <= 100).then_some(Percent(percent))
    }

    /// Returns the percentage as a number from 0 to 100.
    pub fn get(self) -> u8 {
        self.0
    }

    fn parse(text: &str) -> Result<Percent, String> {
        let number = text.trim().strip_suffix('%').and_then(|number| number.trim_end().parse().ok());
        number.and_then(Percent::new).ok_or_else(|| {
            format!("`{text}` is not a percentage; expected a whole number from \"0%\" to \"100%\"")
        })
    }
}

crate::language::grammar::words::from_text!(Percent, "a percentage such as \"10%\"", {
    "type": "string",
    "description": "A whole percentage from 0% to 100%.",
    "pattern": "^ *[0-9]{1,3} *% *$"
});

impl Serialize for Percent {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_str(&format_args!("{}%", self.0))
    }
}

impl Keys {
    /// Creates the `keys` option of a `records` step. Each record gets one of `count` different keys, chosen according
    /// to `distribution`.
    pub fn new(count: u32, distribution: KeyDistribution) -> Keys {
        Keys { count, distribution }
    }
}

impl Records {
    /// Returns whether the step changes the records of this producer.
    pub fn applies_to(&self, producer: &str) -> bool {
        self.by.as_ref().is_none_or(|by| by.0.iter().any(|name| name == producer))
    }
}

/// The prefix of the record keys that the simulator generates: `key-0`, `key-1` and so on.
pub(crate) const KEY_PREFIX: &str = "key-";

/// Returns whether `key` is among the first `count` record keys that the simulator generates: `key-0`, `key-1` and so
/// on.
pub fn is_generated_key(key: &str, count: u32) -> bool {
    let number = key.strip_prefix(KEY_PREFIX).and_then(|number| number.parse::<u32>().ok());
    number.is_some_and(|number| number < count && key == format!("{KEY_PREFIX}{number}"))
}
