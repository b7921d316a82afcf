//! Tests that every condition can be true and can be false, and that a wait sees a state however short it is.

use serde_json::{Value, json};
use simulator::language::syntax::source::Source;
use simulator::runner::{first_era, run};
use std::collections::BTreeSet;
use trial::internal::parse::read_text;

/// The cluster in which the conditions of [`ROWS`] are evaluated. All sends name only a topic.
const CLUSTER: &str = r#"{
  "brokers": { "broker-0": {}, "broker-1": {}, "broker-2": { "log.dirs": "/a,/b" }, "broker-3": {} },
  "settings": { "group.initial.rebalance.delay.ms": 0, "share.coordinator.state.topic.num.partitions": 1 },
  "topics": {
    "t": { "assignment": [[0, 1]] }, "open": { "assignment": [[0]] }, "down": { "assignment": [[3]] },
    "first": { "assignment": [[2]] }, "second": { "assignment": [[2]] },
    "__consumer_offsets": { "assignment": [[0]] }, "__transaction_state": { "assignment": [[0, 1]] },
    "__share_group_state": { "assignment": [[0, 1]] }
  },
  "clients": {
    "producer-1": {},
    "producer-2": { "transactional.id": "x" },
    "producer-3": { "request.timeout.ms": 1000, "delivery.timeout.ms": 2000 },
    "consumer-1": { "group.id": "reads", "subscribe": "t", "auto.offset.reset": "earliest" },
    "consumer-2": { "group.id": "stuck", "subscribe": "open", "isolation.level": "read_committed" },
    "consumer-3": { "group.id": "shares" }
  }
}"#;

const SET_UP: &str = r#"[
  { "share_subscribe": { "by": "consumer-3", "to": "t" } },
  { "run_until": { "share": { "group": "shares", "of": "t-0" } } },
  { "init": "producer-2" }, { "begin": "producer-2" },
  { "produce": { "to": "open", "value": "uncommitted", "by": "producer-2" } },
  { "produce": { "to": "t", "value": "m1", "key": "k", "by": "producer-1" } },
  { "log_dir": { "at": "broker-2", "dir": "/b", "fault": "broken" } },
  { "produce": { "to": "second", "value": "refused", "by": "producer-1" } },
  { "kill": "broker-3" },
  { "produce": { "to": "down", "value": "waits", "by": "producer-1" } },
  { "produce": { "to": "down", "value": "expires", "by": "producer-3" } },
  { "run_for": "20s" }
]"#;

/// For each condition, an argument with which it is true after [`SET_UP`], and one with which it is false.
const ROWS: &str = r#"{
  "acked": ["m1", ["m1", "waits"]],
  "failed": ["expires", "waits"],
  "read": [{ "value": "m1", "by": "consumer-1" }, { "value": "uncommitted", "by": "consumer-2" }],
  "call_result": [{ "by": "producer-2", "call": "init" }, { "by": "producer-2", "call": "commit" }],
  "transaction": [{ "id": "x", "is": "Ongoing" }, { "id": "x", "is": "Empty" }],
  "last_stable_offset": [{ "of": "open-0", "is": 0 }, { "of": "down-0", "is": 0 }],
  "open_transactions": [{ "of": "open-0", "count": 1 }, { "of": "down-0", "count": 0 }],
  "replica": [
    { "at": "broker-1", "of": "t-0", "follows": "broker-0", "log": ["m1"] },
    { "at": "broker-3", "of": "down-0", "leads": false }
  ],
  "leader": [{ "of": "t-0", "is": "broker-0" }, { "of": "down-0" }],
  "isr": [{ "of": "down-0", "is": [] }, { "of": "t-0", "is": [] }],
  "elr": [{ "of": "down-0", "is": ["broker-3"] }, { "of": "down-0", "is": [] }],
  "controller": [{}, { "epoch": 99 }],
  "quorum": [{ "leader": "controller" }, { "epoch": 99 }],
  "fenced": ["broker-3", "broker-0"],
  "state": [{ "of": "down-0", "leader": -1, "isr": [] }, { "of": "t-0", "leader": -1 }],
  "session_of": [{ "node": "broker-3", "is": "gone" }, { "node": "broker-3", "is": "there" }],
  "alive": ["broker-0", "broker-3"],
  "waited": [{ "of": "down-0", "at_least": "19s" }, { "of": "down-0", "at_most": "10s" }],
  "group": [{ "of": "reads", "state": "stable", "members": 1 }, { "of": "reads", "members": 0 }],
  "share": [
    { "group": "shares", "of": "t-0", "records": { "accepted": 1 } },
    { "group": "shares", "of": "t-0", "records": { "accepted": 0 } }
  ],
  "owns": [{ "by": "consumer-1", "is": "t-0" }, { "by": "consumer-1", "is": [] }],
  "committed": [{ "group": "reads", "of": "t-0", "is": 1 }, { "group": "reads", "of": "open-0" }],
  "results": [{ "group": "reads", "of": "k", "count": 1 }, { "group": "reads", "of": "m1", "count": 0 }],
  "metric": [
    { "at": "producer-3", "name": "record-error-total", "at_least": 1 },
    { "at": "producer-3", "name": "record-error-total", "at_most": 0 }
  ],
  "metric_percent": [
    { "at": "producer-1", "name": "compression-rate-avg", "at_least": 50 },
    { "at": "producer-1", "name": "compression-rate-avg", "at_most": 50 }
  ],
  "quiet": ["1ms", "1h"],
  "all": [[{ "acked": "m1" }, { "failed": "expires" }], [{ "acked": "m1" }, { "failed": "m1" }]],
  "any": [[{ "acked": "waits" }, { "acked": "m1" }], [{ "acked": "waits" }, { "failed": "waits" }]],
  "not": [{ "acked": "waits" }, { "acked": "m1" }],
  "in_era": [
    { "4.4": { "acked": "m1" }, "else": { "failed": "m1" } },
    { "4.4": { "failed": "m1" }, "else": { "acked": "m1" } }
  ],
  "segments": [{ "of": "t-0", "count": 1 }, { "of": "down-0", "at_most": 1 }],
  "offline_dir": [{ "at": "broker-2", "dir": "/b" }, { "at": "broker-2", "dir": "/a" }],
  "replica_dir": [{ "of": "first-0", "at": "broker-2", "is": "/a" }, { "of": "second-0", "at": "broker-2", "is": "/b" }],
  "latest": [{ "of": "t-0", "key": "k", "is": "m1" }, { "of": "t-0", "key": "k", "is": null }],
  "lag": [{ "group": "reads", "of": "t-0", "is": 0 }, { "group": "reads", "of": "open-0", "at_most": 9 }],
  "caught_up": ["reads", "stuck"]
}"#;

fn parsed(text: &str) -> Value {
    serde_json::from_str(text).expect("valid JSON")
}

/// Runs a scenario to its end, and returns the indexes of the steps that were not met or never fired.
fn unmet_steps(release: &str, cluster: &str, steps: &[Value]) -> BTreeSet<usize> {
    // Each step has its own line, so that a failure's place identifies the step.
    let lines: Vec<String> = steps.iter().map(Value::to_string).collect();
    let text = format!(
        "{{ \"format\": 3, \"title\": \"t\", \"cluster\": {}, \"verdicts\": {{ \"{release}\": \"holds\" }}, \"steps\": [\n{}] }}",
        parsed(cluster),
        lines.join(",\n")
    );
    // With an overridden setting, a run continues after an unmet step.
    let set = [("linger.ms".to_owned(), "5".to_owned())];
    let ready =
        read_text(Source::of("x.json", &text), None, &[], &set).unwrap_or_else(|problem| panic!("{problem}"));
    let result = run(&ready, first_era(&ready), 0, false).expect("every step can be executed");
    let index = |place: &str| {
        let line = place.split(':').nth(1).and_then(|line| line.parse::<usize>().ok());
        line.expect("a place has a line") - 2
    };
    result.missed.iter().chain(&result.not_reached).map(|unmet| index(&unmet.place)).collect()
}

fn steps_of(text: &str) -> Vec<Value> {
    parsed(text).as_array().expect("a list of steps").clone()
}

/// Returns the text of each step that was not met.
fn unmet(release: &str, cluster: &str, steps: &str) -> Vec<String> {
    let steps = steps_of(steps);
    unmet_steps(release, cluster, &steps).into_iter().map(|index| steps[index].to_string()).collect()
}

#[test]
fn every_condition_has_a_row() {
    let schema = schemars::schema_for!(simulator::language::grammar::condition::Condition).to_value();
    let forms = schema["oneOf"].as_array().expect("a form for each condition");
    let conditions: BTreeSet<&str> = forms.iter().filter_map(|form| form["required"][0].as_str()).collect();
    let rows = parsed(ROWS);
    let rows: BTreeSet<&str> = rows.as_object().expect("rows by name").keys().map(String::as_str).collect();
    assert_eq!(rows, conditions);
}

#[test]
fn every_condition_is_true_in_one_case_and_false_in_another() {
    let mut steps = steps_of(SET_UP);
    let mut false_steps = BTreeSet::new();
    for (name, arguments) in parsed(ROWS).as_object().expect("rows by name") {
        for (argument, is_true) in [(&arguments[0], true), (&arguments[1], false)] {
            if !is_true {
                false_steps.extend(steps.len()..steps.len() + 3);
            }
            steps.extend([
                json!({ "when": { name: argument, "do": [{ "say": "It holds." }] } }),
                json!({ "expect": { name: argument } }),
                json!({ "run_until": { name: argument, "within": "10ms" } }),
            ]);
        }
    }
    steps.push(json!({ "run_for": "1s" }));
    let unmet = unmet_steps("4.4", CLUSTER, &steps);
    let wrong: Vec<String> =
        unmet.symmetric_difference(&false_steps).map(|index| steps[*index].to_string()).collect();
    assert_eq!(wrong, [""; 0]);
}

const SMALL: &str = r#"{
  "brokers": 3, "settings": { "group.initial.rebalance.delay.ms": 0 },
  "topics": { "t": { "assignment": [[0], [1]] }, "idle": {}, "__consumer_offsets": { "assignment": [[2]] } },
  "clients": { "producer-1": {}, "consumer-1": { "group.id": "g", "auto.offset.reset": "earliest" } }
}"#;

#[test]
fn a_send_that_names_a_topic_waits_for_the_partition_that_its_producer_has_chosen() {
    // The keys `a` and `d` belong to the partitions 0 and 1.
    let steps = r#"[
      { "produce": { "to": "t", "key": "a", "value": "m1" } }, { "run_until": { "acked": "m1" } }, { "kill": "broker-0" },
      { "produce": { "to": "t", "key": "a", "value": "m2" } }, { "produce": { "to": "t", "key": "d", "value": "m3" } },
      { "run_for": "5s" },
      { "expect": [{ "waited": { "of": "t-0", "at_least": "4s" } }, { "waited": { "of": "t-1", "at_most": "1s" } }] }
    ]"#;
    assert_eq!(unmet("3.9", SMALL, steps), [""; 0]);
}

#[test]
fn a_send_without_metadata_waits_for_all_partitions_of_its_topic() {
    let steps = r#"[
      { "hold": { "api": "Metadata", "from": "producer-1" } }, { "produce": { "to": "t", "value": "m1" } }, { "run_for": "5s" },
      { "expect": [{ "waited": { "of": "t-0", "at_least": "4s" } }, { "waited": { "of": "t-1", "at_least": "4s" } }] }
    ]"#;
    assert_eq!(unmet("3.9", SMALL, steps), [""; 0]);
}

#[test]
fn a_condition_with_nothing_to_judge_is_false() {
    let steps = r#"[
      { "subscribe": { "by": "consumer-1", "to": "t" } }, { "produce": { "to": "t", "value": "m1" } },
      { "run_until": { "results": { "group": "g", "of": "m1", "count": 1 } } },
      { "expect": { "not": { "waited": { "of": "idle-0", "at_most": "1s" } } } },
      { "delete_topic": { "topic": "idle" } }, { "run_for": "1s" },
      { "expect": { "not": { "elr": { "of": "idle-0", "is": [] } } } },
      { "expect": { "not": { "replica": { "at": "broker-0", "of": "idle-0", "in_isr": false } } } },
      { "kill": "broker-2" }, { "run_for": "1s" },
      { "expect": { "not": { "group": { "of": "g", "members": 0 } } } },
      { "kill": "consumer-1" }, { "run_for": "1s" },
      { "expect": { "results": { "group": "g", "of": "m1", "count": 1 } } }
    ]"#;
    assert_eq!(unmet("4.4", SMALL, steps), [""; 0]);
}

#[test]
fn a_wait_sees_metadata_that_the_same_commit_replaces() {
    let cluster =
        r#"{ "controller": "kraft", "controllers": "combined", "brokers": 1, "topics": { "t": {} } }"#;
    let steps = r#"[
      { "when": { "state": { "of": "t-0", "leader": -1 }, "do": [{ "say": "It has no leader." }] } },
      { "pause": "broker-0" }, { "run_for": "20s" }, { "resume": "broker-0" },
      { "run_until": { "fenced": "broker-0", "within": "10s" } },
      { "expect": { "not": { "fenced": "broker-0" } } },
      { "run_until": { "fenced": "broker-0", "within": "1s" } }
    ]"#;
    assert_eq!(unmet_steps("3.9", cluster, &steps_of(steps)), BTreeSet::from([6]), "it is fenced only once");
}

#[test]
fn a_wait_sees_a_rebalance_whose_join_phase_ends_at_once() {
    let steps = r#"[
      { "subscribe": { "by": "consumer-1", "to": "t" } }, { "run_until": { "group": { "of": "g", "state": "stable" } } },
      { "run_for": "1s" }, { "close": "consumer-1" },
      { "run_until": { "group": { "of": "g", "state": "preparing-rebalance" }, "within": "5s" } },
      { "expect": { "group": { "of": "g", "state": "empty" } } },
      { "run_until": { "group": { "of": "g", "state": "preparing-rebalance" }, "within": "1s" } }
    ]"#;
    for release in ["2.8", "4.4"] {
        assert_eq!(unmet_steps(release, SMALL, &steps_of(steps)), BTreeSet::from([6]), "{release}");
    }
}

#[test]
fn a_wait_sees_a_state_that_the_next_step_ends() {
    let steps = r#"[
      { "when": { "not": { "alive": "broker-2" }, "do": [{ "say": "It was down." }] } },
      { "kill": "broker-2" }, { "restart": "broker-2" },
      { "kill": "broker-1" }, { "when": { "leader": { "of": "t-1" }, "do": [{ "kill": "broker-1" }] } }, { "restart": "broker-1" },
      { "run_until": { "leader": { "of": "t-1" } } },
      { "when": { "alive": "broker-0", "do": [{ "say": "It is back." }] } },
      { "kill": "broker-0" }, { "run_for": "1s" }
    ]"#;
    assert_eq!(
        unmet_steps("4.4", SMALL, &steps_of(steps)),
        BTreeSet::from([7]),
        "broker-0 does not come back"
    );
}
