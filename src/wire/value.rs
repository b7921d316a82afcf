//! The contents of a message, as fields under the names of Kafka's schemas.

use crate::error::ErrorCode;
use crate::ids::{BrokerId, LeaderEpoch, Offset, Topic, TopicId};
use bytes::Bytes;
use std::sync::Arc;

/// Builds a [`Struct`], as in `fields! { ErrorCode: 0, Topics: topics }`.
macro_rules! fields {
    ($($name:ident: $value:expr),* $(,)?) => {
        $crate::wire::value::Struct(vec![$((stringify!($name), $crate::wire::value::Value::from($value))),*])
    };
}

/// The value of a field.
#[derive(Clone, PartialEq, Debug)]
pub enum Value {
    /// Null. In a response, a field that cannot be null is written with its default instead.
    Null,
    /// An integer of any width, or a boolean as 0 or 1.
    Int(i64),
    /// A `uuid` field.
    Uuid(u128),
    /// A `string` field.
    Str(Arc<str>),
    /// A field of bytes or records.
    Bytes(Bytes),
    /// Bytes in several pieces, such as record batches, which are written without being copied.
    Pieces(Vec<Bytes>),
    /// An array of integers, strings or UUIDs.
    Array(Vec<Value>),
    /// An array of structs.
    Structs(Vec<Struct>),
    /// A single nested struct.
    Struct(Struct),
}

/// A message, or a struct within a message.
///
/// A decoded struct has every field of its schema. A field that the version lacks has its default. In a struct that is
/// encoded, a missing field is written with its default, and a field that the version lacks is skipped.
///
/// The methods that read a field panic if the schema has no field of that name and type.
#[derive(Clone, PartialEq, Debug, Default)]
pub struct Struct(pub Vec<(&'static str, Value)>);

/// Defines a method that reads a field of an integer type.
macro_rules! integer_getters {
    ($($integer:ident),*) => {$(
        /// Returns the value of an integer field.
        pub fn $integer(&self, name: &str) -> $integer {
            self.read(name, |value| value.int()?.try_into().ok())
        }
    )*};
}

impl Struct {
    integer_getters!(i8, i16, i32, i64);

    /// Returns the value of a field, if the struct has it.
    pub fn find(&self, name: &str) -> Option<&Value> {
        self.0.iter().find(|(known, _)| *known == name).map(|(_, value)| value)
    }

    /// Returns the struct with the fields of `more` added.
    pub fn and(mut self, more: Struct) -> Struct {
        self.0.extend(more.0);
        self
    }

    /// Calls `found` for each error in this struct and in those within it. An error field's name ends in `ErrorCode`.
    pub fn error_codes(&self, found: &mut impl FnMut(ErrorCode)) {
        for (name, value) in &self.0 {
            match value {
                Value::Int(code) if *code != 0 && name.ends_with("ErrorCode") => {
                    found(ErrorCode::of(*code as i16))
                }
                Value::Structs(all) => all.iter().for_each(|one| one.error_codes(found)),
                Value::Struct(one) => one.error_codes(found),
                _ => {}
            }
        }
    }

    /// Returns whether a field is null.
    pub fn is_null(&self, name: &str) -> bool {
        self.read(name, |value| Some(matches!(value, Value::Null)))
    }

    /// Returns the value of a boolean field.
    pub fn bool(&self, name: &str) -> bool {
        self.i64(name) != 0
    }

    /// Returns the value of a `uuid` field.
    pub fn uuid(&self, name: &str) -> u128 {
        self.read(name, |value| if let Value::Uuid(id) = value { Some(*id) } else { None })
    }

    /// Returns a string field. Null is returned as an empty string.
    pub fn str(&self, name: &str) -> Arc<str> {
        self.nullable_str(name).unwrap_or_default()
    }

    /// Returns the value of a string field, or `None` if it is null.
    pub fn nullable_str(&self, name: &str) -> Option<Arc<str>> {
        self.read_nullable(name, Value::str)
    }

    /// Returns a field of bytes or records. Null is returned as no bytes.
    pub fn bytes(&self, name: &str) -> Bytes {
        let bytes = |value: &Value| if let Value::Bytes(bytes) = value { Some(bytes.clone()) } else { None };
        self.read_nullable(name, bytes).unwrap_or_default()
    }

    /// Returns a struct field, or `None` if it is null.
    pub fn child(&self, name: &str) -> Option<&Struct> {
        self.read_nullable(name, |value| if let Value::Struct(child) = value { Some(child) } else { None })
    }

    /// Returns a field that is an array of structs. Like the other array getters, it returns an empty array for null.
    pub fn structs(&self, name: &str) -> &[Struct] {
        self.read_nullable(name, |value| if let Value::Structs(all) = value { Some(&all[..]) } else { None })
            .unwrap_or_default()
    }

    /// Returns the elements of an `int8` array.
    pub fn i8s(&self, name: &str) -> Vec<i8> {
        self.array(name, |value| value.int()?.try_into().ok())
    }

    /// Returns the elements of an `int32` array.
    pub fn i32s(&self, name: &str) -> Vec<i32> {
        self.array(name, |value| value.int()?.try_into().ok())
    }

    /// Returns the elements of an `int64` array.
    pub fn i64s(&self, name: &str) -> Vec<i64> {
        self.array(name, Value::int)
    }

    /// Returns the elements of a string array.
    pub fn strs(&self, name: &str) -> Vec<Arc<str>> {
        self.array(name, Value::str)
    }

    fn array<T>(&self, name: &str, element: impl Fn(&Value) -> Option<T>) -> Vec<T> {
        let all = |value: &Value| match value {
            Value::Array(all) => all.iter().map(element).collect(),
            _ => None,
        };
        self.read_nullable(name, all).unwrap_or_default()
    }

    fn read_nullable<'a, T>(&'a self, name: &str, read: impl FnOnce(&'a Value) -> Option<T>) -> Option<T> {
        self.read(name, |value| if matches!(value, Value::Null) { Some(None) } else { read(value).map(Some) })
    }

    fn read<'a, T>(&'a self, name: &str, read: impl FnOnce(&'a Value) -> Option<T>) -> T {
        self.find(name)
            .and_then(read)
            .unwrap_or_else(|| panic!("the schema has no field {name} of this type"))
    }
}

impl Value {
    fn int(&self) -> Option<i64> {
        if let Value::Int(number) = self { Some(*number) } else { None }
    }

    fn str(&self) -> Option<Arc<str>> {
        if let Value::Str(text) = self { Some(text.clone()) } else { None }
    }
}

/// Implements `From` for [`Value`], for each listed type and for arrays of it.
macro_rules! conversions {
    ($($from:ty => |$value:pat_param| $converted:expr;)*) => {$(
        impl From<$from> for Value {
            fn from($value: $from) -> Value {
                $converted
            }
        }

        impl From<Vec<$from>> for Value {
            fn from(all: Vec<$from>) -> Value {
                Value::Array(all.into_iter().map(Value::from).collect())
            }
        }
    )*};
}

conversions! {
    bool => |flag| Value::Int(flag.into());
    i8 => |number| Value::Int(number.into());
    i16 => |number| Value::Int(number.into());
    i32 => |number| Value::Int(number.into());
    i64 => |number| Value::Int(number);
    BrokerId => |id| id.0.into();
    LeaderEpoch => |epoch| epoch.0.into();
    Offset => |offset| offset.0.into();
    ErrorCode => |error| error.code().into();
    TopicId => |id| Value::Uuid(id.0);
    Topic => |topic| topic.name().into();
    &str => |text| Value::Str(text.into());
    String => |text| Value::Str(text.into());
    Arc<str> => |text| Value::Str(text);
}

impl From<Bytes> for Value {
    fn from(bytes: Bytes) -> Value {
        Value::Bytes(bytes)
    }
}

impl From<Struct> for Value {
    fn from(child: Struct) -> Value {
        Value::Struct(child)
    }
}

impl From<Vec<Struct>> for Value {
    fn from(all: Vec<Struct>) -> Value {
        Value::Structs(all)
    }
}

/// `None` becomes null, or the schema's default if the field cannot be null. For an error code, the default is 0.
impl<T: Into<Value>> From<Option<T>> for Value {
    fn from(value: Option<T>) -> Value {
        value.map_or(Value::Null, Into::into)
    }
}
