//! Tests of log compaction in situations that the test cases recorded from Kafka do not cover: crashes, truncation,
//! compression, old message formats and corrupt batches.

use crate::kafka::log_support::{era, orders};
use bytes::Bytes;
use kafka::command::ProducerRecord;
use kafka::config::{BrokerConfig, TopicConfig};
use kafka::disk::Disk;
use kafka::ids::{BrokerId, LeaderEpoch, Offset};
use kafka::log::CleanerStep;
use kafka::log::batch::{MessageFormat, RecordSet};
use kafka::log::compression::CompressionType;
use kafka::log::log_manager::{LOG_DIRECTORY, LogManager};
use kafka::log::partition_log::{LogError, PartitionLog};
use kafka::time::{Time, Timestamp};
use simulator::base::facts::{DiskFault, Survives};
use simulator::base::spec::Journal;
use simulator::engine::disk::SimDisk;
use std::collections::BTreeMap;

const NOW: Timestamp = Timestamp(1_700_000_000_000);

struct Replica {
    release: &'static str,
    config: TopicConfig,
    disk: SimDisk,
    log: PartitionLog,
}

impl Replica {
    /// Creates a compacted log in which twelve batches of two records overwrite five keys, and flushes it.
    fn filled(release: &'static str, journal: Journal, compression: CompressionType) -> Replica {
        let era = era(release);
        let settings = [("cleanup.policy", "compact"), ("internal.segment.bytes", "300")];
        let settings = settings.map(|(name, value)| (name.to_owned(), value.to_owned()));
        let config =
            BrokerConfig::new(&era, BrokerId(0), &[]).unwrap().topic_defaults.with(&era, &settings).unwrap();
        let mut disk = SimDisk::new().with_journal(journal);
        let mut logs =
            LogManager::open(LOG_DIRECTORY, BrokerId(0), &era, &config, &mut disk, Time::ZERO).unwrap();
        let mut log = logs.manager.create(orders(), &config, Time::ZERO, &mut disk).unwrap();
        for batch in 0..12 {
            let record = |number: u32| ProducerRecord {
                key: Some(
                    format!("key-{}", if number.is_multiple_of(7) { 9 + number } else { number % 5 }).into(),
                ),
                value: Some(format!("value-{number}").into()),
                headers: Vec::new(),
            };
            let records = [record(2 * batch), record(2 * batch + 1)];
            let set = RecordSet::build_at(MessageFormat::of(&era), NOW, &records).compressed(compression);
            log.append_set_as_leader(set, LeaderEpoch(0), Time::ZERO, NOW, &mut disk).unwrap();
        }
        log.flush(Time::ZERO, &mut disk).unwrap();
        disk.fault(DiskFault::WrittenBack);
        Replica { release, config, disk, log }
    }

    fn start_cleaning(&mut self) -> Result<Offset, LogError> {
        let end = self.log.end_offset();
        let cleanable = self.log.cleanable(end, NOW, &self.disk);
        self.log.start_cleaning(&cleanable, 1000, end, NOW, &mut self.disk)
    }

    fn step(&mut self) -> Option<CleanerStep> {
        self.log.continue_cleaning(Time::ZERO, &mut self.disk).unwrap()
    }

    fn clean(&mut self) {
        self.start_cleaning().unwrap();
        while self.step().is_some() {}
    }

    fn restart(&mut self) {
        self.disk.end_of_life();
        let opened = LogManager::open(
            LOG_DIRECTORY,
            BrokerId(0),
            &era(self.release),
            &self.config,
            &mut self.disk,
            Time::ZERO,
        );
        self.log = opened.unwrap().logs.remove(0).1;
    }

    /// Reads every record as (offset, key, value).
    fn records(&mut self) -> Vec<(i64, Bytes, Bytes)> {
        let (mut found, mut next) = (Vec::new(), self.log.start_offset());
        loop {
            let batches = self.log.read(next, self.log.end_offset(), u32::MAX, true, &mut self.disk).unwrap();
            let Some(last) = batches.last() else { return found };
            next = last.header.next_offset();
            assert!(batches.iter().all(|batch| batch.is_valid()));
            let records = batches.iter().flat_map(|batch| batch.records().map(Result::unwrap));
            found.extend(records.map(|record| (record.offset.0, record.key.unwrap(), record.value.unwrap())));
        }
    }

    fn temporary_files(&self) -> Vec<String> {
        let is_temporary = |path: &String| path.ends_with(".cleaned") || path.ends_with(".swap");
        self.disk.paths().into_iter().filter(is_temporary).collect()
    }
}

/// Asserts that `after` has only records of `before`, in the same order, and the same latest value of each key.
fn assert_same_state(before: &[(i64, Bytes, Bytes)], after: &[(i64, Bytes, Bytes)], case: &str) {
    let latest = |records: &[(i64, Bytes, Bytes)]| -> BTreeMap<Bytes, Bytes> {
        records.iter().map(|(_, key, value)| (key.clone(), value.clone())).collect()
    };
    assert_eq!(latest(before), latest(after), "{case}");
    assert!(after.is_sorted_by(|one, next| one.0 < next.0), "{case}");
    assert!(after.iter().all(|record| before.contains(record)), "{case}");
}

#[test]
fn a_crash_at_any_step_keeps_the_latest_value_of_every_key() {
    let failures = [None, Some(Survives::Nothing), Some(Survives::SomePrefix), Some(Survives::TornTail)];
    let mut interrupted_swaps = 0;
    for (release, failure) in
        ["2.8.2", "4.4.0"].into_iter().flat_map(|release| failures.map(|one| (release, one)))
    {
        // Interrupt both the first and the second round of compaction. The second round differs, because it merges the
        // segments that the first round has made smaller.
        for (rounds_before, steps) in (0..2).flat_map(|rounds| (0..20).map(move |steps| (rounds, steps))) {
            let mut replica = Replica::filled(release, Journal::InOrder, CompressionType::None);
            let before = replica.records();
            if rounds_before == 1 {
                replica.clean();
                replica.restart();
            }
            replica.start_cleaning().unwrap();
            (0..steps).for_each(|_| drop(replica.step()));
            interrupted_swaps +=
                usize::from(replica.temporary_files().iter().any(|path| path.ends_with(".swap")));
            if let Some(survives) = failure {
                let mut draws = (steps..).map(|number: u64| number.wrapping_mul(0x9e37_79b9_7f4a_7c15));
                replica.disk.power_loss(survives, &mut || draws.next().unwrap());
            }
            let inspected =
                kafka::log::inspect::partition(replica.log.directory(), &mut replica.disk.to_look_at());
            replica.restart();
            let case = format!("{release}, {failure:?}, round {rounds_before}, step {steps}");
            assert_eq!(inspected.unwrap().batches, replica.log.batches(), "{case}");
            assert_eq!((replica.temporary_files(), replica.log.end_offset()), (vec![], Offset(24)), "{case}");
            assert_same_state(&before, &replica.records(), &case);
        }
    }
    assert!(interrupted_swaps > 40, "only {interrupted_swaps} crashes were during a swap");
}

#[test]
fn a_restart_completes_a_swap_but_discards_a_cleaned_file() {
    let first_offsets = |steps: usize| {
        let mut replica = Replica::filled("4.4.0", Journal::InOrder, CompressionType::None);
        replica.start_cleaning().unwrap();
        (0..steps).for_each(|_| drop(replica.step()));
        replica.restart();
        replica.records().iter().map(|record| record.0).take(2).collect::<Vec<_>>()
    };
    assert_eq!(first_offsets(1), [0, 1]);
    assert_eq!(first_offsets(2), [0, 6]);
}

#[test]
fn a_truncation_into_a_closed_segment_aborts_the_round() {
    for steps in 0..5 {
        let mut replica = Replica::filled("4.4.0", Journal::InOrder, CompressionType::None);
        replica.start_cleaning().unwrap();
        (0..steps).for_each(|_| drop(replica.step()));
        replica.log.truncate_to(Offset(8), true, &mut replica.disk).unwrap();
        assert_eq!((replica.step(), replica.temporary_files()), (None, vec![]), "after {steps} steps");
        let in_memory = replica.records();
        replica.restart();
        assert_eq!(replica.records(), in_memory, "after {steps} steps");
    }
}

#[test]
fn a_truncation_into_a_gap_keeps_the_earlier_records() {
    for offset in (2..24).step_by(2) {
        let mut replica = Replica::filled("4.4.0", Journal::InOrder, CompressionType::None);
        replica.clean();
        let mut wanted = replica.records();
        wanted.retain(|(at, ..)| *at < offset);
        replica.log.truncate_to(Offset(offset), true, &mut replica.disk).unwrap();
        replica.restart();
        assert_eq!(replica.records(), wanted, "truncated to {offset}");
    }
}

#[test]
fn a_truncation_lowers_the_cleaner_checkpoint() {
    let mut replica = Replica::filled("4.4.0", Journal::InOrder, CompressionType::None);
    replica.clean();
    assert_eq!(replica.log.cleaner_checkpoint(), Some(replica.log.active_segment().base));
    replica.log.truncate_to(Offset(8), true, &mut replica.disk).unwrap();
    assert_eq!(replica.log.cleaner_checkpoint(), Some(Offset(6)));
}

#[test]
fn compressed_batches_and_old_formats_are_compacted() {
    for release in ["0.10.2", "2.8.2"] {
        for compression in [CompressionType::None, CompressionType::Gzip, CompressionType::Lz4] {
            let case = format!("{release}, {compression:?}");
            let mut replica = Replica::filled(release, Journal::InOrder, compression);
            let before = replica.records();
            replica.clean();
            let after = replica.records();
            assert!(after.len() < before.len() - 8, "{case}");
            assert_same_state(&before, &after, &case);
            replica.restart();
            assert_eq!(replica.records(), after, "{case}");
            let first = replica.log.read(Offset(0), Offset(24), 1, true, &mut replica.disk).unwrap();
            assert_eq!(CompressionType::of(first[0].header.attributes), Some(compression), "{case}");
        }
    }
}

#[test]
fn a_batch_that_cannot_be_decoded_fails_the_round_and_changes_nothing() {
    let mut replica = Replica::filled("4.4.0", Journal::InOrder, CompressionType::None);
    let first = replica.log.segments().next().unwrap().log;
    replica.disk.write_at(first, 61, &[0x7e]).unwrap();
    let batches = replica.log.batches().to_vec();
    assert_eq!(replica.start_cleaning(), Err(LogError::Corrupt));
    assert_eq!((replica.step(), replica.log.batches()), (None, &batches[..]));
}
