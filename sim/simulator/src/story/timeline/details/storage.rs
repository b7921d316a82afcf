//! The history of a replica's segments, and of the records that are only in the page cache.

use crate::base::facts::EventId;
use crate::engine::disk::SimDisk;
use crate::story::timeline::Series;
use kafka::collections::{Collect, SortedMap, SortedSet};
use kafka::ids::Offset;
use kafka::log::partition_log::PartitionLog;
use kafka::log::segment;
use kafka::time::Time;

/// How one replica's log is stored over time.
#[derive(Clone, Default, Debug)]
pub struct Storage {
    /// Every segment that the log has had: the events that created and removed it, and its base offset.
    pub segments: Vec<(EventId, Option<EventId>, Offset)>,
    /// The base offset of the first batch that is not completely on the disk.
    pub unflushed_from: Series<Option<Offset>>,
    /// The index in `segments` of each current segment, by base offset.
    current: SortedMap<Offset, usize>,
    /// The base offsets and paths of the segments that have unflushed bytes, oldest first.
    unflushed: Vec<(Offset, String)>,
    /// The segment and its flushed length from which `unflushed_from` was computed.
    computed_for: Option<(Offset, u64)>,
}

impl Storage {
    pub(super) fn has_unflushed_bytes(&self) -> bool {
        !self.unflushed.is_empty()
    }

    /// Records the current state. `log` is `None` while the broker is down, when write-back still goes on.
    pub(super) fn record(&mut self, event: EventId, log: Option<&PartitionLog>, disk: &SimDisk, now: Time) {
        if let Some(log) = log {
            self.record_segments(event, log);
            let active = log.active_segment().base;
            if self.unflushed.last().is_none_or(|(base, _)| *base != active) {
                self.unflushed.push((active, segment::path(log.directory(), active, ".log")));
            }
        }
        let state = |path: &str| disk.file_state(path, now).filter(|file| file.flushed < file.size);
        self.unflushed.retain(|(_, path)| state(path).is_some());
        let first = self.unflushed.first().and_then(|(base, path)| Some((*base, state(path)?.flushed)));
        if std::mem::replace(&mut self.computed_for, first) != first {
            let offset = first.map(|(base, flushed)| log.map_or(base, |log| offset_at(log, base, flushed)));
            self.unflushed_from.set(event, offset);
        }
    }

    /// Records that the replica no longer exists.
    pub(in crate::story::timeline) fn remove_all(&mut self, event: EventId) {
        std::mem::take(&mut self.current)
            .into_values()
            .for_each(|index| self.segments[index].1 = Some(event));
    }

    fn record_segments(&mut self, event: EventId, log: &PartitionLog) {
        let active = self.current.last_key_value().map(|(base, _)| *base);
        if (self.current.len(), active) == (log.segment_count(), Some(log.active_segment().base)) {
            return;
        }
        let bases: SortedSet<Offset> = log.segments().map(|segment| segment.base).collect_set();
        self.current.retain(|base, index| {
            self.segments[*index].1 = (!bases.contains(base)).then_some(event);
            bases.contains(base)
        });
        for base in bases {
            self.current.entry(base).or_insert_with(|| {
                self.segments.push((event, None, base));
                self.segments.len() - 1
            });
        }
    }
}

/// Returns the base offset of the batch that contains the byte at `position` of the segment `base`.
fn offset_at(log: &PartitionLog, base: Offset, position: u64) -> Offset {
    let mut end = 0;
    let batch = log.batches_from(base).iter().find(|batch| {
        end += u64::from(batch.size);
        end > position
    });
    batch.map_or(log.end_offset(), |batch| batch.base_offset)
}
