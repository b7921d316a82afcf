//! Tests which log files remain after retention, and how a topic's settings make a leader validate and convert records.

use crate::kafka::log_support::{append, batch, config, disk, new_log, values};
use kafka::config::TopicConfig;
use kafka::ids::{LeaderEpoch, Offset};
use kafka::log::compression::CompressionType;
use kafka::log::partition_log::LogError;
use kafka::log::{InvalidRecords, records};
use kafka::time::{Micros, Time, Timestamp};

#[test]
fn deleted_files_stay_until_their_delay_has_passed() {
    let (mut disk, hour) = (disk(), Micros::from_millis(3_600_000));
    let mut log = new_log("3.9.1", &TopicConfig { retention_ms: Some(hour), ..config() }, &mut disk);
    append(&mut log, batch(3, "old", 1000), 0, &mut disk);
    assert!(!log.exceeds_retention(Offset(3), Timestamp(3_601_002), &disk));
    assert!(!log.exceeds_retention(Offset(2), Timestamp(3_601_003), &disk));
    let deleted = log.apply_retention(Offset(3), Time::ZERO, Timestamp(3_601_003), &mut disk).unwrap();
    assert_eq!((deleted.len(), log.start_offset(), log.size()), (1, Offset(3), 0));

    let due = Time::ZERO + Micros::from_millis(60_000);
    assert_eq!(log.next_file_removal(), Some(due));
    for (now, files) in [(due - Micros(1), 3), (due, 0)] {
        log.remove_deleted_files(now, &mut disk).unwrap();
        assert_eq!(disk.paths().iter().filter(|path| path.ends_with(".deleted")).count(), files);
    }
}

#[test]
fn timestamps_are_checked_against_both_limits() {
    let limit = Some(Micros::from_millis(100));
    let check = |config: &TopicConfig| {
        let log = new_log("3.9.1", config, &mut disk());
        [-1, 899, 900, 1100, 1101].map(|time| {
            log.validate_records(&batch(1, "v", time).into(), Timestamp(1000))
                == Err(InvalidRecords::Timestamp)
        })
    };
    let both = TopicConfig { timestamp_difference_max: limit, ..config() };
    assert_eq!(check(&both), [false, true, false, false, true]);
    assert_eq!(
        check(&TopicConfig { timestamp_before_max: limit, ..config() }),
        [false, true, false, false, false]
    );
    assert_eq!(
        check(&TopicConfig { timestamp_after_max: limit, ..config() }),
        [false, false, false, false, true]
    );
    assert_eq!(check(&TopicConfig { log_append_time: true, ..both }), [false; 5]);
}

#[test]
fn a_leader_converts_a_batch_to_the_compression_type_of_the_topic() {
    let plain = batch(50, "value", 1);
    let gzip = records::compressed(&plain, CompressionType::Gzip);
    for (sent, wanted) in
        [(&plain, CompressionType::Lz4), (&gzip, CompressionType::Lz4), (&gzip, CompressionType::None)]
    {
        let mut disk = disk();
        let mut log = new_log("3.9.1", &TopicConfig { compression: Some(wanted), ..config() }, &mut disk);
        let stored = append(&mut log, sent.clone(), 0, &mut disk);
        assert_eq!((CompressionType::of(stored.header.attributes), stored.is_valid()), (Some(wanted), true));
        assert_eq!(values(&log, &mut disk).len(), 50);
    }

    let small =
        TopicConfig { compression: Some(CompressionType::None), max_message_bytes: gzip.size(), ..config() };
    let mut disk = disk();
    let appended = new_log("3.9.1", &small, &mut disk).append_as_leader(
        gzip,
        LeaderEpoch(0),
        Time::ZERO,
        Timestamp(1),
        &mut disk,
    );
    assert_eq!(appended, Err(LogError::TooLarge));
}
