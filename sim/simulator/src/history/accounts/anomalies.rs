//! Lists the records that show each kind of anomaly ([`Kind`]) when a run ends.
//!
//! Records are compared by their numbers (`numbering.rs`), and never by their offsets. Records of transactions that
//! were not committed do not count as missing. Neither do records that retention or compaction has removed: `unread.rs`
//! reports what readers missed because of them.

use super::client_side::Kind;
use super::consumed::Reads;
use super::ledger::{Outcome, Send};
use super::numbering::StoredBatch;
use super::spans::Spans;
use super::view::Accounts;
use crate::base::record_name::RecordName;
use crate::history::observation::cleanup::RemovalCause;
use crate::history::observation::history::History;
use kafka::collections::{Collect, SortedMap, SortedSet};
use kafka::coordinator::is_internal;
use kafka::ids::{NodeId, Offset, TopicPartition};
use std::ops::Range;

/// The occurrences of one kind of anomaly. A run can have millions, so their labels are built only on demand.
pub struct Found<'a> {
    pub kind: Kind,
    occurrences: Vec<Occurrence<'a>>,
    accounts: Accounts<'a>,
}

/// Consecutive offsets that show an anomaly.
struct Occurrence<'a> {
    partition: TopicPartition,
    offsets: Range<Offset>,
    subject: Subject<'a>,
    /// Whether data loss has caused the anomaly.
    by_loss: bool,
}

enum Subject<'a> {
    /// The offsets themselves, whichever records they have.
    Offsets,
    /// Records of a `send()` call, whose first record was acknowledged with this offset.
    Sent(&'a Send, Offset),
    /// A record that a consumer has received, with its name if it has one.
    Received(Option<&'a RecordName>),
}

impl Occurrence<'_> {
    fn count(&self) -> usize {
        (self.offsets.end - self.offsets.start) as usize
    }
}

impl Found<'_> {
    /// Returns the number of records or offsets.
    pub fn count(&self) -> usize {
        self.occurrences.iter().map(Occurrence::count).sum()
    }

    pub(crate) fn by_loss(&self) -> usize {
        self.occurrences.iter().filter(|occurrence| occurrence.by_loss).map(Occurrence::count).sum()
    }

    /// Returns a label for each record or offset. A record without a name is labelled with its offset, and with its
    /// partition if the run has several.
    pub fn labels(&self) -> impl Iterator<Item = String> {
        let own = self.accounts.history.partitions().filter(|partition| !is_internal(partition.topic.name()));
        let has_one_partition = own.take(2).count() == 1;
        let label = move |Occurrence { partition, subject, .. }: &Occurrence<'_>, offset: Offset| {
            let name = match subject {
                Subject::Offsets => return format!("{partition} offset {offset}"),
                Subject::Sent(send, first) => self.accounts.ledger.name_at(send, (offset - *first) as usize),
                Subject::Received(name) => *name,
            };
            match name {
                Some(name) => name.to_string(),
                None if has_one_partition => format!("#{offset}"),
                None => format!("{partition} #{offset}"),
            }
        };
        self.occurrences.iter().flat_map(move |occurrence| {
            let offsets = occurrence.offsets.start.0..occurrence.offsets.end.0;
            offsets.map(move |offset| label(occurrence, Offset(offset)))
        })
    }
}

/// Returns each kind of anomaly that has occurred, in the order of [`Kind`].
pub fn all(accounts: Accounts<'_>) -> Vec<Found<'_>> {
    let [lost_writes, unseen] = unread(accounts);
    let all = [
        lost_writes,
        duplicates(accounts),
        jumps(accounts, Kind::PollSkip),
        jumps(accounts, Kind::NonmonotonicPoll),
        nonmonotonic_sends(accounts),
        inconsistent_offsets(accounts),
        unseen,
    ];
    all.into_iter().filter(|found| !found.occurrences.is_empty()).collect()
}

/// Returns each `send()` call that was acknowledged with an offset, and the offsets of its records. The batches of
/// external clients are omitted, because several producers can share one `client.id`.
fn acknowledged(accounts: Accounts<'_>) -> impl Iterator<Item = (&Send, Range<Offset>)> {
    accounts.ledger.sends().filter(|send| !send.is_external()).filter_map(|send| match send.outcome {
        Outcome::Acked(_, Some(first)) => Some((send, first..first + send.count as i64)),
        _ => None,
    })
}

fn jumps(accounts: Accounts<'_>, kind: Kind) -> Found<'_> {
    let own = accounts.positions.jumps.iter().filter(|(found, ..)| *found == kind);
    let occurrences = own.map(|&(_, partition, offset)| Occurrence {
        partition,
        offsets: offset..offset + 1,
        subject: Subject::Offsets,
        by_loss: false,
    });
    Found { kind, occurrences: occurrences.collect(), accounts }
}

fn duplicates(accounts: Accounts<'_>) -> Found<'_> {
    let mut occurrences = Vec::new();
    for (partition, reads) in accounts.consumed.all() {
        for (offset, name) in reads.numbering.duplicates() {
            let subject = Subject::Received(name);
            occurrences.push(Occurrence { partition, offsets: offset..offset + 1, subject, by_loss: false });
        }
    }
    Found { kind: Kind::Duplicate, occurrences, accounts }
}

fn nonmonotonic_sends(accounts: Accounts<'_>) -> Found<'_> {
    let mut sends: Vec<_> = acknowledged(accounts).collect();
    // A step takes the ids for all its sends when it starts, so the ids are not in the order of the calls.
    sends.sort_by_key(|(send, _)| send.at);
    let mut lost = LostBatches { history: accounts.history, dropped: SortedMap::new() };
    let mut highest: SortedMap<(NodeId, TopicPartition, bool), (Offset, &Send)> = SortedMap::new();
    let mut occurrences = Vec::new();
    for (send, offsets) in sends {
        let key = (send.producer, send.partition, send.is_deleted);
        let (last, earlier) = highest.entry(key).or_insert((offsets.start, send));
        if offsets.start < *last {
            occurrences.push(Occurrence {
                partition: send.partition,
                offsets: offsets.start..offsets.end.min(*last),
                subject: Subject::Sent(send, offsets.start),
                by_loss: lost.has(earlier),
            });
        }
        if offsets.end > *last {
            *last = Offset(offsets.end.0 - 1);
            *earlier = send;
        }
    }
    Found { kind: Kind::NonmonotonicSend, occurrences, accounts }
}

/// Returns the acknowledged records that no consumer has received: those that a consumer has read past, and the others.
fn unread(accounts: Accounts<'_>) -> [Found<'_>; 2] {
    let mut found =
        [Kind::LostWrite, Kind::Unseen].map(|kind| Found { kind, occurrences: Vec::new(), accounts });
    let mut lost = LostBatches { history: accounts.history, dropped: SortedMap::new() };
    for (send, offsets) in acknowledged(accounts).filter(|(send, _)| !send.is_deleted) {
        let partition = send.partition;
        let Some((log, reads)) = accounts.history.get(partition).zip(accounts.consumed.of(partition)) else {
            continue;
        };
        let polled_to = reads.progress.values().map(|progress| progress.polled_to).max();
        let Some(read_to) = polled_to.filter(|polled_to| *polled_to > Offset::ZERO) else { continue };
        if !accounts.ledger.is_committed(send) {
            continue;
        }
        // A record that was acknowledged with the offset of another batch can be in the log at its own offset.
        if accounts.ledger.other_attempt_of_mistaken(send, log).is_some() {
            continue;
        }
        let absent = reads.absent_from(&reads.once, send, offsets.clone());
        if absent.is_empty() {
            continue;
        }
        let by_loss = lost.has(send);
        let removed = removed_by_cleanup(accounts.history, send, by_loss);
        for (from, to) in absent.into_iter().flat_map(|absent| removed.missing(absent.start, absent.end)) {
            let passed_to = read_to.clamp(from, to);
            for (found, part) in found.iter_mut().zip([from..passed_to, passed_to..to]) {
                if !part.is_empty() {
                    let subject = Subject::Sent(send, offsets.start);
                    found.occurrences.push(Occurrence { partition, offsets: part, subject, by_loss });
                }
            }
        }
    }
    found
}

/// Returns the offsets in the batches of a `send()` call that retention or compaction has removed on any replica.
/// Compaction does not account for a batch that `is_lost`, because what has replaced its records may be lost too.
fn removed_by_cleanup(history: &History, send: &Send, is_lost: bool) -> Spans {
    let mut removed = Spans::default();
    let Some(cleanup) = history.cleanups.get(send.partition) else { return removed };
    for batch in send.batch.iter().chain(send.rest()) {
        if cleanup.expiry_of(batch).is_some() {
            removed.add(batch.base_offset, batch.last_offset + 1);
        }
        let compacted = cleanup.compacted.range((batch.base_offset, 0)..=(batch.last_offset, u32::MAX));
        // The callers ask only about committed records, which compaction must not remove as aborted ones.
        let own = compacted.filter(|((_, crc), removal)| {
            *crc == batch.crc && !matches!(removal.cause, RemovalCause::AbortedBy(_))
        });
        for ((offset, _), _) in own.filter(|_| !is_lost) {
            removed.add(*offset, *offset + 1);
        }
    }
    removed
}

/// Offsets at which consumers have received records of one batch, or with which its records were acknowledged.
struct Sighting<'a> {
    incarnation: u32,
    offsets: Range<Offset>,
    /// `None` for an acknowledged batch that no consumer has received.
    batch: Option<&'a StoredBatch>,
    is_read: bool,
}

impl Sighting<'_> {
    /// Returns whether both sightings have a record at `offset`, the records differ, and a consumer has received one.
    fn conflicts_with(&self, other: &Sighting<'_>, offset: Offset) -> bool {
        let number = |sighting: &Sighting<'_>| sighting.batch.map(|batch| batch.number_at(offset));
        let has_record = |sighting: &Sighting<'_>| {
            !sighting.is_read || sighting.batch.is_some_and(|batch| batch.has_returned(offset))
        };
        (self.is_read || other.is_read)
            && number(self) != number(other)
            && has_record(self)
            && has_record(other)
    }
}

fn inconsistent_offsets(accounts: Accounts<'_>) -> Found<'_> {
    let mut sightings = SortedMap::<TopicPartition, Vec<Sighting<'_>>>::new();
    for (send, offsets) in acknowledged(accounts).filter(|(send, _)| !send.is_deleted) {
        let Some(Reads { numbering, .. }) = accounts.consumed.of(send.partition) else { continue };
        if send.batch.is_none() {
            let incarnation = numbering.incarnation;
            let sighting = Sighting { incarnation, offsets: offsets.clone(), batch: None, is_read: false };
            sightings.entry(send.partition).or_default().push(sighting);
        }
        for batch in send.batch.iter().chain(send.rest()) {
            sightings.entry(send.partition).or_default().push(Sighting {
                incarnation: numbering.incarnation,
                offsets: offsets.start.max(batch.base_offset)..offsets.end.min(batch.last_offset + 1),
                batch: numbering.get(batch),
                is_read: false,
            });
        }
    }
    let mut occurrences = Vec::new();
    for (partition, reads) in accounts.consumed.all() {
        let mut all = sightings.remove(&partition).unwrap_or_default();
        all.extend(reads.numbering.batches().map(|batch| Sighting {
            incarnation: batch.incarnation,
            offsets: batch.returned.clone(),
            batch: Some(batch),
            is_read: true,
        }));
        all.sort_by_key(|sighting| (sighting.incarnation, sighting.offsets.start));
        let mut inconsistent = Spans::default();
        for (index, one) in all.iter().enumerate() {
            let overlaps = |other: &&Sighting<'_>| {
                other.incarnation == one.incarnation && other.offsets.start < one.offsets.end
            };
            let is_other_batch = |other: &&Sighting<'_>| {
                other.batch.map(std::ptr::from_ref) != one.batch.map(std::ptr::from_ref)
            };
            for other in all[index + 1..].iter().take_while(overlaps).filter(is_other_batch) {
                for offset in (other.offsets.start.0..other.offsets.end.min(one.offsets.end).0).map(Offset) {
                    if one.conflicts_with(other, offset) {
                        inconsistent.add(offset, offset + 1);
                    }
                }
            }
        }
        for &(from, to) in inconsistent.ranges() {
            occurrences.push(Occurrence {
                partition,
                offsets: from..to,
                subject: Subject::Offsets,
                by_loss: false,
            });
        }
    }
    Found { kind: Kind::InconsistentOffsets, occurrences, accounts }
}

/// Determines whether the batch of a `send()` call is lost. A batch is lost if the partition's leader lacks it, unless
/// it is below the leader's log start offset. Without a leader, a batch is lost if it was removed from any replica's
/// log.
struct LostBatches<'a> {
    history: &'a History,
    dropped: SortedMap<TopicPartition, SortedSet<(Offset, u32)>>,
}

impl LostBatches<'_> {
    fn has(&mut self, send: &Send) -> bool {
        let (Some(batch), Some(committed_log)) = (send.batch, self.history.get(send.partition)) else {
            return false;
        };
        if let Some(leader) = committed_log.leader() {
            return leader.start <= batch.last_offset && !leader.has(&batch);
        }
        let dropped = self.dropped.entry(send.partition).or_insert_with(|| {
            committed_log.drops.iter().map(|drop| (drop.batch.base_offset, drop.batch.crc)).collect_set()
        });
        dropped.contains(&(batch.base_offset, batch.crc))
    }
}

impl Accounts<'_> {
    /// Returns the offset of the second copy of some record that a consumer has received twice.
    pub(crate) fn first_duplicate(self) -> Option<(TopicPartition, Offset)> {
        duplicates(self).occurrences.first().map(|found| (found.partition, found.offsets.start))
    }

    /// Returns the offset of the first record that has overtaken an earlier one of its producer.
    pub(crate) fn first_reordered(self) -> Option<(TopicPartition, Offset)> {
        let found = nonmonotonic_sends(self).occurrences.into_iter().find(|found| !found.by_loss)?;
        Some((found.partition, found.offsets.start))
    }

    /// Returns the number of duplicated records and the number of reordered records that clients have observed. A
    /// record that reuses the offset of a lost record does not count as reordered.
    pub fn duplicates_and_disorder(self) -> (u64, u64) {
        let disorder = nonmonotonic_sends(self);
        (duplicates(self).count() as u64, (disorder.count() - disorder.by_loss()) as u64)
    }
}
