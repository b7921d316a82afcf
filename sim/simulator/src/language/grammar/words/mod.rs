//! The basic value types of scenario files: durations, partitions, settings, and one-or-many lists.
//!
//! Each type has a single parser, so that an invalid value is reported at its position in the file. The type's JSON
//! Schema accepts the same strings as its parser. Whether a broker or topic exists is checked later, by
//! [`crate::language::check::validate`].

pub mod quantities;
pub mod role;

pub use crate::language::limits::LONGEST_SPAN;
pub use quantities::{Bandwidth, ByteSize, CpuTime, Share};
pub use role::Role;

use crate::language::limits::{LONGEST_JUMP, Shown};
use crate::language::syntax::strict::any_case;
use kafka::collections::SortedSet;
use kafka::ids::TopicPartition;
use kafka::time::Micros;
use schemars::{JsonSchema, Schema, SchemaGenerator, json_schema};
use serde::de::{Deserialize, Deserializer, Error, MapAccess, SeqAccess, Visitor, value};
use std::borrow::Cow;
use std::fmt;
use std::marker::PhantomData;

/// Implements `Deserialize` and `JsonSchema` for a type that is parsed from a string.
macro_rules! from_text {
    ($type:ident, $expected:literal, $schema:tt) => {
        impl<'de> Deserialize<'de> for $type {
            fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
                struct Text;
                impl Visitor<'_> for Text {
                    type Value = $type;
                    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                        f.write_str($expected)
                    }
                    fn visit_str<E: Error>(self, text: &str) -> Result<$type, E> {
                        $type::parse(text).map_err(E::custom)
                    }
                }
                deserializer.deserialize_str(Text)
            }
        }

        impl JsonSchema for $type {
            fn schema_name() -> Cow<'static, str> {
                stringify!($type).into()
            }
            fn json_schema(_: &mut SchemaGenerator) -> Schema {
                json_schema!($schema)
            }
        }
    };
}

pub(crate) use from_text;

/// A duration of virtual time: `"10s"`.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub struct Span(pub Micros);

from_text!(Span, "a duration such as \"500ms\", \"10s\" or \"2m\"", {
    "type": "string",
    "description": "A duration of virtual time, at most 30 days: 250us, 500ms, 1.5s, 2m, 1h30m, 7d.",
    "pattern": format!("^{SPAN_PATTERN}$")
});

/// The regular expression for a duration in the JSON Schema: one or more numbers, each followed by a unit. It accepts
/// any word as a unit; [`Span::parse`] rejects unknown units.
pub(crate) const SPAN_PATTERN: &str = r" *([0-9]*\.?[0-9]+ *[a-zA-Zµμ]+ *)+";

/// The length of a day in microseconds.
const DAY: u64 = 86_400_000_000;

/// The units of a duration: the length of each in microseconds, and its names.
const UNITS: [(u64, &[&str]); 6] = [
    (1, &["us", "µs", "μs", "microsecond", "microseconds"]),
    (1_000, &["ms", "millisecond", "milliseconds"]),
    (1_000_000, &["s", "sec", "secs", "second", "seconds"]),
    (60_000_000, &["m", "min", "mins", "minute", "minutes"]),
    (3_600_000_000, &["h", "hr", "hrs", "hour", "hours"]),
    (DAY, &["d", "day", "days"]),
];

impl Span {
    /// Parses a duration such as `250us`, `500ms`, `1.5s`, `90 s`, `2min`, `1h30m` or `7d`.
    pub fn parse(text: &str) -> Result<Span, String> {
        Span::parse_up_to(text, LONGEST_SPAN)
    }

    fn parse_up_to(text: &str, longest: Micros) -> Result<Span, String> {
        let not_a_span = || {
            format!(
                "`{text}` is not a duration; expected a number and a unit (us, ms, s, m, h, d): \
                 \"500ms\", \"1.5s\", \"1h30m\""
            )
        };
        let lower = text.to_ascii_lowercase();
        let mut rest = lower.trim_matches(' ');
        let (mut micros, mut last_unit) = (0, u64::MAX);
        loop {
            let (number, after) = split_while(rest, |c| c.is_ascii_digit() || c == '.');
            let (name, after) = split_while(after, char::is_alphabetic);
            // Each unit in a duration must be smaller than the one before it: `1s1s` and `30m1h` are mistakes.
            let unit = UNITS.iter().find(|(unit, names)| *unit < last_unit && names.contains(&name));
            let (unit, (digits, scale)) =
                unit.map(|(unit, _)| *unit).zip(decimal(number)).ok_or_else(not_a_span)?;
            let scaled = u128::from(digits) * u128::from(unit);
            if !scaled.is_multiple_of(scale) {
                return Err(format!(
                    "`{text}` is too precise; a duration must be a whole number of microseconds"
                ));
            }
            (micros, last_unit, rest) = (micros + scaled / scale, unit, after);
            if rest.is_empty() {
                break;
            }
        }
        match u64::try_from(micros).map(Micros) {
            Ok(span) if span <= longest => Ok(Span(span)),
            _ => Err(format!("`{text}` is too long; a duration can be at most {max}", max = Span(longest))),
        }
    }
}

/// Splits `text` into the leading characters that match `is_part`, and the rest without leading spaces.
pub(super) fn split_while(text: &str, is_part: impl Fn(char) -> bool) -> (&str, &str) {
    let (front, rest) = text.split_at(text.find(|c| !is_part(c)).unwrap_or(text.len()));
    (front, rest.trim_start_matches(' '))
}

/// Parses a decimal number as a fraction, and returns the numerator and the denominator. The denominator is a power of
/// ten: `1.5` gives 15 and 10.
pub(super) fn decimal(number: &str) -> Option<(u64, u128)> {
    let (whole, fraction) = number.split_once('.').unwrap_or((number, ""));
    let digits = format!("{whole}{fraction}").parse().ok().filter(|_| !number.ends_with('.'))?;
    Some((digits, 10_u128.checked_pow(u32::try_from(fraction.len()).ok()?)?))
}

/// When the operating system writes unflushed data to disk: after a `Span`, or `never`.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub enum WrittenBack {
    /// The operating system writes unflushed data from the page cache to disk after the given duration.
    After(Span),
    /// The operating system never writes unflushed data to disk by itself. Only an explicit flush does.
    Never,
}

from_text!(WrittenBack, "a duration such as \"30s\", or \"never\"", {
    "type": "string",
    "description": "How long unflushed data stays in the page cache before it is written to disk: a duration, or never.",
    "pattern": format!("^({SPAN_PATTERN}|{})$", any_case("never"))
});

impl WrittenBack {
    /// Parses a duration such as `30s`, or `never`.
    pub fn parse(text: &str) -> Result<WrittenBack, String> {
        match text {
            _ if text.eq_ignore_ascii_case("never") => Ok(WrittenBack::Never),
            _ => Span::parse(text)
                .map(WrittenBack::After)
                .map_err(|duration_error| format!("{duration_error}; \"never\" is also valid")),
        }
    }
}

impl fmt::Display for WrittenBack {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            WrittenBack::After(span) => span.fmt(f),
            WrittenBack::Never => f.pad("never"),
        }
    }
}

impl fmt::Display for Span {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let micros = self.0.0;
        if micros > DAY && micros.is_multiple_of(DAY) {
            return f.pad(&format!("{}d", micros / DAY));
        }
        for (unit, name) in [(3_600_000_000, "h"), (60_000_000, "m"), (1_000_000, "s"), (1_000, "ms")] {
            if micros > 0 && micros.is_multiple_of(unit) {
                return f.pad(&format!("{}{name}", micros / unit));
            }
        }
        f.pad(&format!("{micros}us"))
    }
}

/// The amount of time by which a node's wall clock jumps forward or, if negative, back.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub struct Jump {
    /// The size of the wall clock's jump, in milliseconds. A negative value sets the clock back.
    pub millis: i64,
}

from_text!(Jump, "a positive or negative duration such as \"-500ms\" or \"2m\"", {
    "type": "string",
    "description": "The size of a jump of the wall clock, in whole milliseconds. Examples: -500ms, 2m, 365d.",
    "pattern": format!("^-?{SPAN_PATTERN}$")
});

impl Jump {
    /// Parses a signed duration such as `-500ms` or `2m`.
    pub fn parse(text: &str) -> Result<Jump, String> {
        let (sign, rest) = text.strip_prefix('-').map_or((1, text), |rest| (-1, rest));
        let span = Span::parse_up_to(rest, LONGEST_JUMP)?;
        if !span.0.0.is_multiple_of(1_000) {
            return Err(format!(
                "`{text}` is too precise; a clock jump must be a whole number of milliseconds"
            ));
        }
        Ok(Jump { millis: sign * span.0.millis() as i64 })
    }
}

impl fmt::Display for Jump {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let sign = if self.millis < 0 { "-" } else { "" };
        write!(f, "{sign}{}", Span(Micros::from_millis(self.millis.abs())))
    }
}

/// A partition by name: `"orders-0"`.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub struct Partition(pub TopicPartition);

from_text!(Partition, "a partition such as \"orders-0\"", {
    "type": "string",
    "description": "A partition, written as the topic name, a dash and the partition number: orders-0.",
    "pattern": "^.+-[0-9]+$"
});

impl Partition {
    /// Parses a partition name such as `orders-0`.
    pub fn parse(text: &str) -> Result<Partition, String> {
        let digits = text.rsplit('-').next().unwrap_or_default();
        TopicPartition::parse(text)
            .filter(|_| digits.bytes().all(|byte| byte.is_ascii_digit()))
            .map(Partition)
            .ok_or_else(|| {
                format!("`{text}` is not a partition; expected a topic and a number: \"orders-0\"")
            })
    }
}

impl fmt::Display for Partition {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Display::fmt(&self.0, f)
    }
}

/// The destination of a record: a partition, or a topic in which the producer chooses the partition.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub struct Destination(pub TopicPartition);

from_text!(Destination, "a partition such as \"orders-0\", or a topic", {
    "type": "string",
    "description": "A partition (orders-0), or a topic (orders). With a topic, the producer chooses the partition. \
         Write `topic orders-1` for a topic that has the name of another topic's partition.",
    "pattern": "^.+$"
});

impl Destination {
    /// The prefix that marks a name as a topic's. No topic name contains a space.
    const TOPIC: &str = "topic ";

    /// Parses a partition such as `orders-0`, or a topic such as `orders` or `topic events-2024`. Validation corrects
    /// the result if the scenario has no such partition, but a topic of that name.
    pub fn parse(text: &str) -> Result<Destination, String> {
        match Partition::parse(text) {
            _ if text.is_empty() => Err("expected a partition such as \"orders-0\", or a topic".to_owned()),
            _ if text.starts_with(Self::TOPIC) => {
                Ok(Destination(TopicPartition::any_of(&text[Self::TOPIC.len()..])))
            }
            Ok(partition) if partition.to_string() == text => Ok(Destination(partition.0)),
            _ => Ok(Destination(TopicPartition::any_of(text))),
        }
    }
}

impl fmt::Display for Destination {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if !self.0.is_known() && Partition::parse(self.0.topic.name()).is_ok() {
            return write!(f, "{}{}", Self::TOPIC, self.0.topic);
        }
        fmt::Display::fmt(&self.0, f)
    }
}

/// The value of a configuration setting. A scenario file may give it as a string, a number or a boolean.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Setting(pub String);

impl<'de> Deserialize<'de> for Setting {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        struct Scalar;
        impl Visitor<'_> for Scalar {
            type Value = Setting;
            fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                f.write_str("the value of a setting: a string, a number, true or false")
            }
            fn visit_str<E: Error>(self, text: &str) -> Result<Setting, E> {
                Ok(Setting(text.to_owned()))
            }
            fn visit_bool<E: Error>(self, value: bool) -> Result<Setting, E> {
                Ok(Setting(value.to_string()))
            }
            fn visit_i64<E: Error>(self, value: i64) -> Result<Setting, E> {
                Ok(Setting(value.to_string()))
            }
            fn visit_u64<E: Error>(self, value: u64) -> Result<Setting, E> {
                Ok(Setting(value.to_string()))
            }
            fn visit_f64<E: Error>(self, value: f64) -> Result<Setting, E> {
                Ok(Setting(value.to_string()))
            }
        }
        deserializer.deserialize_any(Scalar)
    }
}

impl JsonSchema for Setting {
    fn schema_name() -> Cow<'static, str> {
        "Setting".into()
    }
    fn json_schema(_: &mut SchemaGenerator) -> Schema {
        json_schema!({
            "type": ["string", "number", "boolean"],
            "description": "The value of a Kafka setting. Numbers and booleans need no quotes."
        })
    }
}

/// A list in a scenario file. A list with one element may also be written as that element alone, without brackets.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Many<T>(pub Vec<T>);

impl<T> Default for Many<T> {
    fn default() -> Self {
        Many(Vec::new())
    }
}

impl<'de, T: Deserialize<'de>> Deserialize<'de> for Many<T> {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        struct OneOrMany<T>(PhantomData<T>);
        impl<'de, T: Deserialize<'de>> Visitor<'de> for OneOrMany<T> {
            type Value = Many<T>;
            fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                f.write_str("a single value or a list of values")
            }
            fn visit_str<E: Error>(self, text: &str) -> Result<Many<T>, E> {
                Ok(Many(vec![T::deserialize(value::StrDeserializer::new(text))?]))
            }
            fn visit_map<A: MapAccess<'de>>(self, map: A) -> Result<Many<T>, A::Error> {
                Ok(Many(vec![T::deserialize(value::MapAccessDeserializer::new(map))?]))
            }
            fn visit_seq<A: SeqAccess<'de>>(self, list: A) -> Result<Many<T>, A::Error> {
                let all = Vec::deserialize(value::SeqAccessDeserializer::new(list))?;
                if all.is_empty() {
                    return Err(A::Error::custom("the list is empty; expected at least one element"));
                }
                Ok(Many(all))
            }
        }
        deserializer.deserialize_any(OneOrMany(PhantomData))
    }
}

impl<T: JsonSchema> JsonSchema for Many<T> {
    fn inline_schema() -> bool {
        true
    }
    fn schema_name() -> Cow<'static, str> {
        format!("OneOrMany{}", T::schema_name()).into()
    }
    fn json_schema(generator: &mut SchemaGenerator) -> Schema {
        let one = generator.subschema_for::<T>();
        json_schema!({ "anyOf": [one, { "type": "array", "items": one, "minItems": 1 }] })
    }
}

/// A map from names to values in a scenario file, kept in file order. The order has no meaning (see
/// `check::order`). A duplicate name is an error, whereas serde's own maps would silently accept it.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Table<T>(pub Vec<(String, T)>);

impl<T> Default for Table<T> {
    fn default() -> Self {
        Table(Vec::new())
    }
}

impl Table<Setting> {
    /// Sets the setting `name` to `value`, replacing any existing value.
    pub(crate) fn replace(&mut self, name: &str, value: impl ToString) {
        self.put(name, Setting(value.to_string()));
    }
}

impl<T> Table<T> {
    /// Appends `name` and its `value` to this map, and removes any earlier entry with that name.
    pub fn put(&mut self, name: &str, value: T) {
        self.0.retain(|(known, _)| known != name);
        self.0.push((name.to_owned(), value));
    }

    /// Returns the value that the map has for the key `name`.
    pub fn get(&self, name: &str) -> Option<&T> {
        self.0.iter().find(|(known, _)| known == name).map(|(_, value)| value)
    }

    /// Returns whether this map of names to values is empty.
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Returns the keys of this map, in the order in which they are stored.
    pub fn names(&self) -> impl Iterator<Item = &str> {
        self.0.iter().map(|(name, _)| name.as_str())
    }

    /// Appends `name` and its `value` to this map.
    ///
    /// # Errors
    /// If the map already has an entry with this name.
    pub fn add(&mut self, name: String, value: T) -> Result<(), String> {
        if self.get(&name).is_some() {
            return Err(format!("the name `{name}` appears twice"));
        }
        self.0.push((name, value));
        Ok(())
    }
}

impl<'de, T: Deserialize<'de>> Deserialize<'de> for Table<T> {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        struct Entries<T>(PhantomData<T>);
        impl<'de, T: Deserialize<'de>> Visitor<'de> for Entries<T> {
            type Value = Table<T>;
            fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                f.write_str("an object that maps names to values")
            }
            fn visit_map<A: MapAccess<'de>>(self, mut map: A) -> Result<Table<T>, A::Error> {
                let mut table = Table::default();
                let mut names = SortedSet::new();
                while let Some(name) = map.next_key::<String>()? {
                    if !names.insert(name.clone()) {
                        return Err(A::Error::custom(format!("`{name}` appears twice in the same map")));
                    }
                    let value = map.next_value()?;
                    table.0.push((name, value));
                }
                Ok(table)
            }
        }
        deserializer.deserialize_map(Entries(PhantomData))
    }
}

impl<T: JsonSchema> JsonSchema for Table<T> {
    fn inline_schema() -> bool {
        true
    }
    fn schema_name() -> Cow<'static, str> {
        format!("TableOf{}", T::schema_name()).into()
    }
    fn json_schema(generator: &mut SchemaGenerator) -> Schema {
        json_schema!({ "type": "object", "additionalProperties": generator.subschema_for::<T>() })
    }
}

impl Shown for Micros {
    fn shown(&self) -> String {
        Span(*self).to_string()
    }
}
