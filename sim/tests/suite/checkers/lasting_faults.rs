//! Tests that the liveness properties excuse what an operator has left broken at the end of a run.

use super::false_alarms::violations;
use serde_json::{Value, json};

/// Returns the violations of `property` after these steps and a long wait, in a cluster with one controller.
fn after(property: &str, producer: &Value, steps: Value) -> Vec<String> {
    let mut steps = steps.as_array().unwrap().clone();
    steps.push(json!({ "run_for": "90s" }));
    let file = json!({
        "title": "t",
        "cluster": {
            "brokers": 2, "controllers": 1, "topics": { "t": { "assignment": [[0, 1]] } },
            "clients": { "producer-1": producer },
        },
        "also_check": [property], "allow_no_effect": true, "steps": steps, "verdicts": { "4.4": "holds" },
    });
    violations(&file.to_string())
}

fn produce() -> Value {
    json!({ "produce": { "to": "t-0", "value": "m1" } })
}

#[test]
fn a_replica_may_stay_outside_the_isr_without_a_quorum_or_a_registration() {
    let isr_after = |steps| after("isr-refills", &json!({}), steps);
    let hold = json!({ "hold": { "api": "Fetch", "from": "broker-1", "to": "broker-0" } });
    let shrinks = json!({ "run_until": { "isr": { "of": "t-0", "is": ["broker-0"] } } });
    assert_eq!(isr_after(json!([hold, produce(), shrinks])), ["isr-refills"]);
    assert_eq!(
        isr_after(json!([hold, produce(), shrinks, { "kill": "controller" }, { "release": "all" }])),
        [""; 0]
    );
    assert_eq!(isr_after(json!([{ "unregister_broker": "broker-1" }])), [""; 0]);
}

#[test]
fn a_send_may_wait_for_a_producer_id_without_a_quorum() {
    let producer = json!({ "delivery.timeout.ms": 2_000, "request.timeout.ms": 500, "linger.ms": 0 });
    let hold = json!({ "hold": { "api": "InitProducerId" } });
    let sends_after = |last| {
        let steps = json!([{ "kill": "producer-1" }, hold, { "restart": "producer-1" }, produce(), last]);
        after("sends-are-answered", &producer, steps)
    };
    assert_eq!(sends_after(json!({ "kill": "broker-1" })), ["sends-are-answered"]);
    assert_eq!(sends_after(json!({ "kill": "controller" })), [""; 0]);
}

#[test]
fn a_transaction_may_wait_for_a_partition_that_refuses_its_marker() {
    let ends_after = |fault| {
        let steps = json!([
            { "init": "producer-1" }, { "begin": "producer-1" }, produce(), { "run_until": { "acked": "m1" } },
            fault, { "run_for": "1s" }, { "commit": "producer-1" },
        ]);
        after("operations-finish", &json!({ "transactional.id": "a" }), steps)
    };
    let limit = |bytes| json!({ "set": { "topic": "t", "settings": { "max.message.bytes": bytes } } });
    assert_eq!(ends_after(json!({ "hold": { "api": "WriteTxnMarkers" } })), ["operations-finish"]);
    assert_eq!(ends_after(limit(77)), [""; 0]);
    assert_eq!(ends_after(limit(78)), [""; 0]);
}
