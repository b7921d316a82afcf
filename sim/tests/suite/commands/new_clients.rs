//! Tests that `trial new` recognizes and translates the settings of librdkafka.

use crate::commands::new_files::{cluster, new};
use serde_json::{Value, json};

const ASSIGNORS: &str =
    "org.apache.kafka.clients.consumer.RangeAssignor,org.apache.kafka.clients.consumer.RoundRobinAssignor";

/// Returns the cluster that `trial new` writes for a client's file.
fn cluster_with(client: &str, text: &str, options: &str) -> Value {
    let (folder, ran) = new(&[("c", text)], &format!("--{client}-properties c {options}"));
    ran.says(0, &["is still Java's"]);
    assert!(
        !format!("{}{}", folder.read("x.json").expect("the file exists"), ran.errors).contains("hunter2")
    );
    cluster(&folder)
}

#[track_caller]
fn assert_has(settings: &Value, expected: Value) {
    for (name, value) in expected.as_object().expect("an object") {
        assert_eq!(settings[name], *value, "{name} in {settings}");
    }
}

#[test]
fn a_producer_gets_the_values_and_the_defaults_of_librdkafka() {
    let text = "acks=1\nrequest.required.acks=-1\nqueue.buffering.max.ms=200\nqueue.buffering.max.kbytes=2048\n\
        partitioner=consistent_random\ncompression.codec=LZ4\nsasl.password=hunter2\ngroup.id=shared\n\
        socket.timeout.ms=60000";
    let expected = json!({
        "acks": "all", "linger.ms": 200, "buffer.memory": 2_097_152, "compression.type": "lz4",
        "enable.idempotence": false, "delivery.timeout.ms": 300_000, "max.in.flight.requests.per.connection": 1_000_000,
        "batch.size": 1_000_000, "max.request.size": 1_000_000, "connections.max.idle.ms": -1,
        "reconnect.backoff.ms": 100, "reconnect.backoff.max.ms": 10_000, "socket.connection.setup.timeout.ms": 30_000
    });
    assert_eq!(cluster_with("producer", text, "--era 4.4")["clients"]["producer-1"], expected);
}

#[test]
fn the_settings_of_a_producer_limit_each_other() {
    let text =
        "message.timeout.ms=5000\nenable.idempotence=1\nmessage.max.bytes=20000\nmetadata.max.age.ms=900000";
    let expected = json!({
        "delivery.timeout.ms": 5000, "linger.ms": 5, "request.timeout.ms": 4995, "enable.idempotence": true,
        "max.in.flight.requests.per.connection": null, "batch.size": 20_000, "metadata.max.age.ms": 300_000
    });
    assert_has(&cluster_with("producer", text, "--era 3.9")["clients"]["producer-1"], expected);
}

#[test]
fn a_consumer_is_recognized_by_a_value_and_polls_single_records() {
    let cluster = cluster_with("consumer", "auto.offset.reset=largest\ngroup.id=pay", "--era 3.9");
    let expected = json!({
        "auto.offset.reset": "latest", "group.id": "pay", "isolation.level": "read_committed", "max.poll.records": 1,
        "partition.assignment.strategy": ASSIGNORS, "allow.auto.create.topics": false, "request.timeout.ms": 60_000
    });
    assert_has(&cluster["consumers"], expected);
    assert_eq!(cluster["eras"], Value::Null);
    let text = "group.protocol=consumer\nfetch.wait.max.ms=100\nauto.commit.interval.ms=0";
    let expected = json!({
        "partition.assignment.strategy": null, "fetch.max.wait.ms": 100, "enable.auto.commit": false,
        "commits": "after-work"
    });
    assert_has(&cluster_with("consumer", text, "--era 4.4")["consumers"], expected);
}

#[test]
fn with_old_brokers_the_client_has_a_release_that_has_the_settings() {
    let cluster = cluster_with("producer", "message.timeout.ms=31000", "--era 2.0");
    assert_eq!(cluster["eras"], json!({ "producer-1": "3.9.2" }));
    assert_eq!(cluster["clients"]["producer-1"]["delivery.timeout.ms"], 31_000);
    let cluster = cluster_with("consumer", "auto.offset.reset=smallest", "--era 0.10.2 --consumers 1");
    assert_has(&cluster["consumers"], json!({ "auto.offset.reset": "earliest", "isolation.level": null }));
}

#[test]
fn an_option_decides_where_the_names_do_not() {
    let options = "--era 3.9 --producer-properties c";
    let (folder, ran) = new(&[("c", "linger.ms=7")], options);
    ran.says(0, &["give --producer-library librdkafka"]);
    assert_eq!(cluster(&folder)["clients"]["producer-1"], json!({ "linger.ms": 7 }));
    let chosen = cluster_with("producer", "linger.ms=7", "--era 3.9 --producer-library librdkafka");
    assert_has(&chosen["clients"]["producer-1"], json!({ "linger.ms": 7, "enable.idempotence": false }));
    let mixed = [("c", "max.block.ms=10000\nmessage.timeout.ms=31000")];
    new(&mixed, options)
        .1
        .says(2, &["c:2: this `message.timeout.ms` is librdkafka's", "`max.block.ms` at c:1"]);
    new(&mixed, &format!("{options} --producer-library librdkafka")).1.says(2, &["c:1: librdkafka has no"]);
    new(&mixed, &format!("{options} --producer-library java")).1.says(0, &["not copied: message.timeout.ms"]);
}

#[test]
fn a_setting_that_cannot_be_translated_is_refused_with_its_line() {
    for (line, parts) in [
        ("queue.buffering.max.messages=10", ["c:2: Trial cannot simulate", "`queue.buffering.max.kbytes`"]),
        ("enable.gapless.guarantee=true", ["c:2: Trial cannot simulate", "write `false`"]),
        ("request.required.acks=2", ["c:2: Trial cannot translate", "expected `all` or `-1` or `0` or `1`"]),
        ("message.timeout.ms=${LIMIT}", ["c:2: the value of `message.timeout.ms`", "placeholder"]),
        ("linger.ms=300000", ["c:2: librdkafka rejects", "less than `message.timeout.ms`"]),
        (
            "socket.timeout.ms=1000\nrequest.timeout.ms=2000",
            ["c:2: `socket.timeout.ms` differs", "the same value"],
        ),
        (
            "enable.idempotence=true\nmax.in.flight=6",
            ["c:3: Kafka 3.9.2 rejects the value of `max.in.flight`", "5"],
        ),
    ] {
        let (folder, ran) =
            new(&[("c", &format!("debug=broker\n{line}"))], "--era 3.9 --producer-properties c");
        ran.says(2, &parts);
        assert_eq!(folder.read("x.json"), None);
    }
}
