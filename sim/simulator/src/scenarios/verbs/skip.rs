//! The step `skip`, which lets time pass at once in `trial serve`.

use super::{Verb, verb};
use crate::base::nodes::is_external_name;
use crate::scenarios::names::Names;
use crate::scenarios::problem::Problem;
use crate::scenarios::run::{At, Runner, Stop};
use crate::scenarios::source::{Found, Path};
use crate::scenarios::words::{Many, Role, Span};
use kafka::ids::NodeId;
use kafka::time::Micros;
use schemars::{JsonSchema, Schema, SchemaGenerator, json_schema};
use serde::de::value::MapAccessDeserializer;
use serde::de::{Error, IntoDeserializer, MapAccess, Visitor};
use serde::{Deserialize, Deserializer, Serialize};
use std::borrow::Cow;
use std::fmt;

/// The longest `skip`. The server answers no client while it simulates that time.
const LONGEST: Micros = Micros(24 * 3600 * 1_000_000);

/// The argument of a `skip` step: a duration, or an object with the duration `for` and the clients to `expire`.
#[derive(Clone, PartialEq, Debug, Serialize)]
#[non_exhaustive]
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

    /// Adds the step's heading to the story. Returns the nodes whose group members send no heartbeats.
    pub(in crate::scenarios) fn begin(&self, run: &mut Runner<'_>, at: &At<'_>) -> Result<Vec<NodeId>, Stop> {
        let found = self.expire.0.iter().map(|client| run.find(client, &at.argument));
        let (nodes, names): (Vec<NodeId>, Vec<String>) = found.collect::<Result<_, _>>()?;
        let without = if names.is_empty() { "" } else { ", without heartbeats of " };
        run.heading(&format!("skip {}{without}{}", self.span, names.join(", ")));
        Ok(nodes)
    }
}

impl Verb<Skip> for verb::Skip {
    fn check(skip: &Skip, _: &Names, path: &Path) -> Result<(), Found> {
        if skip.span.0 == Micros::ZERO || skip.span.0 > LONGEST {
            let problem = Problem::new(format!("`skip` takes a duration above 0, up to {}", Span(LONGEST)));
            return Err((path.clone(), problem.help("to age records by a longer time, use the `age` step")));
        }
        let is_real_client = |role: &&Role| matches!(role, Role::Node(name) if is_external_name(name));
        let Some(other) = skip.expire.0.iter().find(|role| !is_real_client(role)) else { return Ok(()) };
        let problem = Problem::new(format!("`expire` takes real clients, but `{other}` is not one"));
        Err((path.key("expire"), problem.help("write `client:` and the `client.id`, or `clients` for all")))
    }

    fn act(skip: &Skip, run: &mut Runner<'_>, at: &At<'_>) -> Result<(), Stop> {
        skip.begin(run, at)?;
        let until = run.wait(skip.span.0);
        run.advance(until, at.step, &|_| false).map(drop)
    }
}
