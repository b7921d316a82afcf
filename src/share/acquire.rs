//! Which records of a share-partition a fetch acquires (`SharePartition.acquire`).
//!
//! 1. The fetch may acquire as many records as it asks for and as the limit of in-flight records allows.
//! 2. It takes the available records of each run, from the lowest offset on. It takes all of a run, unless its limit is
//!    strict or the run is *suspect*: one of its records has had half of its delivery attempts.
//! 3. It takes new records, up to the end of a record batch.

use super::partition::{Context, InFlight, Run, SharePartition};
use crate::common::share::{RecordState, StateCause};
use crate::messages::share_fetch::{AcquiredRecords, FetchLimits};
use crate::rules::Rules;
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
            None => context.env.decide(context.rules.start_within_batch, |rule| {
                let is_below = rule.acquires_below_start() && !self.runs.is_empty();
                if is_below { first.start } else { first.start.max(self.start) }
            }),
        };
        let mut fetch = Fetch { member, limits, batches: &read.batches, left, acquired: Vec::new() };
        if left > 0 && from < until && last.end > self.start {
            self.acquire_between(from..until, first.start, &mut fetch, context);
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
        let available =
            run.clone().zip(&own.records).filter(|(at, it)| read.contains(at) && is_available(it, rules));
        let Some(highest) = available.map(|(_, record)| record.count).max() else { return };
        let is_suspect = highest >= suspect_count
            && context.env.decide(rules.suspect_records, |rule| rule.are_throttled());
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
                if taken >= most || !is_available(record, rules) {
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
