//! Tests that the metrics of brokers count what Kafka's count.

use crate::support::folder::Folder;
use serde_json::{Value, json};

/// Runs steps whose expectations must hold. `keys` are added to a cluster of four brokers, of which broker-0 leads
/// `t-0`.
#[track_caller]
fn run(release: &str, keys: &Value, steps: &Value) {
    let mut cluster = json!({
        "brokers": 4,
        "controller_at": "broker-2",
        "topics": { "t": { "assignment": [[0, 1, 2]] } },
        "clients": { "producer-1": { "acks": "all" } },
    });
    for (key, value) in keys.as_object().expect("an object") {
        cluster[key] = value.clone();
    }
    let verdicts = json!({ release: "holds" });
    let file = json!({ "format": 4, "title": "t", "cluster": cluster, "steps": steps, "verdicts": verdicts });
    let ran = Folder::with(&[("c.json", &file.to_string())]).trial("run c.json --metrics");
    assert_eq!(ran.code, 0, "{file}\n{}\n{}", ran.out, ran.errors);
}

fn is(node: &str, name: &str, value: u64) -> Value {
    json!({ "expect": { "metric": { "at": node, "name": name, "at_least": value, "at_most": value } } })
}

#[test]
fn a_replica_that_is_being_added_is_under_replicated_only_before_2_5() {
    for (release, count) in [("2.4", 1), ("2.5", 0), ("4.4", 0)] {
        let steps = json!([
            { "pause": "broker-3" },
            { "reassign": { "t-0": [0, 1, 3] } },
            { "run_for": "1s" },
            is("broker-0", "UnderReplicatedPartitions", count),
            { "shutdown": "broker-1" },
            { "run_for": "3s" },
            is("broker-0", "UnderReplicatedPartitions", 1),
        ]);
        run(release, &json!({}), &steps);
    }
}

#[test]
fn a_leader_counts_its_own_isr_changes_and_not_those_of_the_controller() {
    let isr = |members: Value| json!({ "run_until": { "isr": { "of": "t-0", "is": members } } });
    let steps = json!([
        { "shutdown": "broker-1" },
        { "run_for": "5s" },
        is("broker-0", "IsrShrinksPerSec.Count", 0),
        { "restart": "broker-1" },
        isr(json!(["broker-0", "broker-1", "broker-2"])),
        { "run_for": "1s" },
        is("broker-0", "IsrExpandsPerSec.Count", 1),
        { "cut": { "from": "broker-1", "to": "broker-0" } },
        { "produce": { "to": "t-0", "value": "m1" } },
        isr(json!(["broker-0", "broker-2"])),
        { "run_for": "1s" },
        is("broker-0", "IsrShrinksPerSec.Count", 1),
    ]);
    for release in ["2.3", "2.8", "4.4"] {
        run(release, &json!({ "settings": { "replica.lag.time.max.ms": 5000 } }), &steps);
    }
}

#[test]
fn a_retried_batch_counts_although_it_is_not_appended_again() {
    let steps = json!([
        { "drop": { "api": "Produce", "response": true, "count": 1 } },
        { "produce": { "to": "t-0", "value": "m1" } },
        { "run_until": { "acked": "m1" } },
        { "expect": { "replica": { "at": "broker-0", "of": "t-0", "log_end_offset": 1 } } },
        is("broker-0", "MessagesInPerSec.Count", 2),
    ]);
    run("4.4", &json!({}), &steps);
}

#[test]
fn the_bytes_for_followers_are_in_bytes_out_only_in_0_10_2() {
    for (release, bound) in [("0.10.2", "at_least"), ("0.11.0", "at_most")] {
        let steps = json!([
            { "produce": { "to": "t-0", "value": "m1" } },
            { "run_until": { "acked": "m1" } },
            { "expect": { "metric": { "at": "broker-0", "name": "BytesOutPerSec.Count", bound: 1 } } },
        ]);
        run(release, &json!({}), &steps);
    }
}

#[test]
fn a_combined_node_has_the_metrics_of_its_controller() {
    let steps = json!([
        { "run_for": "1s" },
        is("broker-2", "ActiveControllerCount", 1),
        is("broker-1", "ActiveControllerCount", 0),
        is("broker-2", "ActiveBrokerCount", 4),
        is("broker-2", "UnderReplicatedPartitions", 0),
    ]);
    run("4.4", &json!({ "controllers": "combined" }), &steps);
}

#[test]
fn the_number_of_groups_counts_only_classic_groups() {
    for (protocol, count) in [("classic", 1), ("consumer", 0)] {
        let keys = json!({
            "topics": { "t": { "assignment": [[0]] }, "__consumer_offsets": { "assignment": [[0, 1, 2]] } },
            "clients": { "consumer-1": { "group.id": "g", "subscribe": "t", "group.protocol": protocol } },
        });
        let steps = json!([
            { "run_until": { "owns": { "by": "consumer-1", "is": "t-0" } } },
            is("broker-0", "NumGroups", count),
            is("broker-0", "NumGroupsStable", count),
        ]);
        run("4.4", &keys, &steps);
    }
}
