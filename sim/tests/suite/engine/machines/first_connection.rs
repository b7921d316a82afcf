//! Tests what counts towards `zookeeper.connection.timeout.ms` of a starting broker.

use super::faults::{assert_has, assert_lacks, story};
use super::played;
use serde_json::{Value, json};

const EXITS: &str = "it could not connect to ZooKeeper when it started";

fn short_timeout() -> Value {
    json!({ "controller": "zookeeper", "settings": { "zookeeper.connection.timeout.ms": 1000 } })
}

/// Returns steps that stop broker-1, and then `rest`.
fn after_a_stop(rest: &Value) -> Vec<Value> {
    let mut steps = vec![json!({ "shutdown": "broker-1" }), json!({ "run_for": "30s" })];
    steps.extend(rest.as_array().expect("a list of steps").iter().cloned());
    steps
}

#[test]
fn a_broker_that_is_cut_off_exits_after_the_timeout() {
    let steps = after_a_stop(&json!([
        { "cut": { "from": "broker-1", "to": "zookeeper" } },
        { "restart": "broker-1" },
        { "run_for": "950ms" },
        { "expect": { "alive": "broker-1" } },
        { "run_for": "100ms" },
        { "expect": { "not": { "alive": "broker-1" } } },
    ]));
    assert_has(&story(&[&short_timeout()], &json!(steps)), EXITS);
}

#[test]
fn neither_a_slow_load_nor_a_pause_counts() {
    let slow_logs = json!({ "machines": { "costs": { "segment": "10s" } } });
    let is_back =
        json!({ "run_until": { "session_of": { "node": "broker-1", "is": "there" }, "within": "30s" } });
    let loads = json!([{ "restart": "broker-1" }, is_back]);
    let pauses = json!([
        { "restart": "broker-1" }, { "pause": "broker-1" }, { "run_for": "20s" }, { "resume": "broker-1" }, is_back,
    ]);
    for (keys, steps) in [(slow_logs, loads), (json!({}), pauses)] {
        assert_lacks(&story(&[&short_timeout(), &keys], &json!(after_a_stop(&steps))), EXITS);
    }
}

#[test]
fn a_failed_lookup_ends_a_starting_broker_at_once_up_to_1_1() {
    let alive = json!({ "alive": "broker-1" });
    for (release, expected) in [("1.1", json!({ "not": alive })), ("2.0", alive)] {
        let steps = after_a_stop(&json!([
            { "dns_outage": { "for": "1m" } },
            { "restart": "broker-1" },
            { "run_for": "1s" },
            { "expect": expected },
            { "run_for": "6s" },
            { "expect": { "not": { "alive": "broker-1" } } },
        ]));
        assert_eq!(played(release, &json!({}), &steps).err(), None, "{release}");
    }
}
