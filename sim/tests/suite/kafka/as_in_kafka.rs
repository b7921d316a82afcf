//! Tests of calls, settings and metrics that a scenario can use wherever Kafka has them.

use crate::support::folder::{Folder, Ran};
use serde_json::{Value, json};

fn run(release: &str, cluster: &Value, steps: &Value) -> Ran {
    let scenario = json!({ "format": 3, "title": "t", "cluster": cluster, "steps": steps, "verdicts": { release: "holds" } });
    Folder::with(&[("s.json", &scenario.to_string())]).trial("run s.json --summary")
}

/// Returns clusters whose consumer assigns its partition: one without a `group.id`, and one with it.
fn clusters_with_assign() -> [Value; 2] {
    let alone = json!({ "assign": "t-0", "from": "earliest" });
    let in_group = json!({ "assign": "t-0", "from": "earliest", "group.id": "g" });
    [alone, in_group].map(|consumer| {
        json!({ "brokers": 1, "settings": { "offsets.topic.num.partitions": 1 }, "topics": { "t": {} },
            "clients": { "consumer-1": consumer } })
    })
}

#[test]
fn a_consumer_with_assign_seeks() {
    let has_read = |count: u64| json!({ "metric": { "at": "consumer-1", "name": "records-consumed-total", "at_least": count, "at_most": count } });
    let steps = json!([
        { "produce": { "to": "t-0", "value": "m1" } }, { "run_for": "2s" }, { "expect": has_read(1) },
        { "seek": { "by": "consumer-1", "of": "t-0", "to": 0 } }, { "run_for": "2s" }, { "expect": has_read(2) },
    ]);
    for cluster in clusters_with_assign() {
        run("4.4", &cluster, &steps).says(0, &[]);
    }
}

#[test]
fn a_consumer_with_assign_reads_nothing_until_it_continues() {
    let partition = json!({ "by": "consumer-1", "of": "t-0" });
    let again = json!({ "consume": { "by": "consumer-1", "from": "t-0", "start": "earliest" } });
    let pairs = [
        (json!({ "pause_reading": partition }), json!({ "resume_reading": partition })),
        (json!({ "stop_polling": "consumer-1" }), json!({ "poll_again": "consumer-1" })),
        (json!({ "unsubscribe": "consumer-1" }), again.clone()),
        (json!({ "close": "consumer-1" }), again),
    ];
    for (stop, resume) in pairs {
        let steps = json!([
            { "run_for": "2s" }, stop, { "run_for": "10ms" }, { "produce": { "to": "t-0", "value": "m1" } },
            { "run_for": "40s" }, { "expect": { "not": { "read": "m1" } } }, resume, { "run_until": { "read": "m1" } },
        ]);
        for cluster in clusters_with_assign() {
            run("2.3", &cluster, &steps).says(0, &[]);
            run("4.4", &cluster, &steps).says(0, &[]);
        }
    }
}

#[test]
fn an_empty_group_id_is_refused_from_4_0_on() {
    let steps = json!([{ "run_for": "1s" }]);
    let cluster = |consumer: Value| json!({ "brokers": 1, "topics": { "t": {} }, "clients": { "consumer-1": consumer } });
    let classic = cluster(json!({ "group.id": "", "assign": "t-0" }));
    let newer = cluster(json!({ "group.id": " ", "group.protocol": "consumer", "subscribe": "t" }));
    run("3.9", &classic, &steps).says(0, &[]);
    run("4.0", &classic, &steps).says(2, &["group.id", "not empty"]);
    run("4.0", &newer, &steps).says(2, &["group.id", "not empty"]);
}

#[test]
fn a_brokers_own_default_for_new_topics_outranks_the_controllers() {
    let cluster = json!({ "brokers": 2, "settings": { "default.replication.factor": 2 },
        "controller_settings": { "num.partitions": 3, "default.replication.factor": 1 },
        "topics": { "t": { "assignment": [[0], [0], [0]] } } });
    let steps = |partitions: u64| {
        let count = json!({ "at": "controller", "name": "GlobalPartitionCount", "at_least": partitions, "at_most": partitions });
        json!([
            { "delete_topic": { "topic": "t" } }, { "run_for": "2s" }, { "produce": { "to": "t-0", "value": "m1" } },
            { "run_for": "3s" }, { "expect": [{ "isr": { "of": "t-0", "is": ["broker-0", "broker-1"] } }, { "metric": count }] },
        ])
    };
    run("4.2", &cluster, &steps(1)).says(0, &[]);
    run("4.3", &cluster, &steps(3)).says(0, &[]);
}

#[test]
fn controllers_count_unclean_elections() {
    let count = |count: u64| {
        let name = "UncleanLeaderElectionsPerSec.Count";
        json!({ "expect": { "metric": { "at": "controller", "name": name, "at_least": count, "at_most": count } } })
    };
    let steps = json!([
        { "shutdown": "broker-0" }, { "run_for": "5s" }, count(0), { "kill": "broker-1" }, { "restart": "broker-0" },
        { "run_until": { "leader": { "of": "t-0", "is": "broker-0" } } }, { "run_for": "1s" }, count(1),
    ]);
    let topics = json!({ "t": { "assignment": [[0, 1]], "unclean.leader.election.enable": true } });
    let with_zookeeper = json!({ "brokers": 3, "controller_at": "broker-2", "topics": topics });
    let with_kraft = json!({ "brokers": 3, "controller": "kraft", "topics": topics });
    run("0.10.2", &with_zookeeper, &steps).says(0, &[]);
    run("3.9", &with_zookeeper, &steps).says(0, &[]);
    run("3.9", &with_kraft, &steps).says(0, &[]);
    run("4.4", &with_kraft, &steps).says(0, &[]);
    run("3.8", &with_kraft, &steps).says(2, &["has no metric", "3.9 or later"]);
}

#[test]
fn a_classic_member_does_not_expect_that_its_group_is_gone() {
    let member = json!({ "group.id": "g", "subscribe": "t", "session.timeout.ms": 6000 });
    let cluster = json!({ "brokers": 1, "topics": { "t": {} }, "clients": { "consumer-1": member },
        "settings": { "offsets.topic.num.partitions": 1, "offsets.retention.check.interval.ms": 1000 } });
    // The heartbeats wait behind the held commit, so the member and then its empty group are removed.
    let steps = json!([
        { "hold": { "api": "OffsetCommit" } }, { "produce": { "to": "t-0", "value": "m1" } }, { "run_for": "20s" },
        { "release": "all" }, { "run_for": "1s" },
    ]);
    let ran = run("4.4", &cluster, &steps);
    assert!(ran.code == 0 && ran.out.contains("GROUP_ID_NOT_FOUND"), "{}{}", ran.out, ran.errors);
}
