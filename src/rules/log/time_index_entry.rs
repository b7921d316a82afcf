//! An entry of the time index has the largest timestamp so far, and an offset at which a search for it can start.

use crate::era::Release;

rule! {
    /// Which offset a leader writes to the time index for the largest timestamp of a batch.
    TimeIndexEntry("time-index-entry", Storing) {
        /// The entry points to the record that has that timestamp.
        ExactRecord("exact-record", "before 3.8", [(Release::FIRST, Release::new(3, 8, 0))]),
        /// The entry points to the last offset of the batch.
        LastOffset("last-offset", "Kafka 3.8", [(Release::new(3, 8, 0), Release::NEXT)]),
    }
}

impl TimeIndexEntry {
    /// Returns whether the entry points to the record that has the largest timestamp.
    pub fn is_exact(self) -> bool {
        self == TimeIndexEntry::ExactRecord
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::rules::Rule;

    #[test]
    fn the_behaviour_changes_in_3_8() {
        for (release, expected) in [(Release::new(3, 7, 2), true), (Release::new(3, 8, 0), false)] {
            assert_eq!(TimeIndexEntry::of(release).is_exact(), expected, "{release}");
        }
    }
}
