//! A future log: the copy of a replica's log in the log directory to which the replica moves (KIP-113).
//!
//! Before batches are copied to the future log, it is truncated to the batches that the current log also has. Kafka
//! finds the truncation offset by comparing leader epochs.
//!
//! Left out: Kafka's future log knows only the leader epochs of its own batches. The simulated future log also copies
//! the current log's leader epochs that have no batch yet.

use super::partition_log::{BatchInfo, LogError, PartitionLog};
use crate::disk::Disk;
use crate::ids::Offset;
use crate::safety::LogCheck;
use crate::time::Time;

/// Why batches could not be copied to a future log.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub(crate) enum CopyError {
    /// The source of the copy, the replica's current log, could not be read.
    Read(LogError),
    /// The future log could not be written, or rejected a batch.
    Write(LogError),
}

impl PartitionLog {
    /// Copies the next batches from the replica's current log (`current`) to this future log (KIP-113). Copies at most
    /// `max_bytes`, unless the first batch alone is larger. Returns the number of bytes copied.
    pub(crate) fn copy_from(
        &mut self,
        current: &PartitionLog,
        max_bytes: u32,
        now: Time,
        disk: &mut dyn Disk,
    ) -> Result<u64, CopyError> {
        self.set_config(current.config());
        self.truncate_to_match(current, disk).map_err(CopyError::Write)?;
        let from = self.end.max(current.start).min(current.end);
        let batches = current.read(from, current.end, max_bytes, true, disk).map_err(CopyError::Read)?;
        let (_, appended) = self.append_fetched(&batches, now, disk);
        appended
            .and_then(|()| self.advance_start_offset(current.start.min(self.end), disk))
            .map_err(CopyError::Write)?;
        Ok(batches.iter().map(|batch| batch.size()).sum())
    }

    /// Truncates this future log, so that it has only batches that the replica's current log (`current`) also has.
    fn truncate_to_match(&mut self, current: &PartitionLog, disk: &mut dyn Disk) -> Result<(), LogError> {
        let first_batch = current.batches_from(current.start).first();
        let first = first_batch.map_or(current.start, |batch| batch.base_offset.min(current.start));
        let is_shared = |batch: &BatchInfo| current.batches_from(batch.base_offset).first() == Some(batch);
        let is_apart =
            self.end < first || self.start > current.start || !self.batches().first().is_none_or(is_shared);
        if LogCheck::FutureLogTruncated.decides(is_apart) {
            return self.truncate_fully_and_start_at(first, disk);
        }
        let copied = self.batches();
        let original = current.batches_from(copied.first().map_or(first, |batch| batch.base_offset));
        let shared =
            match original.get(..copied.len()).is_some_and(|original| original.last() == copied.last()) {
                true => copied.len(),
                false => copied.iter().zip(original).take_while(|(copy, original)| copy == original).count(),
            };
        // Truncate at the first batch that the two logs do not share. Compaction leaves offset gaps, so that batch can
        // start at a different offset in each log: use the lower one.
        let next =
            |batches: &[BatchInfo], end: Offset| batches.get(shared).map_or(end, |batch| batch.base_offset);
        let to = next(copied, self.end).min(next(original, current.end));
        let to = if LogCheck::FutureLogTruncated.decides(to < self.end) { to } else { self.end };
        self.truncate_to(to, true, disk).map(drop)
    }

    /// Copies the cleaner's progress, the topic id and the leader epochs from the replica's current log (`current`) to
    /// this future log. Call this before the future log replaces the current one: copying batches does not transfer
    /// them.
    pub(crate) fn take_state_of(
        &mut self,
        current: &PartitionLog,
        disk: &mut dyn Disk,
    ) -> Result<(), LogError> {
        self.inherit_cleaner_checkpoint(current.lifecycle.first_dirty);
        self.lifecycle.replacements = current.lifecycle.replacements;
        if let (None, Some(id)) = (self.topic_id, current.topic_id) {
            self.assign_topic_id(id, disk)?;
        }
        self.epochs = current.epochs.clone();
        self.write_epochs(disk)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::config::BrokerConfig;
    use crate::era::{Era, Release};
    use crate::ids::{BrokerId, LeaderEpoch, TopicPartition};
    use crate::log::partition_log::LogRules;
    use crate::testing::{MemoryDisk, batch};

    fn append(log: &mut PartitionLog, epoch: i32, disk: &mut MemoryDisk) {
        let batch = batch(log.end_offset(), LeaderEpoch(epoch), "record".into());
        log.append_as_follower(&batch, Time::ZERO, disk).unwrap();
    }

    #[test]
    fn a_future_log_follows_the_truncations_of_the_current_log() {
        let config =
            BrokerConfig::new(&Era::of(Release::new(3, 9, 1)), BrokerId(0), &[]).unwrap().topic_defaults;
        let (disk, tp) = (&mut MemoryDisk::default(), TopicPartition::new("t", 0));
        let rules = LogRules::of(&Era::parse("3.9.1").unwrap());
        let [mut current, mut future] = ["/a", "/b"]
            .map(|path| PartitionLog::create(path, tp, &config, rules, Time::ZERO, disk).unwrap());
        let mut copy = |current: &PartitionLog, disk: &mut MemoryDisk| {
            future.copy_from(current, u32::MAX, Time::ZERO, disk).unwrap();
            assert_eq!(future.batches(), current.batches());
            assert_eq!((future.start, future.end), (current.start, current.end));
        };
        (0..3).for_each(|_| append(&mut current, 0, disk));
        copy(&current, disk);
        current.truncate_to(Offset(1), true, disk).unwrap();
        (0..3).for_each(|_| append(&mut current, 1, disk));
        copy(&current, disk);
        current.truncate_fully_and_start_at(Offset(10), disk).unwrap();
        copy(&current, disk);
        append(&mut current, 2, disk);
        copy(&current, disk);
        // Test an offset gap: the current log first skips offsets 11 and 12. It is then truncated and gets records at
        // those offsets. The future log must match it both times.
        current
            .append_as_follower(&batch(Offset(13), LeaderEpoch(2), "record".into()), Time::ZERO, disk)
            .unwrap();
        copy(&current, disk);
        current.truncate_to(Offset(11), true, disk).unwrap();
        (0..4).for_each(|_| append(&mut current, 3, disk));
        copy(&current, disk);
    }
}
