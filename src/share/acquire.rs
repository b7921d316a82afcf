//! Which records of a share-partition a fetch acquires (`SharePartition.acquire`).
//!
//! 1. The fetch may acquire as many records as it asks for and as the limit of in-flight records allows.
//! 2. It takes the available records of each run, from the lowest offset on. It takes all of a run, unless its limit is
//!    strict or the run is *suspect*: one of its records has had half of its delivery attempts.
//! 3. It takes new records, up to the end of a record batch.

use super::changes::{Change, PartitionChange};
use super::partition::{Context, InFlight, Run, SharePartition};
use crate::common::share::{RecordState, StateCause};
use crate::messages::share_fetch::{AcquiredRecords, FetchLimits};
use crate::rules::Rules;
use crate::safety::ShareCheck;
use std::ops::Range;
use std::sync::Arc;

/// What a fetch has read from the log.
pub(crate) struct Read {
    /// The offset that was asked for.
    pub from: i64,
    /// The offsets of each record batch.
    pub batches: Vec<Range<i64>>,
    /// The offsets of those batches that the group must not get, because their transaction was aborted.
    pub aborted: Vec<Range<i64>>,
}

/// An acquisition in progress.
struct Fetch<'a> {
    member: &'a Arc<str>,
    limits: FetchLimits,
    batches: &'a [Range<i64>],
    /// How many more records it may acquire. Rounding up to a whole run or batch can make this negative.
    left: i64,
    acquired: Vec<AcquiredRecords>,
}

/// Returns whether a fetch can acquire a record.
pub(super) fn is_available(record: &InFlight, rules: &Rules) -> bool {
    let is_first_delivery =
        (record.state, record.count) == (RecordState::Acquired, 1) && record.pending.is_none();
    record.state == RecordState::Available
        || is_first_delivery && rules.planted_in_share_groups.acquires_held_records()
}

impl SharePartition {
    /// Acquires records for a member, among those that were read.
    pub(crate) fn acquire(
        &mut self,
        member: &Arc<str>,
        limits: FetchLimits,
        read: &Read,
        context: &mut Context<'_, '_>,
    ) -> Vec<AcquiredRecords> {
        let (Some(first), Some(last)) = (read.batches.first(), read.batches.last()) else {
            return Vec::new();
        };
        let (left, until) = self.allowance(limits.max_records.into(), read.from..last.end, context);
        self.archive(read.from..first.start, RecordState::Available, StateCause::Removed, context);
        let from = match self.run_at_or_before(first.start) {
            Some(run) if run.end > first.start => run.start,
            Some(_) => first.start,
            None => {
                let from = context.env.decide(context.rules.start_within_batch, |rule| {
                    let is_below = rule.acquires_below_start() && !self.runs.is_empty();
                    if is_below { first.start } else { first.start.max(self.start) }
                });
                if ShareCheck::RecordsBelowStartOffset.decides(from > first.start) {
                    from
                } else {
                    first.start
                }
            }
        };
        let starts_in_gap = self.unread_from.is_some_and(|unread| unread <= read.from)
            && self.run_at_or_before(read.from).is_none_or(|run| run.end <= read.from);
        let mut fetch = Fetch { member, limits, batches: &read.batches, left, acquired: Vec::new() };
        if left > 0 && from < until && last.end > self.start {
            let earlier = context.changes.len();
            self.acquire_between(from..until, first.start, &mut fetch, context);
            assert_delivered(
                context.changes[earlier..].iter().filter_map(locked_by),
                &fetch.acquired,
                limits,
            );
        }
        // Every later fetch repeats a read that starts in a removed gap and yields nothing. And the start offset never
        // passes such a gap, so the locks run out.
        let is_repeated = fetch.left > 0 && fetch.acquired.is_empty();
        let holds_start = read.from <= self.start && (is_repeated || !fetch.acquired.is_empty());
        let is_stuck = starts_in_gap && read.from < first.start && (is_repeated || holds_start);
        if is_stuck && context.env.decide(context.rules.removed_gap, |rule| rule.is_skipped()) {
            if is_repeated {
                self.unread_from = Some(last.end).filter(|unread| *unread < self.end);
            }
            if holds_start && let Some(next) = self.runs.keys().next() {
                self.set_start(self.start.max(*next), context);
            }
            self.advance_start(context);
        }
        for offsets in &read.aborted {
            self.archive(offsets.clone(), RecordState::Acquired, StateCause::Aborted, context);
        }
        match !read.aborted.is_empty() && context.rules.aborted_window.moves_at_once() {
            true => self.advance_start(context),
            false => self.settle(context.rules),
        }
        fetch.acquired.into_iter().flat_map(|acquired| without(acquired, &read.aborted)).collect()
    }

    /// Returns how many records a fetch may acquire from those that it has read, and below which offset.
    fn allowance(&self, asked: i64, read: Range<i64>, context: &mut Context<'_, '_>) -> (i64, i64) {
        let room = context.config.max_locks - self.in_flight();
        let is_ignored = context.rules.planted_in_share_groups.ignores_the_lock_limit();
        context.env.decide(context.rules.lock_limit, |rule| match room {
            _ if !rule.limits_each_fetch() || is_ignored => (asked, read.end),
            1.. => (asked.min(room), read.end),
            _ => (asked.min(self.end - read.start), read.end.min(self.end)),
        })
    }

    /// Acquires records in a range that begins with a run or with new records. The read began at `read_from`.
    fn acquire_between(
        &mut self,
        offsets: Range<i64>,
        read_from: i64,
        fetch: &mut Fetch<'_>,
        context: &mut Context<'_, '_>,
    ) {
        let runs = self.runs.range(read_from.min(offsets.start)..offsets.end);
        let runs: Vec<Range<i64>> =
            runs.map(|(first, run)| *first..first + run.records.len() as i64).collect();
        let mut next = offsets.start;
        for run in runs {
            if fetch.left > 0 && self.unread_from.is_some() && next < run.start {
                self.acquire_new(next..run.start, fetch, context);
            }
            if fetch.left > 0 {
                self.acquire_again(run.clone(), read_from..offsets.end, fetch, context);
            }
            next = run.end;
        }
        if fetch.left > 0 && next < offsets.end {
            self.acquire_new(next..offsets.end, fetch, context);
        }
        if let Some(last) = fetch.acquired.last() {
            self.unread_from = self.unread_from.map(|_| last.offsets.end).filter(|unread| *unread < self.end);
        }
    }

    /// Acquires the available records that a run has among those that were read.
    fn acquire_again(
        &mut self,
        run: Range<i64>,
        read: Range<i64>,
        fetch: &mut Fetch<'_>,
        context: &mut Context<'_, '_>,
    ) {
        let (limit, rules) = (context.config.delivery_limit, context.rules);
        let suspect_count = ((limit + 1) / 2).max(2);
        let own = self.runs.get_mut(&run.start).expect("the run exists");
        let is_free = |record: &InFlight| {
            !record.state.is_finished() && !ShareCheck::LockedRecord.decides(!is_available(record, rules))
        };
        let available = run.clone().zip(&own.records).filter(|(at, it)| read.contains(at) && is_free(it));
        let Some(highest) = available.map(|(_, record)| record.count).max() else { return };
        let is_suspect = highest >= suspect_count
            && context.env.decide(rules.suspect_records, |rule| rule.are_throttled())
            && ShareCheck::OftenDeliveredRecords.decides(true);
        if is_suspect && !fetch.acquired.is_empty() {
            return fetch.left = 0;
        }
        let size = run.end - run.start;
        let mut most = if fetch.limits.is_strict { fetch.left } else { size };
        own.is_split |= is_suspect || most < size || run.start < read.start || run.end > read.end;
        let lock = (fetch.member.clone(), context.env.now + context.config.lock_duration);
        let (mut taken, mut is_halved) = (0, false);
        let batches =
            self.transition(run.start.max(read.start)..run.end.min(read.end), context, |_, record| {
                if taken >= most || !is_free(record) {
                    return None;
                }
                if is_suspect && limit > 2 && record.count == limit - 1 {
                    // The last attempt is made alone.
                    most = most.min(1);
                } else if is_suspect
                    && record.count >= suspect_count
                    && !std::mem::replace(&mut is_halved, true)
                {
                    // The portion has no effect if the fetch has already taken that many records of the run.
                    let portion = (size >> (record.count - suspect_count + 1).min(62)).max(1);
                    most = if portion > taken { most.min(portion) } else { most };
                }
                let is_counted = record.count == 0 || !rules.planted_in_share_groups.keeps_the_count();
                let acquired = InFlight::new(RecordState::Acquired, record.count + i16::from(is_counted));
                (taken < most).then(|| {
                    taken += 1;
                    (InFlight { lock: Some(lock.clone()), ..acquired }, StateCause::Fetched)
                })
            });
        fetch
            .acquired
            .extend(batches.into_iter().map(|it| AcquiredRecords { offsets: it.offsets, count: it.count }));
        fetch.left = if is_suspect { 0 } else { fetch.left - taken };
    }

    /// Acquires records that are in no run, from the start of a range on.
    fn acquire_new(&mut self, offsets: Range<i64>, fetch: &mut Fetch<'_>, context: &mut Context<'_, '_>) {
        let (first, wanted) = (offsets.start, offsets.start + fetch.left);
        let rounded = fetch
            .batches
            .iter()
            .find(|batch| batch.contains(&(wanted - 1)))
            .map_or(wanted, |batch| batch.end);
        let end = if wanted < offsets.end && self.unread_from.is_none() {
            rounded
        } else {
            rounded.min(offsets.end)
        };
        assert!(self.run_at_or_before(end - 1).is_none_or(|run| run.end <= first), "runs do not overlap");
        // Unless its limit is strict, a fetch starts a new run with the first batch after each `batch_size` records.
        let mut starts = vec![first];
        for batch in fetch.batches.iter().filter(|batch| batch.start < end && !fetch.limits.is_strict) {
            if batch.start - starts[starts.len() - 1] >= i64::from(fetch.limits.batch_size).max(1) {
                starts.push(batch.start);
            }
        }
        let acquired_end = if fetch.limits.is_strict { wanted.min(end) } else { end };
        let lock = (fetch.member.clone(), context.env.now + context.config.lock_duration);
        if self.runs.keys().next().is_none_or(|lowest| first < *lowest) {
            self.set_start(first, context);
        }
        for (from, to) in starts.iter().copied().zip(starts[1..].iter().copied().chain([end])) {
            let records = (from..to).map(|_| InFlight::new(RecordState::Available, 0)).collect();
            self.runs.insert(from, Run { records, is_split: acquired_end < to });
            fetch.acquired.push(AcquiredRecords { offsets: from..to.min(acquired_end), count: 1 });
        }
        self.transition(first..acquired_end, context, |_, _| {
            Some((
                InFlight { lock: Some(lock.clone()), ..InFlight::new(RecordState::Acquired, 1) },
                StateCause::Fetched,
            ))
        });
        fetch.left -= acquired_end - first;
        self.raise_end(end);
    }
}

/// Returns the records that a change has locked for a member.
fn locked_by(change: &Change) -> Option<AcquiredRecords> {
    let Change::Led(_, _, PartitionChange::Records { batch, cause: StateCause::Fetched, .. }) = change else {
        return None;
    };
    Some(AcquiredRecords { offsets: batch.offsets.clone(), count: batch.count })
}

/// Asserts that a fetch returns exactly the records that it has locked (KIP-932), and keeps a strict limit (KIP-1206).
/// A record that is locked but not returned would use up its deliveries, and be archived unread.
fn assert_delivered(
    locked: impl Iterator<Item = AcquiredRecords>,
    returned: &[AcquiredRecords],
    limits: FetchLimits,
) {
    let each_offset = |AcquiredRecords { offsets, count }| offsets.map(move |offset| (offset, count));
    let returned = returned.iter().cloned().flat_map(each_offset);
    assert!(
        locked.flat_map(each_offset).eq(returned.clone()),
        "a share fetch must return the records that it locks"
    );
    assert!(
        !limits.is_strict || returned.count() as i64 <= i64::from(limits.max_records),
        "a share fetch must keep its strict record limit"
    );
}

/// Returns the parts of acquired records that are in none of the sorted ranges.
fn without(acquired: AcquiredRecords, ranges: &[Range<i64>]) -> Vec<AcquiredRecords> {
    let AcquiredRecords { offsets: Range { mut start, end }, count } = acquired;
    let mut parts = Vec::new();
    for range in ranges.iter().chain([&(end..end)]) {
        let offsets = start..range.start.min(end);
        parts.extend((!offsets.is_empty()).then_some(AcquiredRecords { offsets, count }));
        start = start.max(range.end);
    }
    parts
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Checks a fetch that locks offsets 0 to 3, and returns those below `end` in two parts.
    fn deliver(end: i64, max_records: i32, is_strict: bool) {
        let records = |offsets| AcquiredRecords { offsets, count: 1 };
        let limits = FetchLimits { max_records, is_strict, ..FetchLimits::default() };
        assert_delivered([records(0..4)].into_iter(), &[records(0..2), records(2..end)], limits);
    }

    #[test]
    fn a_fetch_may_reach_a_strict_limit_and_exceed_another() {
        deliver(4, 4, true);
        deliver(4, 3, false);
    }

    #[test]
    #[should_panic(expected = "the records that it locks")]
    fn a_locked_record_must_be_returned() {
        deliver(3, 4, true);
    }

    #[test]
    #[should_panic(expected = "strict record limit")]
    fn a_strict_limit_must_be_kept() {
        deliver(4, 3, true);
    }
}
