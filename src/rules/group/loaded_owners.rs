//! The log cleaner can compact `__consumer_offsets` while a coordinator loads it. The coordinator may then read the
//! record that gave a member a partition, and miss the one that took it away (`ConsumerGroup.addPartitionEpochs`).

use crate::era::Release;

rule! {
    /// What a coordinator does if the records of a consumer group give a partition two owners.
    LoadedOwners("loaded-owners", Coordinators) {
        /// The load fails, and all groups of the partition get NOT_COORDINATOR until its leader epoch changes.
        Fails("fails", "before KAFKA-19862", [
            (Release::FIRST, Release::new(4, 0, 2)),
            (Release::new(4, 1, 0), Release::new(4, 1, 2)),
        ]),
        /// The member with the higher epoch is the owner.
        NewerWins("newer-wins", "KAFKA-19862", [
            (Release::new(4, 0, 2), Release::new(4, 1, 0)),
            (Release::new(4, 1, 2), Release::NEXT),
        ]),
    }
}

impl LoadedOwners {
    /// Returns whether a record may give away a partition that a member with a lower epoch still has.
    pub(crate) fn tolerates_older_owner(self) -> bool {
        self == LoadedOwners::NewerWins
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::rules::Rule;

    #[test]
    fn situations() {
        for (release, expected) in [(Release::new(4, 0, 1), false), (Release::new(4, 0, 2), true)] {
            let rule = LoadedOwners::of(release);
            assert_eq!(rule.tolerates_older_owner(), expected, "{release}");
        }
    }
}
