//! Tests runs whose outcome depends on one of the following:
//!
//! - how a broker validates a request before a coordinator or controller handles the request,
//! - the controller's Kafka release,
//! - a producer epoch or sequence number that is close to its maximum.
//!
//! The rejections of each API are tested in `src/broker/cluster_tests/refusals.rs`.

use kafka::era::{Era, RELEASES};
use serde_json::{Value, json};
use simulator::language::syntax::source::Source;
use simulator::runner::run;
use simulator::runner::validation::validate;
use simulator::story::Zoom;
use std::collections::BTreeSet;
use trial::internal::parse::parse;
use trial::internal::run_report::story;

/// Runs the scenario steps in each Kafka release, and asserts that all steps are reached and no correctness property is
/// violated. Returns the printed timeline of the last run.
pub fn holds(releases: &[&str], cluster: &Value, steps: &Value) -> String {
    let verdicts: serde_json::Map<_, _> =
        releases.iter().map(|it| ((*it).to_owned(), json!("holds"))).collect();
    let file =
        json!({ "format": 3, "title": "a case", "cluster": cluster, "steps": steps, "verdicts": verdicts });
    let text = serde_json::to_string_pretty(&file).expect("JSON");
    let ready = parse(Source::of("case", &text)).and_then(|parsed| validate(parsed, None, &[]));
    let ready = ready.unwrap_or_else(|problem| panic!("{}", problem.render(false)));
    let mut told = String::new();
    for era in &ready.eras {
        let result = run(&ready, era, 0, true).unwrap_or_else(|aborted| panic!("{era}: {aborted}"));
        told = story(&ready, &result, Zoom::Story, false);
        assert_eq!(result.unmet.as_ref().map(ToString::to_string), None, "{era} {cluster}\n{told}");
        assert!(result.violations.is_empty(), "{era} {cluster}\n{told}");
    }
    told
}

/// Returns a scenario's cluster definition, in which broker 0 leads `orders-0`, broker 1 coordinates transactions, and
/// broker 2 coordinates groups.
fn cluster(controller: &str, settings: Value, clients: Value) -> Value {
    json!({
        "controller": controller,
        "brokers": 3,
        "settings": settings,
        "topics": {
            "orders": { "assignment": [[0]] },
            "__transaction_state": { "assignment": [[1, 2]], "min.insync.replicas": 1 },
            "__consumer_offsets": { "assignment": [[2]], "cleanup.policy": "compact" }
        },
        "clients": clients
    })
}

fn transactional() -> Value {
    json!({ "producer-1": { "transactional.id": "shop" }, "consumer-1": { "isolation.level": "read_committed" } })
}

/// Returns the scenario steps in which `producer-1` calls the producer method `verb` and the call succeeds.
fn call(verb: &str) -> Vec<Value> {
    vec![
        json!({ verb: "producer-1" }),
        json!({ "run_until": { "call_result": { "by": "producer-1", "call": verb } } }),
    ]
}

fn transaction(to: &str, value: &str) -> Vec<Value> {
    [
        call("begin"),
        vec![json!({ "produce": { "to": to, "value": value, "by": "producer-1" } })],
        call("commit"),
    ]
    .concat()
}

fn read(from: &str, values: &[&str]) -> Vec<Value> {
    vec![
        json!({ "consume": { "by": "consumer-1", "from": from, "start": "earliest" } }),
        json!({ "run_until": { "read": { "value": values, "by": "consumer-1" } } }),
    ]
}

#[test]
fn a_transaction_waits_until_its_coordinator_knows_the_partition() {
    let lag = json!([
        { "hold": { "api": "Fetch", "from": "broker-1", "to": "controller", "response": true } },
        { "run_for": "600ms" },
        { "create_topic": { "topic": "bills", "assignment": [[0]] } },
        { "when": { "leader": { "of": "bills-0" }, "after": "1500ms", "do": [{ "release": "all" }] } }
    ]);
    let lag = lag.as_array().expect("a list").clone();
    let steps = [call("init"), lag, transaction("bills-0", "m1"), read("bills-0", &["m1"])].concat();
    holds(&["3.9", "4.0", "4.3"], &cluster("kraft", json!({}), transactional()), &json!(steps));
}

#[test]
fn a_static_consumer_with_assigned_partitions_sends_offsets_to_a_transaction() {
    let mut clients = transactional();
    clients["consumer-1"] = json!({
        "group.id": "g", "group.instance.id": "pod", "enable.auto.commit": false, "assign": "orders-0", "from": "earliest"
    });
    let sent = |told: Value| {
        let send = vec![
            json!({ "run_until": { "read": "m1" } }),
            json!({ "send_offsets": { "by": "producer-1", "of": "consumer-1" } }),
            json!({ "run_until": { "call_result": told } }),
        ];
        json!([call("init"), transaction("orders-0", "m1"), call("begin"), send].concat())
    };
    let cluster = cluster("zookeeper", json!({}), clients);
    holds(
        &["2.8", "3.3", "3.9", "4.3"],
        &cluster,
        &sent(json!({ "by": "producer-1", "call": "send_offsets" })),
    );
    holds(&["3.1"], &cluster, &sent(json!({ "by": "producer-1", "error": "UnknownMemberIdException" })));
}

#[test]
fn a_new_coordinator_requests_producer_ids_when_an_epoch_is_exhausted() {
    let cluster = cluster("zookeeper", json!({ "trial.first.producer.epoch": 32765 }), transactional());
    let failover = vec![json!({ "shutdown": "broker-1" }), json!({ "run_for": "10s" })];
    let start = [call("init"), transaction("orders-0", "m1"), failover].concat();
    let end =
        [transaction("orders-0", "m2"), transaction("orders-0", "m3"), read("orders-0", &["m1", "m2", "m3"])]
            .concat();
    // With transaction.version 2, every commit bumps the producer epoch. The test starts near the maximum epoch, so the
    // second commit exhausts it and the producer needs a new producer id.
    let told = holds(&["4.0", "4.3"], &cluster, &json!([start.clone(), end.clone()].concat()));
    assert!(told.contains("1000"), "the new producer id must come from a new block\n{told}");
    // Without transaction.version 2, commits do not bump the producer epoch. Restart the producer twice to exhaust the
    // epoch, so that the producer needs a new id.
    let restart =
        [vec![json!({ "kill": "producer-1" }), json!({ "restart": "producer-1" })], call("init")].concat();
    let told = holds(&["2.8", "3.9"], &cluster, &json!([start, restart.clone(), restart, end].concat()));
    assert!(told.contains("1000"), "the new producer id must come from a new block\n{told}");
}

#[test]
fn sequence_numbers_wrap_and_a_new_leader_still_finds_the_duplicate() {
    let cluster = json!({
        "brokers": 3,
        "topics": { "orders": { "assignment": [[1, 2]] } },
        "clients": { "producer-1": { "enable.idempotence": true, "trial.first.sequence": i32::MAX - 1 }, "consumer-1": {} }
    });
    let steps = json!([
        { "produce": { "to": "orders-0", "value": "m1", "by": "producer-1" } },
        { "run_until": { "acked": "m1" } },
        { "hold": { "api": "Produce", "to": "broker-1", "response": true } },
        { "produce": { "to": "orders-0", "values": ["m2", "m3"], "by": "producer-1" } },
        { "run_for": "1s" },
        { "kill": "broker-1" },
        { "run_until": { "acked": "m3" } },
        { "produce": { "to": "orders-0", "value": "m4", "by": "producer-1" } },
        { "run_until": { "acked": "m4" } },
        { "expect": { "replica": { "at": "broker-2", "of": "orders-0", "log": ["m1@0", "m2@0", "m3@0", "m4@1"] } } }
    ]);
    holds(&["2.8", "4.3"], &cluster, &steps);
}

#[test]
fn with_zookeeper_partitions_are_added_with_the_checks_of_a_broker_from_3_0_on() {
    let cluster = json!({ "brokers": 3, "topics": { "orders": { "assignment": [[0]] }, "old": { "assignment": [[2]] } } });
    let add = |topic, count, lists: Value, refused| json!({ "add_partitions": { "topic": topic, "partitions": count, "assignment": lists, "refused": refused } });
    let steps = json!([
        add("orders", 3, json!([[1]]), "INVALID_REPLICA_ASSIGNMENT"),
        add("orders", 2, json!([[9]]), "INVALID_REPLICA_ASSIGNMENT"),
        { "hold": { "api": "Fetch", "from": "broker-1" } },
        { "reassign": { "orders-0": [1] } },
        { "kill": "broker-2" },
        { "delete_topic": { "topic": "old" } },
        { "run_for": "1s" },
        add("orders", 2, json!([[0, 1]]), "REASSIGNMENT_IN_PROGRESS"),
        add("old", 2, json!([[0]]), "INVALID_TOPIC_EXCEPTION")
    ]);
    holds(&["3.0", "3.9"], &cluster, &steps);
}

/// Returns one scenario step for each operator command, and whether the command needs ZooKeeper (`Some(true)`) or KRaft
/// (`Some(false)`).
fn operator_steps() -> Vec<(Value, Option<bool>)> {
    vec![
        (json!({ "create_topic": { "topic": "new", "partitions": 1, "replication-factor": 2 } }), None),
        (json!({ "add_partitions": { "topic": "new", "partitions": 2 } }), None),
        (json!({ "set": { "topic": "orders", "settings": { "segment.ms": 60000 } } }), None),
        (json!({ "delete_records": { "of": "orders-0", "before": -1 } }), None),
        (json!({ "list_transactions": {} }), None),
        (json!({ "describe_transaction": "shop" }), None),
        (json!({ "describe_producers": "orders-0" }), None),
        (json!({ "abort_transaction": "orders-0" }), None),
        (json!({ "reassign": { "orders-0": [1, 2] } }), None),
        (json!({ "move_replica": { "of": "orders-0", "at": "broker-1", "to": "/kafka-logs" } }), Some(false)),
        (json!({ "throttle": { "rate": 1000, "reassign": { "orders-0": [0, 2] } } }), None),
        (json!({ "verify_reassignment": "orders-0" }), None),
        (json!({ "list_reassignments": [] }), None),
        (json!({ "cancel_reassignment": ["orders-0"] }), None),
        (json!({ "elect_preferred": ["orders-0"] }), None),
        (json!({ "elect_unclean": ["orders-0"] }), None),
        (json!({ "delete_topic": { "topic": "new" } }), None),
        (json!({ "set_quota": { "settings": { "producer_byte_rate": 1000 } } }), None),
        (json!({ "grant_acl": { "user": "*", "operations": "Read", "topic": "orders" } }), None),
        (json!({ "revoke_acl": { "user": "*", "operations": "Read", "topic": "orders" } }), None),
        (json!({ "set_broker": { "settings": { "log.roll.ms": 60000 } } }), Some(false)),
        (json!({ "set_feature": { "feature": "transaction.version", "level": 2 } }), Some(false)),
        (
            json!({ "set_group": { "group": "g", "settings": { "share.auto.offset.reset": "earliest" } } }),
            Some(false),
        ),
        (json!({ "remove_voter": "controller-102" }), Some(false)),
        (json!({ "add_voter": "controller-102" }), Some(false)),
        (json!({ "unregister_broker": "broker-2" }), Some(false)),
        (json!({ "delete_znode": "/controller" }), Some(true)),
    ]
}

#[test]
fn every_operator_verb_has_a_step_for_older_controllers() {
    let table = include_str!("../../../simulator/src/language/grammar/step/mod.rs");
    let words =
        table.lines().filter(|line| line.ends_with(", Operator;")).filter_map(|line| line.rsplit('"').nth(1));
    // These steps send no request of their own to the controller.
    let words = words.filter(|word| {
        !["rolling_restart", "drain_broker", "move_leaders", "prepare_transaction", "service"].contains(word)
    });
    let steps = operator_steps();
    let covered = steps.iter().flat_map(|(step, _)| step.as_object().expect("a step").keys());
    assert_eq!(covered.map(String::as_str).collect::<BTreeSet<_>>(), words.collect::<BTreeSet<_>>());
}

#[test]
fn no_operator_verb_stops_a_broker_when_the_controller_is_older() {
    let lines: BTreeSet<String> = RELEASES.iter().map(|release| release.line()).collect();
    for line in &lines {
        let older = Era::parse(line).expect("a release line");
        for has_zookeeper in [true, false] {
            let mut cluster = json!({ "brokers": 3, "topics": { "orders": { "assignment": [[0, 1]] } } });
            let has_transactions = line != "0.10.2";
            if has_transactions {
                cluster["settings"] = json!({ "transaction.state.log.num.partitions": 1 });
                cluster["clients"] = json!({ "producer-1": { "transactional.id": "shop" } });
            }
            cluster["clients"]["consumer-1"] = json!({ "group.id": "g" });
            cluster["settings"]["authorizer.class.name"] = json!("kafka.security.authorizer.AclAuthorizer");
            if has_zookeeper && older.has_zookeeper() {
                // Normally only broker 0 runs the older Kafka release. If that release is 0.10.2, all brokers run it,
                // because the simulator cannot mix 0.10.2 brokers with later ones.
                let who = if has_transactions { "broker-0" } else { "brokers" };
                cluster["eras"] = json!({ who: line });
            } else if !has_zookeeper
                && kafka::metadata::version::MetadataVersion::supported_by(older.release).is_some()
            {
                cluster["eras"] = json!({ "controllers": line });
            } else {
                continue;
            }
            let steps =
                operator_steps().into_iter().filter(|(_, needs)| needs.is_none_or(|it| it == has_zookeeper));
            let mut steps: Vec<Value> = steps.map(|(step, _)| step).collect();
            steps.retain(|step| has_transactions || step.get("describe_transaction").is_none());
            steps.iter_mut().for_each(|step| step["allow_no_effect"] = json!(true));
            // Wait 300 ms after each step, so that the controller finishes one operation before the next starts.
            let mut steps: Vec<Value> =
                steps.into_iter().flat_map(|step| [step, json!({ "run_for": "300ms" })]).collect();
            let alive = ["broker-0", "broker-1", "broker-2"].map(|broker| json!({ "alive": broker }));
            steps.push(json!({ "expect": alive }));
            holds(&[if has_zookeeper { "3.9" } else { "4.4" }], &cluster, &json!(steps));
        }
    }
}

#[test]
fn a_request_that_an_older_controller_lacks_fails_with_unsupported_version() {
    let cluster = json!({ "controller": "kraft", "brokers": 2, "topics": { "orders": {} }, "eras": { "controllers": "3.7" } });
    let change = json!({ "controller": "controller-102", "refused": "UNSUPPORTED_VERSION" });
    holds(&["3.9", "4.3"], &cluster, &json!([{ "remove_voter": change }, { "add_voter": change }]));

    // Version 0 of ElectLeaders cannot ask for an unclean election.
    let cluster = json!({ "brokers": 2, "topics": { "orders": {} }, "eras": { "brokers": "2.3" } });
    let told =
        holds(&["2.8"], &cluster, &json!([{ "elect_unclean": ["orders-0"], "allow_no_effect": true }]));
    assert!(told.contains("does not support ElectLeaders"), "{told}");
}

#[test]
fn the_quorum_rejects_a_tiered_topic_because_the_brokers_have_no_tiered_storage() {
    let tiered = json!({ "topic": "t", "remote.storage.enable": true, "refused": "INVALID_CONFIG" });
    holds(&["4.3"], &json!({ "brokers": 1 }), &json!([{ "create_topic": tiered }]));
}

#[test]
fn a_leader_redirects_a_consumer_before_it_checks_the_offset() {
    let deletes_soon = json!({ "log.retention.check.interval.ms": 1000, "log.initial.task.delay.ms": 1000, "broker.rack": "west" });
    let cluster = json!({
        "controllers": 1,
        "brokers": { "broker-0": { "broker.rack": "east" }, "broker-1": deletes_soon },
        "settings": { "replica.selector.class": "org.apache.kafka.common.replica.RackAwareReplicaSelector" },
        "topics": { "orders": { "assignment": [[1, 0]], "retention.ms": 5000 } },
        "clients": { "consumer-1": { "client.rack": "east" } }
    });
    let steps = json!([
        { "produce": { "to": "orders-0", "value": "m1" } }, { "run_for": "2s" },
        { "cut": { "from": "broker-0", "to": "broker-1" } }, { "run_for": "8s" },
        { "consume": { "from": "orders-0", "start": 0, "by": "consumer-1" } },
        { "run_until": { "read": "m1", "within": "2s" } }
    ]);
    assert!(holds(&["4.4"], &cluster, &steps).contains("retention DELETES offset 0"));
}
