//! `compacted-replicas-agree`: the in-sync replicas of a compacted partition give a reader the same final state.
//!
//! Every Kafka release can violate this property, because the log cleaner does not wait for an offline follower.
//! Suppose that a follower has a record and stops fetching. The leader appends a tombstone or a transaction marker for
//! that record, and compacts it away after `delete.retention.ms`. The follower then catches up and rejoins the ISR
//! without ever receiving the tombstone or marker. The resulting violation has four forms:
//!
//! | form | the follower has missed | a `read_committed` consumer of the follower |
//! |---|---|---|
//! | lost tombstone | a tombstone | sees the deleted key |
//! | lost abort marker | an abort marker, and the producer's next marker commits | sees aborted records |
//! | lost commit marker | a commit marker, and the producer's next marker aborts | misses committed records |
//! | open transaction | the producer's last marker | stops at the transaction for ever |
//!
//! The leader is compared with each in-sync follower when the ISR or the leader changes, and at the end of the run.
//! Only the offsets that both replicas have and that are committed count, so replicas may compact and apply retention
//! at different times.

use crate::checkers::findings::{Breach, Context, Property, PropertyIndex, breach, exceptions, report};
use crate::history::observation::cleanup::{CleanupHistory, first_at};
use crate::history::observation::committed_log::{CommittedLog, Seen, first_disagreement};
use crate::history::observation::contents::{Entry, Held, Marker, key_name};
use bytes::Bytes;
use kafka::broker::replica::view::Role;
use kafka::collections::{Collect, SortedMap, SortedSet};
use kafka::ids::{NodeId, Offset};

pub(crate) const INFO: Property = Property {
    name: "compacted-replicas-agree",
    claim: "the in-sync replicas of a compacted partition give a read_committed consumer the same value for every \
         key, the same outcome for every transaction, and the same last stable offset. This is compared with the \
         leader, at the committed offsets at which both replicas have stored the same batches",
    broken: "the in-sync replicas of a compacted topic give readers different data",
    exceptions: Exception::ALL,
    ..Property::promise(PropertyIndex::compacted_replicas_agree)
};

exceptions! {
    /// The partition has lost committed records, has had an unclean leader election, or has a replica on a damaged
    /// disk.
    LostRecords,
}

/// Returns the first offset of a producer id's open transaction on a node, according to the broker's producer state.
pub(crate) type OpenTransaction<'a> = &'a dyn Fn(NodeId, i64) -> Option<Offset>;

/// Returns why the replicas of a partition may differ without violating the property, or `None` if they must agree.
pub(crate) fn exception(committed_log: &CommittedLog) -> Option<&'static str> {
    if !committed_log.lost.is_empty() {
        Some("committed records were lost")
    } else if committed_log.unclean.is_some() {
        Some("there was an unclean leader election")
    } else {
        (!committed_log.damaged.is_empty()).then_some("a replica's disk was damaged")
    }
}

/// Compares the current leader with each of its in-sync followers. Returns whether any follower had to agree.
pub fn check(
    committed_log: &CommittedLog,
    cleanup: &CleanupHistory,
    open_transaction: OpenTransaction<'_>,
    context: &mut Context<'_>,
) -> bool {
    let Some(leader) = committed_log.leader() else { return false };
    let end = leader.high_watermark;
    let mut has_compared = false;
    let is_in_sync = |seen: &&Seen| {
        seen.alive
            && (seen.role, seen.leader_epoch) == (Role::Follower(leader.broker), leader.leader_epoch)
            && (leader.isr.contains(&seen.broker) || committed_log.in_controller_isr(seen))
            && seen.end >= end
    };
    for follower in committed_log.replicas.iter().filter(is_in_sync) {
        let start = committed_log.deleted.max(leader.start).max(follower.start);
        // Skip a follower whose log differs from the leader's for a reason other than compaction. The `log-matching`
        // checker reports that difference.
        if first_disagreement(&leader.batches, &follower.batches, start, end).is_some() {
            continue;
        }
        let replica = |seen| Replica::of(seen, cleanup, start, end);
        let (Some(one), Some(other)) = (replica(leader), replica(follower)) else { continue };
        let pair = Pair { committed_log, cleanup, start, end, open_transaction };
        let differ = pair.compare_transactions(&one, &other, context)
            | pair.compare_transactions(&other, &one, context);
        if !differ {
            pair.compare_values(&one, &other, context);
        }
        has_compared = true;
    }
    has_compared && exception(committed_log).is_none()
}

/// One replica of a compacted partition, with the batches below the high watermark that it has on disk.
struct Replica<'a> {
    seen: &'a Seen,
    log: Vec<Held<'a>>,
}

impl<'a> Replica<'a> {
    fn of(seen: &'a Seen, cleanup: &'a CleanupHistory, start: Offset, end: Offset) -> Option<Replica<'a>> {
        Some(Replica {
            seen,
            log: cleanup.contents_of(&cleanup.stored.get(&seen.node)?.batches, start, end)?,
        })
    }

    /// Returns the latest value of each key in this replica's log, considering only offsets from `start` on. A key
    /// whose latest record is a tombstone is omitted.
    fn values(&self, start: Offset) -> SortedMap<&Bytes, &Entry> {
        let records = self.log.iter().flat_map(Held::keyed).filter(|(_, entry)| entry.offset >= start);
        let mut values = SortedMap::new();
        values.extend(records);
        values.retain(|_, entry| !entry.is_tombstone);
        values
    }
}

/// The state needed to compare two replicas of a partition in the offset range `start..end`.
struct Pair<'a> {
    committed_log: &'a CommittedLog,
    cleanup: &'a CleanupHistory,
    start: Offset,
    end: Offset,
    open_transaction: OpenTransaction<'a>,
}

impl Pair<'_> {
    /// Reports each transaction that has the wrong outcome on replica `one` because its marker is missing there. Skips
    /// a transaction that has the same outcome on replica `other`. Returns whether any transaction was reported.
    fn compare_transactions(
        &self,
        one: &Replica<'_>,
        other: &Replica<'_>,
        context: &mut Context<'_>,
    ) -> bool {
        let Some(appended) = one.log.iter().any(Held::is_in_transaction).then(|| self.markers(one.seen))
        else {
            return false;
        };
        let mut reported = SortedSet::new();
        for held in one.log.iter().filter(|held| held.is_in_transaction()) {
            let first = held.original.base_offset;
            let producer = held.content.producer;
            let mut markers = appended.range((producer, first)..=(producer, self.end));
            let Some((&(_, missed), &marker)) = markers.next() else { continue };
            let is_same =
                |theirs: &Held<'_>| theirs.original == held.original && theirs.ended_by == held.ended_by;
            if held.ended_by.is_some_and(|(_, own)| own == marker) || other.log.iter().any(is_same) {
                continue;
            }
            let record = context.ledger.name(self.committed_log.partition, &held.original);
            let is_open = (self.open_transaction)(one.seen.node, producer).is_some_and(|open| open <= first);
            let has_records = !held.content.records.is_empty();
            let (form, effect_on_consumers) = match (held.ended_by, marker) {
                (None, _) if is_open => (
                    "open transaction",
                    format!(
                        "The transaction is still open on this replica, so its last stable offset \
                             cannot pass offset {first}"
                    ),
                ),
                (None, Marker::Abort) if has_records => (
                    "lost abort marker",
                    format!("A read_committed consumer of this replica receives the aborted record {record}"),
                ),
                (Some((next, _)), Marker::Abort) if has_records => (
                    "lost abort marker",
                    format!(
                        "This replica treats the aborted record {record} as committed, because the producer's \
                         next transaction marker (offset {next}) is a commit marker"
                    ),
                ),
                (Some((next, _)), Marker::Commit) if has_records => (
                    "lost commit marker",
                    format!(
                        "This replica treats the committed record {record} as aborted, because the producer's \
                         next transaction marker (offset {next}) is an abort marker"
                    ),
                ),
                _ => continue,
            };
            if reported.insert(missed) {
                let difference = breach!({ offset: missed, record: &record, producer },
                    "has the transaction of producer id {producer} at offset {first}, but not its {kind} marker \
                     at offset {offset}, which compaction has removed. {effect_on_consumers}",
                    kind = marker.name());
                self.report(form, [one, other], difference, context);
            }
        }
        !reported.is_empty()
    }

    /// Returns all transaction markers below offset `self.end` that a replica's log would have without compaction, by
    /// producer id and offset.
    fn markers(&self, seen: &Seen) -> SortedMap<(i64, Offset), Marker> {
        let markers = seen.batches.iter().filter(|batch| batch.is_control && batch.last_offset < self.end);
        let known = markers.filter_map(|batch| {
            let content = self.cleanup.contents.get(batch)?;
            Some(((content.producer, batch.base_offset), content.marker?))
        });
        known.collect_map()
    }

    /// Reports the keys that have different values on two replicas.
    fn compare_values(&self, one: &Replica<'_>, other: &Replica<'_>, context: &mut Context<'_>) {
        // Do not compare the replicas' values for a key that has a record in an open transaction or above the high
        // watermark. The final value of such a key is not known yet.
        let is_open = |held: &&Held<'_>| held.is_in_transaction() && held.ended_by.is_none();
        let open = one.log.iter().chain(&other.log).filter(is_open).map(|held| held.content);
        let earlier = self
            .cleanup
            .contents
            .range(..first_at(self.end))
            .filter(|(batch, _)| batch.last_offset >= self.end);
        let later =
            earlier.chain(self.cleanup.contents.range(first_at(self.end)..)).map(|(_, content)| &**content);
        let unsettled: SortedSet<&Bytes> = open
            .chain(later)
            .flat_map(|content| &content.records)
            .filter_map(|entry| entry.key.as_ref())
            .collect_set();
        let values = [one.values(self.start), other.values(self.start)];
        for (own, replicas) in [(0, [one, other]), (1, [other, one])] {
            for (key, entry) in values[own].iter().filter(|(key, _)| !unsettled.contains(**key)) {
                let theirs = values[1 - own].get(key).map(|theirs| theirs.offset);
                if theirs.is_some_and(|theirs| theirs >= entry.offset) {
                    continue;
                }
                let key_text = key_name(key);
                let offset = entry.offset;
                let mut tombstones = self.cleanup.expired_tombstones.get(*key).into_iter().flatten();
                let (form, how_replicas_differ) =
                    match (theirs, tombstones.find(|tombstone| **tombstone > offset)) {
                        (None, Some(tombstone)) => (
                            "lost tombstone",
                            format!(
                                "Compaction has removed the key's tombstone at offset {tombstone}, so a \
                                 consumer of this replica still sees the deleted key"
                            ),
                        ),
                        (None, None) => {
                            ("lost value", "The other replica has no value for this key".to_owned())
                        }
                        (Some(older_offset), _) => (
                            "lost value",
                            format!(
                                "The other replica has an older value for this key, at offset {older_offset}"
                            ),
                        ),
                    };
                let difference = breach!(
                    { offset },
                    "has the value of key {key_text} at offset {offset}. {how_replicas_differ}"
                );
                self.report(form, replicas, difference, context);
            }
        }
    }

    /// Reports how the first of two replicas differs from the second.
    fn report(&self, form: &str, replicas: [&Replica<'_>; 2], difference: Breach, context: &mut Context<'_>) {
        if context.excuses(Exception::LostRecords, exception(self.committed_log).is_some()) {
            return;
        }
        let [node, peer] = replicas.map(|replica| replica.seen.node);
        let Breach { subject, clause } = difference;
        report!(context, &INFO, { partition: self.committed_log.partition, node, peer, ..subject },
            "{partition}: the in-sync replicas on {node} and {peer} differ ({form}): {node} {clause}.");
    }
}
