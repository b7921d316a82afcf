//! Tests with complete log directories that real Kafka wrote. The simulated log reads them, and writes the same bytes.

use crate::kafka::log_support::{
    cases, config, disk, era, facts, hex, number, recorded, rules, vector, write,
};
use bytes::Bytes;
use kafka::command::ProducerRecord;
use kafka::config::TopicConfig;
use kafka::disk::Disk;
use kafka::ids::{BrokerId, LeaderEpoch, Offset, TopicPartition};
use kafka::log::batch::{MessageFormat, RecordBatch, RecordSet};
use kafka::log::log_manager::{LOG_DIRECTORY, LogManager, OpenError};
use kafka::log::partition_log::{BatchInfo, LogError, PartitionLog};
use kafka::log::partition_metadata::{self, TopicId};
use kafka::log::recovery::{Known, Recovery};
use kafka::log::{checkpoint, inspect, message_set, producer_state, records};
use kafka::time::{Micros, Time, Timestamp};
use serde_json::Value;
use simulator::engine::disk::SimDisk;

fn partition(case: &str) -> TopicPartition {
    TopicPartition::new(case, 0)
}

/// Returns a simulated disk that holds a copy of one log directory that real Kafka wrote.
fn with_recorded(set: &str, case: &str) -> SimDisk {
    let mut disk = disk();
    disk.create_directory(&format!("{LOG_DIRECTORY}/{case}-0")).expect("no fault");
    for (name, bytes) in recorded(set, case) {
        write(&mut disk, &format!("{LOG_DIRECTORY}/{case}-0/{name}"), &bytes);
    }
    disk
}

fn expected_batches(facts: &Value) -> Vec<BatchInfo> {
    let mut expected = Vec::new();
    for (name, file) in facts["files"].as_object().expect("files") {
        if name.ends_with(".log") {
            expected.extend(file["batches"].as_array().expect("batches").iter().map(|batch| BatchInfo {
                base_offset: Offset(number(&batch["baseOffset"])),
                last_offset: Offset(number(&batch["lastOffset"])),
                epoch: LeaderEpoch(number(&batch["partitionLeaderEpoch"]) as i32),
                crc: number(&batch["crc"]) as u32,
                size: number(&batch["size"]) as u32,
                max_timestamp: Timestamp(number(&batch["maxTimestamp"])),
                is_transactional: batch["isTransactional"] == true,
                is_control: batch["isControl"] == true,
            }));
        }
    }
    expected.sort();
    expected
}

fn open(
    case: &str,
    config: &TopicConfig,
    known: Known,
    disk: &mut SimDisk,
) -> Result<(PartitionLog, Recovery), LogError> {
    PartitionLog::open(LOG_DIRECTORY, partition(case), config, rules("3.9.1"), known, Time::ZERO, disk)
}

const CLEAN: Known = Known { clean: true, recovery_point: Offset::ZERO, start_offset: Offset::ZERO };
const UNCLEAN: Known = Known { clean: false, ..CLEAN };

#[test]
fn every_recorded_directory_matches_its_facts_file() {
    let all = cases("log-dir");
    assert_eq!(all.len(), 22);
    for case in &all {
        let facts = facts("log-dir", case);
        let expected = expected_batches(&facts);
        let mut disk = with_recorded("log-dir", case);
        let before: Vec<_> = disk.paths().into_iter().map(|path| (disk.read_path(&path), path)).collect();

        let seen = inspect::partition(&format!("{LOG_DIRECTORY}/{case}-0"), &mut disk).expect("readable");
        assert_eq!(seen.batches, expected, "{case}");
        assert_eq!(seen.damaged, [], "{case}");

        let (log, report) = open(case, &config(), CLEAN, &mut disk).expect("the log opens");
        assert_eq!(log.batches(), expected, "{case}");
        assert_eq!(report.cut_bytes, 0, "{case}");
        let end = expected.last().map_or(log.start_offset(), |last| last.last_offset + 1);
        assert_eq!(log.end_offset(), end, "{case}");
        let after: Vec<_> = disk.paths().into_iter().map(|path| (disk.read_path(&path), path)).collect();
        let epoch_file = |path: &str| path.ends_with("leader-epoch-checkpoint");
        for (before, after) in before.iter().zip(&after).filter(|(before, _)| !epoch_file(&before.1)) {
            assert_eq!(before, after, "{case}: opening after a clean shutdown must change nothing");
        }
        let text = facts["files"]["partition.metadata"]["text"].as_str();
        let id = text.and_then(|text| text.rsplit_once(' ')).and_then(|(_, id)| TopicId::parse(id));
        assert_eq!(log.topic_id(), id, "{case}");
        assert_eq!(partition_metadata::read(log.directory(), &mut disk), Ok(id), "{case}");

        let (log, report) = open(case, &config(), UNCLEAN, &mut disk).expect("the log opens");
        assert_eq!(log.batches(), expected, "{case}: every batch passes its CRC");
        assert_eq!((report.cut_bytes, report.deleted_segments), (0, 0), "{case}");
    }
}

#[test]
fn producer_state_matches_kafkas_snapshots() {
    let mut compared = 0;
    for case in ["idempotent", "leader-epochs", "roll-by-size", "roll-by-time"] {
        let mut disk = with_recorded("log-dir", case);
        let snapshots: Vec<String> =
            disk.paths().into_iter().filter(|path| path.ends_with(producer_state::SUFFIX)).collect();
        for path in &snapshots {
            let bytes = disk.read_path(path).expect("a listed file exists");
            let producers = producer_state::decode(&bytes).expect("data written by Kafka can be decoded");
            let sorted = producer_state::encode(producers.iter());
            assert_eq!(sorted.len(), bytes.len(), "{path}");
            assert!(producers.len() > 1 || sorted == bytes, "{path}");
            compared += producers.len();
            assert_eq!(producer_state::decode(&bytes[1..]), None);
        }
        // Delete all producer state snapshots and reopen the log. The producer state that is rebuilt from the log's
        // batches must match the newest of the deleted snapshots.
        let newest = snapshots.last().expect("a snapshot").clone();
        let expected = producer_state::decode(&disk.read_path(&newest).expect("a listed file exists"))
            .expect("the snapshot can be decoded");
        snapshots.iter().for_each(|path| disk.delete(path).expect("the file exists"));
        let (log, _) = open(case, &config(), UNCLEAN, &mut disk).expect("the log opens");
        for (id, entry) in &expected {
            let ours = &log.producers().known()[id];
            assert_eq!((ours.epoch, ours.batches.back()), (entry.epoch, entry.batches.back()), "{case}");
        }
    }
    assert!(compared > 5, "{compared}");
}

#[test]
fn records_match_the_facts_file() {
    let mut compared = 0;
    for case in cases("log-dir") {
        let facts = facts("log-dir", &case);
        let mut disk = with_recorded("log-dir", &case);
        let (log, _) = open(&case, &config(), CLEAN, &mut disk).expect("the log opens");
        for (name, file) in facts["files"].as_object().expect("files") {
            for expected in file["batches"].as_array().into_iter().flatten() {
                assert!(name.ends_with(".log"));
                if expected["compression"] != "none" {
                    continue;
                }
                let offset = Offset(number(&expected["baseOffset"]));
                let read =
                    log.read(offset, Offset(i64::MAX), 0, true, &mut disk).expect("the offset is in the log");
                assert_eq!(read.len(), 1, "{case} {offset}");
                let append_time = expected["timestampType"] == "LogAppendTime";
                let records = expected["records"].as_array().expect("records");
                assert_eq!(read[0].records().count(), records.len(), "{case} {offset}");
                for (record, expected) in read[0].records().zip(records) {
                    let record = record.expect("decodable");
                    assert_eq!(record.offset.0, number(&expected["offset"]), "{case}");
                    if !append_time {
                        assert_eq!(record.timestamp.0, number(&expected["timestamp"]), "{case}");
                    }
                    assert!(same(&expected["key"], record.key.as_deref()), "{case} {offset}");
                    assert!(same(&expected["value"], record.value.as_deref()), "{case} {offset}");
                    compared += 1;
                }
            }
        }
    }
    assert!(compared > 300, "{compared}");
}

/// Whether `bytes` match a value in the JSON description of a real log directory: null, `{"utf8": text}`, `{"hex":
/// digits}`, or plain text. For a long value, the description has only its length, hash and first characters.
fn same(value: &Value, bytes: Option<&[u8]>) -> bool {
    let (text, is_hex) = match (value.get("utf8"), value.get("hex")) {
        (Some(text), _) => (text, false),
        (None, Some(digits)) => (digits, true),
        (None, None) => (value, false),
    };
    let decode = |text: &str| if is_hex { hex(text) } else { text.as_bytes().to_vec() };
    match (text, bytes) {
        (Value::Null, bytes) => bytes.is_none(),
        (Value::String(text), bytes) => bytes == Some(&decode(text)),
        (long, bytes) => bytes.is_some_and(|bytes| {
            (bytes.len() << u8::from(is_hex)) as i64 == number(&long["length"])
                && bytes.starts_with(&decode(long["head"].as_str().expect("a long value has a `head`")))
        }),
    }
}

/// Rebuilds the bytes that were produced to a real Kafka cluster from their JSON description. For a long value, the
/// description has only the first characters (`head`). Such a value is `line-N;` repeated for 800 consecutive numbers,
/// and `head` shows the first number.
fn given(value: &Value) -> Option<Bytes> {
    let text = match (value, value["hex"].as_str(), value["head"].as_str()) {
        (Value::Null, ..) => return None,
        (Value::String(text), ..) => text.clone(),
        (_, Some(digits), _) => return Some(hex(digits).into()),
        (_, None, Some(head)) => {
            let first = head.trim_start_matches("line-").split(';').next().expect("a line");
            let first: u32 = first.parse().expect("a number");
            (first..first + 800).map(|number| format!("line-{number};")).collect()
        }
        _ => panic!("bytes: {value}"),
    };
    let bytes = Bytes::from(text.into_bytes());
    assert!(same(value, Some(&bytes)), "{value}");
    Some(bytes)
}

/// Returns the batches that were produced to the real cluster, rebuilt from the JSON description of their records.
fn produced(facts: &Value) -> Vec<RecordBatch> {
    let steps = facts["steps"].as_array().expect("steps");
    let produced = steps.iter().filter_map(|step| step["produce"].as_array());
    produced
        .map(|batch| {
            let record = |facts: &Value| {
                let headers = facts["h"].as_array().into_iter().flatten();
                let record = ProducerRecord {
                    key: given(&facts["k"]),
                    value: given(&facts["v"]),
                    headers: headers
                        .map(|pair| (pair[0].as_str().expect("a name").to_owned(), given(&pair[1])))
                        .collect(),
                };
                (Timestamp(number(&facts["ts"])), record)
            };
            records::build(&batch.iter().map(record).collect::<Vec<_>>())
        })
        .collect()
}

/// Copies the producer id, epoch and base sequence of a real batch to `batch`. They are all that an idempotent producer
/// adds to a batch.
fn with_producer(batch: RecordBatch, recorded: &Value) -> RecordBatch {
    let mut header = batch.header;
    header.producer_id = number(&recorded["producerId"]);
    header.producer_epoch = number(&recorded["producerEpoch"]) as i16;
    header.base_sequence = number(&recorded["baseSequence"]) as i32;
    records::seal(header, batch.records)
}

/// Returns the settings that the topic had in the real cluster that wrote the log directory.
fn settings(facts: &Value) -> TopicConfig {
    let mut config = config();
    let set = |name: &str| {
        facts["topicConfigs"][name].as_str().map(|value| value.parse::<u64>().expect("a number"))
    };
    if let Some(bytes) = set("internal.segment.bytes").or_else(|| set("segment.bytes")) {
        config.segment_bytes = bytes;
    }
    if let Some(millis) = set("segment.ms") {
        config.segment_ms = Micros::from_millis(millis as i64);
    }
    if let Some(bytes) = set("index.interval.bytes") {
        config.index_interval_bytes = bytes;
    }
    config.log_append_time = facts["topicConfigs"]["message.timestamp.type"] == "LogAppendTime";
    config
}

/// Repeats on a simulated log what a real broker did to the test directory `case`, and asserts that both wrote the same
/// files. The operations are:
/// 1. Append every batch.
/// 2. Advance the log start offset, if the real broker received a DeleteRecords request.
/// 3. Restart after a clean shutdown, restart after a kill, and shut down cleanly.
///
/// In the test directory `leader-epochs`, some batches are appended between the restarts.
fn relive(case: &str, batches: Vec<RecordBatch>) -> PartitionLog {
    let facts = facts("log-dir", case);
    let config = settings(&facts);
    let mut disk = disk();
    let recorded_batches: Vec<&Value> = facts["files"]
        .as_object()
        .expect("files")
        .iter()
        .filter(|(name, _)| name.ends_with(".log"))
        .flat_map(|(_, file)| file["batches"].as_array().expect("batches"))
        .collect();
    assert_eq!(batches.len(), recorded_batches.len(), "{case}");
    let rules = rules("3.9.1");
    let create = PartitionLog::create(LOG_DIRECTORY, partition(case), &config, rules, Time::ZERO, &mut disk);
    let mut log = create.expect("no fault");
    let mut lives = [0, 2, 4].into_iter().peekable();
    log.assign_epoch(LeaderEpoch(lives.next().expect("there is a first epoch")), &mut disk)
        .expect("no fault");
    for (batch, recorded) in batches.into_iter().zip(recorded_batches) {
        let epoch = number(&recorded["partitionLeaderEpoch"]) as i32;
        while log.latest_epoch() != Some(LeaderEpoch(epoch)) {
            log = next_life(
                case,
                log,
                lives.next().expect("every recorded epoch follows a restart"),
                &config,
                &mut disk,
            );
        }
        let batch = with_producer(batch, recorded);
        let wall = Timestamp(number(&recorded["maxTimestamp"]));
        log.append_as_leader(batch, LeaderEpoch(epoch), Time::ZERO, wall, &mut disk).expect("no fault");
    }
    let deleted = facts["steps"].as_array().into_iter().flatten();
    for before in deleted.filter_map(|step| step["deleteRecords before"].as_i64()) {
        log.advance_start_offset(Offset(before), &mut disk).expect("the offset is in the log");
    }
    for epoch in lives {
        log = next_life(case, log, epoch, &config, &mut disk);
    }
    log.close(Time::ZERO, &mut disk).expect("no fault");

    let mut compared = 0;
    for (name, bytes) in recorded("log-dir", case) {
        if [".log", ".index", ".timeindex", ".txnindex", "-checkpoint"]
            .iter()
            .any(|suffix| name.ends_with(suffix))
        {
            let ours = disk.read_path(&format!("{LOG_DIRECTORY}/{case}-0/{name}"));
            assert_eq!(ours.as_deref(), Some(&bytes[..]), "{case}/{name}");
            compared += 1;
        }
        if name.ends_with(producer_state::SUFFIX) {
            compared += usize::from(has_snapshot(case, &name, &bytes, &disk));
        }
    }
    let ours = disk.paths().into_iter().filter(|path| path.contains(&format!("/{case}-0/")));
    assert_eq!(ours.count(), compared, "{case}: the number of files");
    log
}

/// Asserts that a producer state snapshot from real Kafka matches the simulator's file of the same name. Returns
/// whether the simulator wrote that file. The file may be missing only if Kafka's snapshot contains no producers.
///
/// Kafka writes such an empty snapshot, for example, after all producer ids have expired. That can happen in the test
/// data, because its records have old timestamps.
fn has_snapshot(case: &str, name: &str, bytes: &[u8], disk: &SimDisk) -> bool {
    let known = producer_state::decode(bytes).expect("data written by Kafka can be decoded");
    let Some(ours) = disk.read_path(&format!("{LOG_DIRECTORY}/{case}-0/{name}")) else {
        assert!(known.is_empty(), "{case}/{name}");
        return false;
    };
    // If a snapshot has several producers, Kafka writes them in hash map order. Such snapshots are therefore decoded
    // before they are compared.
    match known.len() {
        0 => {}
        1 => assert_eq!(ours, bytes, "{case}/{name}"),
        _ => assert_eq!(producer_state::decode(&ours), Some(known), "{case}/{name}"),
    }
    true
}

/// Simulates a broker restart: reopens a partition log and starts the leader epoch `epoch`. As in the real cluster that
/// wrote the test data, a clean shutdown precedes epoch 2, and a kill precedes epoch 4.
fn next_life(
    case: &str,
    mut log: PartitionLog,
    epoch: i32,
    config: &TopicConfig,
    disk: &mut SimDisk,
) -> PartitionLog {
    let clean = epoch == 2;
    if clean {
        log.close(Time::ZERO, disk).expect("no fault");
    }
    let known = Known { clean, recovery_point: log.recovery_point(), start_offset: log.start_offset() };
    drop(log);
    disk.end_of_life();
    let (mut log, report) = open(case, config, known, disk).expect("the log opens");
    assert_eq!(report.from.is_some(), !clean);
    log.assign_epoch(LeaderEpoch(epoch), disk).expect("no fault");
    log
}

/// The names of the test log directories, written by real Kafka, whose batches are uncompressed and not idempotent. The
/// tests can rebuild such batches from a description of their records.
const PLAIN: [&str; 8] = [
    "codec-none",
    "sparse-index",
    "roll-by-size",
    "roll-by-time",
    "leader-epochs",
    "log-append-time",
    "compact-before",
    "delete-records",
];

/// The real log directories whose batches are compressed (by the client or the broker), idempotent or transactional.
/// The tests append these batches as the broker received them.
const OPAQUE: [&str; 8] = [
    "codec-gzip",
    "codec-lz4",
    "codec-snappy",
    "codec-zstd",
    "log-append-time-lz4",
    "broker-recompress-gzip",
    "idempotent",
    "transactions",
];

/// The real log directories that the log cleaner, a coordinator or a KRaft controller wrote. The tests only read them.
const READ_ONLY: [&str; 6] = [
    "compacted",
    "compacted-idempotent-gzip",
    "compacted-tombstone-gone",
    "__consumer_offsets",
    "__transaction_state",
    "__cluster_metadata",
];

#[test]
fn the_same_appends_give_the_same_files() {
    let mut all: Vec<&str> = [&PLAIN[..], &OPAQUE, &READ_ONLY].concat();
    all.sort_unstable();
    assert_eq!(all, cases("log-dir"), "every recorded directory is in one of the lists");
    let plain = PLAIN.map(|case| relive(case, produced(&facts("log-dir", case))));
    // For compressed, idempotent or transactional batches, the test cannot build the producer's bytes from the records.
    // Instead, it copies the batches from the real Kafka log and removes the values that the broker assigned.
    let opaque = OPAQUE.map(|case| relive(case, arrived(case)));

    let logs = [plain, opaque].concat();
    let mut disk = disk();
    let opened =
        LogManager::open(LOG_DIRECTORY, BrokerId(1), &era("3.9.1"), &config(), &mut disk, Time::ZERO);
    let manager = opened.expect("an empty directory").manager;
    manager.checkpoint_recovery_points(&logs, &mut disk).expect("no fault");
    let ends = logs.iter().map(|log| (log.partition(), log.end_offset()));
    manager.checkpoint_high_watermarks(ends, &mut Default::default(), &mut disk).expect("no fault");
    manager.checkpoint_log_start_offsets(&logs, &mut disk).expect("no fault");
    for (name, entries) in [
        ("recovery-point-offset-checkpoint", 16),
        ("replication-offset-checkpoint", 16),
        ("log-start-offset-checkpoint", 1),
    ] {
        let theirs =
            std::fs::read(vector(&format!("log-dir/log-dir-root/{name}"))).expect("the test vector exists");
        let theirs = sorted_lines(&theirs);
        let ours =
            sorted_lines(&disk.read_path(&format!("{LOG_DIRECTORY}/{name}")).expect("the file is written"));
        assert_eq!((&ours[0], &ours[1]), (&theirs[0], &entries.to_string()), "{name}");
        assert!(ours[2..].iter().all(|line| theirs[2..].contains(line)), "{name}: {ours:?}");
        assert_eq!(ours.len(), 2 + entries, "{name}");
    }
}

/// Reads a log directory that real Kafka wrote, and returns its batches as the producer sent them. The offsets, leader
/// epochs and append times that the broker assigned are removed.
fn arrived(case: &str) -> Vec<RecordBatch> {
    const LOG_APPEND_TIME: i16 = 1 << 3;
    let mut disk = with_recorded("log-dir", case);
    let (log, _) = open(case, &config(), CLEAN, &mut disk).expect("the log opens");
    let stamped: Vec<Offset> = log.batches().iter().map(|batch| batch.base_offset).collect();
    let mut batches = Vec::new();
    for offset in stamped {
        let read = log.read(offset, Offset(i64::MAX), 0, true, &mut disk).expect("the offset is in the log");
        let RecordBatch { mut header, records, .. } = read[0].clone();
        header.base_offset = Offset::ZERO;
        header.partition_leader_epoch = LeaderEpoch::NONE;
        header.attributes &= !LOG_APPEND_TIME;
        batches.push(records::seal(header, records));
    }
    batches
}

#[test]
fn the_start_offset_trims_the_epoch_file() {
    let mut disk = with_recorded("log-dir", "delete-records");
    let path = format!("{LOG_DIRECTORY}/delete-records-0/leader-epoch-checkpoint");
    let recorded = disk.read_path(&path);
    let untrimmed = "0\n2\n0 0\n4 29\n";
    write(&mut disk, &path, untrimmed.as_bytes());
    let known = Known { start_offset: Offset(5), ..CLEAN };
    let (mut log, _) = open("delete-records", &config(), known, &mut disk).expect("the log opens");
    assert_eq!(log.start_offset(), Offset(5));
    log.assign_epoch(LeaderEpoch(4), &mut disk).expect("no fault");
    log.advance_start_offset(Offset(7), &mut disk).expect("the offset is in the log");
    assert_eq!(disk.read_path(&path), recorded);
    assert_eq!(log.read(Offset(6), Offset(29), 1, true, &mut disk), Err(LogError::OutOfRange));
    assert_eq!(log.advance_start_offset(Offset(30), &mut disk), Err(LogError::OutOfRange));
}

#[test]
fn checkpoints_of_a_log_directory_have_the_same_lines() {
    for (set, broker) in [("log-dir", None), (OLD, Some(BrokerId(1)))] {
        let mut disk = disk();
        for name in [
            "recovery-point-offset-checkpoint",
            "replication-offset-checkpoint",
            "log-start-offset-checkpoint",
        ] {
            let Ok(bytes) = std::fs::read(vector(&format!("{set}/log-dir-root/{name}"))) else {
                assert_eq!((set, name), (OLD, "log-start-offset-checkpoint"));
                continue;
            };
            let path = format!("{LOG_DIRECTORY}/{name}");
            write(&mut disk, &path, &bytes);
            let offsets =
                checkpoint::read_offsets(&path, &mut disk).expect("data written by Kafka can be decoded");
            let (written, flush) = (&mut Default::default(), rules("3.9.1").directory_flush);
            checkpoint::write_offsets(LOG_DIRECTORY, name, offsets, written, flush, &mut disk)
                .expect("no fault");
            let ours = disk.read_path(&path).expect("the file is written");
            assert_eq!(sorted_lines(&ours), sorted_lines(&bytes), "{set}/{name}");
        }
        let properties = std::fs::read(vector(&format!("{set}/log-dir-root/meta.properties")))
            .expect("the test vector exists");
        write(&mut disk, &format!("{LOG_DIRECTORY}/meta.properties"), &properties);
        let opened =
            LogManager::open(LOG_DIRECTORY, BrokerId(1), &era("2.0"), &config(), &mut disk, Time::ZERO);
        match broker {
            Some(_) => assert!(opened.is_ok_and(|opened| !opened.clean)),
            // A ZooKeeper-mode broker cannot open a KRaft broker's log directory, because its `meta.properties`
            // (version 1) has `node.id` instead of `broker.id`.
            None => assert!(matches!(opened, Err(OpenError::InconsistentBrokerId { found: None }))),
        }
    }
}

const OLD: &str = "log-dir-0.10.2.2";

#[test]
fn directories_of_0_10_2_match_their_facts_files() {
    let all = cases(OLD);
    assert_eq!(all.len(), 8);
    for case in &all {
        let facts = facts(OLD, case);
        let mut expected = Vec::new();
        for (name, bytes) in recorded(OLD, case) {
            let Some(batches) = facts["files"][&name]["batches"].as_array() else { continue };
            let bytes = Bytes::from(bytes);
            let read = message_set::read_all(&bytes);
            assert_eq!(read.len(), batches.len(), "{case}/{name}");
            let mut position = 0;
            for (message, facts) in read.iter().zip(batches) {
                assert_eq!(position as i64, number(&facts["position"]), "{case}");
                position += message.size();
                assert_eq!(i64::from(message.header.magic), number(&facts["magic"]), "{case}");
                assert_eq!(i64::from(message.header.attributes), number(&facts["attributes"]), "{case}");
                // For a compressed message set, Kafka reports the offset of the last inner record as `baseOffset`. Take
                // the base offset from the first inner record instead.
                let inner = facts["inner"].as_array().map_or(std::slice::from_ref(facts), Vec::as_slice);
                let base_offset = Offset(number(inner[0].get("offset").unwrap_or(&facts["baseOffset"])));
                assert_eq!(message.records().count(), inner.len(), "{case}");
                for (read, facts) in message.records().zip(inner) {
                    let (read, record) = (read.expect("decodable"), &facts["records"][0]);
                    assert_eq!(read.offset.0, facts.get("offset").map_or(base_offset.0, number), "{case}");
                    assert!(same(&record["key"], read.key.as_deref()), "{case}");
                    assert!(same(&record["value"], read.value.as_deref()), "{case}");
                }
                expected.push(BatchInfo {
                    base_offset,
                    last_offset: Offset(number(&facts["lastOffset"])),
                    epoch: LeaderEpoch::NONE,
                    crc: number(&facts["crc"]) as u32,
                    size: number(&facts["size"]) as u32,
                    max_timestamp: Timestamp(number(&facts["timestamp"])),
                    is_transactional: false,
                    is_control: false,
                });
            }
            assert_eq!(position, bytes.len() as u64);
        }
        // Opens the log in the release that wrote it, and in a newer release as after an upgrade.
        for (release, known) in [("0.10.2.2", CLEAN), ("0.10.2.2", UNCLEAN), ("2.8.1", UNCLEAN)] {
            let mut disk = with_recorded(OLD, case);
            let (rules, settings) = (rules(release), settings(&facts));
            let opened = PartitionLog::open(
                LOG_DIRECTORY,
                partition(case),
                &settings,
                rules,
                known,
                Time::ZERO,
                &mut disk,
            );
            let (log, report) = opened.expect("the log opens");
            assert_eq!(log.batches(), expected, "{case}: every entry passes its CRC");
            assert_eq!((report.cut_bytes, report.deleted_segments), (0, 0), "{case}");
            assert_eq!(log.epochs(), [], "{case}");
            for (name, bytes) in recorded(OLD, case) {
                let now = disk.read_path(&format!("{LOG_DIRECTORY}/{case}-0/{name}"));
                if known.clean || name.ends_with(".log") {
                    assert_eq!(now.as_deref(), Some(&bytes[..]), "{case}/{name}");
                }
            }
            let read = log
                .read(Offset(1), log.end_offset(), u32::MAX, true, &mut disk)
                .expect("the offset is in the log");
            assert_eq!(
                read.iter().map(info).collect::<Vec<_>>(),
                in_first_segment(&log, Offset(1)),
                "{case}"
            );
        }
    }
}

/// Returns the batches of the log's first segment from offset `from` on.
fn in_first_segment(log: &PartitionLog, from: Offset) -> Vec<BatchInfo> {
    let next = log.segments().nth(1).map_or(log.end_offset(), |segment| segment.base);
    let in_it = |info: &&BatchInfo| info.last_offset >= from && info.last_offset < next;
    log.batches().iter().filter(in_it).copied().collect()
}

fn info(batch: &RecordBatch) -> BatchInfo {
    BatchInfo::of(&batch.header)
}

/// Returns the message sets that a 0.10.2 producer sent in each step, rebuilt from the records. A compressed entry
/// cannot be rebuilt, because our compression library produces different bytes than Kafka's. Such an entry is copied
/// from the recorded log, without the fields that the broker set.
fn sent_in_v1(case: &str, facts: &Value) -> Vec<RecordSet> {
    let steps = facts["steps"].as_array().expect("steps");
    let records = steps.iter().map(|step| {
        let records = step["produce"].as_array().expect("records").iter().map(|facts| {
            let (key, value) = (given(&facts["k"]), given(&facts["v"]));
            (Timestamp(number(&facts["ts"])), ProducerRecord { key, value, headers: Vec::new() })
        });
        records.collect::<Vec<_>>()
    });
    if facts["steps"][0]["producerConfig"]["compression.type"].as_str().is_none_or(|kind| kind == "none") {
        return records.map(|records| RecordSet::build(MessageFormat::V1, &records)).collect();
    }
    let files: Vec<_> = recorded(OLD, case).into_iter().filter(|(name, _)| name.ends_with(".log")).collect();
    assert_eq!(files.len(), 1, "{case}");
    let entries = message_set::read_all(&Bytes::from(files[0].1.clone()));
    assert_eq!(entries.len(), steps.len(), "{case}");
    let as_sent = |(entry, records): (RecordBatch, Vec<(Timestamp, ProducerRecord)>)| {
        let mut header = entry.header;
        header.base_offset = Offset::ZERO;
        header.last_offset_delta = records.len() as i32 - 1;
        header.attributes &= !records::LOG_APPEND_TIME;
        header.max_timestamp =
            records.iter().map(|(timestamp, _)| *timestamp).max().expect("at least one record");
        RecordSet::Messages(vec![records::seal(header, entry.records)])
    };
    entries.into_iter().zip(records).map(as_sent).collect()
}

/// Writes the records of every topic to a simulated 0.10.2.2 broker and shuts it down cleanly. All files must equal
/// those that real Kafka wrote.
#[test]
fn the_same_appends_give_the_same_files_in_0_10_2() {
    let mut disk = SimDisk::new();
    let opened =
        LogManager::open(LOG_DIRECTORY, BrokerId(1), &era("0.10.2.2"), &config(), &mut disk, Time::ZERO);
    let mut manager = opened.expect("a new disk").manager;
    let mut logs = Vec::new();
    for case in cases(OLD) {
        let facts = facts(OLD, &case);
        let settings = settings(&facts);
        let mut log = manager.create(partition(&case), &settings, Time::ZERO, &mut disk).expect("no fault");
        for (step, set) in sent_in_v1(&case, &facts).into_iter().enumerate() {
            let results = facts["steps"][step]["results"].as_array().expect("results");
            let base_offset = log.end_offset();
            assert_eq!(
                base_offset.0,
                number(&results[0]["offset"]),
                "{case}: the offset in the produce response"
            );
            let wall = Timestamp(number(&results[0]["timestamp"]));
            log.append_set_as_leader(set, LeaderEpoch(0), Time::ZERO, wall, &mut disk).expect("no fault");
            assert_eq!(log.end_offset() - base_offset, results.len() as i64, "{case}");
        }
        logs.push(log);
    }
    for log in &mut logs {
        log.close(Time::ZERO, &mut disk).expect("no fault");
    }
    manager.checkpoint_recovery_points(&logs, &mut disk).expect("no fault");
    let ends = logs.iter().map(|log| (log.partition(), log.end_offset()));
    manager.checkpoint_high_watermarks(ends, &mut Default::default(), &mut disk).expect("no fault");
    manager.mark_clean_shutdown(&mut disk).expect("no fault");

    let mut compared = 0;
    for case in cases(OLD) {
        for (name, bytes) in recorded(OLD, &case) {
            let ours = disk.read_path(&format!("{LOG_DIRECTORY}/{case}-0/{name}"));
            assert_eq!(ours.as_deref(), Some(&bytes[..]), "{case}/{name}");
            compared += 1;
        }
    }
    assert_eq!(compared, 8 * 3 + 5 * 3, "8 first segments and 5 rolled ones, with 3 files each");
    let ours = disk.paths().into_iter().filter(|path| path.contains("-0/"));
    assert_eq!(ours.count(), compared, "the number of files");
    for name in ["recovery-point-offset-checkpoint", "replication-offset-checkpoint"] {
        let theirs =
            std::fs::read(vector(&format!("{OLD}/log-dir-root/{name}"))).expect("the test vector exists");
        let ours = disk.read_path(&format!("{LOG_DIRECTORY}/{name}")).expect("the file is written");
        assert_eq!(sorted_lines(&ours), sorted_lines(&theirs), "{name}");
    }
    let unset = ["log-start-offset-checkpoint", ".kafka_cleanshutdown"].map(|name| {
        let theirs = std::fs::exists(vector(&format!("{OLD}/log-dir-root/{name}"))).expect("readable");
        (theirs, disk.read_path(&format!("{LOG_DIRECTORY}/{name}")).is_some())
    });
    assert_eq!(unset, [(false, false), (true, true)]);
}

/// Returns the lines of a checkpoint file: the version and the count, then the entries in sorted order.
fn sorted_lines(bytes: &[u8]) -> Vec<String> {
    let text = String::from_utf8(bytes.to_vec()).expect("text");
    let mut lines: Vec<String> = text.lines().map(str::to_owned).collect();
    lines[2..].sort();
    lines
}
