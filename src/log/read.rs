//! Reading a log: by offset, by timestamp, batch by batch (`LogSegment.read`, `Log.fetchOffsetsByTimestamp`).
//!
//! A read looks up the batches in the log's in-memory batch index. The simulated disk then returns references to the
//! buffers that were appended, so the read does not copy the batches. It does not validate them either.
//!
//! Kafka fills a fetch response up to the size limit, if necessary with a partial batch, which the reader discards.
//! Only the size of that batch is simulated.

use super::batch::{BatchHeader, RecordBatch};
use super::partition_log::{LogError, PartitionLog};
use super::records::RecordsError;
use super::segment::{Segment, batches_of};
use crate::disk::{Disk, DiskError};
use crate::ids::Offset;
use crate::safety::LogCheck;
use crate::time::Timestamp;

impl PartitionLog {
    /// Reads whole batches, starting with the one that contains `from`, and stopping before any batch that reaches
    /// `limit` or exceeds `max_bytes`. With `at_least_one`, the first batch may exceed `max_bytes`. As in Kafka, one
    /// read never crosses a segment boundary.
    ///
    /// Batches are returned as they are stored on disk, even if corrupt: a broker does not validate what it sends.
    ///
    /// # Errors
    /// `OutOfRange` if `from` is below the log start offset or above the log end offset. `Disk` if the disk fails.
    pub fn read(
        &self,
        from: Offset,
        limit: Offset,
        max_bytes: u32,
        at_least_one: bool,
        disk: &mut dyn Disk,
    ) -> Result<Vec<RecordBatch>, LogError> {
        if LogCheck::DeletedRecordsHidden.decides(from < self.start) || from > self.end {
            return Err(LogError::OutOfRange);
        }
        let infos = self.batches.infos();
        let first = self.batches.find(from);
        let is_first = !self.closed.is_empty() && from == self.active.base;
        let first = first + usize::from(is_first && self.rules.planted.skips_the_first_of_a_segment());
        let Some(first_info) = infos.get(first) else { return Ok(Vec::new()) };
        let (segment, next) = self.segment_of(first_info.base_offset);
        let mut left = u64::from(max_bytes);
        let mut count = 0;
        for info in &infos[first..] {
            let forced = at_least_one && count == 0;
            let beyond = info.last_offset >= limit || next.is_some_and(|next| info.base_offset >= next);
            if beyond || (u64::from(info.size) > left && !forced) {
                break;
            }
            left = left.saturating_sub(u64::from(info.size));
            count += 1;
        }
        let mut batches = Vec::with_capacity(count);
        for number in first..first + count {
            batches.push(self.read_batch(segment, number, disk)?);
        }
        Ok(batches)
    }

    /// Returns the end of the first batch that has this offset or a later one, or else the log end offset.
    pub(crate) fn end_of_batch_at(&self, offset: Offset) -> Offset {
        self.batches.infos().get(self.batches.find(offset)).map_or(self.end, |info| info.last_offset + 1)
    }

    /// Returns the size of the partial batch that Kafka would send at the end of a size-limited fetch response. `next`
    /// is the offset of the first batch that did not fit. `left` is the number of bytes still free in the response.
    ///
    /// Returns 0 if that batch starts a new segment or has offsets at or above `limit`, because the fetch would not
    /// read any of it.
    pub fn begins_within(&self, next: Offset, limit: Offset, left: u64) -> u64 {
        let first = self.batches.find(next);
        let Some(info) = self.batches.infos().get(first) else { return 0 };
        let opens_a_segment = first > 0 && self.batches.position(first) == 0;
        if info.last_offset >= limit || opens_a_segment { 0 } else { left.min(u64::from(info.size)) }
    }

    /// Returns an offset above all batches within `size` bytes of the batch that contains `from`: that of the next
    /// entry in the offset index, or else the end of the segment (`LogSegment.fetchUpperBoundOffset`).
    pub(crate) fn upper_bound_of_read(&self, from: Offset, size: u64, disk: &mut dyn Disk) -> Offset {
        let first = self.batches.find(from);
        let Some(info) = self.batches.infos().get(first) else { return self.end };
        let (segment, next) = self.segment_of(info.base_offset);
        let entry = segment.offset_index.first_from(u64::from(self.batches.position(first)) + size, disk);
        // The end of the segment is a valid bound if the index cannot be read.
        entry.ok().flatten().map_or(next.unwrap_or(self.end), |relative| segment.base + i64::from(relative))
    }

    /// Returns the segment that contains the batch with this base offset. Also returns the base offset of the following
    /// segment, or `None` if the batch is in the active segment.
    pub(super) fn segment_of(&self, base_offset: Offset) -> (&Segment, Option<Offset>) {
        if base_offset >= self.active.base || self.closed.is_empty() {
            return (&self.active, None);
        }
        let after = self.closed.partition_point(|segment| segment.base <= base_offset).max(1);
        let next = self.closed.get(after).map_or(self.active.base, |next| next.base);
        (&self.closed[after - 1], Some(next))
    }

    /// Returns whether the log has a segment boundary strictly between the offsets `from` and `to`.
    pub(crate) fn has_segment_between(&self, from: Offset, to: Offset) -> bool {
        self.segment_of(from).1.is_some_and(|next| next < to)
    }

    /// Returns the offset at which a read from `from` starts, after skipping segments in which compaction has left
    /// nothing to read. That is `from` if its segment has a batch at or after `from`. Otherwise it is the base offset
    /// of the next segment that has a batch, if there is one.
    pub(crate) fn start_of_read(&self, from: Offset) -> Offset {
        self.batches_from(from)
            .first()
            .map_or(from, |first| from.max(self.segment_of(first.base_offset).0.base))
    }

    /// Reads a batch from `segment`. `number` is the index of its entry in the log's in-memory batch index.
    pub(super) fn read_batch(
        &self,
        segment: &Segment,
        number: usize,
        disk: &mut dyn Disk,
    ) -> Result<RecordBatch, LogError> {
        let position = u64::from(self.batches.position(number));
        let size = self.batches.infos()[number].size as usize;
        if let Some(extent) = disk.extent(segment.log, position)?
            && extent.length() == size as u64
            && let Some(header) = BatchHeader::decode(&extent.header)
            && usize::from(extent.header_length) == header.length()
        {
            return Ok(RecordBatch::of_extent(header, extent));
        }
        let bytes = disk.read(segment.log, position, size)?;
        // Always return the entry, even if its header cannot be decoded. That happens if a corrupt magic byte indicates
        // a header that is longer than the whole entry. The entry then gets an invalid placeholder header, so that the
        // follower or consumer that fetches it rejects it as corrupt.
        let header = BatchHeader::decode(&bytes)
            .or_else(|| BatchHeader::damaged(&bytes))
            .ok_or(LogError::Disk(DiskError::Io))?;
        Ok(RecordBatch::new(header, bytes.slice(header.length()..)))
    }

    /// Returns the range of entries in the log's in-memory batch index that belong to `segment`.
    pub(super) fn batches_in(&self, segment: &Segment) -> std::ops::Range<usize> {
        batches_of(&self.batches, segment.base, self.segment_of(segment.base).1)
    }

    /// Returns the offset of the first record with the log's largest timestamp, and that timestamp (KIP-734). As in
    /// Kafka, the record may be below the log start offset.
    pub(crate) fn offset_of_max_timestamp(
        &self,
        disk: &mut dyn Disk,
    ) -> Result<Option<(Offset, Timestamp)>, LogError> {
        let infos = self.batches.infos().iter().enumerate();
        let newest = infos.min_by_key(|(_, info)| std::cmp::Reverse(info.max_timestamp));
        let Some((number, info)) = newest.filter(|(_, info)| info.max_timestamp > Timestamp::NONE) else {
            return Ok(None);
        };
        for record in self.read_batch(self.segment_of(info.base_offset).0, number, disk)?.records() {
            let record = record.map_err(|_: RecordsError| LogError::Corrupt)?;
            if record.timestamp == info.max_timestamp {
                return Ok(Some((record.offset, record.timestamp)));
            }
        }
        Ok(None)
    }

    /// Returns the offsets at which segments start and at which the log ends, oldest first. Each has the time at which
    /// its segment was last modified, and the log end offset has the time `wall` (`legacyFetchOffsetsBefore`).
    pub(crate) fn segment_boundaries(&self, wall: Timestamp, disk: &dyn Disk) -> Vec<(Offset, Timestamp)> {
        let starts =
            self.segments().map(|segment| (segment.base.max(self.start), disk.modified(segment.log)));
        starts.chain((self.active.size > 0).then_some((self.end, wall))).collect()
    }

    /// Returns the first offset whose timestamp is at or after `timestamp`, with that record's timestamp.
    ///
    /// As in Kafka, only the first segment whose largest timestamp is high enough is searched. Nothing is found if
    /// compaction or DeleteRecords has removed the matching records of that segment, even if later segments have some.
    ///
    /// # Errors
    /// `Corrupt` if the batch that contains the record cannot be decoded. `Disk` if the disk fails.
    pub fn offset_for_timestamp(
        &self,
        timestamp: Timestamp,
        disk: &mut dyn Disk,
    ) -> Result<Option<(Offset, Timestamp)>, LogError> {
        let Some(segment) = self.segments().find(|segment| segment.retention_timestamp(disk) >= timestamp)
        else {
            return Ok(None);
        };
        for number in self.batches_in(segment) {
            let info = &self.batches.infos()[number];
            if info.max_timestamp < timestamp
                || LogCheck::DeletedRecordsHidden.decides(info.last_offset < self.start)
            {
                continue;
            }
            let batch = self.read_batch(segment, number, disk)?;
            for record in batch.records() {
                let record = record.map_err(|_: RecordsError| LogError::Corrupt)?;
                if record.timestamp >= timestamp
                    && !LogCheck::DeletedRecordsHidden.decides(record.offset < self.start)
                {
                    return Ok(Some((record.offset, record.timestamp)));
                }
            }
        }
        Ok(None)
    }
}
