//! The lines that a run prints for log events: segment rolls, retention, compaction and changes to log directories.

use super::Zoom;
use super::duration::in_two_units;
use super::wording::{LineContext, Wording, listed, plain};
use crate::base::layout::few;
use kafka::broker::replica::view::Role;
use kafka::ids::{Offset, TopicPartition};
use kafka::log::partition_log::PartitionLog;
use kafka::log::segment::RollReason;
use kafka::log::{Removal, RemovedRecord};
use kafka::note::{BrokerNote, ReplicaNote};
use kafka::time::Micros;

/// Returns the line that a run prints for an event about a log's segments. Returns `None` for other events.
pub(super) fn line(
    partition: TopicPartition,
    note: &ReplicaNote,
    context: &LineContext<'_>,
) -> Option<Wording> {
    let (zoom, text) = match note {
        ReplicaNote::SegmentRolled { base, reason } => return roll(partition, *base, *reason, context),
        ReplicaNote::SegmentsDeleted { count, first } => {
            let segments = if *count == 1 { "the segment" } else { "the segments" };
            (Zoom::Story, format!("deletes {segments} below offset {first}"))
        }
        ReplicaNote::DeletedByTime { from, to, age, retention, .. } => {
            let (offset_range, age, retention) =
                (offsets(*from, *to), in_two_units(*age), in_two_units(*retention));
            let reason = format!("the newest timestamp is {age} old, and retention.ms is {retention}");
            (Zoom::Story, format!("retention DELETES {offset_range}: {reason}"))
        }
        ReplicaNote::DeletedBySize { from, to, size, retention_bytes, .. } => {
            let offset_range = offsets(*from, *to);
            let reason = format!("the log has {size} bytes, and retention.bytes is {retention_bytes}");
            (Zoom::Story, format!("retention DELETES {offset_range}: {reason}"))
        }
        ReplicaNote::CleaningStarted { from, to, dirty_percent } => {
            let dirty_offsets = offsets(*from, *to);
            (
                Zoom::Messages,
                format!(
                    "the cleaner reads the keys of {dirty_offsets}; {dirty_percent} % of the log is dirty"
                ),
            )
        }
        ReplicaNote::CleanedSegmentWritten { base } => {
            (Zoom::Messages, format!("the cleaner writes segment {base} as .cleaned files"))
        }
        ReplicaNote::SwapPrepared { base } => {
            (Zoom::Messages, format!("the cleaner renames segment {base} from .cleaned to .swap"))
        }
        ReplicaNote::Compacted { from, to, removed, .. } if removed.is_empty() => {
            let offset_range = offsets(*from, *to);
            (Zoom::Messages, format!("the cleaner copies {offset_range} and removes nothing"))
        }
        ReplicaNote::Compacted { removed, .. } => (
            Zoom::Story,
            format!("compaction REMOVES {removed_offsets}", removed_offsets = removals(removed)),
        ),
        ReplicaNote::SwapCompleted { base } => {
            (Zoom::Messages, format!("the cleaner removes the suffix .swap from segment {base}"))
        }
        ReplicaNote::SwapRecovered { base } => (
            Zoom::Story,
            format!("COMPLETES an interrupted compaction: renames segment {base} from .swap to .log"),
        ),
        ReplicaNote::CleanedSegmentDiscarded { base } => (
            Zoom::Story,
            format!("DISCARDS an interrupted compaction: deletes the unfinished copy of segment {base}"),
        ),
        ReplicaNote::CleaningFinished { checkpoint } => {
            (Zoom::Messages, format!("the log is compacted up to offset {checkpoint}"))
        }
        ReplicaNote::CleaningAborted => {
            (Zoom::Messages, "the cleaner aborts compaction of this log".to_owned())
        }
        ReplicaNote::CleaningAbortedByPolicy => (
            Zoom::Story,
            "ABORTS compaction: it has learned that cleanup.policy no longer includes compact".to_owned(),
        ),
        ReplicaNote::BatchTooLargeToClean { offset, size, limit } => (
            Zoom::Story,
            format!(
                "the batch at offset {offset} has {size} bytes; the cleaner's buffer grows only to {limit}"
            ),
        ),
        ReplicaNote::Uncleanable => (
            Zoom::Story,
            "its log is UNCLEANABLE until the broker restarts: a batch is unreadable".to_owned(),
        ),
        ReplicaNote::TopicIdMissing => {
            (Zoom::Story, "its log has NO TOPIC ID: the file partition.metadata is missing".to_owned())
        }
        ReplicaNote::LogCreated { directory } => {
            (Zoom::Story, format!("creates an empty log in {directory}"))
        }
        ReplicaNote::LeftOffline => {
            (Zoom::Story, "stays OFFLINE: its log may be in the failed log directory".to_owned())
        }
        ReplicaNote::MoveStarted { directory } => {
            (Zoom::Story, format!("starts to copy its log to a future log in {directory}"))
        }
        ReplicaNote::MoveProgressed { copied_to, log_end_offset } => (
            Zoom::Messages,
            format!("the future log ends at {copied_to}, and the current log ends at {log_end_offset}"),
        ),
        ReplicaNote::MoveCompleted { directory } => {
            (Zoom::Story, format!("has MOVED to {directory}: the future log replaces the current log"))
        }
        ReplicaNote::MoveAbandoned => (Zoom::Story, "ABANDONS its future log".to_owned()),
        ReplicaNote::MoveStuck => (
            Zoom::Story,
            "its log directory move is STUCK: the future log rejects a corrupt or oversized batch".to_owned(),
        ),
        _ => return None,
    };
    context.if_recorded(zoom)?;
    Some(plain(zoom, format!("{}{text}", context.of(partition))))
}

/// Returns the line that a run prints when a log rolls a new segment. At the default level of detail, repeated rolls
/// for the same reason share one line.
fn roll(
    partition: TopicPartition,
    base: Offset,
    reason: RollReason,
    context: &LineContext<'_>,
) -> Option<Wording> {
    let view = context.nodes.broker(context.node).and_then(|broker| broker.replica(partition));
    let is_in_story = !partition.topic.name().starts_with("__")
        && view.is_some_and(|view| view.role == Role::Leader && roll_matters(view.log, base, reason));
    let zoom = if is_in_story { Zoom::Story } else { Zoom::Messages };
    context.if_recorded(zoom)?;
    let why = format!(": {}", roll_reason(reason));
    Some(context.ongoing(partition, listed(zoom, "rolls a new segment ", format!("at offset {base}"), why)))
}

/// Returns whether a segment roll should be printed at the default level of detail, because it helps to explain
/// retention or compaction.
///
/// If `retention.bytes` is set, every roll qualifies. Otherwise, a roll qualifies only if the topic is compacted or has
/// a non-default `retention.ms`. In that case, a roll caused by `segment.bytes` must also close a segment with more
/// than one batch.
fn roll_matters(log: &PartitionLog, base: Offset, reason: RollReason) -> bool {
    const DEFAULT_RETENTION: Micros = Micros::from_millis(7 * 24 * 3600 * 1000);
    let config = log.config();
    let closed = log.segments().map(|segment| segment.base).take_while(|closed| *closed < base).last();
    let has_several_batches = closed
        .and_then(|closed| log.batches_from(closed).get(1))
        .is_some_and(|second| second.base_offset < base);
    config.retention_bytes.is_some()
        || ((config.cleanup.compact || config.retention_ms != Some(DEFAULT_RETENTION))
            && (has_several_batches || !matches!(reason, RollReason::Size(_))))
}

fn roll_reason(reason: RollReason) -> String {
    match reason {
        RollReason::Size(bytes) => format!("the append would exceed segment.bytes ({bytes})"),
        RollReason::Age { setting, limit, jitter: Micros::ZERO } => {
            format!("the active segment is older than {setting} ({limit})", limit = in_two_units(limit))
        }
        RollReason::Age { setting, limit, jitter } => {
            let (limit, jitter) = (in_two_units(limit), in_two_units(jitter));
            format!("the active segment is older than {setting} ({limit}) minus jitter ({jitter})")
        }
        RollReason::FullIndex(bytes) => format!("an index has reached segment.index.bytes ({bytes})"),
        RollReason::Retention => "retention deletes the active segment".to_owned(),
        _ => "the offset does not fit into the active segment's index".to_owned(),
    }
}

/// Returns the text for an event about a broker's log directories, its log cleaner, its heap or its client quotas.
pub(super) fn of_broker(note: &BrokerNote) -> String {
    match note {
        BrokerNote::DirectoryError { directory, is_full: true } => {
            format!("cannot write to {directory}: NO SPACE left on the device")
        }
        BrokerNote::DirectoryError { directory, .. } => format!("gets an I/O ERROR in {directory}"),
        BrokerNote::FileMissing { directory } => {
            format!("gets NoSuchFileException: a file has VANISHED from {directory}")
        }
        BrokerNote::DirectoryOffline { directory, partitions } => {
            let names: Vec<String> = partitions.iter().map(ToString::to_string).collect();
            if names.is_empty() {
                format!("takes {directory} OFFLINE")
            } else {
                let partitions = few(&names, ", ");
                format!("takes {directory} OFFLINE, with its replicas of {partitions}")
            }
        }
        BrokerNote::OutOfMemory { entries, bytes, heap } => {
            format!(
                "OutOfMemoryError: {entries} producer state entries need {bytes} bytes, the heap has {heap}"
            )
        }
        BrokerNote::DirectoryUnreported => {
            "CANNOT REPORT its failed log directory to the KRaft controller".to_owned()
        }
        BrokerNote::DirectoryReportTimedOut => {
            "could not report its failed log directory within log.dir.failure.timeout.ms".to_owned()
        }
        BrokerNote::DuplicateLog { partition } => format!("finds {partition} in TWO log directories"),
        BrokerNote::CleanerThreadDied { partition } => {
            format!("its log cleaner thread DIES on an unreadable batch of {partition}")
        }
        BrokerNote::ClientThrottled { client_id, quota, throttle_time, holds_response } => {
            let action = if *holds_response { "holds the response" } else { "mutes the connection" };
            let millis = throttle_time.millis();
            format!("THROTTLES {client_id}, which is above its {quota}: {action} for {millis} ms")
        }
        _ => "its log directory FAILED".to_owned(),
    }
}

/// Formats the offsets from `from` up to, but not including, `to`.
fn offsets(from: Offset, to: Offset) -> String {
    match to - from {
        ..=0 => format!("the segments below offset {to}"),
        1 => format!("offset {from}"),
        _ => format!("offsets {from} to {last_offset}", last_offset = to.0 - 1),
    }
}

/// Lists the offsets that compaction removed, grouped by the reason.
fn removals(removed: &[RemovedRecord]) -> String {
    let mut groups: Vec<(&str, Vec<String>)> = Vec::new();
    for RemovedRecord { offset, reason, .. } in removed {
        let why = match reason {
            Removal::ReplacedBy(later) if removed.len() == 1 => {
                return format!("offset {offset}: a later record (offset {later}) has the same key");
            }
            Removal::ReplacedBy(_) => "later record with same key",
            Removal::NoKey => "no key",
            Removal::Aborted => "aborted",
            Removal::ExpiredTombstone => "expired tombstone",
            _ => "expired transaction marker",
        };
        match groups.iter_mut().find(|(known, _)| *known == why) {
            Some((_, offsets)) => offsets.push(offset.to_string()),
            None => groups.push((why, vec![offset.to_string()])),
        }
    }
    let group = |(removal_reason, offsets): &(&str, Vec<String>)| match &offsets[..] {
        [offset] => format!("offset {offset} ({removal_reason})"),
        _ => format!("offsets {offset_list} ({removal_reason})", offset_list = few(offsets, ", ")),
    };
    groups.iter().map(group).collect::<Vec<_>>().join("; ")
}
