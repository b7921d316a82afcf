//! The errors of adding partitions got their own codes when the CreatePartitions request had to report them.

use crate::era::Release;

rule! {
    /// Whether a failure to add partitions has a specific error code.
    AddPartitionsErrors("add-partitions-errors", Administering) {
        /// The error is UNKNOWN_SERVER_ERROR.
        Unspecific("unspecific", "before KIP-195", [(Release::FIRST, Release::new(1, 0, 0))]),
        /// The error names the cause, such as INVALID_PARTITIONS.
        Specific("specific", "KIP-195", [(Release::new(1, 0, 0), Release::NEXT)]),
    }
}

impl AddPartitionsErrors {
    /// Returns whether each failure has a specific error code.
    pub fn has_own_errors(self) -> bool {
        self == AddPartitionsErrors::Specific
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::rules::Rule;

    #[test]
    fn the_behaviour_changes_in_1_0() {
        for (release, expected) in [(Release::new_0(11, 0, 3), false), (Release::new(1, 0, 0), true)] {
            assert_eq!(AddPartitionsErrors::of(release).has_own_errors(), expected, "{release}");
        }
    }
}
