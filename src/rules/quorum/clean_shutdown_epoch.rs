//! A restarted broker registers with the broker epoch from its clean shutdown file. That epoch tells the controller
//! that the broker has lost no records.

use crate::era::Release;

rule! {
    /// Whether a KRaft broker writes its broker epoch to the clean shutdown file.
    CleanShutdownEpoch("clean-shutdown-epoch", Storing) {
        /// The file is empty.
        Omitted("omitted", "before 3.7", [(Release::FIRST, Release::new(3, 7, 0))]),
        /// The file has the broker epoch.
        Stored("stored", "Kafka 3.7", [(Release::new(3, 7, 0), Release::NEXT)]),
    }
}

impl CleanShutdownEpoch {
    /// Returns whether the broker writes its epoch to the file.
    pub fn is_stored(self) -> bool {
        self == CleanShutdownEpoch::Stored
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::rules::Rule;

    #[test]
    fn the_behaviour_changes_in_3_7() {
        for (release, expected) in [(Release::new(3, 6, 2), false), (Release::new(3, 7, 0), true)] {
            assert_eq!(CleanShutdownEpoch::of(release).is_stored(), expected, "{release}");
        }
    }
}
