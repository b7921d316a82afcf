//! Tests of `simulator::language::check::order`.

use serde_json::Value;
use simulator::language::check::plan::plan;
use simulator::language::check::validate::ValidScenario;
use simulator::language::grammar::file::Verdict;
use simulator::language::syntax::source::Source;
use simulator::runner::validation::validate;
use simulator::runner::{first_era, run, seed_of};
use std::path::{Path, PathBuf};
use trial::internal::parse::parse;

/// Returns a copy of the JSON value in which the keys of every object are rearranged by the function `order`.
fn ordered(value: &Value, order: &dyn Fn(&mut Vec<&String>)) -> Value {
    match value {
        Value::Array(all) => all.iter().map(|one| ordered(one, order)).collect(),
        Value::Object(entries) => {
            let mut keys: Vec<&String> = entries.keys().collect();
            order(&mut keys);
            Value::Object(keys.into_iter().map(|key| (key.clone(), ordered(&entries[key], order))).collect())
        }
        other => other.clone(),
    }
}

fn files(directory: &Path, found: &mut Vec<PathBuf>) {
    for entry in std::fs::read_dir(directory).expect("the directory can be read") {
        let path = entry.expect("the entry can be read").path();
        if path.is_dir() {
            files(&path, found);
        } else if path.extension().is_some_and(|extension| extension == "json") {
            found.push(path);
        }
    }
}

fn ready(text: &str) -> ValidScenario {
    let parsed = parse(Source::of("x.json", text)).expect("the scenario parses");
    validate(parsed, None, &[]).expect("the scenario is valid")
}

/// Summarises a scenario as text, so that tests can compare two scenarios. The summary contains each Kafka
/// release's initial cluster, the topic order, and the first release's expected result.
fn planned(ready: &ValidScenario) -> String {
    let eras = ready.eras.iter().map(|era| format!("{era}: {:?}", plan(ready, era)));
    let cluster = &ready.scenario().cluster;
    let topics: Vec<&str> = cluster.topics.names().collect();
    format!("{:?} {topics:?} {:?}", eras.collect::<Vec<_>>(), ready.verdict(first_era(ready)))
}

/// Runs the scenario and returns:
///
/// - the hash of the run;
/// - the number of simulated events;
/// - the property violations and lost records;
/// - the events that the file expects in `expect_notes` but that did not occur.
fn outcome(ready: &ValidScenario) -> (u64, u64, Verdict, Vec<String>) {
    let result = run(ready, first_era(ready), seed_of(ready, None), true).expect("the scenario runs");
    (result.hash, result.events, result.verdict, result.unseen)
}

#[test]
fn a_scenario_is_the_same_in_any_order_of_its_keys() {
    let mut all = Vec::new();
    files(&Path::new(env!("CARGO_MANIFEST_DIR")).join("../scenarios"), &mut all);
    all.sort();
    assert!(all.len() > 40, "the scenarios directory has too few files");
    // `.ci/long` checks every file.
    let step = if std::env::var_os("TRIAL_FULL").is_some() { 1 } else { 5 };
    for (index, file) in all.iter().enumerate().step_by(step) {
        let text = std::fs::read_to_string(file).expect("the file can be read");
        let value: Value = serde_json::from_str(&text).expect("scenarios are JSON");
        let sorted = ordered(&value, &|keys| keys.sort());
        let reversed = ordered(&value, &|keys| keys.reverse());
        let as_found = ready(&text);
        let others = [sorted, reversed].map(|other| ready(&other.to_string()));
        for other in &others {
            assert_eq!(planned(other), planned(&as_found), "{}", file.display());
        }
        // Also run some of the scenarios with each order of their JSON keys. The results must be equal.
        if index % 12 == 5 || step == 1 {
            let wanted = outcome(&as_found);
            for other in &others {
                assert_eq!(outcome(other), wanted, "{}", file.display());
            }
        }
    }
}

#[test]
fn the_newest_failing_release_is_shown_unless_the_file_names_one() {
    let told = |rest: &str| {
        let text = format!(
            r#"{{ "title": "t", "cluster": {{ "brokers": 1 }}, "steps": [{{ "run_for": "1s" }}], {rest} }}"#
        );
        ready(&text).eras.iter().map(ToString::to_string).collect::<Vec<_>>().join(" ")
    };
    let breaks = r#"{ "violates": ["bounds"] }"#;
    assert_eq!(
        told(r#""verdicts": { "2.0": "holds", "3.9": "holds", "2.8": "holds" }"#),
        "3.9.2 2.0.1 2.8.2"
    );
    let some =
        format!(r#""verdicts": {{ "3.9": "holds", "2.0": {breaks}, "2.1": {breaks}, "1.1": "holds" }}"#);
    assert_eq!(told(&some), "2.1.1 1.1.1 2.0.1 3.9.2");
    assert_eq!(told(&format!(r#""trace": ["1.1", "3.9"], {some}"#)), "1.1.1 2.0.1 2.1.1 3.9.2");
    assert_eq!(told(&format!(r#""trace": [], {some}"#)), "2.1.1 1.1.1 2.0.1 3.9.2");
    assert_eq!(
        told(&format!(r#""story_release": "2.0.1", "trace": ["1.1"], {some}"#)),
        "2.0.1 1.1.1 2.1.1 3.9.2"
    );
}

#[test]
fn names_are_sorted_canonically() {
    let ready = ready(
        r#"{ "title": "t", "steps": [{ "run_for": "1s" }], "verdicts": { "2.8": "holds" }, "cluster": {
                "brokers": { "broker-10": {}, "broker-9": { "broker.rack": "a" } },
                "topics": { "__consumer_offsets": {}, "b": {}, "a": {} },
                "clients": { "consumer-10": {}, "consumer-2": {}, "producer-1": {} } } }"#,
    );
    let brokers: Vec<&str> = ready.names.brokers.iter().map(|broker| broker.name.as_str()).collect();
    assert_eq!(brokers, ["broker-9", "broker-10"]);
    let topics: Vec<&str> = ready.scenario().cluster.topics.names().collect();
    assert_eq!(topics, ["a", "b", "__consumer_offsets"]);
    let clients: Vec<&str> = ready.names.clients.iter().map(|client| client.name.as_str()).collect();
    assert_eq!(clients, ["producer-1", "consumer-2", "consumer-10"]);
}
