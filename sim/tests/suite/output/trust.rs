//! Checks what Trial prints when a run does not go as its scenario file describes. The output must not contain `as
//! written`, the phrase that means that the run went as described. The summary line must say what went wrong.

use serde_json::{Value, json};
use std::process::Command;

/// Runs scenario steps in Kafka 4.1, with a transactional `producer-1`. Returns the exit code and all output of
/// `trial`.
fn run(steps: &Value) -> (Option<i32>, String) {
    let scenario = json!({
        "title": "t",
        "cluster": {
            "brokers": 3,
            "topics": { "pay": { "assignment": [[0, 1]] } },
            "settings": { "offsets.topic.num.partitions": 1, "transaction.state.log.num.partitions": 1 },
            "clients": { "producer-1": { "transactional.id": "shop", "transaction.timeout.ms": 20000 } }
        },
        "steps": steps,
        "verdicts": { "4.1": "holds" }
    });
    run_file(&scenario)
}

fn run_file(scenario: &Value) -> (Option<i32>, String) {
    let directory = tempfile::tempdir().expect("a directory");
    std::fs::write(directory.path().join("x.json"), scenario.to_string()).expect("the file is written");
    let mut trial = Command::new(env!("CARGO_BIN_EXE_trial"));
    trial.args(["run", "x.json", "--zoom", "story"]).current_dir(directory.path()).env("NO_COLOR", "1");
    let output = trial.output().expect("the command starts");
    let text = String::from_utf8_lossy(&[output.stdout, output.stderr].concat()).into_owned();
    (output.status.code(), text.split_whitespace().collect::<Vec<_>>().join(" "))
}

/// Returns steps that start a transaction and write two records, followed by the steps `then`.
fn in_transaction(then: &Value) -> Value {
    let begun = json!([
        { "init": "producer-1" },
        { "run_until": { "call_result": { "by": "producer-1", "call": "init" } } },
        { "begin": "producer-1" },
        { "produce": { "to": "pay-0", "values": ["a", "b"], "by": "producer-1" } },
        { "run_until": { "acked": ["a", "b"] } }
    ]);
    [&begun, then].into_iter().flat_map(|steps| steps.as_array().expect("steps").clone()).collect()
}

#[test]
fn the_summary_line_names_unfinished_and_failed_work() {
    let commit = json!({ "commit": "producer-1" });
    for (steps, expected) in [
        (in_transaction(&json!([commit, { "run_for": "2s" }])), "4.1.2 no promise was broken"),
        (in_transaction(&json!([{ "run_for": "2s" }])), "2 of 2 acknowledged; 2 in open transactions"),
        (
            in_transaction(&json!([{ "kill": "producer-1" }, { "run_for": "2s" }])),
            "4.1.2 2 records in OPEN transactions;",
        ),
        (
            in_transaction(&json!([{ "run_for": "1m" }, commit, { "run_for": "2s" }])),
            "4.1.2 1 transactional call THREW (commitTransaction: ",
        ),
        (
            json!([{ "kill": "broker-0" }, { "kill": "broker-1" }, { "run_for": "1m" }]),
            "4.1.2 pay-0 ends the run WITHOUT A LEADER;",
        ),
    ] {
        let (code, said) = run(&steps);
        assert!(code == Some(0) && said.contains(expected), "{code:?}, without `{expected}`: {said}");
    }
}

#[test]
fn a_step_without_effect_is_reported_as_not_reached() {
    let wait = json!({ "run_for": "5s" });
    for (steps, expected) in [
        (
            in_transaction(&json!([
                { "kill": "producer-1" }, { "restart": "producer-1" }, { "commit": "producer-1" }, wait
            ])),
            "the call is invalid in its current state",
        ),
        (
            in_transaction(&json!([
                { "when": { "alive": "broker-0", "do": [{ "list_transactions": { "shop": "CompleteAbort" } }] } },
                wait
            ])),
            "listed shop as Ongoing",
        ),
        (
            json!([
                { "when": { "not": { "alive": "broker-0" }, "within": "1h", "do": [{ "kill": "broker-1" }] } },
                wait
            ]),
            "broker-0 is up",
        ),
    ] {
        let (code, said) = run(&steps);
        let is_told = said.contains("not reached") && said.contains(expected);
        assert!(code == Some(1) && is_told, "{code:?}, without `{expected}`: {said}");
    }
}

#[test]
fn an_interval_of_zero_does_not_stop_the_clock() {
    for setting in ["metadata.max.idle.interval.ms", "broker.session.timeout.ms"] {
        let scenario = json!({
            "title": "t",
            "cluster": { "brokers": 1, "settings": { setting: 0 } },
            "steps": [{ "run_for": "1s" }],
            "verdicts": { "4.4": "holds" }
        });
        let (code, said) = run_file(&scenario);
        assert!(code.is_some_and(|code| code <= 2) && said.contains("Kafka 4.4.0"), "{setting}: {said}");
    }
}

#[test]
fn an_impossible_step_is_rejected_before_the_run() {
    let (code, said) = run(&json!([{ "pause": "zookeeper" }, { "run_for": "5s" }]));
    assert_eq!(code, Some(2), "{said}");
    assert!(said.starts_with("error:") && said.contains("uses KRaft in release 4.1.2"), "{said}");
}
