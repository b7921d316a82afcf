//! Tests of a consumer. The brokers are mocks, and each test supplies their responses.

use super::*;
use crate::client::testing::{Bench, Sent, orders};
use crate::command::{Delivery, MemberCommand, NodeCommand, ProducerRecord};
use crate::error::ErrorCode;
use crate::ids::LeaderEpoch;
use crate::log::batch::{BatchHeader, RecordBatch};
use crate::log::records;
use crate::messages::fetch::{
    AbortedTransaction, FetchPartition, FetchResponse, FetchedPartition, IsolationLevel,
};
use crate::messages::find_coordinator::FindCoordinatorResponse;
use crate::messages::list_offsets::{ListOffsetsResponse, ListedOffset, OffsetQuery};
use crate::messages::offsets_for_leader_epoch::{EpochEndOffset, OffsetsForLeaderEpochResponse};
use crate::messages::{ApiKey, Request};
use crate::note::ClientNote;
use crate::time::Timestamp;

type ConsumerBench = Bench<Consumer>;

fn consumer(release: &str, settings: &[(&str, &str)]) -> ConsumerBench {
    let era = Era::parse(release).expect("a release");
    let given: Vec<_> = settings.iter().map(|(name, value)| (name.to_string(), value.to_string())).collect();
    let config = ConsumerConfig::new(&era, &given).expect("good settings");
    Bench::new(Consumer::new(config, era.clone(), vec![NodeId(1).into()]), era)
}

/// Returns a consumer at offset 5 of `orders-0`. Broker 1 leads the partition in epoch 2. The consumer also knows
/// broker 2.
fn reading(release: &str, settings: &[(&str, &str)]) -> ConsumerBench {
    let mut bench = consumer(release, settings);
    bench.command(NodeCommand::Assign(vec![(orders(0), StartAt::Offset(Offset(3)))]));
    bench.answer_metadata(&[1, 2], &[(Some(1), 2)]);
    let sent = bench.take(ApiKey::Fetch);
    fetched(&mut bench, &sent, vec![batch(3, 2, 2)]);
    assert_eq!(polled(&mut bench), [(0, 3, 5)]);
    bench.notes.clear();
    bench
}

/// Builds a batch of `count` records with base offset `offset` and leader epoch `epoch`.
fn batch(offset: i64, count: usize, epoch: i32) -> RecordBatch {
    let record = ProducerRecord { key: None, value: None, headers: Vec::new() };
    let mut batch = records::build(&vec![(Timestamp(1), record); count]);
    batch.header.base_offset = Offset(offset);
    batch.header.partition_leader_epoch = LeaderEpoch(epoch);
    batch
}

fn asked(sent: &Sent) -> Vec<FetchPartition> {
    match &sent.request {
        Request::Fetch(request) => request.partitions.clone(),
        other => panic!("no fetch: {other:?}"),
    }
}

/// Returns the partition number and the fetch offset of each partition in a Fetch request.
fn offsets(sent: &Sent) -> Vec<(i32, i64)> {
    asked(sent).iter().map(|asked| (asked.partition.partition, asked.fetch_offset.0)).collect()
}

fn answer_of(partition: TopicPartition) -> FetchedPartition {
    FetchedPartition {
        last_stable_offset: None,
        aborted: Vec::new(),
        partition,
        error: None,
        high_watermark: Offset(100),
        log_start_offset: None,
        diverging_epoch: None,
        preferred_replica: None,
        current_leader: None,
        snapshot: None,
        records: Vec::new(),
    }
}

/// Responds to a fetch with `records` for its first partition and no records for the others.
fn fetched(bench: &mut ConsumerBench, sent: &Sent, records: Vec<RecordBatch>) {
    let mut partitions: Vec<_> = asked(sent).iter().map(|asked| answer_of(asked.partition)).collect();
    partitions[0].records = records;
    bench.answer(sent, FetchResponse::of(partitions));
}

/// Responds to a fetch with `error` for every partition.
fn refused(bench: &mut ConsumerBench, sent: &Sent, error: ErrorCode) {
    let refusal = |asked: &FetchPartition| FetchedPartition {
        error: Some(error),
        high_watermark: Offset::NONE,
        ..answer_of(asked.partition)
    };
    let partitions = asked(sent).iter().map(refusal).collect();
    bench.answer(sent, FetchResponse::of(partitions));
}

/// Test helper that removes and returns the record ranges that `poll` has returned so far. Each range is (partition
/// number, first offset, the consumer's new position).
fn polled(bench: &mut ConsumerBench) -> Vec<(i32, i64, i64)> {
    let reported = bench.delivered.drain(..).map(|delivery| match delivery {
        Delivery::Polled { partition, from, position, .. } => (partition.partition, from.0, position.0),
        other => panic!("not polled: {other:?}"),
    });
    reported.collect()
}

fn listed(bench: &mut ConsumerBench, sent: &Sent, offset: i64) {
    let found = ListedOffset {
        offset: Offset(offset),
        timestamp: Timestamp::NONE,
        leader_epoch: Some(LeaderEpoch(2)),
    };
    let Request::ListOffsets(request) = &sent.request else { panic!("{sent:?}") };
    let partitions = request.partitions.iter().map(|(partition, _, _)| (*partition, Ok(found))).collect();
    bench.answer(sent, ListOffsetsResponse { partitions });
}

/// Moves the partition's leadership to broker 2 in leader epoch 3, and lets the consumer learn of the change.
fn move_leader(bench: &mut ConsumerBench) {
    let refuse = |bench: &mut ConsumerBench| {
        let sent = bench.take(ApiKey::Fetch);
        assert_eq!(sent.to, NodeId(1));
        refused(bench, &sent, ErrorCode::NOT_LEADER_OR_FOLLOWER);
    };
    refuse(bench);
    // The test expects another fetch from the old leader, because the consumer cannot refresh its metadata until the
    // retry back-off ends.
    refuse(bench);
    bench.advance(100);
    refuse(bench);
    bench.answer_metadata(&[1, 2], &[(Some(2), 3)]);
    refuse(bench);
}

fn epoch_ended(bench: &mut ConsumerBench, epoch: i32, end_offset: i64) {
    let sent = bench.take(ApiKey::OffsetsForLeaderEpoch);
    assert_eq!(sent.to, NodeId(2));
    let Request::OffsetsForLeaderEpoch(request) = &sent.request else { panic!("{sent:?}") };
    let question = &request.partitions[0];
    assert_eq!(
        (question.leader_epoch, question.current_leader_epoch),
        (LeaderEpoch(2), Some(LeaderEpoch(3)))
    );
    let end = EpochEndOffset { leader_epoch: Some(LeaderEpoch(epoch)), end_offset: Offset(end_offset) };
    bench.answer(&sent, OffsetsForLeaderEpochResponse { partitions: vec![(orders(0), Ok(end))] });
}

#[test]
fn without_a_position_the_reset_policy_decides() {
    let mut bench = consumer("2.8", &[]);
    bench.command(NodeCommand::Assign(vec![(orders(0), StartAt::Reset)]));
    bench.answer_metadata(&[1], &[(Some(1), 2)]);
    let sent = bench.take(ApiKey::ListOffsets);
    let Request::ListOffsets(request) = &sent.request else { panic!("{sent:?}") };
    assert_eq!(request.partitions, [(orders(0), OffsetQuery::Latest, Some(LeaderEpoch(2)))]);
    listed(&mut bench, &sent, 7);
    let (partition, offset, broker) = (orders(0), Offset(7), BrokerId(1));
    assert_eq!(
        bench.delivered,
        [
            Delivery::EndOffset { partition, offset, broker },
            Delivery::PositionReset { partition, from: None, to: offset },
        ]
    );
    assert!(bench.notes.contains(&ClientNote::PositionReset { partition, offset }));
    assert_eq!(offsets(&bench.take(ApiKey::Fetch)), [(0, 7)]);
}

#[test]
fn the_application_can_seek_to_any_position() {
    let mut bench = consumer("2.0", &[("auto.offset.reset", "none")]);
    bench.command(NodeCommand::Assign(vec![(orders(0), StartAt::Earliest)]));
    bench.answer_metadata(&[1], &[(Some(1), 2)]);
    let sent = bench.take(ApiKey::ListOffsets);
    let Request::ListOffsets(request) = &sent.request else { panic!("{sent:?}") };
    assert_eq!(request.partitions, [(orders(0), OffsetQuery::Earliest, None)], "no epoch before 2.3");
    listed(&mut bench, &sent, 0);
    assert!(bench.delivered.is_empty(), "its own decision");
    let stale = bench.take(ApiKey::Fetch);
    bench.command(NodeCommand::Seek(orders(0), StartAt::Offset(Offset(50))));
    fetched(&mut bench, &stale, vec![batch(0, 9, 2)]);
    assert!(bench.delivered.is_empty(), "records from a former position do not count");
    assert_eq!(offsets(&bench.take(ApiKey::Fetch)), [(0, 50)]);
    bench.command(NodeCommand::Seek(orders(9), StartAt::Latest));
    bench.command(NodeCommand::Seek(orders(0), StartAt::Reset));
    let none = Delivery::OffsetOutOfRange { partition: orders(0), position: Offset::NONE };
    assert_eq!(bench.delivered, [none]);
}

#[test]
fn fetched_records_are_returned_at_once_and_advance_the_position() {
    let mut bench = reading("2.8", &[]);
    let sent = bench.take(ApiKey::Fetch);
    let asked_for = &asked(&sent)[0];
    assert_eq!((asked_for.fetch_offset, asked_for.current_leader_epoch), (Offset(5), Some(LeaderEpoch(2))));
    assert_eq!((asked_for.last_fetched_epoch, sent.version), (None, 12));
    fetched(&mut bench, &sent, Vec::new());
    assert!(bench.delivered.is_empty());
    // Respond with a batch that starts before the consumer's position, as a broker does after a seek into the middle of
    // a batch.
    let sent = bench.take(ApiKey::Fetch);
    fetched(&mut bench, &sent, vec![batch(4, 3, 2), batch(7, 1, 2)]);
    let delivery = bench.delivered.pop_front();
    let Some(Delivery::Polled { from, position, batches, broker, high_watermark, .. }) = delivery else {
        panic!("{delivery:?}");
    };
    assert_eq!((from, position, batches.len()), (Offset(5), Offset(8), 2));
    assert_eq!((broker, high_watermark), (BrokerId(1), Offset(100)));
    assert_eq!(bench.node.position(orders(0)), Some(Offset(8)));
    assert_eq!(offsets(&bench.take(ApiKey::Fetch)), [(0, 8)]);
}

#[test]
fn the_position_moves_over_markers_and_aborted_records() {
    let settings = [("isolation.level", "read_committed")];
    for settings in [&settings[..], &[]] {
        let mut bench = reading("2.8", settings);
        let sent = bench.take(ApiKey::Fetch);
        let Request::Fetch(request) = &sent.request else { panic!("{sent:?}") };
        let committed_only = request.isolation == IsolationLevel::ReadCommitted;
        assert_eq!(committed_only, !settings.is_empty());
        let in_transaction = |offset| {
            let numbered = records::numbered(&batch(offset, 1, 2), (7, 0), 0);
            let attributes = numbered.header.attributes | records::TRANSACTIONAL;
            records::seal(BatchHeader { attributes, ..numbered.header }, numbered.records)
        };
        let abort = records::ControlRecord::Abort { coordinator_epoch: 0 };
        let mut marker = abort.build(7, 0, Timestamp(1)).expect("a marker");
        marker.header.base_offset = Offset(6);
        let mut answer = answer_of(orders(0));
        answer.records = vec![in_transaction(5), marker, batch(7, 1, 2)];
        if committed_only {
            answer.aborted = vec![AbortedTransaction { first_offset: Offset(5), producer_id: 7 }];
        }
        bench.answer(&sent, FetchResponse::of(vec![answer]));
        let given = bench.delivered.iter().map(|delivery| match delivery {
            Delivery::Polled { batches, .. } => batches.len(),
            other => panic!("not polled: {other:?}"),
        });
        assert_eq!(given.collect::<Vec<_>>(), if committed_only { [0, 1] } else { [1, 1] });
        assert_eq!(polled(&mut bench), [(0, 5, 7), (0, 7, 8)]);
        assert_eq!(offsets(&bench.take(ApiKey::Fetch)), [(0, 8)]);
    }
}

#[test]
fn one_fetch_is_in_flight_for_each_broker() {
    let mut bench = consumer("2.8", &[]);
    let all = (0..4).map(|partition| (orders(partition), StartAt::Offset(Offset(0)))).collect();
    bench.command(NodeCommand::Assign(all));
    bench.answer_metadata(&[1, 2], &[(Some(1), 0), (Some(2), 0), (Some(1), 0), (Some(1), 0)]);
    assert_eq!(bench.waiting(ApiKey::Fetch), 2);
    let first = bench.take(ApiKey::Fetch);
    assert_eq!((first.to, offsets(&first)), (NodeId(1), vec![(0, 0), (2, 0), (3, 0)]));
    fetched(&mut bench, &first, vec![batch(0, 4, 0)]);
    assert_eq!(polled(&mut bench), [(0, 0, 4)]);
    let other = bench.take(ApiKey::Fetch);
    assert_eq!((other.to, offsets(&other)), (NodeId(2), vec![(1, 0)]));
    let next = bench.take(ApiKey::Fetch);
    assert_eq!(offsets(&next), [(2, 0), (3, 0), (0, 4)], "a partition that returned records comes last");
}

#[test]
fn offset_out_of_range_applies_the_reset_policy() {
    let mut bench = reading("2.0", &[("auto.offset.reset", "earliest")]);
    let sent = bench.take(ApiKey::Fetch);
    refused(&mut bench, &sent, ErrorCode::OFFSET_OUT_OF_RANGE);
    let sent = bench.take(ApiKey::ListOffsets);
    listed(&mut bench, &sent, 1);
    let (partition, from, to) = (orders(0), Some(Offset(5)), Offset(1));
    assert_eq!(bench.delivered, [Delivery::PositionReset { partition, from, to }]);

    let mut bench = reading("2.0", &[("auto.offset.reset", "none")]);
    let sent = bench.take(ApiKey::Fetch);
    refused(&mut bench, &sent, ErrorCode::OFFSET_OUT_OF_RANGE);
    assert_eq!(bench.delivered, [Delivery::OffsetOutOfRange { partition, position: Offset(5) }]);
    bench.advance(10_000);
    assert!(bench.node.has_ended());
    assert_eq!(bench.waiting(ApiKey::Fetch), 0);
    bench.command(NodeCommand::Seek(partition, StartAt::Offset(Offset(2))));
    bench.command(NodeCommand::Member(MemberCommand::Poll(true)));
    assert_eq!(offsets(&bench.take(ApiKey::Fetch)), [(0, 2)]);
}

#[test]
fn before_2_3_a_new_leader_is_read_at_the_same_offset() {
    let mut bench = reading("2.2", &[]);
    move_leader(&mut bench);
    assert_eq!(bench.waiting(ApiKey::OffsetsForLeaderEpoch), 0);
    let sent = bench.take(ApiKey::Fetch);
    assert_eq!((sent.to, offsets(&sent)), (NodeId(2), vec![(0, 5)]));
    assert_eq!(asked(&sent)[0].current_leader_epoch, None);
    let (partition, offset, error) = (orders(0), Offset(5), ErrorCode::NOT_LEADER_OR_FOLLOWER);
    assert!(bench.notes.contains(&ClientNote::FetchRefused { partition, offset, error }));
}

#[test]
fn from_2_3_the_position_is_validated_with_a_new_leader() {
    let mut bench = reading("2.8", &[]);
    move_leader(&mut bench);
    assert_eq!(bench.waiting(ApiKey::Fetch), 0, "not before the position is checked");
    epoch_ended(&mut bench, 2, 5);
    let sent = bench.take(ApiKey::Fetch);
    assert_eq!((sent.to, offsets(&sent)), (NodeId(2), vec![(0, 5)]));
    assert_eq!(asked(&sent)[0].current_leader_epoch, Some(LeaderEpoch(3)));
    let (partition, epoch) = (orders(0), LeaderEpoch(2));
    let (end_offset, position) = (Offset(5), Offset(5));
    assert!(bench.notes.contains(&ClientNote::PositionChecked { partition, epoch, end_offset, position }));
}

#[test]
fn a_truncated_log_moves_the_position_back() {
    let (partition, from) = (orders(0), Some(Offset(5)));
    let mut bench = reading("2.8", &[]);
    move_leader(&mut bench);
    epoch_ended(&mut bench, 2, 4);
    assert_eq!(bench.delivered, [Delivery::PositionReset { partition, from, to: Offset(4) }]);
    assert_eq!(offsets(&bench.take(ApiKey::Fetch)), [(0, 4)]);

    let mut bench = reading("2.8", &[("auto.offset.reset", "none")]);
    move_leader(&mut bench);
    epoch_ended(&mut bench, 2, 4);
    let (position, diverges_at) = (Offset(5), Some(Offset(4)));
    assert_eq!(bench.delivered, [Delivery::LogTruncated { partition, position, diverges_at }]);
    assert!(bench.node.has_ended());
    assert_eq!(bench.waiting(ApiKey::Fetch), 0);
}

#[test]
fn an_application_that_polls_again_gets_a_truncation_once_per_request_timeout() {
    let mut bench = reading("2.8", &[("auto.offset.reset", "none"), ("request.timeout.ms", "10000")]);
    let after_exception = crate::common::AfterException::PollAgain;
    bench.node.set_behaviour(Arc::new(ApplicationBehaviour { after_exception, ..Default::default() }));
    move_leader(&mut bench);
    epoch_ended(&mut bench, 2, 4);
    epoch_ended(&mut bench, 2, 4);
    bench.advance(9_000);
    assert_eq!((bench.delivered.len(), bench.node.has_ended()), (1, false));
    bench.advance(2_000);
    assert_eq!(bench.delivered.len(), 2);
}

#[test]
fn poll_throws_if_the_validation_of_a_position_is_denied() {
    let mut bench = reading("2.8", &[]);
    move_leader(&mut bench);
    let sent = bench.take(ApiKey::OffsetsForLeaderEpoch);
    let denial = ErrorCode::TOPIC_AUTHORIZATION_FAILED;
    bench.answer(&sent, OffsetsForLeaderEpochResponse { partitions: vec![(orders(0), Err(denial))] });
    assert_eq!(bench.delivered, [Delivery::Rebalanced(membership::RebalanceEvent::Refused(denial))]);
}

#[test]
fn releases_differ_if_the_truncation_offset_is_unknown() {
    let partition = orders(0);
    let mut bench = reading("2.8", &[("auto.offset.reset", "earliest")]);
    move_leader(&mut bench);
    epoch_ended(&mut bench, -1, -1);
    assert_eq!(bench.waiting(ApiKey::ListOffsets), 1, "the policy decides");

    let mut bench = reading("2.4", &[("auto.offset.reset", "earliest")]);
    move_leader(&mut bench);
    epoch_ended(&mut bench, -1, -1);
    let (from, to) = (Some(Offset(5)), Offset::NONE);
    assert_eq!(bench.delivered, [Delivery::PositionReset { partition, from, to }]);
    assert_eq!(offsets(&bench.take(ApiKey::Fetch)), [(0, -1)], "KAFKA-9840");
}

#[test]
fn validation_is_skipped_if_the_leader_is_too_old() {
    let mut bench = reading("2.8", &[]);
    bench.peer = Era::parse("2.2").expect("a release");
    bench.break_connection(NodeId(1));
    bench.advance(100);
    let sent = bench.take(ApiKey::Fetch);
    fetched(&mut bench, &sent, Vec::new());
    let sent = bench.take(ApiKey::Metadata);
    // The mock broker responds with Metadata version 7. A 2.8 client does not trust the leader epochs in that version,
    // so it does not validate its position.
    bench.answer(&sent, crate::client::testing::metadata(&[1, 2], &[(Some(2), 3)]));
    assert_eq!(bench.waiting(ApiKey::OffsetsForLeaderEpoch), 0);
    let to: Vec<_> = bench.sent.iter().map(|sent| (sent.to, offsets(sent))).collect();
    assert_eq!(
        to,
        [(NodeId(1), vec![(0, 5)]), (NodeId(2), vec![(0, 5)])],
        "the old leader's fetch is still out"
    );
}

#[test]
fn a_fetch_from_a_former_leader_is_accepted_if_its_offset_matches_the_position() {
    let mut bench = consumer("2.2", &[("metadata.max.age.ms", "1000")]);
    let both = (0..2).map(|partition| (orders(partition), StartAt::Offset(Offset(5)))).collect();
    bench.command(NodeCommand::Assign(both));
    bench.answer_metadata(&[1, 2], &[(Some(2), 0), (Some(1), 0)]);
    let former = bench.sent.iter().position(|sent| sent.to == NodeId(2)).expect("a fetch of partition 0");
    let former = bench.sent.remove(former).expect("found");
    bench.advance(1000);
    let sent = bench.take(ApiKey::Fetch);
    fetched(&mut bench, &sent, Vec::new());
    bench.answer_metadata(&[1, 2], &[(Some(1), 1), (Some(1), 0)]);
    let sent = bench.take(ApiKey::Fetch);
    fetched(&mut bench, &sent, Vec::new());
    let newer = bench.take(ApiKey::Fetch);
    assert_eq!((newer.to, offsets(&newer)), (NodeId(1), vec![(0, 5), (1, 5)]));
    fetched(&mut bench, &former, vec![batch(5, 1, 0)]);
    assert_eq!(polled(&mut bench), [(0, 5, 6)]);
    fetched(&mut bench, &newer, vec![batch(5, 1, 1)]);
    assert!(bench.delivered.is_empty(), "the position has moved on");
}

#[test]
fn a_fetch_timeout_closes_the_connection() {
    let mut bench = reading("2.2", &[]);
    bench.advance(29_999);
    assert!(bench.disconnects.is_empty());
    bench.advance(1);
    assert_eq!(bench.disconnects, [NodeId(1)]);
    bench.advance(100);
    assert_eq!(bench.waiting(ApiKey::Metadata), 1);
}

#[test]
fn a_failed_list_offsets_request_is_retried() {
    let mut bench = consumer("2.8", &[]);
    bench.command(NodeCommand::Assign(vec![(orders(0), StartAt::Latest)]));
    bench.answer_metadata(&[1], &[(Some(1), 2)]);
    let sent = bench.take(ApiKey::ListOffsets);
    let refusal = vec![(orders(0), Err(ErrorCode::OFFSET_NOT_AVAILABLE))];
    bench.answer(&sent, ListOffsetsResponse { partitions: refusal });
    bench.advance(99);
    assert_eq!(bench.waiting(ApiKey::ListOffsets), 0);
    bench.advance(1);
    assert_eq!(bench.waiting(ApiKey::ListOffsets), 1);
    bench.break_connection(NodeId(1));
    bench.advance(200);
    bench.answer_metadata(&[1], &[(Some(1), 2)]);
    let sent = bench.take(ApiKey::ListOffsets);
    listed(&mut bench, &sent, 3);
    assert_eq!(bench.delivered.len(), 1, "an end offset, by the application's own decision");
    assert_eq!(bench.waiting(ApiKey::Fetch), 1);
}

#[test]
fn the_preferred_read_replica_is_used_until_it_returns_an_error() {
    let mut bench = reading("2.8", &[]);
    let sent = bench.take(ApiKey::Fetch);
    let named = FetchedPartition { preferred_replica: Some(BrokerId(2)), ..answer_of(orders(0)) };
    bench.answer(&sent, FetchResponse::of(vec![named]));
    let sent = bench.take(ApiKey::Fetch);
    assert_eq!(sent.to, NodeId(2));
    refused(&mut bench, &sent, ErrorCode::OFFSET_OUT_OF_RANGE);
    assert!(bench.delivered.is_empty(), "a follower may not have it yet");
    assert_eq!(bench.take(ApiKey::Fetch).to, NodeId(1));
}

#[test]
fn poll_throws_at_a_corrupt_batch() {
    let mut bench = reading("2.8", &[]);
    let sent = bench.take(ApiKey::Fetch);
    let mut corrupt = batch(6, 1, 2);
    corrupt.header.crc ^= 1;
    fetched(&mut bench, &sent, vec![batch(5, 1, 2), corrupt]);
    let thrown = membership::RebalanceEvent::Refused(ErrorCode::CORRUPT_MESSAGE);
    assert_eq!(bench.delivered.pop_back(), Some(Delivery::Rebalanced(thrown)));
    assert!(bench.node.has_ended());
    assert_eq!(polled(&mut bench), [(0, 5, 6)]);
    let (partition, offset, error) = (orders(0), Offset(6), ErrorCode::CORRUPT_MESSAGE);
    assert!(bench.notes.contains(&ClientNote::FetchRefused { partition, offset, error }));
    assert_eq!(bench.waiting(ApiKey::Fetch), 0);
}

#[test]
fn a_new_assignment_forgets_the_old_one() {
    let mut bench = reading("2.8", &[]);
    let stale = bench.take(ApiKey::Fetch);
    bench.command(NodeCommand::Assign(vec![(orders(1), StartAt::Offset(Offset(0)))]));
    fetched(&mut bench, &stale, vec![batch(5, 1, 2)]);
    assert!(bench.delivered.is_empty());
    assert_eq!(bench.node.position(orders(0)), None);
    bench.advance(100);
    bench.answer_metadata(&[1, 2], &[(Some(1), 2), (Some(2), 0)]);
    let sent = bench.take(ApiKey::Fetch);
    assert_eq!((sent.to, offsets(&sent)), (NodeId(2), vec![(1, 0)]));
}

#[test]
fn a_spurious_wake_changes_nothing() {
    let mut bench = reading("2.8", &[]);
    bench.input(Input::Wake);
    assert_eq!(bench.sent.len(), 1);
    assert!(bench.delivered.is_empty() && bench.notes.is_empty());
    let fork = bench.node.clone();
    let sent = bench.take(ApiKey::Fetch);
    fetched(&mut bench, &sent, vec![batch(5, 1, 2)]);
    assert_eq!(fork.position(orders(0)), Some(Offset(5)), "a clone is independent of the original");
}

#[test]
fn up_to_1_1_the_request_timeout_must_exceed_the_session_timeout() {
    for (release, timeout, starts) in [("1.1", "10000", false), ("1.1", "10001", true), ("2.0", "5000", true)]
    {
        let era = Era::parse(release).expect("a release");
        let given = [("request.timeout.ms".to_owned(), timeout.to_owned())];
        assert_eq!(ConsumerConfig::new(&era, &given).is_ok(), starts, "{release} {timeout}");
    }
}

#[test]
fn from_3_7_on_find_coordinator_backs_off_exponentially() {
    for (release, expected) in [("3.6", 9), ("3.7", 4)] {
        let mut bench = consumer(release, &[("group.id", "billing")]);
        bench.command(NodeCommand::Member(MemberCommand::Subscribe(vec![orders(0).topic])));
        bench.answer_metadata(&[1], &[(Some(1), 2)]);
        let mut asked = 0;
        for _ in 0..85 {
            if bench.waiting(ApiKey::FindCoordinator) > 0 {
                let sent = bench.take(ApiKey::FindCoordinator);
                bench.answer(
                    &sent,
                    FindCoordinatorResponse { coordinator: Err(ErrorCode::COORDINATOR_NOT_AVAILABLE) },
                );
                asked += 1;
            }
            bench.advance(10);
        }
        assert_eq!(asked, expected, "{release}");
    }
}
