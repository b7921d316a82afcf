//! `compaction-keeps-latest`: compaction keeps the latest committed value of every key, and changes no record.
//!
//! The checker compares the records that a replica stores before and after its cleaner has replaced segments.
//!
//! | the cleaner may remove | if |
//! |---|---|
//! | a record | a later record that is not aborted has its key, or it has no key, or it was aborted |
//! | a tombstone | `delete.retention.ms` has passed, and no earlier value of its key remains |
//! | a transaction marker | `delete.retention.ms` has passed, and no record of its transaction remains |
//!
//! Up to Kafka 3.0, the cleaner can remove a record because of a later record that is not committed (KAFKA-13194). The
//! checker reports that removal only if the replica then truncates the later record. It reports nothing if another
//! committed record has replaced the removed one.

use crate::checkers::findings::{Context, Property, PropertyIndex, exceptions, report};
use crate::history::observation::cleanup::{AtRisk, CleanupHistory, Removal, RemovalCause};
use crate::history::observation::clocks::Clock;
use crate::history::observation::committed_log::{CommittedLog, Log, find};
use crate::history::observation::contents::{Content, Entry, Held, key_name};
use bytes::Bytes;
use kafka::collections::{Collect, SortedMap, SortedSet};
use kafka::ids::{NodeId, Offset};
use kafka::log::partition_log::BatchInfo;
use kafka::time::Micros;

pub(crate) const INFO: Property = Property {
    name: "compaction-keeps-latest",
    claim: "compaction keeps the value of every key that is the latest committed one at that time, changes no \
         record's order, offset or contents, and keeps tombstones and transaction markers for delete.retention.ms",
    broken: "compaction removes or changes a record that it must keep",
    source: "KIP-534",
    scope: "It does not apply to records without a key.",
    exceptions: Exception::ALL,
    ..Property::promise(PropertyIndex::compaction_keeps_latest)
};

exceptions! {
    /// The broker's clock has jumped back or drifts, so the age of a removed tombstone or marker is unknown. All other
    /// conditions of its removal must hold.
    UnsteadyClock,
}

/// The maximum number of batches to search when estimating the age of a tombstone or a transaction marker. The checker
/// searches the log backwards for a batch whose `send()` call is known, and uses the time of that call.
const MOST_SEARCHED: usize = 16;

/// One compaction on one replica: the log cleaner has replaced some segments with cleaned ones.
pub struct Cleaning<'a> {
    pub node: NodeId,
    /// The batches that the replica stored before the compaction.
    pub before: &'a Log,
    /// The broker's wall clock, used to check `delete.retention.ms`. `None` if the clock is not usable for that check.
    pub clock: Option<Clock<'a>>,
    /// The lowest `delete.retention.ms` that the replica has had.
    pub delete_retention: Micros,
    /// Returns whether the replica's transaction index lists a batch of this producer as aborted.
    pub is_indexed: &'a dyn Fn(&BatchInfo, i64) -> bool,
}

/// The records that one compaction has removed from a replica's log.
#[derive(Default)]
pub struct Outcome {
    removed: Vec<((Offset, u32), Removal)>,
    expired_tombstones: Vec<(Bytes, Offset)>,
    at_risk: Vec<AtRisk>,
}

impl Outcome {
    /// Adds the records that this compaction removed to the partition's compaction history (`cleanup`). The simulator
    /// uses that history later to explain why a record is missing from the log.
    pub fn store(self, cleanup: &mut CleanupHistory) {
        for (record, removal) in self.removed {
            cleanup.compacted.entry(record).or_insert(removal);
        }
        for (key, offset) in self.expired_tombstones {
            let offsets = cleanup.expired_tombstones.entry(key).or_default();
            offsets.extend(Some(offset).filter(|offset| !offsets.contains(offset)));
        }
        cleanup.at_risk.extend(self.at_risk);
    }
}

/// Checks that one compaction of a replica's log was correct, and returns the records that it removed.
pub fn on_cleaning(
    cleaning: &Cleaning<'_>,
    committed_log: &CommittedLog,
    cleanup: &CleanupHistory,
    context: &mut Context<'_>,
) -> Option<Outcome> {
    let seen = committed_log.replica(cleaning.node)?;
    let stored = &cleanup.stored.get(&cleaning.node)?.batches;
    // Check a log with transactional batches even if compaction changed no batch, because the log cleaner still writes
    // a new transaction index.
    let is_unchanged = cleaning.before.iter().all(|batch| find(stored, batch.base_offset) == Some(batch));
    if is_unchanged && !stored.iter().any(|batch| batch.is_transactional) {
        return None;
    }
    // Count batches that the replica has just lost from the end of its log as part of the log before the compaction.
    // Their records may be the reason why the log cleaner removed earlier records with the same keys. This happens when
    // a broker loses batches in the same restart in which it finishes swapping in the compacted segments.
    let lost_end = cleaning.before.iter().filter(|batch| batch.last_offset >= seen.end);
    let known_end = lost_end.take_while(|batch| cleanup.contents.contains_key(batch)).last();
    let before = cleanup.contents_of(
        cleaning.before,
        seen.start,
        known_end.map_or(seen.end, |batch| batch.last_offset + 1),
    )?;
    let after = cleanup.contents_of(stored, seen.start, seen.end)?;
    let mut check = Check::new(cleaning, &before, &after, committed_log, cleanup);
    // Skip the batches that the replica has since truncated or lost, because other checkers cover those. Such batches
    // are missing from `seen.batches`, which is the replica's log as it would be without compaction.
    for held in before.iter().filter(|held| seen.has(&held.original)) {
        check.batch(held, context);
    }
    let is_unlisted = |held: &&Held<'_>| {
        let has_aborted_records = held.aborted_at().is_some() && !held.content.records.is_empty();
        has_aborted_records && !(cleaning.is_indexed)(&held.original, held.content.producer)
    };
    if let Some(held) = after.iter().find(is_unlisted) {
        let what = "kept an aborted record, but the transaction index does not list its transaction, so \
                    read_committed consumers receive the record";
        check.report(held.original.base_offset, what, context);
    }
    Some(check.outcome)
}

/// The state for comparing a replica's log before and after one compaction.
struct Check<'a> {
    cleaning: &'a Cleaning<'a>,
    committed_log: &'a CommittedLog,
    cleanup: &'a CleanupHistory,
    after: &'a [Held<'a>],
    /// For each key, the offsets and batches of its records before the compaction. Aborted records are left out.
    occurrences: SortedMap<&'a Bytes, Vec<(Offset, BatchInfo)>>,
    /// For each key, the first offset at which the key has a value after the compaction.
    first_values: SortedMap<&'a Bytes, Offset>,
    /// The base offset of the replica's active segment, which the log cleaner does not read.
    first_unread: Offset,
    /// The batches of the transactions that were open before the compaction.
    open: SortedSet<BatchInfo>,
    outcome: Outcome,
}

impl<'a> Check<'a> {
    fn new(
        cleaning: &'a Cleaning<'a>,
        before: &'a [Held<'a>],
        after: &'a [Held<'a>],
        committed_log: &'a CommittedLog,
        cleanup: &'a CleanupHistory,
    ) -> Check<'a> {
        let (mut occurrences, mut first_values) = (SortedMap::<_, Vec<_>>::new(), SortedMap::new());
        for held in before {
            held.keyed().for_each(|(key, entry)| {
                occurrences.entry(key).or_default().push((entry.offset, held.original))
            });
        }
        for (key, entry) in after.iter().flat_map(Held::keyed).filter(|(_, entry)| !entry.is_tombstone) {
            first_values.entry(key).or_insert(entry.offset);
        }
        let first_unread = cleanup.stored[&cleaning.node].active_base;
        let open = before.iter().filter(|held| held.is_in_transaction() && held.ended_by.is_none());
        let open = open.map(|held| held.original).collect_set();
        Check {
            cleaning,
            committed_log,
            cleanup,
            after,
            occurrences,
            first_values,
            first_unread,
            open,
            outcome: Outcome::default(),
        }
    }

    pub fn report(&self, offset: Offset, what: &str, context: &mut Context<'_>) {
        report!(context, &INFO, { partition: self.committed_log.partition, offset, node: self.cleaning.node },
            "{partition}, offset {offset}: the cleaner of {node} {what}.");
    }

    /// Compares a batch from before the compaction with what the log cleaner has kept of it.
    fn batch(&mut self, held: &Held<'_>, context: &mut Context<'_>) {
        let place = self.after.binary_search_by_key(&held.original, |after| after.original);
        let remains = place.ok().map(|place| self.after[place].content);
        if let Some(remains) = remains {
            if std::ptr::eq(remains, held.content) {
                return;
            }
            self.rewritten(held, remains, context);
        }
        for entry in held
            .content
            .records
            .iter()
            .filter(|entry| remains.is_none_or(|remains| !remains.has(entry.offset)))
        {
            if held.original.is_control {
                self.removed_marker(held, context);
            } else {
                let cause = self.removed_record(held, entry, context);
                let last_involved = match cause {
                    RemovalCause::ReplacedBy(later) | RemovalCause::AbortedBy(later) => later,
                    _ => entry.offset,
                };
                let committed = self.committed_log.committed_at(held.original.base_offset);
                let was_committed = committed.is_some_and(|old| old.batch == held.original)
                    && last_involved < self.committed_log.committed_end();
                let removal = Removal { at: context.at, node: self.cleaning.node, cause, was_committed };
                self.outcome.removed.push(((entry.offset, held.original.crc), removal));
            }
        }
    }

    fn rewritten(&self, held: &Held<'_>, remains: &Content, context: &mut Context<'_>) {
        // Check that each record left in the compacted batch was in the batch as first written. A comparison with the
        // batch just before this compaction would be wrong. A power failure can undo an earlier compaction and bring
        // removed records back.
        let Some(original) = self.cleanup.contents.get(&held.original) else { return };
        let mut records = original.records.iter();
        if let Some(changed) = remains.records.iter().find(|entry| !records.any(|old| old == *entry)) {
            self.report(changed.offset, "changed the offset, the order or the contents of a record", context);
        }
        let (Some(clock), None, Some(horizon)) =
            (self.cleaning.clock, held.content.delete_horizon, remains.delete_horizon)
        else {
            return;
        };
        // Check that the batch's delete horizon is at least `delete.retention.ms` after the start of the compaction.
        // The checker does not know exactly when the compaction started, so it uses a lower bound: the time at which it
        // read the original batch.
        let earliest_start = clock.wall.0.saturating_sub(clock.millis_between(original.read_at, context.at));
        if horizon.0 < earliest_start.saturating_add(self.cleaning.delete_retention.millis() as i64) {
            let what = "wrote a delete horizon that is less than delete.retention.ms ahead";
            self.report(held.original.base_offset, what, context);
        }
    }

    fn removed_marker(&self, held: &Held<'_>, context: &mut Context<'_>) {
        let (offset, Some(marker)) = (held.original.base_offset, held.content.marker) else { return };
        let earlier = self.after.iter().rev().skip_while(|other| other.original.base_offset >= offset);
        let of_producer = earlier.filter(|other| other.content.producer == held.content.producer);
        let mut since_marker = of_producer.take_while(|other| other.content.marker.is_none());
        let marker = format!("removed the {} marker of producer id {}", marker.name(), held.content.producer);
        if let Some(left) =
            since_marker.find(|other| other.is_in_transaction() && !other.content.records.is_empty())
        {
            let record = context.ledger.name(self.committed_log.partition, &left.original);
            self.report(offset, &format!("{marker}, but kept {record} of that transaction"), context);
        } else if !self.has_expired(held, context) {
            self.report(offset, &format!("{marker} before delete.retention.ms had passed"), context);
        }
    }

    /// Returns why the log cleaner was allowed to remove a record. Reports a violation if it was not allowed to.
    fn removed_record(&mut self, held: &Held<'_>, entry: &Entry, context: &mut Context<'_>) -> RemovalCause {
        let offset = entry.offset;
        if let Some(marker) = held.aborted_at() {
            return RemovalCause::AbortedBy(marker);
        }
        let Some(key) = &entry.key else { return RemovalCause::NoKey };
        let occurrences = self.occurrences.get(key).map_or(&[][..], Vec::as_slice);
        let earlier_value = self.first_values.get(key).copied().filter(|value| *value < offset);
        if let Some(&later) = occurrences.get(occurrences.partition_point(|(other, _)| *other <= offset)) {
            // The log cleaner reads no key in the active segment or in an open transaction. If the later record is
            // there, or is not committed, a tombstone whose time has passed counts as expired and not as replaced.
            let is_committed =
                was_committed(&later.1, self.committed_log) || self.is_committed_by_deposed_leader(&later.1);
            let is_settled = is_committed && later.0 < self.first_unread && !self.open.contains(&later.1);
            if is_settled
                || !(entry.is_tombstone && earlier_value.is_none() && self.has_expired(held, context))
            {
                if !is_committed {
                    // The key may lose its value if the later record is truncated, so remember both records.
                    let node = self.cleaning.node;
                    let removed = (offset, held.original);
                    self.outcome.at_risk.push(AtRisk { node, key: key.clone(), removed, later });
                }
                return RemovalCause::ReplacedBy(later.0);
            }
        }
        let name = key_name(key);
        if !entry.is_tombstone {
            self.report(offset, &format!("removed the latest value of key {name}"), context);
            return RemovalCause::LatestValue;
        }
        if let Some(value) = earlier_value {
            let what =
                format!("removed the tombstone of key {name}, but kept the key's value at offset {value}");
            self.report(offset, &what, context);
        } else if !self.has_expired(held, context) {
            let what = format!("removed the tombstone of key {name} before delete.retention.ms had passed");
            self.report(offset, &what, context);
        }
        self.outcome.expired_tombstones.push((key.clone(), offset));
        RemovalCause::ExpiredTombstone
    }

    /// Returns whether the cleaning replica has taken a batch for committed after an unclean election had replaced its
    /// leader. That election loses the batch, as it loses the committed ones.
    fn is_committed_by_deposed_leader(&self, batch: &BatchInfo) -> bool {
        let replica = self.committed_log.replica(self.cleaning.node);
        self.committed_log.is_of_a_deposed_leader(batch)
            && replica.is_some_and(|seen| batch.last_offset < seen.high_watermark)
    }

    /// Returns whether `delete.retention.ms` may have passed for the tombstones or the transaction marker in a batch.
    /// Some Kafka releases use the batch's delete horizon for this. Others use the modification times of segment files
    /// (see `tombstone-expiry`).
    fn has_expired(&self, held: &Held<'_>, context: &mut Context<'_>) -> bool {
        let Some(clock) = self.cleaning.clock else {
            context.count(Exception::UnsteadyClock);
            return true;
        };
        let rule = context.nodes.slot(self.cleaning.node).era.rules.tombstone_expiry;
        if held.content.is_v2 && rule.uses_delete_horizon() {
            return held.content.delete_horizon.is_some_and(|horizon| horizon <= clock.wall);
        }
        // Without a delete horizon, the log cleaner measures a batch's age from the modification times of segment
        // files. The checker uses an upper bound for that age: the time since the batch's `send()` call. A transaction
        // marker has no `send()` call, so the call of an earlier batch is used for it.
        let Some(log) = self.committed_log.replica(self.cleaning.node).map(|seen| &seen.batches) else {
            return true;
        };
        let end = log.partition_point(|batch| batch.base_offset <= held.original.base_offset);
        let mut earlier = (0..end).rev().take(MOST_SEARCHED).filter_map(|index| log.get(index));
        earlier.find_map(|batch| context.ledger.send_of(self.committed_log.partition, batch)).is_none_or(
            |send| {
                clock.millis_between(send.at, context.at) >= self.cleaning.delete_retention.millis() as i64
            },
        )
    }
}

/// Returns whether a batch was committed. A deleted batch counts, because the checkers may have forgotten it.
fn was_committed(batch: &BatchInfo, committed_log: &CommittedLog) -> bool {
    batch.last_offset < committed_log.deleted || committed_log.was_committed(batch)
}

/// Reports a violation for each key that has lost its committed value on a replica in two steps. First, the log cleaner
/// removed the value because a later, uncommitted record had the same key. Then the replica truncated that later
/// record.
pub(crate) fn on_truncation(
    committed_log: &CommittedLog,
    cleanup: &mut CleanupHistory,
    context: &mut Context<'_>,
) {
    for risk in std::mem::take(&mut cleanup.at_risk) {
        let AtRisk { node, removed: (offset, batch), later: (later_offset, later), .. } = risk;
        let Some(seen) = committed_log.replica(node).filter(|_| !was_committed(&later, committed_log)) else {
            continue;
        };
        if seen.has(&later) {
            cleanup.at_risk.push(risk);
        } else if seen.has(&batch)
            && batch.last_offset >= committed_log.deleted
            && was_committed(&batch, committed_log)
        {
            // The log cleaner removed a key's committed value. That is not a violation if another committed record has
            // since replaced the value. The replica must fetch that record before it rejoins the ISR.
            if let Some(successor) =
                cleanup.successor((offset, &batch), committed_log.committed.iter().map(|old| old.batch))
            {
                if let Some(removal) = cleanup.compacted.get_mut(&(offset, batch.crc)) {
                    removal.cause = RemovalCause::ReplacedBy(successor);
                }
                continue;
            }
            report!(context, &INFO, { partition: committed_log.partition, offset, node },
                "{partition}, offset {offset}: the cleaner of {node} removed the latest committed value of key \
                 {key}, because the uncommitted record at offset {later_offset} had the same key. The broker has \
                 now truncated that record.",
                key = key_name(&risk.key));
            if let Some(removal) = cleanup.compacted.get_mut(&(offset, batch.crc)) {
                removal.cause = RemovalCause::LatestValue;
            }
        }
    }
}
