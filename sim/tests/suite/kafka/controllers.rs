//! Tests controller decisions that no scenario covers. Each case has a cluster and steps that assert the outcome.

use simulator::language::syntax::source::Source;
use simulator::runner::run;
use simulator::runner::validation::validate;
use trial::internal::parse::parse;

/// A test case for the controller. The fields are a description, the Kafka releases to test, the cluster's JSON without
/// its brokers, and the scenario steps as JSON.
type Situation = (&'static str, &'static [&'static str], &'static str, &'static str);

/// Controller test cases for a cluster with three brokers and a KRaft quorum.
const OF_A_QUORUM: &[Situation] = &[
    (
        "a leader that removed itself from the voters does not count itself, and resigns without the other voters",
        &["4.1"],
        r#""features": { "kraft.version": 1 }, "topics": { "orders": { "assignment": [[0, 1]] } }"#,
        r#"{ "run_for": "1s" }, { "expect": { "controller": { "is": "controller-103" } } }, { "kill": "controller-101" },
           { "remove_voter": { "controller": "controller-103", "refused": "REQUEST_TIMED_OUT" } }, { "run_for": "30s" },
           { "expect": { "not": { "controller": {} } } }"#,
    ),
    (
        "a reassignment causes no unclean election, even where that is allowed",
        &["3.9", "4.0"],
        r#""topics": { "orders": { "assignment": [[0]], "unclean.leader.election.enable": true } }"#,
        r#"{ "kill": "broker-0" }, { "run_until": { "fenced": "broker-0" } }, { "reassign": { "orders-0": [1] } },
           { "run_for": "5s" }, { "expect": { "state": { "of": "orders-0", "leader": -1 } } }"#,
    ),
    (
        "a reassignment whose only in-sync replica is a new one can be cancelled if unclean elections are allowed",
        &["3.9", "4.1"],
        r#""topics": { "orders": { "assignment": [[0, 1]], "unclean.leader.election.enable": true } }"#,
        r#"{ "kill": "broker-1" }, { "run_until": { "fenced": "broker-1" } }, { "reassign": { "orders-0": [1, 2] } },
           { "run_for": "5s" }, { "kill": "broker-0" }, { "run_until": { "fenced": "broker-0" } },
           { "cancel_reassignment": "orders-0" }, { "run_for": "2s" }, { "list_reassignments": [] }"#,
    ),
    (
        "a broker that is shutting down gets no new replica",
        &["3.9", "4.1"],
        r#""topics": { "orders": { "assignment": [[0, 1, 2]] } }"#,
        r#"{ "pause": "broker-2" }, { "run_for": "500ms" }, { "shutdown": "broker-0" }, { "run_for": "1s" },
           { "expect": { "alive": "broker-0" } }, { "create_topic": { "topic": "audit", "replication-factor": 3,
             "refused": "INVALID_REPLICATION_FACTOR" } }"#,
    ),
    (
        "a cleanly stopped broker leads again, even if eligible leader replicas were enabled meanwhile",
        &["4.1"],
        r#""features": { "metadata.version": "4.1", "eligible.leader.replicas.version": 0 },
           "topics": { "orders": { "assignment": [[0]] } }"#,
        r#"{ "shutdown": "broker-0" }, { "run_until": { "not": { "alive": "broker-0" } } },
           { "set_feature": { "feature": "eligible.leader.replicas.version", "level": 1 } }, { "run_for": "12s" },
           { "restart": "broker-0" }, { "run_until": { "leader": { "of": "orders-0", "is": "broker-0" } } }"#,
    ),
    (
        "a broker gets producer ids while its AlterPartition request has no response",
        &["3.3", "4.4"],
        r#""topics": { "orders": { "assignment": [[0, 1]] }, "audit": { "assignment": [[0]] } }"#,
        r#"{ "kill": "producer-1" }, { "kill": "broker-2" }, { "kill": "broker-1" }, { "run_for": "12s" },
           { "kill": "broker-0" }, { "restart": "broker-0" }, { "run_for": "20s" },
           { "hold": { "api": "AlterPartition", "from": "broker-0", "response": true } }, { "restart": "broker-1" },
           { "run_for": "3s" }, { "kill": "broker-1" }, { "restart": "producer-1" },
           { "produce": { "to": "audit-0", "value": "m1" } }, { "run_for": "3s" }, { "expect": { "acked": "m1" } }"#,
    ),
    (
        "the high watermark does not wait for an unfenced follower that has not fetched since its restart",
        &["3.6", "4.4"],
        r#""topics": { "orders": { "assignment": [[0, 1]] } }"#,
        r#"{ "kill": "broker-1" }, { "run_until": { "fenced": "broker-1" } },
           { "hold": { "api": "Fetch", "from": "broker-1", "to": "broker-0" } }, { "restart": "broker-1" },
           { "run_for": "3s" }, { "expect": { "not": { "fenced": "broker-1" } } },
           { "produce": { "to": "orders-0", "value": "m1", "acks": "all" } }, { "run_for": "1s" },
           { "expect": { "acked": "m1" } }"#,
    ),
    (
        "a reassignment to fewer replicas waits for a dead target replica",
        &["4.3"],
        r#""topics": { "orders": { "assignment": [[0, 1, 2]] } }"#,
        r#"{ "kill": "broker-1" }, { "run_until": { "fenced": "broker-1" } }, { "reassign": { "orders-0": [0, 1] } },
           { "run_for": "5s" }, { "list_reassignments": ["orders-0"] }"#,
    ),
];

const ONE_TOPIC: &str = r#""topics": { "orders": { "assignment": [[0]] } }"#;

/// Controller test cases for a cluster with a single broker and ZooKeeper.
const OF_ZOOKEEPER: &[Situation] = &[
    (
        "up to 1.0 a broker becomes controller before it registers, so it sees itself as dead and is elected again",
        &["0.10.2", "0.11.0", "1.0"],
        ONE_TOPIC,
        r#"{ "shutdown": "broker-0" }, { "run_for": "5s" }, { "restart": "broker-0" }, { "run_for": "5s" },
           { "shutdown": "broker-0" }, { "run_for": "5s" }, { "restart": "broker-0" }, { "run_for": "5s" },
           { "expect": { "state": { "of": "orders-0", "leader_epoch": 2 } } }"#,
    ),
    (
        "from 1.1 on a broker registers first, and keeps leading in the same leader epoch",
        &["1.1", "2.8"],
        ONE_TOPIC,
        r#"{ "shutdown": "broker-0" }, { "run_for": "5s" }, { "restart": "broker-0" }, { "run_for": "5s" },
           { "expect": { "state": { "of": "orders-0", "leader_epoch": 0 } } }"#,
    ),
];

#[test]
fn kraft_controllers_decide_as_in_kafka() {
    hold(r#""controller": "kraft", "brokers": 3"#, OF_A_QUORUM);
}

#[test]
fn zookeeper_controllers_decide_as_in_kafka() {
    hold(r#""controller": "zookeeper", "brokers": 1"#, OF_ZOOKEEPER);
}

#[test]
fn a_zookeeper_controller_reassigns_a_partition_of_an_older_broker() {
    let situation: Situation = (
        "a reassignment completes although its leader is too old for AlterPartition",
        &["2.8"],
        r#""eras": { "broker-0": "2.3" }, "controller_at": "broker-1", "topics": { "orders": { "assignment": [[0]] } }"#,
        r#"{ "reassign": { "orders-0": [2] } }, { "run_until": { "leader": { "of": "orders-0", "is": "broker-2" } } }"#,
    );
    hold(r#""controller": "zookeeper", "brokers": 3"#, &[situation]);
}

fn hold(nodes: &str, situations: &[Situation]) {
    for (what, eras, cluster, steps) in situations {
        let verdicts: Vec<String> = eras.iter().map(|era| format!(r#""{era}": "holds""#)).collect();
        let text = format!(
            r#"{{ "title": "a situation", "cluster": {{ {nodes},
                "settings": {{ "auto.leader.rebalance.enable": false }}, {cluster} }},
                "steps": [{steps}], "verdicts": {{ {} }} }}"#,
            verdicts.join(", ")
        );
        let ready = parse(Source::of("situation.json", &text)).and_then(|parsed| validate(parsed, None, &[]));
        let ready = ready.unwrap_or_else(|problem| panic!("{what}: {}", problem.render(false)));
        for era in &ready.eras {
            let result = run(&ready, era, 0, false).expect("the run starts");
            assert!(result.unmet.is_none(), "{what}, {era}: {:?}", result.unmet);
        }
    }
}

#[test]
fn a_leader_that_has_removed_itself_does_not_become_active_after_a_restart() {
    let cluster = serde_json::json!({ "controllers": 3, "features": { "kraft.version": 1 }, "brokers": 1 });
    let steps = serde_json::json!([
        { "hold": { "api": "EndQuorumEpoch" } }, { "remove_voter": "controller-102" }, { "run_for": "100ms" },
        { "kill": "controller-102" }, { "restart": "controller-102" }, { "release": "all" }, { "run_for": "10s" }
    ]);
    let story = crate::kafka::request_checks::holds(&["4.4"], &cluster, &steps);
    let (before, after) = story.split_once("is KILLED").unwrap();
    assert!(before.contains("controller-102  RESIGNS as leader"), "{story}");
    assert!(after.contains("is the active") && !after.contains("controller-102  is the active"), "{story}");
}
