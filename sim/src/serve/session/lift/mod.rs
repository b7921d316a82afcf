//! Turns a session into a scenario in which built-in clients do what the requests of the real clients showed.
//!
//! A replay provides the requests and the executed steps. `clients` turns the requests into steps of built-in clients.
//! The scenario has all steps at their times, with `run_for` between them, and declares the topics that clients have
//! created.

mod clients;

use super::journal::Journal;
use super::{Observed, Snapshot};
use crate::base::nodes::is_external_name;
use crate::scenarios::parse::parse;
use crate::scenarios::problem::Problem;
use crate::scenarios::run::Going;
use crate::scenarios::source::Source;
use crate::scenarios::step::{Kind, Step};
use crate::scenarios::write::write;
use crate::search::why::case::Case;
use crate::search::why::failure::Failure;
use crate::simulation::World;
use clients::Clients;
use kafka::coordinator::is_internal;
use kafka::ids::{Topic, TopicPartition};
use kafka::time::{Micros, Time};
use serde_json::{Map, Value, json};
use std::collections::{BTreeMap, BTreeSet};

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
        topics: BTreeMap::new(),
        steps: Vec::new(),
        start: None,
    };
    let snapshot = journal
        .replay_observed(&|_| (), &mut |world, observed| lifter.observe(world, observed))
        .map_err(NotLifted::Invalid)?;
    lifter.clients.end_bursts();
    for variant in VARIANTS {
        let text = lifter.scenario(&snapshot, variant).to_string();
        let parsed = parse(Source::of("the scenario", &text)).map_err(NotLifted::Invalid)?;
        let case = Case::of(&parsed.scenario, &journal.setup.era, journal.setup.seed);
        case.ready().map_err(NotLifted::Invalid)?;
        for case in (0..SEEDS).map(|index| case.from_seed(case.seed.wrapping_add(index))) {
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
    declared: BTreeSet<String>,
    /// The topics that real clients have created, as they were when first seen.
    topics: BTreeMap<Topic, CreatedTopic>,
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
            Observed::Event => return,
            Observed::Request { client_id, request } => {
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
        Snapshot { ready, result }: &Snapshot,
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
        let (mut steps, mut now, mut follows_client) =
            (Vec::new(), self.start.unwrap_or(result.ended), false);
        for (at, is_executed, own) in timeline {
            let extra = if is_executed && follows_client { extra_wait.0 / 1000 } else { 0 };
            let millis = at.millis().saturating_sub(now.millis()) + extra;
            steps.extend((millis > 0).then(|| json!({ "run_for": format!("{millis}ms") })));
            steps.extend(own);
            (now, follows_client) = (at, !is_executed);
        }
        scenario["steps"] = json!(steps);
        scenario
    }

    /// If `step` names real clients, returns one copy of it for each built-in client that replaces them.
    fn with_built_in_names(&self, step: &Value) -> Vec<Value> {
        let mut step = step.clone();
        // Make only one copy of a `when` step or of a fault named with `as`. More would repeat its steps or its name.
        let has_name =
            step.as_object().into_iter().flatten().any(|(_, argument)| argument.get("as").is_some());
        let most = if has_name || step.get("when").is_some() { 1 } else { usize::MAX };
        let Some(external) = first_external_name(&mut step).map(|name| name.clone()) else {
            return vec![step];
        };
        let replaced = |name: &str| {
            let mut step = step.clone();
            *first_external_name(&mut step).expect("the step names a real client") = name.to_owned();
            self.with_built_in_names(&step)
        };
        self.clients.replacing(&external).take(most).flat_map(replaced).collect()
    }
}

/// Returns the first node name in a step that means real clients: `clients` or `client:ID`. Only keys that can hold
/// node names are searched, because a topic or a group can also be named `clients`.
fn first_external_name(value: &mut Value) -> Option<&mut String> {
    const WITH_NODES: [&str; 12] =
        ["cut", "heal", "reset", "slow_link", "hold", "drop", "delay", "when", "do", "from", "to", "between"];
    match value {
        Value::String(name) if is_external_name(name) => Some(name),
        Value::Array(values) => values.iter_mut().find_map(first_external_name),
        Value::Object(entries) => entries
            .iter_mut()
            .filter(|(key, _)| WITH_NODES.contains(&key.as_str()))
            .find_map(|(_, value)| first_external_name(value)),
        _ => None,
    }
}

/// Adds the topic of `partition` to `topics` if a real client has created it. Returns whether built-in clients can use
/// the partition.
fn add_topic(
    topics: &mut BTreeMap<Topic, CreatedTopic>,
    declared: &BTreeSet<String>,
    world: &World,
    partition: TopicPartition,
) -> bool {
    let (metadata, topic) = (world.nodes.control_plane(), partition.topic);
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
