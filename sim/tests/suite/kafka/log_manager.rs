//! Tests a broker's log directory across restarts.

use crate::kafka::log_support::{append, batch, config, era, write};
use kafka::disk::{Disk, DiskError};
use kafka::ids::{BrokerId, Offset, TopicPartition};
use kafka::log::inspect;
use kafka::log::log_manager::{LOG_DIRECTORY, LogManager, OpenError, Opened, has_topic_ids};
use kafka::log::partition_log::{LogError, PartitionLog};
use kafka::log::partition_metadata::TopicId;
use kafka::time::Time;
use simulator::base::facts::{DiskFault, Survives};
use simulator::engine::disk::SimDisk;
use std::collections::BTreeMap;

fn open(release: &str, disk: &mut SimDisk) -> Result<Opened, OpenError> {
    LogManager::open(LOG_DIRECTORY, BrokerId(1), &era(release), &config(), disk, Time::ZERO)
}

fn partition(number: i32) -> TopicPartition {
    TopicPartition::new("orders", number)
}

fn text(disk: &SimDisk, name: &str) -> Option<String> {
    let bytes = disk.read_path(&format!("{LOG_DIRECTORY}/{name}"))?;
    Some(String::from_utf8(bytes.to_vec()).expect("text"))
}

/// Sets up a broker's log directory as it is before the first restart: creates two logs, flushes all of one and half of
/// the other, and writes the checkpoint files.
fn first_life(release: &str, disk: &mut SimDisk) -> (LogManager, Vec<PartitionLog>) {
    let mut manager = open(release, disk).expect("a new disk").manager;
    let mut logs = Vec::new();
    for number in 0..2 {
        let mut log = manager.create(partition(number), &config(), Time::ZERO, disk).expect("no fault");
        append(&mut log, batch(3, "flushed", 1000), 0, disk);
        log.flush(Time::ZERO, disk).expect("no fault");
        logs.push(log);
    }
    append(&mut logs[1], batch(3, "not flushed", 2000), 0, disk);
    manager.checkpoint_recovery_points(&logs, disk).expect("no fault");
    let high_watermarks = [(partition(0), Offset(3)), (partition(1), Offset(2))];
    manager.checkpoint_high_watermarks(high_watermarks, &mut Default::default(), disk).expect("no fault");
    (manager, logs)
}

#[test]
fn a_new_disk_is_clean_and_records_its_broker_id() {
    for (release, ours) in [("0.10.2.1", true), ("3.9.1", true)] {
        let mut disk = SimDisk::new();
        let opened = open(release, &mut disk).expect("a new disk");
        assert_eq!((opened.clean, opened.logs.len()), (ours, 0));
        let again = open(release, &mut disk).expect("the same broker can reopen the directory");
        assert!(!again.clean, "the first incarnation did not shut down cleanly");
        let other =
            LogManager::open(LOG_DIRECTORY, BrokerId(2), &era(release), &config(), &mut disk, Time::ZERO);
        assert!(matches!(other, Err(OpenError::InconsistentBrokerId { found: Some(BrokerId(1)) })));
        write(&mut disk, "/kafka-logs/meta.properties", b"\xff\xfe");
        assert!(matches!(open(release, &mut disk), Err(OpenError::InconsistentBrokerId { found: None })));
    }
}

#[test]
fn a_restart_after_a_clean_shutdown_loads_the_logs_and_checkpoints() {
    for release in ["0.10.2.1", "0.11.0.3", "2.7.2", "2.8.1", "3.9.1"] {
        let mut disk = SimDisk::new();
        let (manager, mut logs) = first_life(release, &mut disk);
        for log in &mut logs {
            log.close(Time::ZERO, &mut disk).expect("no fault");
        }
        manager.checkpoint_recovery_points(&logs, &mut disk).expect("no fault");
        manager.mark_clean_shutdown(&mut disk).expect("no fault");
        disk.end_of_life();
        let opened = open(release, &mut disk).expect("the log opens");
        assert!(opened.clean);
        assert_eq!(
            text(&disk, ".kafka_cleanshutdown"),
            None,
            "the clean shutdown file is deleted at startup"
        );
        let ends: Vec<_> =
            opened.logs.iter().map(|(partition, log, _)| (*partition, log.end_offset())).collect();
        assert_eq!(ends, [(partition(0), Offset(3)), (partition(1), Offset(6))]);
        assert!(opened.logs.iter().all(|(_, _, report)| report.from.is_none()));
        let expected = BTreeMap::from([(partition(0), Offset(3)), (partition(1), Offset(2))]);
        assert_eq!(opened.high_watermarks, expected);
        let epochs = text(&disk, "orders-0/leader-epoch-checkpoint");
        assert_eq!(epochs.as_deref(), (release != "0.10.2.1").then_some("0\n1\n0 0\n"), "{release}");
    }
}

#[test]
fn a_power_failure_loses_unflushed_data() {
    for release in ["0.11.0.3", "3.9.1"] {
        let mut disk = SimDisk::new();
        first_life(release, &mut disk);
        disk.power_loss(Survives::Nothing, &mut || 0);
        let seen = inspect::log_directory(LOG_DIRECTORY, &mut disk.to_look_at()).expect("readable");
        assert_eq!(seen.values().map(|log| log.batches.len()).collect::<Vec<_>>(), [1, 1]);
        let opened = open(release, &mut disk).expect("the log opens");
        assert!(!opened.clean);
        assert!(
            opened.logs.iter().all(|(_, log, report)| log.end_offset() == Offset(3) && report.cut_bytes == 0)
        );
        // Before 3.0, Kafka does not flush the directory after it renames a new checkpoint file into place. The power
        // loss therefore discards the checkpoint in those releases.
        let known = opened.high_watermarks.len();
        assert_eq!(known, if release == "3.9.1" { 2 } else { 0 }, "{release}");
    }
}

#[test]
fn a_failed_load_keeps_the_clean_shutdown_file_only_before_2_8() {
    for (release, stays) in [("2.7.2", true), ("2.8.0", false)] {
        let mut disk = SimDisk::new();
        let (manager, _) = first_life(release, &mut disk);
        manager.mark_clean_shutdown(&mut disk).expect("no fault");
        disk.end_of_life();
        write(&mut disk, "/kafka-logs/orders-1/leader-epoch-checkpoint", b"nonsense");
        let failed = open(release, &mut disk);
        assert!(
            matches!(failed, Err(OpenError::Malformed { partition: Some(failed) }) if failed == partition(1))
        );
        assert_eq!(text(&disk, ".kafka_cleanshutdown").is_some(), stays, "{release}");
    }
}

#[test]
fn only_optional_checkpoints_may_be_malformed() {
    let mut disk = SimDisk::new();
    first_life("2.8.1", &mut disk);
    disk.end_of_life();
    write(&mut disk, "/kafka-logs/recovery-point-offset-checkpoint", b"0\nx");
    write(&mut disk, "/kafka-logs/log-start-offset-checkpoint", b"9\n");
    let opened = open("2.8.1", &mut disk).expect("recovery starts at offset 0");
    assert!(opened.logs.iter().all(|(_, _, report)| report.from == Some(Offset(0))));
    disk.end_of_life();
    write(&mut disk, "/kafka-logs/replication-offset-checkpoint", b"0\n1\n");
    assert!(matches!(open("2.8.1", &mut disk), Err(OpenError::Malformed { partition: None })));
}

#[test]
fn start_offsets_are_checkpointed_from_0_11_on() {
    for (release, start) in [("0.10.2.2", 0), ("0.11.0.0", 2)] {
        let mut disk = SimDisk::new();
        let (manager, mut logs) = first_life(release, &mut disk);
        logs[1].advance_start_offset(Offset(2), &mut disk).expect("the offset is in the log");
        manager.checkpoint_log_start_offsets(&logs, &mut disk).expect("no fault");
        let expected = (start > 0).then_some("0\n1\norders 1 2\n");
        assert_eq!(text(&disk, "log-start-offset-checkpoint").as_deref(), expected);
        disk.end_of_life();
        let opened = open(release, &mut disk).expect("the log opens");
        assert_eq!(opened.logs[1].1.start_offset(), Offset(start));
    }
}

#[test]
fn a_deleted_partition_is_removed_after_a_minute() {
    let mut disk = SimDisk::new();
    let (mut manager, logs) = first_life("2.8.1", &mut disk);
    manager.delete(&logs[0], Time(5), &mut disk).expect("no fault");
    let again = manager
        .create(partition(0), &config(), Time(6), &mut disk)
        .expect("the partition can be created again at once");
    manager.delete(&again, Time(7), &mut disk).expect("no fault");
    let names = |disk: &mut SimDisk| {
        let names = disk.list(LOG_DIRECTORY).expect("the directory exists");
        names.into_iter().filter(|name| name.starts_with("orders")).collect::<Vec<_>>()
    };
    let deleted = |number: u32| format!("orders-0.{number:032}-delete");
    assert_eq!(names(&mut disk), [deleted(0), deleted(1), "orders-1".to_owned()]);
    assert_eq!(manager.next_deletion(), Some(Time(60_000_005)));
    manager.delete_due(Time(60_000_006), &mut disk).expect("no fault");
    assert_eq!(names(&mut disk), [deleted(1), "orders-1".to_owned()]);
    // After a restart, the broker completes the deletions that were still pending.
    disk.end_of_life();
    let mut opened = open("2.8.1", &mut disk).expect("the log opens");
    assert_eq!(opened.logs.len(), 1);
    assert_eq!(opened.manager.next_deletion(), Some(Time(60_000_000)));
    opened.manager.delete_due(Time(60_000_000), &mut disk).expect("no fault");
    assert_eq!(names(&mut disk), ["orders-1"]);
}

#[test]
fn topic_ids_are_kept_from_2_8_on() {
    let mut disk = SimDisk::new();
    let (_, mut logs) = first_life("2.8.1", &mut disk);
    assert!(has_topic_ids(era("2.8.1").release));
    let id = TopicId::parse("w4Rv4KV2QqG2B7s7VHdLcQ").expect("an id");
    logs[0].assign_topic_id(id, &mut disk).expect("no fault");
    let written = text(&disk, "orders-0/partition.metadata");
    assert_eq!(written.as_deref(), Some("version: 0\ntopic_id: w4Rv4KV2QqG2B7s7VHdLcQ"));
    disk.end_of_life();
    let opened = open("2.8.1", &mut disk).expect("the log opens");
    assert_eq!((opened.logs[0].1.topic_id(), opened.logs[1].1.topic_id()), (Some(id), None));
    assert!(!has_topic_ids(era("2.7.2").release));
}

#[test]
fn disk_errors_are_returned_to_the_caller() {
    let mut disk = SimDisk::new();
    let (manager, mut logs) = first_life("2.8.1", &mut disk);
    disk.fault(DiskFault::Full(true));
    let append = logs[0].append_as_leader(
        batch(1, "x", 1),
        kafka::ids::LeaderEpoch(0),
        Time::ZERO,
        kafka::time::Timestamp(1),
        &mut disk,
    );
    assert_eq!(append, Err(LogError::Disk(DiskError::Full)));
    let old = text(&disk, "replication-offset-checkpoint");
    let failed =
        manager.checkpoint_high_watermarks([(partition(0), Offset(9))], &mut Default::default(), &mut disk);
    assert_eq!(failed, Err(LogError::Disk(DiskError::Full)));
    assert_eq!(text(&disk, "replication-offset-checkpoint"), old, "the old checkpoint must be kept");
    disk.fault(DiskFault::Broken(true));
    disk.end_of_life();
    assert!(matches!(open("2.8.1", &mut disk), Err(OpenError::Disk(DiskError::Io))));
}
