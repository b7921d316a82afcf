//! Tests that members of the consumer protocol commit and fetch offsets by topic id from Kafka 4.2 on.

use crate::support::folder::Folder;
use serde_json::{Value, json};

/// Runs steps whose expectations must hold, in a cluster whose group coordinator is broker-1.
#[track_caller]
fn run(release: &str, protocol: &str, steps: &Value) {
    let member = json!({ "group.id": "g", "group.protocol": protocol, "auto.offset.reset": "earliest" });
    let cluster = json!({
        "brokers": 2,
        "settings": { "auto.create.topics.enable": false },
        "topics": {
            "t": { "assignment": [[0]] },
            "__consumer_offsets": { "assignment": [[1]], "min.insync.replicas": 1 },
        },
        "clients": { "producer-1": {}, "producer-2": {}, "consumer-1": member, "consumer-2": member },
    });
    let verdicts = json!({ release: "holds" });
    let scenario =
        json!({ "format": 4, "title": "t", "cluster": cluster, "steps": steps, "verdicts": verdicts });
    let ran = Folder::with(&[("s.json", &scenario.to_string())]).trial("run s.json --format json");
    let result: Value = serde_json::from_str(ran.out.lines().next().expect(&ran.errors)).expect("JSON");
    assert_eq!(result.get("unmet"), Some(&Value::Null), "{release} {protocol}");
}

fn expect(condition: Value, holds: bool) -> Value {
    json!({ "expect": if holds { condition } else { json!({ "not": condition }) } })
}

/// Each release and protocol, with whether its members send topic ids.
const MEMBERS: [(&str, &str, bool); 4] = [
    ("4.1", "consumer", false),
    ("4.2", "consumer", true),
    ("4.4", "consumer", true),
    ("4.4", "classic", false),
];

#[test]
fn a_late_commit_for_a_deleted_topic_is_refused_if_it_has_the_topic_id() {
    for (release, protocol, sends_ids) in MEMBERS {
        let steps = json!([
            { "subscribe": { "by": "consumer-1", "to": "t" } },
            { "produce": { "to": "t-0", "value": "old", "by": "producer-1" } },
            { "run_until": { "committed": { "group": "g", "of": "t-0", "is": 1 } } },
            { "hold": { "api": "OffsetCommit", "count": 1 } },
            { "run_for": "6s" },
            { "pause": "consumer-1" },
            { "delete_topic": { "topic": "t" } },
            { "create_topic": { "topic": "t", "assignment": [[0]] } },
            { "run_for": "1s" },
            { "release": "all" },
            { "run_for": "1s" },
            expect(json!({ "committed": { "group": "g", "of": "t-0", "is": 1 } }), !sends_ids),
        ]);
        run(release, protocol, &steps);
    }
}

#[test]
fn an_offset_that_has_outlived_its_topic_is_not_returned_for_the_new_topic_id() {
    for (release, protocol, sends_ids) in MEMBERS {
        let steps = json!([
            { "subscribe": { "by": "consumer-1", "to": "t" } },
            { "produce": { "to": "t-0", "value": "old", "by": "producer-1" } },
            { "run_until": { "committed": { "group": "g", "of": "t-0", "is": 1 } } },
            { "close": "consumer-1" },
            { "run_for": "1s" },
            // The coordinator misses the deletion, and writes no tombstone.
            { "shutdown": "broker-1" },
            { "run_for": "5s" },
            { "delete_topic": { "topic": "t" } },
            { "create_topic": { "topic": "t", "assignment": [[0]] } },
            { "produce": { "to": "t-0", "values": ["n1", "n2"], "by": "producer-2" } },
            { "restart": "broker-1" },
            { "run_for": "5s" },
            { "subscribe": { "by": "consumer-2", "to": "t" } },
            { "run_until": { "read": "n2" } },
            expect(json!({ "read": "n1" }), sends_ids),
        ]);
        run(release, protocol, &steps);
    }
}
