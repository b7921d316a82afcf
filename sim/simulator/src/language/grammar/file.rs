//! The top-level structure of a scenario file.
//!
//! A file is one JSON object with a title and a description, the cluster, the steps, and the expected result for each
//! Kafka release. Parsing is strict: an unknown or duplicate key is an error. `trial schema` prints this grammar as a
//! JSON Schema, generated from these types.
//!
//! The doc comment of each field is shown to users in the schema and in the reference pages.

use super::challenge::Challenge;
use super::cluster::Cluster;
use super::control::Control;
use super::short_forms::{As, List};
use super::step::Step;
use super::step::service::Service;
use super::variations::WhatIf;
use super::words::Table;
use crate::checkers::PROPERTIES;
use crate::language::syntax::format::{self, CURRENT, KEY};
use crate::language::syntax::problem::near;
use crate::language::syntax::strict::{is_default, objects, words};
use crate::language::syntax::tagged;
use kafka::era::Release;
use kafka::rules::original_name;
use schemars::{JsonSchema, Schema, SchemaGenerator, json_schema};
use serde::de::value::MapAccessDeserializer;
use serde::de::{self, DeserializeSeed, Deserializer, Error, IntoDeserializer, MapAccess, Visitor};
use serde::{Deserialize, Serialize, Serializer};
use std::borrow::Cow;
use std::fmt;

/// A scenario: a cluster, the steps to run on it, and the expected result for each Kafka release.
#[derive(Clone, PartialEq, Debug, Deserialize, Serialize, JsonSchema)]
#[serde(deny_unknown_fields, remote = "Self")]
#[schemars(transform = format::add_to_schema)]
pub struct Scenario {
    /// The location of the JSON Schema, for editors. Trial ignores it.
    #[serde(rename = "$schema", skip_serializing_if = "Option::is_none")]
    pub schema: Option<String>,
    /// One sentence that says what the scenario shows.
    pub title: String,
    /// One sentence that says what the reader should learn from the scenario. It is printed at the end of the run, and
    /// appears in the course.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub lesson: Option<String>,
    /// A description of the scenario, one string per line.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[serde(with = "As::<List<String>>")]
    pub about: Vec<String>,
    /// Further reading, such as KIPs and source files.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[serde(with = "As::<List<String>>")]
    pub read: Vec<String>,
    /// The simulated cluster: its nodes, topics, clients and settings.
    pub cluster: Cluster,
    /// The random seed to use if the command line gives none. Default: 0, which adds no random jitter. Only needed if
    /// the result depends on exact timing, as it may in a scenario found by random testing (`trial explore`).
    #[serde(skip_serializing_if = "Option::is_none")]
    pub seed: Option<u64>,
    /// The order in which simultaneous events are processed.
    #[serde(default, skip_serializing_if = "is_default")]
    pub event_order: EventOrder,
    /// Whether the timers of each process start from zero or at a random point, as in a long-running cluster. This key
    /// applies only to runs with seed 0 or this file's `seed`. With any other seed, the timers start at a random point.
    #[serde(default, skip_serializing_if = "is_default")]
    pub phases: Phases,
    /// If true, the steps of the scenario are allowed to have no effect. By default, Trial checks, for example, that a
    /// `drop` step really drops a message. Randomly generated scenarios set this key.
    #[serde(default, skip_serializing_if = "is_default")]
    pub allow_no_effect: bool,
    /// Overrides individual Kafka behaviours that normally depend on the release. Each key names a behaviour, and its
    /// value selects how Kafka behaves, as in `{ "high-watermark": "committed-isr" }`.
    #[serde(default, skip_serializing_if = "Table::is_empty", serialize_with = "with_original_names")]
    pub rules: Table<String>,
    /// Additional correctness properties to check, by name. By default, Trial checks only the properties that Kafka
    /// guarantees with the simulated release and settings. The properties listed here are always checked.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[serde(with = "As::<List<String>>")]
    pub also_check: Vec<String>,
    /// The steps to execute, in order.
    #[serde(with = "As::<List<Step>>")]
    pub steps: Vec<Step>,
    /// Variations of this scenario, which Trial also runs. A variation changes Kafka settings, uses another Kafka
    /// release, or overrides a release-specific behaviour. Trial prints a table of the correctness properties that each
    /// variation violates.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[serde(with = "As::<List<WhatIf>>")]
    pub what_if: Vec<WhatIf>,
    /// Makes the scenario a challenge for `trial play`: the steps prepare a running cluster, and the learner must reach
    /// goals in it. `title` is the task, and `lesson` is shown when the task is solved.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub challenge: Option<Box<Challenge>>,
    /// For a scenario that shows a flaw: the nearest run without the flaw's trigger. `trial confirm` plays both runs,
    /// and `trial run --control` prints the control. The scenario's last `expect` step must show the flaw.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub control: Option<Box<Control>>,
    /// The names of events, such as `Truncated`, that must occur during the run. Trial checks this list only when the
    /// scenario runs on its default Kafka release (see the `story_release` key).
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[serde(with = "As::<List<String>>")]
    pub expect_notes: Vec<String>,
    /// The Kafka release on which Trial runs and prints this scenario by default. If this key is omitted, Trial uses
    /// the first release listed under the `trace` key. If there is none, Trial uses the newest release whose expected
    /// result (`verdicts`) is a property violation or a loss of records. Failing that, it uses the newest release in
    /// `verdicts`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub story_release: Option<String>,
    /// The Kafka releases for which Trial's snapshot tests store the full output of this scenario. An empty list means
    /// no snapshots. Default: only the scenario's default release (see the `story_release` key).
    #[serde(skip_serializing_if = "Option::is_none")]
    #[serde(default, with = "As::<Option<List<String>>>")]
    pub trace: Option<Vec<String>>,
    /// The expected result of the scenario for each Kafka release. A key such as `2.8` means the last patch release of
    /// 2.8.
    pub verdicts: Table<Verdict>,
    /// The Kafka release from which this scenario can no longer run, as a map from that release to the reason. For
    /// example: `{ "4.0": "There is no ZooKeeper." }`.
    #[serde(default, skip_serializing_if = "Table::is_empty")]
    pub impossible_since: Table<String>,
}

/// Serializes the `rules` key, which overrides release-specific Kafka behaviours. Writes each behaviour's original
/// name, never its alias. The text and hash of a generated scenario are then the same whichever name was used.
fn with_original_names<S: Serializer>(rules: &Table<String>, serializer: S) -> Result<S::Ok, S::Error> {
    serializer.collect_map(rules.0.iter().map(|(rule, value)| (original_name(rule), value)))
}

/// The order in which simultaneous events are processed.
#[derive(Copy, Clone, PartialEq, Eq, Debug, Default, Deserialize, Serialize, JsonSchema)]
#[serde(rename_all = "lowercase", remote = "Self")]
pub enum EventOrder {
    /// Simultaneous events are processed in the order in which they were scheduled.
    #[default]
    Caused,
    /// The random seed decides the order of simultaneous events, so different seeds test different orders. Messages on
    /// one network connection are never reordered.
    Drawn,
}

/// Whether the timers of each process start from zero, or have partly elapsed when the scenario starts. This covers
/// timeouts, and the intervals of pings, checks and checkpoints.
#[derive(Copy, Clone, PartialEq, Eq, Debug, Default, Deserialize, Serialize, JsonSchema)]
#[serde(rename_all = "lowercase", remote = "Self")]
pub enum Phases {
    /// The timers of all processes start from zero, as in a cluster that has just started.
    #[default]
    Fixed,
    /// Each timer has already partly elapsed when the scenario starts, as in a cluster that has been up for a long
    /// time. The random seed decides by how much. With seed 0, timers still start from zero.
    Drawn,
}

/// The expected or actual outcome of a run: the violated correctness properties and the lost records.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Verdict {
    /// All violated properties, in the order of their first violation.
    pub violates: Vec<String>,
    /// The acknowledged records that are lost. A record whose value is written in the scenario file is listed by that
    /// value. Records with generated values are only counted, in one entry such as `"19 batches"` ([`Batches`]).
    pub loses: Vec<String>,
    /// The cause of the data loss, if it is one that Kafka's guarantees do not cover, such as `acks=1`. `None` if no
    /// record is lost, or if no single such cause explains all lost records.
    pub by: Option<DeclaredLoss>,
}

/// A setting or fault under which Kafka allows acknowledged records to be lost.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Debug, Deserialize, Serialize, JsonSchema)]
#[serde(remote = "Self")]
pub enum DeclaredLoss {
    /// With `unclean.leader.election.enable`, a replica outside the ISR became the leader.
    #[serde(rename = "unclean-election")]
    UncleanElection,
    /// The producer used `acks=0`, so it did not wait for an acknowledgement.
    #[serde(rename = "acks=0")]
    AcksNone,
    /// The producer used `acks=1`, so it waited only for the leader's acknowledgement.
    #[serde(rename = "acks=1")]
    AcksLeader,
    /// At least `min.insync.replicas` machines lost their page cache or their disk. Kafka may then lose acknowledged
    /// records.
    #[serde(rename = "power-loss")]
    PowerLoss,
}

impl DeclaredLoss {
    /// All the settings and faults under which Kafka allows records to be lost.
    pub const ALL: [DeclaredLoss; 4] = [
        DeclaredLoss::UncleanElection,
        DeclaredLoss::AcksNone,
        DeclaredLoss::AcksLeader,
        DeclaredLoss::PowerLoss,
    ];

    /// Returns the name of this cause of data loss in scenario files, such as `unclean-election`.
    pub fn name(self) -> &'static str {
        match self {
            DeclaredLoss::UncleanElection => "unclean-election",
            DeclaredLoss::AcksNone => "acks=0",
            DeclaredLoss::AcksLeader => "acks=1",
            DeclaredLoss::PowerLoss => "power-loss",
        }
    }

    /// Parses the name of a cause of data loss that Kafka allows, such as `acks=1`. Returns `None` for any other name.
    pub fn parse(name: &str) -> Option<DeclaredLoss> {
        DeclaredLoss::ALL.into_iter().find(|loss| loss.name() == name)
    }
}

/// The number of record batches with generated values that a scenario expects to lose. The scenario's `loses` list
/// counts them in one entry, such as `"19 batches"`. The entry `"batches"` without a number means at least one batch.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub enum Batches {
    /// The scenario expects to lose exactly this number of record batches. The number is at least 1.
    Count(u64),
    /// The scenario expects to lose at least one record batch, but gives no exact number.
    Some,
}

impl Batches {
    /// Parses one entry of a scenario's list of lost records (`loses`) as a batch count, such as `"19 batches"`.
    /// Returns `None` for any other entry, such as the record value `"m1"`.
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

    /// Formats a number of lost batches as an entry in the list of lost records (`loses`).
    pub fn entry(count: u64) -> String {
        if count == 1 { "1 batch".to_owned() } else { format!("{count} batches") }
    }

    /// Returns whether `count`, the number of record batches that a run lost, matches the number that the scenario file
    /// expects.
    pub fn fits(self, count: u64) -> bool {
        match self {
            Batches::Count(wanted) => wanted == count,
            Batches::Some => count > 0,
        }
    }
}

impl Scenario {
    /// Returns a scenario in which every other key has its default, and which has no verdicts.
    pub(crate) fn without_steps(title: String, cluster: Cluster) -> Scenario {
        Scenario {
            schema: None,
            title,
            lesson: None,
            about: Vec::new(),
            read: Vec::new(),
            cluster,
            seed: None,
            event_order: EventOrder::default(),
            phases: Phases::default(),
            allow_no_effect: false,
            rules: Table::default(),
            also_check: Vec::new(),
            steps: Vec::new(),
            what_if: Vec::new(),
            challenge: None,
            control: None,
            expect_notes: Vec::new(),
            story_release: None,
            trace: None,
            verdicts: Table::default(),
            impossible_since: Table::default(),
        }
    }

    /// Returns whether the timers of the simulated processes start from zero or at a random point in a run with `seed`.
    /// The file's `phases` key decides this for seed 0 and for the file's own seed. With any other seed, the timers
    /// start at a random point (`Drawn`).
    pub fn phases_from(&self, seed: u64) -> Phases {
        if seed == 0 || self.seed == Some(seed) { self.phases } else { Phases::Drawn }
    }
}

impl Verdict {
    /// Returns whether no property is violated and no record is lost.
    pub fn holds(&self) -> bool {
        *self == Verdict::default()
    }

    /// Formats the lost records for output, as in `loses m1 by acks=1`. The `by` part is present only if Kafka allows
    /// the loss, and names the setting or fault that caused it. Returns `None` if no record is lost.
    pub fn losses(&self) -> Option<String> {
        let by = self.by.map_or(String::new(), |by| format!(" by {}", by.name()));
        (!self.loses.is_empty()).then(|| format!("loses {}{by}", self.loses.join(", ")))
    }

    /// Formats the violated correctness properties for output: `VIOLATES` followed by their names. Returns `None` if no
    /// property is violated.
    pub fn violations(&self) -> Option<String> {
        (!self.violates.is_empty()).then(|| format!("VIOLATES {}", self.violates.join(", ")))
    }
}

/// The text that is printed for a run that violates no property and loses no record. The text deliberately does not
/// claim that the cluster worked, because the cluster may have been unavailable during such a run.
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
pub(crate) struct Broken {
    /// All violated properties, in the order of their first violation.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[serde(with = "As::<List<String>>")]
    #[schemars(with = "List<PropertyName>")]
    pub(crate) violates: Vec<String>,
    /// All acknowledged records that are lost.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[serde(with = "As::<List<String>>")]
    pub(crate) loses: Vec<String>,
    /// The setting or fault under which Kafka allows this loss of records.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) by: Option<DeclaredLoss>,
}

/// The JSON Schema of the name of a property.
struct PropertyName;

impl JsonSchema for PropertyName {
    fn schema_name() -> Cow<'static, str> {
        "PropertyName".into()
    }
    fn json_schema(_: &mut SchemaGenerator) -> Schema {
        let names: Vec<&str> = PROPERTIES.iter().map(|property| property.name).collect();
        json_schema!({ "enum": names })
    }
}

impl<'de> de::Deserialize<'de> for Verdict {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        struct Forms;
        impl<'de> Visitor<'de> for Forms {
            type Value = Verdict;
            fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                f.write_str(
                    "\"holds\" (the run violates no property and loses no record), \
                     or {\"violates\": [properties], \"loses\": [records]}",
                )
            }
            fn visit_str<E: Error>(self, text: &str) -> Result<Verdict, E> {
                match text {
                    "holds" => Ok(Verdict::default()),
                    _ => {
                        let suggestion = near(text, ["holds"]).map_or("", |_| "did you mean \"holds\"? ");
                        Err(E::custom(format!(
                            "`{text}` is not a valid run result; {suggestion}expected \"holds\", \
                             {{\"violates\": [properties]}} or {{\"loses\": [records]}}"
                        )))
                    }
                }
            }
            fn visit_map<A: MapAccess<'de>>(self, map: A) -> Result<Verdict, A::Error> {
                let broken = Broken::deserialize(de::value::MapAccessDeserializer::new(map))?;
                let Broken { violates, loses, by } = broken;
                if violates.is_empty() && loses.is_empty() {
                    return Err(A::Error::custom(
                        "list the violated properties in `violates` or the lost records in `loses`; if you expect \
                         neither, write \"holds\"",
                    ));
                }
                if by.is_some() && loses.is_empty() {
                    return Err(A::Error::custom(
                        "the key `by` names the cause of a data loss, so the key `loses` must list the lost records",
                    ));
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
words!(DeclaredLoss, Phases, EventOrder);

/// Returns a JSON Schema of scenario files that is stricter than the parser. It rejects numbers and booleans in quotes,
/// and keywords in a different letter case.
pub fn strict_schema() -> serde_json::Value {
    schemars::schema_for!(Scenario).to_value()
}

/// Returns the number of steps in a scenario, including those inside a `when`. Remarks, questions and answers only add
/// text, and are not counted.
pub fn executed_steps(scenario: &Scenario) -> usize {
    fn count(step: &Step) -> usize {
        match step.bare() {
            Step::Say(_) | Step::Ask(_) | Step::Answer(_) | Step::Show(_) | Step::Introduce(_) => 0,
            Step::When(when) => 1 + when.steps.iter().map(count).sum::<usize>(),
            _ => 1,
        }
    }
    scenario.steps.iter().map(count).sum()
}

impl Scenario {
    /// Returns the argument of the scenario's `service` step, if it has one.
    pub fn service(&self) -> Option<&Service> {
        self.steps
            .iter()
            .find_map(|step| if let Step::Service(service) = step.bare() { Some(&**service) } else { None })
    }
}

impl Serialize for Scenario {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        #[derive(serde::Serialize)]
        struct File<'a> {
            format: u64,
            #[serde(flatten, serialize_with = "Scenario::serialize")]
            scenario: &'a Scenario,
        }
        File { format: CURRENT, scenario: self }.serialize(serializer)
    }
}

impl<'de> de::Deserialize<'de> for Scenario {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        struct File;
        impl<'de> Visitor<'de> for File {
            type Value = Scenario;
            fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                f.write_str("an object")
            }
            fn visit_map<A: MapAccess<'de>>(self, map: A) -> Result<Scenario, A::Error> {
                Scenario::deserialize(MapAccessDeserializer::new(WithoutNumber { map, number: None }))
            }
        }
        deserializer.deserialize_map(File)
    }
}

/// A serde adapter that reads the outermost object of a scenario file. It checks the `format` key, and skips it.
struct WithoutNumber<A> {
    map: A,
    number: Option<u64>,
}

impl<'de, A: MapAccess<'de>> MapAccess<'de> for WithoutNumber<A> {
    type Error = A::Error;

    fn next_key_seed<K: DeserializeSeed<'de>>(&mut self, seed: K) -> Result<Option<K::Value>, A::Error> {
        while let Some(key) = self.map.next_key::<String>()? {
            if key != KEY {
                return seed.deserialize(key.into_deserializer()).map(Some);
            }
            tagged::once(&mut self.number, KEY, &mut self.map)?;
            if let Some(number) = self.number.filter(|number| *number != CURRENT) {
                return Err(A::Error::custom(format!(
                    "expected scenario format {CURRENT}, but found {number}"
                )));
            }
        }
        Ok(None)
    }

    fn next_value_seed<V: DeserializeSeed<'de>>(&mut self, seed: V) -> Result<V::Value, A::Error> {
        self.map.next_value_seed(seed)
    }
}

/// Returns the scenario's default Kafka release: the release whose run Trial prints by default. The result is one of
/// the keys of `verdicts`, the file's map from release to expected result.
///
/// The file can name the default release in its `story_release` key, or else as the first entry of its `trace` key.
/// Otherwise, the default is the newest release that is expected to violate a correctness property or lose records. If
/// there is none, the default is the newest release in `verdicts`.
pub fn default_release(scenario: &Scenario) -> Option<&str> {
    let verdicts = &scenario.verdicts.0;
    let named = scenario.story_release.iter().chain(scenario.trace.iter().flatten()).next();
    let named = named
        .and_then(|named| verdicts.iter().find(|(name, _)| Release::parse(name) == Release::parse(named)));
    let newest = |breaks: bool| {
        let all = verdicts.iter().filter(|(_, verdict): &&(String, Verdict)| !breaks || !verdict.holds());
        all.max_by_key(|(name, _)| Release::parse(name))
    };
    named.or_else(|| newest(true)).or_else(|| newest(false)).map(|(name, _)| name.as_str())
}
