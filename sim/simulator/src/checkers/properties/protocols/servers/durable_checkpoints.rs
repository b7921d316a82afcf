//! `durable-checkpoints`: a broker's files never say that records are flushed or compacted which are not.
//!
//! After a crash, a broker trusts its log up to the checkpointed recovery point, and all of it if the clean shutdown
//! file exists. A wrong checkpoint does harm only if a power failure then damages exactly those records.

use super::step::{ReplicaStep, ServerStep};
use crate::checkers::findings::{Part, Property, PropertyIndex, breach, exceptions};
use crate::checkers::properties::protocols::report::Report;
use kafka::broker::Broker;
use kafka::ids::{Offset, TopicPartition};
use kafka::log::log_manager::{CLEAN_SHUTDOWN, CLEANER_OFFSETS, LOG_START_OFFSETS, RECOVERY_POINTS};
use kafka::log::segment;

pub(crate) const INFO: Property = Property {
    name: "durable-checkpoints",
    claim: "until it closes its logs, a broker raises a recovery point only over flushed segments, and serves no \
         replica while its clean shutdown file exists. After a truncation or a deletion, no checkpoint of a \
         recovery point or of the cleaner covers the removed records. A deleted replica leaves no log start offset",
    broken: "a broker would trust unflushed records after a crash",
    source: "KIP-107, KAFKA-10471",
    exceptions: Exception::ALL,
    ..Property::protocol(PropertyIndex::durable_checkpoints, Part::Committing)
};

exceptions! {
    /// A file may be outdated while the disk has a fault, and after a deletion also while a log directory is offline.
    DiskFault,
}

pub(super) fn on_change(change: &ReplicaStep<'_>, report: &mut Report<'_>) {
    let disk = change.step.disk;
    let log = change.view.log;
    if change.broker.is_closing() {
        return;
    }
    let mut add = |deed| {
        if !report.excuses(Exception::DiskFault, !disk.is_sound()) {
            report.add_in(log.partition(), &INFO, deed);
        }
    };
    if change.is_truncation() {
        let offset = log.end_offset();
        for file in [RECOVERY_POINTS, CLEANER_OFFSETS] {
            let stored = checkpointed(change.step, log.log_directory(), file, log.partition());
            if let Some(stored) = stored.filter(|stored| *stored > offset) {
                add(breach!({ offset }, "truncates to offset {offset}, but leaves {stored} in {file}"));
            }
        }
    }
    if change.view.role != change.before.role
        && disk.file_state(&format!("{}/{CLEAN_SHUTDOWN}", log.log_directory()), change.step.now).is_some()
    {
        add(breach!("is running, but still has the file {CLEAN_SHUTDOWN}"));
    }
    if log.recovery_point() <= change.before.recovery_point {
        return;
    }
    let ends = log.segments().skip(1).map(|next| next.base).chain([log.end_offset()]);
    for (segment, end) in log.segments().zip(ends) {
        if (change.before.recovery_point + 1..=log.recovery_point()).contains(&end)
            && let Some(file) =
                disk.file_state(&segment::path(log.directory(), segment.base, ".log"), change.step.now)
            && file.flushed < file.size
        {
            let offset = segment.base;
            add(breach!({ offset }, "raises its recovery point over segment {offset}, which is not flushed"));
        }
    }
}

/// Checks that a new replica of the same name would not inherit the offsets of a deleted one.
pub(super) fn on_deletion(
    step: &ServerStep<'_>,
    broker: &Broker,
    partition: TopicPartition,
    report: &mut Report<'_>,
) {
    if broker.is_closing() {
        return;
    }
    let has_fault = !step.disk.is_sound() || broker.offline_directories().next().is_some();
    for directory in &broker.log_directories().paths {
        for file in [RECOVERY_POINTS, LOG_START_OFFSETS, CLEANER_OFFSETS] {
            if let Some(stored) =
                checkpointed(step, directory, file, partition).filter(|it| *it > Offset::ZERO)
                && !report.excuses(Exception::DiskFault, has_fault)
            {
                let deed = breach!("deletes its replica, but leaves {stored} in {file}");
                report.add_in(partition, &INFO, deed);
            }
        }
    }
}

/// Returns the offset that a checkpoint file has for a partition.
fn checkpointed(
    step: &ServerStep<'_>,
    directory: &str,
    file: &str,
    partition: TopicPartition,
) -> Option<Offset> {
    let content = step.disk.read_path(&format!("{directory}/{file}"))?;
    let start = format!("{} {} ", partition.topic, partition.partition);
    let offset = std::str::from_utf8(&content).ok()?.lines().find_map(|line| line.strip_prefix(&start))?;
    offset.parse().ok().map(Offset)
}
