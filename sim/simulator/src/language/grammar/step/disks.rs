//! The arguments of the steps for power loss and disk faults.

use crate::language::grammar::words::Role;
use crate::language::syntax::strict::{WordOrEntry, objects, words, written};
use schemars::JsonSchema;
use serde::de::{self, Deserializer, Error, MapAccess, Visitor};
use serde::ser::Serializer;
use serde::{Deserialize, Serialize};
use std::fmt;

/// A power loss on one machine.
#[derive(Clone, PartialEq, Debug, Deserialize, Serialize, JsonSchema)]
#[serde(deny_unknown_fields, remote = "Self")]
#[schemars(description = "")]
pub struct PowerOff {
    /// The node whose machine loses power.
    pub node: Role,
    /// Which unflushed writes survive the power loss.
    pub survives: SurvivesWord,
}

/// Which unflushed writes survive a power loss.
#[derive(Copy, Clone, PartialEq, Eq, Debug, Default, Deserialize, Serialize, JsonSchema)]
#[serde(rename_all = "kebab-case", remote = "Self")]
pub enum SurvivesWord {
    /// All unflushed writes are lost.
    #[default]
    Nothing,
    /// Each file keeps its earliest unflushed writes and loses the rest. The random seed decides how much is kept.
    SomePrefix,
    /// A random subset of the unflushed writes survives, chosen by the seed. The last write is only partly written.
    AnySubset,
    /// All unflushed writes survive, except for the second half of the last write to each file.
    TornTail,
}

impl<'de> de::Deserialize<'de> for PowerOff {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        struct ShortOrFull;
        impl<'de> Visitor<'de> for ShortOrFull {
            type Value = PowerOff;
            fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                f.write_str("a node name, or an object such as {\"node\": ..., \"survives\": \"nothing\"}")
            }
            fn visit_str<E: Error>(self, text: &str) -> Result<PowerOff, E> {
                let node = Role::parse(text).map_err(E::custom)?;
                Ok(PowerOff { node, survives: SurvivesWord::Nothing })
            }
            fn visit_seq<A: de::SeqAccess<'de>>(self, list: A) -> Result<PowerOff, A::Error> {
                Ok(PowerOff { node: Role::read_list(list)?, survives: SurvivesWord::Nothing })
            }
            fn visit_map<A: MapAccess<'de>>(self, map: A) -> Result<PowerOff, A::Error> {
                PowerOff::deserialize(de::value::MapAccessDeserializer::new(map))
            }
        }
        deserializer.deserialize_any(ShortOrFull)
    }
}

impl serde::Serialize for PowerOff {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        match self.survives {
            SurvivesWord::Nothing => self.node.serialize(serializer),
            _ => PowerOff::serialize(self, serializer),
        }
    }
}

/// A disk fault on one node.
#[derive(Clone, PartialEq, Debug, Deserialize, Serialize, JsonSchema)]
#[serde(deny_unknown_fields, remote = "Self")]
pub struct DiskStep {
    /// The broker or controller whose disk is affected.
    pub at: Role,
    /// What happens to the disk. `broken` causes EIO, `full` causes ENOSPC, and `repaired` ends both faults.
    /// `written_back` flushes the page cache. `wipe` empties the disk. Other faults are written as an object with one
    /// key: `slow`, `rot`, `unreadable`, `readable` or `lose`. `slow` takes a factor by which every operation takes
    /// longer: 1 ends the fault, and with 1000000 a flush takes 500 s. `rot` flips a bit, and `lose` deletes a file.
    pub fault: Fault,
}

/// A disk fault, or the end of one.
#[derive(Clone, PartialEq, Debug, Deserialize, Serialize, JsonSchema)]
#[serde(rename_all = "snake_case", remote = "Self")]
pub enum Fault {
    /// Every disk operation fails with EIO.
    Broken,
    /// The disk is full: writes fail with ENOSPC.
    Full,
    /// Repairs the disk: operations no longer fail because it is `broken` (EIO) or `full` (ENOSPC).
    Repaired,
    /// Every disk operation takes this many times as long: a flush 500 µs times the factor, and an append 1 µs times
    /// the factor. 1 is normal speed. A broker without `machines` gets the default machine.
    Slow(#[schemars(range(min = 1, max = 1_000_000))] u32),
    /// The operating system writes all unflushed data to disk.
    WrittenBack,
    /// One bit in a file is flipped (bit rot).
    Rot(Rot),
    /// Reads of this file fail with EIO, as with a bad sector. The path is absolute, or relative to a log directory.
    Unreadable(String),
    /// Reads of this file succeed again after an `unreadable` fault.
    Readable(String),
    /// The file at this path is deleted from the disk. The path is absolute, or relative to a log directory.
    Lose(String),
    /// The disk is replaced by an empty one.
    Wipe,
}

/// The file and the byte in which a disk corruption fault flips a bit.
#[derive(Clone, PartialEq, Debug, Deserialize, Serialize, JsonSchema)]
#[serde(deny_unknown_fields, remote = "Self")]
pub struct Rot {
    /// The path of the file to corrupt: absolute, or relative to a log directory.
    pub file: String,
    /// The position in the file of the byte in which a bit is flipped. A negative position counts from the end.
    pub position: i64,
}

objects!(DiskStep, Rot);
words!(SurvivesWord);
written!(Fault);

impl<'de> de::Deserialize<'de> for Fault {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        Fault::deserialize(WordOrEntry(deserializer))
    }
}
