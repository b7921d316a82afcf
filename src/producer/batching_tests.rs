//! Tests of a producer's batching and partitioning. The brokers are mocks, and each test supplies their responses.

use super::tests::{
    ProducerBench, acked, connected, failed, partitions, producer, respond, send, send_records,
};
use crate::client::testing::Sent;
use crate::command::{NodeCommand, ProducerRecord, SendId};
use crate::ids::TopicPartition;
use crate::messages::{ApiKey, Request};
use bytes::Bytes;

/// Returns the number of records for each partition of a Produce request.
fn counts(sent: &Sent) -> Vec<(i32, u64)> {
    let Request::Produce(request) = &sent.request else { panic!("{sent:?}") };
    request.partitions.iter().map(|(partition, records)| (partition.partition, records.count())).collect()
}

/// Returns a test producer that knows the partition leaders. It has already sent one record, after waiting for
/// `linger.ms`.
fn lingering(settings: &[(&str, &str)]) -> ProducerBench {
    let mut bench = producer("2.8", settings);
    send(&mut bench, 0, 0);
    bench.answer_metadata(&[1, 2], &[(Some(1), 0), (Some(1), 0), (Some(2), 0)]);
    assert_eq!(bench.waiting(ApiKey::Produce), 0);
    bench.advance(1000);
    let sent = bench.take(ApiKey::Produce);
    respond(&mut bench, &sent, &[Ok(0)]);
    assert_eq!(acked(&mut bench).len(), 1);
    bench
}

#[test]
fn a_batch_waits_for_more_records_until_linger_ms() {
    let mut bench = lingering(&[("linger.ms", "10")]);
    send(&mut bench, 1, 0);
    bench.advance(6);
    send(&mut bench, 2, 0);
    // When partition 0's batch is ready, the producer also sends partition 1's batch before its `linger.ms` has passed,
    // because both have the same leader. Partition 2 has a different leader, so its batch keeps waiting.
    send(&mut bench, 3, 1);
    send(&mut bench, 4, 2);
    bench.advance(3);
    assert_eq!(bench.waiting(ApiKey::Produce), 0);
    bench.advance(1);
    let sent = bench.take(ApiKey::Produce);
    assert_eq!(counts(&sent), [(0, 2), (1, 1)]);
    respond(&mut bench, &sent, &[Ok(5), Ok(0)]);
    assert_eq!(acked(&mut bench), [(1, Some(5)), (2, Some(6)), (3, Some(0))]);
    assert_eq!(bench.waiting(ApiKey::Produce), 0);
    bench.advance(6);
    assert_eq!(counts(&bench.take(ApiKey::Produce)), [(2, 1)]);
}

#[test]
fn a_full_batch_does_not_wait() {
    let mut bench = lingering(&[("linger.ms", "1000"), ("batch.size", "200")]);
    let mut number = 1;
    while bench.waiting(ApiKey::Produce) == 0 {
        send(&mut bench, number, 0);
        number += 1;
    }
    let sent = bench.take(ApiKey::Produce);
    let [(0, records)] = counts(&sent)[..] else { panic!("{sent:?}") };
    assert!(records > 4 && records == number - 2, "the last one did not fit: {records} of {number}");
    respond(&mut bench, &sent, &[Ok(0)]);
    assert_eq!(acked(&mut bench).len() as u64, records);
}

#[test]
fn a_send_becomes_as_many_batches_as_it_needs() {
    for release in ["0.10.2", "2.8"] {
        let batches = |lengths: &[usize], size: &str| -> Vec<u64> {
            let mut bench = connected(release, &[("batch.size", size)]);
            send_records(&mut bench, 1, 0, lengths);
            let mut records = Vec::new();
            while bench.waiting(ApiKey::Produce) > 0 {
                records.extend(counts(&bench.take(ApiKey::Produce)).into_iter().map(|(_, count)| count));
            }
            records
        };
        assert_eq!(batches(&[10, 10, 10], "16384"), [3], "{release}");
        assert_eq!(batches(&[100, 100, 100], "300"), [2, 1], "{release}");
        assert_eq!(batches(&[5000, 10], "300"), [1, 1], "{release}: a larger record has a batch of its own");
        assert_eq!(batches(&[10, 10], "0"), [1, 1], "{release}");
    }
}

#[test]
fn batches_do_not_linger_while_a_send_waits_for_memory() {
    let settings = [("linger.ms", "1000"), ("buffer.memory", "32768"), ("max.block.ms", "5000")];
    let mut bench = lingering(&settings);
    send(&mut bench, 1, 0);
    send(&mut bench, 2, 1);
    assert_eq!(bench.waiting(ApiKey::Produce), 0);
    send(&mut bench, 3, 2);
    assert_eq!(counts(&bench.take(ApiKey::Produce)), [(0, 1), (1, 1)]);
}

/// Makes the test producer send a record with no explicit partition, so that the partitioner chooses one.
fn send_anywhere(bench: &mut ProducerBench, send: u64, key: Option<&'static str>) {
    let key = key.map(|key| Bytes::from_static(key.as_bytes()));
    let record = ProducerRecord { key, value: Some(Bytes::from_static(b"value")), headers: Vec::new() };
    let partition = TopicPartition::any_of("orders");
    bench.command(NodeCommand::Produce {
        send: SendId(send),
        partition,
        records: vec![record],
        timestamp: None,
    });
}

/// Sends six records, each in its own batch, and returns the partitions that they go to.
fn spread(release: &str, key: Option<&'static str>) -> Vec<i32> {
    let mut bench = connected(release, &[]);
    let mut all = Vec::new();
    for number in 1..=6 {
        send_anywhere(&mut bench, number, key);
        let sent = bench.take(ApiKey::Produce);
        all.extend(partitions(&sent));
        respond(&mut bench, &sent, &[Ok(0)]);
    }
    assert!(acked(&mut bench).len() == 6 && failed(&mut bench).is_empty());
    all
}

#[test]
fn a_partition_is_chosen_by_key_or_as_the_release_spreads_records() {
    for release in ["0.10.2", "2.4"] {
        assert_eq!(spread(release, Some("cart-3")), [2; 6], "murmur2 modulo 3");
    }
    let turns = spread("2.3", None);
    assert!(turns.windows(2).all(|pair| pair[1] == (pair[0] + 1) % 3), "{turns:?}");
    let sticky = spread("2.4", None);
    assert!(sticky.windows(2).all(|pair| pair[0] != pair[1]), "{sticky:?}");
}

#[test]
fn a_send_that_fails_before_partitioning_reports_no_partition() {
    let mut bench = producer("2.8", &[("max.block.ms", "1000")]);
    send_anywhere(&mut bench, 1, None);
    bench.advance(1000);
    let reported = bench.delivered.pop_front().expect("it gave up");
    let crate::command::Delivery::Failed { partition, may_have_been_appended, .. } = reported else {
        panic!("{reported:?}")
    };
    assert_eq!((partition.is_known(), partition.to_string()), (false, "orders".to_owned()));
    assert!(!may_have_been_appended);
}

#[test]
fn produce_each_builds_the_same_batches_as_separate_sends() {
    let record = |number: usize| ProducerRecord {
        key: (number % 50 > 40).then(|| Bytes::from(vec![(number / 3) as u8])),
        value: Some(Bytes::from(vec![7; 1 + number * 37 % 90])),
        headers: Vec::new(),
    };
    let to = TopicPartition::any_of("orders");
    for release in ["0.10.2", "2.3", "2.8", "3.9"] {
        for codec in ["none", "lz4"] {
            let batches = |commands: Vec<NodeCommand>| {
                let mut bench =
                    producer(release, &[("batch.size", "700"), ("compression.type", codec), ("acks", "1")]);
                send(&mut bench, 0, 0);
                // Respond with metadata in which no partition has a leader. The producer then cannot send any batch, so
                // all records of the following `send()` calls stay in its queues.
                bench.answer_metadata(&[1, 2], &[(None, 0); 3]);
                commands.into_iter().for_each(|command| bench.command(command));
                let all = bench.node.accumulator.all();
                all.map(|batch| (batch.partition, batch.part.send, batch.size())).collect::<Vec<_>>()
            };
            let alone = |number| NodeCommand::Produce {
                timestamp: None,
                send: SendId(number as u64),
                partition: to,
                records: vec![record(number)],
            };
            let at_once = NodeCommand::ProduceEach {
                timestamps: Vec::new(),
                first: SendId(1),
                topic: to.topic,
                records: (1..300).map(record).collect(),
            };
            let expected = batches((1..300).map(alone).collect());
            assert!(expected.len() > 10);
            assert_eq!(batches(vec![at_once]), expected, "{release} {codec}");
        }
    }
}
