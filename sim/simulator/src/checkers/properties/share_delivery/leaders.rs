//! Checks the changes that a leader makes to a share-partition, each against the state before it.

use super::claims::share_no_redelivery::Exception;
use super::claims::*;
use crate::checkers::findings::{Context, Property, Subject, report};
use crate::history::accounts::share_fates::{PartitionFates, is_confirmation};
use crate::history::observation::ranges::Ranges;
use crate::history::observation::share_partitions::{Committed, Leader, Loaded, has_losses, may_be_aborted};
use kafka::ids::Offset;
use kafka::share::{AcknowledgeType, RecordState, StateBatch, StateCause, StoredState};
use std::ops::{Range, RangeInclusive};
use std::sync::Arc;

/// Converts the offsets of a share-partition to those of a subject.
pub(crate) fn inclusive(offsets: &Range<i64>) -> RangeInclusive<Offset> {
    Offset(offsets.start)..=Offset(offsets.end - 1)
}

/// The leader that has changed a share-partition, and the member for which it has done so.
#[derive(Copy, Clone)]
struct Actor<'a>(&'a Leader<'a>, Option<&'a Arc<str>>);

impl Actor<'_> {
    /// Reports that the leader has done something to these offsets.
    fn report(
        self,
        property: &Property,
        offsets: &Range<i64>,
        (verb, detail): (&str, &str),
        context: &mut Context<'_>,
    ) {
        let Actor(&Leader { node, key, partition, .. }, member) = self;
        let subject = Subject { member: member.cloned(), ..Subject::cluster() };
        // A property is listed once for each partition, because one cause usually affects many records.
        let place = (partition, Offset::NONE);
        report!(context, property,
            { partition, offsets: inclusive(offsets), group: &key.group, node, place, ..subject },
            "in share group {group}, {node} {verb} {offsets} of {partition}{detail}.");
    }
}

/// Reports unfinished records below the start offset with which a leader has loaded a share-partition.
pub(crate) fn on_skip(
    leader: &Leader<'_>,
    skipped: &Range<i64>,
    stored: &StoredState,
    start: i64,
    context: &mut Context<'_>,
) {
    let detail = match stored.start {
        None => {
            format!(", because no start offset was stored, and share.auto.offset.reset now gives {start}")
        }
        Some(_) => format!(", because it has loaded the share-partition with the start offset {start}"),
    };
    Actor(leader, None).report(&share_no_skip::INFO, skipped, ("skips", &detail), context);
}

pub(crate) fn on_start_moved(leader: &Leader<'_>, loaded: &Loaded, start: i64, context: &mut Context<'_>) {
    let before = loaded.window.start;
    if start < before {
        let deed = ("lowers the start offset, back over", "");
        Actor(leader, None).report(&share_start_offset::INFO, &(start..before), deed, context);
    }
    for (offsets, record) in loaded.records.within(before..start) {
        if record.is_none_or(|record| !record.state.is_finished())
            && let Some((_, kept)) = leader.batches(&offsets).first()
        {
            let deed = ("moves the start offset past the unfinished", "");
            Actor(leader, None).report(&share_start_offset::INFO, kept, deed, context);
        }
    }
}

pub(crate) fn on_acknowledgement(
    leader: &Leader<'_>,
    loaded: &Loaded,
    member: &Arc<str>,
    offsets: &Range<i64>,
    context: &mut Context<'_>,
) {
    for (offsets, record) in loaded.records.within(offsets.clone()) {
        if record.is_none_or(|record| record.holder.as_ref() != Some(member)) {
            let deed = ("takes an acknowledgement for", " from a member that does not hold it");
            Actor(leader, Some(member)).report(&share_durable_acknowledgement::INFO, &offsets, deed, context);
        }
    }
}

/// Checks that the records which a step has delivered were readable. `loaded` is the state after that step.
pub(crate) fn on_delivery(
    leader: &Leader<'_>,
    loaded: &Loaded,
    offsets: &Range<i64>,
    context: &mut Context<'_>,
) {
    let Some(replica) = leader.replica() else { return };
    let reads_committed = leader.broker.share_group_config(&leader.key.group).reads_committed;
    let limit = if reads_committed {
        replica.log.last_stable_offset(replica.high_watermark)
    } else {
        replica.high_watermark
    };
    if offsets.end > limit.0 {
        let detail = format!(", although it may read only below offset {limit}");
        Actor(leader, None).report(&share_committed_read::INFO, offsets, ("delivers", &detail), context);
    }
    if !reads_committed {
        return;
    }
    for (batch, offsets) in leader.batches(offsets).into_iter().filter(|(batch, _)| !batch.is_control) {
        let aborted = replica.log.aborted_transactions(batch.base_offset, batch.last_offset + 1);
        let records = loaded.records.within(offsets.clone());
        let holder = records.iter().find_map(|(_, record)| (*record)?.holder.as_ref());
        if holder.is_some() && aborted.iter().any(|transaction| transaction.first_offset == batch.base_offset)
        {
            let deed = ("delivers the aborted", "");
            Actor(leader, holder).report(&share_committed_read::INFO, &offsets, deed, context);
        }
    }
}

/// A change of the state of consecutive records.
pub(crate) struct Transition<'a> {
    pub leader: &'a Leader<'a>,
    /// The share-partition before the change.
    pub loaded: &'a Loaded,
    pub batch: &'a StateBatch,
    pub cause: StateCause,
    pub member: Option<&'a Arc<str>>,
}

impl Transition<'_> {
    /// Checks the change against the leader's own state and log.
    pub fn check(&self, context: &mut Context<'_>) {
        let Transition { leader, loaded, batch, cause, member } = *self;
        let actor = Actor(leader, member);
        let config = leader.broker.share_group_config(&leader.key.group);
        let is_fetch = cause == StateCause::Fetched;
        for (offsets, before) in loaded.records.within(batch.offsets.clone()) {
            let state = before.map_or(RecordState::Available, |record| record.state);
            let count = before.map_or(0, |record| record.deliveries);
            if is_fetch && state != RecordState::Available {
                let detail = format!(" although its state is {}", state.name());
                actor.report(&share_single_holder::INFO, &offsets, ("delivers", &detail), context);
            }
            if batch.count != count + i16::from(is_fetch) && offsets.start >= loaded.window.start {
                let detail = format!(" from {count} to {} ({})", batch.count, cause.name());
                let deed = ("sets the delivery count of", &*detail);
                actor.report(&share_delivery_count::INFO, &offsets, deed, context);
            }
            let is_released =
                !is_fetch && state == RecordState::Acquired && batch.state == RecordState::Available;
            if is_released && count >= config.delivery_limit && batch.count == count {
                let detail = format!(" available again after {count} deliveries");
                actor.report(&share_delivery_count::INFO, &offsets, ("makes", &detail), context);
            }
        }
        let offsets = &batch.offsets;
        let kept = leader.batches(offsets);
        let has_reason = match cause {
            _ if batch.state != RecordState::Archived || kept.is_empty() => true,
            StateCause::Acknowledged(AcknowledgeType::Reject | AcknowledgeType::Gap) => true,
            StateCause::Aborted => leader
                .replica()
                .is_some_and(|replica| kept.iter().all(|(batch, _)| may_be_aborted(batch, &replica))),
            StateCause::Removed => false,
            _ => batch.count >= config.delivery_limit,
        };
        if !has_reason {
            let detail = format!(" after {} deliveries ({})", batch.count, cause.name());
            actor.report(&share_archive_cause::INFO, offsets, ("archives", &detail), context);
        }
        if is_fetch && offsets.end > loaded.window.end {
            let in_flight =
                if loaded.records.is_empty() { 0 } else { loaded.window.end - loaded.window.start };
            let last = kept.last().map_or(offsets.start, |(_, own)| own.start);
            if in_flight + (last - offsets.start.max(loaded.window.end)).max(0) >= config.max_locks {
                let detail = format!(
                    " with {in_flight} records in flight, although the limit is {}",
                    config.max_locks
                );
                actor.report(&share_lock_limit::INFO, offsets, ("delivers", &detail), context);
            }
        }
    }

    /// Checks that an accept or a reject is confirmed only after the share coordinator has committed it.
    pub fn check_confirmation(&self, committed: &Committed, context: &mut Context<'_>) {
        let Transition { leader, batch, member, .. } = *self;
        if !is_confirmation(self.cause) {
            return;
        }
        let mut stored = Ranges::default();
        let all = &committed.state.batches;
        let from = all.partition_point(|other| other.offsets.end <= batch.offsets.start);
        for other in all[from..].iter().take_while(|other| other.offsets.start < batch.offsets.end) {
            stored.update(other.offsets.clone(), |_| Some((other.count, other.state)));
        }
        let is_lost = has_losses(committed.stored_in, leader.history);
        let start = batch.offsets.start.max(committed.state.start.unwrap_or(0));
        for (offsets, rank) in stored.within(start..batch.offsets.end) {
            if rank.copied() < Some((batch.count, batch.state))
                && !context.excuses(Exception::LostState, is_lost)
            {
                let deed = ("confirms", ", which the share coordinator has not committed");
                Actor(leader, member).report(&share_durable_acknowledgement::INFO, &offsets, deed, context);
            }
        }
    }

    /// Checks a delivery against the acknowledgements that this leader and earlier ones have confirmed.
    pub fn check_redelivery(&self, committed: &Committed, fates: &PartitionFates, context: &mut Context<'_>) {
        let Transition { leader, loaded, member, .. } = *self;
        if self.cause != StateCause::Fetched {
            return;
        }
        let is_lost = has_losses(committed.stored_in, leader.history);
        for (batch, offsets) in leader.batches(&self.batch.offsets) {
            for (offsets, record) in fates.records.within(offsets) {
                let confirmed_in = record
                    .filter(|record| batch.epoch <= record.seen_in)
                    .and_then(|record| record.confirmed_in);
                if confirmed_in.is_some_and(|epoch| epoch <= loaded.leader_epoch)
                    && !context.excuses(Exception::LostState, is_lost)
                {
                    let deed = ("delivers", " again, although its acknowledgement was confirmed");
                    Actor(leader, member).report(&share_no_redelivery::INFO, &offsets, deed, context);
                }
            }
        }
    }
}
