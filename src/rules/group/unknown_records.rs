//! After a downgrade, `__consumer_offsets` can have records of types that only the newer release knows.

use crate::era::Release;

rule! {
    /// What a group coordinator does with a record of an unknown type while it loads a partition.
    UnknownRecords("unknown-records", Coordinators) {
        /// The loading fails.
        Fails("fails", "before KIP-915", [(Release::FIRST, Release::new(3, 4, 1))]),
        /// The coordinator skips the record.
        Skipped("skipped", "KIP-915", [(Release::new(3, 4, 1), Release::NEXT)]),
    }
}

impl UnknownRecords {
    /// Returns whether the coordinator skips records of an unknown type.
    pub fn are_skipped(self) -> bool {
        self == UnknownRecords::Skipped
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::rules::Rule;

    #[test]
    fn the_behaviour_changes_in_3_4_1() {
        for (release, expected) in [(Release::new(3, 4, 0), false), (Release::new(3, 4, 1), true)] {
            assert_eq!(UnknownRecords::of(release).are_skipped(), expected, "{release}");
        }
    }
}
