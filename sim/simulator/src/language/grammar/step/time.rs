//! The arguments of the steps that advance virtual time, wait for a condition, or assert one.

use super::Step;
use crate::language::grammar::condition::Condition;
use crate::language::grammar::short_forms::List;
use crate::language::grammar::words::Span;
use crate::language::syntax::tagged;
use kafka::time::Micros;
use schemars::{JsonSchema, Schema, SchemaGenerator};
use serde::Serialize;
use serde::de::{self, Deserializer, Error, MapAccess, Visitor};
use std::borrow::Cow;
use std::fmt;

/// The default timeout of `run_until`.
pub const PATIENCE: Micros = Micros(60_000_000);

/// The argument of `run_until`: a condition and a timeout.
#[derive(Clone, PartialEq, Debug, Serialize)]
pub struct RunUntil {
    /// The condition to wait for.
    #[serde(flatten)]
    pub condition: Condition,
    /// The maximum time to wait. Default: 60 s.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub within: Option<Span>,
}

/// The argument of a `when` step: steps that run once a condition becomes true. The scenario's later steps continue in
/// the meantime.
#[derive(Clone, PartialEq, Debug, Serialize)]
pub struct When {
    /// The condition to wait for.
    #[serde(flatten)]
    pub condition: Condition,
    /// The maximum time to wait for the condition. After that, the `when` step is cancelled. Default: no limit.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub within: Option<Span>,
    /// How long to wait after the condition becomes true before running `steps`. Default: no delay.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub after: Option<Span>,
    /// The steps to run once the condition is true.
    #[serde(rename = "do")]
    pub steps: Vec<Step>,
}

impl<'de> de::Deserialize<'de> for RunUntil {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        struct Awaited;
        impl<'de> Visitor<'de> for Awaited {
            type Value = RunUntil;
            fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                f.write_str(
                    "an object with a condition and an optional `within` timeout, as in {\"acked\": \
                         \"m1\", \"within\": \"10s\"}",
                )
            }
            fn visit_map<A: MapAccess<'de>>(self, mut map: A) -> Result<RunUntil, A::Error> {
                let mut within = None;
                let condition = tagged::read(&mut map, |key, map| {
                    if key == "within" { tagged::once(&mut within, key, map) } else { Ok(false) }
                })?;
                Ok(RunUntil { condition, within })
            }
        }
        deserializer.deserialize_map(Awaited)
    }
}

impl<'de> de::Deserialize<'de> for When {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        struct Trigger;
        impl<'de> Visitor<'de> for Trigger {
            type Value = When;
            fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                f.write_str(
                    "an object with a condition and a `do` list of steps, as in {\"acked\": \"m1\", \
                         \"do\": [{\"kill\": \"broker-1\"}]}",
                )
            }
            fn visit_map<A: MapAccess<'de>>(self, mut map: A) -> Result<When, A::Error> {
                let (mut steps, mut within, mut after) = (None, None, None);
                let condition = tagged::read(&mut map, |key, map| match key {
                    "do" => tagged::once(&mut steps, key, map),
                    "within" => tagged::once(&mut within, key, map),
                    "after" => tagged::once(&mut after, key, map),
                    _ => Ok(false),
                })?;
                let List(steps) = steps.ok_or_else(|| A::Error::missing_field("do"))?;
                Ok(When { condition, within, after, steps })
            }
        }
        deserializer.deserialize_map(Trigger)
    }
}

/// Returns the JSON Schema of a scenario condition, extended with additional JSON keys such as `within`. Each element
/// of `keys` gives a key's name, the schema of its value, and whether the key is required.
fn with_keys(generator: &mut SchemaGenerator, keys: Vec<(&str, Schema, bool)>) -> Schema {
    let mut condition = Condition::json_schema(generator);
    let forms = condition.get_mut("oneOf").and_then(|forms| forms.as_array_mut());
    for form in forms.expect("the schema of a condition is a `oneOf` list") {
        for (key, schema, required) in &keys {
            form["properties"][*key] = schema.clone().to_value();
            if *required {
                form["required"]
                    .as_array_mut()
                    .expect("the schema of a condition has a `required` list")
                    .push((*key).into());
            }
        }
    }
    condition
}

impl JsonSchema for RunUntil {
    fn schema_name() -> Cow<'static, str> {
        "RunUntil".into()
    }
    fn json_schema(generator: &mut SchemaGenerator) -> Schema {
        let span = generator.subschema_for::<Span>();
        with_keys(generator, vec![("within", span, false)])
    }
}

impl JsonSchema for When {
    fn schema_name() -> Cow<'static, str> {
        "When".into()
    }
    fn json_schema(generator: &mut SchemaGenerator) -> Schema {
        let span = generator.subschema_for::<Span>();
        let steps = generator.subschema_for::<List<Step>>();
        with_keys(
            generator,
            vec![("do", steps, true), ("within", span.clone(), false), ("after", span, false)],
        )
    }
}
