//! Tests that a simulated application feels the calls that block or throw, and what it does after a restart.

use crate::support::folder::Folder;
use serde_json::{Value, json};

const LOGIN: &str = "SASL_AUTHENTICATION_FAILED";
const DENIED: &str = "TOPIC_AUTHORIZATION_FAILED";

fn folder(release: &str, cluster: Value, steps: Value) -> Folder {
    let scenario = json!({
        "format": 4, "title": "A case", "cluster": cluster, "steps": steps, "verdicts": { release: "holds" },
    });
    Folder::with(&[("s.json", &scenario.to_string())])
}

/// Runs a scenario whose expectations must be met, and returns the statistics of its clients.
#[track_caller]
fn clients_of(release: &str, cluster: Value, steps: Value) -> Value {
    let ran = folder(release, cluster, steps).trial("run s.json --format json");
    assert_eq!(ran.code, 0, "{}{}", ran.out, ran.errors);
    let run: Value =
        serde_json::from_str(ran.out.lines().next().expect("there is a result")).expect("it is JSON");
    run["clients"].clone()
}

/// Returns a cluster with the topics `t` and `u`, and with `consumer-1` as `consumer` describes it.
fn cluster(consumer: Value) -> Value {
    json!({
        "brokers": 1,
        "settings": {
            "offsets.topic.num.partitions": 1,
            "group.initial.rebalance.delay.ms": 0,
            "auto.create.topics.enable": false,
        },
        "topics": { "t": { "partitions": 2 }, "u": {} },
        "clients": { "producer-1": {}, "consumer-1": consumer },
    })
}

/// Each kind of consumer: its entry in `clients`, and the step with which it begins to read `t`.
fn consumers() -> [(Value, Value); 4] {
    let subscribe = json!({ "subscribe": { "by": "consumer-1", "to": "t" } });
    let member =
        |protocol| json!({ "group.id": "g", "group.protocol": protocol, "auto.offset.reset": "earliest" });
    [
        (member("classic"), subscribe.clone()),
        (member("consumer"), subscribe),
        (
            json!({}),
            json!({ "consume": { "by": "consumer-1", "from": ["t-0", "t-1"], "start": "earliest" } }),
        ),
        (json!({ "group.id": "g" }), json!({ "share_subscribe": { "by": "consumer-1", "to": "t" } })),
    ]
}

fn after_exception(word: &str) -> Value {
    json!({ "application": { "by": "consumer-1", "after_exception": word } })
}

fn produce(to: &str, value: &str) -> Value {
    json!({ "produce": { "by": "producer-1", "to": to, "value": value } })
}

/// Returns how many records the consumer or the share consumer has received.
fn received(clients: &Value) -> u64 {
    let partitions = clients["share_groups"].as_array().into_iter().flatten();
    let shared = partitions.flat_map(|partition| partition["records"].as_array().unwrap());
    let accepted = shared.filter(|records| records["fate"] == "accepted").count();
    clients["different_records_read"].as_u64().unwrap() + accepted as u64
}

#[test]
fn each_blocked_send_of_a_workload_has_its_own_max_block_ms() {
    let mut cluster = cluster(json!({}));
    cluster["clients"] = json!({ "producer-1": { "max.block.ms": 4000 } });
    let steps = json!([
        { "kill": "broker-0" },
        { "workload": { "to": "t", "every": "1s", "count": 12 } },
        { "run_for": "9s" },
        { "restart": "broker-0" },
        { "run_for": "40s" },
    ]);
    let clients = clients_of("4.4", cluster, steps);
    let (failed, written) =
        (clients["records_failed"].as_u64().unwrap(), clients["records_written"].as_u64().unwrap());
    assert!((2..=5).contains(&failed) && failed + written == 12, "{clients}");
    assert!(clients["longest_wait_us"].as_u64() >= Some(7_000_000), "{clients}");
}

#[test]
fn a_transform_that_blocks_in_send_leaves_its_group() {
    let manual = json!({ "enable.auto.commit": false });
    let kinds = [
        (json!({}), json!({})),
        (json!({ "processing": "10ms" }), json!({})),
        (json!({ "group.protocol": "consumer" }), json!({})),
        (manual.clone(), json!({})),
        (manual, json!({ "transactional.id": "x" })),
    ];
    for (mut consumer, producer) in kinds {
        consumer["group.id"] = "g".into();
        consumer["auto.offset.reset"] = "earliest".into();
        consumer["max.poll.interval.ms"] = 10_000.into();
        let mut cluster = cluster(consumer);
        cluster["clients"]["producer-2"] = producer;
        let steps = json!([
            { "produce": { "by": "producer-1", "to": "t-0", "values": ["m1", "m2"] } },
            { "delete_topic": { "topic": "u" } },
            { "run_for": "1s" },
            { "transform": { "by": { "consumer-1": "producer-2" }, "from": "t", "to": "u" } },
            { "run_for": "8s" },
            { "expect": { "group": { "of": "g", "members": 1 } } },
            { "run_for": "12s" },
            { "expect": { "group": { "of": "g", "members": 0 } } },
            { "expect": { "not": { "committed": { "group": "g", "of": "t-0", "at_least": 1 } } } },
            { "create_topic": { "topic": "u" } },
            { "run_until": { "committed": { "group": "g", "of": "t-0", "is": 2 } } },
            { "run_for": "1s" },
        ]);
        assert_eq!(clients_of("4.4", cluster, steps)["records_unanswered"], 0);
    }
}

#[test]
fn a_refused_login_ends_or_restarts_the_application_or_is_caught() {
    for (mut consumer, reads) in consumers() {
        consumer["sasl.username"] = "shop".into();
        for (word, records) in [("close", 0), ("restart", 1), ("poll-again", 1)] {
            let steps = json!([
                { "invalidate_password": "shop" }, after_exception(word), reads, { "run_for": "4s" },
                { "restore_password": "shop" }, { "run_for": "15s" }, produce("t-0", "m1"), { "run_for": "2s" },
            ]);
            let clients = clients_of("4.4", cluster(consumer.clone()), steps);
            let exceptions = clients["polls_failed_by"][LOGIN].as_u64().unwrap_or(0);
            assert_eq!(
                (exceptions.min(2), received(&clients)),
                (1 + records, records),
                "{reads} {word}: {clients}"
            );
        }
    }
}

#[test]
fn a_refused_login_fails_the_calls_of_a_producer_that_wait_for_a_connection() {
    let mut cluster = cluster(json!({}));
    cluster["clients"] = json!({
        "producer-1": { "sasl.username": "shop" },
        "producer-2": { "sasl.username": "shop", "transactional.id": "x" },
    });
    let steps = json!([
        { "invalidate_password": "shop" }, produce("t-0", "m1"), { "init": "producer-2" }, { "run_for": "3s" },
    ]);
    let clients = clients_of("4.4", cluster, steps);
    assert_eq!(clients["records_failed_by"], json!({ LOGIN: 1 }));
    assert_eq!(clients["transaction_calls_failed_by"], json!({ format!("initTransactions: {LOGIN}"): 1 }));
}

#[test]
fn poll_throws_for_a_topic_that_the_consumer_may_not_describe() {
    for (mut consumer, reads) in consumers() {
        consumer["sasl.username"] = "shop".into();
        let mut cluster = cluster(consumer);
        cluster["settings"]["authorizer.class.name"] =
            "org.apache.kafka.metadata.authorizer.StandardAuthorizer".into();
        cluster["acls"] = json!([{ "user": "shop", "operations": "Read", "group": "g" }]);
        let clients = clients_of("4.4", cluster, json!([reads, { "run_for": "5s" }]));
        assert_eq!(clients["polls_failed_by"], json!({ DENIED: 1 }), "{reads}");
    }
}

fn flipped_bit() -> Value {
    let rot = json!({ "file": "t-0/00000000000000000000.log", "position": -2 });
    json!({ "disk": { "at": "broker-0", "fault": { "rot": rot } } })
}

#[test]
fn a_corrupt_batch_stops_all_partitions_until_a_seek() {
    for (consumer, reads) in consumers().into_iter().take(3) {
        let steps = json!([
            produce("t-0", "m1"), { "run_until": { "acked": "m1" } },
            produce("t-0", "m2"), { "run_until": { "acked": "m2" } },
            flipped_bit(), after_exception("poll-again"), reads, { "run_for": "5s" },
            produce("t-1", "m3"), { "run_for": "5s" },
            { "expect": { "read": "m1" } }, { "expect": { "not": { "read": "m3" } } },
            { "seek": { "by": "consumer-1", "of": "t-0", "to": 2 } }, { "run_until": { "read": "m3" } },
        ]);
        let ran = folder("4.4", cluster(consumer), steps).trial("run s.json");
        ran.says(ran.code, &["`poll` THROWS CORRUPT_MESSAGE, and its application polls again", "reads m3@0"]);
        assert!(ran.out.find("seeks to offset 2") < ran.out.find("reads m3@0"), "{}", ran.out);
    }
}

#[test]
fn poll_throws_for_a_position_that_is_out_of_range() {
    let consumer = json!({ "auto.offset.reset": "none" });
    for (word, reads_others) in [("close", false), ("poll-again", true)] {
        let read = |value, is_read| match is_read {
            true => json!({ "expect": { "read": value } }),
            false => json!({ "expect": { "not": { "read": value } } }),
        };
        let steps = json!([
            after_exception(word), produce("t-0", "m1"), { "run_until": { "acked": "m1" } },
            { "consume": { "by": "consumer-1", "from": ["t-0", "t-1"], "start": "earliest" } },
            { "run_until": { "read": "m1" } },
            { "seek": { "by": "consumer-1", "of": "t-0", "to": 2 } }, { "run_for": "3s" },
            produce("t-1", "m2"), { "run_for": "3s" }, read("m2", reads_others),
            // The log grows to the position, which is then valid without a seek.
            produce("t-0", "m3"), produce("t-0", "m4"), { "run_for": "4s" }, read("m4", reads_others),
        ]);
        let clients = clients_of("4.4", cluster(consumer.clone()), steps);
        let exceptions = clients["polls_failed_by"]["OffsetOutOfRangeException"].as_u64().unwrap();
        assert!(if reads_others { (3..=8).contains(&exceptions) } else { exceptions == 1 }, "{clients}");
    }
}

#[test]
fn a_partition_without_an_offset_stops_all_partitions_until_a_seek() {
    const NO_OFFSET: &str = "NoOffsetForPartitionException";
    let seek = |of| json!({ "seek": { "by": "consumer-1", "of": of, "to": 0 } });
    for (mut consumer, reads) in consumers().into_iter().take(2) {
        consumer["auto.offset.reset"] = "none".into();
        let run = |steps| folder("4.4", cluster(consumer.clone()), steps).trial("run s.json");
        run(json!([reads, { "run_for": "3s" }]))
            .says(0, &[NO_OFFSET, "an exception has ENDED the application of consumer-1"]);
        run(json!([after_exception("restart"), reads, { "run_for": "3s" }]))
            .says(0, &[NO_OFFSET, "so its process exits and is restarted"]);
        let ran = run(json!([
            after_exception("poll-again"), reads, { "run_for": "3s" },
            seek("t-0"), produce("t-0", "m1"), { "run_for": "3s" }, { "expect": { "not": { "read": "m1" } } },
            seek("t-1"), { "run_until": { "read": "m1" } },
        ]));
        ran.says(0, &[NO_OFFSET]);
    }
}

#[test]
fn a_seek_restarts_an_ended_application_only_if_that_assigns_its_partitions() {
    let run = |mut consumer: Value, reads: Value| {
        consumer["auto.offset.reset"] = "none".into();
        let steps = json!([
            produce("t-0", "m1"), reads, { "run_for": "3s" }, { "expect": { "not": { "read": "m1" } } },
            { "seek": { "by": "consumer-1", "of": "t-0", "to": 0 } }, { "run_until": { "read": "m1" } },
        ]);
        folder("4.4", cluster(consumer), steps).trial("run s.json --zoom story")
    };
    let assigns = json!({ "consume": { "by": "consumer-1", "from": "t-0" } });
    for consumer in [json!({}), json!({ "group.id": "g" })] {
        run(consumer, assigns.clone()).says(0, &["consumer-1 starts again, and seeks"]);
    }
    let subscribes = json!({ "subscribe": { "by": "consumer-1", "to": "t" } });
    run(json!({ "group.id": "g" }), subscribes).says(2, &["owns no partition", "poll-again"]);
}

#[test]
fn poll_throws_for_an_error_that_the_consumer_does_not_retry() {
    let cases = [
        ("FindCoordinator", "UNKNOWN_SERVER_ERROR", true),
        ("OffsetFetch", "UNKNOWN_SERVER_ERROR", true),
        ("OffsetFetch", "COORDINATOR_LOAD_IN_PROGRESS", false),
        ("Fetch", "UNSUPPORTED_VERSION", true),
        ("Fetch", "UNKNOWN_SERVER_ERROR", false),
    ];
    for (consumer, reads) in consumers().into_iter().take(2) {
        for (api, error, throws) in cases {
            let respond = json!({ "respond": { "api": api, "error": error, "count": 1 } });
            let steps = json!([respond, reads, produce("t-0", "m1"), { "run_for": "3s" }]);
            let clients = clients_of("4.4", cluster(consumer.clone()), steps);
            let expected = if throws { (json!({ error: 1 }), 0) } else { (json!({}), 1) };
            assert_eq!(
                (clients["polls_failed_by"].clone(), received(&clients)),
                expected,
                "{api} {consumer}"
            );
        }
    }
}

#[test]
fn a_share_consumer_throws_for_a_coordinator_lookup_that_it_does_not_retry() {
    let [.., (consumer, reads)] = consumers();
    let respond =
        json!({ "respond": { "api": "FindCoordinator", "error": "UNKNOWN_SERVER_ERROR", "count": 1 } });
    let clients = clients_of("4.4", cluster(consumer), json!([respond, reads, { "run_for": "3s" }]));
    assert_eq!(clients["polls_failed_by"], json!({ "UNKNOWN_SERVER_ERROR": 1 }));
}

#[test]
fn the_damage_names_an_application_that_an_exception_in_a_rebalance_has_ended() {
    for ((consumer, reads), api) in consumers().into_iter().zip(["JoinGroup", "ConsumerGroupHeartbeat"]) {
        let respond = json!({ "respond": { "api": api, "error": "GROUP_MAX_SIZE_REACHED", "count": 1 } });
        folder("4.4", cluster(consumer), json!([respond, reads, { "run_for": "3s" }]))
            .trial("run s.json")
            .says(0, &["an exception has ENDED the application of consumer-1"]);
    }
}

#[test]
fn a_share_consumer_rejects_a_corrupt_batch_and_throws() {
    let [.., (consumer, reads)] = consumers();
    let steps = json!([
        reads, { "run_for": "8s" }, { "pause": "consumer-1" }, { "run_for": "1s" },
        produce("t-0", "m1"), { "run_until": { "acked": "m1" } },
        flipped_bit(), { "resume": "consumer-1" }, { "run_for": "2s" },
    ]);
    let ran = folder("4.4", cluster(consumer), steps).trial("run s.json");
    ran.says(ran.code, &["`poll` THROWS CORRUPT_MESSAGE, which ends its application", "1 rejected"]);
}

#[test]
fn poll_throws_if_the_broker_is_too_old_to_be_kept_from_creating_topics() {
    for (broker, exceptions) in [("0.10.2", json!({ "UNSUPPORTED_VERSION": 1 })), ("0.11.0", json!({}))] {
        let cluster = json!({
            "brokers": 1, "topics": { "t": {} }, "eras": { "broker-0": broker },
            "clients": { "consumer-1": { "assign": "t-0", "allow.auto.create.topics": false } },
        });
        assert_eq!(clients_of("2.8", cluster, json!([{ "run_for": "1s" }]))["polls_failed_by"], exceptions);
    }
}

#[test]
fn the_coordinator_refuses_an_internal_topic_in_a_transaction() {
    let cluster = json!({
        "brokers": 1,
        "topics": { "__consumer_offsets": { "partitions": 1 } },
        "clients": { "producer-1": { "transactional.id": "x" } },
    });
    let steps = json!([
        { "init": "producer-1" }, { "run_for": "2s" }, { "begin": "producer-1" },
        produce("__consumer_offsets-0", "m1"), { "run_for": "1s" },
    ]);
    assert_eq!(clients_of("3.9", cluster, steps)["records_failed_by"], json!({ DENIED: 1 }));
}

#[test]
fn a_closed_consumer_reads_again_after_a_restart() {
    let declared = (json!({ "assign": "t-0", "from": "earliest" }), json!({ "run_for": "1ms" }));
    let [classic, of_new_protocol, _, shared] = consumers();
    for (consumer, reads) in [classic, of_new_protocol, shared, declared] {
        for between in [json!({ "kill": "consumer-1" }), json!({ "run_for": "1s" })] {
            let steps = json!([
                reads, { "run_for": "8s" }, { "close": "consumer-1" }, { "run_for": "1s" }, between,
                { "restart": "consumer-1" }, { "run_for": "8s" }, produce("t-0", "m1"), { "run_for": "2s" },
            ]);
            let clients = clients_of("4.4", cluster(consumer.clone()), steps);
            assert_eq!(received(&clients), 1, "{reads} {between}: {clients}");
        }
    }
}

#[test]
fn a_restart_during_close_is_told_to_wait() {
    let steps = json!([
        { "run_for": "2s" }, { "close": "consumer-1" }, { "restart": "consumer-1" }, { "run_for": "1s" },
    ]);
    folder("4.4", cluster(json!({ "group.id": "g", "subscribe": "t" })), steps)
        .trial("run s.json")
        .says(2, &["consumer-1 is still closing", "run_for"]);
}
