//! Tests of details of requests and responses on which real clients depend.

use super::bench::{Bench, t};
use crate::command::ProducerRecord;
use crate::error::ErrorCode;
use crate::ids::{BrokerId, Offset, TopicPartition};
use crate::log::batch::{BatchHeader, RecordBatch, RecordSet, RejectedBy};
use crate::log::records::{self, ControlRecord, LOG_APPEND_TIME};
use crate::messages::Response;
use crate::messages::delete_records::DeleteRecordsRequest;
use crate::messages::fetch::{FetchMetadata, FetchPartition, FetchRequest, FetchResponse, IsolationLevel};
use crate::messages::list_offsets::{ListOffsetsRequest, OffsetQuery};
use crate::messages::produce::{Acks, ProduceOutcome, ProduceRequest};
use crate::messages::segment_offsets::SegmentOffsetsRequest;
use crate::time::{Micros, Timestamp};

const TIMEOUT: Micros = Micros::from_millis(1000);

fn leader(release: &str, isr: &[i32]) -> Bench {
    let mut broker = Bench::new(release);
    broker.lead(t(0), 1, isr);
    broker
}

fn timed(timestamps: &[i64]) -> RecordBatch {
    let record = ProducerRecord { key: None, value: Some("v".into()), headers: Vec::new() };
    records::build(&timestamps.iter().map(|at| (Timestamp(*at), record.clone())).collect::<Vec<_>>())
}

fn send(broker: &mut Bench, acks: Acks, partitions: Vec<(TopicPartition, RecordSet)>) -> u32 {
    let request =
        ProduceRequest { transactional_id: None, acks, timeout: TIMEOUT, partitions, topic_ids: Vec::new() };
    broker.send(request.into())
}

fn write(broker: &mut Bench, records: impl Into<RecordSet>) -> Option<Result<Offset, ErrorCode>> {
    let number = send(broker, Acks::Leader, vec![(t(0), records.into())]);
    broker.produced(number)
}

fn list(broker: &mut Bench, query: OffsetQuery) -> (i64, i64) {
    let partitions = vec![(t(0), query, None)];
    let request = ListOffsetsRequest { isolation: Default::default(), replica: BrokerId::NONE, partitions };
    let number = broker.send(request.into());
    let Some(Response::ListOffsets(response)) = broker.answer(number) else { panic!("no response") };
    response.partitions[0].1.map(|listed| (listed.offset.0, listed.timestamp.0)).unwrap()
}

#[test]
fn only_the_leader_reports_the_error_of_refused_records() {
    let mut broker = leader("3.9", &[1]);
    for error in [ErrorCode::INVALID_RECORD, ErrorCode::KAFKA_STORAGE_ERROR] {
        assert_eq!(write(&mut broker, RecordSet::refused(error)), Some(Err(error)));
    }
    assert_eq!(write(&mut broker, timed(&[1])), Some(Ok(Offset(0))));
    broker.follow(t(0), 2, 2);
    let refused = RecordSet::refused(ErrorCode::INVALID_RECORD);
    assert_eq!(write(&mut broker, refused), Some(Err(ErrorCode::NOT_LEADER_OR_FOLLOWER)));
}

#[test]
fn waiting_requests_and_sessions_accept_any_partition_number() {
    for unknown in [t(-1), t(2_000_000_000)] {
        let mut broker = leader("3.9", &[1, 2]);
        let both = vec![(t(0), timed(&[1]).into()), (unknown, timed(&[1]).into())];
        let produce = send(&mut broker, Acks::All, both);
        broker.fetch(2, t(0), 1);
        assert_eq!(broker.produced(produce), Some(Ok(Offset(0))));
        let partitions = vec![(t(0), Offset(1)), (unknown, Offset(1))];
        let delete = broker.send(DeleteRecordsRequest { partitions, timeout: TIMEOUT }.into());
        broker.pass(2000);
        assert!(broker.answer(delete).is_some());
        let session = Some(FetchMetadata::INITIAL);
        let fetch = broker
            .send(FetchRequest { session, ..Bench::fetch_request(-1, Bench::asked(unknown, 0)) }.into());
        assert_eq!(broker.fetched(fetch).unwrap().error, Some(ErrorCode::UNKNOWN_TOPIC_OR_PARTITION));
    }
}

#[test]
fn a_request_whose_topic_is_deleted_while_it_waits_stops_watching_the_partition() {
    let mut broker = leader("3.9", &[1, 2]);
    write(&mut broker, timed(&[1]));
    broker.fetch(2, t(0), 1);
    let wait = |broker: &mut Bench, partition| {
        broker.knows(&[partition], &[1, 2]);
        let produce = send(broker, Acks::All, vec![(partition, timed(&[1]).into())]);
        let partitions = vec![(partition, Offset(1))];
        [produce, broker.send(DeleteRecordsRequest { partitions, timeout: TIMEOUT }.into())]
    };
    let deleted = wait(&mut broker, t(0));
    broker.manager.metadata = Default::default();
    broker.manager.stop_replica(t(0), true, &mut broker.test.env());
    broker.pass(TIMEOUT.millis() as i64);
    assert!(deleted.iter().all(|number| broker.answer(*number).is_some()));
    // The requests for another partition reuse the watchers of the completed requests.
    broker.lead(t(1), 1, &[1, 2]);
    send(&mut broker, Acks::Leader, vec![(t(1), timed(&[1]).into())]);
    broker.fetch(2, t(1), 1);
    wait(&mut broker, t(1));
    let (produces, deletes) = (&broker.manager.produces, &broker.manager.deletes);
    assert!(produces.is_watched(t(1)) && deletes.is_watched(t(1)));
    assert!(!produces.is_watched(t(0)) && !deletes.is_watched(t(0)));
}

#[test]
fn extreme_sequence_numbers_timestamps_and_offsets_do_not_overflow() {
    let mut broker = leader("3.9", &[1]);
    let wrapping = records::numbered(&timed(&[i64::MIN, i64::MAX, 0]), (i64::MAX, i16::MAX), i32::MAX);
    assert_eq!(write(&mut broker, wrapping.clone()), Some(Ok(Offset(0))));
    assert_eq!(write(&mut broker, wrapping), Some(Ok(Offset(0))), "a duplicate");
    let next = |sequence| records::numbered(&timed(&[i64::MIN]), (i64::MAX, i16::MAX), sequence);
    assert_eq!(write(&mut broker, next(i32::MAX - 1)), Some(Err(ErrorCode::OUT_OF_ORDER_SEQUENCE_NUMBER)));
    assert_eq!(write(&mut broker, next(2)), Some(Ok(Offset(3))));
    for offset in [i64::MIN, -1, i64::MAX] {
        assert_eq!(broker.read(-1, t(0), offset).0, Some(ErrorCode::OFFSET_OUT_OF_RANGE));
    }
    assert_eq!(list(&mut broker, OffsetQuery::AtOrAfter(Timestamp(i64::MAX))), (1, i64::MAX));
}

#[test]
fn every_consumer_gets_the_last_stable_offset_with_read_uncommitted() {
    let mut broker = leader("3.9", &[1]);
    write(&mut broker, timed(&[1]));
    write(&mut broker, records::transactional(&timed(&[1]), (7, 0)));
    let fetch = broker.send(Bench::fetch_request(-1, Bench::asked(t(0), 0)).into());
    let fetched = broker.fetched(fetch).unwrap();
    assert_eq!((fetched.last_stable_offset, fetched.records.len()), (Some(Offset(1)), 2));
}

#[test]
fn list_offsets_finds_the_first_record_with_the_largest_timestamp() {
    let mut broker = leader("3.9", &[1]);
    assert_eq!(list(&mut broker, OffsetQuery::MaxTimestamp), (-1, -1));
    for timestamps in [&[5][..], &[6, 9, 9], &[9, 2]] {
        write(&mut broker, timed(timestamps));
    }
    assert_eq!(list(&mut broker, OffsetQuery::MaxTimestamp), (2, 9));
    assert_eq!(list(&mut broker, OffsetQuery::LatestTiered), (-1, -1));
}

#[test]
fn list_offsets_version_0_stops_at_the_high_watermark() {
    let mut broker = leader("2.8", &[1, 2]);
    write(&mut broker, timed(&[1]));
    write(&mut broker, timed(&[1]));
    broker.fetch(2, t(0), 1);
    for (query, most, expected) in [
        (OffsetQuery::Latest, 1, vec![Offset(1)]),
        (OffsetQuery::Latest, 9, vec![Offset(1), Offset(0)]),
        (OffsetQuery::Earliest, 9, vec![Offset(0)]),
        (OffsetQuery::AtOrAfter(Timestamp(-9)), 9, vec![]),
    ] {
        let number =
            broker.send_version(SegmentOffsetsRequest { partitions: vec![(t(0), query, most)] }.into(), 0);
        let Some(Response::SegmentOffsets(response)) = broker.answer(number) else { panic!("no response") };
        assert_eq!(response.partitions, [(t(0), Ok(expected))], "{query:?}");
    }
}

fn outcome(broker: &mut Bench, records: impl Into<RecordSet>) -> ProduceOutcome {
    let number = send(broker, Acks::Leader, vec![(t(0), records.into())]);
    let Some(Response::Produce(mut response)) = broker.answer(number) else { panic!("no response") };
    response.partitions.remove(0)
}

#[test]
fn a_duplicate_gets_the_timestamp_of_the_stored_batch() {
    let mut broker = leader("4.4", &[1]);
    let batch = records::numbered(&timed(&[5, 7]), (1, 0), 0);
    assert_eq!(outcome(&mut broker, batch.clone()).log_append_time, None);
    assert_eq!(outcome(&mut broker, batch).log_append_time, Some(Timestamp(7)));
}

#[test]
fn only_unexpected_errors_come_with_the_log_start_offset() {
    let mut broker = leader("4.4", &[1]);
    let mut rejected = |error, by| {
        let outcome = outcome(&mut broker, RecordSet::rejected(error, by));
        (outcome.result.unwrap_err(), outcome.log_start_offset)
    };
    assert_eq!(
        rejected(ErrorCode::INVALID_RECORD, RejectedBy::Leader),
        (ErrorCode::INVALID_RECORD, Some(Offset(0)))
    );
    assert_eq!(
        rejected(ErrorCode::CORRUPT_MESSAGE, RejectedBy::LeaderIfFitting(100)),
        (ErrorCode::CORRUPT_MESSAGE, None)
    );
    assert_eq!(
        rejected(ErrorCode::INVALID_RECORD, RejectedBy::LeaderIfFitting(2 << 20)),
        (ErrorCode::MESSAGE_TOO_LARGE, None)
    );
    broker.follow(t(0), 2, 2);
    assert_eq!(outcome(&mut broker, timed(&[1])).log_start_offset, None);
}

#[test]
fn a_producer_whose_batches_have_no_epoch_is_unknown() {
    let mut broker = leader("4.4", &[1]);
    for (epoch, sequence, offset) in [(-1, 0, 0), (-1, 7, 1), (0, 3, 2)] {
        let batch = records::numbered(&timed(&[1]), (1, epoch), sequence);
        assert_eq!(write(&mut broker, batch), Some(Ok(Offset(offset))));
    }
}

#[test]
fn a_create_time_topic_accepts_and_clears_the_log_append_time_flag_from_3_6() {
    let plain = timed(&[1, 2]);
    let flagged =
        records::seal(BatchHeader { attributes: LOG_APPEND_TIME, ..plain.header }, plain.records.clone());
    assert_eq!(write(&mut leader("3.5", &[1]), flagged.clone()), Some(Err(ErrorCode::INVALID_TIMESTAMP)));
    let mut broker = leader("3.6", &[1]);
    assert_eq!(write(&mut broker, flagged), Some(Ok(Offset(0))));
    let fetch = broker.fetch(-1, t(0), 0);
    assert_eq!(broker.fetched(fetch).unwrap().records[0].header.crc, plain.header.crc);
}

/// Returns a request that waits up to 500 ms for any data.
fn waiting_fetch(partitions: &[FetchPartition]) -> FetchRequest {
    let request = Bench::fetch_request(-1, Bench::asked(t(0), 0));
    FetchRequest { partitions: partitions.to_vec(), ..request }
}

fn fetch_response(broker: &mut Bench, request: FetchRequest, version: i16) -> FetchResponse {
    let number = broker.send_version(request.into(), version);
    let Some(Response::Fetch(response)) = broker.answer(number) else { panic!("no response") };
    response
}

#[test]
fn an_unknown_partition_does_not_end_the_wait_for_a_known_one() {
    let mut broker = leader("4.4", &[1]);
    let (known, unknown) = (Bench::asked(t(0), 0), Bench::asked(t(2_000_000_000), 0));
    assert_eq!(fetch_response(&mut broker, waiting_fetch(&[unknown]), 15).partitions.len(), 1);
    let waiting = broker.send_version(waiting_fetch(&[unknown, known]).into(), 15);
    assert!(broker.answer(waiting).is_none());
    write(&mut broker, timed(&[1]));
    assert_eq!(broker.fetched(waiting).unwrap().error, Some(ErrorCode::UNKNOWN_TOPIC_OR_PARTITION));
}

#[test]
fn a_session_keeps_to_names_and_reads_its_last_partition_once_more() {
    let mut broker = leader("4.4", &[1]);
    write(&mut broker, timed(&[1]));
    let request =
        |session| FetchRequest { session: Some(session), ..waiting_fetch(&[Bench::asked(t(0), 0)]) };
    let session = fetch_response(&mut broker, request(FetchMetadata::INITIAL), 12).session;
    let next = request(FetchMetadata { session, epoch: 1 });
    let by_id = fetch_response(&mut broker, next.clone(), 13);
    assert_eq!(by_id.error, Some(ErrorCode::FETCH_SESSION_TOPIC_ID_ERROR));
    let last = fetch_response(&mut broker, FetchRequest { forgotten: vec![t(0)], ..next }, 12);
    assert_eq!((last.session, last.partitions[0].records.len()), (FetchMetadata::NO_SESSION, 1));
}

#[test]
fn a_short_read_lists_the_aborted_transactions_up_to_the_next_index_entry() {
    let mut broker = leader("4.4", &[1]);
    broker.lead(t(1), 1, &[1]);
    send(&mut broker, Acks::Leader, vec![(t(1), timed(&[1]).into())]);
    write(&mut broker, timed(&[1]));
    write(&mut broker, records::transactional(&records::numbered(&timed(&[1]), (7, 0), 0), (7, 0)));
    write(&mut broker, ControlRecord::Abort { coordinator_epoch: 0 }.build(7, 0, Timestamp(1)).unwrap());
    let short = [t(0), t(1)].map(|partition| FetchPartition { max_bytes: 1, ..Bench::asked(partition, 0) });
    let request = FetchRequest { isolation: IsolationLevel::ReadCommitted, ..waiting_fetch(&short) };
    let response = fetch_response(&mut broker, request, 15);
    assert_eq!((response.partitions[0].records.len(), response.partitions[0].aborted.len()), (1, 1));
    assert_eq!((response.withheld, response.cut_off), (vec![t(1)], 0));
}
