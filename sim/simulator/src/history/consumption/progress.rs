//! How far one reader has come in one partition.

use super::skips::{Jump, SkipCause, Skipped};
use crate::history::accounts::consumed::Returned;
use crate::history::accounts::spans::Spans;
use crate::history::observation::committed_log::CommittedLog;
use kafka::ids::Offset;
use kafka::time::Time;
use std::ops::Range;

/// How far one reader has come in one partition.
#[derive(Clone, Default, Debug)]
pub(super) struct Progress {
    /// The reader's lowest position.
    pub start: Offset,
    /// The reader is expected to process the records from `start` on, and those that were sent from this time on.
    pub expects_sent_from: Time,
    /// The offset after the highest processed record.
    pub next: Offset,
    /// The offsets that were processed, and those that `poll` passed because they have no record for the application.
    pub done: Spans,
    /// The offsets that the position had passed when the partition lost their records.
    pub reused: Spans,
    /// The moves of the position past offsets, oldest first.
    pub jumps: Vec<Jump>,
    /// The highest position after a `poll`.
    pub polled_to: Offset,
    /// The highest position in a deleted topic with the same name.
    pub in_deleted_topic: Offset,
    /// Whether the application has called `seek` since the last `poll` or offset reset.
    pub has_sought: bool,
    /// The value of `polled_to` at the application's last `seek`.
    pub sought_from: Offset,
    /// How many of the partition's lost batches [`Progress::forget_lost`] has handled.
    pub losses_seen: usize,
    /// The last time that a record was processed for the first time, or else the time of the first position.
    pub advanced_at: Time,
    /// The last time that a record was processed again.
    pub repeated_at: Option<Time>,
}

impl Progress {
    pub(super) fn new(start: Offset, now: Time) -> Progress {
        Progress {
            start,
            expects_sent_from: now,
            next: start,
            polled_to: start,
            advanced_at: now,
            ..Progress::default()
        }
    }

    /// Forgets the offsets of committed records that the partition has lost, because new records get those offsets.
    pub(super) fn forget_lost(&mut self, log: &CommittedLog) {
        if self.losses_seen == log.lost.len() {
            return;
        }
        for (lost, _) in log.lost.iter_from(std::mem::replace(&mut self.losses_seen, log.lost.len())) {
            let (start, end) = (lost.batch.base_offset, lost.batch.last_offset + 1);
            self.done.remove(start, end);
            self.reused.add(start, end.min(self.polled_to));
            self.next = self.next.min(start).max(self.start);
        }
    }

    pub(super) fn on_seek(&mut self) {
        self.has_sought = true;
        self.sought_from = self.polled_to;
    }

    pub(super) fn jump(&mut self, offsets: Range<Offset>, cause: SkipCause, at: Time) {
        if !offsets.is_empty() {
            self.jumps.push(Jump { offsets, cause, at });
        }
    }

    /// Handles a `poll` that moved the position over the offsets `passed`. Those that are not in `returned` belong to
    /// markers, aborted records or compacted records.
    pub(super) fn on_poll(&mut self, passed: Range<Offset>, returned: &[Returned], now: Time) {
        if std::mem::take(&mut self.has_sought) {
            self.jump(self.polled_to..passed.start, SkipCause::Seek, now);
        }
        self.polled_to = self.polled_to.max(passed.end);
        let mut next = passed.start;
        for Returned { offsets, .. } in returned {
            self.done.add(next, offsets.start);
            next = offsets.end;
        }
        self.done.add(next, passed.end);
    }

    /// Returns why the reader has skipped a record, unless the cause is [`SkipCause::Overtaken`].
    pub(super) fn cause_of(&self, record: &Skipped) -> SkipCause {
        let offset = record.offset;
        let jump =
            self.jumps.iter().rfind(|jump| jump.offsets.contains(&offset) && record.sent_at <= jump.at);
        if let Some(jump) = jump {
            jump.cause
        } else if record.was_returned {
            SkipCause::Dropped
        } else if self.has_sought && offset >= self.polled_to {
            SkipCause::Seek
        } else if self.reused.contains(offset) || record.follows_loss && self.done.contains(offset) {
            SkipCause::ReusedOffset
        } else if offset < self.in_deleted_topic {
            SkipCause::RecreatedTopic
        } else if record.is_deleted {
            SkipCause::Deleted
        } else {
            SkipCause::Passed
        }
    }
}
