//! Tests of a transactional producer. The coordinators are mocks, and each test supplies their responses.

use crate::client::testing::{Sent, broker, orders};
use crate::command::{ClientError, Delivery, NodeCommand, TransactionCall, TransactionCommand};
use crate::era::Era;
use crate::error::ErrorCode;
use crate::ids::{NodeId, Offset, ProducerIdAndEpoch};
use crate::log::batch::RecordSet;
use crate::log::records::TRANSACTIONAL;
use crate::messages::add_offsets_to_txn::AddOffsetsToTxnResponse;
use crate::messages::add_partitions_to_txn::AddPartitionsToTxnResponse;
use crate::messages::end_txn::EndTxnResponse;
use crate::messages::find_coordinator::FindCoordinatorResponse;
use crate::messages::init_producer_id::InitProducerIdResponse;
use crate::messages::offset_commit::OffsetCommitPartition;
use crate::messages::txn_offset_commit::{ConsumerGroupMetadata, TxnOffsetCommitResponse};
use crate::messages::{ApiKey, Request};
use crate::node::{Channel, ChannelEvent, Input};
use crate::producer::tests::{
    ProducerBench, acked, failed, producer, producer_among, respond, send, send_records,
};

const ID: (&str, &str) = ("transactional.id", "app");
/// Test settings for a transactional producer that sends batches at once. `linger.ms=0` is set explicitly, because the
/// default is 5 ms from Kafka 4.0 on.
const AT_ONCE: &[(&str, &str)] = &[ID, ("linger.ms", "0")];
const FENCED: ClientError = ClientError::Kafka(ErrorCode::PRODUCER_FENCED);
const STALE: ClientError = ClientError::Kafka(ErrorCode::INVALID_PRODUCER_EPOCH);

fn call(bench: &mut ProducerBench, command: TransactionCommand) {
    bench.command(NodeCommand::Transaction(command));
}

/// Returns the results of the transactional calls that have completed since this function was last called.
fn call_results(bench: &mut ProducerBench) -> Vec<(TransactionCall, Result<(), ClientError>)> {
    let call_results = bench.delivered.drain(..).map(|delivery| match delivery {
        Delivery::Transaction { call, result } => (call, result),
        other => panic!("no call: {other:?}"),
    });
    call_results.collect()
}

/// Responds to FindCoordinator with `node` as the coordinator, and advances time past the retry back-off.
fn find(bench: &mut ProducerBench, node: i32) {
    let sent = bench.take(ApiKey::FindCoordinator);
    bench.answer(&sent, FindCoordinatorResponse { coordinator: Ok(broker(node)) });
    bench.advance(100);
}

fn give(bench: &mut ProducerBench, producer: ProducerIdAndEpoch) {
    let sent = bench.take(ApiKey::InitProducerId);
    bench.answer(&sent, InitProducerIdResponse { producer: Ok(producer) });
}

/// Responds to AddPartitionsToTxn. Returns the partitions of the request.
fn add(bench: &mut ProducerBench, error: Option<ErrorCode>) -> Vec<i32> {
    let sent = bench.take(ApiKey::AddPartitionsToTxn);
    let Request::AddPartitionsToTxn(request) = &sent.request else { panic!("{sent:?}") };
    assert!(sent.version <= 3);
    let partitions: Vec<_> = request.partitions.iter().map(|partition| (*partition, error)).collect();
    let added = request.partitions.iter().map(|partition| partition.partition).collect();
    bench.answer(&sent, AddPartitionsToTxnResponse { partitions });
    added
}

/// Responds to EndTxn. Returns whether the request was a commit.
fn end(bench: &mut ProducerBench, result: Result<Option<ProducerIdAndEpoch>, ErrorCode>) -> bool {
    let sent = bench.take(ApiKey::EndTxn);
    let Request::EndTxn(request) = &sent.request else { panic!("{sent:?}") };
    let committed = request.committed;
    bench.answer(&sent, EndTxnResponse { result });
    committed
}

fn initialize(bench: &mut ProducerBench) {
    call(bench, TransactionCommand::Init);
    find(bench, 2);
    give(bench, (7, 0));
    assert_eq!(call_results(bench), [(TransactionCall::Init, Ok(()))]);
}

/// Returns a test producer with an open transaction. The producer has added partition 0 to the transaction, and has
/// sent one record to that partition.
fn in_transaction(release: &str) -> ProducerBench {
    in_transaction_with(release, AT_ONCE)
}

fn in_transaction_with(release: &str, settings: &[(&str, &str)]) -> ProducerBench {
    let mut bench = producer(release, settings);
    initialize(&mut bench);
    call(&mut bench, TransactionCommand::Begin);
    send(&mut bench, 1, 0);
    bench.answer_metadata(&[1, 2], &[(Some(1), 0), (Some(1), 0), (Some(2), 0)]);
    assert_eq!(bench.waiting(ApiKey::Produce), 0, "its coordinator must know of it first");
    assert_eq!(add(&mut bench, None), [0]);
    assert_eq!(call_results(&mut bench), [(TransactionCall::Begin, Ok(()))]);
    bench
}

/// Returns the producer id, epoch and sequence number of a request's only batch, which must be transactional.
fn numbers(sent: &Sent) -> (i64, i16, i32) {
    let Request::Produce(request) = &sent.request else { panic!("{sent:?}") };
    assert_eq!(request.transactional_id.as_deref(), Some("app"));
    let RecordSet::Batch(batch) = &request.partitions[0].1 else { panic!("{request:?}") };
    assert!(batch.is_valid() && batch.header.attributes & TRANSACTIONAL != 0);
    (batch.header.producer_id, batch.header.producer_epoch, batch.header.base_sequence)
}

fn ack(bench: &mut ProducerBench, offset: i64) -> (i64, i16, i32) {
    let sent = bench.take(ApiKey::Produce);
    respond(bench, &sent, &[Ok(offset)]);
    numbers(&sent)
}

#[test]
fn a_commit_waits_for_every_batch() {
    for release in ["0.11.0", "2.4", "2.8", "3.9", "4.4"] {
        let mut bench = in_transaction(release);
        call(&mut bench, TransactionCommand::Commit);
        assert_eq!(bench.waiting(ApiKey::EndTxn), 0, "{release}: a batch is in flight");
        assert_eq!(ack(&mut bench, 0), (7, 0, 0), "{release}");
        assert_eq!(acked(&mut bench), [(1, Some(0))]);
        // The application is blocked in `commitTransaction()`, so the following `beginTransaction()` and `send()` run
        // only after the commit has completed.
        call(&mut bench, TransactionCommand::Begin);
        send(&mut bench, 2, 0);
        assert!(end(&mut bench, Ok(None)), "{release}");
        assert_eq!(
            call_results(&mut bench),
            [(TransactionCall::Commit, Ok(())), (TransactionCall::Begin, Ok(()))],
            "{release}"
        );
        // AddPartitionsToTxn fails, because the coordinator is still writing the markers of the previous transaction.
        add(&mut bench, Some(ErrorCode::CONCURRENT_TRANSACTIONS));
        bench.advance(19);
        assert_eq!(bench.waiting(ApiKey::AddPartitionsToTxn), 0, "{release}");
        bench.advance(1);
        assert_eq!(add(&mut bench, None), [0], "{release}");
        assert_eq!(ack(&mut bench, 2), (7, 0, 1), "{release}: the same epoch goes on counting");
    }
}

#[test]
fn an_abort_fails_what_was_never_sent() {
    for release in ["0.11.0", "2.8", "4.4"] {
        let mut bench = in_transaction(release);
        send(&mut bench, 2, 1);
        assert_eq!(bench.waiting(ApiKey::AddPartitionsToTxn), 1);
        call(&mut bench, TransactionCommand::Abort);
        assert_eq!(failed(&mut bench), [(2, ClientError::TransactionAborted, false)], "{release}");
        add(&mut bench, None);
        ack(&mut bench, 0);
        acked(&mut bench);
        assert!(!end(&mut bench, Ok(None)), "{release}");
        assert_eq!(call_results(&mut bench), [(TransactionCall::Abort, Ok(()))], "{release}");
    }
}

#[test]
fn a_producer_with_a_stale_epoch_gets_the_errors_measured_on_kafka() {
    let because = ClientError::Because(ErrorCode::PRODUCER_FENCED);
    // Each row has a Kafka release and the errors that its producer throws from these calls, in order: `send()`,
    // commit, abort, begin, and a second `send()`.
    for (release, expected) in [
        ("0.11.0", [FENCED, because, because, because, because]),
        ("2.4", [FENCED, FENCED, FENCED, FENCED, because]),
        ("2.8", [STALE, STALE, FENCED, FENCED, because]),
        ("3.9", [STALE, STALE, FENCED, FENCED, FENCED]),
        ("4.4", [STALE, STALE, FENCED, FENCED, FENCED]),
    ] {
        let mut bench = in_transaction(release);
        let sent = bench.take(ApiKey::Produce);
        respond(&mut bench, &sent, &[Err(ErrorCode::INVALID_PRODUCER_EPOCH)]);
        assert_eq!(failed(&mut bench), [(1, expected[0], false)], "{release}");
        call(&mut bench, TransactionCommand::Commit);
        call(&mut bench, TransactionCommand::Abort);
        if bench.waiting(ApiKey::EndTxn) > 0 {
            assert!(!end(&mut bench, Err(ErrorCode::PRODUCER_FENCED)));
        }
        call(&mut bench, TransactionCommand::Begin);
        let calls = [TransactionCall::Commit, TransactionCall::Abort, TransactionCall::Begin];
        let thrown: Vec<_> =
            calls.into_iter().zip(&expected[1..]).map(|(call, error)| (call, Err(*error))).collect();
        assert_eq!(call_results(&mut bench), thrown, "{release}");
        send(&mut bench, 2, 0);
        assert_eq!(failed(&mut bench), [(2, expected[4], false)], "{release}");
    }
}

#[test]
fn a_coordinator_that_moved_is_looked_up_again() {
    for release in ["0.11.0", "2.8", "4.4"] {
        let mut bench = in_transaction(release);
        ack(&mut bench, 0);
        acked(&mut bench);
        call(&mut bench, TransactionCommand::Commit);
        assert!(end(&mut bench, Err(ErrorCode::NOT_COORDINATOR)));
        assert!(bench.node.awaits().contains(&crate::client::Awaited::Coordinator));
        find(&mut bench, 1);
        let lost = bench.take(ApiKey::EndTxn);
        assert_eq!(lost.to, NodeId(1), "{release}");
        let answer = Err(crate::node::Disconnected);
        bench.input(Input::Answer { call: lost.call, answer });
        let event = ChannelEvent::Disconnected;
        bench.input(Input::Channel { to: NodeId(1), channel: Channel::Coordinator, event });
        if bench.waiting(ApiKey::Metadata) > 0 {
            bench.answer_metadata(&[1, 2], &[(Some(1), 0), (Some(1), 0), (Some(2), 0)]);
        }
        find(&mut bench, 2);
        assert_eq!(bench.sent.back().map(|sent| sent.to), Some(NodeId(2)), "{release}");
        assert!(end(&mut bench, Ok(None)), "{release}");
        assert_eq!(call_results(&mut bench), [(TransactionCall::Commit, Ok(()))], "{release}");
    }
}

#[test]
fn a_call_that_timed_out_is_made_again() {
    let illegal = Err(ClientError::IllegalState);
    for (release, begins, repeats) in [
        ("2.0", Ok(()), Ok(())),
        ("2.8", Ok(()), illegal),
        ("3.9", illegal, Ok(())),
        ("4.4", illegal, Ok(())),
    ] {
        let mut bench = producer(release, &[ID]);
        call(&mut bench, TransactionCommand::Init);
        let _ = bench.take(ApiKey::FindCoordinator);
        // No response arrives for a minute, which is twice `request.timeout.ms`.
        bench.advance(60_000);
        let timed_out = (TransactionCall::Init, Err(ClientError::TimedOut));
        assert_eq!(call_results(&mut bench), [timed_out], "{release}");
        bench.advance(1_000);
        while bench.waiting(ApiKey::FindCoordinator) > 0 {
            find(&mut bench, 2);
        }
        give(&mut bench, (7, 0));
        assert_eq!(call_results(&mut bench), [], "{release}: nobody waits for it");
        if begins.is_err() {
            call(&mut bench, TransactionCommand::Begin);
            assert_eq!(call_results(&mut bench), [(TransactionCall::Begin, begins)], "{release}");
        }
        call(&mut bench, TransactionCommand::Init);
        assert_eq!(call_results(&mut bench), [(TransactionCall::Init, repeats)], "{release}");
        call(&mut bench, TransactionCommand::Begin);
        assert_eq!(call_results(&mut bench), [(TransactionCall::Begin, Ok(()))], "{release}");
    }
    // Before 2.0, `initTransactions()` never times out.
    let mut bench = producer("1.1", &[ID]);
    call(&mut bench, TransactionCommand::Init);
    bench.advance(200_000);
    assert_eq!(call_results(&mut bench), []);
}

#[test]
fn a_batch_that_expires_after_a_retry_bumps_the_epoch_or_is_fatal() {
    for (release, goes_on) in [("2.4", false), ("2.8", true), ("4.4", true)] {
        let mut bench = in_transaction_with(
            release,
            &[ID, ("delivery.timeout.ms", "5000"), ("request.timeout.ms", "4000"), ("linger.ms", "0")],
        );
        let sent = bench.take(ApiKey::Produce);
        respond(&mut bench, &sent, &[Err(ErrorCode::NOT_ENOUGH_REPLICAS_AFTER_APPEND)]);
        bench.advance(100);
        let _ = bench.take(ApiKey::Produce);
        bench.advance(5_000);
        assert_eq!(failed(&mut bench), [(1, ClientError::TimedOut, true)], "{release}");
        call(&mut bench, TransactionCommand::Abort);
        if !goes_on {
            let because = ClientError::Because(ErrorCode::REQUEST_TIMED_OUT);
            assert_eq!(call_results(&mut bench), [(TransactionCall::Abort, Err(because))], "{release}");
            continue;
        }
        assert!(!end(&mut bench, Ok(None)), "{release}");
        let sent = bench.take(ApiKey::InitProducerId);
        let Request::InitProducerId(request) = &sent.request else { panic!("{sent:?}") };
        assert_eq!(request.producer, Some((7, 0)), "{release}: it wants the epoch after its own");
        assert_eq!(call_results(&mut bench), [], "{release}");
        bench.answer(&sent, InitProducerIdResponse { producer: Ok((7, 1)) });
        call(&mut bench, TransactionCommand::Begin);
        assert_eq!(
            call_results(&mut bench),
            [(TransactionCall::Abort, Ok(())), (TransactionCall::Begin, Ok(()))],
            "{release}"
        );
    }
}

fn offsets() -> TransactionCommand {
    let metadata = "".into();
    let offset =
        OffsetCommitPartition { partition: orders(0), offset: Offset(5), leader_epoch: None, metadata };
    TransactionCommand::SendOffsets(ConsumerGroupMetadata::of(&"readers".into()), vec![offset])
}

fn commit_offsets(bench: &mut ProducerBench, error: Option<ErrorCode>) -> i16 {
    let sent = bench.take(ApiKey::TxnOffsetCommit);
    bench.answer(&sent, TxnOffsetCommitResponse { partitions: vec![(orders(0), error)] });
    sent.version
}

#[test]
fn offsets_alone_make_a_transaction() {
    for release in ["0.11.0", "2.8", "4.4"] {
        let mut bench = producer(release, &[ID]);
        initialize(&mut bench);
        call(&mut bench, TransactionCommand::Begin);
        call(&mut bench, offsets());
        let sent = bench.take(ApiKey::AddOffsetsToTxn);
        bench.answer(&sent, AddOffsetsToTxnResponse { error: None });
        find(&mut bench, 1);
        assert!(commit_offsets(&mut bench, Some(ErrorCode::UNKNOWN_TOPIC_OR_PARTITION)) < 5, "{release}");
        bench.advance(100);
        commit_offsets(&mut bench, None);
        call(&mut bench, TransactionCommand::Commit);
        assert!(end(&mut bench, Ok(None)), "{release}");
        let calls = [TransactionCall::Begin, TransactionCall::SendOffsets, TransactionCall::Commit];
        assert_eq!(call_results(&mut bench), calls.map(|call| (call, Ok(()))), "{release}");
    }
    // The producer commits offsets on behalf of a consumer. If that consumer is no longer a group member, the producer
    // has to abort the transaction.
    let mut bench = producer("2.8", &[ID]);
    initialize(&mut bench);
    call(&mut bench, TransactionCommand::Begin);
    call(&mut bench, offsets());
    let sent = bench.take(ApiKey::AddOffsetsToTxn);
    bench.answer(&sent, AddOffsetsToTxnResponse { error: None });
    find(&mut bench, 1);
    commit_offsets(&mut bench, Some(ErrorCode::ILLEGAL_GENERATION));
    call(&mut bench, TransactionCommand::Abort);
    assert!(!end(&mut bench, Ok(None)));
    let refused = Err(ClientError::Kafka(ErrorCode::ILLEGAL_GENERATION));
    assert_eq!(
        call_results(&mut bench)[1..],
        [(TransactionCall::SendOffsets, refused), (TransactionCall::Abort, Ok(()))]
    );
}

#[test]
fn a_producer_can_abort_after_its_consumer_had_a_stale_member_epoch() {
    let mut bench = producer("4.4", &[ID]);
    initialize(&mut bench);
    call(&mut bench, TransactionCommand::Begin);
    call(&mut bench, offsets());
    let sent = bench.take(ApiKey::AddOffsetsToTxn);
    bench.answer(&sent, AddOffsetsToTxnResponse { error: None });
    find(&mut bench, 1);
    let partitions = vec![(orders(0), Some(ErrorCode::STALE_MEMBER_EPOCH))];
    let sent = bench.take(ApiKey::TxnOffsetCommit);
    bench.answer(&sent, TxnOffsetCommitResponse { partitions });
    call(&mut bench, TransactionCommand::Abort);
    assert!(!end(&mut bench, Ok(None)));
    let results = call_results(&mut bench);
    let stale = Err(ClientError::Kafka(ErrorCode::STALE_MEMBER_EPOCH));
    assert_eq!(results[1..], [(TransactionCall::SendOffsets, stale), (TransactionCall::Abort, Ok(()))]);
}

#[test]
fn an_empty_transaction_sends_no_request() {
    let mut bench = producer("3.9", &[ID]);
    initialize(&mut bench);
    for last in [TransactionCommand::Commit, TransactionCommand::Abort] {
        call(&mut bench, TransactionCommand::Begin);
        call(&mut bench, last.clone());
        assert_eq!(call_results(&mut bench), [(TransactionCall::Begin, Ok(())), (last.call(), Ok(()))]);
    }
    assert!(bench.sent.is_empty(), "{:?}", bench.sent);
}

#[test]
fn with_transaction_version_2_leaders_add_partitions_and_end_txn_bumps_the_epoch() {
    let mut bench = producer("4.4", AT_ONCE);
    bench.transaction_version = 2;
    initialize(&mut bench);
    call(&mut bench, TransactionCommand::Begin);
    send(&mut bench, 1, 0);
    bench.answer_metadata(&[1, 2], &[(Some(1), 0), (Some(1), 0), (Some(2), 0)]);
    assert_eq!(bench.waiting(ApiKey::AddPartitionsToTxn), 0);
    assert_eq!(ack(&mut bench, 0), (7, 0, 0));
    bench.delivered.clear();
    call(&mut bench, offsets());
    find(&mut bench, 1);
    assert_eq!(commit_offsets(&mut bench, None), 6);
    call(&mut bench, TransactionCommand::Commit);
    assert!(end(&mut bench, Ok(Some((7, 1)))));
    call(&mut bench, TransactionCommand::Begin);
    bench.delivered.clear();
    send(&mut bench, 2, 0);
    assert_eq!(ack(&mut bench, 3), (7, 1, 0));
}

#[test]
fn an_upgrade_of_transaction_version_bumps_the_epoch() {
    let mut bench = in_transaction("4.4");
    ack(&mut bench, 0);
    bench.delivered.clear();
    bench.node.transactions.as_mut().expect("it has transactions").level.reported = 2;
    call(&mut bench, TransactionCommand::Commit);
    let sent = bench.take(ApiKey::EndTxn);
    assert_eq!(sent.version, 4, "it ends as it began");
    bench.answer(&sent, EndTxnResponse { result: Ok(None) });
    give(&mut bench, (7, 1));
    call(&mut bench, TransactionCommand::Begin);
    bench.delivered.clear();
    send(&mut bench, 2, 0);
    assert_eq!(ack(&mut bench, 2), (7, 1, 0));
}

#[test]
fn a_call_in_the_wrong_state_fails() {
    let mut bench = producer("2.8", &[ID]);
    send(&mut bench, 1, 0);
    bench.answer_metadata(&[1, 2], &[(Some(1), 0), (Some(1), 0), (Some(2), 0)]);
    assert_eq!(failed(&mut bench), [(1, ClientError::IllegalState, false)]);
    call(&mut bench, TransactionCommand::Begin);
    assert_eq!(call_results(&mut bench), [(TransactionCall::Begin, Err(ClientError::IllegalState))]);
    initialize(&mut bench);
    send(&mut bench, 2, 0);
    assert_eq!(failed(&mut bench), [(2, ClientError::IllegalState, false)]);
    let mut plain = producer("2.8", &[]);
    call(&mut plain, TransactionCommand::Init);
    assert_eq!(call_results(&mut plain), [(TransactionCall::Init, Err(ClientError::IllegalState))]);
}

#[test]
fn init_transactions_fails_if_the_client_or_the_broker_is_too_old() {
    let unsupported = Err(ClientError::Kafka(ErrorCode::UNSUPPORTED_VERSION));
    let mut bench = producer("0.10.2", &[]);
    call(&mut bench, TransactionCommand::Init);
    assert_eq!(call_results(&mut bench), [(TransactionCall::Init, unsupported)]);
    let mut bench = producer_among("2.8", Era::parse("0.10.2").expect("a release"), &[ID]);
    call(&mut bench, TransactionCommand::Init);
    assert_eq!(call_results(&mut bench), [(TransactionCall::Init, unsupported)]);
}

#[test]
fn a_send_that_was_too_large_fails_the_transaction_from_3_2_on() {
    for (release, expected) in [("3.1", Ok(())), ("3.2", Err(ErrorCode::MESSAGE_TOO_LARGE))] {
        let mut bench = in_transaction(release);
        ack(&mut bench, 0);
        bench.delivered.clear();
        send_records(&mut bench, 2, 0, &[2_000_000]);
        let too_large = ClientError::Kafka(ErrorCode::MESSAGE_TOO_LARGE);
        assert_eq!(failed(&mut bench), [(2, too_large, false)], "{release}");
        call(&mut bench, TransactionCommand::Commit);
        if expected.is_ok() {
            assert!(end(&mut bench, Ok(None)), "{release}");
        }
        let expected = expected.map_err(ClientError::Because);
        assert_eq!(call_results(&mut bench), [(TransactionCall::Commit, expected)], "{release}");
    }
}
