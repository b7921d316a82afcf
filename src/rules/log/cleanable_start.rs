//! DeleteRecords can move the log start offset into a segment. `LogCleanerManager.cleanableOffsets` decides whether the
//! log cleaner still reads the keys of the deleted records, which matters if a crash restores them.
//!
//! Left out: before KAFKA-8724, the cleaner fails on a checkpoint beyond the end of the log.

use crate::era::Release;
use crate::ids::Offset;

rule! {
    /// From which offset the log cleaner reads keys, unless its checkpoint is higher.
    CleanableStart("cleanable-start", Compacting) {
        /// The cleaner begins at the base offset of the first segment.
        FirstSegment("first-segment", "before KAFKA-8724", [(Release::FIRST, Release::new(2, 3, 1))]),
        /// The cleaner begins at the log start offset, and so skips deleted tombstones.
        LogStart("log-start-offset", "KAFKA-8724", [(Release::new(2, 3, 1), Release::NEXT)]),
    }
}

impl CleanableStart {
    /// Returns the lowest offset at which the dirty part of a log can begin.
    pub(crate) fn offset(self, first_segment: Offset, log_start: Offset) -> Offset {
        match self {
            CleanableStart::FirstSegment => first_segment,
            CleanableStart::LogStart => log_start,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::rules::Rule;

    #[test]
    fn the_cleaner_skips_deleted_records_from_2_3_1() {
        let start = |release| CleanableStart::of(release).offset(Offset(0), Offset(2));
        assert_eq!(start(Release::new(2, 3, 0)), Offset(0));
        assert_eq!(start(Release::new(2, 3, 1)), Offset(2));
    }
}
