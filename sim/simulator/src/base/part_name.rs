//! The name of a part of the user's system: a service, a server, a feed or a store.

use kafka::ids::Topic;
use schemars::{JsonSchema, Schema, SchemaGenerator, json_schema};
use serde::{Deserialize, Deserializer, Serialize, Serializer};
use std::borrow::Cow;
use std::fmt;
use std::str::FromStr;

/// The most characters of a name. It becomes a part of the names of files.
const LONGEST: usize = 100;

/// An expectation has such names beside those of topics, so they have the same characters, and are interned alike.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub struct PartName(Topic);

impl PartName {
    pub fn text(self) -> &'static str {
        self.0.name()
    }
}

impl FromStr for PartName {
    type Err = String;

    fn from_str(text: &str) -> Result<PartName, String> {
        if Topic::is_legal_name(text) && text.len() <= LONGEST {
            Ok(PartName(Topic::new(text)))
        } else {
            Err(format!("`{text}` is not a name: expected 1 to {LONGEST} letters, digits, `.`, `_` and `-`"))
        }
    }
}

impl fmt::Display for PartName {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.text())
    }
}

impl fmt::Debug for PartName {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.text())
    }
}

impl Serialize for PartName {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.serialize_str(self.text())
    }
}

impl<'de> Deserialize<'de> for PartName {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<PartName, D::Error> {
        String::deserialize(deserializer)?.parse().map_err(serde::de::Error::custom)
    }
}

impl JsonSchema for PartName {
    fn inline_schema() -> bool {
        true
    }

    fn schema_name() -> Cow<'static, str> {
        "PartName".into()
    }

    fn json_schema(_: &mut SchemaGenerator) -> Schema {
        json_schema!({ "type": "string" })
    }
}
