//! A new topic with several mistakes gets the error of the check that comes first.

use crate::era::Release;

rule! {
    /// In which order a broker with ZooKeeper checks the settings and the replicas of a CreateTopics request.
    CreationChecks("creation-checks", Administering) {
        /// The broker validates the settings before it places the replicas.
        SettingsFirst("settings-first", "before 2.7", [(Release::FIRST, Release::new(2, 7, 0))]),
        /// The broker places the replicas before it validates the settings.
        ReplicasFirst("replicas-first", "Kafka 2.7", [(Release::new(2, 7, 0), Release::NEXT)]),
    }
}

impl CreationChecks {
    /// Returns whether the settings are validated before the replicas are placed.
    pub fn validates_settings_first(self) -> bool {
        self == CreationChecks::SettingsFirst
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::rules::Rule;

    #[test]
    fn the_behaviour_changes_in_2_7() {
        for (release, expected) in [(Release::new(2, 6, 3), true), (Release::new(2, 7, 0), false)] {
            assert_eq!(CreationChecks::of(release).validates_settings_first(), expected, "{release}");
        }
    }
}
