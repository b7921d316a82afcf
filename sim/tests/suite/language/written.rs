//! Tests the code that writes scenario files.
//!
//! - Parsing a written file must give the original scenario.
//! - A written file must be formatted like the repository's scenario files.
//! - A run may skip impossible steps, such as restarting a running broker. Running a scenario with only the executed
//!   steps must then give the same run hash.

use simulator::language::check::validate::ValidScenario;
use simulator::language::grammar::file::{EventOrder, Scenario};
use simulator::language::grammar::write::write;
use simulator::language::syntax::source::Source;
use simulator::runner::validation::validate;
use simulator::runner::{Budget, first_era, realise, run};
use std::path::{Path, PathBuf};
use trial::internal::parse::parse;

fn walk(directory: &Path, paths: &mut Vec<PathBuf>) {
    for entry in std::fs::read_dir(directory).expect("the directory can be read") {
        let path = entry.expect("the entry can be read").path();
        if path.is_dir() {
            walk(&path, paths);
        } else if path.extension().is_some_and(|extension| extension == "json") {
            paths.push(path);
        }
    }
}

fn scenario(name: &str, text: &str) -> Scenario {
    let parsed = parse(Source::of(name, text)).unwrap_or_else(|problem| panic!("{problem}\n{text}"));
    (*parsed.scenario).clone()
}

fn ready(text: &str) -> ValidScenario {
    let parsed = parse(Source::of("x.json", text)).unwrap_or_else(|problem| panic!("{problem}\n{text}"));
    validate(parsed, None, &[]).unwrap_or_else(|problem| panic!("{problem}"))
}

#[test]
fn every_scenario_survives_writing_and_parsing() {
    let mut paths = Vec::new();
    walk(&Path::new(env!("CARGO_MANIFEST_DIR")).join("../scenarios"), &mut paths);
    assert!(paths.len() > 30);
    for path in paths {
        let name = path.display().to_string();
        let first = scenario(&name, &std::fs::read_to_string(&path).expect("the file can be read"));
        let text = write(&first);
        assert_eq!(scenario(&name, &text), first, "{text}");
        for line in text.lines().filter(|line| line.chars().count() > 120) {
            assert!(!line.contains(", \""), "{name} could break this line: {line}");
        }
        for (index, step) in first.steps.iter().enumerate() {
            let alone = serde_json::to_value(step).expect("a step is JSON");
            let verbs = alone.as_object().into_iter().flat_map(|entries| entries.keys());
            let verbs = verbs.filter(|key| *key != "allow_no_effect").count();
            assert_eq!(verbs, 1, "step {index} of {name}");
        }
    }
}

/// A test scenario with the parts of the file format that the repository's scenario files might not cover.
const FORMS: &str = r#"{
  "$schema": "x", "title": "\"quoted\" ö", "lesson": "l", "seed": 18446744073709551615, "event_order": "drawn",
  "cluster": {
    "brokers": { "broker-0": { "broker.rack": "a" }, "broker-7": {} }, "network": { "latency": "2ms", "bandwidth": 5 },
    "disks": { "journal": "strict", "flush": "250us" },
    "topics": { "t": { "partitions": 2, "replication-factor": 2, "retention.ms": -1, "cleanup.policy": "delete" } },
    "clients": { "producer-1": { "acks": "-1" }, "consumer-1": { "assign": "t-0", "from": 7 } }
  },
  "rules": { "truncation": "to-epoch-end" }, "also_check": ["isr-refills"], "trace": [],
  "steps": [
    { "say": { "2.0": "a", "else": "b" } },
    { "set": { "topic": "t", "settings": { "min.insync.replicas": 2, "retention.ms": null } } },
    { "create_topic": { "topic": "u", "assignment": [[0], [7]], "min.insync.replicas": 1 } },
    { "add_partitions": { "topic": "u", "partitions": 9, "refused": "INVALID_PARTITIONS" } },
    { "produce": { "to": "t-0", "value": "true" } },
    { "produce": { "to": "t-1", "values": ["1", "2"], "every": "1500us", "key": "k" } },
    { "power_off": { "node": "follower of t-0", "survives": "any-subset" } },
    { "power_off": "other follower of t-0" },
    { "slow_cpu": { "node": "zookeeper", "factor": 3 } },
    { "step_clock": { "node": "broker-0", "by": "-90s" } },
    { "disk": { "at": "broker-0", "fault": "written_back" } },
    { "disk": { "at": "broker-0", "fault": { "rot": { "file": "t-0/x", "position": -1 } } } },
    { "cut": { "from": ["broker-0", "zookeeper"], "to": "broker-7", "one_way": true } },
    { "delay": { "api": "Fetch", "response": true, "by": "24h", "as": "late" } },
    { "run_until": { "read": { "value": ["1", "2"], "by": "consumer-1" }, "within": "1h" } },
    { "expect": { "replica": { "at": "broker-0", "of": "t-0", "leads": false, "remembers": { "broker-7": -1 } } } },
    { "expect": [{ "session_of": { "node": "broker-0", "is": "gone" } }, { "not": { "any": [] } }] },
    { "when": { "in_era": { "2.0": { "alive": "broker-0" } }, "do": [{ "release": "late" }, { "resend": "producer-1" }] } }
  ],
  "verdicts": { "2.0": { "violates": ["weak-isr"], "loses": ["1"], "by": "acks=1" }, "2.8": "holds" }
}"#;

#[test]
fn every_form_survives_writing_and_parsing() {
    let first = scenario("forms.json", FORMS);
    assert_eq!((first.seed, first.event_order), (Some(u64::MAX), EventOrder::Drawn));
    let text = write(&first);
    assert_eq!(scenario("forms.json", &text), first, "{text}");
    assert_eq!(write(&scenario("forms.json", &text)), text);
}

#[test]
fn writing_a_parsed_scenario_keeps_its_default_release() {
    let holds = r#""verdicts": { "2.0": "holds", "2.8": "holds", "3.9": "holds" }"#;
    let violates = r#""verdicts": { "2.0": "holds", "2.8": { "violates": ["bounds"] }, "3.9": "holds" }"#;
    for (keys, release) in [
        (holds.to_owned(), "3.9.2"),
        (violates.to_owned(), "2.8.2"),
        (format!(r#""story_release": "2.8", {holds}"#), "2.8.2"),
        (format!(r#""trace": ["2.8", "2.0"], {holds}"#), "2.8.2"),
    ] {
        let text = format!(
            r#"{{ "title": "t", "cluster": {{ "brokers": 1 }}, "steps": [{{ "run_for": "1s" }}], {keys} }}"#
        );
        let parsed = scenario("x.json", &text);
        let written = write(&parsed);
        assert_eq!(first_era(&ready(&written)).to_string(), release, "{written}");
        assert_eq!(scenario("x.json", &written), parsed, "{written}");
    }
}

#[test]
fn the_writer_uses_the_style_of_the_scenario_files() {
    let text = r#"{
  "format": 4,
  "title": "t",
  "about": [
    "One line."
  ],
  "cluster": {
    "brokers": 3,
    "settings": { "auto.leader.rebalance.enable": false },
    "topics": { "t": { "assignment": [[0, 1]] } }
  },
  "steps": [
    { "produce": { "to": "t-0", "value": "m0" } },
    { "run_until": { "all": [
      { "state": { "of": "t-0", "leader": 0, "leader_epoch": 0, "isr": [0, 1] } },
      { "replica": { "at": "broker-0", "of": "t-0", "log": ["m0@0"], "epochs": ["0 0"] } }
    ] } }
  ],
  "verdicts": {
    "2.0": "holds"
  }
}
"#;
    assert_eq!(write(&scenario("x.json", text)), text);
}

/// A test scenario that contains impossible steps, such as restarting a broker that is already running. Some of these
/// steps are in `when` blocks, which run once a condition is met. The condition of one block is never met.
const PLAN: &str = r#"{
  "title": "t", "seed": 5, "event_order": "drawn",
  "cluster": { "brokers": 3, "topics": { "t": { "assignment": [[0, 1, 2]] } } },
  "steps": [
    { "restart": "broker-1" },
    { "produce": { "to": "t-0", "value": "m1" } },
    { "when": { "acked": "m1", "do": [{ "resume": "broker-0" }, { "kill": "broker-2" }, { "kill": "broker-2" }] } },
    { "when": { "acked": "m1", "do": [{ "resume": "broker-0" }] } },
    { "when": { "failed": "m1", "do": [{ "kill": "broker-0" }] } },
    { "run_for": "5s" },
    { "disk": { "at": "broker-0", "fault": { "lose": "nothing" } } },
    { "pause": "broker-2" },
    { "restart": "broker-2" },
    { "run_for": "20s" }
  ],
  "verdicts": { "2.0": "holds" }
}"#;

#[test]
fn a_lenient_run_skips_impossible_steps_and_returns_the_executed_ones() {
    let plan = ready(PLAN);
    let era = first_era(&plan);
    assert!(run(&plan, era, 5, false).is_err(), "a strict run must abort");
    let (result, realised) = realise(&plan, era, 5, false, Budget::default(), None);
    let verbs: Vec<String> = realised.steps.iter().map(|step| format!("{step:?}")).collect();
    assert_eq!(verbs.len(), 5, "{verbs:?}");
    assert!(verbs[1].matches("Kill").count() == 1 && verbs[3].starts_with("Restart"), "{verbs:?}");
    let again = ready(&write(&realised));
    let strictly = run(&again, first_era(&again), 5, false).expect("every step was carried out before");
    assert_eq!((strictly.hash, strictly.events), (result.hash, result.events));
    assert!(result.unmet.is_none() && result.violations.is_empty());
}
