//! The faults and operator actions that only `trial explore --profile log` generates:
//!
//! - Long absences of a replica.
//! - Crashes during compaction.
//! - Slow consumers.
//! - Forward clock jumps, which make records older.
//! - DeleteRecords requests and changes of retention settings.
//! - Log directory failures, and replica moves between log directories.

use super::settings::{POLICIES, cleanup_settings, has_log_dirs};
use crate::language::grammar::condition::{Condition, SegmentsAre};
use crate::language::grammar::step::{LogDirFault, SetTopic, Step, When};
use crate::language::grammar::words::{Jump, Partition, Span, Table};
use crate::trials::draft::Draft;
use crate::trials::draw::Random;
use crate::trials::random_faults::fault::{Fault, SURVIVALS};
use crate::trials::random_faults::table::FaultKind;
use crate::trials::shape::{LOG_DIRS, READER, broker, broker_role, is_compacted, millis, node};
use crate::trials::steps::{is_down, record_deletion, replica_move, when, when_after};
use kafka::ids::TopicPartition;
use kafka::time::Micros;

/// How long a plan waits for a replica's segment count to change. To crash a broker during compaction, it waits twice:
/// until the count reaches a given number, and then until compaction lowers it.
const CLEANER_WAIT: Micros = Micros::from_millis(6_000);

/// Adds one to four faults to a plan. Topic settings change only if the user gave neither a cluster nor settings.
pub(super) fn add(plan: &mut Draft<'_>, random: &Random) {
    for _ in 0..random.between(1, 4) {
        let (of, replicas) = plan.partition(random);
        let id = random.of(&replicas);
        let spec = plan.cluster.topics.get(of.topic.name());
        let is_cleaned = spec.is_some_and(|spec| is_compacted(&plan.cluster, spec));
        let has_dirs = has_log_dirs(&plan.cluster, &broker(id as u32));
        let window = plan.window.millis();
        let lasts = random.between(window / 6, window / 2);
        let starts = millis(random.between(500, window - lasts));
        let ends = starts + millis(lasts);
        let mut kind = random.weighed(&[
            (FaultKind::Kill, 4),
            (FaultKind::PowerOff, if is_cleaned { 5 } else { 0 }),
            (FaultKind::SlowConsumer, 3),
            (FaultKind::Age, 2),
            (FaultKind::DeleteRecords, 2),
            (FaultKind::SetTopic, if plan.is_generated { 2 } else { 0 }),
            (FaultKind::MoveReplica, if has_dirs { 10 } else { 0 }),
            (FaultKind::LogDirFails, if has_dirs { 6 } else { 0 }),
        ]);
        match kind {
            FaultKind::Kill => {
                let (cause, fault) = absence(plan, random, id);
                kind = cause;
                plan.inject(fault, starts, ends);
            }
            FaultKind::PowerOff => kind = crash_while_cleaning(plan, random, of, id),
            FaultKind::SlowConsumer => plan.inject(slow_consumer(plan, random), starts, ends),
            FaultKind::Age => {
                let minutes = random.of(&[1, 2, 120, 8 * 24 * 60]);
                plan.at(ends, Step::Age(Jump { millis: minutes * 60_000 }));
            }
            FaultKind::DeleteRecords => {
                plan.operate(starts, of, vec![record_deletion(of, random.of(&[-1, 3, 10, 25]))])
            }
            FaultKind::SetTopic => {
                let settings = cleanup_settings(random.weighed(&POLICIES), random, plan.era).0.into_iter();
                let settings = Table(settings.map(|(name, value)| (name, Some(value))).collect());
                plan.operate(starts, of, vec![Step::Set(SetTopic { topic: of.topic.to_string(), settings })]);
            }
            FaultKind::MoveReplica => {
                let throttle = random.of(&[None, None, Some(2_000)]);
                plan.operate(
                    starts,
                    of,
                    vec![replica_move(of, &broker_role(id), random.of(&LOG_DIRS), throttle)],
                );
            }
            _ => {
                let how = random.of(&[LogDirFault::Broken, LogDirFault::Full]);
                plan.inject(Fault::fail_directory(&broker_role(id), random.of(&LOG_DIRS), how), starts, ends);
                plan.at(ends + plan.shape.outage(random), Step::restart(broker_role(id)));
            }
        }
        plan.kinds.insert(kind);
    }
}

/// Keeps a broker from replicating, while retention and compaction continue on the other replicas.
fn absence(plan: &Draft<'_>, random: &Random, id: i32) -> (FaultKind, Fault) {
    let broker = broker_role(id);
    let others = plan.shape.brokers_besides(&[id]).into_iter().map(broker_role).collect();
    match random.up_to(5) {
        0..3 => (FaultKind::Kill, Fault::kill(&broker)),
        3 => (FaultKind::Shutdown, Fault::shut_down(&broker)),
        4 => (FaultKind::Pause, Fault::pause(&broker)),
        _ => (FaultKind::Cut, Fault::cut(vec![broker], others, false)),
    }
}

/// Kills a broker or cuts its power while the log cleaner compacts one of its replicas. The crash is triggered by a
/// drop in the replica's segment count, which shows that the cleaner has just merged segments.
fn crash_while_cleaning(plan: &mut Draft<'_>, random: &Random, of: TopicPartition, id: i32) -> FaultKind {
    let node = broker_role(id);
    let power_failure =
        if random.in_ten(6) { Fault::power_off(id, random.of(&SURVIVALS), &mut plan.budget) } else { None };
    let kind = if power_failure.is_some() { FaultKind::PowerOff } else { FaultKind::Kill };
    let crash = power_failure.unwrap_or_else(|| Fault::kill(&node));
    let mut steps = crash.start;
    steps.push(when_after(is_down(&node), millis(100), plan.shape.outage(random), crash.end));
    let has_segments = |at_least, at_most| {
        Condition::Segments(SegmentsAre {
            of: Partition(of),
            at: Some(node.clone()),
            count: None,
            at_least,
            at_most,
            base_offsets: None,
            bytes: None,
            bytes_at_least: None,
            bytes_at_most: None,
        })
    };
    // Different delays interrupt different steps of the cleaner, each of which takes a millisecond: completing the
    // swap, writing the next `.cleaned` segment, or renaming that segment to `.swap`.
    let after = (!random.one_in(5)).then(|| Span(Micros(random.between(1, 32) * 250)));
    let starts = millis(random.between(500, plan.window.millis() - 2 * CLEANER_WAIT.millis() - 1_000));
    // The count before compaction is not known in advance, so each count from 3 to 6 has its step.
    for count in 3..=6 {
        let condition = has_segments(None, Some(count - 1));
        let falls =
            Step::When(When { condition, within: Some(Span(CLEANER_WAIT)), after, steps: steps.clone() });
        plan.planned.push((starts, when(has_segments(Some(count), None), CLEANER_WAIT, vec![falls])));
    }
    kind
}

/// Makes a consumer fall behind, so that records may be deleted before it reads them.
fn slow_consumer(plan: &Draft<'_>, random: &Random) -> Fault {
    if plan.shape.members.is_empty() || random.one_in(3) {
        Fault::pause(&node(READER))
    } else {
        Fault::slow_member(&random.of(&plan.shape.members).0, random.of(&[500, 2_000]))
    }
}
