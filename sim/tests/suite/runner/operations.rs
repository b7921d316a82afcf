//! Tests of operators' steps and of application options, for cases that no scenario of the course covers.

use crate::support::folder::{Folder, Ran};

/// Runs steps on three brokers in two racks, with a producer and a group member.
fn run(controller: &str, steps: &str) -> Ran {
    run_with(&format!(r#""controller": "{controller}""#), steps)
}

/// Runs steps as [`run`] does. `keys` are further keys of the cluster.
fn run_with(keys: &str, steps: &str) -> Ran {
    let text = format!(
        r#"{{ "title": "test", "verdicts": {{ "3.9": "holds" }}, "steps": [{steps}], "cluster": {{
  {keys}, "settings": {{ "offsets.topic.num.partitions": 1 }},
  "brokers": {{ "broker-0": {{ "broker.rack": "a" }}, "broker-1": {{ "broker.rack": "a" }}, "broker-2": {{ "broker.rack": "b" }} }},
  "topics": {{ "orders": {{ "assignment": [[0, 1, 2]] }} }},
  "clients": {{ "shop": {{ "acks": "all" }}, "billing": {{ "group.id": "g", "auto.offset.reset": "earliest" }} }} }} }}"#
    );
    Folder::with(&[("x.json", &text)]).trial("run x.json --zoom story")
}

#[test]
fn invalid_operations_are_refused_before_the_run() {
    for (controller, step, error) in [
        ("kraft", r#"{ "kill": "rack c" }"#, "no broker is in rack `c`"),
        ("kraft", r#"{ "add_broker": { "name": "broker-2" } }"#, "already has the id 2"),
        ("kraft", r#"{ "rolling_restart": { "of": "brokers", "release": "2.8" } }"#, "requires ZooKeeper"),
        (
            "kraft",
            r#"{ "rolling_restart": { "of": "brokers", "settings": { "broker.rack": "c" } } }"#,
            "cannot change",
        ),
        (
            "zookeeper",
            r#"{ "rolling_restart": { "of": "brokers", "release": "4.1" } }"#,
            "migration to KRaft",
        ),
        (
            "zookeeper",
            r#"{ "rolling_restart": { "of": "brokers", "release": "3.5" } }"#,
            "older than the cluster's",
        ),
        ("zookeeper", r#"{ "unregister_broker": "broker-0" }"#, "ends with its session"),
    ] {
        run(controller, &format!(r#"{step}, {{ "run_for": "1s" }}"#)).says(2, &[error]);
    }
}

#[test]
fn a_fault_on_a_rack_hits_its_brokers_only() {
    let down =
        r#"{ "not": { "alive": "broker-0" } }, { "not": { "alive": "broker-1" } }, { "alive": "broker-2" }"#;
    run("kraft", &format!(r#"{{ "kill": "rack a" }}, {{ "run_for": "1s" }}, {{ "expect": [{down}] }}"#))
        .says(0, &[]);
}

#[test]
fn a_downgrade_below_the_metadata_version_stops_the_rolling_restart() {
    let roll =
        |of| run("kraft", &format!(r#"{{ "rolling_restart": {{ "of": "{of}", "release": "3.7" }} }}"#));
    roll("brokers").says(1, &["cannot continue, because broker-0 has exited"]);
    roll("controllers").says(1, &["cannot continue, because controller-", "its release does NOT SUPPORT"]);
}

#[test]
fn an_upgrade_with_zookeeper_can_be_rolled_back() {
    let steps = r#"{ "workload": { "to": "orders", "every": "200ms", "for": "5m" } },
        { "rolling_restart": { "of": "brokers", "release": "3.9" } },
        { "rolling_restart": { "of": "brokers", "release": "3.5" } }, { "stop_workload": "shop" }, { "run_for": "2s" }"#;
    let ran = run_with(r#""eras": { "brokers": "3.5" }"#, steps);
    let story = &ran.says(0, &[]).out;
    assert_eq!(story.matches("with Kafka 3.5").count(), 3, "{story}");
}

#[test]
fn leaders_write_the_isr_to_zookeeper_until_the_protocol_version_is_raised() {
    let upgrade = r#"{ "rolling_restart": { "of": "brokers", "release": "2.8" } }"#;
    let restart = r#"{ "rolling_restart": { "of": "brokers" } }"#;
    let raise = r#"{ "rolling_restart": { "of": "brokers", "settings": { "inter.broker.protocol.version": "2.8" } } }"#;
    let old = r#""eras": { "brokers": "2.6", "clients": "2.6" }"#;
    let mixed = r#""eras": { "brokers": "2.8", "broker-2": "2.6", "clients": "2.6" }"#;
    for (keys, steps, asks_controller) in [
        (old, format!("{upgrade}, {restart}"), false),
        (old, format!("{upgrade}, {raise}"), true),
        (mixed, restart.to_owned(), false),
    ] {
        let ran = run_with(keys, &steps);
        let story = &ran.says(0, &[]).out;
        assert_eq!(story.contains("rule isr-writer: alter-partition"), asks_controller, "{story}");
    }
}

#[test]
fn combined_nodes_can_raise_the_metadata_version_after_an_upgrade() {
    let keys = r#""controller": "kraft", "controllers": "combined", "eras": { "brokers": "3.7" }"#;
    let steps = r#"{ "rolling_restart": { "of": "brokers", "release": "3.9" } },
        { "set_feature": { "feature": "metadata.version", "level": "3.9" } }, { "run_for": "1s" }"#;
    run_with(keys, steps).says(0, &[]);
}

#[test]
fn nobody_waits_for_the_send_of_a_killed_producer() {
    let steps = r#"{ "hold": { "api": "Produce" } }, { "produce": { "to": "orders-0", "value": "m1" } },
        { "run_for": "100ms" }, { "kill": "shop" }, { "run_for": "200s" }"#;
    assert!(!run("kraft", steps).says(0, &["UNANSWERED"]).out.contains("longest wait"));
}

#[test]
fn a_broker_keeps_its_wrong_cluster_id_when_its_settings_change() {
    let steps = r#"{ "add_broker": { "name": "broker-3", "wrong_cluster_id": true } }, { "run_for": "1s" },
        { "kill": "broker-3" },
        { "restart_with": { "node": "broker-3", "settings": { "initial.broker.registration.timeout.ms": 2000 } } },
        { "run_until": { "not": { "alive": "broker-3" }, "within": "3s" } }"#;
    run("kraft", steps).says(0, &["could not register"]);
}

#[test]
fn an_unregistered_broker_stays_an_eligible_leader_replica() {
    let text = r#"{ "title": "test", "verdicts": { "4.4": "holds" },
  "cluster": { "brokers": 3, "topics": { "orders": { "assignment": [[0, 1]], "min.insync.replicas": 2 } } },
  "steps": [
    { "kill": "broker-1" }, { "run_until": { "fenced": "broker-1" } },
    { "kill": "broker-0" }, { "run_until": { "fenced": "broker-0" } },
    { "restart": "broker-0" }, { "run_for": "5s" }, { "unregister_broker": "broker-1" }, { "run_for": "5s" },
    { "expect": { "state": { "of": "orders-0", "leader": -1 } } },
    { "restart": "broker-1" }, { "run_until": { "not": { "state": { "of": "orders-0", "leader": -1 } } } }
  ] }"#;
    Folder::with(&[("x.json", text)]).trial("run x.json --zoom story").says(0, &[]);
}

#[test]
fn a_leader_neither_proposes_a_stopping_follower_for_the_isr_nor_waits_for_it() {
    let steps = r#"{ "workload": { "to": "orders", "every": "50ms", "for": "4s" } }, { "run_for": "1s" },
        { "create_topic": { "topic": "led-by-2", "assignment": [[2, 1]] } }, { "shutdown": "broker-2" },
        { "run_for": "4s" }, { "expect": { "not": { "waited": { "of": "orders-0", "at_least": "100ms" } } } }"#;
    let ran = run("kraft", steps);
    assert!(
        !ran.says(0, &["starts the controlled shutdown of broker-2"]).out.contains("INELIGIBLE_REPLICA"),
        "{}",
        ran.out
    );
}

#[test]
fn each_reaction_to_an_exception_has_its_own_result() {
    for (reaction, result) in [
        (r#""after_exception": "skip-record""#, "2 records processed, 1 skipped"),
        (r#""after_exception": "retry", "attempts": 3"#, "2 records processed, 1 skipped"),
        (r#""after_exception": "retry", "throws_times": 2"#, "3 records processed, 0 skipped"),
        (r#""after_exception": "poll-again""#, "1 record processed, 2 skipped"),
    ] {
        let steps = format!(
            r#"{{ "produce": {{ "to": "orders-0", "values": ["m1", "m2", "m3"] }} }}, {{ "run_for": "1s" }},
            {{ "application": {{ "by": "billing", "throws_on": "m2", {reaction} }} }},
            {{ "subscribe": {{ "by": "billing", "to": "orders" }} }}, {{ "run_for": "20s" }}"#
        );
        let ran = run("kraft", &steps);
        assert!(ran.out.contains(result) && !ran.out.contains("nonmonotonic"), "{}{}", ran.out, ran.errors);
    }
}

#[test]
fn a_search_runs_the_applications_of_the_file() {
    let search = "explore --profile elections --trials 3 --cluster";
    let folder = Folder::with(&[]);
    let ran = folder.trial(&format!("{search} transactions/exactly-once-after-crash"));
    assert!(ran.says(0, &["worst client figures"]).out.contains("rebalance"), "{}", ran.out);
    folder.trial(&format!("{search} transactions/commit-and-abort")).says(0, &["NOT RUN"]);
}

#[test]
fn the_leader_counts_leave_out_the_fifty_partitions_of_the_offsets_topic() {
    let file = r#"{ "title": "t", "verdicts": { "3.9": "holds" },
        "cluster": { "brokers": 3, "topics": { "orders": { "assignment": [[0, 1], [0, 2], [1, 2]] } },
            "clients": { "consumer-1": { "group.id": "g" } } },
        "steps": [{ "subscribe": { "by": "consumer-1", "to": "orders" } }, { "run_for": "1s" }] }"#;
    let ran = Folder::with(&[("x.json", file)]).trial("run x.json --zoom story");
    ran.says(0, &["leader count without internal topics", "2 1 0 consumer-1"]);
}
