//! The high watermark of a new leader can lag, so offset commits that were acknowledged may lie above it.

use crate::era::Release;
use crate::ids::Offset;

rule! {
    /// Up to which offset a new group coordinator loads its partition of `__consumer_offsets`.
    LoadedOffsets("loaded-offsets", Coordinators) {
        /// A new coordinator loads offsets up to its high watermark, which may be lower than the previous leader's. The
        /// newest commits are then missing.
        ToHighWatermark("to-high-watermark", "before KAFKA-5059", [(Release::FIRST, Release::new_0(11, 0, 0))]),
        /// A new coordinator loads offsets up to its log end offset.
        ToLogEnd("to-log-end", "KAFKA-5059", [(Release::new_0(11, 0, 0), Release::NEXT)]),
    }
}

impl LoadedOffsets {
    /// Returns the offset in `__consumer_offsets` up to which (exclusive) a new group coordinator loads records.
    pub fn end(self, high_watermark: Offset, log_end: Offset) -> Offset {
        match self {
            LoadedOffsets::ToHighWatermark => high_watermark,
            LoadedOffsets::ToLogEnd => log_end,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::rules::Rule;

    #[test]
    fn offsets_are_loaded_up_to_the_log_end_from_0_11_on() {
        assert_eq!(LoadedOffsets::of(Release::new_0(10, 2, 2)).end(Offset(3), Offset(5)), Offset(3));
        assert_eq!(LoadedOffsets::of(Release::new_0(11, 0, 0)).end(Offset(3), Offset(5)), Offset(5));
    }
}
