//! Tests with the steps and the expected values of Kafka's own integration tests, which each comment names.
//!
//! They use only typed methods. Where one differs from its original, its comment says how.

mod consumers;
mod controller;
mod replication;
mod share_groups;
mod transactions;

use std::time::Duration;
use trial::Cluster;
use trial::clients::{Consumer, ConsumerRecord, Producer, ProducerRecord};
use trial::library::ClusterCheck;

fn seconds(count: u64) -> Duration {
    Duration::from_secs(count)
}

fn zookeeper() -> ClusterCheck {
    trial::cluster().era("3.9").seeds(0..2)
}

fn kraft() -> ClusterCheck {
    zookeeper().kraft(1)
}

fn both() -> [ClusterCheck; 2] {
    [zookeeper(), kraft()]
}

/// Sends one value to partition 0 of a topic, and waits until it is written.
#[track_caller]
fn send(cluster: &mut Cluster, producer: &Producer, topic: &str, value: &str) {
    cluster.block_on(producer.send(ProducerRecord::new(topic, value).partition(0))).unwrap();
}

/// Polls until a consumer has returned at least `count` records.
#[track_caller]
fn poll_for(cluster: &mut Cluster, consumer: &Consumer, count: usize) -> Vec<ConsumerRecord> {
    cluster.block_on(async {
        let mut records = Vec::new();
        while records.len() < count {
            records.extend(consumer.poll(seconds(1)).await.unwrap());
        }
        records
    })
}

fn texts(records: &[ConsumerRecord]) -> Vec<String> {
    records.iter().map(ConsumerRecord::text).collect()
}
