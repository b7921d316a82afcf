//! Tests of the retention and compaction checkers, on hand-made logs.
//!
//! A compacted log is written as text, with one batch for each offset:
//!
//! - `a=1` is a record.
//! - `a=` is a tombstone.
//! - `ta=1` is a transactional record.
//! - `C` is a commit marker, and `A` is an abort marker.
//! - `-` is a batch that is not stored.

use super::*;
use kafka::config::TopicConfig;
use kafka::log::records::ControlRecord;
use kafka::time::Micros;
use simulator::checkers::properties::compaction_keeps_latest::Cleaning;
use simulator::history::observation::cleanup::{CleanupHistory, Stored};
use simulator::history::observation::clocks::Clock;
use simulator::history::observation::contents::Content;
use simulator::history::observation::logical_log;
use simulator::history::observation::logical_log::rebuild;

const PRODUCER: (i64, i16) = (7, 0);

fn batch_at(offset: usize, cell: &str) -> Option<RecordBatch> {
    let marker = |control: ControlRecord| control.build(PRODUCER.0, PRODUCER.1, Timestamp(0));
    let mut batch = match cell.split_once('=') {
        Some((key, value)) => {
            let bytes = |text: &str| Some(Bytes::from(text.to_owned())).filter(|bytes| !bytes.is_empty());
            let record = ProducerRecord {
                key: bytes(key.trim_start_matches('t')),
                value: bytes(value),
                headers: Vec::new(),
            };
            let plain = records::build_at(Timestamp(0), &[record]);
            if key.starts_with('t') { records::transactional(&plain, PRODUCER) } else { plain }
        }
        None if cell == "C" => marker(ControlRecord::Commit { coordinator_epoch: 0 })?,
        None if cell == "A" => marker(ControlRecord::Abort { coordinator_epoch: 0 })?,
        None => return None,
    };
    (batch.header.base_offset, batch.header.partition_leader_epoch) = (Offset(offset as i64), LeaderEpoch(0));
    Some(batch)
}

/// A test fixture: three in-sync replicas of a compacted partition.
struct Compacted {
    small: Small,
    cleanup: CleanupHistory,
}

impl Compacted {
    /// Creates three replicas that each have the log that `text` describes. All records of that log are committed.
    fn new(text: &str) -> Compacted {
        let end = text.split_whitespace().count() as i64;
        let mut all = Compacted { small: Small::new([""; 3], 0, end), cleanup: CleanupHistory::default() };
        let batches = all.read(text);
        let committed =
            batches.iter().map(|&batch| Committed { batch, at: Time(1), by: NodeId(1), minimum: 1 });
        all.small.committed_log().committed = committed.collect();
        for seen in &mut all.small.committed_log().replicas {
            (seen.batches, seen.end) = (batches.clone(), Offset(end));
            all.cleanup.stored.insert(
                seen.node,
                Stored {
                    batches: batches.clone(),
                    replacements: 0,
                    active_base: seen.end,
                    delete_retention: kafka::time::Micros(0),
                },
            );
        }
        all
    }

    fn read(&mut self, text: &str) -> Log {
        let batches = text.split_whitespace().enumerate().filter_map(|(offset, cell)| batch_at(offset, cell));
        let read = |batch: RecordBatch| {
            let info = BatchInfo::of(&batch.header);
            self.cleanup
                .contents
                .insert(info, Arc::new(Content::of(&batch, Time::ZERO).expect("the batch is valid")));
            info
        };
        batches.map(read).collect()
    }

    /// Simulates compaction by replacing a broker's log with the log that `text` describes. Returns the violations that
    /// the checker of the property `compaction-keeps-latest` reports.
    fn clean(&mut self, broker: u16, text: &str, wall: Option<Timestamp>) -> String {
        let (node, after) = (NodeId(broker), self.read(text));
        let Compacted { small: Small { nodes, history, ledger, force, findings, .. }, cleanup } = self;
        let committed_log = history.committed_log_mut(partition());
        let (stored, end): (Vec<BatchInfo>, _) =
            (after.iter().copied().collect(), committed_log.committed_end());
        let cleaned = logical_log::Cleaning::Below(end);
        let change =
            rebuild(cleanup, committed_log, usize::from(broker) - 1, &stored, (Offset::ZERO, end), cleaned);
        assert_eq!(
            change,
            (committed_log.committed.len(), Vec::new()),
            "compaction does not change the logical log"
        );
        let before = std::mem::replace(&mut cleanup.stored.get_mut(&node).expect("a replica").batches, after);
        let cleaning = Cleaning {
            node,
            before: &before,
            clock: wall.map(|wall| Clock { wall, jumps: &[] }),
            delete_retention: Micros::ZERO,
            is_indexed: &|_, _| true,
        };
        let mut context = Context::new(Time(5), EventId(1), nodes, ledger, force, findings);
        let outcome = compaction_keeps_latest::on_cleaning(&cleaning, committed_log, cleanup, &mut context);
        outcome.expect("the log has changed").store(cleanup);
        reports(findings)
    }

    /// Compares the replicas' compacted logs. Returns the violations that the checker of the property
    /// `compacted-replicas-agree` reports.
    fn compare(&mut self) -> String {
        let Compacted { small: Small { nodes, history, ledger, force, findings, .. }, cleanup } = self;
        let mut context = Context::new(Time(5), EventId(1), nodes, ledger, force, findings);
        compacted_replicas_agree::check(
            history.committed_log_mut(partition()),
            cleanup,
            &|_, _| Some(Offset::ZERO),
            &mut context,
        );
        reports(findings)
    }
}

fn reports(findings: &mut Findings) -> String {
    findings.violations.drain(..).flat_map(|finding| finding.report).collect()
}

fn assert_reports(found: &str, wanted: &str, case: &str) {
    assert!(found.contains(wanted) && found.is_empty() == wanted.is_empty(), "{case}: {found:?}");
}

#[test]
fn the_cleaner_may_remove_only_replaced_aborted_and_expired_records() {
    for (before, after, wanted) in [
        ("a=1 b=1 a=2", "- b=1 a=2", ""),
        ("a=1 b=1 a=2", "a=1 - a=2", "removed the latest value of key \"b\""),
        ("a=1 b=1 a=2", "- b=9 a=2", "changed the offset, the order or the contents"),
        ("a=1 a= b=1", "- - b=1", ""),
        ("a=1 a= b=1", "a=1 - b=1", "kept the key's value at offset 0"),
        ("a=1 ta=2 A", "a=1 - A", ""),
        ("a=1 ta=2 A", "- - A", "removed the latest value of key \"a\""),
        ("ta=1 C a=2", "- - a=2", ""),
        ("ta=1 C b=2", "ta=1 - b=2", "removed the commit marker of producer id 7, but kept"),
    ] {
        assert_reports(&Compacted::new(before).clean(1, after, None), wanted, after);
    }
}

#[test]
fn from_3_1_a_tombstone_needs_a_delete_horizon_to_expire() {
    for (release, wanted) in [("2.8.2", ""), ("3.9.1", "before delete.retention.ms had passed")] {
        let mut all = Compacted::new("a=1 a= b=1");
        all.small.nodes.slots[1].era = Era::parse(release).expect("a release");
        assert_reports(&all.clean(1, "- - b=1", Some(Timestamp(9))), wanted, release);
    }
}

#[test]
fn replicas_may_compact_at_different_times_but_must_not_miss_a_tombstone_or_marker() {
    for (appended, leader, follower, wanted) in [
        ("a=1 a= b=1", "- - b=1", "- a= b=1", ""),
        ("a=1 a= b=1", "- - b=1", "a=1 - b=1", "(lost tombstone): broker-2 has the value of key \"a\""),
        ("ta=1 A tb=1 C", "- - tb=1 C", "- A tb=1 C", ""),
        ("ta=1 A tb=1 C", "- - tb=1 C", "ta=1 - tb=1 C", "(lost abort marker): broker-2"),
        ("ta=1 C a=2 tb=1 A", "- - a=2 tb=1 A", "ta=1 - a=2 tb=1 A", "(lost commit marker): broker-2"),
        ("ta=1 C a=2 tb=1 C", "- - a=2 tb=1 C", "ta=1 - a=2 tb=1 C", ""),
        ("ta=1 A b=1", "- - b=1", "ta=1 - b=1", "(open transaction): broker-2"),
    ] {
        let mut all = Compacted::new(appended);
        all.clean(1, leader, None);
        all.clean(2, follower, None);
        assert_reports(&all.compare(), wanted, follower);
        all.small.committed_log().replicas[0].start = Offset(1);
        assert_reports(&all.compare(), "", "retention has deleted the first record on the leader");
    }
}

#[test]
fn a_power_failure_may_undo_a_deletion_and_complete_a_swap_but_not_lose_a_latest_value() {
    let restart = |first_kept: usize, stored: &str| {
        let mut all = Compacted::new("a=1 b=1 a=2 c=1");
        let stored: Vec<BatchInfo> = all.read(stored).iter().copied().collect();
        all.small.committed_log().replicas[0].batches.drop_front(first_kept);
        let (offsets, cleaning) = ((Offset::ZERO, Offset(4)), logical_log::Cleaning::OrLoss(Offset(3)));
        let (_, dropped) =
            rebuild(&mut all.cleanup, all.small.committed_log(), 0, &stored, offsets, cleaning);
        dropped.iter().map(|batch| batch.base_offset.0).collect::<Vec<_>>()
    };
    assert_eq!(restart(2, "a=1 b=1 a=2 c=1"), [0; 0]);
    assert_eq!(restart(0, "- b=1 a=2 c=1"), [0; 0]);
    assert_eq!(restart(0, "a=1 - a=2 c=1"), [1]);
    assert_eq!(restart(0, "- - a=2 c=1"), [0, 1], "a lost segment is not the work of the cleaner");
}

#[test]
fn retention_may_delete_only_committed_records_that_exceed_a_limit() {
    let era = Era::parse("3.9.1").expect("a release");
    let defaults = kafka::config::BrokerConfig::new(&era, BrokerId(1), &[])
        .expect("the defaults are valid")
        .topic_defaults;
    // In each test case, retention runs at time 1000 and deletes two batches. Each batch has 70 bytes and timestamp 0.
    // After the deletion, 100 bytes remain in the log.
    for (settings, high_watermark, wanted) in [
        (&[("retention.ms", "999")][..], 2, ""),
        (&[("retention.ms", "1000")], 2, "only 1000 ms old"),
        (&[("retention.bytes", "100")], 2, ""),
        (&[("retention.bytes", "101")], 2, "only 100 bytes follow it"),
        (&[("retention.ms", "999")], 1, "not committed"),
        (&[("retention.ms", "999"), ("cleanup.policy", "compact")], 2, "does not include delete"),
    ] {
        let settings: Vec<_> =
            settings.iter().map(|&(name, value)| (name.to_owned(), value.to_owned())).collect();
        let config: TopicConfig = defaults.with(&era, &settings).expect("the settings are valid");
        let deletion = retention_allows::Deletion {
            batches: &log("a0 b0"),
            start: Offset::ZERO,
            high_watermark: Offset(high_watermark),
            remaining_bytes: 100,
            wall: Timestamp(1000),
            config: &config,
        };
        let Small { nodes, ledger, force, findings, .. } = &mut Small::new([""; 3], 0, 0);
        let mut context = Context::new(Time(5), EventId(1), nodes, ledger, force, findings);
        retention_allows::on_deletion(NodeId(1), partition(), &deletion, &mut context);
        assert_reports(&reports(findings), wanted, wanted);
    }
}
