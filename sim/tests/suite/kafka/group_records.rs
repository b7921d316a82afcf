//! Checks that the simulator serializes consumer group data as real Kafka does: the records of `__consumer_offsets`,
//! and the subscriptions and assignments of the consumer protocol.

use crate::kafka::vectors;
use bytes::Bytes;
use kafka::consumer::protocol;
use kafka::era::Era;
use kafka::group::records::{GroupMetadataValue, Key, OffsetAndMetadata};
use kafka::ids::{Topic, TopicPartition};
use kafka::log::batch::{BatchHeader, RecordBatch};
use serde_json::{Value, json};

fn hex(text: &str) -> Bytes {
    let digit = |at: usize| u8::from_str_radix(&text[at..at + 2], 16).expect("hex");
    (0..text.len()).step_by(2).map(digit).collect()
}

/// Returns the key and value of every record in a real coordinator's log, which has one classic group and one KIP-848
/// group.
fn recorded() -> Vec<(Bytes, Option<Bytes>)> {
    let path = "vectors/log-dir/__consumer_offsets/__consumer_offsets-0/00000000000000000000.log";
    let path = format!("{}/{path}", env!("CARGO_MANIFEST_DIR"));
    let mut rest = Bytes::from(std::fs::read(&path).unwrap_or_else(|error| panic!("{path}: {error}")));
    let mut found = Vec::new();
    while !rest.is_empty() {
        let header = BatchHeader::decode(&rest).expect("a header");
        let mut batch = rest.split_to(header.size() as usize);
        let batch = RecordBatch::new(header, batch.split_off(header.length()));
        assert!(batch.is_valid());
        for record in batch.records() {
            let record = record.expect("decodable");
            found.push((record.key.expect("every record has a key"), record.value));
        }
    }
    found
}

#[test]
fn a_real_coordinators_records_round_trip() {
    let (mut groups, mut offsets, mut unknown) = (Vec::new(), Vec::new(), 0);
    for (bytes, value) in recorded() {
        let key = Key::read(&bytes).expect("a key");
        match (&key, value) {
            (Key::Group { group }, Some(value)) => {
                let read = GroupMetadataValue::read(&value).expect("a group");
                assert_eq!(read.write_version(3), value, "encoding must give the original bytes");
                assert_eq!(read.write(&Era::parse("3.9.0").expect("a release")), value);
                let member = read.members.first().map(|member| (&*member.client, member.session_timeout));
                groups.push(json!([**group, read.generation, read.protocol.as_deref(), member]));
            }
            (Key::Offset { group, partition }, Some(value)) => {
                let read = OffsetAndMetadata::read(&value).expect("a committed offset");
                offsets.push(json!([
                    **group,
                    partition.to_string(),
                    read.offset.0,
                    read.leader_epoch.map(|e| e.0)
                ]));
                // The recorded value has version 4. Version 3 must keep the same fields, except for the topic id.
                let older = OffsetAndMetadata::read(&read.write_version(3)).expect("a committed offset");
                assert_eq!(older, OffsetAndMetadata { topic_id: None, ..read });
            }
            (Key::Unknown { .. }, _) => {
                unknown += 1;
                continue;
            }
            (_, None) => {}
        }
        assert_eq!(key.write(), bytes, "encoding must give the original bytes");
    }
    assert_eq!(
        json!(groups),
        json!([
            ["classic-group", 0, null, null],
            ["classic-group", 1, "range", ["m1", 45000]],
            ["classic-group", 2, null, null]
        ])
    );
    assert_eq!(
        json!(offsets),
        json!([["classic-group", "sparse-index-0", 90, 0], ["consumer-group", "sparse-index-0", 90, 0]])
    );
    assert!(unknown > 5, "too few KIP-848 records, which the simulator does not decode: {unknown}");
}

fn samples(api: &str) -> Vec<Value> {
    let text = vectors::read("consumer-protocol/embedded.jsonl");
    let all = text.lines().map(|line| serde_json::from_str::<Value>(line).expect("JSON"));
    let found: Vec<Value> = all.filter(|sample| sample["api"] == api).collect();
    assert_eq!(found.len(), 8, "two of each version");
    found
}

/// Returns a Kafka release that writes this version of the consumer protocol (0, 1 or 3).
fn era_of(version: i64) -> Option<Era> {
    let release = match version {
        0 => "2.3.1",
        1 => "3.3.2",
        3 => "3.9.0",
        _ => return None,
    };
    Some(Era::parse(release).expect("a release"))
}

fn partitions(value: &Value) -> Vec<TopicPartition> {
    let of = |topic: &Value| {
        let name = topic["topic"].as_str().expect("a topic").to_owned();
        let numbers = topic["partitions"].as_array().expect("partitions").clone();
        numbers.into_iter().map(move |number| TopicPartition {
            topic: Topic::new(&name),
            partition: number.as_i64().expect("a number") as i32,
        })
    };
    value.as_array().into_iter().flatten().flat_map(of).collect()
}

#[test]
fn subscriptions_are_encoded_as_in_kafka() {
    let newest = Era::parse("3.9.0").expect("a release");
    for sample in samples("ConsumerProtocolSubscription") {
        let (bytes, told) = (hex(sample["body"].as_str().expect("hex")), &sample["body_json"]);
        let read = protocol::read_subscription(&bytes, &newest).expect("a subscription");
        let topics: Vec<&str> = read.topics.iter().map(|topic| topic.name()).collect();
        assert_eq!(json!(topics), told["topics"]);
        assert_eq!(read.user_data.is_some(), told["userData"].is_string(), "{sample}");
        assert_eq!(read.owned, partitions(&told["ownedPartitions"]));
        // In the test vector, a negative `generationId` means that the member has no generation.
        let generation = told["generationId"].as_i64().filter(|generation| *generation >= 0);
        assert_eq!(read.generation.map(i64::from), generation);
        assert_eq!(read.rack.as_deref(), told["rackId"].as_str());
        // A group member sorts the topics and partitions of its subscription. Encoding the subscription again therefore
        // reproduces Kafka's bytes only for test vectors that are already sorted.
        let mut sorted = (read.topics.clone(), read.owned.clone());
        sorted.0.sort_unstable();
        sorted.1.sort_unstable();
        let is_sorted = sorted == (read.topics.clone(), read.owned.clone()) && sample["variant"] == "full";
        if let Some(era) = era_of(sample["version"].as_i64().expect("a version")).filter(|_| is_sorted) {
            assert_eq!(protocol::write_subscription(&read, &era), bytes, "{sample}");
        }
    }
}

#[test]
fn assignments_are_encoded_as_in_kafka() {
    for sample in samples("ConsumerProtocolAssignment") {
        let (bytes, told) = (hex(sample["body"].as_str().expect("hex")), &sample["body_json"]);
        let read = protocol::read_assignment(&bytes).expect("an assignment");
        assert_eq!(read, partitions(&told["assignedPartitions"]));
        // A serialized consumer assignment ends with the assignor's user data, which the simulator does not write.
        // Compare only the bytes before that field with real Kafka's.
        let version = sample["version"].as_i64().expect("a version") as i16;
        let written = protocol::write_assignment(&read, version, &Era::parse("3.9.0").expect("a release"));
        if !read.is_empty() {
            let head = written.len() - 4;
            assert_eq!(written[..head], bytes[..head], "{sample}");
        }
    }
}
