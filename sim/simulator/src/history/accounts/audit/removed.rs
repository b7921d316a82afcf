//! Finds the produced records that retention or compaction has removed by the end of the run. They do not count as
//! lost.

use super::fate::RecordFate;
use crate::base::nodes::Nodes;
use crate::history::accounts::ledger::{Ledger, Outcome, Send};
use crate::history::accounts::transactions::End;
use crate::history::observation::cleanup::{CleanupHistory, Removal, RemovalCause};
use crate::history::observation::committed_log::{CommittedLog, Seen};
use kafka::ids::{NodeId, Offset};
use kafka::log::partition_log::BatchInfo;
use kafka::time::Time;
use std::fmt;
use std::sync::Arc;

/// The removal by retention or compaction of the records of one `send()` call.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Removed {
    /// The time at which the records were first removed from a replica.
    pub at: Time,
    /// The name of the broker that first removed the records.
    pub broker: Arc<str>,
    /// Why the records were removed. Compaction may have a different reason for each record. This is then the reason
    /// for the first wrongly removed record, if any, and otherwise for the first removed record.
    pub cause: RemovalCause,
    /// The number of removed records. Compaction may remove only some records of a `send()` call.
    pub records: u64,
}

impl Removed {
    pub(super) fn of(removal: Removal, records: u64, nodes: &Nodes) -> Removed {
        let broker = Arc::clone(&nodes.slot(removal.node).name);
        Removed { at: removal.at, broker, cause: removal.cause, records }
    }

    /// Returns the name of the cause in JSON output.
    pub fn cause_name(&self) -> &'static str {
        match self.cause {
            RemovalCause::RetentionTime => "retention.ms",
            RemovalCause::RetentionSize => "retention.bytes",
            RemovalCause::ReplacedBy(_) => "replaced",
            RemovalCause::AbortedBy(_) => "aborted",
            RemovalCause::ExpiredTombstone => "expired-tombstone",
            RemovalCause::NoKey => "no-key",
            RemovalCause::LatestValue => "latest-value",
        }
    }
}

impl fmt::Display for Removed {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let at_time_on_broker =
            format!("at {time} ms on {broker}", time = self.at.millis(), broker = self.broker);
        match self.cause {
            RemovalCause::RetentionTime | RemovalCause::RetentionSize => {
                write!(
                    f,
                    "deleted by retention {at_time_on_broker} ({retention_setting})",
                    retention_setting = self.cause_name()
                )
            }
            RemovalCause::ReplacedBy(later_offset_with_same_key) => {
                write!(
                    f,
                    "replaced by offset {later_offset_with_same_key}; removed by compaction {at_time_on_broker}"
                )
            }
            RemovalCause::AbortedBy(_) => write!(f, "aborted, and removed by compaction {at_time_on_broker}"),
            RemovalCause::ExpiredTombstone => {
                write!(f, "the tombstone expired {at_time_on_broker} (delete.retention.ms)")
            }
            RemovalCause::NoKey => {
                write!(f, "removed by compaction {at_time_on_broker}, because it has no key")
            }
            RemovalCause::LatestValue => {
                write!(
                    f,
                    "removed by compaction {at_time_on_broker}, although it was the latest value of its key"
                )
            }
        }
    }
}

/// One partition at the end of the run.
pub(super) struct Ending<'a> {
    pub committed_log: &'a CommittedLog,
    pub cleanup: &'a CleanupHistory,
    pub ledger: &'a Ledger,
    pub nodes: &'a Nodes,
}

impl Ending<'_> {
    /// If retention or compaction has removed records of a `send()` call, returns the details of the removal.
    ///
    /// `fate` is the records' final state, and `copies` lists the nodes that have them. Both are passed in without
    /// regard to compaction, and this function corrects them.
    pub fn removed(
        &self,
        send: &Send,
        last: BatchInfo,
        fate: &mut RecordFate,
        copies: &mut Vec<NodeId>,
    ) -> Option<Removed> {
        let is_acked = matches!(send.outcome, Outcome::Acked(..));
        if !is_acked || matches!(fate, RecordFate::TopicDeleted | RecordFate::Duplicate(_)) {
            return None;
        }
        let count = send.count as u64;
        let expiry = self.expiry(&last, fate, copies);
        let compacted = self.compacted(send, last, expiry.is_some(), copies);
        let (removal, records) = match (compacted, expiry) {
            (Some((removal, records)), Some(expiry)) if records == count && removal.at <= expiry.at => {
                (removal, count)
            }
            (_, Some(expiry)) => (expiry, count),
            (compacted, None) => compacted?,
        };
        let removed = Removed::of(removal, records, self.nodes);
        if records == count {
            let end = self.ledger.transactions.of(send.id).map(|transaction| transaction.end);
            let start = self.committed_log.leader().map_or(self.committed_log.deleted, |leader| leader.start);
            *fate = match (removal.cause, end) {
                (RemovalCause::AbortedBy(marker), Some(End::Committed)) => RecordFate::Torn(marker),
                (RemovalCause::AbortedBy(_), _) | (_, Some(End::Aborted)) => RecordFate::Aborted,
                (RemovalCause::LatestValue, _) => {
                    RecordFate::Lost { declared: None, how: removed.to_string() }
                }
                (cause, _) if cause.is_retention() => RecordFate::Expired(start),
                _ => RecordFate::Compacted(start),
            };
        }
        Some(removed)
    }

    /// Returns the replicas whose logs determine whether a record still exists: the leader, or all replicas if there is
    /// no leader.
    fn deciding(&self) -> impl Iterator<Item = &Seen> {
        let leader = self.committed_log.leader().map(|leader| leader.node);
        self.committed_log.replicas.iter().filter(move |seen| leader.is_none_or(|leader| leader == seen.node))
    }

    /// Returns when and where retention first deleted a batch. Returns `None` if the batch can still be read, or if
    /// retention did not delete it.
    fn expiry(&self, batch: &BatchInfo, fate: &RecordFate, copies: &[NodeId]) -> Option<Removal> {
        if self.deciding().any(|seen| copies.contains(&seen.node) && seen.start <= batch.last_offset) {
            return None;
        }
        // A lost batch may have a duplicate that a producer retry wrote. If retention deleted the duplicate, count the
        // batch as deleted by retention, not as lost.
        let of_duplicate = || {
            let is_lost = matches!(fate, RecordFate::Lost { .. });
            let duplicate =
                is_lost.then(|| self.cleanup.expired.iter().find(|old| old.crc == batch.crc))??;
            self.cleanup.deletion_of(duplicate)
        };
        self.cleanup.expiry_of(batch).or_else(of_duplicate)
    }

    /// Returns whether the loss of a record makes no difference to consumers, because compaction had already removed
    /// the record as obsolete. The loss of an expired tombstone does make a difference if the log still has an earlier
    /// value for its key.
    fn was_obsolete(&self, batch: &BatchInfo, offset: Offset, removal: &Removal) -> bool {
        let Some(removed) = self.cleanup.contents.get(batch).filter(|_| removal.was_committed) else {
            return false;
        };
        let Some(tombstone) =
            removed.records.iter().find(|entry| entry.offset == offset && entry.is_tombstone)
        else {
            return true;
        };
        let has_earlier_value = |seen: &Seen| {
            let mut earlier = seen.batches.iter().take_while(|other| other.base_offset < offset);
            earlier.any(|other| {
                self.cleanup.contents.get(other).is_none_or(|content| {
                    let mut values = content.records.iter().filter(|entry| !entry.is_tombstone);
                    values.any(|entry| {
                        entry.key == tombstone.key && self.cleanup.stores(seen, other, entry.offset)
                    })
                })
            })
        };
        removal.cause != RemovalCause::ExpiredTombstone || !self.deciding().any(has_earlier_value)
    }

    /// Returns how many records of a `send()` call compaction has removed, with the time, broker and cause for one of
    /// them. That one is the first wrongly removed record if there is any, and otherwise the first removed record.
    ///
    /// Also removes from `copies` every node that no longer has any of the call's records.
    fn compacted(
        &self,
        send: &Send,
        last: BatchInfo,
        has_expired: bool,
        copies: &mut Vec<NodeId>,
    ) -> Option<(Removal, u64)> {
        if self.cleanup.compacted.is_empty() {
            return None;
        }
        let first = send.batch.unwrap_or(last);
        let offsets = match send.outcome {
            Outcome::Acked(_, Some(offset)) => offset.0..offset.0 + send.count as i64,
            // The producer received no offset, so consider every offset of the batches that contain the records.
            _ => first.base_offset.0..last.last_offset.0 + 1,
        };
        let batch_of =
            |offset: Offset| send.rest().iter().find(|batch| batch.base_offset == offset).unwrap_or(&first);
        let stores = |seen: &Seen, offset: Offset| self.cleanup.stores(seen, batch_of(offset), offset);
        let removal_of =
            |offset: Offset| Some((offset, *self.cleanup.compacted.get(&(offset, batch_of(offset).crc))?));
        let mut removals: Vec<(Offset, Removal)> =
            offsets.clone().map(Offset).filter_map(removal_of).collect();
        if removals.is_empty() {
            return None;
        }
        let has_any = |seen: &Seen| offsets.clone().any(|offset| stores(seen, Offset(offset)));
        copies.retain(|node| self.committed_log.replica(*node).is_some_and(has_any));
        let is_in_log = self.deciding().any(|seen| seen.has(&last));
        let was_obsolete =
            |(offset, removal): &(Offset, Removal)| self.was_obsolete(batch_of(*offset), *offset, removal);
        // If the partition has lost the batch, return `None` so that its records count as lost, not as compacted. The
        // loss does not matter if compaction had already removed every one of the records as obsolete.
        if !(has_expired
            || is_in_log
            || removals.len() == offsets.clone().count() && removals.iter().all(was_obsolete))
        {
            return None;
        }
        // A damaged copy does not keep a record that compaction has removed from another replica.
        let is_readable =
            |seen: &&Seen| copies.contains(&seen.node) || !self.committed_log.damaged.contains(&seen.node);
        removals.retain(|(offset, _)| !self.deciding().filter(is_readable).any(|seen| stores(seen, *offset)));
        let (count, all) = (removals.len() as u64, (offsets.end - offsets.start) as u64);
        // If compaction wrongly removed the latest value of a key, the record normally counts as lost. Count it as
        // replaced instead if a later record with the same key has been committed by the end of the run.
        for (offset, removal) in
            removals.iter_mut().filter(|(_, removal)| removal.cause == RemovalCause::LatestValue)
        {
            let committed = self.committed_log.committed.iter().map(|old| old.batch);
            let successor = self.cleanup.successor((*offset, batch_of(*offset)), committed);
            removal.cause = successor.map_or(removal.cause, RemovalCause::ReplacedBy);
        }
        let wrong = removals.iter().find(|(_, removal)| removal.cause == RemovalCause::LatestValue);
        let (_, removal) = *wrong.or(removals.first())?;
        (count == all || all == send.count as u64).then_some((removal, count.min(send.count as u64)))
    }
}
