//! The format number of scenario files, as in `"format": 3`. A [`Scenario`] has no field for it, because it is always
//! read and written in the current format.

use super::tagged;
use crate::scenarios::file::Scenario;
use schemars::{Schema, json_schema};
use serde::de::value::MapAccessDeserializer;
use serde::de::{self, DeserializeSeed, Deserializer, Error, IntoDeserializer, MapAccess, Visitor};
use serde::ser::{Serialize, Serializer};
use std::fmt;

/// The JSON key under which a scenario file states the version of its format.
pub const KEY: &str = "format";

/// The newest version of the scenario file format, which Trial writes.
pub const CURRENT: u64 = 3;

/// Adds the `format` key, which gives the version of the file format, to the JSON Schema of scenario files.
pub(in crate::scenarios) fn add_to_schema(schema: &mut Schema) {
    let number = json_schema!({
        "description": "The version of the scenario file format. Use 3 for new files. A file with an older number \
             keeps its meaning. A file without a number has the newest format.",
        "type": "integer", "minimum": 1, "maximum": CURRENT
    });
    let properties = schema.get_mut("properties").and_then(|properties| properties.as_object_mut());
    super::ordered::insert_at(properties.expect("a scenario is an object"), 0, KEY, number.to_value());
}

impl Serialize for Scenario {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        #[derive(serde::Serialize)]
        struct File<'a> {
            format: u64,
            #[serde(flatten, serialize_with = "Scenario::serialize")]
            scenario: &'a Scenario,
        }
        File { format: CURRENT, scenario: self }.serialize(serializer)
    }
}

impl<'de> de::Deserialize<'de> for Scenario {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        struct File;
        impl<'de> Visitor<'de> for File {
            type Value = Scenario;
            fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                f.write_str("an object")
            }
            fn visit_map<A: MapAccess<'de>>(self, map: A) -> Result<Scenario, A::Error> {
                Scenario::deserialize(MapAccessDeserializer::new(WithoutNumber { map, number: None }))
            }
        }
        deserializer.deserialize_map(File)
    }
}

/// A serde adapter that reads the outermost object of a scenario file. It checks the `format` key, and skips it.
struct WithoutNumber<A> {
    map: A,
    number: Option<u64>,
}

impl<'de, A: MapAccess<'de>> MapAccess<'de> for WithoutNumber<A> {
    type Error = A::Error;

    fn next_key_seed<K: DeserializeSeed<'de>>(&mut self, seed: K) -> Result<Option<K::Value>, A::Error> {
        while let Some(key) = self.map.next_key::<String>()? {
            if key != KEY {
                return seed.deserialize(key.into_deserializer()).map(Some);
            }
            tagged::once(&mut self.number, KEY, &mut self.map)?;
            if let Some(number) = self.number.filter(|number| *number != CURRENT) {
                return Err(A::Error::custom(format!(
                    "expected scenario format {CURRENT}, but found {number}"
                )));
            }
        }
        Ok(None)
    }

    fn next_value_seed<V: DeserializeSeed<'de>>(&mut self, seed: V) -> Result<V::Value, A::Error> {
        self.map.next_value_seed(seed)
    }
}
