//! The arguments of the steps that change the feature levels or the voters of a KRaft quorum.

use super::Sentence;
use crate::language::grammar::words::{Role, Setting};
use crate::language::syntax::strict::{is_default, objects, words};
use schemars::JsonSchema;
use serde::de::{self, Deserializer, Error, MapAccess, Visitor};
use serde::ser::Serializer;
use serde::{Deserialize, Serialize};
use std::fmt;

/// A change of a feature level.
#[derive(Clone, PartialEq, Debug, Deserialize, Serialize, JsonSchema)]
#[serde(deny_unknown_fields, remote = "Self")]
pub struct SetFeature {
    /// The name of the feature, such as `metadata.version`.
    pub feature: String,
    /// The new level: a number, where 0 disables the feature. `metadata.version` also takes a name such as `3.9` or
    /// `3.9-IV0`.
    pub level: Setting,
    /// The direction in which the level may change. Default: `upgrade`.
    #[serde(default, skip_serializing_if = "is_default")]
    pub way: WayWord,
    /// The name of the Kafka error that the request must fail with, or a map from release to error name.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub refused: Option<Sentence>,
}

/// The direction in which a feature level may change (`kafka-features`).
#[derive(Copy, Clone, PartialEq, Eq, Debug, Default, Deserialize, Serialize, JsonSchema)]
#[serde(rename_all = "kebab-case", remote = "Self")]
pub enum WayWord {
    /// The feature level may only increase.
    #[default]
    Upgrade,
    /// The feature level may decrease if no metadata is lost.
    Downgrade,
    /// The feature level may decrease even if metadata is lost (`--unsafe`).
    UnsafeDowngrade,
}

/// The argument of `add_voter` and `remove_voter`: a controller name, or an object with `controller` and `refused`.
#[derive(Clone, PartialEq, Debug, Deserialize, Serialize, JsonSchema)]
#[serde(deny_unknown_fields, remote = "Self")]
#[schemars(description = "")]
pub struct ChangeVoter {
    /// The controller to add or remove.
    pub controller: Role,
    /// The name of the Kafka error that the request must fail with, or a map from release to error name.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub refused: Option<Sentence>,
}

impl<'de> de::Deserialize<'de> for ChangeVoter {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        struct ShortOrFull;
        impl<'de> Visitor<'de> for ShortOrFull {
            type Value = ChangeVoter;
            fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                f.write_str(
                    "a controller name, or an object {\"controller\": <name>, \"refused\": <expected error>}",
                )
            }
            fn visit_str<E: Error>(self, text: &str) -> Result<ChangeVoter, E> {
                let controller = Role::parse(text).map_err(E::custom)?;
                Ok(ChangeVoter { controller, refused: None })
            }
            fn visit_map<A: MapAccess<'de>>(self, map: A) -> Result<ChangeVoter, A::Error> {
                ChangeVoter::deserialize(de::value::MapAccessDeserializer::new(map))
            }
        }
        deserializer.deserialize_any(ShortOrFull)
    }
}

impl serde::Serialize for ChangeVoter {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        match self.refused {
            None => self.controller.serialize(serializer),
            Some(_) => ChangeVoter::serialize(self, serializer),
        }
    }
}

objects!(SetFeature);
words!(WayWord);
