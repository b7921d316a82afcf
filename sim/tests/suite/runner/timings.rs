//! Tests the `--timings` flag. Also tests that the simulator's optimization of sending many records at once does not
//! change the result of a run.

use serde_json::{Value, json};
use simulator::language::check::validate::ValidScenario;
use simulator::runner::{RunResult, run};
use std::process::Command;

#[test]
fn timings_count_the_events_of_the_same_run() {
    let told = |more: &[&str]| -> Value {
        let words = ["run", "failover/broker-killed", "--era", "4.4", "--format", "json"];
        let output = Command::new(env!("CARGO_BIN_EXE_trial"))
            .args(words)
            .args(more)
            .output()
            .expect("the command starts");
        serde_json::from_slice(&output.stdout).expect("one object")
    };
    let (plain, timed) = (told(&[]), told(&["--timings"]));
    assert_eq!(plain["hash"], timed["hash"]);
    let activities = timed["timings"]["activities"].as_array().expect("a list");
    let events = |who: &str, what: &str| {
        activities
            .iter()
            .find(|one| one["who"] == who && one["what"] == what)
            .and_then(|one| one["events"].as_u64())
    };
    assert_eq!(events("brokers", "starts"), Some(4), "three brokers, and one restart");
    assert!(
        events("brokers", "Produce requests").is_some() && events("producers", "Produce answers").is_some()
    );
    assert_eq!(events("brokers", "Produce answers"), None);
}

/// Runs a scenario that produces 600 records with `acks=1`, and kills the leader before its followers fetch them.
/// `records` is the number of records per send.
fn lost_in_sends_of(records: u64) -> RunResult {
    let scenario = json!({
        "title": "Lost together",
        "cluster": {
            "brokers": 3, "controller_at": "broker-2", "topics": { "t": { "assignment": [[0, 1, 2]] } },
            "clients": { "producer-1": { "acks": 1 } }
        },
        "steps": [
            { "hold": { "api": "Fetch" } }, { "run_for": "1s" },
            { "workload": { "to": "t", "every": format!("{records}ms"), "records": records, "count": 600 / records } },
            { "run_for": "1s" }, { "kill": "broker-0" }, { "release": "all" }, { "run_for": "30s" }
        ],
        "verdicts": { "3.9": "holds" }
    });
    let ready = ValidScenario::of(serde_json::from_value(scenario).expect("a scenario"), "lost")
        .expect("the scenario runs");
    run(&ready, &ready.eras[0], 0, false).expect("the run starts")
}

#[test]
fn records_sent_together_are_counted_individually() {
    let (alone, together) = (lost_in_sends_of(1), lost_in_sends_of(100));
    assert_eq!((together.figures.written, together.figures.lost, together.figures.never_sent), (600, 600, 0));
    assert_eq!(together.verdict, alone.verdict);
    assert!(
        together.world.checks.ledger.count() < 120,
        "only the first hundred records, which wait for metadata, have separate entries"
    );
}
