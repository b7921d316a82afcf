//! The log cleaner builds the indexes of a cleaned segment while it copies batches. With fewer entries, a lookup scans
//! more of the segment.

use crate::era::Release;

rule! {
    /// How often the log cleaner considers adding an index entry to a cleaned segment.
    CleanerIndex("cleaner-index", Compacting) {
        /// The cleaner does so once for each buffer of batches that it reads.
        PerBuffer("per-buffer", "before 3.9.1, and 4.0.0", [
            (Release::FIRST, Release::new(3, 9, 1)),
            (Release::new(4, 0, 0), Release::new(4, 0, 1)),
        ]),
        /// The cleaner does so after every batch that it copies.
        PerBatch("per-batch", "Kafka 3.9.1 and 4.0.1", [
            (Release::new(3, 9, 1), Release::new(4, 0, 0)),
            (Release::new(4, 0, 1), Release::NEXT),
        ]),
    }
}

impl CleanerIndex {
    /// Returns whether the cleaner considers an index entry after every batch.
    pub fn indexes_each_batch(self) -> bool {
        self == CleanerIndex::PerBatch
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::rules::Rule;

    #[test]
    fn the_behaviour_changes_in_3_9_1_and_4_0_and_4_0_1() {
        for (release, expected) in [
            (Release::new(3, 9, 0), false),
            (Release::new(3, 9, 1), true),
            (Release::new(3, 9, 2), true),
            (Release::new(4, 0, 0), false),
            (Release::new(4, 0, 1), true),
        ] {
            assert_eq!(CleanerIndex::of(release).indexes_each_batch(), expected, "{release}");
        }
    }
}
