//! A ZkMigrationStateRecord states that no migration from ZooKeeper takes place. It shifts the offsets of all later
//! metadata records.

use crate::era::Release;

rule! {
    /// Whether the KRaft controller writes a ZkMigrationStateRecord when it bootstraps a new cluster.
    MigrationRecord("migration-record", Controlling) {
        /// The controller writes no such record.
        Omitted("omitted", "before 3.5, and from 4.0 on", [
            (Release::FIRST, Release::new(3, 5, 0)),
            (Release::new(4, 0, 0), Release::NEXT),
        ]),
        /// The controller writes the record if `metadata.version` supports migrations.
        Written("written", "Kafka 3.5", [(Release::new(3, 5, 0), Release::new(4, 0, 0))]),
    }
}

impl MigrationRecord {
    /// Returns whether the bootstrap records include the migration state.
    pub fn is_written(self) -> bool {
        self == MigrationRecord::Written
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::rules::Rule;

    #[test]
    fn the_behaviour_changes_in_3_5_and_4_0() {
        for (release, expected) in [
            (Release::new(3, 4, 1), false),
            (Release::new(3, 5, 0), true),
            (Release::new(3, 9, 2), true),
            (Release::new(4, 0, 0), false),
        ] {
            assert_eq!(MigrationRecord::of(release).is_written(), expected, "{release}");
        }
    }
}
