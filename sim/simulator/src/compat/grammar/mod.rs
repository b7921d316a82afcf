//! The released types of the scenario format. They cannot gain a variant or a field, so newer values are stored inside
//! older ones:
//!
//! | working value | released form |
//! |---|---|
//! | a rack, or a list of nodes | its text in `Role::Node` |
//! | a verb without a released variant | a zero byte and its JSON, as the node of `Step::Resend` |
//! | a condition without a released variant | a zero byte and its JSON, as the node of `Condition::Fenced` |
//! | a tombstone | `Produce::NULL` |
//! | a newer field of the cluster | a zero byte and its name, with its JSON, in `Cluster::eras` |
//!
//! No file can contain a stored form, because no name of a node starts with a zero byte. The released types are read
//! and written as their working counterparts are.

/// Implements `Serialize`, `Deserialize` and `JsonSchema` for released types through their working counterparts. With
/// `remote`, also adds the two functions that `#[serde(remote = "Self")]` generates.
macro_rules! as_in_files {
    (remote: $($type:ident),* $(,)?) => {$(
        as_in_files!($type);

        impl $type {
            #[doc(hidden)]
            #[inline]
            pub fn deserialize<'de, __D>(deserializer: __D) -> Result<$type, __D::Error>
            where
                __D: serde::Deserializer<'de>,
            {
                <<$type as Convert>::Working>::deserialize(deserializer).map($type::from_working)
            }

            #[doc(hidden)]
            #[inline]
            pub fn serialize<__S>(value: &$type, serializer: __S) -> Result<__S::Ok, __S::Error>
            where
                __S: serde::Serializer,
            {
                <<$type as Convert>::Working>::serialize(&value.to_working(), serializer)
            }
        }
    )*};
    ($($type:ident),* $(,)?) => {$(
        impl serde::Serialize for $type {
            #[inline]
            fn serialize<S: serde::Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
                serde::Serialize::serialize(&self.to_working(), serializer)
            }
        }

        impl<'de> serde::Deserialize<'de> for $type {
            #[inline]
            fn deserialize<D: serde::Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
                serde::Deserialize::deserialize(deserializer).map($type::from_working)
            }
        }

        impl schemars::JsonSchema for $type {
            #[inline]
            fn schema_name() -> std::borrow::Cow<'static, str> {
                <$type as Convert>::Working::schema_name()
            }

            #[inline]
            fn schema_id() -> std::borrow::Cow<'static, str> {
                <$type as Convert>::Working::schema_id()
            }

            #[inline]
            fn json_schema(generator: &mut schemars::SchemaGenerator) -> schemars::Schema {
                <$type as Convert>::Working::json_schema(generator)
            }
        }
    )*};
}

/// Implements `Display` for released types through their working counterparts.
macro_rules! displayed {
    ($($type:ident),*) => {$(
        impl std::fmt::Display for $type {
            #[inline]
            fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
                self.to_working().fmt(f)
            }
        }
    )*};
}

pub mod conditions;
pub mod file;
pub mod role;
pub mod steps;

pub use {conditions::*, file::*, role::Role, steps::*};
