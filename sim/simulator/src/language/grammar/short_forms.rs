//! Lets a file write a plain list without brackets, and a plain number of bytes with a unit.
//!
//! The types of the grammar have plain fields, such as `Vec<String>` and `Option<u64>`. The attribute
//! `#[serde(with = "As::<FORM>")]` reads such a field in another [`Form`], and gives it that form's JSON Schema. The
//! field is still written as it is, so the text of a generated plan keeps its hash.

use super::words::{Bandwidth, ByteSize, Many, Table};
use schemars::{JsonSchema, Schema, SchemaGenerator, json_schema};
use serde::de::{Deserialize, Deserializer, Error, IntoDeserializer, MapAccess, SeqAccess, Visitor, value};
use serde::{Serialize, Serializer};
use std::borrow::Cow;
use std::fmt;
use std::marker::PhantomData;

/// A way in which a file writes a field of another type.
pub(crate) trait Form {
    type Field;

    fn into_field(self) -> Self::Field;
}

/// The argument of serde's attribute `with`, for a field that files write in the form `F`.
pub(crate) struct As<F>(PhantomData<F>);

impl<F: Form> As<F> {
    pub fn deserialize<'de, D: Deserializer<'de>>(deserializer: D) -> Result<F::Field, D::Error>
    where
        F: Deserialize<'de>,
    {
        F::deserialize(deserializer).map(F::into_field)
    }

    pub fn serialize<S: Serializer>(field: &F::Field, serializer: S) -> Result<S::Ok, S::Error>
    where
        F::Field: Serialize,
    {
        field.serialize(serializer)
    }
}

impl<F: JsonSchema> JsonSchema for As<F> {
    fn inline_schema() -> bool {
        true
    }
    fn schema_name() -> Cow<'static, str> {
        F::schema_name()
    }
    fn json_schema(generator: &mut SchemaGenerator) -> Schema {
        generator.subschema_for::<F>()
    }
}

impl<F: Form> Form for Option<F> {
    type Field = Option<F::Field>;

    fn into_field(self) -> Self::Field {
        self.map(F::into_field)
    }
}

impl<F: Form> Form for Table<F> {
    type Field = Table<F::Field>;

    fn into_field(self) -> Self::Field {
        Table(self.0.into_iter().map(|(name, value)| (name, value.into_field())).collect())
    }
}

impl Form for Bandwidth {
    type Field = u64;

    fn into_field(self) -> u64 {
        self.0
    }
}

impl Form for ByteSize {
    type Field = u64;

    fn into_field(self) -> u64 {
        self.0
    }
}

/// The size of a record's value.
#[derive(serde::Deserialize, JsonSchema)]
#[serde(try_from = "ByteSize")]
#[schemars(inline, with = "ByteSize")]
pub(crate) struct ValueSize(u32);

impl TryFrom<ByteSize> for ValueSize {
    type Error = String;

    fn try_from(size: ByteSize) -> Result<ValueSize, String> {
        u32::try_from(size.0)
            .map(ValueSize)
            .map_err(|_| format!("{size} is too large for a record's value; expected at most 1MB"))
    }
}

impl Form for ValueSize {
    type Field = u32;

    fn into_field(self) -> u32 {
        self.0
    }
}

/// An object `T` that can also be read from a `Short`, the value of its first key. `T` derives the JSON Schema of the
/// object alone. Its description is empty, because the step or condition that takes it has one.
#[derive(serde::Deserialize)]
#[serde(transparent)]
pub(crate) struct ShortOr<Short, T>(T, PhantomData<Short>);

impl<Short, T> Form for ShortOr<Short, T> {
    type Field = T;

    fn into_field(self) -> T {
        self.0
    }
}

impl<Short: JsonSchema, T: JsonSchema> JsonSchema for ShortOr<Short, T> {
    fn inline_schema() -> bool {
        true
    }
    fn schema_name() -> Cow<'static, str> {
        format!("ShortOrFull{}", T::schema_name()).into()
    }
    fn json_schema(generator: &mut SchemaGenerator) -> Schema {
        json_schema!({ "anyOf": [generator.subschema_for::<Short>(), generator.subschema_for::<T>()] })
    }
}

/// A list whose only element may stand without brackets. Unlike [`Many`](super::words::Many), it may be empty.
pub(crate) struct List<T>(pub Vec<T>);

/// A [`Many`] that may be empty.
#[derive(serde::Deserialize, JsonSchema)]
#[serde(transparent)]
pub(crate) struct ManyOrNone<T>(List<T>);

impl<T> Form for ManyOrNone<T> {
    type Field = Many<T>;

    fn into_field(self) -> Many<T> {
        Many(self.0.into_field())
    }
}

impl<T> Form for List<T> {
    type Field = Vec<T>;

    fn into_field(self) -> Vec<T> {
        self.0
    }
}

impl<'de, T: Deserialize<'de>> List<T> {
    fn of_one<D: Deserializer<'de>>(element: D) -> Result<List<T>, D::Error> {
        Ok(List(vec![T::deserialize(element)?]))
    }
}

impl<'de, T: Deserialize<'de>> Deserialize<'de> for List<T> {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        struct OneOrList<T>(PhantomData<T>);
        impl<'de, T: Deserialize<'de>> Visitor<'de> for OneOrList<T> {
            type Value = List<T>;
            fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                f.write_str("a list")
            }
            fn visit_str<E: Error>(self, text: &str) -> Result<List<T>, E> {
                List::of_one(text.into_deserializer())
            }
            fn visit_u64<E: Error>(self, number: u64) -> Result<List<T>, E> {
                List::of_one(number.into_deserializer())
            }
            fn visit_i64<E: Error>(self, number: i64) -> Result<List<T>, E> {
                List::of_one(number.into_deserializer())
            }
            fn visit_map<A: MapAccess<'de>>(self, map: A) -> Result<List<T>, A::Error> {
                List::of_one(value::MapAccessDeserializer::new(map))
            }
            fn visit_seq<A: SeqAccess<'de>>(self, list: A) -> Result<List<T>, A::Error> {
                Vec::deserialize(value::SeqAccessDeserializer::new(list)).map(List)
            }
        }
        deserializer.deserialize_any(OneOrList(PhantomData))
    }
}

impl<T: JsonSchema> JsonSchema for List<T> {
    fn inline_schema() -> bool {
        true
    }
    fn schema_name() -> Cow<'static, str> {
        format!("ListOf{}", T::schema_name()).into()
    }
    fn json_schema(generator: &mut SchemaGenerator) -> Schema {
        let one = generator.subschema_for::<T>();
        json_schema!({ "anyOf": [{ "type": "array", "items": one }, one] })
    }
}
