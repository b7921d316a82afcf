//! Compares a log's indexes, leader epochs, producer state and aborted transactions with its batches.

use super::batch::RecordBatch;
use super::index::{OFFSET_ENTRY, TIME_ENTRY};
use super::partition_log::{BatchInfo, Lifecycle, PartitionLog};
use super::producer_state::{self, ProducerEntry, sequence_after};
use super::records::{CONTROL, ControlRecord, TRANSACTIONAL};
use super::segment::{self, Segment};
use super::transaction_index::{self, IndexedAbort};
use super::{checkpoint, leader_epochs};
use crate::collections::SortedMap;
use crate::disk::{Disk, DiskError, FileId};
use crate::ids::Offset;
use crate::invariant::{Checked, require, require_equal};
use bytes::Bytes;
use std::collections::BTreeMap;

/// What the batches of a log say about one producer.
#[derive(Default)]
struct Producer {
    epoch: i16,
    /// The last sequence number and the last offset of each of its batches in that epoch.
    batches: Vec<(i32, Offset)>,
    /// The coordinator epoch in its last marker.
    coordinator_epoch: Option<i32>,
    transaction: Option<Offset>,
}

/// The state of producers and transactions after all batches of a log.
#[derive(Default)]
struct Replayed {
    producers: SortedMap<i64, Producer>,
    aborted: Vec<IndexedAbort>,
    /// The first offset and the marker of each transaction that has ended.
    ended: Vec<(Offset, Offset)>,
}

impl Replayed {
    fn first_open(&self) -> Option<Offset> {
        self.producers.values().filter_map(|producer| producer.transaction).min()
    }

    fn add(&mut self, batch: &RecordBatch) {
        let (header, marker) = (&batch.header, batch.header.base_offset);
        let producer = self.producers.entry(header.producer_id).or_default();
        if std::mem::replace(&mut producer.epoch, header.producer_epoch) != header.producer_epoch {
            producer.batches.clear();
        }
        if header.attributes & CONTROL == 0 {
            let sequence = sequence_after(header.base_sequence, header.last_offset_delta);
            producer.batches.push((sequence, header.last_offset()));
            if header.attributes & TRANSACTIONAL != 0 {
                producer.transaction.get_or_insert(header.base_offset);
            }
            return;
        }
        let (is_abort, coordinator_epoch) = match ControlRecord::of(batch) {
            Some(ControlRecord::Abort { coordinator_epoch }) => (true, coordinator_epoch),
            Some(ControlRecord::Commit { coordinator_epoch }) => (false, coordinator_epoch),
            _ => return,
        };
        producer.coordinator_epoch = Some(coordinator_epoch);
        let Some(first) = producer.transaction.take() else { return };
        self.ended.push((first, marker));
        if is_abort {
            let last_stable = self.first_open().unwrap_or(marker + 1);
            self.aborted.push(IndexedAbort { producer_id: header.producer_id, first, marker, last_stable });
        }
    }

    /// Compares the producers in memory, or in a snapshot, with the batches so far.
    fn check_entries(&self, entries: &BTreeMap<i64, ProducerEntry>) -> Checked {
        for (id, kept) in entries {
            let Some(producer) = self.producers.get(id) else {
                return Err(format!("there is state for producer {id}, which has no batch"));
            };
            require_equal!(kept.epoch, producer.epoch, "the epoch of producer {id}");
            require_equal!(kept.transaction, producer.transaction, "the open transaction of producer {id}");
            // A producer that has expired starts again without its batches and its coordinator epoch.
            let batches = Vec::from_iter(kept.batches.iter().map(|it| (it.last_sequence, it.last_offset)));
            require!(
                producer.batches.ends_with(&batches),
                "producer {id} has the wrong last batches {batches:?}"
            );
            if kept.coordinator_epoch >= 0 {
                let kept = Some(kept.coordinator_epoch);
                require_equal!(kept, producer.coordinator_epoch, "the coordinator epoch of producer {id}");
            }
        }
        // The state of a producer without an open transaction may have expired.
        let mut open = self.producers.iter().filter(|(_, producer)| producer.transaction.is_some());
        match open.find(|(id, _)| !entries.contains_key(id)) {
            Some((id, _)) => Err(format!("the list of open transactions lacks that of producer {id}")),
            None => Ok(()),
        }
    }
}

fn whole_file(file: FileId, disk: &mut dyn Disk) -> Result<Bytes, String> {
    let length = disk.length(file) as usize;
    disk.read(file, 0, length).map_err(|error| format!("a file cannot be read: {error:?}"))
}

fn number(bytes: &[u8]) -> i64 {
    bytes.iter().fold(0, |number, byte| number << 8 | i64::from(*byte))
}

impl PartitionLog {
    /// Compares everything that the log derives from its batches with those batches. Returns the batches.
    pub(crate) fn check_invariants(
        &self,
        high_watermark: Offset,
        disk: &mut dyn Disk,
    ) -> Result<Vec<RecordBatch>, String> {
        let (start, end) = (self.start, self.end);
        require!(start <= end && self.active.base <= end, "the log ends at offset {end}, before it starts");
        require!(self.recovery_point <= end, "the recovery point is past the log end offset {end}");
        let mut batches = Vec::with_capacity(self.batches.infos().len());
        for segment in self.segments() {
            self.check_segment(segment, &mut batches, disk)?;
        }
        require_equal!(self.batches.infos().len(), batches.len(), "the number of batches");
        self.check_epochs(disk)?;
        self.check_transaction_files(disk)?;
        self.check_files(disk)?;
        let Lifecycle { first_dirty, inherited_first_dirty, .. } = self.lifecycle;
        if first_dirty != inherited_first_dirty {
            let highest = Some(self.active.base.max(start));
            require!(
                first_dirty <= highest,
                "the cleaner's checkpoint {first_dirty:?} is in the active segment"
            );
        }
        if self.has_every_batch() {
            self.check_producers(&batches, high_watermark, disk)?;
        }
        Ok(batches)
    }

    /// Returns whether no replica has deleted or compacted any batch that this log would otherwise have.
    fn has_every_batch(&self) -> bool {
        let starts = self.batches.infos().iter().map(|info| info.base_offset).chain([self.end]);
        let ends = self.batches.infos().iter().map(|info| info.last_offset + 1);
        self.start == Offset::ZERO
            && (self.closed.is_empty() || !self.config.cleanup.compact)
            && self.lifecycle.first_dirty.is_none()
            && starts.eq([Offset::ZERO].into_iter().chain(ends))
    }

    fn check_segment(
        &self,
        segment: &Segment,
        batches: &mut Vec<RecordBatch>,
        disk: &mut dyn Disk,
    ) -> Checked {
        let (base, numbers) = (segment.base, self.batches_in(segment));
        let infos = &self.batches.infos()[numbers.clone()];
        let mut by_position = SortedMap::new();
        let mut size = 0;
        for (number, info) in numbers.zip(infos) {
            let offset = info.base_offset;
            let follows = batches.last().is_none_or(|last| last.header.last_offset() < offset);
            require!(follows && info.last_offset < self.end, "the batch at offset {offset} is out of order");
            require_equal!(u64::from(self.batches.position(number)), size, "the position of offset {offset}");
            let batch = self.read_batch(segment, number, disk);
            let batch = batch.map_err(|error| format!("offset {offset} cannot be read: {error:?}"))?;
            require_equal!(*info, BatchInfo::of(&batch.header), "the batch at offset {offset}");
            require!(base <= offset, "the batch at offset {offset} is in segment {base}");
            batches.push(batch);
            by_position.insert(size as i64, info);
            size += u64::from(info.size);
        }
        require_equal!([segment.size, disk.length(segment.log)], [size; 2], "the size of segment {base}");

        let entries = whole_file(segment.offset_index.file, disk)?;
        let expected = segment.offset_index.entries * OFFSET_ENTRY;
        require_equal!(expected, entries.len() as u64, "the size of the offset index of segment {base}");
        for entry in entries.chunks(OFFSET_ENTRY as usize) {
            let (offset, position) = (base + number(&entry[..4]), number(&entry[4..]));
            let is_there = by_position.get(&position).is_some_and(|info| info.base_offset <= offset);
            require!(
                is_there,
                "the offset index has offset {offset} at position {position}, where no such batch is"
            );
        }

        let entries = whole_file(segment.time_index.file, disk)?;
        let expected = segment.time_index.entries * TIME_ENTRY;
        require_equal!(expected, entries.len() as u64, "the size of the time index of segment {base}");
        // Closing, rolling and recovering a segment can write its time index without a flush. After a power failure,
        // the next process can therefore load zeros, or too low a timestamp.
        let is_new = self.lifecycle.first_loaded.is_none_or(|first_loaded| base > first_loaded);
        for entry in entries.chunks(TIME_ENTRY as usize) {
            if !is_new && entry.iter().all(|byte| *byte == 0) {
                continue;
            }
            let (timestamp, offset) = (number(&entry[..8]), base + number(&entry[8..]));
            let batch = infos.get(infos.partition_point(|info| info.last_offset < offset));
            let is_there = batch.is_some_and(|info| info.max_timestamp.0 == timestamp);
            require!(
                is_there,
                "the time index has the timestamp {timestamp} for offset {offset}, which has another"
            );
        }
        if let Some(largest) = infos.iter().map(|info| info.max_timestamp).max().filter(|_| is_new) {
            require_equal!(
                segment.largest_timestamp.timestamp,
                largest,
                "the largest timestamp of segment {base}"
            );
        }
        Ok(())
    }

    fn check_epochs(&self, disk: &mut dyn Disk) -> Checked {
        let entries = self.epochs.entries();
        let ascend = entries.is_sorted_by(|one, next| one.epoch < next.epoch && one.start <= next.start);
        require!(ascend, "the leader epoch cache {entries:?} is not sorted");
        let path = format!("{}/{}", self.directory, leader_epochs::FILE_NAME);
        if let Ok(stored) = checkpoint::read_epochs(&path, disk) {
            require_equal!(entries, &stored[..], "the leader epoch cache");
        }
        Ok(())
    }

    fn check_transaction_files(&self, disk: &mut dyn Disk) -> Checked {
        let mut stored = Vec::new();
        for Segment { base, .. } in self.segments() {
            let file =
                match disk.open(&segment::path(&self.directory, *base, transaction_index::SUFFIX), false) {
                    Err(DiskError::NotFound) => continue,
                    opened => {
                        opened.map_err(|error| format!("a transaction index cannot be opened: {error:?}"))?
                    }
                };
            let entries = transaction_index::decode(&whole_file(file, disk)?, *base);
            stored.extend(
                entries.ok_or_else(|| format!("the transaction index of segment {base} is corrupt"))?,
            );
        }
        // During a replacement, the entries of the cleaned segment are in a file with another name.
        if self.lifecycle.round.is_none() {
            require_equal!(self.aborts.entries(), &stored[..], "the list of aborted transactions");
        }
        Ok(())
    }

    /// Compares the producer snapshot at an offset with the batches below that offset.
    fn check_snapshot(&self, offset: Offset, replayed: &Replayed, disk: &mut dyn Disk) -> Checked {
        // A power failure may have damaged a snapshot of an earlier process.
        if Some(offset) <= self.lifecycle.first_loaded || self.rules.rolled_producers.is_ahead() {
            return Ok(());
        }
        let file = disk.open(&segment::path(&self.directory, offset, producer_state::SUFFIX), false);
        let file = file.map_err(|error| format!("producer snapshot {offset} cannot be opened: {error:?}"))?;
        let entries = producer_state::decode(&whole_file(file, disk)?);
        let entries = entries.ok_or_else(|| format!("producer snapshot {offset} is corrupt"))?;
        replayed
            .check_entries(&entries)
            .map_err(|difference| format!("in producer snapshot {offset}, {difference}"))
    }

    fn check_producers(
        &self,
        batches: &[RecordBatch],
        high_watermark: Offset,
        disk: &mut dyn Disk,
    ) -> Checked {
        let mut replayed = Replayed::default();
        let mut unread = batches.iter().filter(|batch| batch.header.producer_id >= 0).peekable();
        for snapshot in self.producers.snapshots() {
            require!(*snapshot <= self.end, "producer snapshot {snapshot} is past the end of the log");
            while let Some(batch) = unread.next_if(|batch| batch.header.base_offset < *snapshot) {
                replayed.add(batch);
            }
            self.check_snapshot(*snapshot, &replayed, disk)?;
        }
        unread.for_each(|batch| replayed.add(batch));
        replayed.check_entries(self.producers.known())?;
        let open = replayed.producers.iter().filter_map(|(id, it)| Some((*id, it.epoch, it.transaction?)));
        let (kept, open): (Vec<_>, Vec<_>) = (self.open_transactions().collect(), open.collect());
        require_equal!(kept, open, "the list of open transactions");
        require_equal!(self.aborts.entries(), &replayed.aborted[..], "the list of aborted transactions");
        // A transaction whose marker is above the high watermark is forgotten if the high watermark has been higher.
        let highest = replayed.first_open().map_or(high_watermark, |first| first.min(high_watermark));
        let unreplicated = replayed.ended.iter().filter(|(_, marker)| *marker >= high_watermark);
        let lowest = unreplicated.map(|(first, _)| *first).fold(highest, Offset::min);
        let stable = self.last_stable_offset(high_watermark);
        require!(
            (lowest..=highest).contains(&stable),
            "the last stable offset is {stable}, but should be {lowest}"
        );
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::command::ProducerRecord;
    use crate::config::BrokerConfig;
    use crate::era::Era;
    use crate::ids::{BrokerId, LeaderEpoch, TopicPartition};
    use crate::log::partition_log::LogRules;
    use crate::log::producer_state::ProducerStates;
    use crate::log::records;
    use crate::testing::MemoryDisk;
    use crate::time::{Time, Timestamp};

    /// Changes a log with an aborted and an open transaction, and returns the difference that the check finds.
    fn difference(change: fn(&mut PartitionLog)) -> Option<String> {
        let disk = &mut MemoryDisk::default();
        let mut config =
            BrokerConfig::new(&Era::parse("4.4").unwrap(), BrokerId(0), &[]).unwrap().topic_defaults;
        config.index_interval_bytes = 0;
        let rules = LogRules::of(&Era::parse("3.9.1").unwrap());
        let mut log =
            PartitionLog::create("/logs", TopicPartition::new("t", 0), &config, rules, Time::ZERO, disk)
                .unwrap();
        let record = ProducerRecord { key: None, value: None, headers: Vec::new() };
        let of = |producer| {
            records::transactional(&records::build_at(Timestamp(5), std::slice::from_ref(&record)), producer)
        };
        let abort = ControlRecord::Abort { coordinator_epoch: 0 }.build(1, 0, Timestamp(6)).unwrap();
        for batch in [of((1, 0)), of((2, 0)), abort] {
            log.append_as_leader(batch, LeaderEpoch(0), Time::ZERO, Timestamp(6), disk).unwrap();
        }
        change(&mut log);
        log.check_invariants(Offset(3), disk).err()
    }

    #[test]
    fn state_that_does_not_follow_from_the_batches_is_reported() {
        assert_eq!(difference(|_| ()), None);
        assert_eq!(difference(|log| log.inherit_cleaner_checkpoint(Some(Offset(1)))), None);
        let changes: [(fn(&mut PartitionLog), _); 8] = [
            (|log| log.active.size += 1, "the size of segment 0"),
            (|log| log.active.offset_index.entries -= 1, "the size of the offset index"),
            (|log| log.active.largest_timestamp.timestamp = Timestamp(5), "the largest timestamp"),
            (|log| _ = log.epochs.assign(LeaderEpoch(1), Offset(2)), "the leader epoch cache"),
            (|log| log.lifecycle.first_dirty = Some(Offset(1)), "the cleaner's checkpoint"),
            (
                |log| log.producers = ProducerStates::with_snapshots(vec![Offset(1)]),
                "the list of producer snapshots",
            ),
            (|log| log.aborts = Default::default(), "the list of aborted transactions"),
            (|log| log.producers = Default::default(), "the list of open transactions"),
        ];
        for (change, expected) in changes {
            let difference = difference(change);
            assert!(
                difference.as_ref().is_some_and(|text| text.starts_with(expected)),
                "{expected}: {difference:?}"
            );
        }
    }
}
