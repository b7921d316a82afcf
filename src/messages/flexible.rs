//! Serialization of Kafka's schema structs in *flexible* versions (KIP-482), as used in the metadata log.
//!
//! The `flexible!` macro generates a struct, its default values and its serialization code from a schema. Each line of
//! the schema declares one field, and may end with the suffixes in this table:
//!
//! | suffix             | equivalent in Kafka's JSON schema  |
//! |--------------------|------------------------------------|
//! | none               | `"versions": "0+"`                 |
//! | `[2..]`            | `"versions": "2+"`                 |
//! | `[2.., tag 0]`     | `"taggedVersions": "2+", "tag": 0` |
//! | `= LeaderEpoch(7)` | `"default": "7"`                   |
//!
//! A tagged field is written only if its value differs from the default. A default value comes last on the line. A
//! field without one uses the default of its Rust type.

use super::schema::{Malformed, Reader, Writer};
use crate::collections::SharedSort;
use crate::ids::{
    BrokerEpoch, BrokerId, DirectoryId, IncarnationId, LeaderEpoch, PartitionEpoch, Topic, TopicId,
};
use crate::time::Timestamp;
use bytes::Bytes;
use std::sync::Arc;

/// A type that can be serialized as a field of a struct in Kafka's flexible encoding (KIP-482).
pub(crate) trait Field: Sized {
    /// Serializes a field value. `version` is the schema version of the message that contains the field.
    fn write(&self, writer: &mut Writer, version: i16);

    /// Deserializes a field value. `version` is the schema version of the message that contains the field.
    fn read(reader: &mut Reader, version: i16) -> Result<Self, Malformed>;

    /// Returns the lowest schema version in which this value can be serialized without losing data.
    fn least_version(&self) -> i16 {
        0
    }
}

macro_rules! numbers {
    ($($primitive:ident: $($name:ident($inner:ty)),*;)*) => {
        $($(
            impl Field for $name {
                fn write(&self, writer: &mut Writer, _: i16) {
                    writer.$primitive(self.0);
                }

                fn read(reader: &mut Reader, _: i16) -> Result<Self, Malformed> {
                    reader.$primitive().map($name)
                }
            }
        )*)*
    };
}

numbers! {
    int32: BrokerId(i32), LeaderEpoch(i32), PartitionEpoch(i32);
    int64: BrokerEpoch(i64), Timestamp(i64);
    uuid: TopicId(u128), DirectoryId(u128), IncarnationId(u128);
}

macro_rules! primitives {
    ($($primitive:ident: $name:ty;)*) => {
        $(
            impl Field for $name {
                fn write(&self, writer: &mut Writer, _: i16) {
                    writer.$primitive(*self);
                }

                fn read(reader: &mut Reader, _: i16) -> Result<Self, Malformed> {
                    reader.$primitive()
                }
            }
        )*
    };
}

primitives! {
    int8: i8;
    int16: i16;
    uint16: u16;
    int32: i32;
    int64: i64;
}

impl Field for bool {
    fn write(&self, writer: &mut Writer, _: i16) {
        writer.int8(i8::from(*self));
    }

    fn read(reader: &mut Reader, _: i16) -> Result<Self, Malformed> {
        Ok(reader.int8()? != 0)
    }
}

impl Field for Arc<str> {
    fn write(&self, writer: &mut Writer, _: i16) {
        writer.string(self);
    }

    fn read(reader: &mut Reader, _: i16) -> Result<Self, Malformed> {
        reader.string()
    }
}

impl Field for Option<Arc<str>> {
    fn write(&self, writer: &mut Writer, _: i16) {
        writer.nullable_string(self.as_deref());
    }

    fn read(reader: &mut Reader, _: i16) -> Result<Self, Malformed> {
        reader.nullable_string()
    }
}

impl Field for Topic {
    fn write(&self, writer: &mut Writer, _: i16) {
        writer.string(self.name());
    }

    fn read(reader: &mut Reader, _: i16) -> Result<Self, Malformed> {
        reader.string().map(|name| Topic::new(&name))
    }
}

impl<T: Field> Field for Vec<T> {
    fn write(&self, writer: &mut Writer, version: i16) {
        writer.length(self.len());
        self.iter().for_each(|element| element.write(writer, version));
    }

    fn read(reader: &mut Reader, version: i16) -> Result<Self, Malformed> {
        reader.list(|reader| T::read(reader, version))
    }
}

impl<T: Field> Field for Option<Vec<T>> {
    fn write(&self, writer: &mut Writer, version: i16) {
        match self {
            Some(list) => list.write(writer, version),
            None => writer.null(),
        }
    }

    fn read(reader: &mut Reader, version: i16) -> Result<Self, Malformed> {
        reader.nullable_list(|reader| T::read(reader, version))
    }
}

/// Describes one field of a Kafka message schema: the first message version that has the field, and the field's tag if
/// it is a tagged field.
#[derive(Copy, Clone)]
pub(crate) struct Place {
    /// The first version of the message schema that contains this field.
    pub since: i16,
    /// The field's tag, if it is a tagged field, which is written after the regular fields.
    pub tag: Option<u32>,
}

impl Place {
    /// Returns whether the field exists in the given message version and is a regular field, not a tagged field.
    pub fn is_in_line(self, version: i16) -> bool {
        self.tag.is_none() && self.since <= version
    }

    /// Returns whether the field exists in the given message version and is a tagged field whose tag equals `tag`.
    pub fn is_tagged(self, tag: u32, version: i16) -> bool {
        self.tag == Some(tag) && self.since <= version
    }
}

/// Serializes one struct in Kafka's flexible encoding (KIP-482), field by field.
pub(crate) struct StructWriter<'a> {
    writer: &'a mut Writer,
    version: i16,
    tagged: Vec<(u32, Bytes)>,
}

impl<'a> StructWriter<'a> {
    pub fn new(writer: &'a mut Writer, version: i16) -> StructWriter<'a> {
        StructWriter { writer, version, tagged: Vec::new() }
    }

    pub fn field<T: Field + PartialEq>(&mut self, place: Place, value: &T, default: impl FnOnce() -> T) {
        if place.is_in_line(self.version) {
            value.write(self.writer, self.version);
        }
        let Some(tag) = place.tag.filter(|tag| place.is_tagged(*tag, self.version)) else { return };
        if *value != default() {
            let mut own = Writer::flexible();
            value.write(&mut own, self.version);
            self.tagged.push((tag, own.finish()));
        }
    }

    pub fn finish(mut self) {
        self.tagged.shared_sort_by_key(|(tag, _)| *tag);
        self.writer.tagged_fields(&self.tagged);
    }
}

/// Deserializes one value from `reader`. Returns an error if any bytes remain after the value.
pub(crate) fn read_whole<T: Field>(mut reader: Reader, version: i16) -> Result<T, Malformed> {
    let value = T::read(&mut reader, version)?;
    if reader.remaining() == 0 { Ok(value) } else { Err(Malformed) }
}

macro_rules! place {
    () => {
        $crate::messages::flexible::Place { since: 0, tag: None }
    };
    ($since:literal) => {
        $crate::messages::flexible::Place { since: $since, tag: None }
    };
    ($since:literal $tag:literal) => {
        $crate::messages::flexible::Place { since: $since, tag: Some($tag) }
    };
}

macro_rules! or_default {
    () => {
        Default::default()
    };
    ($default:expr) => {
        $default
    };
}

macro_rules! flexible {
    ($(#[$doc:meta])* $name:ident {
        $(
            $(#[$about:meta])*
            $field:ident: $type:ty $([$since:literal.. $(, tag $tag:literal)?])? $(= $default:expr)?,
        )*
    }) => {
        $(#[$doc])*
        #[derive(Clone, PartialEq, Eq, Debug)]
        pub struct $name {
            $($(#[$about])* pub $field: $type,)*
        }

        impl Default for $name {
            fn default() -> Self {
                Self { $($field: $crate::messages::flexible::or_default!($($default)?),)* }
            }
        }

        #[allow(unused_imports, unused_variables, reason = "some structs have no fields")]
        impl $crate::messages::flexible::Field for $name {
            fn write(&self, writer: &mut $crate::messages::schema::Writer, version: i16) {
                use $crate::messages::flexible::{StructWriter, or_default, place};
                #[allow(unused_mut, reason = "some structs have no fields")]
                let mut fields = StructWriter::new(writer, version);
                $(fields.field(place!($($since $($tag)?)?), &self.$field, || or_default!($($default)?));)*
                fields.finish();
            }

            fn read(
                reader: &mut $crate::messages::schema::Reader,
                version: i16,
            ) -> Result<Self, $crate::messages::schema::Malformed> {
                use $crate::messages::flexible::{Field, or_default, place, read_whole};
                $(
                    let mut $field: $type = match place!($($since $($tag)?)?).is_in_line(version) {
                        true => Field::read(reader, version)?,
                        false => or_default!($($default)?),
                    };
                )*
                reader.tagged_fields(|tag, value| {
                    $(
                        if place!($($since $($tag)?)?).is_tagged(tag, version) {
                            $field = read_whole(value, version)?;
                            return Ok(());
                        }
                    )*
                    Ok(())
                })?;
                Ok(Self { $($field,)* })
            }

            fn least_version(&self) -> i16 {
                use $crate::messages::flexible::{or_default, place};
                let least: i16 = 0;
                $(
                    let default: $type = or_default!($($default)?);
                    let since = place!($($since $($tag)?)?).since;
                    let least = if self.$field == default { least } else { least.max(since) };
                )*
                least
            }
        }
    };
}

pub(crate) use {flexible, or_default, place};
