//! Tests the step `expect_clients`, and the damage on the verdict's line of a run that breaks no promise.

use crate::migration::file_formats::trial_in;
use serde_json::{Value, json};
use simulator::language::syntax::source::Source;
use simulator::runner::{RunResult, first_era, run};
use trial::internal::parse::read_text;

/// Returns a scenario in which a producer sends 60 records to two partitions during the steps.
fn scenario(clients: &Value, steps: &Value) -> Value {
    let mut all =
        vec![json!({ "workload": { "to": ["orders-0", "orders-1"], "every": "500ms", "count": 60 } })];
    all.extend(steps.as_array().expect("a list of steps").iter().cloned());
    json!({
        "title": "Clients",
        "cluster": {
            "brokers": 3,
            "settings": { "offsets.topic.num.partitions": 1 },
            "topics": { "orders": { "assignment": [[0, 1, 2], [1, 2, 0]], "min.insync.replicas": 2 } },
            "clients": clients,
        },
        "steps": all,
        "verdicts": { "4.4": "holds" },
    })
}

fn result(scenario: &Value) -> RunResult {
    let ready = read_text(Source::of("x.json", &scenario.to_string()), None, &[], &[]);
    let ready = ready.unwrap_or_else(|problem| panic!("{problem}"));
    run(&ready, first_era(&ready), 1, false).expect("the scenario runs")
}

/// Returns the message with which `expectation` fails after the steps, or `None` if it is met.
fn unmet(clients: &Value, steps: &Value, expectation: &str) -> Option<String> {
    let mut scenario = scenario(clients, steps);
    scenario["steps"].as_array_mut().expect("a list").push(json!({ "expect_clients": expectation }));
    result(&scenario).unmet.map(|unmet| unmet.to_string())
}

/// Checks that exactly the given parts fail, each with its message, and that `ok` fails if one of them does.
#[track_caller]
fn assert_failing_parts(clients: &Value, steps: &Value, failing: &[(&str, &str)]) {
    for part in ["no-send-failed", "read-once", "groups-progress"] {
        let expected = failing.iter().find(|(name, _)| *name == part).map(|(_, message)| *message);
        match (unmet(clients, steps, part), expected) {
            (None, None) => {}
            (Some(actual), Some(expected)) if actual.contains(expected) => {}
            (actual, expected) => panic!("{part}: expected {expected:?}, but got {actual:?}"),
        }
    }
    let is_ok = failing.iter().all(|(_, message)| message.starts_with("not judged"));
    assert_eq!(unmet(clients, steps, "ok").is_none(), is_ok);
}

/// Returns a producer, and a member of the group `billing` with these further keys.
fn with_group(producer: &Value, keys: &Value) -> Value {
    let mut consumer =
        json!({ "group.id": "billing", "subscribe": "orders", "auto.offset.reset": "earliest" });
    consumer.as_object_mut().expect("an object").extend(keys.as_object().expect("an object").clone());
    json!({ "producer-1": producer, "consumer-1": consumer })
}

fn impatient_producer() -> Value {
    json!({ "request.timeout.ms": 1000, "delivery.timeout.ms": 2000 })
}

fn outage() -> Value {
    json!([{ "run_for": "5s" }, { "kill": "broker-0" }, { "run_for": "20s" }, { "restart": "broker-0" }])
}

#[test]
fn a_rolling_restart_meets_every_part() {
    let steps = json!([{ "run_for": "5s" }, { "rolling_restart": { "of": "brokers" } }]);
    assert_failing_parts(&with_group(&json!({}), &json!({})), &steps, &[]);
}

#[test]
fn failed_and_unanswered_sends_fail_only_their_part() {
    let failing = [("no-send-failed", "of 60 records FAILED")];
    assert_failing_parts(&with_group(&impatient_producer(), &json!({})), &outage(), &failing);
    let cut = json!([{ "run_for": "20s" }, { "cut": { "from": "producer-1", "to": "broker-1" } }]);
    let failing = [("no-send-failed", "after 1m of waiting, 10 records UNANSWERED")];
    assert_failing_parts(&with_group(&json!({}), &json!({})), &cut, &failing);
}

#[test]
fn a_group_that_never_commits_makes_no_progress() {
    let clients = with_group(&json!({}), &json!({ "enable.auto.commit": false }));
    assert_failing_parts(&clients, &json!([]), &[("groups-progress", "a lag of 30 and no committed offset")]);
}

#[test]
fn repeated_skipped_and_waiting_records_are_not_read_once() {
    let clients =
        with_group(&json!({}), &json!({ "session.timeout.ms": 6000, "auto.commit.interval.ms": 15000 }));
    let crash = json!([{ "run_for": "12s" }, { "kill": "consumer-1" }, { "restart": "consumer-1" }]);
    assert_failing_parts(&clients, &crash, &[("read-once", "MORE THAN ONCE")]);
    let latest = with_group(&json!({}), &json!({ "auto.offset.reset": "latest" }));
    assert_failing_parts(&latest, &json!([]), &[("read-once", "group billing SKIPPED")]);
    let dies = json!([{ "run_for": "20s" }, { "kill": "consumer-1" }]);
    let failing =
        [("read-once", "group billing has not processed 20 records"), ("groups-progress", "a lag of")];
    assert_failing_parts(&clients, &dies, &failing);
}

#[test]
fn a_partition_that_no_consumer_reads_is_not_read_once() {
    let no_group = ("groups-progress", "not judged: the run has no consumer group");
    let clients = |partitions: Value| json!({ "consumer-1": { "assign": partitions, "from": "earliest" } });
    assert_failing_parts(&clients(json!(["orders-0", "orders-1"])), &json!([]), &[no_group]);
    let unread = ("read-once", "not judged: no consumer reads 30 records of orders-1");
    assert_failing_parts(&clients(json!("orders-0")), &json!([]), &[unread, no_group]);
}

#[test]
fn a_reader_that_has_read_nothing_is_not_hidden_by_another() {
    let mut clients = with_group(&json!({}), &json!({}));
    clients["consumer-2"] = json!({ "assign": ["orders-0", "orders-1"], "from": "earliest" });
    let group_dies = json!([{ "run_for": "10ms" }, { "kill": "consumer-1" }]);
    let failing =
        [("read-once", "group billing has not read 30 records of orders-0"), ("groups-progress", "billing")];
    assert_failing_parts(&clients, &group_dies, &failing);
    let is_cut_off = json!([{ "cut": { "from": "consumer-2", "to": ["broker-0", "broker-1", "broker-2"] } }]);
    assert_failing_parts(
        &clients,
        &is_cut_off,
        &[("read-once", "consumer-2 has not read 30 records of orders-0")],
    );
    clients["consumer-1"] = json!({ "group.id": "billing" });
    let forgotten = "no consumer of group billing has subscribed";
    assert_failing_parts(&clients, &json!([]), &[("read-once", forgotten), ("groups-progress", forgotten)]);
    clients["consumer-1"] = json!({ "group.id": "billing", "auto.offset.reset": "latest" });
    let late = json!([{ "run_for": "5200ms" }, { "subscribe": { "by": "consumer-1", "to": "orders" } }]);
    assert_failing_parts(&clients, &late, &[("read-once", "group billing")]);
}

#[test]
fn a_transaction_that_times_out_is_not_a_successful_send() {
    let mut scenario = scenario(
        &json!({ "producer-1": { "transactional.id": "a", "transaction.timeout.ms": 5000 } }),
        &json!([]),
    );
    let steps = |ending: Value| {
        json!([
            { "init": "producer-1" }, { "run_for": "3s" }, { "begin": "producer-1" },
            { "produce": { "to": "orders-0", "value": "m1" } }, { "run_for": "1s" }, ending, { "expect_clients": "ok" },
        ])
    };
    scenario["steps"] = steps(json!({ "commit": "producer-1" }));
    assert_eq!(result(&scenario).unmet, None);
    scenario["steps"] = steps(json!({ "run_for": "20s" }));
    let unmet = result(&scenario).unmet.expect("the record is aborted").to_string();
    assert!(unmet.contains("producer-1 has not ended its transaction"), "{unmet}");
}

#[test]
fn an_expectation_that_has_seen_nothing_fails() {
    let failing = [
        ("read-once", "not judged: no consumer reads 30 records of orders-0"),
        ("groups-progress", "not judged: the run has no consumer group"),
    ];
    assert_failing_parts(&json!({}), &json!([]), &failing);
    let mut idle = scenario(&json!({}), &json!([]));
    idle["steps"] = json!([{ "expect_clients": "ok" }]);
    let unmet = result(&idle).unmet.expect("nothing was judged").to_string();
    assert!(unmet.contains("no-send-failed: not judged: no record was sent"), "{unmet}");
}

#[test]
fn the_verdict_names_the_damage_of_a_run_that_holds_and_the_exit_code_stays() {
    let folder = tempfile::tempdir().expect("a directory");
    let mut steps = outage();
    steps.as_array_mut().expect("a list").push(json!({ "run_for": "20s" }));
    for (name, producer) in [("damaged.json", impatient_producer()), ("unharmed.json", json!({}))] {
        let text = scenario(&json!({ "producer-1": producer }), &steps).to_string();
        std::fs::write(folder.path().join(name), text).expect("the file is written");
    }
    let output = |arguments: &[&str]| {
        let (code, output, _) = trial_in(folder.path(), arguments);
        assert_eq!(code, 0, "{output}");
        output
    };
    let story = output(&["run", "damaged.json", "--zoom", "story"]);
    let verdict = story.lines().find(|line| line.starts_with("verdict:")).expect("a story has a verdict");
    assert!(verdict.contains("no promise was broken, but there was damage: "), "{verdict}");
    assert!(verdict.contains(" of 60 records FAILED"), "{verdict}");
    assert!(output(&["run", "damaged.json", "--seeds", "0..2"]).contains("broken, but there was damage"));
    assert!(output(&["run", "damaged.json", "unharmed.json"]).contains("1 broke no promise but had DAMAGE"));
    assert!(!output(&["run", "unharmed.json"]).contains("damage"));
    assert!(!output(&["run", "unharmed.json", "--seeds", "0..2"]).contains("damage"));
}
