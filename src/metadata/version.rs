//! The `metadata.version` feature (KIP-778). It determines which metadata record types a cluster writes, and in which
//! schema versions.
//!
//! `metadata.version` is a cluster-wide finalized feature. Upgrading the Kafka binaries does not change it: an operator
//! must raise it. The `is_*_supported` methods correspond to the methods of Kafka's `MetadataVersion` class.
//!
//! Left out: delegation tokens.

use super::records::MetadataRecord;
use crate::era::Release;
use std::fmt;
use std::ops::RangeInclusive;

/// A level of `metadata.version`. Kafka identifies it by name (`3.9-IV0`) or by number (21).
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct MetadataVersion(i16);

/// The properties of one `metadata.version` level.
struct Level {
    version: MetadataVersion,
    name: &'static str,
    /// Whether this `metadata.version` adds metadata record types or fields that the previous version lacks.
    did_metadata_change: bool,
}

macro_rules! levels {
    ($($(#[$doc:meta])* $constant:ident = $level:literal, $name:literal $(, $changed:ident)?;)*) => {
        impl MetadataVersion {
            $($(#[$doc])* pub const $constant: MetadataVersion = MetadataVersion($level);)*
        }

        /// All `metadata.version` levels, in ascending order and numbered consecutively from 1.
        const LEVELS: &[Level] = &[$(Level {
            version: MetadataVersion::$constant,
            name: $name,
            did_metadata_change: levels!(@changed $($changed)?),
        },)*];
    };
    (@changed changed) => { true };
    (@changed) => { false };
}

levels! {
    /// The lowest `metadata.version`. Kafka assumes it if the metadata log has no record that sets `metadata.version`.
    IBP_3_0_IV1 = 1, "3.0-IV1", changed;
    /// This `metadata.version` adds topic ids to Fetch (KIP-516).
    IBP_3_1_IV0 = 2, "3.1-IV0";
    /// This `metadata.version` adds the leader recovery state, which marks a leader as recovering after an unclean
    /// leader election (KIP-704).
    IBP_3_2_IV0 = 3, "3.2-IV0", changed;
    /// The first `metadata.version` whose level is stored in the metadata log, as a FeatureLevelRecord (KIP-778).
    IBP_3_3_IV0 = 4, "3.3-IV0";
    /// This `metadata.version` adds NoOpRecord (KIP-835).
    IBP_3_3_IV1 = 5, "3.3-IV1", changed;
    /// This `metadata.version` adds BrokerRegistrationChangeRecord.
    IBP_3_3_IV2 = 6, "3.3-IV2", changed;
    /// From this `metadata.version` on, a broker's registration shows whether it is in controlled shutdown (KIP-841).
    IBP_3_3_IV3 = 7, "3.3-IV3", changed;
    /// This `metadata.version` adds the migration from ZooKeeper to KRaft (KIP-866).
    IBP_3_4_IV0 = 8, "3.4-IV0", changed;
    /// This `metadata.version` adds tiered storage (KIP-405).
    IBP_3_5_IV0 = 9, "3.5-IV0";
    /// From this `metadata.version` on, followers send their broker epoch in Fetch requests (KIP-903).
    IBP_3_5_IV1 = 10, "3.5-IV1";
    /// This `metadata.version` adds SCRAM credentials to the metadata log.
    IBP_3_5_IV2 = 11, "3.5-IV2", changed;
    /// From this `metadata.version` on, shrinking the ISR does not bump the leader epoch (KAFKA-15021).
    IBP_3_6_IV0 = 12, "3.6-IV0";
    /// This `metadata.version` adds metadata transactions (KIP-868).
    IBP_3_6_IV1 = 13, "3.6-IV1", changed;
    /// This `metadata.version` adds delegation tokens.
    IBP_3_6_IV2 = 14, "3.6-IV2", changed;
    /// From this `metadata.version` on, controllers register in the metadata log (KIP-919).
    IBP_3_7_IV0 = 15, "3.7-IV0", changed;
    /// This `metadata.version` is a reserved placeholder that enables no new feature.
    IBP_3_7_IV1 = 16, "3.7-IV1";
    /// From this `metadata.version` on, the metadata log stores the log directory of each replica (KIP-858).
    IBP_3_7_IV2 = 17, "3.7-IV2", changed;
    /// This `metadata.version` is a reserved placeholder that enables no new feature.
    IBP_3_7_IV3 = 18, "3.7-IV3";
    /// This `metadata.version` enables a new version of the Fetch request (KIP-951).
    IBP_3_7_IV4 = 19, "3.7-IV4";
    /// The `metadata.version` of Kafka 3.8. It adds nothing to the previous version.
    IBP_3_8_IV0 = 20, "3.8-IV0";
    /// This `metadata.version` enables a new version of the ListOffsets request (KIP-1005).
    IBP_3_9_IV0 = 21, "3.9-IV0";
    /// Clusters formatted with this `metadata.version` or later default to `group.version` 1 (KIP-848).
    IBP_4_0_IV0 = 22, "4.0-IV0";
    /// This `metadata.version` adds eligible leader replicas to the partition records (KIP-966).
    IBP_4_0_IV1 = 23, "4.0-IV1", changed;
    /// Clusters formatted with this `metadata.version` or later default to `transaction.version` 2 (KIP-890).
    IBP_4_0_IV2 = 24, "4.0-IV2";
    /// This `metadata.version` enables a new version of the ListOffsets request (KIP-1075).
    IBP_4_0_IV3 = 25, "4.0-IV3";
    /// Clusters formatted with this `metadata.version` or later have eligible leader replicas enabled by default.
    IBP_4_1_IV0 = 26, "4.1-IV0";
    /// From this `metadata.version` on, followers send their high watermark in Fetch requests (KIP-1166).
    IBP_4_1_IV1 = 27, "4.1-IV1";
    /// Clusters formatted with this `metadata.version` default to `share.version` 1 (KIP-932).
    IBP_4_2_IV0 = 28, "4.2-IV0";
    /// This `metadata.version` enables a new version of the ListOffsets request (KIP-1023).
    IBP_4_2_IV1 = 29, "4.2-IV1";
    /// This `metadata.version` adds cordoned log directories (KIP-1066).
    IBP_4_3_IV0 = 30, "4.3-IV0", changed;
    /// Clusters formatted with this `metadata.version` or later default to `share.version` 2.
    IBP_4_4_IV0 = 31, "4.4-IV0";
    /// This `metadata.version` adds ACLs for IP address ranges.
    IBP_4_4_IV1 = 32, "4.4-IV1", changed;
    /// From this `metadata.version` on, controllers can be unregistered.
    IBP_4_4_IV2 = 33, "4.4-IV2", changed;
}

/// The lowest and highest `metadata.version` that each Kafka release supports. A release that is not listed uses the
/// closest earlier entry.
const SUPPORTED: &[(Release, (MetadataVersion, MetadataVersion))] = &[
    (Release::new(3, 3, 1), (MetadataVersion::IBP_3_0_IV1, MetadataVersion::IBP_3_3_IV3)),
    (Release::new(3, 4, 0), (MetadataVersion::IBP_3_0_IV1, MetadataVersion::IBP_3_4_IV0)),
    (Release::new(3, 5, 0), (MetadataVersion::IBP_3_0_IV1, MetadataVersion::IBP_3_5_IV2)),
    (Release::new(3, 6, 0), (MetadataVersion::IBP_3_0_IV1, MetadataVersion::IBP_3_6_IV2)),
    (Release::new(3, 7, 0), (MetadataVersion::IBP_3_0_IV1, MetadataVersion::IBP_3_7_IV4)),
    (Release::new(3, 8, 0), (MetadataVersion::IBP_3_0_IV1, MetadataVersion::IBP_3_8_IV0)),
    (Release::new(3, 9, 0), (MetadataVersion::IBP_3_0_IV1, MetadataVersion::IBP_3_9_IV0)),
    (Release::new(4, 0, 0), (MetadataVersion::IBP_3_3_IV3, MetadataVersion::IBP_4_0_IV3)),
    (Release::new(4, 1, 0), (MetadataVersion::IBP_3_3_IV3, MetadataVersion::IBP_4_1_IV1)),
    (Release::new(4, 2, 0), (MetadataVersion::IBP_3_3_IV3, MetadataVersion::IBP_4_2_IV1)),
    (Release::new(4, 3, 0), (MetadataVersion::IBP_3_3_IV3, MetadataVersion::IBP_4_3_IV0)),
    (Release::new(4, 4, 0), (MetadataVersion::IBP_3_3_IV3, MetadataVersion::IBP_4_4_IV2)),
];

impl MetadataVersion {
    /// The name of the `metadata.version` feature.
    pub const FEATURE_NAME: &'static str = "metadata.version";
    /// The lowest `metadata.version` that a cluster can be formatted with or downgraded to. Lower levels cannot be
    /// stored in the metadata log.
    pub const MINIMUM_BOOTSTRAP_VERSION: MetadataVersion = MetadataVersion::IBP_3_3_IV0;

    /// Returns the range of stable `metadata.version` levels that a Kafka release supports. Brokers and controllers
    /// report this range when they register. Returns `None` before 3.3.1, the first release with production-ready
    /// KRaft.
    pub fn supported_by(release: Release) -> Option<RangeInclusive<MetadataVersion>> {
        release.look_up(SUPPORTED).map(|(least, newest)| *least..=*newest)
    }

    /// Returns the `metadata.version` with which a release formats new clusters: its newest stable level.
    pub fn latest_production(release: Release) -> Option<MetadataVersion> {
        MetadataVersion::supported_by(release).map(|levels| *levels.end())
    }

    /// Returns the feature level of this `metadata.version` as a number.
    pub fn feature_level(self) -> i16 {
        self.0
    }

    /// Converts a numeric feature level to a `metadata.version`. Returns `None` unless the level is stable in some
    /// Kafka release up to 4.4.0.
    pub fn from_feature_level(level: i16) -> Option<MetadataVersion> {
        LEVELS.iter().map(|known| known.version).find(|version| version.0 == level)
    }

    /// Parses the name of a `metadata.version`, such as `3.7-IV2`. A release number such as `3.7` or `3.7.1` selects
    /// the newest `metadata.version` of that minor release.
    pub fn from_version_string(text: &str) -> Option<MetadataVersion> {
        let (major, rest) = text.split_once('.')?;
        let minor = rest.split('.').next()?;
        let (name, line) = (format!("{major}.{minor}"), format!("{major}.{minor}-"));
        let is = |level: &&Level| level.name == name || level.name.starts_with(&line);
        LEVELS.iter().rev().find(is).map(|level| level.version)
    }

    fn level(self) -> &'static Level {
        &LEVELS[self.0 as usize - 1]
    }

    /// Returns whether this `metadata.version` adds metadata record types or fields that the previous version lacks.
    pub fn did_metadata_change(self) -> bool {
        self.level().did_metadata_change
    }

    /// Returns whether a downgrade from the higher to the lower of two `metadata.version` levels may lose metadata.
    /// Either `self` or `other` may be the higher one.
    pub fn check_if_metadata_changed(self, other: MetadataVersion) -> bool {
        let (low, high) = (self.min(other), self.max(other));
        LEVELS.iter().any(|level| low < level.version && level.version <= high && level.did_metadata_change)
    }
}

macro_rules! predicates {
    ($($(#[$doc:meta])* $predicate:ident from $level:ident;)*) => {
        impl MetadataVersion {
            $(
                $(#[$doc])*
                pub fn $predicate(self) -> bool {
                    self >= MetadataVersion::$level
                }
            )*
        }
    };
}

predicates! {
    /// Whether this `metadata.version` marks a leader as recovering after an unclean leader election.
    is_leader_recovery_supported from IBP_3_2_IV0;
    /// Whether the controller writes NoOpRecords at this `metadata.version`.
    is_no_op_record_supported from IBP_3_3_IV1;
    /// Whether this `metadata.version` stores fencing and unfencing as a BrokerRegistrationChangeRecord. Earlier
    /// versions use FenceBrokerRecord and UnfenceBrokerRecord.
    is_broker_registration_change_record_supported from IBP_3_3_IV2;
    /// Whether this `metadata.version` stores in the metadata log that a broker is in controlled shutdown.
    is_in_controlled_shutdown_state_supported from IBP_3_3_IV3;
    /// Whether this `metadata.version` supports the ZooKeeper-to-KRaft migration. If so, a new cluster on Kafka 3.5 to
    /// 3.9 writes a ZkMigrationStateRecord with the state "no migration".
    is_migration_supported from IBP_3_4_IV0;
    /// Whether this `metadata.version` supports metadata transactions, in which one atomic change may span several
    /// batches.
    is_metadata_transaction_supported from IBP_3_6_IV1;
    /// Whether this `metadata.version` lets controllers register in the metadata log.
    is_controller_registration_supported from IBP_3_7_IV0;
    /// Whether this `metadata.version` stores the log directory of each replica in the metadata log.
    is_directory_assignment_supported from IBP_3_7_IV2;
    /// Whether this `metadata.version` can store eligible leader replicas (ELR) in the metadata log. To use ELR, the
    /// cluster must also enable the feature `eligible.leader.replicas.version`.
    is_elr_supported from IBP_4_0_IV1;
    /// Whether this `metadata.version` stores in the metadata log which log directories are cordoned (accept no new
    /// replicas).
    is_cordoned_log_dirs_supported from IBP_4_3_IV0;
    /// Whether this `metadata.version` allows a controller to be unregistered.
    is_controller_unregistration_supported from IBP_4_4_IV2;
    /// Returns whether the metadata log can hold SCRAM credentials.
    is_scram_supported from IBP_3_5_IV2;
}

impl MetadataVersion {
    /// Whether, at this `metadata.version`, shrinking the ISR also bumps the leader epoch.
    pub fn is_leader_epoch_bump_required_on_isr_shrink(self) -> bool {
        self < MetadataVersion::IBP_3_6_IV0
    }

    fn look_up(self, table: &[(MetadataVersion, i16)]) -> i16 {
        table.iter().rev().find(|(since, _)| *since <= self).map_or(0, |(_, version)| *version)
    }

    /// Returns the schema version in which the controller writes a RegisterBrokerRecord.
    pub fn register_broker_record_version(self) -> i16 {
        self.look_up(&[
            (MetadataVersion::IBP_3_3_IV3, 1),
            (MetadataVersion::IBP_3_4_IV0, 2),
            (MetadataVersion::IBP_3_7_IV2, 3),
            (MetadataVersion::IBP_4_3_IV0, 4),
        ])
    }

    /// Returns the schema version in which the controller writes a PartitionRecord.
    pub fn partition_record_version(self) -> i16 {
        self.look_up(&[(MetadataVersion::IBP_3_7_IV2, 1), (MetadataVersion::IBP_4_0_IV1, 2)])
    }

    /// Returns the schema version in which the controller writes a PartitionChangeRecord.
    pub fn partition_change_record_version(self) -> i16 {
        self.partition_record_version()
    }

    /// Returns the schema version that the controller uses to write `record` at this `metadata.version`. Most record
    /// types have only one schema version. A BrokerRegistrationChangeRecord is a special case: its schema version
    /// depends only on which fields it sets.
    pub fn record_version(self, record: &MetadataRecord) -> i16 {
        match record {
            MetadataRecord::RegisterBroker(_) => self.register_broker_record_version(),
            MetadataRecord::Partition(_) => self.partition_record_version(),
            MetadataRecord::PartitionChange(_) => self.partition_change_record_version(),
            _ => record.least_version(),
        }
    }
}

impl fmt::Display for MetadataVersion {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(self.level().name)
    }
}

impl fmt::Debug for MetadataVersion {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.level().name)
    }
}
