//! Finds the records that retention, DeleteRecords or compaction removed before a reader had read them. A reader is a
//! consumer group, or a consumer without a group.
//!
//! A reader can miss records in two ways. Kafka works as designed in both, so neither is a violation:
//!
//! - Retention or DeleteRecords deleted records that the reader had not reached. `auto.offset.reset=latest` then also
//!   skips the records that still exist. A reader that first starts after a deletion has missed nothing.
//! - The reader received a key's value, and the key's tombstone expired before the reader reached it.
//!
//! A value that compaction replaced before anyone read it does not count as missed, because the reader gets the later
//! value.

use super::audit::{AcknowledgedSend, Audit, RecordFate};
use super::audit::{DeletedUnread, MissedTombstone};
use super::consumed::Reader;
use super::ledger::{Outcome, Send};
use super::reader_progress::log_start;
use super::spans::Spans;
use super::view::Accounts;
use crate::base::nodes::{Nodes, Process};
use crate::history::observation::contents::key_name;
use kafka::collections::{Collect, SortedMap};
use kafka::ids::{NodeId, Offset, TopicPartition};
use std::ops::Range;

impl Accounts<'_> {
    /// Returns the parts of a `send()` call's offsets that compaction has not taken from the readers.
    pub(crate) fn not_compacted(&self, send: &Send, offsets: Range<Offset>) -> Vec<(Offset, Offset)> {
        let mut removed = Spans::default();
        // With `acks=0`, the call's offsets within its batch are unknown.
        if let Outcome::Acked(_, Some(_)) = send.outcome
            && let Some(cleanup) = self.history.cleanups.get(send.partition)
        {
            for (&(offset, crc), _) in cleanup.compacted.range((offsets.start, 0)..(offsets.end, 0)) {
                let batch = send.batch.iter().chain(send.rest()).find(|batch| batch.crc == crc);
                if batch.is_some_and(|batch| !self.history.leader_stores(send.partition, batch, offset)) {
                    removed.add(offset, offset + 1);
                }
            }
        }
        removed.missing(offsets.start, offsets.end)
    }

    /// Returns the partition's current readers and their positions. A reader is current if it subscribes to the topic
    /// or is assigned the partition. A group's position is the highest position of any member.
    fn current_readers(partition: TopicPartition, nodes: &Nodes) -> SortedMap<Reader, Option<Offset>> {
        let mut readers = SortedMap::new();
        for (index, slot) in nodes.slots.iter().enumerate() {
            let Process::Consumer(consumer) = &*slot.process else { continue };
            let position = consumer.position(partition);
            let subscribes =
                consumer.member().is_some_and(|member| member.membership.topics().contains(&partition.topic));
            if subscribes || consumer.assigned().iter().any(|assigned| assigned.partition == partition) {
                let highest = readers.entry(Reader::on(NodeId(index as u16), nodes)).or_default();
                *highest = position.max(*highest);
            }
        }
        readers
    }

    /// Returns the offset ranges that each reader has skipped because records were deleted. The result includes deleted
    /// offsets that a reader has yet to skip. Each range is paired with the log start offset at the time of the skip.
    pub(crate) fn missed_offsets(
        &self,
        partition: TopicPartition,
        nodes: &Nodes,
    ) -> SortedMap<Reader, Vec<(Range<Offset>, Offset)>> {
        let known = self.consumed.of(partition).map(|reads| &reads.progress);
        let jumped = known.into_iter().flatten().filter(|(_, progress)| !progress.jumps.is_empty());
        let mut missed: SortedMap<_, _> =
            jumped.map(|(reader, progress)| (reader.clone(), progress.jumps.clone())).collect_map();
        let start = log_start(partition, self.history);
        for (reader, position) in Accounts::current_readers(partition, nodes) {
            let next = position.max(known.and_then(|known| known.get(&reader)?.reached()));
            if let Some(next) = next.filter(|next| *next < start) {
                missed.entry(reader).or_default().push((next..start, start));
            }
        }
        missed
    }

    /// Counts the records that retention or DeleteRecords deleted before a reader had read them.
    pub(crate) fn deleted_unread(&self, audit: &Audit, nodes: &Nodes) -> Vec<DeletedUnread> {
        let mut counts = SortedMap::<TopicPartition, Vec<_>>::new();
        for partition in self.history.partitions().filter(|of| log_start(*of, self.history) > Offset::ZERO) {
            for (reader, jumps) in self.missed_offsets(partition, nodes) {
                let name = reader.name(nodes);
                let unread =
                    DeletedUnread { reader: name, partition, deleted: 0, by_operator: 0, skipped: 0 };
                counts.entry(partition).or_default().push((reader, jumps, unread));
            }
        }
        if counts.is_empty() {
            return Vec::new();
        }
        for AcknowledgedSend { send, offsets, fate, removed, .. } in audit.records.acknowledged() {
            let Some(readers) = counts.get_mut(&send.partition) else { continue };
            let has_expired = match (fate, removed) {
                (RecordFate::Expired(_), _) => true,
                // With `acks=0`, it is unknown which of the records compaction has removed before DeleteRecords.
                (RecordFate::Deleted(_), Some(_)) if matches!(send.outcome, Outcome::Acked(_, None)) => {
                    continue;
                }
                (
                    RecordFate::Kept | RecordFate::KeptFrom(_) | RecordFate::Waiting | RecordFate::Deleted(_),
                    _,
                ) => false,
                _ => continue,
            };
            if !self.ledger.is_committed(send) {
                continue;
            }
            let requested =
                self.history.get(send.partition).map_or(Offset::ZERO, |committed_log| committed_log.ordered);
            let Range { start: first, end } = offsets;
            let parts = self.not_compacted(send, first..end);
            let reads = self.consumed.of(send.partition);
            for (reader, jumps, unread) in readers {
                // A group can skip a record and still receive it, through another member or as a retry's copy.
                let mut unreceived = Spans::default();
                for &(from, to) in &parts {
                    match reads.and_then(|reads| Some((reads, reads.by_reader.get(reader)?))) {
                        Some((reads, received)) => {
                            let absent = reads.absent_from(received, send, from..to);
                            absent.into_iter().for_each(|part| unreceived.add(part.start, part.end));
                        }
                        None => unreceived.add(from, to),
                    }
                }
                // Two members can skip the same record, which counts once.
                let mut within = |from: Offset, to: Offset| -> u64 {
                    let before = unreceived.len();
                    unreceived.remove(from, to);
                    before - unreceived.len()
                };
                let later = &jumps[jumps.partition_point(|(offsets, _)| offsets.end <= first)..];
                for (offsets, start) in later.iter().take_while(|(offsets, _)| offsets.start < end) {
                    let deleted =
                        within(offsets.start, if has_expired { *start } else { requested.min(*start) });
                    unread.deleted += deleted;
                    unread.by_operator += if has_expired { 0 } else { deleted };
                    unread.skipped += within(*start, offsets.end);
                }
            }
        }
        let all = counts.into_values().flatten().map(|(.., unread)| unread);
        all.filter(|unread| unread.deleted + unread.skipped > 0).collect()
    }

    /// Finds the keys whose deletion a reader has missed: the reader received a value, and later read past the offset
    /// of the key's tombstone after that tombstone had expired.
    pub(crate) fn missed_tombstones(&self, nodes: &Nodes) -> Vec<MissedTombstone> {
        let mut missed = Vec::new();
        for (partition, reads) in self.consumed.all() {
            let Some(cleanup) = self.history.cleanups.get(partition) else { continue };
            for (reader, progress) in &reads.progress {
                for (key, value) in &progress.values {
                    let mut tombstones = cleanup.expired_tombstones.get(key).into_iter().flatten().copied();
                    if let Some(offset) =
                        tombstones.find(|offset| (*value..progress.polled_to).contains(offset))
                    {
                        missed.push(MissedTombstone {
                            reader: reader.name(nodes),
                            partition,
                            key: key_name(key),
                            offset,
                        });
                    }
                }
            }
        }
        missed
    }
}
