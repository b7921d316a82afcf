//! A scenario as it stands in its file.
//!
//! One JSON object: what it is called and about, the cluster, the steps, and for each era the verdict that must come
//! out. Strict everywhere: an unknown key is an error, so is a key that stands twice. `trial schema` prints the same
//! grammar as JSON Schema, made from these types.
//!
//! What each key means stands in its comment, which the schema and the reference print.

use crate::checkers::PROPERTIES;
use crate::scenario::cluster::Cluster;
use crate::scenario::problem::near;
use crate::scenario::step::Step;
use crate::scenario::strict::{is_default, objects, words};
use crate::scenario::text::{format, spelling};
use crate::scenario::what_if::WhatIf;
use crate::scenario::words::Table;
use schemars::{JsonSchema, Schema, SchemaGenerator, json_schema};
use serde::de::{self, Deserializer, Error, MapAccess, Visitor};
use serde::{Deserialize, Serialize};
use std::borrow::Cow;
use std::fmt;

/// A scenario.
#[derive(Clone, PartialEq, Debug, Deserialize, Serialize, JsonSchema)]
#[serde(deny_unknown_fields, remote = "Self")]
#[schemars(transform = format::add_to_schema)]
pub struct Scenario {
    /// For editors: where the schema is. Ignored.
    #[serde(rename = "$schema", skip_serializing_if = "Option::is_none")]
    pub schema: Option<String>,
    /// What it shows, in a sentence.
    pub title: String,
    /// What it teaches, in one sentence: for the page of the course.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub lesson: Option<String>,
    /// What it is about, line by line.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub about: Vec<String>,
    /// What to read beside it: KIPs, source files.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub read: Vec<String>,
    /// The cluster.
    pub cluster: Cluster,
    /// The seed when none is asked for; 0, which is calm, if left out. For what was found and depends on moments.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub seed: Option<u64>,
    /// In which order simultaneous events come.
    #[serde(default, skip_serializing_if = "is_default")]
    pub ties: Ties,
    /// Where processes are in their periods when the story begins, from the seed of this file. Other seeds draw it.
    #[serde(default, skip_serializing_if = "is_default")]
    pub phases: Phases,
    /// Whether any step may come to nothing: so it is in plans that were drawn.
    #[serde(default, skip_serializing_if = "is_default")]
    pub may_miss: bool,
    /// Rules of the release that are overridden: rule to value.
    #[serde(default, skip_serializing_if = "Table::is_empty")]
    pub rules: Table<String>,
    /// Mechanisms that are checked although the era does not promise them yet.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub in_force: Vec<String>,
    /// What happens.
    pub steps: Vec<Step>,
    /// What could have been done otherwise: each is run beside it, and a table says what still breaks then.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub what_if: Vec<WhatIf>,
    /// Facts that must occur in the era that is told, by the names of notes (`Truncated`).
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub sees: Vec<String>,
    /// The era whose story is told; if left out the first of `trace`, or the newest era in which something breaks, or the
    /// newest.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub told: Option<String>,
    /// The eras whose whole story is kept as a snapshot; the one that is told if left out, none if empty.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub trace: Option<Vec<String>>,
    /// What comes out, era by era. A line such as `2.8` means its last patch release.
    pub verdicts: Table<Verdict>,
    /// Releases from which on it cannot happen, and why, in a sentence: `{ "4.0": "There is no ZooKeeper." }`.
    #[serde(default, skip_serializing_if = "Table::is_empty")]
    pub not_since: Table<String>,
}

/// In which order simultaneous events come.
#[derive(Copy, Clone, PartialEq, Eq, Debug, Default, Deserialize, Serialize, JsonSchema)]
#[serde(rename_all = "lowercase", remote = "Self")]
pub enum Ties {
    /// In the order in which they were caused.
    #[default]
    Caused,
    /// In an order drawn from the seed, so that over many seeds both get their turn; no channel is ever reordered.
    Drawn,
}

/// Where processes are in the periods of their time-outs and tasks when the story begins: pings, checks, checkpoints.
#[derive(Copy, Clone, PartialEq, Eq, Debug, Default, Deserialize, Serialize, JsonSchema)]
#[serde(rename_all = "lowercase", remote = "Self")]
pub enum Phases {
    /// Where they are in every run of a cluster that has just come up.
    #[default]
    Fixed,
    /// Anywhere: drawn from the seed, as in a cluster that has been up for long. Seed 0 is calm and draws nothing.
    Drawn,
}

/// What a run must come to.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Verdict {
    /// The properties that are violated: all of them, in the order of their first violation.
    pub violates: Vec<String>,
    /// The records that are lost though they were acknowledged: all of them; those of a workload by number
    /// ([`Batches`]).
    pub loses: Vec<String>,
    /// What the operator had declared that allows the loss; a loss without it is a broken promise.
    pub by: Option<DeclaredLoss>,
}

/// What an operator declares when he accepts a loss.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Debug, Deserialize, Serialize, JsonSchema)]
#[serde(remote = "Self")]
pub enum DeclaredLoss {
    /// `unclean.leader.election.enable`: a leader from outside the ISR.
    #[serde(rename = "unclean-election")]
    UncleanElection,
    /// A producer that does not wait for anybody.
    #[serde(rename = "acks=0")]
    AcksNone,
    /// A producer that waits for the leader alone.
    #[serde(rename = "acks=1")]
    AcksLeader,
    /// At least `min.insync.replicas` machines lost their page cache, or their disk.
    #[serde(rename = "power-loss")]
    PowerLoss,
}

impl DeclaredLoss {
    /// Every one.
    pub const ALL: [DeclaredLoss; 4] = [
        DeclaredLoss::UncleanElection,
        DeclaredLoss::AcksNone,
        DeclaredLoss::AcksLeader,
        DeclaredLoss::PowerLoss,
    ];

    /// As scenario files write it.
    pub fn name(self) -> &'static str {
        match self {
            DeclaredLoss::UncleanElection => "unclean-election",
            DeclaredLoss::AcksNone => "acks=0",
            DeclaredLoss::AcksLeader => "acks=1",
            DeclaredLoss::PowerLoss => "power-loss",
        }
    }

    /// The one of this name.
    pub fn parse(name: &str) -> Option<DeclaredLoss> {
        DeclaredLoss::ALL.into_iter().find(|loss| loss.name() == name)
    }
}

/// How a verdict speaks of a workload's batches, which have no names: `"19 batches"`, or `"batches"` for any number.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub enum Batches {
    /// So many, and at least one.
    Count(u64),
    /// One or more.
    Some,
}

impl Batches {
    /// Reads an entry of `loses`; none if it is the name of a record.
    pub fn parse(text: &str) -> Option<Batches> {
        match text.split_once(' ') {
            None => (text == "batches").then_some(Batches::Some),
            Some((count, "batch" | "batches")) => {
                let is_plain = count.bytes().all(|byte| byte.is_ascii_digit()) && !count.starts_with('0');
                is_plain.then(|| count.parse().ok())?.map(Batches::Count)
            }
            Some(_) => None,
        }
    }

    /// As an entry of `loses`.
    pub fn entry(count: u64) -> String {
        if count == 1 { "1 batch".to_owned() } else { format!("{count} batches") }
    }

    /// Whether this is fulfilled by so many.
    pub fn fits(self, count: u64) -> bool {
        match self {
            Batches::Count(wanted) => wanted == count,
            Batches::Some => count > 0,
        }
    }
}

impl Scenario {
    /// Where processes are in their periods if it runs from this seed: a seed that is not the file's own draws that, too.
    pub fn phases_from(&self, seed: u64) -> Phases {
        if seed == 0 || self.seed == Some(seed) { self.phases } else { Phases::Drawn }
    }
}

impl Verdict {
    /// Nothing is violated and nothing lost.
    pub fn holds(&self) -> bool {
        *self == Verdict::default()
    }

    /// What is lost and what allows it, in words.
    pub fn losses(&self) -> Option<String> {
        let by = self.by.map_or(String::new(), |by| format!(" by {}", by.name()));
        (!self.loses.is_empty()).then(|| format!("loses {}{by}", self.loses.join(", ")))
    }

    /// What is violated, in words.
    pub fn violations(&self) -> Option<String> {
        (!self.violates.is_empty()).then(|| format!("VIOLATES {}", self.violates.join(", ")))
    }
}

/// What is said of a verdict that is written `"holds"`: not that the cluster worked.
pub const NOTHING_BROKEN: &str = "no promise was broken";

impl fmt::Display for Verdict {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let parts: Vec<String> = self.losses().into_iter().chain(self.violations()).collect();
        match parts.is_empty() {
            true => f.pad(NOTHING_BROKEN),
            false => f.pad(&parts.join("; ")),
        }
    }
}

#[derive(Deserialize, Serialize, JsonSchema)]
#[serde(deny_unknown_fields, remote = "Self")]
#[schemars(rename = "Broken")]
pub(in crate::scenario) struct Broken {
    /// The properties that are violated: all of them, in the order of their first violation.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(schema_with = "property_names")]
    pub(in crate::scenario) violates: Vec<String>,
    /// The acknowledged records that are lost: all of them.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(in crate::scenario) loses: Vec<String>,
    /// What allows the loss.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(in crate::scenario) by: Option<DeclaredLoss>,
}

fn property_names(_: &mut SchemaGenerator) -> Schema {
    let names: Vec<&str> = PROPERTIES.iter().map(|property| property.name).collect();
    json_schema!({ "type": "array", "uniqueItems": true, "items": { "enum": names } })
}

impl<'de> de::Deserialize<'de> for Verdict {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        struct Forms;
        impl<'de> Visitor<'de> for Forms {
            type Value = Verdict;
            fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                f.write_str("\"holds\", or {\"violates\": [properties], \"loses\": [records]}")
            }
            fn visit_str<E: Error>(self, text: &str) -> Result<Verdict, E> {
                match text {
                    "holds" => Ok(Verdict::default()),
                    _ => {
                        let near = near(text, ["holds"]).map_or("", |_| "did you mean \"holds\"? ");
                        Err(E::custom(format!(
                            "`{text}` is not a verdict; {near}expected \"holds\", {{\"violates\": [properties]}} or \
                             {{\"loses\": [records]}}"
                        )))
                    }
                }
            }
            fn visit_map<A: MapAccess<'de>>(self, map: A) -> Result<Verdict, A::Error> {
                let broken = Broken::deserialize(de::value::MapAccessDeserializer::new(map))?;
                let Broken { violates, loses, by } = broken;
                if violates.is_empty() && loses.is_empty() {
                    return Err(A::Error::custom("a verdict that violates and loses nothing is \"holds\""));
                }
                if by.is_some() && loses.is_empty() {
                    return Err(A::Error::custom("`by` says what allows a loss, and nothing is lost"));
                }
                Ok(Verdict { violates, loses, by })
            }
        }
        deserializer.deserialize_any(Forms)
    }
}

impl JsonSchema for Verdict {
    fn schema_name() -> Cow<'static, str> {
        "Verdict".into()
    }
    fn json_schema(generator: &mut SchemaGenerator) -> Schema {
        let broken = Broken::json_schema(generator);
        json_schema!({
            "anyOf": [
                { "const": "holds" },
                {
                    "allOf": [
                        broken,
                        { "anyOf": [
                            { "required": ["violates"], "properties": { "violates": { "minItems": 1 } } },
                            { "required": ["loses"], "properties": { "loses": { "minItems": 1 } } }
                        ] },
                        { "anyOf": [
                            { "not": { "required": ["by"], "properties": { "by": { "type": "string" } } } },
                            { "required": ["loses"], "properties": { "loses": { "minItems": 1 } } }
                        ] }
                    ]
                }
            ]
        })
    }
}

objects!(Broken);
words!(DeclaredLoss, Phases, Ties);

/// The JSON Schema of scenario files.
pub fn schema() -> String {
    let mut schema = schemars::schema_for!(Scenario);
    spelling::widen(&mut schema);
    // Visual Studio Code reads these two keywords.
    for keyword in ["allowComments", "allowTrailingCommas"] {
        schema.insert(keyword.to_owned(), true.into());
    }
    serde_json::to_string_pretty(&schema).expect("a schema is JSON") + "\n"
}

/// The schema without other spellings: numbers and booleans have no quotes, and each keyword has one case.
pub(in crate::scenario) fn strict_schema() -> serde_json::Value {
    schemars::schema_for!(Scenario).to_value()
}
