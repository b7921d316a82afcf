//! Tests that each risk is found although the workload does not meet it, and that a sound cluster has none.

use super::Subject;
use crate::input::parse::read_text;
use serde_json::{Value, json};
use simulator::language::syntax::source::Source;

/// Returns the risks of a sound cluster without groups and transactions, after the values in `changes` have been set.
/// Each key of `changes` is a path in `cluster`, with slashes.
fn risks(release: &str, changes: &Value) -> Vec<String> {
    let mut cluster = json!({
        "brokers": 3,
        "settings": { "default.replication.factor": 3, "min.insync.replicas": 2 },
        "topics": { "orders": { "replication-factor": 3, "min.insync.replicas": 2 } },
        "clients": { "producer-1": { "acks": "all" }, "consumer-1": {} }
    });
    for (path, value) in changes.as_object().expect("the changes are an object") {
        *path.split('/').fold(&mut cluster, |object, key| &mut object[key]) = value.clone();
    }
    let file = json!({
        "title": "t", "cluster": cluster, "steps": [{ "run_for": "1s" }], "verdicts": { release: "holds" }
    });
    let ready = read_text(Source::of("x.json", &file.to_string()), None, &[], &[]);
    let subject = ready.and_then(|ready| Subject::of(&ready, None, &[], Default::default()));
    super::of(&subject.unwrap_or_else(|problem| panic!("{changes}: {problem}")))
}

/// Asserts that the cluster has one risk for each item of `expected`, and that this risk has both of its texts.
#[track_caller]
fn check(release: &str, changes: Value, expected: &[[&str; 2]]) {
    let found = risks(release, &changes);
    assert_eq!(found.len(), expected.len(), "{found:#?}");
    for (risk, parts) in found.iter().zip(expected) {
        assert!(parts.iter().all(|part| risk.contains(part)), "{parts:?} is missing in {found:#?}");
    }
}

fn racks(names: &[&str]) -> Value {
    let brokers =
        names.iter().enumerate().map(|(id, rack)| (format!("broker-{id}"), json!({ "broker.rack": rack })));
    Value::Object(brokers.collect())
}

#[test]
fn a_sound_cluster_has_no_risk() {
    for release in ["0.11.0", "2.8", "3.9", "4.4"] {
        check(release, json!({}), &[]);
        check(release, json!({ "brokers": racks(&["a", "b", "c", "a"]) }), &[]);
        check(release, json!({ "settings": {} }), &[]);
    }
}

#[test]
fn internal_topics_have_risks_before_they_exist() {
    let equal = ["at the replication factor", "transactions need: see transaction.state.log.min.isr"];
    check("3.2", json!({ "settings/transaction.state.log.min.isr": 3 }), &[equal]);
    check("3.2", json!({ "settings/transaction.state.log.replication.factor": 2 }), &[equal]);
    check(
        "3.2",
        json!({ "brokers": { "broker-0": {}, "broker-1": {}, "broker-2": { "transaction.state.log.min.isr": 3 } } }),
        &[equal],
    );
    check(
        "3.2",
        json!({ "settings/transaction.state.log.min.isr": 1 }),
        &[["alone in the ISR", "__transaction_state"]],
    );
    check(
        "4.4",
        json!({ "settings/share.coordinator.state.topic.min.isr": 3 }),
        &[["at the replication", "share groups"]],
    );
    let too_many = json!({ "settings/offsets.topic.replication.factor": 4 });
    check("3.9", too_many, &[["cannot create", "offsets.topic.replication.factor"]]);
}

#[test]
fn a_risk_depends_on_the_release() {
    let one_replica = json!({ "settings/offsets.topic.replication.factor": 1 });
    let offline = ["one replica is offline", "__consumer_offsets"];
    check("3.6", one_replica.clone(), &[["every write with acks=all fails", "__consumer_offsets"], offline]);
    check("3.7", one_replica, &[offline]);
    let too_many = json!({ "settings/offsets.topic.replication.factor": 4 });
    check("0.10.2", too_many, &[["unclean leader election can lose acknowledged records (", "orders"]]);
    let controllers_decide = json!({ "controller": "kraft", "controller_settings": {} });
    check("3.9", controllers_decide.clone(), &[]);
    check("4.1", controllers_decide, &[["alone in the ISR", "created with the defaults"]]);
}

#[test]
fn the_defaults_for_later_topics_have_risks() {
    for (factor, risk) in
        [(1, "one replica is offline"), (2, "at the replication factor"), (4, "cannot create")]
    {
        let changes = json!({ "settings/default.replication.factor": factor });
        check("3.9", changes, &[[risk, "(topics that are created with the defaults: see "]]);
    }
}

#[test]
fn two_racks_are_a_risk_for_topics_that_do_not_exist_yet() {
    let changes = json!({ "brokers": racks(&["a", "b", "a", "b"]), "topics/orders/replication-factor": 4 });
    check("2.8", changes, &[["The loss of one rack", "__transaction_state"]]);
}

#[test]
fn an_unclean_election_is_a_risk_where_it_is_allowed() {
    let of_topic = "topics/orders/unclean.leader.election.enable";
    let of_brokers = "settings/unclean.leader.election.enable";
    check("2.8", json!({ of_topic: "TRUE" }), &[["unclean", "records (orders)"]]);
    check(
        "2.8",
        json!({ of_brokers: true, of_topic: false }),
        &[["unclean", "records (topics that are created"]],
    );
    check("3.7", json!({ "controller": "kraft", of_topic: true }), &[["unclean", "after an upgrade"]]);
    let separate = json!({ "controller": "kraft", "controller_settings": {}, of_brokers: true });
    check("3.9", separate, &[["unclean", "if the controllers"]]);
}

#[test]
fn a_single_or_even_number_of_controllers_is_a_risk() {
    for (count, risk) in [(1, "one voter"), (2, "two voters"), (4, "even number of voters, 4")] {
        check("4.0", json!({ "controllers": count }), &[[risk, "no majority"]]);
    }
    check("4.0", json!({ "controllers": 5 }), &[]);
}

#[test]
fn settings_of_brokers_and_clients_have_risks() {
    let producer = |setting: &str| format!("clients/producer-1/{setting}");
    for (path, value, risk) in [
        ("settings/controlled.shutdown.enable".to_owned(), json!(false), "controlled.shutdown.enable=false"),
        ("settings/log.cleaner.enable".to_owned(), json!(false), "log.cleaner.enable=false"),
        (producer("retries"), json!(0), "retries=0"),
        (producer("transaction.timeout.ms"), json!(900_001), "initTransactions() fails"),
        ("clients/consumer-1/auto.offset.reset".to_owned(), json!("latest"), "skips the records"),
    ] {
        check("3.9", json!({ path: value }), &[[risk, "-1"]]);
    }
    let twice = ["write a record twice", "producer-1"];
    check("3.9", json!({ producer("enable.idempotence"): false }), &[twice, ["reorder", "producer-1"]]);
    let one_in_flight = json!({ producer("max.in.flight.requests.per.connection"): 1 });
    check("2.8", one_in_flight.clone(), &[twice]);
    check("3.9", one_in_flight, &[]);
    let slow = |each| json!({ "clients/consumer-1": { "group.id": "g", "subscribe": "orders", "processing": each } });
    check("3.9", slow("601ms"), &[["max.poll.interval.ms", "consumer-1"]]);
    check("3.9", slow("600ms"), &[]);
}
