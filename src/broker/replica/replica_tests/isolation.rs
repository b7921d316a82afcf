//! Tests of consumers with `isolation.level=read_committed`.

use super::bench::{Bench, t};
use crate::command::ProducerRecord;
use crate::ids::{BrokerId, LeaderEpoch, Offset, TopicPartition};
use crate::log::batch::{BatchHeader, RecordBatch};
use crate::log::records::{self, ControlRecord, TRANSACTIONAL};
use crate::messages::Response;
use crate::messages::fetch::{AbortedTransaction, FetchRequest, IsolationLevel};
use crate::messages::list_offsets::{ListOffsetsRequest, OffsetQuery};
use crate::time::Timestamp;

/// Appends a batch directly to the leader's log. No follower has replicated it yet.
fn append(broker: &mut Bench, batch: RecordBatch) {
    let env = broker.test.env();
    let log = &mut broker.manager.partition_mut(t(0)).expect("it leads").log;
    let appended = log.append_as_leader(batch, LeaderEpoch(1), env.now, env.wall, &mut *env.disk);
    assert!(appended.is_ok(), "{appended:?}");
}

fn plain() -> RecordBatch {
    records::build_at(Timestamp(1), &[ProducerRecord { key: None, value: None, headers: Vec::new() }])
}

fn in_transaction(producer_id: i64, sequence: i32) -> RecordBatch {
    let numbered = records::numbered(&plain(), (producer_id, 0), sequence);
    let attributes = numbered.header.attributes | TRANSACTIONAL;
    records::seal(BatchHeader { attributes, ..numbered.header }, numbered.records)
}

fn marker(producer_id: i64, marker: ControlRecord) -> RecordBatch {
    marker.build(producer_id, 0, Timestamp(1)).expect("a marker")
}

fn read_committed(broker: &mut Bench, tp: TopicPartition, offset: i64) -> u32 {
    let request = Bench::fetch_request(-1, Bench::asked(tp, offset));
    broker.send(FetchRequest { isolation: IsolationLevel::ReadCommitted, ..request }.into())
}

/// Returns three values from a Fetch response: the last stable offset, the first offset of each aborted transaction,
/// and the base offset of each batch.
fn summary(broker: &mut Bench, number: u32) -> Option<(i64, Vec<i64>, Vec<i64>)> {
    let fetched = broker.fetched(number)?;
    assert_eq!(fetched.error, None);
    let first = |aborted: &AbortedTransaction| aborted.first_offset.0;
    let records = fetched.records.iter().map(|batch| batch.header.base_offset.0).collect();
    let stable = fetched.last_stable_offset.expect("the response has a last stable offset").0;
    Some((stable, fetched.aborted.iter().map(first).collect(), records))
}

fn list(broker: &mut Bench, isolation: IsolationLevel, query: OffsetQuery) -> Offset {
    let partitions = vec![(t(0), query, None)];
    let number = broker.send(ListOffsetsRequest { isolation, replica: BrokerId::NONE, partitions }.into());
    match broker.answer(number) {
        Some(Response::ListOffsets(response)) => response.partitions[0].1.expect("it leads").offset,
        other => unreachable!("{other:?}"),
    }
}

/// Returns a leader whose log has two records: a non-transactional record, and then a record of an open transaction.
/// Both are below the high watermark.
fn with_an_open_transaction(release: &str) -> Bench {
    let mut broker = Bench::new(release);
    broker.lead(t(0), 1, &[1, 2]);
    append(&mut broker, plain());
    append(&mut broker, in_transaction(7, 0));
    broker.fetch(2, t(0), 2);
    assert_eq!(broker.high_watermark(t(0)), 2);
    broker
}

#[test]
fn read_committed_waits_for_the_marker_and_gets_the_aborted_transactions() {
    let mut broker = with_an_open_transaction("2.8.2");
    assert_eq!(broker.read(-1, t(0), 0), (None, 2, 2), "read_uncommitted is not held back");
    let number = read_committed(&mut broker, t(0), 0);
    assert_eq!(summary(&mut broker, number), Some((1, vec![], vec![0])));

    let waiting = read_committed(&mut broker, t(0), 1);
    append(&mut broker, in_transaction(8, 0));
    broker.fetch(2, t(0), 3);
    assert_eq!(summary(&mut broker, waiting), None, "the last stable offset has not advanced");
    append(&mut broker, marker(7, ControlRecord::Abort { coordinator_epoch: 0 }));
    assert_eq!(summary(&mut broker, waiting), None, "the marker is not committed");
    broker.fetch(2, t(0), 4);
    assert_eq!(summary(&mut broker, waiting), Some((2, vec![1], vec![1])));

    append(&mut broker, marker(8, ControlRecord::Commit { coordinator_epoch: 0 }));
    broker.fetch(2, t(0), 5);
    let number = read_committed(&mut broker, t(0), 2);
    assert_eq!(summary(&mut broker, number), Some((5, vec![1], vec![2, 3, 4])));
    let number = read_committed(&mut broker, t(0), 4);
    assert_eq!(summary(&mut broker, number), Some((5, vec![], vec![4])));
}

#[test]
fn the_latest_offset_for_read_committed_is_the_last_stable_offset() {
    let (all, committed) = (IsolationLevel::ReadUncommitted, IsolationLevel::ReadCommitted);
    for (release, by_time) in [("0.11.0.0", 1), ("0.11.0.1", -1), ("3.9.2", -1)] {
        let mut broker = with_an_open_transaction(release);
        assert_eq!(list(&mut broker, all, OffsetQuery::Latest), Offset(2), "{release}");
        assert_eq!(list(&mut broker, committed, OffsetQuery::Latest), Offset(1), "{release}");
        assert_eq!(list(&mut broker, committed, OffsetQuery::Earliest), Offset(0), "{release}");
        let late = {
            let partition = broker.manager.partition(t(0)).expect("it leads");
            OffsetQuery::AtOrAfter(partition.log.batches()[1].max_timestamp)
        };
        let found = list(&mut broker, committed, late);
        // Both records in the log have the same timestamp. ListOffsets for that timestamp therefore returns the first
        // record's offset, unless the first record has been deleted.
        assert_eq!(found, Offset(0), "{release}");
        let log = &mut broker.manager.partition_mut(t(0)).expect("it leads").log;
        log.advance_start_offset(Offset(1), &mut *broker.test.env().disk).expect("in the log");
        assert_eq!(list(&mut broker, committed, late), Offset(by_time), "{release}");
    }
}

#[test]
fn a_consumer_of_the_old_message_format_gets_no_transaction_markers() {
    let mut broker = with_an_open_transaction("2.8");
    append(&mut broker, marker(7, ControlRecord::Commit { coordinator_epoch: 0 }));
    append(&mut broker, plain());
    broker.fetch(2, t(0), 4);
    let number = broker.send_version(Bench::fetch_request(-1, Bench::asked(t(0), 0)).into(), 3);
    let records = broker.fetched(number).expect("a response").records;
    assert_eq!(records.iter().map(|entry| entry.header.base_offset.0).collect::<Vec<_>>(), [0, 1, 3]);
}

#[test]
fn a_zstd_topic_refuses_fetch_versions_without_zstd_up_to_3_9() {
    let unsupported = crate::error::ErrorCode::UNSUPPORTED_COMPRESSION_TYPE;
    for (release, version, error) in [("3.9", 9, Some(unsupported)), ("3.9", 10, None), ("4.0", 9, None)] {
        let mut broker = with_an_open_transaction(release);
        let log = &mut broker.manager.partition_mut(t(0)).expect("it leads").log;
        let mut config = log.config().clone();
        config.compression = Some(crate::log::compression::CompressionType::Zstd);
        log.set_config(&config);
        let number = broker.send_version(Bench::fetch_request(-1, Bench::asked(t(0), 0)).into(), version);
        assert_eq!(broker.fetched(number).expect("a response").error, error, "{release}, version {version}");
    }
}
