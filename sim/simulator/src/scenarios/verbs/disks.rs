//! The scenario steps for disk faults: power loss, which loses unflushed data, and disks that fail, fill up, corrupt
//! data or are replaced.

use super::capacity::limit_machine;
use super::{Verb, verb};
use crate::base::facts::{DiskFault, Survives};
use crate::scenarios::check::mentions::{NodeKinds, factor, role};
use crate::scenarios::names::Names;
use crate::scenarios::problem::Problem;
use crate::scenarios::run::{At, EffectTracker, Needs, Runner, Stop};
use crate::scenarios::source::{Found, Path};
use crate::scenarios::syntax::strict::{WordOrEntry, objects, words, written};
use crate::scenarios::words::Role;
use kafka::ids::{NodeId, TopicPartition};
use schemars::{JsonSchema, Schema, SchemaGenerator, json_schema};
use serde::de::{self, Deserializer, Error, MapAccess, Visitor};
use serde::ser::Serializer;
use serde::{Deserialize, Serialize};
use std::borrow::Cow;
use std::fmt;

/// A power loss on one machine.
#[derive(Clone, PartialEq, Debug)]
pub struct PowerOff {
    /// The node whose machine loses power.
    pub node: Role,
    /// Which unflushed writes survive the power loss.
    pub survives: SurvivesWord,
}

#[derive(Deserialize, Serialize, JsonSchema)]
#[serde(deny_unknown_fields, remote = "Self")]
#[schemars(rename = "PowerOff")]
struct PowerOffInFull {
    /// The node whose machine loses power.
    node: Role,
    /// Which unflushed writes survive the power loss.
    survives: SurvivesWord,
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
                let full = PowerOffInFull::deserialize(de::value::MapAccessDeserializer::new(map))?;
                Ok(PowerOff { node: full.node, survives: full.survives })
            }
        }
        deserializer.deserialize_any(ShortOrFull)
    }
}

impl serde::Serialize for PowerOff {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        match self.survives {
            SurvivesWord::Nothing => self.node.serialize(serializer),
            survives => {
                Serialize::serialize(&PowerOffInFull { node: self.node.clone(), survives }, serializer)
            }
        }
    }
}

impl JsonSchema for PowerOff {
    fn inline_schema() -> bool {
        true
    }
    fn schema_name() -> Cow<'static, str> {
        "ShortOrFullPowerOff".into()
    }
    fn json_schema(generator: &mut SchemaGenerator) -> Schema {
        json_schema!({
            "anyOf": [generator.subschema_for::<Role>(), generator.subschema_for::<PowerOffInFull>()]
        })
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

objects!(PowerOffInFull, DiskStep, Rot);
words!(SurvivesWord);
written!(Fault);

impl<'de> de::Deserialize<'de> for Fault {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        Fault::deserialize(WordOrEntry(deserializer))
    }
}

impl Verb<PowerOff> for verb::PowerOff {
    fn check(off: &PowerOff, names: &Names, path: &Path) -> Result<(), Found> {
        role(names, &off.node, NodeKinds::Processes, &path.key("node"))
    }

    /// A power loss discards unflushed data immediately, so the step has an effect even if no virtual time passes after
    /// it.
    fn needs_time(_: &PowerOff) -> bool {
        false
    }

    fn ends(off: &PowerOff, run: &Runner<'_>, earlier: &mut EffectTracker) {
        run.who(&off.node).into_iter().for_each(|node| earlier.stops(node, run.world.now(), true));
    }

    fn no_effect(off: &PowerOff, run: &Runner<'_>) -> Option<String> {
        let is_off = !run.machine(run.who(&off.node)?).powered;
        is_off.then(|| format!("the machine of {node} is already powered off", node = off.node))
    }

    fn act(off: &PowerOff, run: &mut Runner<'_>, at: &At<'_>) -> Result<(), Stop> {
        let (node, node_name) = run.find(&off.node, &at.argument.key("node"))?;
        let (survives, data_loss) = match off.survives {
            SurvivesWord::Nothing => (Survives::Nothing, "unflushed data is lost"),
            SurvivesWord::SomePrefix => (Survives::SomePrefix, "some unflushed data is lost"),
            SurvivesWord::AnySubset => (Survives::AnySubset, "any unflushed write may be lost"),
            SurvivesWord::TornTail => {
                (Survives::TornTail, "the last unflushed write to each file loses its second half")
            }
        };
        run.heading(&format!("power off {node_name}: {data_loss}"));
        run.world.power_off(node, survives);
        Ok(())
    }
}

impl Fault {
    /// Returns the heading that the run prints for this fault on the disk of `node`. Also returns the faults to inject
    /// into the simulated disk.
    fn text_and_faults(&self, node: &str) -> (String, Vec<DiskFault>) {
        match self {
            Fault::Broken => (format!("the disk of {node} fails: EIO"), vec![DiskFault::Broken(true)]),
            Fault::Full => (format!("the disk of {node} is full: ENOSPC"), vec![DiskFault::Full(true)]),
            Fault::Repaired => (
                format!("the disk of {node} works again"),
                vec![DiskFault::Broken(false), DiskFault::Full(false)],
            ),
            Fault::Slow(1) => (format!("the disk of {node} runs at normal speed"), vec![DiskFault::Slow(1)]),
            Fault::Slow(factor) => {
                (format!("the disk of {node} is {factor} times slower"), vec![DiskFault::Slow(*factor)])
            }
            Fault::WrittenBack => (
                format!("the disk of {node} is synced: the page cache is written to disk"),
                vec![DiskFault::WrittenBack],
            ),
            Fault::Rot(rot) => {
                let fault = DiskFault::Rot { file: rot.file.clone(), position: rot.position };
                let (file, position) = (&rot.file, rot.position);
                (
                    format!("the disk of {node} is corrupted: a bit flips in {file} at byte {position}"),
                    vec![fault],
                )
            }
            Fault::Unreadable(file) => {
                let fault = DiskFault::Unreadable { file: file.clone(), fails: true };
                (format!("the disk of {node} has a bad sector: {file} cannot be read"), vec![fault])
            }
            Fault::Readable(file) => {
                let fault = DiskFault::Unreadable { file: file.clone(), fails: false };
                (format!("the disk of {node} recovers: {file} can be read again"), vec![fault])
            }
            Fault::Lose(file) => {
                (format!("the disk of {node} loses {file}"), vec![DiskFault::Lose { file: file.clone() }])
            }
            Fault::Wipe => (format!("the disk of {node} is replaced by an empty one"), vec![DiskFault::Wipe]),
        }
    }
}

impl Verb<DiskStep> for verb::Disk {
    fn names(disk: &DiskStep, names: &mut Names, _: &Path) -> Result<(), Found> {
        if matches!(disk.fault, Fault::Slow(2..)) {
            limit_machine(&disk.at, names);
        }
        Ok(())
    }

    fn check(disk: &DiskStep, names: &Names, path: &Path) -> Result<(), Found> {
        if let Fault::Slow(slow) = disk.fault {
            factor(slow, &path.key("fault").key("slow"))?;
        }
        role(names, &disk.at, NodeKinds::Controllers, &path.key("at"))
    }

    /// Returns whether virtual time must pass after this `disk` step for the step to have an effect. This is true if
    /// the step starts a lasting fault, such as a full disk. Other `disk` steps, such as a repair, may be the last step
    /// of a scenario.
    fn needs_time(disk: &DiskStep) -> bool {
        matches!(disk.fault, Fault::Broken | Fault::Full | Fault::Unreadable(_) | Fault::Slow(2..))
    }

    /// Called before a `disk` step changes the state of a disk. Checks that the faults which earlier scenario steps
    /// injected into the same disk have had an effect.
    fn ends(disk: &DiskStep, run: &Runner<'_>, earlier: &mut EffectTracker) {
        let of = run.who(&disk.at);
        run.check_ended(earlier, |needs| matches!(needs, Needs::Disk(node, _) if Some(*node) == of));
    }

    fn no_effect(disk: &DiskStep, run: &Runner<'_>) -> Option<String> {
        let (broken, full, slow) = run.world.disk(run.who(&disk.at)?).troubles();
        if disk.fault == Fault::Repaired && !broken && !full && slow > 1 {
            return Some(
                "`repaired` ends only `broken` and `full`; to end a slow disk, write {\"slow\": 1}"
                    .to_owned(),
            );
        }
        let is_so = match disk.fault {
            Fault::Broken => broken,
            Fault::Full => full,
            Fault::Repaired => !broken && !full,
            Fault::Slow(factor) => slow == u64::from(factor),
            _ => false,
        };
        is_so.then(|| {
            format!("the disk of {node} is already in the state that this step sets", node = disk.at)
        })
    }

    fn act(disk: &DiskStep, run: &mut Runner<'_>, at: &At<'_>) -> Result<(), Stop> {
        let (node, node_name) = run.find(&disk.at, &at.argument.key("at"))?;
        let (mut text, faults) = disk.fault.text_and_faults(&node_name);
        let (_, _, slow) = run.world.disk(node).troubles();
        if disk.fault == Fault::Repaired && slow > 1 {
            text += ", but stays slow";
        }
        run.heading(&text);
        let partitions = match disk.fault {
            Fault::Rot(_) => run.world.nodes.control_plane().partitions(),
            _ => Vec::new(),
        };
        let readable = |run: &Runner<'_>, of: TopicPartition| run.observed().batches_on_disk(node, of);
        let before: Vec<_> = partitions.iter().map(|of| readable(run, *of)).collect();
        for fault in faults {
            if !run.world.disk_fault(node, fault) {
                let problem = Problem::new(format!(
                    "cannot inject the disk fault: its file or byte position does not exist on the disk of \
                     {node_name} at this point"
                ));
                return Err(Stop::Bad((at.argument.key("fault"), problem)));
            }
        }
        for (of, before) in partitions.into_iter().zip(before) {
            if let Some(batch) = before.get(readable(run, of).len()) {
                run.world.recorder.damaged(node, of, batch.header.base_offset);
            }
        }
        Ok(())
    }

    fn needs(disk: &DiskStep, run: &Runner<'_>, _: &At<'_>) -> Option<Needs> {
        run.who(&disk.at).map(|node: NodeId| Needs::Disk(node, run.world.disk(node).felt()))
    }
}
