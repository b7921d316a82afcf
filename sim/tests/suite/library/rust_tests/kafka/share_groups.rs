//! Kafka's tests of share consumers.

use super::{seconds, send};
use std::cell::Cell;
use std::rc::Rc;
use std::time::Duration;
use trial::Cluster;
use trial::clients::{AcknowledgeType, ConsumerRecord, Producer, ProducerRecord, ShareConsumer};
use trial::library::ClusterCheck;

/// Returns one broker of Kafka 4.1, with the settings of Kafka's tests of share consumers.
fn for_shares() -> ClusterCheck {
    let test = trial::cluster().era("4.1").seeds(0..2).brokers(1).kraft(1).feature("share.version", 1);
    test.topic("t", 1, 1)
        .set("group.share.partition.max.record.locks", "10000")
        .set("group.share.record.lock.duration.ms", "15000")
        .set("offsets.topic.replication.factor", "1")
        .set("share.coordinator.state.topic.min.isr", "1")
        .set("share.coordinator.state.topic.replication.factor", "1")
}

/// Lets the group `g` start at the beginning of the log, and returns a producer.
fn prepare(cluster: &mut Cluster) -> Producer {
    let kafka = cluster.kafka();
    cluster.block_on(kafka.admin().set_group_config("g", "share.auto.offset.reset", "earliest")).unwrap();
    kafka.producer().create().unwrap()
}

fn poll(cluster: &mut Cluster, consumer: &ShareConsumer, timeout: u64) -> Vec<i64> {
    cluster.block_on(consumer.poll(seconds(timeout))).unwrap().iter().map(ConsumerRecord::offset).collect()
}

/// ShareConsumerTest.testExplicitAcknowledgementCommitAsync
#[test]
fn a_record_that_is_not_acknowledged_goes_to_another_member() {
    for_shares().check(|cluster| {
        let producer = prepare(cluster);
        for _ in 0..3 {
            producer.send(ProducerRecord::new("t", "value").key("key"));
        }
        cluster.block_on(producer.flush()).unwrap();
        let kafka = cluster.kafka();
        let first = kafka.share_consumer("g").set("share.acknowledgement.mode", "explicit").subscribe(["t"]);
        let second = kafka.share_consumer("g").subscribe(["t"]);
        let records = cluster.block_on(first.poll(seconds(30))).unwrap();
        assert_eq!(Vec::from_iter(records.iter().map(ConsumerRecord::offset)), [0, 1, 2]);
        for record in &records[..2] {
            cluster.block_on(first.acknowledge(record, AcknowledgeType::Accept)).unwrap();
        }
        let committed = first.commit_async();
        assert_eq!(poll(cluster, &second, 30), [2]);
        assert_eq!(cluster.block_on(committed), Ok(()));
    });
}

/// ShareConsumerTest.testImplicitAcknowledgeCommitSync
#[test]
fn commit_sync_accepts_the_polled_record() {
    for_shares().check(|cluster| {
        let producer = prepare(cluster);
        send(cluster, &producer, "t", "value");
        let consumer = cluster.kafka().share_consumer("g").subscribe(["t"]);
        assert_eq!(poll(cluster, &consumer, 30), [0]);
        assert_eq!(cluster.block_on(consumer.commit_sync()), Ok(()));
        assert_eq!(cluster.block_on(consumer.commit_sync()), Ok(()));
        assert!(poll(cluster, &consumer, 20).is_empty());
    });
}

/// ShareConsumerTest.testLsoMovementByRecordsDeletion
#[test]
fn a_share_group_skips_deleted_records() {
    for_shares().check(|cluster| {
        let producer = prepare(cluster);
        let kafka = cluster.kafka();
        for (sent, before, expected) in [(10, 5, &[5, 6, 7, 8, 9][..]), (5, 14, &[14]), (0, 15, &[])] {
            for _ in 0..sent {
                send(cluster, &producer, "t", "value");
            }
            cluster.block_on(kafka.admin().delete_records("t-0", before)).unwrap();
            let consumer = kafka.share_consumer("g").subscribe(["t"]);
            assert_eq!(poll(cluster, &consumer, 20), expected);
            cluster.block_on(consumer.commit_sync()).unwrap();
            cluster.block_on(consumer.close()).unwrap();
        }
    });
}

/// ShareConsumerTest.testMultipleConsumersInGroupFailureConcurrentConsumption, with a tenth of its records.
#[test]
fn four_members_get_what_a_closed_member_has_released() {
    for_shares().check(|cluster| {
        // In 4.1, a close lowers the delivery count (KAFKA-19972), which Kafka's test does not notice.
        cluster.expect_violations(&["share-delivery-count"]);
        prepare(cluster);
        for _ in 0..4 {
            cluster.feed(vec![ProducerRecord::new("t", "value").key("key"); 500], Duration::from_millis(1));
        }
        let failing = cluster.kafka().share_consumer("g").subscribe(["t"]);
        assert!(!poll(cluster, &failing, 30).is_empty());
        cluster.block_on(failing.close()).unwrap();
        let total = Rc::new(Cell::new(0));
        for number in 1..=4 {
            cluster.application(&format!("worker-{number}"), total.clone(), |kafka, total| async move {
                let consumer = kafka.share_consumer("g").subscribe(["t"]);
                loop {
                    let records = consumer.poll(seconds(2)).await?;
                    total.set(total.get() + records.len());
                    consumer.commit_sync().await?;
                }
            });
        }
        cluster.run_until(|_| total.get() >= 2_000);
        cluster.run_for(seconds(20));
        assert_eq!(total.get(), 2_000);
    });
}

/// ShareConsumerTest.testSubscriptionAndPollMultiple
#[test]
fn a_share_consumer_gets_three_records_one_by_one() {
    for_shares().check(|cluster| {
        let producer = prepare(cluster);
        let consumer = cluster.kafka().share_consumer("g").subscribe(["t"]);
        for offset in 0..3 {
            send(cluster, &producer, "t", "value");
            assert_eq!(poll(cluster, &consumer, 30), [offset]);
        }
    });
}
