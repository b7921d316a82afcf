//! Tests of an idempotent producer's sequence numbers and error handling. The brokers are mocks, and each test supplies
//! their responses.

use super::tests::{
    ProducerBench, acked, connected_with, failed, producer_among, respond, respond_from, send,
};
use crate::client::testing::Sent;
use crate::command::ClientError;
use crate::era::Era;
use crate::error::ErrorCode;
use crate::ids::{NodeId, Offset};
use crate::log::batch::RecordSet;
use crate::messages::init_producer_id::InitProducerIdResponse;
use crate::messages::{ApiKey, Request};

const IDEMPOTENT: (&str, &str) = ("enable.idempotence", "true");

/// Returns a producer with id 7 that has sent sequence number 0 to partition 0.
fn producer(release: &str) -> ProducerBench {
    connected_with(release, &[IDEMPOTENT], |bench| give_id(bench, 7))
}

fn give_id(bench: &mut ProducerBench, id: i64) {
    let asked = bench.take(ApiKey::InitProducerId);
    bench.answer(&asked, InitProducerIdResponse { producer: Ok((id, 0)) });
}

/// Producer id, epoch and sequence number of a request's only batch.
fn numbers(sent: &Sent) -> (i64, i16, i32) {
    let Request::Produce(request) = &sent.request else { panic!("{sent:?}") };
    let RecordSet::Batch(batch) = &request.partitions[0].1 else { panic!("{request:?}") };
    assert!(batch.is_valid());
    (batch.header.producer_id, batch.header.producer_epoch, batch.header.base_sequence)
}

/// Takes all pending Produce requests, and returns them with the producer id, epoch and sequence number of each.
fn take_all(bench: &mut ProducerBench) -> (Vec<Sent>, Vec<(i64, i16, i32)>) {
    let sent: Vec<Sent> = (0..bench.waiting(ApiKey::Produce)).map(|_| bench.take(ApiKey::Produce)).collect();
    let numbers = sent.iter().map(numbers).collect();
    (sent, numbers)
}

#[test]
fn nothing_is_sent_without_an_id() {
    // In this test, one broker leaves InitProducerId unanswered at first, while another answers the Metadata request.
    let mut bench = super::tests::producer("0.11.0", &[IDEMPOTENT]);
    send(&mut bench, 1, 0);
    bench.answer_metadata(&[1, 2], &[(Some(1), 0), (Some(1), 0), (Some(2), 0)]);
    assert_eq!(bench.waiting(ApiKey::Produce), 0);
    give_id(&mut bench, 7);
    assert_eq!(take_all(&mut bench).1, [(7, 0, 0)]);
}

#[test]
fn batches_are_numbered_by_partition() {
    let mut bench = producer("2.8");
    (1..=3).for_each(|number| send(&mut bench, number, 0));
    send(&mut bench, 4, 1);
    let (sent, numbers) = take_all(&mut bench);
    assert_eq!(numbers, [(7, 0, 1), (7, 0, 2), (7, 0, 3), (7, 0, 0)]);
    sent.iter().zip(1..).for_each(|(sent, offset)| respond(&mut bench, sent, &[Ok(offset)]));
    assert_eq!(acked(&mut bench).len(), 4);
}

#[test]
fn lost_batches_are_retried_one_by_one_with_their_sequence_numbers() {
    let mut bench = producer("2.8");
    (1..=3).for_each(|number| send(&mut bench, number, 0));
    assert_eq!(take_all(&mut bench).1.len(), 3);
    bench.break_connection(NodeId(1));
    send(&mut bench, 4, 0);
    bench.advance(200);
    if bench.waiting(ApiKey::Metadata) > 0 {
        bench.answer_metadata(&[1, 2], &[(Some(1), 0), (Some(1), 0), (Some(2), 0)]);
        bench.advance(200);
    }
    for number in [1, 2] {
        let (sent, numbers) = take_all(&mut bench);
        assert_eq!(numbers, [(7, 0, number)]);
        respond(&mut bench, &sent[0], &[Ok(i64::from(number))]);
    }
    let (sent, numbers) = take_all(&mut bench);
    assert_eq!(numbers, [(7, 0, 3), (7, 0, 4)], "the new one goes behind the last that comes again");
    sent.iter().zip(3..).for_each(|(sent, offset)| respond(&mut bench, sent, &[Ok(offset)]));
    assert_eq!(acked(&mut bench), [(1, Some(1)), (2, Some(2)), (3, Some(3)), (4, Some(4))]);
}

#[test]
fn a_sequence_gap_resets_the_producer_id_or_bumps_the_epoch() {
    let gap = ErrorCode::OUT_OF_ORDER_SEQUENCE_NUMBER;
    for release in ["0.11.0", "1.0", "2.4"] {
        let mut bench = producer(release);
        send(&mut bench, 1, 0);
        let (sent, _) = take_all(&mut bench);
        respond(&mut bench, &sent[0], &[Err(gap)]);
        assert_eq!(failed(&mut bench), [(1, ClientError::Kafka(gap), false)], "{release}");
        send(&mut bench, 2, 0);
        give_id(&mut bench, 8);
        assert_eq!(take_all(&mut bench).1, [(8, 0, 0)], "{release}");
    }
    let mut bench = producer("2.5");
    (1..=2).for_each(|number| send(&mut bench, number, 0));
    let (sent, _) = take_all(&mut bench);
    respond(&mut bench, &sent[0], &[Err(gap)]);
    respond(&mut bench, &sent[1], &[Err(gap)]);
    bench.advance(100);
    let (sent, numbers) = take_all(&mut bench);
    assert_eq!(numbers, [(7, 1, 0)]);
    respond(&mut bench, &sent[0], &[Ok(5)]);
    assert_eq!(take_all(&mut bench).1, [(7, 1, 1)]);
}

#[test]
fn an_unknown_producer_whose_records_were_deleted_restarts_at_sequence_0() {
    let unknown = ErrorCode::UNKNOWN_PRODUCER_ID;
    // Each test case has a Kafka release, the leader's log start offset, and the expected (producer id, epoch, sequence
    // number) of the retried batch. `None` means that the batch fails. The producer's last acknowledged record is at
    // offset 0, so a log start offset of 1 means that this record was deleted.
    for (release, start, expected) in [
        ("1.0", 1, Some((7, 0, 0))),
        ("1.0", 0, None),
        ("2.4", 1, Some((7, 0, 0))),
        ("2.5", 0, Some((7, 1, 0))),
        ("2.8", 1, Some((7, 1, 0))),
    ] {
        let mut bench = producer(release);
        send(&mut bench, 1, 0);
        let (sent, numbers) = take_all(&mut bench);
        assert_eq!(numbers, [(7, 0, 1)]);
        respond_from(&mut bench, &sent[0], &[Err(unknown)], Some(Offset(start)));
        bench.advance(100);
        assert_eq!(take_all(&mut bench).1, Vec::from_iter(expected), "{release}, log from {start}");
        let failures =
            if expected.is_none() { vec![(1, ClientError::Kafka(unknown), false)] } else { Vec::new() };
        assert_eq!(failed(&mut bench), failures, "{release}, log from {start}");
    }
}

#[test]
fn a_rejected_batch_leaves_no_sequence_gap() {
    let too_large = ErrorCode::MESSAGE_TOO_LARGE;
    // The broker rejects one batch, which would leave a gap in the sequence numbers. Up to Kafka 2.4, the producer
    // closes the gap by renumbering the later batches. From 2.5 on, it bumps its epoch and restarts at sequence 0.
    for (release, expected) in [("1.0", (7, 0, 1)), ("2.4", (7, 0, 1)), ("2.5", (7, 1, 0))] {
        let mut bench = producer(release);
        (1..=2).for_each(|number| send(&mut bench, number, 0));
        let (sent, _) = take_all(&mut bench);
        respond(&mut bench, &sent[0], &[Err(too_large)]);
        respond(&mut bench, &sent[1], &[Err(ErrorCode::OUT_OF_ORDER_SEQUENCE_NUMBER)]);
        bench.advance(100);
        assert_eq!(take_all(&mut bench).1, [expected], "{release}");
        assert_eq!(failed(&mut bench), [(1, ClientError::Kafka(too_large), false)], "{release}");
    }
}

#[test]
fn in_0_11_the_next_batch_reuses_the_sequence_number_of_a_failed_batch() {
    let mut bench = connected_with("0.11.0", &[IDEMPOTENT, ("retries", "1")], |bench| give_id(bench, 7));
    send(&mut bench, 1, 0);
    for _ in 0..2 {
        let (sent, numbers) = take_all(&mut bench);
        assert_eq!(numbers, [(7, 0, 1)]);
        respond(&mut bench, &sent[0], &[Err(ErrorCode::NOT_ENOUGH_REPLICAS_AFTER_APPEND)]);
        bench.advance(100);
    }
    assert_eq!(failed(&mut bench).len(), 1);
    send(&mut bench, 2, 0);
    assert_eq!(take_all(&mut bench).1, [(7, 0, 1)], "the leader will take it for the one that it has");
}

#[test]
fn sends_fail_if_the_broker_does_not_support_producer_ids() {
    let old = Era::parse("0.10.2").expect("a release");
    let mut bench = producer_among("2.8", old, &[IDEMPOTENT]);
    send(&mut bench, 1, 0);
    bench.answer_metadata(&[1], &[(Some(1), 0)]);
    assert_eq!(failed(&mut bench), [(1, ClientError::Kafka(ErrorCode::UNSUPPORTED_VERSION), false)]);
    assert_eq!(bench.waiting(ApiKey::Produce), 0);
}
