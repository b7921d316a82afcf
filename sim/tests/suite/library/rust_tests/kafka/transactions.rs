//! Kafka's tests of transactions.

use super::{both, poll_for, seconds, send, texts};
use trial::Cluster;
use trial::clients::{ErrorKind, Producer, ProducerRecord};
use trial::library::ClusterCheck;

/// Returns both kinds of cluster, with the topics and the settings of Kafka's tests of transactions.
fn for_transactions() -> [ClusterCheck; 2] {
    both().map(|test| {
        test.topic("a", 4, 3)
            .topic("b", 4, 3)
            .set("min.insync.replicas", "2")
            .set("offsets.topic.num.partitions", "1")
            .set("transaction.state.log.num.partitions", "3")
            .set("transaction.state.log.replication.factor", "2")
            .set("transaction.state.log.min.isr", "2")
            .set("auto.leader.rebalance.enable", "false")
            .set("group.initial.rebalance.delay.ms", "0")
    })
}

fn producer(cluster: &mut Cluster, transactional_id: &str, max_block_ms: u32) -> Producer {
    let builder = cluster.kafka().producer().set("transactional.id", transactional_id);
    builder.set("max.block.ms", max_block_ms).create().unwrap()
}

/// Returns a producer that has begun its first transaction.
fn in_transaction(cluster: &mut Cluster, transactional_id: &str) -> Producer {
    let producer = producer(cluster, transactional_id, 60_000);
    cluster.block_on(producer.init_transactions()).unwrap();
    cluster.block_on(producer.begin_transaction()).unwrap();
    producer
}

/// TransactionsTest.testDelayedFetchIncludesAbortedTransaction
#[test]
fn a_delayed_fetch_leaves_out_an_aborted_transaction() {
    for test in for_transactions() {
        test.check(|cluster| {
            let aborting = in_transaction(cluster, "first");
            let committing = in_transaction(cluster, "other");
            for (producer, value) in
                [(&committing, "1"), (&aborting, "1"), (&aborting, "2"), (&committing, "2")]
            {
                send(cluster, producer, "a", value);
            }
            cluster.block_on(aborting.abort_transaction()).unwrap();
            cluster.block_on(committing.commit_transaction()).unwrap();
            let builder = cluster.kafka().consumer("g").set("isolation.level", "read_committed");
            let builder = builder.set("auto.offset.reset", "earliest").set("fetch.min.bytes", 100_000);
            let consumer = builder.set("fetch.max.wait.ms", 100).create().unwrap();
            cluster.block_on(consumer.assign(["a-0"])).unwrap();
            let records = poll_for(cluster, &consumer, 2);
            assert_eq!(texts(&records), ["1", "2"]);
            assert_eq!([records[0].offset(), records[1].offset()], [0, 3]);
        });
    }
}

/// TransactionsTest.testFailureToFenceEpoch
#[test]
fn an_init_that_timed_out_does_not_raise_the_epoch() {
    for test in for_transactions() {
        test.check(|cluster| {
            let first = in_transaction(cluster, "transactional-producer");
            send(cluster, &first, "a", "4");
            cluster.block_on(first.commit_transaction()).unwrap();
            let admin = cluster.kafka().admin();
            let before = cluster.block_on(admin.describe_producers("a-0")).unwrap().remove(0);
            cluster.stop("broker-0");
            cluster.stop("broker-1");
            let second = producer(cluster, "transactional-producer", 1_000);
            assert_eq!(cluster.block_on(second.init_transactions()).unwrap_err().kind(), ErrorKind::Timeout);
            cluster.block_on(second.close()).unwrap();
            cluster.start("broker-0");
            cluster.start("broker-1");
            cluster.block_on(first.close()).unwrap();
            let third = in_transaction(cluster, "transactional-producer");
            send(cluster, &third, "a", "4");
            cluster.block_on(third.commit_transaction()).unwrap();
            let after = cluster.block_on(admin.describe_producers("a-0")).unwrap().remove(0);
            assert_eq!((after.id, after.epoch), (before.id, before.epoch + 1));
        });
    }
}

/// TransactionsTest.testInitTransactionsTimeout
#[test]
fn init_transactions_times_out_without_brokers() {
    for test in for_transactions() {
        test.check(|cluster| {
            let producer = producer(cluster, "x", 3_000);
            for broker in cluster.now().brokers() {
                cluster.stop(broker);
            }
            let since = cluster.now().time();
            assert_eq!(
                cluster.block_on(producer.init_transactions()).unwrap_err().kind(),
                ErrorKind::Timeout
            );
            assert_eq!((cluster.now().time() - since).as_secs(), 3);
        });
    }
}

/// TransactionsTest.testSendOffsetsWithGroupId
#[test]
fn a_copy_with_every_other_transaction_aborted_is_exact() {
    for test in for_transactions() {
        test.set("auto.offset.reset", "earliest").set("isolation.level", "read_committed").check(|cluster| {
            let kafka = cluster.kafka();
            let seeder = kafka.producer().create().unwrap();
            let mut values: Vec<String> = (0..500).map(|number| number.to_string()).collect();
            for value in &values {
                seeder.send(ProducerRecord::new("a", value).key(value));
            }
            cluster.block_on(seeder.flush()).unwrap();
            let builder = kafka.consumer("g").set("enable.auto.commit", false).set("max.poll.records", 125);
            let consumer = builder.subscribe(["a"]);
            let copier = producer(cluster, "x", 60_000);
            cluster.block_on(copier.init_transactions()).unwrap();
            let mut copied = 0;
            let mut commits = false;
            while copied < values.len() {
                let records = poll_for(cluster, &consumer, 1);
                commits = !commits;
                let round = cluster.block_on(async {
                    copier.begin_transaction().await?;
                    for record in &records {
                        copier.send(ProducerRecord::new("b", record.value()).key(record.value()));
                    }
                    let mut positions = Vec::new();
                    for partition in consumer.assignment() {
                        positions.push((partition.clone(), consumer.position(&partition).await?));
                    }
                    copier
                        .send_offsets_to_transaction(positions, &trial::clients::GroupMetadata::new("g"))
                        .await?;
                    if commits {
                        return copier.commit_transaction().await;
                    }
                    copier.abort_transaction().await?;
                    let committed = consumer.committed(consumer.assignment()).await?;
                    for partition in consumer.assignment() {
                        consumer.seek(&partition, committed.get(&partition).copied().unwrap_or(0)).await?;
                    }
                    Ok(())
                });
                round.unwrap();
                copied += if commits { records.len() } else { 0 };
            }
            let verifier = kafka.consumer("verifier").subscribe(["b"]);
            let mut copies = texts(&poll_for(cluster, &verifier, values.len()));
            assert!(cluster.block_on(verifier.poll(seconds(1))).unwrap().is_empty());
            copies.sort();
            values.sort();
            assert_eq!(copies, values);
        });
    }
}
