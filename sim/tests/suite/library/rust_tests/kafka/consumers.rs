//! Kafka's tests of consumers.

use super::{both, kraft, poll_for, seconds, send, zookeeper};
use std::cell::RefCell;
use std::collections::BTreeMap;
use std::rc::Rc;
use std::time::Duration;
use trial::Cluster;
use trial::clients::{ApplicationResult, ErrorKind, Kafka, NewTopic, ProducerRecord};
use trial::library::ClusterCheck;

/// Adds the topic and the settings that Kafka's tests of consumers have.
fn for_consumers(test: ClusterCheck) -> ClusterCheck {
    test.topic("t", 2, 3)
        .set("offsets.topic.num.partitions", "1")
        .set("group.initial.rebalance.delay.ms", "10")
        .set("auto.offset.reset", "earliest")
        .set("enable.auto.commit", "false")
        .set("metadata.max.age.ms", "100")
}

/// PlaintextConsumerAssignTest.testAssignAndConsumeWithLeaderChangeValidatingPositions
#[test]
fn an_assigned_consumer_goes_on_after_its_leader_restarts() {
    for_consumers(zookeeper()).check(|cluster| {
        let kafka = cluster.kafka();
        let producer = kafka.producer().create().unwrap();
        let consumer = kafka.consumer("g").create().unwrap();
        cluster.block_on(consumer.assign(["t-0"])).unwrap();
        let send_and_verify = |cluster: &mut Cluster, offsets: std::ops::Range<u64>| {
            for offset in offsets.clone() {
                let record = ProducerRecord::new("t", format!("value {offset}")).key(format!("key {offset}"));
                producer.send(record.partition(0).timestamp(1_000 + offset));
            }
            cluster.block_on(producer.flush()).unwrap();
            let records = poll_for(cluster, &consumer, 10);
            assert_eq!(records.len(), 10);
            for (record, offset) in records.iter().zip(offsets) {
                assert_eq!((record.topic(), record.partition()), ("t", "t-0".to_owned()));
                assert_eq!((record.offset(), record.timestamp()), (offset as i64, 1_000 + offset as i64));
                assert_eq!(record.key(), Some(format!("key {offset}").as_bytes()));
                assert_eq!(record.text(), format!("value {offset}"));
            }
        };
        send_and_verify(cluster, 0..10);
        let leader = cluster.leader("t-0");
        cluster.stop(leader);
        cluster.start(leader);
        send_and_verify(cluster, 10..20);
    });
}

/// The topics that all members are to subscribe to, and the partitions that each member has.
#[derive(Default)]
struct Members {
    topics: Vec<&'static str>,
    assignments: BTreeMap<String, Vec<String>>,
}

async fn member(kafka: Kafka, members: Rc<RefCell<Members>>) -> ApplicationResult {
    let consumer = kafka.consumer("g").create()?;
    let mut subscribed = Vec::new();
    loop {
        if subscribed != members.borrow().topics {
            subscribed = members.borrow().topics.clone();
            consumer.subscribe(&subscribed).await?;
        }
        consumer.poll(Duration::from_millis(50)).await?;
        members.borrow_mut().assignments.insert(consumer.to_string(), consumer.assignment());
    }
}

/// PlaintextConsumerAssignorsTest.testMultiConsumerDefaultAssignor
#[test]
fn a_group_covers_its_topics_as_members_and_topics_change() {
    for test in both() {
        for_consumers(test).topic("u", 5, 3).check(|cluster| {
            let members = Rc::new(RefCell::new(Members { topics: vec!["t", "u"], ..Members::default() }));
            let wait_for = |cluster: &mut Cluster, count: usize, topics: &[(&str, u32)]| {
                let all =
                    topics.iter().flat_map(|(topic, size)| (0..*size).map(move |it| format!("{topic}-{it}")));
                let all: Vec<String> = all.collect();
                cluster.run_until(|_| {
                    let assignments = &members.borrow().assignments;
                    let mut owned: Vec<String> = assignments.values().flatten().cloned().collect();
                    owned.sort();
                    owned == all && assignments.values().filter(|own| !own.is_empty()).count() == count
                });
            };
            cluster.application("first", members.clone(), member);
            cluster.application("second", members.clone(), member);
            wait_for(cluster, 2, &[("t", 2), ("u", 5)]);
            cluster.application("third", members.clone(), member);
            cluster.application("fourth", members.clone(), member);
            wait_for(cluster, 4, &[("t", 2), ("u", 5)]);
            let admin = cluster.kafka().admin();
            cluster.block_on(admin.create_topic(NewTopic::new("v", 3, 3))).unwrap();
            members.borrow_mut().topics.push("v");
            wait_for(cluster, 4, &[("t", 2), ("u", 5), ("v", 3)]);
            members.borrow_mut().topics.pop();
            wait_for(cluster, 4, &[("t", 2), ("u", 5)]);
        });
    }
}

/// PlaintextConsumerFetchTest.testFetchInvalidOffset
#[test]
fn without_a_reset_policy_poll_throws() {
    for test in both() {
        for_consumers(test).check(|cluster| {
            let kafka = cluster.kafka();
            let consumer = kafka.consumer("g").set("auto.offset.reset", "none").create().unwrap();
            let producer = kafka.producer().create().unwrap();
            send(cluster, &producer, "t", "m0");
            send(cluster, &producer, "t", "m1");
            cluster.block_on(async {
                consumer.assign(["t-0"]).await.unwrap();
                assert_eq!(
                    consumer.poll(seconds(15)).await.unwrap_err().kind(),
                    ErrorKind::NoOffsetForPartition
                );
                consumer.seek("t-0", 3).await.unwrap();
                let error = consumer.poll(seconds(20)).await.unwrap_err();
                assert_eq!(error.kind(), ErrorKind::OffsetOutOfRange);
                assert!(error.to_string().contains("t-0 does not have the offset 3"), "{error}");
            });
        });
    }
}

/// PlaintextConsumerTest.testEmptyGroupIdNotSupported. Trial has the consumer protocol from 4.0 on.
#[test]
fn the_consumer_protocol_refuses_an_empty_group_id() {
    kraft().era("4.0").check(|cluster| {
        let refused = cluster.kafka().consumer("").set("group.protocol", "consumer").create().unwrap_err();
        assert_eq!(refused.kind(), ErrorKind::Config);
    });
}

/// ConsumerConfig ignores the settings that it does not know, which plugins such as deserializers read.
#[test]
fn a_client_ignores_foreign_settings_but_not_typos_or_what_trial_refuses() {
    kraft().era("4.4").check(|cluster| {
        let kafka = cluster.kafka();
        let create = |name: &str, value: &str| kafka.consumer("g").set(name, value).create().map(drop);
        create("schema.registry.url", "http://registry:8081").unwrap();
        for (name, value) in [("max.poll.record", "1"), ("check.crcs", "false")] {
            assert_eq!(create(name, value).unwrap_err().kind(), ErrorKind::Config, "{name}");
        }
    });
}
