//! A JSON value whose objects keep the order of their keys.
//!
//! `serde_json::Value` does so only with the feature `preserve_order`. The library must not turn that on, because Cargo
//! would turn it on for the user's program too. Files and stories must be the same with and without it.

use serde::de::{Error, MapAccess, SeqAccess, Visitor};
use serde::{Deserialize, Deserializer, Serialize};
use serde_json::Value;
use std::fmt;

/// The entries of an object, in the order in which they were serialized.
pub type Entries = Vec<(String, Ordered)>;

#[derive(Clone, PartialEq, Debug)]
pub enum Ordered {
    /// A string, a number, a boolean or null.
    Scalar(Value),
    Array(Vec<Ordered>),
    Object(Entries),
}

impl Ordered {
    /// Returns the JSON form of a part of a scenario.
    pub fn of(value: &impl Serialize) -> Ordered {
        let text = serde_json::to_string(value).expect("the parts of a scenario serialize to JSON");
        serde_json::from_str(&text).expect("serialized JSON can be read")
    }

    /// Returns the value of a key, if this is an object that has the key.
    pub fn get_mut(&mut self, key: &str) -> Option<&mut Ordered> {
        let Ordered::Object(entries) = self else { return None };
        entries.iter_mut().find(|(name, _)| name == key).map(|(_, value)| value)
    }

    /// Calls `change` for each element of a list, or for a value that stands for a list of one.
    pub(crate) fn each(&mut self, change: &dyn Fn(&mut Ordered)) {
        match self {
            Ordered::Array(all) => all.iter_mut().for_each(change),
            one => change(one),
        }
    }

    /// Replaces each key of an object with what `rename` returns for it.
    pub(crate) fn rename_keys(&mut self, rename: &dyn Fn(&str) -> &str) {
        if let Ordered::Object(entries) = self {
            entries.iter_mut().for_each(|(key, _)| *key = rename(key).to_owned());
        }
    }

    /// Replaces a string with what `rename` returns for it.
    pub(crate) fn rename_word(&mut self, rename: &dyn Fn(&str) -> &str) {
        if let Ordered::Scalar(Value::String(word)) = self {
            *word = rename(word).to_owned();
        }
    }

    /// Returns the entries of an object, and none for any other value.
    pub(crate) fn entries_mut(&mut self) -> &mut [(String, Ordered)] {
        match self {
            Ordered::Object(entries) => entries,
            _ => &mut [],
        }
    }

    pub fn is_scalar(&self) -> bool {
        matches!(self, Ordered::Scalar(_))
    }
}

/// Prints compact JSON, as `Value` does.
impl fmt::Display for Ordered {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Ordered::Scalar(value) => write!(f, "{value}"),
            Ordered::Array(all) => {
                write!(f, "[{}]", Vec::from_iter(all.iter().map(Ordered::to_string)).join(","))
            }
            Ordered::Object(entries) => {
                let entries =
                    entries.iter().map(|(key, value)| format!("{}:{value}", Value::from(key.as_str())));
                write!(f, "{{{}}}", Vec::from_iter(entries).join(","))
            }
        }
    }
}

impl<'de> Deserialize<'de> for Ordered {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Ordered, D::Error> {
        deserializer.deserialize_any(AnyValue)
    }
}

struct AnyValue;

impl<'de> Visitor<'de> for AnyValue {
    type Value = Ordered;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("a JSON value")
    }

    fn visit_unit<E: Error>(self) -> Result<Ordered, E> {
        Ok(Ordered::Scalar(Value::Null))
    }

    fn visit_bool<E: Error>(self, value: bool) -> Result<Ordered, E> {
        Ok(Ordered::Scalar(value.into()))
    }

    fn visit_i64<E: Error>(self, value: i64) -> Result<Ordered, E> {
        Ok(Ordered::Scalar(value.into()))
    }

    fn visit_u64<E: Error>(self, value: u64) -> Result<Ordered, E> {
        Ok(Ordered::Scalar(value.into()))
    }

    fn visit_f64<E: Error>(self, value: f64) -> Result<Ordered, E> {
        Ok(Ordered::Scalar(value.into()))
    }

    fn visit_str<E: Error>(self, value: &str) -> Result<Ordered, E> {
        Ok(Ordered::Scalar(value.into()))
    }

    fn visit_seq<A: SeqAccess<'de>>(self, mut elements: A) -> Result<Ordered, A::Error> {
        let mut all = Vec::new();
        while let Some(element) = elements.next_element()? {
            all.push(element);
        }
        Ok(Ordered::Array(all))
    }

    fn visit_map<A: MapAccess<'de>>(self, mut object: A) -> Result<Ordered, A::Error> {
        let mut entries = Entries::new();
        while let Some(entry) = object.next_entry()? {
            entries.push(entry);
        }
        Ok(Ordered::Object(entries))
    }
}

/// Inserts a key into an object of `serde_json` at a position, which counts only with `preserve_order`.
pub(crate) fn insert_at(object: &mut serde_json::Map<String, Value>, index: usize, key: &str, value: Value) {
    let mut entries = Vec::from_iter(std::mem::take(object));
    entries.insert(index, (key.to_owned(), value));
    object.extend(entries);
}
