//! Deserializes the steps and conditions of a scenario file, with clear error messages. Each is an enum that is written
//! as a JSON object with one key, the variant's name, as in `{"kill": "broker-1"}`.
//!
//! serde's externally tagged enums can read this form, but have two limitations:
//! - If the object has no key or a second key, the error says only "expected value".
//! - Extra keys are not allowed, but the `run_until` step needs both a condition and the time limit `within`.
//!
//! This module therefore reads the object's keys itself, and passes only the variant's key and value to the enum.

use serde::de::value::EnumAccessDeserializer;
use serde::de::{Deserialize, Visitor};
use serde::de::{
    DeserializeSeed, Deserializer, EnumAccess, Error, IntoDeserializer, MapAccess, VariantAccess,
};
use std::fmt;
use std::marker::PhantomData;

/// An enum that a scenario file writes as a JSON object with one key, the variant's name, as in `{"kill": "broker-1"}`.
pub trait Tagged: Sized {
    /// The text with which error messages describe the expected JSON form of this enum.
    const WHAT: &'static str;

    /// Deserializes the enum from one key-value pair of a JSON object. The key is the name of the variant.
    fn from_entry<'de, D: Deserializer<'de>>(entry: D) -> Result<Self, D::Error>;
}

/// Reads an enum from a JSON object. One key of the object is the name of the variant, and the callback `other` reads
/// any additional keys.
///
/// `other` is called for every key. It returns true if it has read the key's value. The one key for which it returns
/// false is taken as the name of the variant.
pub fn read<'de, T: Tagged, A: MapAccess<'de>>(
    map: &mut A,
    mut other: impl FnMut(&str, &mut A) -> Result<bool, A::Error>,
) -> Result<T, A::Error> {
    let mut found = None;
    while let Some(key) = map.next_key::<String>()? {
        if other(&key, map)? {
            continue;
        }
        if found.is_some() {
            let hint = nesting(&key, T::WHAT);
            return Err(A::Error::custom(format!("the key `{key}` does not belong here: {hint}")));
        }
        found = Some(T::from_entry(EnumAccessDeserializer::new(Entry { key, map: &mut *map }))?);
    }
    let expected_form = T::WHAT;
    found.ok_or_else(|| A::Error::custom(format!("a key is missing: {expected_form}")))
}

/// Returns the hint for the error message about an unexpected JSON key in a scenario file.
///
/// Keys such as `survives` and `within` belong inside a step's argument, but users may write them one level too high.
/// For these keys, the hint is an example of the correct nesting. For any other key, returns the argument `expected`.
fn nesting<'a>(key: &str, expected: &'a str) -> &'a str {
    match key {
        "survives" => {
            r#"put it inside the argument, as in {"power_off": {"node": "broker-0", "survives": "nothing"}}"#
        }
        "grace_period" => {
            r#"put it inside the argument, as in {"shutdown": {"node": "broker-0", "grace_period": "30s"}}"#
        }
        "address" | "ready_after" => {
            r#"put it inside the argument, as in {"restart": {"node": "broker-0", "address": "new"}}"#
        }
        "within" | "timeout" => {
            r#"only `run_until` and `when` have a timeout, as in {"run_until": {"acked": "m1", "within": "5s"}}"#
        }
        _ => expected,
    }
}

/// Deserializes an enum from a JSON object with exactly one key. The key is the name of the variant, as in `{"kill":
/// "broker-1"}`.
pub fn deserialize<'de, T: Tagged, D: Deserializer<'de>>(deserializer: D) -> Result<T, D::Error> {
    struct One<T>(PhantomData<T>);
    impl<'de, T: Tagged> Visitor<'de> for One<T> {
        type Value = T;
        fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
            f.write_str(&T::WHAT.replacen(" is ", ": ", 1))
        }
        fn visit_map<A: MapAccess<'de>>(self, mut map: A) -> Result<T, A::Error> {
            read(&mut map, |_, _| Ok(false))
        }
    }
    deserializer.deserialize_map(One(PhantomData))
}

/// Deserializes the value of the JSON key `key` and stores it in `slot`. Fails if `slot` is already filled, because the
/// JSON object then has that key twice.
pub fn once<'de, T: Deserialize<'de>, A: MapAccess<'de>>(
    slot: &mut Option<T>,
    key: &str,
    map: &mut A,
) -> Result<bool, A::Error> {
    if slot.is_some() {
        return Err(A::Error::custom(format!("`{key}` appears twice")));
    }
    *slot = Some(map.next_value()?);
    Ok(true)
}

/// A key-value pair of the JSON object that is being deserialized. The key is the name of an enum variant.
pub struct Entry<'a, A> {
    /// The JSON key that names the enum variant being deserialized, such as `kill` in `{"kill": "broker-1"}`.
    pub key: String,
    /// The deserializer of the JSON object that contains `key`. It has already read the key, and reads the key's value
    /// next.
    pub map: &'a mut A,
}

/// The JSON value of an [`Entry`]. It holds the data of the enum variant, such as `"broker-1"` in `{"kill":
/// "broker-1"}`.
pub struct Argument<'a, A>(&'a mut A);

impl<'a, 'de, A: MapAccess<'de>> EnumAccess<'de> for Entry<'a, A> {
    type Error = A::Error;
    type Variant = Argument<'a, A>;

    fn variant_seed<V: DeserializeSeed<'de>>(self, seed: V) -> Result<(V::Value, Self::Variant), A::Error> {
        let name: serde::de::value::StringDeserializer<A::Error> = self.key.into_deserializer();
        Ok((seed.deserialize(name)?, Argument(self.map)))
    }
}

impl<'de, A: MapAccess<'de>> VariantAccess<'de> for Argument<'_, A> {
    type Error = A::Error;

    fn newtype_variant_seed<T: DeserializeSeed<'de>>(self, seed: T) -> Result<T::Value, A::Error> {
        self.0.next_value_seed(seed)
    }

    fn unit_variant(self) -> Result<(), A::Error> {
        Err(A::Error::custom(
            "this scenario keyword takes no argument: write it as a plain JSON string, not as an object",
        ))
    }

    fn tuple_variant<V: Visitor<'de>>(self, _: usize, _: V) -> Result<V::Value, A::Error> {
        unreachable!("no tagged enum has a tuple variant")
    }

    fn struct_variant<V: Visitor<'de>>(self, _: &'static [&'static str], _: V) -> Result<V::Value, A::Error> {
        unreachable!("no tagged enum has a struct variant")
    }
}
