//! How an acquired record ends: by an acknowledgement, by the end of its member's session, or by an expired lock.
//!
//! The first two take effect only when the share coordinator has stored them. Until then the record can be neither
//! fetched nor acknowledged. An expired lock takes effect at once, and a failure of its write is ignored.

use super::changes::PartitionChange;
use super::partition::{Context, InFlight, Pending, SharePartition};
use crate::common::share::{AcknowledgeType, RecordState, StateBatch, StateCause};
use crate::error::ErrorCode;
use crate::messages::share_acknowledge::AcknowledgementBatch;
use crate::safety::ShareCheck;
use crate::time::Time;

impl Context<'_, '_> {
    /// Returns the delivery count from which on a released record is archived.
    fn last_delivery(&self) -> i16 {
        self.config.delivery_limit - i16::from(self.rules.planted_in_share_groups.archives_early())
    }
}

/// Returns the state of a released record with this delivery count.
fn released(count: i16, last_delivery: i16) -> RecordState {
    if count >= last_delivery { RecordState::Archived } else { RecordState::Available }
}

/// Returns whether a member's acknowledgement of a record is refused, because the member does not hold the record.
fn is_refused(record: &InFlight, member: &str) -> bool {
    let check = match record.lock {
        _ if record.pending.is_some() => ShareCheck::AcknowledgementDuringWrite,
        Some(_) => ShareCheck::AcknowledgementOfOtherMember,
        None => ShareCheck::AcknowledgementWithoutLock,
    };
    check.decides(!record.is_held_by(member))
}

impl SharePartition {
    /// Starts to apply a member's acknowledgements, all or none. Returns what the write with this id must store.
    pub(crate) fn acknowledge(
        &mut self,
        member: &str,
        batches: &[AcknowledgementBatch],
        write: u64,
        context: &mut Context<'_, '_>,
    ) -> Result<Vec<StateBatch>, ErrorCode> {
        let result =
            batches.iter().try_for_each(|batch| self.acknowledge_batch(member, batch, write, context));
        if result.is_err() {
            let records = self.runs.values_mut().flat_map(|run| &mut run.records);
            let is_undone = |pending: &mut Pending| {
                ShareCheck::PartlyRefusedAcknowledgements.decides(pending.write == write)
            };
            records.for_each(|record| _ = record.pending.take_if(is_undone));
        }
        self.settle(context.rules);
        let batches = result.map(|()| self.pending_batches(write))?;
        self.report(
            PartitionChange::Acknowledging { member: member.into(), batches: batches.clone() },
            context,
        );
        Ok(batches)
    }

    fn acknowledge_batch(
        &mut self,
        member: &str,
        batch: &AcknowledgementBatch,
        write: u64,
        context: &mut Context<'_, '_>,
    ) -> Result<(), ErrorCode> {
        let (AcknowledgementBatch { first, last, types }, start) = (batch, self.start);
        if *last < start {
            return Ok(());
        }
        let lowest =
            self.run_at_or_before(*first).or_else(|| self.run_at_or_before(start).filter(|_| *first < start));
        let lowest = lowest.ok_or(ErrorCode::INVALID_RECORD_STATE)?;
        let is_unfetched = self.run_at_or_before(*last).is_none_or(|highest| *last >= highest.end);
        if ShareCheck::AcknowledgementOfUnfetchedRecord.decides(is_unfetched) {
            return Err(ErrorCode::INVALID_REQUEST);
        }
        for (from, run) in self.runs.range_mut(lowest.start..=*last) {
            let to = from + run.records.len() as i64;
            if to <= start {
                continue;
            }
            if !run.is_split && is_refused(&run.records[run.records.len() - 1], member) {
                return Err(ErrorCode::INVALID_RECORD_STATE);
            }
            run.is_split |= *from < start.max(*first) || to - 1 > *last || types.len() > 1;
            for (offset, record) in (*from..).zip(&mut run.records) {
                if offset < start.max(*first) || offset > *last {
                    continue;
                }
                let number = types[if types.len() == 1 { 0 } else { (offset - first) as usize }];
                let kind = AcknowledgeType::of(number).expect("the request has been validated");
                if is_refused(record, member)
                    || kind == AcknowledgeType::Renew && !context.config.allows_renewals
                {
                    return Err(ErrorCode::INVALID_RECORD_STATE);
                }
                let state = match kind {
                    AcknowledgeType::Accept => RecordState::Acknowledged,
                    AcknowledgeType::Release => released(record.count, context.last_delivery()),
                    AcknowledgeType::Reject | AcknowledgeType::Gap => RecordState::Archived,
                    AcknowledgeType::Renew => {
                        record
                            .lock
                            .iter_mut()
                            .for_each(|lock| lock.1 = context.env.now + context.config.lock_duration);
                        continue;
                    }
                };
                record.pending = Some(Pending {
                    write,
                    state,
                    count: record.count,
                    cause: StateCause::Acknowledged(kind),
                });
            }
        }
        Ok(())
    }

    /// Starts to release the records of a member whose session has ended. Returns what the write with this id must
    /// store.
    pub(crate) fn release(
        &mut self,
        member: &str,
        write: u64,
        context: &mut Context<'_, '_>,
    ) -> Vec<StateBatch> {
        let (rules, start) = (context.rules, self.start);
        let (mut lowers_count, mut stops) = (None, None);
        for (first, run) in &mut self.runs {
            let mut follows_other = false;
            for (offset, record) in (*first..).zip(&mut run.records) {
                let is_held = record.lock.is_some() && record.pending.is_none();
                if !is_held || ShareCheck::SessionEndKeepsOtherLocks.decides(!record.is_held_by(member)) {
                    follows_other |= is_held;
                    continue;
                }
                if follows_other
                    && *stops.get_or_insert_with(|| {
                        context.env.decide(rules.session_release, |rule| rule.stops_at_other_member())
                    })
                {
                    break;
                }
                let (state, count) = match *lowers_count.get_or_insert_with(|| {
                    context.env.decide(rules.session_end_count, |rule| rule.lowers_count())
                }) {
                    _ if offset < start => (RecordState::Archived, record.count),
                    true => (RecordState::Available, record.count - 1),
                    false => (released(record.count, context.last_delivery()), record.count),
                };
                record.pending = Some(Pending { write, state, count, cause: StateCause::SessionEnded });
            }
        }
        self.settle(rules);
        self.pending_batches(write)
    }

    fn pending_batches(&self, write: u64) -> Vec<StateBatch> {
        let mut batches = Vec::new();
        for (offset, record) in self.records() {
            if let Some(Pending { state, count, .. }) =
                record.pending.filter(|pending| pending.write == write)
            {
                StateBatch { offsets: offset..offset + 1, state, count }.append_to(&mut batches);
            }
        }
        batches
    }

    /// Applies the changes that have waited for a write, or drops them if the write has failed.
    pub(crate) fn on_written(&mut self, write: u64, is_stored: bool, context: &mut Context<'_, '_>) {
        let (now, start, rule, limit) =
            (context.env.now, self.start, context.rules.lock_during_write, context.last_delivery());
        let mut has_expired = false;
        self.transition(i64::MIN..i64::MAX, context, |offset, record| {
            let pending = record.pending.take_if(|pending| pending.write == write)?;
            let (state, count, cause) = match &mut record.lock {
                _ if !ShareCheck::UnstoredAcknowledgement.decides(!is_stored) => {
                    (pending.state, pending.count, pending.cause)
                }
                Some((_, until)) if *until <= now => {
                    (has_expired, *until) = (true, Time::NEVER);
                    ShareCheck::LockExpiredDuringFailedWrite.decides(rule.releases()).then_some((
                        released(record.count, limit),
                        record.count,
                        StateCause::LockExpired,
                    ))?
                }
                _ => return None,
            };
            Some(match state == RecordState::Available && offset < start {
                true => (InFlight::new(RecordState::Archived, count), StateCause::Removed),
                false => (InFlight::new(state, count), cause),
            })
        });
        context.env.decide(rule, |rule| has_expired && rule.releases());
        if is_stored { self.advance_start(context) } else { self.settle(context.rules) }
    }

    /// Releases the records whose locks have expired. Returns what must be stored.
    pub(crate) fn expire_locks(&mut self, context: &mut Context<'_, '_>) -> Vec<StateBatch> {
        let (now, start, limit) = (context.env.now, self.start, context.last_delivery());
        let batches = self.transition(i64::MIN..i64::MAX, context, |offset, record| {
            record.lock.as_ref().filter(|(_, until)| *until <= now)?;
            if ShareCheck::LockExpiryDuringWrite.decides(record.pending.is_some()) {
                return None;
            }
            let state = if offset < start { RecordState::Archived } else { released(record.count, limit) };
            Some((InFlight::new(state, record.count), StateCause::LockExpired))
        });
        self.settle(context.rules);
        batches
    }
}
