//! The format number of scenario files (`"format": 3`), and the conversions of older files.
//!
//! | format | change |
//! |---|---|
//! | 2 | a `drop` step breaks the connection, which only went silent before |
//! | 3 | clients create missing topics, and from Kafka 2.4 on `reassign` uses the admin API with ZooKeeper too |
//!
//! A [`Scenario`] in memory always has the current format, and files are always written in it. A file that states an
//! older number is converted when it is read: it gets the steps, the key and the rule that have the old effect. For a
//! file without a number, the parser decides about these conversions.

use super::aliases::{Keys, Scope};
use super::parsed::Parsed;
use super::tagged;
use super::write::KEY;
use crate::scenarios::cluster::ControllerKind;
use crate::scenarios::file::Scenario;
use crate::scenarios::source::{Path, Positions};
use crate::scenarios::step::{Delay, Step};
use crate::scenarios::words::Span;
use kafka::rules::Rule;
use kafka::rules::reassignment_tool::ReassignmentTool;
use kafka::time::Micros;
use schemars::{Schema, json_schema};
use serde::de::value::MapAccessDeserializer;
use serde::de::{self, DeserializeSeed, Deserializer, Error, IntoDeserializer, MapAccess, Visitor};
use serde::ser::{Serialize, Serializer};
use std::fmt;

/// The version of the scenario file format that Trial writes. It is also the newest version that Trial can read.
pub const CURRENT: u64 = 3;

/// The longest duration that a step could specify in version 1 of the scenario file format: 24 hours.
const LONGEST_SPAN_OF_FORMAT_1: Micros = Micros(24 * 3600 * 1_000_000);

pub(crate) const AUTO_CREATE_TOPICS: &str = "auto.create.topics.enable";

/// The key of `cluster` that keeps what formats 1 and 2 meant for missing topics.
const CLIENTS_CREATE_TOPICS: &str = "clients_create_topics";

pub fn unknown(number: u64) -> String {
    let version = env!("CARGO_PKG_VERSION");
    format!("this file uses scenario format {number}, but Trial {version} only reads formats 1 to {CURRENT}")
}

/// Calls `visit` on every step of a scenario, including the steps nested in `when` steps. Some steps are wrapped in
/// `may_miss`, which allows a step to have no effect. For those, `visit` receives the inner step.
pub fn each_step(steps: &mut [Step], visit: &mut dyn FnMut(&mut Step)) {
    for step in steps {
        match step.bare_mut() {
            Step::When(when) => each_step(&mut when.steps, visit),
            step => visit(step),
        }
    }
}

/// Converts scenario steps from version 1 of the file format to the current version. Returns whether any step changed.
///
/// In version 1, a `drop` step loses messages without breaking the connection. Each `drop` becomes one of these steps:
/// - Normally it becomes a `hold` step, which keeps the messages from being delivered.
/// - If a `release` step ends the `drop`, it becomes a `delay` step of 24 hours. A `hold` would be wrong here, because
///   `release` delivers held messages.
pub fn convert_from_format_1(steps: &mut [Step]) -> bool {
    let mut released = Vec::new();
    each_step(steps, &mut |step| {
        if let Step::Release(name) = step {
            released.push(name.clone());
        }
    });
    let mut changed = false;
    each_step(steps, &mut |step| {
        let Step::Drop(messages) = step else { return };
        let messages = messages.clone();
        *step = match released.iter().any(|name| name == "all" || messages.name.as_ref() == Some(name)) {
            true => Step::Delay(Delay::of(messages, Span(LONGEST_SPAN_OF_FORMAT_1))),
            false => Step::Hold(messages),
        };
        changed = true;
    });
    changed
}

/// Returns the format number that a file states.
pub fn number_of(parsed: &Parsed) -> Option<u64> {
    let place = parsed.positions.exactly(&Path::default().key(KEY))?;
    parsed.source.text.get(place)?.trim_matches('"').parse().ok()
}

fn has_step(steps: &[Step], is_wanted: fn(&Step) -> bool) -> bool {
    steps.iter().any(|step| match step.bare() {
        Step::When(when) => has_step(&when.steps, is_wanted),
        step => is_wanted(step),
    })
}

/// Returns whether a declared topic of a scenario is missing for some time.
pub(crate) fn may_lack_topics(scenario: &Scenario) -> bool {
    has_step(&scenario.steps, |step| matches!(step, Step::CreateTopic(_) | Step::DeleteTopic(_)))
}

/// Returns whether the settings for all brokers allow automatic topic creation.
pub(in crate::scenarios) fn brokers_create_topics(scenario: &Scenario) -> bool {
    let setting = scenario.cluster.settings.get(AUTO_CREATE_TOPICS);
    setting.is_none_or(|value| !value.0.trim().eq_ignore_ascii_case("false"))
}

/// Switches off automatic topic creation on the brokers, if a topic of the scenario can be missing.
pub(crate) fn disable_topic_creation(scenario: &mut Scenario) {
    if may_lack_topics(scenario) && brokers_create_topics(scenario) {
        scenario.cluster.settings.replace(AUTO_CREATE_TOPICS, false);
    }
}

/// Returns whether it matters to a scenario's steps that simulated clients create missing topics.
pub fn depends_on_topic_creation(scenario: &Scenario) -> bool {
    may_lack_topics(scenario) && brokers_create_topics(scenario)
}

/// Stops simulated clients from creating topics, as before format 3. Returns whether the scenario has changed.
pub fn stop_clients_creating_topics(scenario: &mut Scenario) -> bool {
    let is_needed = scenario.cluster.clients_create_topics.is_none();
    scenario.cluster.clients_create_topics.get_or_insert(false);
    is_needed
}

fn reassigns(step: &Step) -> bool {
    matches!(step, Step::Reassign(_) | Step::Throttle(_) | Step::MoveLeaders(_) | Step::DrainBroker(_))
}

/// Returns whether a `reassign` of a file before format 3 may replace a running reassignment.
///
/// Trial used to refuse that even in releases that accept it, which was wrong. A refusal of a plain `reassign` ended
/// the run, so the correction changes no run that completed. A run could go on after the refusal of any other step, so
/// a file with such a step keeps the refusal.
fn may_replace_reassignments(steps: &[Step]) -> bool {
    let mut plain_steps = 0;
    for step in steps {
        if matches!(step, Step::Reassign(_)) {
            plain_steps += 1;
        } else if has_step(std::slice::from_ref(step), reassigns) {
            return false;
        }
    }
    plain_steps > 1
}

/// Lets reassignments with ZooKeeper use the znode, as before format 3. Returns whether the scenario has changed.
pub fn reassign_through_znode(scenario: &mut Scenario) -> bool {
    // The releases in `verdicts` do not matter, because `--era` runs the file in any other.
    let is_needed = has_step(&scenario.steps, reassigns)
        && scenario.cluster.controller == ControllerKind::ZooKeeper
        && !scenario.rules.names().any(|name| name.eq_ignore_ascii_case(ReassignmentTool::NAME));
    if is_needed {
        let tool = ReassignmentTool::with_znode(may_replace_reassignments(&scenario.steps));
        scenario.rules.put(ReassignmentTool::NAME, tool.to_string());
    }
    is_needed
}

/// Gives a scenario the meaning that it has in the format `number`.
fn convert(scenario: &mut Scenario, number: u64) {
    if number < 2 {
        convert_from_format_1(&mut scenario.steps);
    }
    if number < 3 {
        // No step of the file needs to delete a topic, because a real client or a posted step can do that.
        stop_clients_creating_topics(scenario);
        reassign_through_znode(scenario);
    }
}

/// Returns the note that a file has got a key or a rule that matters to its steps, because of its older format.
pub(in crate::scenarios) fn additions_note(parsed: &Parsed) -> Option<String> {
    let Parsed { scenario, source, positions } = parsed;
    let number = number_of(parsed);
    if source.text.is_empty() || number == Some(CURRENT) {
        return None;
    }
    let is_written =
        |section: &str, key: &str| positions.exactly(&Path::default().key(section).key(key)).is_some();
    let mut added = Vec::new();
    if depends_on_topic_creation(scenario)
        && !scenario.cluster.lets_clients_create_topics()
        && !is_written("cluster", CLIENTS_CREATE_TOPICS)
    {
        added.push(format!(
            "no simulated client creates a missing topic (`\"{CLIENTS_CREATE_TOPICS}\": false`)"
        ));
    }
    if let Some(tool) = scenario.rules.get(ReassignmentTool::NAME)
        && !is_written("rules", ReassignmentTool::NAME)
    {
        let rule = format!("{}={tool}", ReassignmentTool::NAME);
        added.push(format!("a reassignment with ZooKeeper writes the znode (the rule {rule})"));
    }
    if added.is_empty() {
        return None;
    }
    let reason = match number {
        Some(number) => format!("this file has format {number}"),
        None => {
            "this file has no format number, and an older format matches its expectations better".to_owned()
        }
    };
    Some(format!(
        "note: {}: {reason}, so {}. Write `\"format\": {CURRENT}` for Kafka's default.",
        source.name,
        added.join(", and ")
    ))
}

/// Returns the warning that a scenario file without a `format` key was read as format version 1. Returns `None` if
/// [`migrated`] did not convert the file.
pub(in crate::scenarios) fn migration_note(parsed: &Parsed) -> Option<String> {
    fn converted(steps: &[Step], path: &Path, positions: &Positions) -> Option<usize> {
        steps.iter().enumerate().find_map(|(index, step)| match step.bare() {
            Step::When(when) => converted(&when.steps, &path.index(index).key("when").key("do"), positions),
            Step::Hold(_) | Step::Delay(_) => Some(positions.exactly(&path.index(index).name("drop"))?.start),
            _ => None,
        })
    }
    if number_of(parsed).is_some() {
        return None;
    }
    let first = converted(&parsed.scenario.steps, &Path::default().key("steps"), &parsed.positions)?;
    let (line, column) = parsed.source.line_and_column(first);
    let file_name = &parsed.source.name;
    Some(format!(
        "note: {file_name}:{line}:{column}: this file has no format number (the `format` key). Trial reads it \
         as format 1, because the results then match the file's expectations better. In format 1, a `drop` \
         step loses messages without breaking the connection. To remove this note, add `\"format\": 1` before \
         the file's title."
    ))
}

/// Adds the `format` key, which gives the version of the file format, to the JSON Schema of scenario files.
pub(in crate::scenarios) fn add_to_schema(schema: &mut Schema) {
    let number = json_schema!({
        "description": "The version of the scenario file format. Use 3 for new files. A file with an older number \
             keeps its meaning.",
        "type": "integer", "minimum": 1, "maximum": CURRENT
    });
    let properties = schema.get_mut("properties").and_then(|properties| properties.as_object_mut());
    super::ordered::insert_at(properties.expect("a scenario is an object"), 0, KEY, number.to_value());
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
                let mut entries = WithoutNumber { map, number: None, keys: Keys::new(Scope::File) };
                let mut scenario = Scenario::deserialize(MapAccessDeserializer::new(&mut entries))?;
                if let Some(number) = entries.number {
                    convert(&mut scenario, number);
                }
                Ok(scenario)
            }
        }
        deserializer.deserialize_map(File)
    }
}

/// A serde adapter that reads the top-level JSON object of a scenario file. It converts key aliases to the original key
/// names. It also removes the `format` key, for which [`Scenario`] has no field. That key's value, the version of the
/// file format, is stored in `number`.
struct WithoutNumber<A> {
    map: A,
    number: Option<u64>,
    keys: Keys,
}

impl<'de, A: MapAccess<'de>> MapAccess<'de> for WithoutNumber<A> {
    type Error = A::Error;

    fn next_key_seed<K: DeserializeSeed<'de>>(&mut self, seed: K) -> Result<Option<K::Value>, A::Error> {
        while let Some(key) = self.map.next_key::<String>()? {
            if key != KEY {
                let key = self.keys.original::<A::Error>(&key)?;
                return seed.deserialize(key.into_deserializer()).map(Some);
            }
            tagged::once(&mut self.number, KEY, &mut self.map)?;
            if let Some(number) = self.number.filter(|number| !(1..=CURRENT).contains(number)) {
                return Err(A::Error::custom(unknown(number)));
            }
        }
        Ok(None)
    }

    fn next_value_seed<V: DeserializeSeed<'de>>(&mut self, seed: V) -> Result<V::Value, A::Error> {
        self.map.next_value_seed(seed)
    }
}
