//! One UpdateFeatures request can change the levels of several features, of which only some may be valid.

use crate::era::Release;

rule! {
    /// What the KRaft controller does with an UpdateFeatures request in which one update is invalid.
    FeatureUpdates("feature-updates", Administering) {
        /// The controller applies the valid updates.
        Separate("separate", "before 4.0", [(Release::FIRST, Release::new(4, 0, 0))]),
        /// The controller rejects all updates.
        Atomic("atomic", "Kafka 4.0", [(Release::new(4, 0, 0), Release::NEXT)]),
    }
}

impl FeatureUpdates {
    /// Returns whether one invalid update fails the whole request.
    pub fn is_atomic(self) -> bool {
        self == FeatureUpdates::Atomic
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::rules::Rule;

    #[test]
    fn the_behaviour_changes_in_4_0() {
        for (release, expected) in [(Release::new(3, 9, 2), false), (Release::new(4, 0, 0), true)] {
            assert_eq!(FeatureUpdates::of(release).is_atomic(), expected, "{release}");
        }
    }
}
