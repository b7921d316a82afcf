//! A scenario, as a test gets it from a failure or from a strategy.

use crate::input::parse::parse;
use schemars::{JsonSchema, Schema, SchemaGenerator};
use serde::de::Error;
use serde::{Deserialize, Deserializer, Serialize, Serializer};
use simulator::language::grammar::file;
use simulator::language::syntax::ordered::Ordered;
use simulator::language::syntax::source::Source;
use std::borrow::Cow;
use std::sync::Arc;

/// The contents of a scenario file. serde reads and writes it in the format of those files.
#[derive(Clone, Debug)]
pub struct Scenario {
    /// The title of the scenario.
    pub title: String,
    /// The seed that the scenario runs with, unless another one is requested.
    pub seed: Option<u64>,
    /// The whole scenario. The public fields, which a test may change, replace its title and its seed.
    contents: Arc<file::Scenario>,
}

impl Scenario {
    pub(super) fn of(contents: impl Into<Arc<file::Scenario>>) -> Scenario {
        let contents = contents.into();
        Scenario { title: contents.title.clone(), seed: contents.seed, contents }
    }

    /// Returns the whole scenario, which is a copy only if a test has changed the title or the seed.
    pub(super) fn whole(&self) -> Cow<'_, file::Scenario> {
        if self.title == self.contents.title && self.seed == self.contents.seed {
            return Cow::Borrowed(&*self.contents);
        }
        Cow::Owned(file::Scenario { title: self.title.clone(), seed: self.seed, ..(*self.contents).clone() })
    }
}

impl PartialEq for Scenario {
    fn eq(&self, other: &Scenario) -> bool {
        self.whole() == other.whole()
    }
}

impl Serialize for Scenario {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        Serialize::serialize(&*self.whole(), serializer)
    }
}

impl<'de> Deserialize<'de> for Scenario {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Scenario, D::Error> {
        // The text goes through the reader of files, so that older formats are migrated here too.
        let text = Ordered::deserialize(deserializer)?.to_string();
        let parsed = parse(Source::of("scenario", &text)).map_err(D::Error::custom)?;
        Ok(Scenario::of(parsed.scenario))
    }
}

impl JsonSchema for Scenario {
    fn schema_name() -> Cow<'static, str> {
        file::Scenario::schema_name()
    }

    fn json_schema(generator: &mut SchemaGenerator) -> Schema {
        file::Scenario::json_schema(generator)
    }
}
