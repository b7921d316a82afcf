//! The argument of the step `skip`, which lets time pass at once in `trial serve`.

use crate::language::grammar::words::{Many, Role, Span};
use schemars::{JsonSchema, Schema, SchemaGenerator, json_schema};
use serde::de::value::MapAccessDeserializer;
use serde::de::{Error, IntoDeserializer, MapAccess, Visitor};
use serde::{Deserialize, Deserializer, Serialize};
use std::borrow::Cow;
use std::fmt;

/// The argument of a `skip` step: a duration, or an object with the duration `for` and the clients to `expire`.
#[derive(Clone, PartialEq, Debug, Serialize)]
pub struct Skip {
    /// The virtual time that passes.
    #[serde(rename = "for")]
    pub span: Span,
    /// The real clients whose group members send no heartbeats meanwhile.
    #[serde(skip_serializing_if = "is_empty")]
    pub expire: Many<Role>,
}

fn is_empty(roles: &Many<Role>) -> bool {
    roles.0.is_empty()
}

/// The long form of the step `skip`, which runs a served cluster ahead of real time. It can also name real clients.
#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
struct SkipObject {
    /// The virtual time that passes.
    r#for: Span,
    /// The real clients, such as `client:billing`, whose group members send no heartbeats meanwhile.
    expire: Option<Many<Role>>,
}

impl<'de> Deserialize<'de> for Skip {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Skip, D::Error> {
        struct Either;
        impl<'de> Visitor<'de> for Either {
            type Value = Skip;
            fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                f.write_str(r#"a duration such as "30s", or {"for": "1m", "expire": "client:billing"}"#)
            }
            fn visit_str<E: Error>(self, text: &str) -> Result<Skip, E> {
                Span::deserialize(text.into_deserializer()).map(Skip::of)
            }
            fn visit_map<A: MapAccess<'de>>(self, map: A) -> Result<Skip, A::Error> {
                let object = SkipObject::deserialize(MapAccessDeserializer::new(map))?;
                Ok(Skip { span: object.r#for, expire: object.expire.unwrap_or_default() })
            }
        }
        deserializer.deserialize_any(Either)
    }
}

impl JsonSchema for Skip {
    fn schema_name() -> Cow<'static, str> {
        "Skip".into()
    }

    fn json_schema(generator: &mut SchemaGenerator) -> Schema {
        json_schema!({ "anyOf": [generator.subschema_for::<Span>(), SkipObject::json_schema(generator)] })
    }
}

impl Skip {
    /// Returns a skip during which no session expires.
    pub fn of(span: Span) -> Skip {
        Skip { span, expire: Many::default() }
    }
}
