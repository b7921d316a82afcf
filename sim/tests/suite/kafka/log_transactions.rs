//! Tests transactions in a partition's log: open and aborted transactions, and their files, compared with real Kafka's.

use crate::kafka::log_support::{batch, config, disk, new_log, orders, rules, vector, write};
use kafka::disk::Disk;
use kafka::era::Era;
use kafka::error::ErrorCode;
use kafka::hash_order::HashOrder;
use kafka::ids::{LeaderEpoch, Offset, TopicPartition};
use kafka::log::batch::{BatchHeader, RecordBatch};
use kafka::log::log_manager::LOG_DIRECTORY;
use kafka::log::partition_log::{LogError, PartitionLog};
use kafka::log::records::{self, ControlRecord, TRANSACTIONAL};
use kafka::log::recovery::Known;
use kafka::log::transaction_index;
use kafka::messages::fetch::AbortedTransaction;
use kafka::time::{Time, Timestamp};
use kafka::transaction::records::{TransactionLogValue, read_key, write_key};
use simulator::engine::disk::SimDisk;

const CLEAN: Known = Known { clean: true, recovery_point: Offset::ZERO, start_offset: Offset::ZERO };
const UNCLEAN: Known = Known { clean: false, ..CLEAN };

fn open(partition: TopicPartition, release: &str, known: Known, disk: &mut SimDisk) -> PartitionLog {
    let rules = rules(release);
    let opened = PartitionLog::open(LOG_DIRECTORY, partition, &config(), rules, known, Time::ZERO, disk);
    opened.expect("the log opens").0
}

fn append(log: &mut PartitionLog, batch: RecordBatch, disk: &mut SimDisk) -> Result<Offset, LogError> {
    let epoch = LeaderEpoch(0);
    let appended = log.append_as_leader(batch, epoch, Time::ZERO, Timestamp(1), disk)?;
    Ok(appended.header.base_offset)
}

/// Appends one transactional record of a producer.
fn send(
    log: &mut PartitionLog,
    producer: (i64, i16),
    sequence: i32,
    disk: &mut SimDisk,
) -> Result<Offset, LogError> {
    let numbered = records::numbered(&batch(1, "r", 1_000), producer, sequence);
    let attributes = numbered.header.attributes | TRANSACTIONAL;
    append(log, records::seal(BatchHeader { attributes, ..numbered.header }, numbered.records), disk)
}

const ABORT: ControlRecord = ControlRecord::Abort { coordinator_epoch: 3 };
const COMMIT: ControlRecord = ControlRecord::Commit { coordinator_epoch: 3 };

fn end(
    log: &mut PartitionLog,
    (id, epoch): (i64, i16),
    marker: ControlRecord,
    disk: &mut SimDisk,
) -> Result<Offset, LogError> {
    append(log, marker.build(id, epoch, Timestamp(2_000)).expect("a marker"), disk)
}

fn aborted(first_offset: i64, producer_id: i64) -> AbortedTransaction {
    AbortedTransaction { first_offset: Offset(first_offset), producer_id }
}

/// Returns three values of a log: its last stable offset given `high_watermark`, its open transactions, and its aborted
/// transactions.
fn seen(
    log: &PartitionLog,
    high_watermark: i64,
) -> (Offset, Vec<(i64, i16, Offset)>, Vec<AbortedTransaction>) {
    let open = log.open_transactions().collect();
    let aborted = log.aborted_transactions(Offset::ZERO, log.end_offset());
    (log.last_stable_offset(Offset(high_watermark)), open, aborted)
}

/// The transactional log directories that real Kafka wrote, each identified by its release and its name.
const RECORDED: [(&str, &str); 6] = [
    ("0.11.0.3", "abort"),
    ("0.11.0.3", "open-transaction-holds-back"),
    ("2.8.2", "open-transaction-holds-back"),
    ("2.8.2", "second-producer-fences"),
    ("2.8.2", "coordinator-killed-prepared"),
    ("4.4.0", "side-by-side"),
];

fn recorded(release: &str, case: &str) -> Vec<(String, Vec<u8>)> {
    let directory = vector(&format!("log-dir-transactions/{release}/{case}-0"));
    let files = std::fs::read_dir(directory)
        .expect("the test vector exists")
        .map(|entry| entry.expect("readable").path());
    let name = |path: &std::path::Path| path.file_name().expect("a file").to_string_lossy().into_owned();
    let mut files: Vec<_> =
        files.map(|path| (name(&path), std::fs::read(&path).expect("readable"))).collect();
    files.sort();
    files
}

/// Reads the batches from a partition directory that real Kafka wrote, each with its leader epoch.
///
/// Each batch is restored to its form before the leader appended it, so its base offset is 0. Transaction markers are
/// rebuilt by the simulator's code.
fn sent(release: &str, case: &str) -> Vec<(LeaderEpoch, RecordBatch)> {
    let partition = TopicPartition::new(case, 0);
    let mut disk = disk();
    disk.create_directory(&format!("{LOG_DIRECTORY}/{partition}")).expect("no fault");
    for (name, bytes) in recorded(release, case) {
        write(&mut disk, &format!("{LOG_DIRECTORY}/{partition}/{name}"), &bytes);
    }
    let log = open(partition, release, CLEAN, &mut disk);
    let batches = log
        .read(Offset::ZERO, log.end_offset(), u32::MAX, true, &mut disk)
        .expect("the offset is in the log");
    let as_sent = |batch: RecordBatch| {
        let BatchHeader { producer_id, producer_epoch, max_timestamp, .. } = batch.header;
        let marker = ControlRecord::of(&batch)
            .map(|marker| marker.build(producer_id, producer_epoch, max_timestamp).expect("a marker"));
        let header = BatchHeader { base_offset: Offset::ZERO, ..batch.header };
        (batch.header.partition_leader_epoch, marker.unwrap_or(records::seal(header, batch.records)))
    };
    batches.into_iter().map(as_sent).collect()
}

#[test]
fn the_same_appends_give_kafkas_files() {
    for (release, case) in RECORDED {
        let partition = TopicPartition::new(case, 0);
        let mut disk = disk();
        let settings = config();
        let rules = rules(release);
        let made = PartitionLog::create(LOG_DIRECTORY, partition, &settings, rules, Time::ZERO, &mut disk);
        let mut log = made.expect("no fault");
        let batches = sent(release, case);
        let mut life = batches[0].0;
        for (epoch, batch) in batches {
            if epoch != life {
                log = open(partition, release, UNCLEAN, &mut disk);
                life = epoch;
            }
            log.append_as_leader(batch, epoch, Time::ZERO, Timestamp(1), &mut disk)
                .expect("the append succeeds");
        }
        log.close(Time::ZERO, &mut disk).expect("no fault");
        let files = recorded(release, case);
        for (name, bytes) in &files {
            let ours = disk.read_path(&format!("{LOG_DIRECTORY}/{partition}/{name}"));
            assert_eq!(ours.as_deref(), Some(&bytes[..]), "{release} {case}/{name}");
        }
        let ours = disk.paths().into_iter().filter(|path| path.contains(&format!("/{partition}/")));
        assert_eq!(
            ours.count(),
            files.len() + 1,
            "{release} {case}: the recording omits only the leader epoch checkpoint"
        );
    }
}

#[test]
fn transaction_log_records_are_encoded_as_in_kafka() {
    for (release, version) in [("0.11.0.3", 0), ("2.8.2", 0), ("4.4.0", 1)] {
        let batches = sent(release, "__transaction_state");
        assert!(batches.len() > 50);
        for record in batches.iter().flat_map(|(_, batch)| batch.records()) {
            let record = record.expect("data written by Kafka can be decoded");
            let (key, value) = (record.key.expect("a key"), record.value.expect("a value"));
            assert_eq!(
                write_key(&read_key(&key).expect("a key").expect("the key has a transactional id")),
                key
            );
            let read = TransactionLogValue::read(&value).expect("a value");
            let order = HashOrder::of_transactions(&Era::parse(release).expect("a release"));
            assert_eq!(read.write(version, order), value, "{release}");
        }
    }
}

#[test]
fn a_transaction_holds_back_the_last_stable_offset_until_its_marker_is_committed() {
    let mut disk = disk();
    let mut log = new_log("3.9.2", &config(), &mut disk);
    let (one, two) = ((7, 0), (8, 0));
    append(&mut log, batch(2, "plain", 1), &mut disk).expect("the append succeeds");
    send(&mut log, one, 0, &mut disk).expect("the producer's first batch is accepted");
    send(&mut log, two, 0, &mut disk).expect("the producer's first batch is accepted");
    send(&mut log, one, 1, &mut disk).expect("the next batch is accepted");
    assert_eq!(seen(&log, 1), (Offset(1), vec![(7, 0, Offset(2)), (8, 0, Offset(3))], vec![]));
    assert_eq!(log.open_transaction(8), Some(Offset(3)));
    assert_eq!(log.open_transaction(9), None);

    assert_eq!(end(&mut log, one, ABORT, &mut disk), Ok(Offset(5)));
    assert_eq!(seen(&log, 5), (Offset(2), vec![(8, 0, Offset(3))], vec![aborted(2, 7)]));
    assert_eq!(seen(&log, 6).0, Offset(3));
    assert_eq!(end(&mut log, two, COMMIT, &mut disk), Ok(Offset(6)));
    assert_eq!(seen(&log, 6).0, Offset(3));
    assert_eq!(seen(&log, 7), (Offset(7), vec![], vec![aborted(2, 7)]));

    assert_eq!(log.aborted_transactions(Offset(5), Offset(6)), [aborted(2, 7)]);
    assert_eq!(log.aborted_transactions(Offset(6), Offset(7)), []);
    assert_eq!(log.aborted_transactions(Offset(0), Offset(2)), []);

    log.forget(Offset(7), None);
    assert_eq!(log.last_stable_offset(Offset(7)), Offset(7));
    assert!(!log.has_forgettable(Offset(7), None));
}

#[test]
fn stale_producer_and_coordinator_epochs_are_rejected() {
    let mut disk = disk();
    let mut log = new_log("3.9.2", &config(), &mut disk);
    send(&mut log, (7, 1), 0, &mut disk).expect("the producer's first batch is accepted");
    let refused = |error| Err(LogError::Sequence(error));
    let plain = records::numbered(&batch(1, "plain", 1), (7, 1), 1);
    assert_eq!(append(&mut log, plain, &mut disk), refused(ErrorCode::INVALID_TXN_STATE));
    assert_eq!(end(&mut log, (7, 0), ABORT, &mut disk), refused(ErrorCode::INVALID_PRODUCER_EPOCH));
    end(&mut log, (7, 2), ABORT, &mut disk).expect("a newer epoch");
    let old = ControlRecord::Abort { coordinator_epoch: 2 };
    assert_eq!(end(&mut log, (7, 2), old, &mut disk), refused(ErrorCode::TRANSACTION_COORDINATOR_FENCED));
    assert_eq!(send(&mut log, (7, 1), 1, &mut disk), refused(ErrorCode::INVALID_PRODUCER_EPOCH));
    assert_eq!(send(&mut log, (7, 2), 1, &mut disk), refused(ErrorCode::OUT_OF_ORDER_SEQUENCE_NUMBER));
    assert_eq!(send(&mut log, (7, 2), 0, &mut disk), Ok(Offset(2)));
    // The producer's transaction from epoch 2 is still open. The next batch has epoch 3, but joins that open
    // transaction instead of starting a new one.
    assert_eq!(send(&mut log, (7, 3), 0, &mut disk), Ok(Offset(3)));
    assert_eq!(log.open_transactions().collect::<Vec<_>>(), [(7, 3, Offset(2))]);

    let mut old = new_log("2.4.0", &config(), &mut disk);
    end(&mut old, (7, 2), ABORT, &mut disk).expect("a marker of an unknown producer is accepted");
    assert_eq!(send(&mut old, (7, 2), 1, &mut disk), refused(ErrorCode::UNKNOWN_PRODUCER_ID));
}

#[test]
fn the_offsets_topic_does_not_check_sequence_numbers() {
    let mut disk = disk();
    let partition = TopicPartition::new("__consumer_offsets", 0);
    let (settings, rules) = (config(), rules("2.8.2"));
    let made = PartitionLog::create(LOG_DIRECTORY, partition, &settings, rules, Time::ZERO, &mut disk);
    let mut log = made.expect("no fault");
    assert_eq!(send(&mut log, (7, 1), 0, &mut disk), Ok(Offset(0)));
    assert_eq!(send(&mut log, (7, 1), 0, &mut disk), Ok(Offset(1)));
    let refused = LogError::Sequence(ErrorCode::INVALID_PRODUCER_EPOCH);
    assert_eq!(send(&mut log, (7, 0), 0, &mut disk), Err(refused));
}

/// Builds a log of two segments, with an aborted transaction in each, and one open transaction.
fn two_segments(disk: &mut SimDisk) -> PartitionLog {
    let settings = kafka::config::TopicConfig { segment_bytes: 350, ..config() };
    let mut log = new_log("3.9.2", &settings, disk);
    for round in 0..2 {
        send(&mut log, (7, 0), round, disk).expect("the next batch is accepted");
        end(&mut log, (7, 0), ABORT, disk).expect("the transaction is open");
        send(&mut log, (8, 0), round, disk).expect("the next batch is accepted");
    }
    assert_eq!(log.segments().map(|segment| segment.base).collect::<Vec<_>>(), [Offset(0), Offset(4)]);
    log
}

fn indexes(disk: &SimDisk) -> Vec<(String, usize)> {
    let paths = disk.paths().into_iter().filter(|path| path.ends_with(transaction_index::SUFFIX));
    let name = |path: &str| path.rsplit('/').next().expect("a name").trim_start_matches('0').to_owned();
    paths.map(|path| (name(&path), disk.read_path(&path).expect("a listed file exists").len())).collect()
}

#[test]
fn transaction_state_matches_the_log_after_a_crash_a_truncation_and_a_deletion() {
    let mut disk = disk();
    let mut log = two_segments(&mut disk);
    let before = seen(&log, 6);
    assert_eq!(before, (Offset(2), vec![(8, 0, Offset(2))], vec![aborted(0, 7), aborted(3, 7)]));
    let bytes = |disk: &SimDisk| {
        let paths = disk.paths().into_iter().filter(|path| path.ends_with(transaction_index::SUFFIX));
        paths.map(|path| disk.read_path(&path)).collect::<Vec<_>>()
    };
    let files = bytes(&disk);
    assert_eq!(indexes(&disk), [(".txnindex".to_owned(), 34), ("4.txnindex".to_owned(), 34)]);

    for known in [UNCLEAN, CLEAN] {
        let opened = open(orders(), "3.9.2", known, &mut disk);
        assert_eq!((seen(&opened, 6), bytes(&disk)), (before.clone(), files.clone()));
    }
    // A corrupt transaction index is rebuilt.
    write(&mut disk, &format!("{LOG_DIRECTORY}/orders-0/00000000000000000004.txnindex"), &[1; 20]);
    let opened = open(orders(), "3.9.2", CLEAN, &mut disk);
    assert_eq!((seen(&opened, 6), bytes(&disk)), (before, files));

    let mut follower = new_follower(&log, &mut disk);
    assert_eq!(seen(&follower, 6), seen(&log, 6));

    log = open(orders(), "3.9.2", CLEAN, &mut disk);
    log.truncate_to(Offset(4), true, &mut disk).expect("no fault");
    let open_then = vec![(7, 0, Offset(3)), (8, 0, Offset(2))];
    assert_eq!(seen(&log, 4), (Offset(2), open_then, vec![aborted(0, 7)]));
    assert_eq!(indexes(&disk).len(), 4, "an emptied index stays, and the follower has two");
    log.truncate_to(Offset(1), true, &mut disk).expect("no fault");
    assert_eq!(seen(&log, 1), (Offset(0), vec![(7, 0, Offset(0))], vec![]));

    follower.advance_start_offset(Offset(5), &mut disk).expect("the offset is in the log");
    assert_eq!(follower.last_stable_offset(Offset(6)), Offset(5), "never below the log start offset");
    follower.delete_old_segments(&mut disk).expect("no fault");
    assert_eq!(follower.aborted_transactions(Offset(0), Offset(6)), [aborted(3, 7)]);
    follower.truncate_fully_and_start_at(Offset(9), &mut disk).expect("no fault");
    assert_eq!(seen(&follower, 9), (Offset(9), vec![], vec![]));
}

/// Builds and closes a log of one segment, with two aborted transactions at the offsets 0 to 3.
fn two_aborts(disk: &mut SimDisk) {
    let mut log = new_log("3.9.2", &config(), disk);
    for sequence in 0..2 {
        send(&mut log, (7, 0), sequence, disk).expect("the next batch is accepted");
        end(&mut log, (7, 0), ABORT, disk).expect("the transaction is open");
    }
    log.close(Time::ZERO, disk).expect("no fault");
}

#[test]
fn a_truncation_removes_only_the_index_entries_of_truncated_markers() {
    let mut disk = disk();
    two_aborts(&mut disk);
    let mut log = open(orders(), "3.9.2", CLEAN, &mut disk);
    assert_eq!(indexes(&disk), [(".txnindex".to_owned(), 68)]);
    log.truncate_to(Offset(3), true, &mut disk).expect("no fault");
    assert_eq!(seen(&log, 3), (Offset(2), vec![(7, 0, Offset(2))], vec![aborted(0, 7)]));
    assert_eq!(indexes(&disk), [(".txnindex".to_owned(), 34)]);
}

#[test]
fn a_truncation_does_not_restore_a_missing_index_entry() {
    let mut disk = disk();
    two_aborts(&mut disk);
    // A log cleaner with the bug KAFKA-13727 keeps aborted records, but drops their transaction index entries.
    write(&mut disk, &format!("{LOG_DIRECTORY}/orders-0/00000000000000000000.txnindex"), &[]);
    let mut log = open(orders(), "3.9.2", CLEAN, &mut disk);
    assert_eq!(seen(&log, 4), (Offset(4), vec![], vec![]));
    log.truncate_to(Offset(3), true, &mut disk).expect("no fault");
    assert_eq!(seen(&log, 3), (Offset(2), vec![(7, 0, Offset(2))], vec![]));
    assert_eq!(indexes(&disk), [(".txnindex".to_owned(), 0)]);
}

/// Returns a follower that has replicated the whole log.
fn new_follower(leader: &PartitionLog, disk: &mut SimDisk) -> PartitionLog {
    let partition = TopicPartition::new("copy", 0);
    let settings = leader.config().clone();
    let rules = rules("3.9.2");
    let made = PartitionLog::create(LOG_DIRECTORY, partition, &settings, rules, Time::ZERO, disk);
    let mut follower = made.expect("no fault");
    while follower.end_offset() < leader.end_offset() {
        let from = follower.end_offset();
        for batch in
            leader.read(from, leader.end_offset(), u32::MAX, true, disk).expect("the offset is in the log")
        {
            follower.append_as_follower(&batch, Time::ZERO, disk).expect("the next batch is accepted");
        }
    }
    follower
}

#[test]
fn idle_producers_expire_unless_they_have_an_open_transaction() {
    // The test writes to the log with four producer ids. Producer 6 has only a transaction marker. Producer 7 has a
    // record and a commit marker. Producer 8 has an open transaction. Producer 9 has a non-transactional record.
    let known_after = |release, since| {
        let mut disk = disk();
        let mut log = new_log(release, &config(), &mut disk);
        end(&mut log, (6, 1), ABORT, &mut disk).expect("the producer's first batch is accepted");
        send(&mut log, (7, 0), 0, &mut disk).expect("the producer's first batch is accepted");
        end(&mut log, (7, 0), COMMIT, &mut disk).expect("the transaction is open");
        send(&mut log, (8, 0), 0, &mut disk).expect("the producer's first batch is accepted");
        append(&mut log, records::numbered(&batch(1, "plain", 1_500), (9, 0), 0), &mut disk)
            .expect("the producer's first batch is accepted");
        log.forget(Offset::ZERO, Some(Timestamp(since)));
        log.producers().known().keys().copied().collect::<Vec<_>>()
    };
    assert_eq!(known_after("0.11.0.3", 999), [6, 7, 8, 9]);
    assert_eq!(known_after("2.4.0", 999), [7, 8, 9], "a marker does not count as use");
    assert_eq!(known_after("2.4.1", 999), [6, 7, 8, 9]);
    assert_eq!(known_after("2.4.0", 1_500), [8]);
    assert_eq!(known_after("2.4.1", 1_500), [6, 7, 8]);
    assert_eq!(known_after("2.4.1", 2_000), [8]);
}

#[test]
fn a_marker_without_records_counts_as_a_transaction_up_to_2_7() {
    for (release, counts) in [("2.7.1", true), ("2.8.0", false)] {
        let mut disk = disk();
        let mut log = new_log(release, &config(), &mut disk);
        append(&mut log, batch(1, "plain", 1), &mut disk).expect("the append succeeds");
        end(&mut log, (7, 0), ABORT, &mut disk).expect("the producer's first batch is accepted");
        append(&mut log, batch(1, "plain", 1), &mut disk).expect("the append succeeds");
        assert_eq!(log.aborted_transactions(Offset(0), Offset(3)).len(), usize::from(counts), "{release}");
        assert_eq!(indexes(&disk).len(), usize::from(counts), "{release}");
        assert_eq!(log.last_stable_offset(Offset(3)), Offset(3));
        assert_eq!(log.last_stable_offset(Offset(1)), Offset(1));
    }
}
