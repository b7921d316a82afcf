//! A topic with `remote.storage.enable=true` needs brokers on which tiered storage is enabled.

use crate::era::Release;

rule! {
    /// Whether a topic can enable remote storage while tiered storage is disabled on the broker.
    DisabledTieredStorage("disabled-tiered-storage", Administering) {
        /// The setting is accepted.
        Accepted("accepted", "before 3.6", [(Release::FIRST, Release::new(3, 6, 0))]),
        /// The setting is rejected.
        Rejected("rejected", "Kafka 3.6", [(Release::new(3, 6, 0), Release::NEXT)]),
    }
}

impl DisabledTieredStorage {
    /// Returns whether `remote.storage.enable=true` is rejected.
    pub fn rejects_remote_storage(self) -> bool {
        self == DisabledTieredStorage::Rejected
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::rules::Rule;

    #[test]
    fn the_behaviour_changes_in_3_6() {
        for (release, expected) in [(Release::new(3, 5, 2), false), (Release::new(3, 6, 0), true)] {
            assert_eq!(DisabledTieredStorage::of(release).rejects_remote_storage(), expected, "{release}");
        }
    }
}
