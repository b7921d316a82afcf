//! Turns a session into a scenario in which built-in clients do what the requests of the real clients showed.
//!
//! A replay provides the requests and the executed steps. `clients` turns the requests into steps of built-in clients.
//! The scenario has all steps at their times, with `run_for` between them, and declares the topics that clients have
//! created.

mod clients;

use super::journal::Journal;
use super::snapshot::Snapshot;
use crate::input::parse::parse;
use clients::Clients;
use kafka::collections::{SortedMap, SortedSet};
use kafka::coordinator::is_internal;
use kafka::ids::{Topic, TopicPartition};
use kafka::time::{Micros, Time};
use serde_json::{Map, Value, json};
use simulator::base::nodes::is_external_name;
use simulator::causes::case::Case;
use simulator::causes::failure::Failure;
use simulator::language::grammar::step::{Kind, Step};
use simulator::language::grammar::write::write;
use simulator::language::syntax::problem::Problem;
use simulator::language::syntax::source::Source;
use simulator::runner::Going;
use simulator::runner::live::Observed;
use simulator::simulation::World;

/// The options for one attempt to turn a session into a scenario.
#[derive(Copy, Clone)]
struct Variant {
    /// Whether records have names. A scenario's verdict can list only such records as lost. Records without names have
    /// the rates and sizes of the real ones.
    has_names: bool,
    /// The additional wait between a client's step and a fault. A built-in client may need longer than the real client
    /// did, for example to connect.
    extra_wait: Micros,
}

/// The options with which Trial tries to reproduce the failure in a scenario, in the order of the attempts.
const VARIANTS: [Variant; 3] = [
    Variant { has_names: true, extra_wait: Micros::ZERO },
    Variant { has_names: true, extra_wait: Micros(300_000) },
    Variant { has_names: false, extra_wait: Micros::ZERO },
];

/// The number of seeds that are tried, starting at the session's seed.
const SEEDS: u64 = 4;

/// How much longer the generated scenario runs than the recorded session did.
const LAST_WAIT: Micros = Micros(1_000_000);

/// Why a session's failure has no scenario.
pub(crate) enum NotLifted {
    /// The scenario runs, and does not have the failure.
    Passes,
    /// The session uses a step or a setting that is invalid in a scenario with built-in clients.
    Invalid(Problem),
}

/// Converts a recorded session into a scenario in which built-in clients reproduce `failure`.
///
/// # Errors
/// If no such scenario was found.
pub(crate) fn lift(journal: &Journal, failure: &Failure) -> Result<Case, NotLifted> {
    let ready = journal.setup.validate().map_err(NotLifted::Invalid)?;
    let mut lifter = Lifter {
        clients: Clients::new(ready.names.clients.iter().map(|client| client.name.to_string()).collect()),
        declared: ready.scenario().cluster.topics.0.iter().map(|(name, _)| name.clone()).collect(),
        topics: SortedMap::new(),
        steps: Vec::new(),
        start: None,
    };
    let snapshot = journal
        .replay_observed(&mut |world, observed| lifter.observe(world, observed))
        .map_err(NotLifted::Invalid)?;
    lifter.clients.end_bursts();
    for variant in VARIANTS {
        let text = lifter.scenario(&snapshot, variant).to_string();
        let parsed = parse(Source::of("the scenario", &text)).map_err(NotLifted::Invalid)?;
        let case = Case::of(&parsed.scenario, &journal.setup.era, journal.setup.seed);
        case.ready().map_err(NotLifted::Invalid)?;
        for case in (0..SEEDS).map(|index| case.with_seed(case.seed.wrapping_add(index))) {
            let gone = case.run(Going { forgiving: true, ..Going::default() });
            if gone.is_some_and(|gone| failure.is_in(&gone.result)) {
                return Ok(case);
            }
        }
    }
    Err(NotLifted::Passes)
}

struct Lifter {
    clients: Clients,
    /// The topics that the session's scenario or a `create_topic` step defines.
    declared: SortedSet<String>,
    /// The topics that real clients have created, as they were when first seen.
    topics: SortedMap<Topic, CreatedTopic>,
    /// The executed steps, without those that only wait or print.
    steps: Vec<(Time, Value)>,
    /// The time of the first request or step.
    start: Option<Time>,
}

struct CreatedTopic {
    assignment: Vec<Vec<i32>>,
    settings: Map<String, Value>,
}

impl Lifter {
    fn observe(&mut self, world: &World, observed: Observed<'_>) {
        match observed {
            Observed::Event | Observed::Triggered(_) | Observed::Skip { .. } => return,
            Observed::Response { .. } | Observed::Opened(_) | Observed::Closed(_) => return,
            Observed::Step(step) if step.is_of_service() => return,
            Observed::Request { client_id, request, .. } => {
                self.clients.on_request(world.now(), client_id, request, &mut |partition| {
                    add_topic(&mut self.topics, &self.declared, world, partition)
                });
            }
            Observed::Step(step) if matches!(step.kind(), Kind::Words) => return,
            Observed::Step(step) => {
                if let Step::CreateTopic(create) = step.bare() {
                    self.declared.insert(create.topic.to_string());
                }
                for partition in world.nodes.control_plane().partitions() {
                    add_topic(&mut self.topics, &self.declared, world, partition);
                }
                self.clients.end_bursts();
                self.steps.push((world.now(), json!(step.bare())));
            }
        }
        self.start.get_or_insert(world.now());
    }

    /// Returns the scenario as JSON.
    fn scenario(
        &self,
        Snapshot { ready, result, .. }: &Snapshot,
        Variant { has_names, extra_wait }: Variant,
    ) -> Value {
        let mut scenario: Value = serde_json::from_str(&write(ready.scenario())).expect("a scenario is JSON");
        let cluster = &mut scenario["cluster"];
        for (topic, CreatedTopic { assignment, settings }) in &self.topics {
            cluster["topics"][topic.name()] = Value::Object(settings.clone());
            cluster["topics"][topic.name()]["assignment"] = json!(assignment);
        }
        for (name, settings) in self.clients.settings() {
            cluster["clients"][name] = settings;
        }
        let of_clients = self.clients.steps(has_names).into_iter().map(|(at, step)| (at, false, vec![step]));
        let executed = self.steps.iter().map(|(at, step)| (*at, true, self.with_built_in_names(step)));
        let mut timeline: Vec<(Time, bool, Vec<Value>)> = of_clients.chain(executed).collect();
        timeline.sort_by_key(|(at, is_executed, _)| (*at, *is_executed));
        timeline.push((result.ended + LAST_WAIT, false, Vec::new()));
        let mut steps = Vec::new();
        let mut now = self.start.unwrap_or(result.ended);
        let mut follows_client = false;
        for (at, is_executed, own) in timeline {
            let extra = if is_executed && follows_client { extra_wait.0 / 1000 } else { 0 };
            let millis = at.millis().saturating_sub(now.millis()) + extra;
            steps.extend((millis > 0).then(|| json!({ "run_for": format!("{millis}ms") })));
            steps.extend(own);
            now = at;
            follows_client = !is_executed;
        }
        scenario["steps"] = json!(steps);
        scenario
    }

    /// If `step` names real clients, returns one copy of it for each built-in client that replaces them.
    fn with_built_in_names(&self, step: &Value) -> Vec<Value> {
        // Make only one copy of a `when` step or of a fault named with `as`. More would repeat its steps or its name.
        let has_name =
            step.as_object().into_iter().flatten().any(|(_, argument)| argument.get("as").is_some());
        let most = if has_name || step.get("when").is_some() { 1 } else { usize::MAX };
        let Some((pointer, external)) = first_external_name(step) else { return vec![step.clone()] };
        let replaced = |name: &str| self.with_built_in_names(&with_text(step, &pointer, name));
        self.clients.replacing(external).take(most).flat_map(replaced).collect()
    }
}

/// Returns the first node name in a step that means real clients, `clients` or `client:ID`, with its JSON pointer.
/// `skip` keeps such names, because it takes no built-in clients.
fn first_external_name(step: &Value) -> Option<(String, &str)> {
    let mut all = texts(step, "").into_iter().filter(|_| step.get("skip").is_none());
    all.find(|(pointer, text)| is_external_name(text) && is_node(step, pointer))
}

/// Returns all strings in a JSON value at `pointer`, each with its own pointer.
fn texts<'a>(value: &'a Value, pointer: &str) -> Vec<(String, &'a str)> {
    let below = |key: &str, value: &'a Value| {
        texts(value, &format!("{pointer}/{}", key.replace('~', "~0").replace('/', "~1")))
    };
    match value {
        Value::String(text) => vec![(pointer.to_owned(), text.as_str())],
        Value::Array(values) => {
            values.iter().enumerate().flat_map(|(index, value)| below(&index.to_string(), value)).collect()
        }
        Value::Object(entries) => entries.iter().flat_map(|(key, value)| below(key, value)).collect(),
        _ => Vec::new(),
    }
}

/// Returns whether the grammar reads the string at `pointer` as a node. A topic, a group or a record can also be named
/// `clients`, but only the name of a node is converted to lower case.
fn is_node(step: &Value, pointer: &str) -> bool {
    let parsed = serde_json::from_value::<Step>(with_text(step, pointer, "NODE"));
    parsed.is_ok_and(|parsed| json!(parsed).pointer(pointer).is_some_and(|name| name == "node"))
}

fn with_text(step: &Value, pointer: &str, text: &str) -> Value {
    let mut step = step.clone();
    *step.pointer_mut(pointer).expect("the pointer was found in this step") = text.into();
    step
}

/// Adds the topic of `partition` to `topics` if a real client has created it. Returns whether built-in clients can use
/// the partition.
fn add_topic(
    topics: &mut SortedMap<Topic, CreatedTopic>,
    declared: &SortedSet<String>,
    world: &World,
    partition: TopicPartition,
) -> bool {
    let metadata = world.nodes.control_plane();
    let topic = partition.topic;
    if is_internal(topic.name()) || metadata.assignment(partition).is_empty() {
        return false;
    }
    if !declared.contains(topic.name()) {
        let created = topics.entry(topic).or_insert_with(|| {
            let settings = metadata.topic_settings(topic);
            let settings = settings.iter().map(|(name, value)| (name.to_string(), json!(&**value)));
            CreatedTopic { assignment: Vec::new(), settings: settings.collect() }
        });
        let replicas = |partition| metadata.assignment(TopicPartition { topic, partition });
        let added =
            (created.assignment.len() as i32..).map(replicas).take_while(|replicas| !replicas.is_empty());
        created.assignment.extend(added.map(|replicas| replicas.iter().map(|broker| broker.0).collect()));
    }
    true
}

#[cfg(test)]
mod tests {
    use super::*;

    fn external_name(step: Value) -> Option<String> {
        let written = json!(serde_json::from_value::<Step>(step).expect("the step is valid"));
        first_external_name(&written).map(|(_, name)| name.to_owned())
    }

    #[test]
    fn real_clients_are_found_wherever_a_step_names_a_node() {
        for step in [
            json!({ "cut": { "from": "broker-0", "to": ["broker-1", "client:a"] } }),
            json!({ "heal": { "from": "client:a", "to": "broker-0" } }),
            json!({ "reset": { "between": [["broker-1", "client:a"], "broker-0"] } }),
            json!({ "hold": { "api": "Produce", "from": "client:a" } }),
            json!({ "drop": { "api": "Produce", "to": "client:a" } }),
            json!({ "delay": { "api": "Produce", "from": "client:a", "by": "1s" } }),
        ] {
            assert_eq!(external_name(step.clone()).as_deref(), Some("client:a"), "{step}");
        }
    }

    #[test]
    fn a_topic_or_a_record_that_is_named_clients_is_not_a_real_client() {
        assert_eq!(external_name(json!({ "produce": { "to": "clients", "value": "clients" } })), None);
    }
}
