//! Deserializer wrappers that make serde reject two JSON forms that are almost certainly mistakes in a scenario file.
//!
//! By default, serde accepts both forms, although the JSON Schema of scenario files allows neither:
//! - A struct written as a list of its field values. [`Object`] rejects this form.
//! - An enum variant without data written as `{"word": null}` instead of `"word"`. [`Word`] rejects this form.

use serde::de::value::StringDeserializer;
use serde::de::{Deserializer, EnumAccess, Error, IntoDeserializer, VariantAccess, Visitor};
use serde::forward_to_deserialize_any;
use std::fmt;

/// Implements serde's `Serialize` trait for types that have the attribute `#[serde(remote = "Self")]`. With that
/// attribute, the derive only generates a `serialize` function. The trait implementation calls that function.
macro_rules! written {
    ($($type:ident),* $(,)?) => {$(
        impl serde::ser::Serialize for $type {
            fn serialize<S: serde::ser::Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
                $type::serialize(self, serializer)
            }
        }
    )*};
}

/// Implements serde's `Serialize` and `Deserialize` for structs in a scenario file. Each struct can then be read only
/// from a JSON object.
///
/// The structs must derive both traits with `#[serde(remote = "Self")]`. That attribute makes the derive generate plain
/// functions, which these implementations call.
macro_rules! objects {
    ($($type:ident),* $(,)?) => {$(
        $crate::language::syntax::strict::written!($type);
        impl<'de> serde::de::Deserialize<'de> for $type {
            fn deserialize<D: serde::de::Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
                $type::deserialize($crate::language::syntax::strict::Object(deserializer))
            }
        }
    )*};
}

/// Implements `Serialize` and `Deserialize` for enums whose variants are keywords in a scenario file. The enums must
/// derive both traits with `#[serde(remote = "Self")]`. Deserialization accepts only a JSON string.
macro_rules! words {
    ($($type:ident),* $(,)?) => {$(
        $crate::language::syntax::strict::written!($type);
        impl<'de> serde::de::Deserialize<'de> for $type {
            fn deserialize<D: serde::de::Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
                $type::deserialize($crate::language::syntax::strict::Word(deserializer))
            }
        }
    )*};
}

pub(crate) use {objects, words, written};

/// Returns whether a value equals its default, so that it can be omitted from a file.
pub fn is_default<T: Default + PartialEq>(value: &T) -> bool {
    *value == T::default()
}

/// A deserializer that reads a struct only from a JSON object.
pub struct Object<D>(pub D);

impl<'de, D: Deserializer<'de>> Deserializer<'de> for Object<D> {
    type Error = D::Error;

    fn deserialize_any<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, D::Error> {
        self.0.deserialize_map(visitor)
    }

    forward_to_deserialize_any! {
        bool i8 i16 i32 i64 u8 u16 u32 u64 f32 f64 char str string bytes byte_buf option unit unit_struct newtype_struct
        seq tuple tuple_struct map struct enum identifier ignored_any
    }
}

/// A deserializer that reads a keyword enum only from a JSON string.
pub struct Word<D>(pub D);

impl<'de, D: Deserializer<'de>> Deserializer<'de> for Word<D> {
    type Error = D::Error;

    fn deserialize_any<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, D::Error> {
        self.0.deserialize_str(Texts(visitor))
    }

    forward_to_deserialize_any! {
        bool i8 i16 i32 i64 u8 u16 u32 u64 f32 f64 char str string bytes byte_buf option unit unit_struct newtype_struct
        seq tuple tuple_struct map struct enum identifier ignored_any
    }
}

struct Texts<V>(V);

impl<'de, V: Visitor<'de>> Visitor<'de> for Texts<V> {
    type Value = V::Value;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("a JSON string that contains a keyword")
    }

    fn visit_str<E: Error>(self, text: &str) -> Result<V::Value, E> {
        self.0.visit_enum(Variant(text.to_owned().into_deserializer()))
    }
}

struct Variant<E>(StringDeserializer<E>);

impl<'de, E: Error> EnumAccess<'de> for Variant<E> {
    type Error = E;
    type Variant = Unit<E>;

    fn variant_seed<S: serde::de::DeserializeSeed<'de>>(self, seed: S) -> Result<(S::Value, Unit<E>), E> {
        Ok((seed.deserialize(self.0)?, Unit(std::marker::PhantomData)))
    }
}

struct Unit<E>(std::marker::PhantomData<E>);

impl<'de, E: Error> VariantAccess<'de> for Unit<E> {
    type Error = E;

    fn unit_variant(self) -> Result<(), E> {
        Ok(())
    }

    fn newtype_variant_seed<T: serde::de::DeserializeSeed<'de>>(self, _: T) -> Result<T::Value, E> {
        Err(E::custom(
            "this scenario keyword needs an argument: write a JSON object of the form {\"keyword\": argument}",
        ))
    }

    fn tuple_variant<V: Visitor<'de>>(self, _: usize, _: V) -> Result<V::Value, E> {
        Err(E::custom(
            "this scenario keyword needs an argument: write it as a JSON object, not as a plain string",
        ))
    }

    fn struct_variant<V: Visitor<'de>>(self, _: &'static [&'static str], _: V) -> Result<V::Value, E> {
        Err(E::custom(
            "this scenario keyword needs an argument: write it as a JSON object, not as a plain string",
        ))
    }
}

/// A deserializer for enums in scenario files. A variant without data is written as a JSON string. A variant with data
/// is written as a JSON object with one key, the variant's name.
pub struct WordOrEntry<D>(pub D);

impl<'de, D: Deserializer<'de>> Deserializer<'de> for WordOrEntry<D> {
    type Error = D::Error;

    fn deserialize_any<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, D::Error> {
        self.0.deserialize_any(TextsOrEntries(visitor))
    }

    forward_to_deserialize_any! {
        bool i8 i16 i32 i64 u8 u16 u32 u64 f32 f64 char str string bytes byte_buf option unit unit_struct newtype_struct
        seq tuple tuple_struct map struct enum identifier ignored_any
    }
}

struct TextsOrEntries<V>(V);

impl<'de, V: Visitor<'de>> Visitor<'de> for TextsOrEntries<V> {
    type Value = V::Value;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("a scenario keyword, written as a JSON string or as a JSON object with exactly one key")
    }

    fn visit_str<E: Error>(self, text: &str) -> Result<V::Value, E> {
        Texts(self.0).visit_str(text)
    }

    fn visit_map<A: serde::de::MapAccess<'de>>(self, mut map: A) -> Result<V::Value, A::Error> {
        let Some(key) = map.next_key::<String>()? else {
            return Err(A::Error::custom("the JSON object is empty: it must have exactly one key"));
        };
        let value = self.0.visit_enum(super::tagged::Entry { key, map: &mut map })?;
        match map.next_key::<String>()? {
            None => Ok(value),
            Some(key) => Err(A::Error::custom(format!(
                "the key `{key}` does not belong here: this JSON object must have exactly one key"
            ))),
        }
    }
}

/// Returns a regular expression that matches a keyword in any case. JSON Schema has no case-insensitive flag.
pub fn any_case(word: &str) -> String {
    let letter = |c: char| match c.is_ascii_alphabetic() {
        true => format!("[{}{}]", c.to_ascii_lowercase(), c.to_ascii_uppercase()),
        false => c.to_string(),
    };
    word.chars().map(letter).collect()
}
