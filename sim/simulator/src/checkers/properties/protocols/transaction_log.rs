//! `transaction-log`: the records that a coordinator appends to `__transaction_state` are a two-phase commit.
//!
//! An append that times out or has too few replicas stays in the log, but the coordinator goes on from the state
//! before it. So a transactional id can have several possible states, and a record must follow from one of them.

use super::broker_step::Append;
use super::report::Report;
use crate::checkers::findings::{Part, Property, PropertyIndex, Subject, breach, exceptions};
use kafka::broker::replica::view::ReplicaView;
use kafka::collections::{SortedMap, SortedSet};
use kafka::era::Release;
use kafka::ids::{Offset, TopicPartition};
use kafka::log::batch::RecordBatch;
use kafka::messages::Request;
use kafka::time::Time;
use kafka::transaction::records::TransactionState::{
    CompleteAbort, CompleteCommit, Empty, Ongoing, PrepareAbort, PrepareCommit,
};
use kafka::transaction::records::{TransactionLogValue, read_key};
use std::sync::Arc;

pub(crate) const INFO: Property = Property {
    name: "transaction-log",
    claim: "a transaction coordinator with a readable log changes a transactional id one valid transition at a \
         time, and drops no partition of an open transaction. It bumps the epoch when it aborts by itself, and \
         at each end with transaction.version 2. It sends markers only for an outcome that is committed in a log \
         that it leads, and completes a transaction only when all markers are acknowledged. Only an idle \
         transactional id expires",
    broken: "a transaction coordinator makes an invalid transition",
    source: "KIP-98, KIP-890",
    scope: "Brokers before 4.0 are not checked.",
    exceptions: Exception::ALL,
    ..Property::protocol(PropertyIndex::transaction_log, Part::Transactions)
};

exceptions! {
    /// A record whose append may have failed need not take effect. The next record must then follow from an earlier
    /// state, back to the last one that was committed in time and with enough replicas.
    FailedAppend,
    /// A partition needs no marker if it does not exist, or an operator has deleted a topic of its name.
    DeletedPartition,
    /// A coordinator sends the markers of an outcome above the high watermark, if that outcome was in its log when it
    /// became the leader.
    LoadedOutcome,
}

/// A record of a transactional id.
#[derive(Clone, Default)]
struct Logged {
    /// `None` for a tombstone, and for an id without records.
    value: Option<TransactionLogValue>,
    /// `None` for an id without records.
    offset: Option<Offset>,
    /// Whether the record was in the log when the broker became the leader.
    is_loaded: bool,
    /// The time at which the append times out, until it is known whether it has succeeded.
    pending_until: Option<Time>,
}

/// The contents of a partition of `__transaction_state`.
#[derive(Clone, Default)]
pub(super) struct TransactionLog {
    /// For each transactional id, the latest record that has certainly taken effect, and all later ones.
    ids: SortedMap<Arc<str>, Vec<Logged>>,
    /// The producer ids and partitions whose markers were acknowledged since the producer's latest prepare record.
    pub marked: SortedSet<(i64, TopicPartition)>,
}

/// How far a state of a transactional id has got in the log.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Commitment {
    Missing,
    /// The coordinator has loaded the state, but its record is above the high watermark.
    Loaded,
    Committed,
}

fn in_words(value: Option<&TransactionLogValue>) -> String {
    value.map_or("no state".to_owned(), |it| format!("{} in epoch {}", it.state.name(), it.producer.1))
}

impl TransactionLog {
    /// Returns the commitment of the possible states that `is_wanted` accepts, of one transactional id or of all.
    pub fn commitment(
        &self,
        id: Option<&Arc<str>>,
        high_watermark: Offset,
        is_wanted: impl Fn(&TransactionLogValue) -> bool,
    ) -> Commitment {
        let ids = self.ids.iter().filter(|(own, _)| id.is_none_or(|id| id == *own));
        let wanted = ids
            .flat_map(|(_, records)| records)
            .filter(|record| record.value.as_ref().is_some_and(&is_wanted));
        let commitments = wanted.map(|record| match record {
            _ if record.offset < Some(high_watermark) => Commitment::Committed,
            Logged { is_loaded: true, .. } => Commitment::Loaded,
            _ => Commitment::Missing,
        });
        commitments.max().unwrap_or(Commitment::Missing)
    }

    pub fn on_batch(
        &mut self,
        batch: &RecordBatch,
        append: &Append<'_>,
        report: &mut Report<'_>,
    ) -> Option<()> {
        for record in batch.records() {
            let record = record.ok()?;
            let id = read_key(&record.key?).ok()??;
            let value = record.value.as_ref().map(TransactionLogValue::read).transpose().ok()?;
            if !append.is_new {
                let loaded =
                    Logged { value, offset: Some(record.offset), is_loaded: true, pending_until: None };
                self.ids.insert(id, vec![loaded]);
                continue;
            }
            let mut records = self.ids.remove(&id).unwrap_or_else(|| vec![Logged::default()]);
            let now = append.step.finished.now;
            let last = records.last()?;
            let exists = |partition| !append.step.may_be_deleted(partition);
            let may_follow =
                |before: &Logged| self.objection(&id, before, value.as_ref(), &exists, append).is_none();
            let objection = if last.offset >= Some(append.high_watermark) && last.pending_until > Some(now) {
                Some("the former change is not committed")
            } else {
                self.objection(&id, last, value.as_ref(), &|_| true, append).filter(|_| {
                    !report.excuses(Exception::DeletedPartition, may_follow(last))
                        && !report.excuses(Exception::FailedAppend, records.iter().any(may_follow))
                })
            };
            if let Some(objection) = objection {
                let from = in_words(last.value.as_ref());
                let to = in_words(value.as_ref());
                let producer = value.as_ref().or(last.value.as_ref()).map(|state| state.producer.0);
                let subject = Subject { producer, ..Subject::of(append.partition) };
                let deed = breach!({ offset: record.offset, transactional_id: &id, ..subject },
                    "changes transactional id {transactional_id} from {from} to {to}, although {objection}");
                report.add(&INFO, deed);
            }
            if let Some(prepared) =
                value.as_ref().filter(|it| matches!(it.state, PrepareCommit | PrepareAbort))
            {
                self.marked.retain(|(producer_id, _)| *producer_id != prepared.producer.0);
            }
            let pending_until = value.as_ref().map(|it| now + it.timeout);
            records.push(Logged { value, offset: Some(record.offset), is_loaded: false, pending_until });
            self.ids.insert(id, records);
        }
        Some(())
    }

    /// Forgets the states before each record that was committed in time and with enough replicas.
    pub fn settle(&mut self, view: &ReplicaView<'_>, now: Time) {
        for records in self.ids.values_mut() {
            let Some(last) = records.last_mut().filter(|it| it.offset < Some(view.high_watermark)) else {
                continue;
            };
            if last.pending_until.take() > Some(now) && view.isr.len() >= view.min_insync_replicas {
                records.drain(..records.len() - 1);
            }
        }
    }

    /// Returns why `next` cannot follow `before`, if it cannot.
    fn objection(
        &self,
        id: &str,
        before: &Logged,
        next: Option<&TransactionLogValue>,
        needs_marker: &dyn Fn(TopicPartition) -> bool,
        append: &Append<'_>,
    ) -> Option<&'static str> {
        const INVALID: &str = "that is no valid transition";
        let Some(before) = &before.value else {
            return next.is_some_and(|it| it.state != Empty).then_some(INVALID);
        };
        let is_idle = matches!(before.state, Empty | CompleteCommit | CompleteAbort);
        let Some(next) = next else {
            let expires_at =
                before.last_update.0 + append.step.broker.transactions()?.id_expiration().millis() as i64;
            return (!is_idle || append.step.latest_millis < expires_at).then_some("the id is still in use");
        };
        let is_same_producer = next.producer.0 == before.producer.0;
        let is_valid = match next.state {
            Empty => is_idle,
            Ongoing | PrepareAbort => is_same_producer && (is_idle || before.state == Ongoing),
            PrepareCommit => is_same_producer && before.state == Ongoing,
            CompleteCommit => before.state == PrepareCommit,
            CompleteAbort => before.state == PrepareAbort,
            _ => false,
        };
        if !is_valid || is_same_producer && next.producer.1 < before.producer.1 {
            return Some(INVALID);
        }
        let mut partitions = before.partitions.iter().flatten();
        match next.state {
            CompleteCommit | CompleteAbort => {
                let is_marked = |it: &TopicPartition| {
                    self.marked.contains(&(before.producer.0, *it)) || !needs_marker(*it)
                };
                (!partitions.all(is_marked)).then_some("a partition has not acknowledged its marker")
            }
            _ if !partitions.all(|it| next.partitions.as_ref().is_some_and(|kept| kept.contains(it))) => {
                Some("that drops a partition of the transaction")
            }
            Ongoing => {
                (!is_idle && next.start != before.start).then_some("that restarts the transaction's timeout")
            }
            PrepareCommit | PrepareAbort => objection_to_epoch(id, before, next, append),
            _ => (next.producer.1 == i16::MAX).then_some("that leaves no epoch to fence the producer"),
        }
    }
}

/// Returns why the record that ends a transaction cannot have its producer epoch, if it cannot.
fn objection_to_epoch(
    id: &str,
    before: &TransactionLogValue,
    next: &TransactionLogValue,
    append: &Append<'_>,
) -> Option<&'static str> {
    let has_epoch_per_transaction = next.client_version >= 2;
    if next.producer.1 == i16::MAX {
        // Earlier releases do not store the next producer id.
        let is_stored = append.step.finished.era.release.is_in(&[(Release::new(4, 3, 0), Release::NEXT)]);
        let lacks_id = is_stored && has_epoch_per_transaction && next.next_producer_id.is_none();
        return lacks_id.then_some("the epochs are used up and it assigns no new producer id");
    }
    let is_requested = append.waiting.iter().any(|waiting| {
        matches!(&waiting.request, Request::EndTxn(it)
            if *it.transactional_id == *id && it.committed == (next.state == PrepareCommit))
    });
    if next.state == PrepareCommit && !is_requested {
        return Some("the producer has not asked to commit");
    }
    let must_bump = has_epoch_per_transaction || !is_requested;
    (must_bump && next.producer == before.producer)
        .then_some("only a new epoch fences the producer's late requests")
}
