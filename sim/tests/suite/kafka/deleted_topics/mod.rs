//! Tests deleting and recreating a topic, and cancelling a reassignment, while the cluster is in use.
//!
//! Every run also verifies the property checkers: the state that they update incrementally must equal the state
//! recomputed from scratch. `TRIAL_SEEDS=0..20` runs more seeds.

use crate::json_files;
use kafka::messages::ApiKey;
use serde::Deserialize;
use serde_json::{Value, json};
use simulator::language::check::eras;
use simulator::language::syntax::source::Source;
use simulator::runner::compare::differences;
use simulator::runner::validation::validate;
use simulator::runner::{Budget, run_prepared};
use simulator::simulation::World;
use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use trial::internal::parse::parse;

/// The contents of `in_flight.json`, which lists the messages to delay while their topic is deleted.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Sweep {
    /// The Kafka releases to test with ZooKeeper and with KRaft.
    releases: BTreeMap<String, Vec<String>>,
    /// The scenario template that all test cases share. Each step that is a plain string is a placeholder, which the
    /// test replaces with steps from the test case ([`Row`]).
    scenario: Value,
    /// The test cases, grouped by Kafka API. Each case delays a request or response of that API while a topic is
    /// deleted.
    held: BTreeMap<String, Vec<Row>>,
    /// The Kafka APIs that have no test case with a delayed message. Each key is the reason why its APIs need none.
    not_held: BTreeMap<String, Vec<String>>,
}

/// A test case in which the network delays a message while the message's topic is deleted. The case runs twice: one run
/// delays the request, and the other run delays the response.
#[derive(Deserialize, Default)]
#[serde(default, deny_unknown_fields)]
struct Row {
    /// Limits the test case to ZooKeeper or to KRaft. This is needed if the request that the test case delays exists in
    /// only one of the two modes.
    only: Option<String>,
    /// The nodes that send and receive the request that this test case delays.
    between: BTreeMap<String, Value>,
    /// The scenario steps that set up this test case. They run before the network starts to delay any message.
    prepare: Vec<Value>,
    /// The scenario steps that make a node send the request that this test case delays.
    cause: Vec<Value>,
    /// Whether the delayed request or response blocks the deletion of the topic. If so, the test delivers the message
    /// before it creates the topic again.
    blocks_deletion: bool,
    /// The releases in which a group takes its position in the deleted topic for a truncation, and skips the first
    /// records of the new one. That is the known flaw `kept-position`.
    skips_in: Vec<String>,
    /// The scenario steps that check the outcome at the end of the run.
    check: Vec<Value>,
}

fn directory() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/suite/kafka/deleted_topics")
}

fn sweep() -> Sweep {
    let text = std::fs::read_to_string(directory().join("in_flight.json")).expect("the file can be read");
    serde_json::from_str(&text).expect("the file is a sweep")
}

/// Runs a scenario in all its releases. Returns the differences from its expected results (`verdicts`).
fn failures(name: &str, text: &str) -> Vec<String> {
    let ready = match parse(Source::of(name, text)).and_then(|parsed| validate(parsed, None, &[])) {
        Ok(ready) => ready,
        Err(problem) => return vec![format!("{name}: {}", problem.what)],
    };
    let seeds = trial::internal::asked_seeds().expect("the seeds are valid").unwrap_or(0..=0);
    let prepare = |world: &mut World| world.checks.compare_with_full();
    let mut failures = Vec::new();
    for (era, seed) in ready.eras.iter().flat_map(|era| seeds.clone().map(move |seed| (era, seed))) {
        let run =
            || run_prepared(&ready, era, seed, false, Budget::default(), &prepare).expect("the run starts");
        let lines = match std::panic::catch_unwind(std::panic::AssertUnwindSafe(run)) {
            Ok(result) => differences(ready.verdict(era), &result),
            Err(_) => vec!["the run panicked".to_owned()],
        };
        if !lines.is_empty() {
            failures.push(format!("{name}, {era}, seed {seed}:\n{}", lines.join("\n")));
        }
    }
    failures
}

fn scenario_of(
    sweep: &Sweep,
    api: &str,
    row: &Row,
    response: bool,
    (controller, release): (&str, &str),
) -> String {
    let mut hold = json!(row.between);
    (hold["api"], hold["response"]) = (json!(api), json!(response));
    let released_if = |is_now: bool| if is_now { vec![json!({ "release": "all" })] } else { Vec::new() };
    let fill = |step: &Value| match step.as_str() {
        None => vec![step.clone()],
        Some("prepare") => row.prepare.clone(),
        Some("hold") => vec![json!({ "hold": hold })],
        Some("cause") => row.cause.clone(),
        Some("release if it blocks the deletion") => released_if(row.blocks_deletion),
        Some("release") => released_if(!row.blocks_deletion),
        Some("check") => row.check.clone(),
        Some(other) => panic!("a row has no steps called {other}"),
    };
    let mut scenario = sweep.scenario.clone();
    scenario["steps"] = sweep.scenario["steps"].as_array().expect("a list").iter().flat_map(fill).collect();
    scenario["cluster"]["controller"] = json!(controller);
    let skips = row.skips_in.iter().any(|skipping| skipping == release);
    let verdict = if skips { json!({ "violates": ["at-least-once"] }) } else { json!("holds") };
    scenario["verdicts"] = json!({ release: verdict });
    format!("{scenario:#}")
}

fn hold_every_message(controller: &str) {
    let sweep = sweep();
    let mut failed = Vec::new();
    for (name, rows) in &sweep.held {
        let api = ApiKey::called(name).expect("a row names an API");
        let has_api = |release: &&String| {
            api.newest_version(eras::read(release).expect("a known release").release).is_some()
        };
        let rows = rows.iter().enumerate();
        for (index, row) in rows.filter(|(_, row)| row.only.as_ref().is_none_or(|only| only == controller)) {
            for release in sweep.releases[controller].iter().filter(has_api) {
                for (response, side) in [(false, "request"), (true, "response")] {
                    let text = scenario_of(&sweep, name, row, response, (controller, release));
                    failed.extend(failures(&format!("{name} {side}, row {index}"), &text));
                }
            }
        }
    }
    assert!(failed.is_empty(), "{}", failed.join("\n"));
}

#[test]
fn every_api_is_held_or_has_a_reason_not_to_be() {
    let sweep = sweep();
    let mut listed: Vec<&str> =
        sweep.held.keys().chain(sweep.not_held.values().flatten()).map(String::as_str).collect();
    let mut all: Vec<&str> = ApiKey::ALL.iter().map(|api| api.name()).collect();
    listed.sort_unstable();
    all.sort_unstable();
    assert_eq!(listed, all, "in_flight.json must list every API once");
}

#[test]
fn a_new_topic_starts_clean_whatever_is_in_flight_with_zookeeper() {
    hold_every_message("zookeeper");
}

#[test]
fn a_new_topic_starts_clean_whatever_is_in_flight_in_kraft_mode() {
    hold_every_message("kraft");
}

#[test]
fn every_case_has_its_verdict() {
    let files = json_files::below(&directory().join("cases"));
    assert!(!files.is_empty(), "the cases are missing");
    let of_file = |file: &PathBuf| {
        failures(&file.display().to_string(), &std::fs::read_to_string(file).expect("the file can be read"))
    };
    let failed: Vec<String> = files.iter().flat_map(of_file).collect();
    assert!(failed.is_empty(), "{}", failed.join("\n"));
}
