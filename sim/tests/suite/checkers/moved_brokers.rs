//! Tests which clients the liveness properties report after their broker has returned at a new address.

use super::false_alarms::violations;
use serde_json::json;

/// Moves the only broker, whose old address is silent, and returns the violations after more than the cache and a
/// connection attempt can last. `clients` is what the broker advertises to them.
fn after_move(release: &str, clients: &str) -> Vec<String> {
    let patient = json!({ "acks": "all", "delivery.timeout.ms": 900_000, "max.block.ms": 900_000 });
    let file = json!({
        "title": "t",
        "cluster": {
            "brokers": 1,
            "settings": { "offsets.topic.num.partitions": 1, "offsets.topic.replication.factor": 1 },
            "advertise": { "clients": clients },
            "topics": { "t": {} },
            "clients": {
                "producer-1": patient,
                "producer-2": {},
                "consumer-1": { "group.id": "g", "subscribe": "t", "auto.offset.reset": "earliest" },
            },
        },
        "also_check": ["consumers-arrive", "members-join", "sends-are-answered", "writes-succeed"],
        "steps": [
            { "produce": { "by": "producer-1", "to": "t-0", "value": "m1" } },
            { "run_until": { "read": "m1" } },
            { "kill": "producer-2" },
            { "shutdown": "broker-0" },
            { "run_for": "10s" },
            { "restart": { "node": "broker-0", "address": "new" } },
            { "run_for": "5s" },
            { "restart": "producer-2" },
            { "produce": { "by": "producer-2", "to": "t-0", "value": "m2" } },
            { "produce": { "by": "producer-1", "to": "t-0", "value": "m3" } },
            { "run_for": "200s" },
        ],
        "verdicts": { release: "holds" },
    });
    violations(&file.to_string())
}

#[test]
fn a_client_that_never_resolves_a_name_again_is_reported() {
    let violated = after_move("2.1.0", "name");
    for property in ["consumers-arrive", "members-join", "writes-succeed"] {
        assert!(violated.iter().any(|name| name == property), "{property}: {violated:?}");
    }
}

#[test]
fn a_client_that_waits_for_its_cache_and_its_attempt_is_not_reported() {
    assert_eq!(after_move("2.1.1", "name"), [""; 0]);
}

#[test]
fn a_client_whose_advertised_addresses_have_all_changed_is_excused() {
    assert_eq!(after_move("3.7", "address"), [""; 0]);
}
