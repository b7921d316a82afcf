//! Tests that compare the levels of `metadata.version` with the output of Kafka's own `MetadataVersion` class.

use super::tests::{example, registration_change, rows};
use super::version::MetadataVersion;
use crate::collections::SortedSet;
use crate::era::{RELEASES, Release};

const LEVELS: &str = include_str!("../../sim/vectors/metadata-records/levels.tsv");
const SUPPORTED: &str = include_str!("../../sim/vectors/metadata-records/releases.tsv");

/// Returns the simulator's equivalent of calling a method of Kafka's `MetadataVersion` class, as text. `question` is
/// the name of the Java method. Returns `None` if the simulator does not model that method.
fn said(version: MetadataVersion, question: &str) -> Option<String> {
    let number = |number: i16| Some(number.to_string());
    let answer = match question {
        "partitionChangeRecordVersion" => return number(version.partition_change_record_version()),
        "partitionRecordVersion" => return number(version.partition_record_version()),
        "registerBrokerRecordVersion" => return number(version.register_broker_record_version()),
        "didMetadataChange" => version.did_metadata_change(),
        "isBrokerRegistrationChangeRecordSupported" => {
            version.is_broker_registration_change_record_supported()
        }
        "isControllerRegistrationSupported" => version.is_controller_registration_supported(),
        "isControllerUnregistrationSupported" => version.is_controller_unregistration_supported(),
        "isCordonedLogDirsSupported" => version.is_cordoned_log_dirs_supported(),
        "isDirectoryAssignmentSupported" => version.is_directory_assignment_supported(),
        "isElrSupported" => version.is_elr_supported(),
        "isInControlledShutdownStateSupported" => version.is_in_controlled_shutdown_state_supported(),
        "isLeaderEpochBumpRequiredOnIsrShrink" => version.is_leader_epoch_bump_required_on_isr_shrink(),
        "isLeaderRecoverySupported" => version.is_leader_recovery_supported(),
        "isMetadataTransactionSupported" => version.is_metadata_transaction_supported(),
        "isMigrationSupported" => version.is_migration_supported(),
        "isNoOpRecordSupported" => version.is_no_op_record_supported(),
        _ => return None,
    };
    Some(answer.to_string())
}

#[test]
fn levels_match_kafka() {
    let mut left_out = SortedSet::new();
    for row in rows(LEVELS) {
        let level = row["level"].parse().expect("a number");
        let version = MetadataVersion::from_feature_level(level).expect("all levels are known");
        assert_eq!((version.to_string().as_str(), version.feature_level()), (row["name"], level));
        assert_eq!(MetadataVersion::from_version_string(row["name"]), Some(version));
        for (question, answer) in row.iter().filter(|(name, _)| !["level", "name"].contains(name)) {
            match said(version, question) {
                Some(said) => assert!(*answer == "-" || *answer == said, "{version}: {question}: {said}"),
                None => _ = left_out.insert(*question),
            }
        }
    }
    let without = [
        "fetchRequestVersion",
        "isApiForwardingEnabled",
        "isCidrAclSupported",
        "isDelegationTokenSupported",
        "isScramSupported",
        "listOffsetRequestVersion",
    ];
    assert_eq!(left_out, SortedSet::from(without));
    assert_eq!(MetadataVersion::from_feature_level(34), None);
}

#[test]
fn releases_support_the_same_levels_as_in_kafka() {
    let rows = rows(SUPPORTED);
    for row in &rows {
        let release = RELEASES.iter().find(|release| release.to_string() == row["release"]);
        // The test data may name a Kafka release that the simulator's `RELEASES` list lacks. In that case, use the
        // first release with the same major and minor version.
        let release = release.copied().unwrap_or_else(|| {
            Release::line_range(row["release"].rsplit_once('.').expect("three numbers").0).expect("a line").0
        });
        let levels = MetadataVersion::supported_by(release).expect("it has KRaft");
        let level =
            |column: &str| MetadataVersion::from_feature_level(row[column].parse().expect("a number"));
        assert_eq!(
            (Some(*levels.start()), Some(*levels.end())),
            (level("least"), level("newest")),
            "{row:?}"
        );
        let bootstrap = MetadataVersion::MINIMUM_BOOTSTRAP_VERSION.max(*levels.start());
        assert_eq!(Some(bootstrap), level("least_bootstrap"), "{row:?}");
        assert_eq!(MetadataVersion::latest_production(release), level("newest"));
    }
    assert_eq!(rows.len(), 23);
    assert_eq!(MetadataVersion::supported_by(Release::new(3, 2, 3)), None);
}

#[test]
fn a_level_decides_how_records_are_written() {
    use MetadataVersion as V;
    let version = |level: V, record: &str| level.record_version(&example(record, "empty", 0));
    assert_eq!(version(V::IBP_3_9_IV0, "Partition"), 1);
    assert_eq!(version(V::IBP_4_4_IV2, "PartitionChange"), 2);
    assert_eq!(version(V::IBP_4_4_IV2, "RegisterBroker"), 4);
    assert_eq!(version(V::IBP_4_4_IV2, "Topic"), 0);
    // The schema version of a BrokerRegistrationChangeRecord depends on the fields that it sets. Even at the newest
    // `metadata.version`, a fencing change uses version 0 and a controlled shutdown uses version 1.
    for (since, example) in [(0, "unfenced"), (1, "full"), (2, "full"), (3, "unfenced")] {
        let change = registration_change(example, since);
        assert_eq!(V::IBP_4_4_IV2.record_version(&change.into()), since, "{example}");
    }
    for (name, level) in
        [("3.7", Some(V::IBP_3_7_IV4)), ("4.0.2", Some(V::IBP_4_0_IV3)), ("3.7-IV9", None), ("3", None)]
    {
        assert_eq!(V::from_version_string(name), level, "{name}");
    }
    assert!(V::IBP_4_0_IV3.check_if_metadata_changed(V::IBP_3_9_IV0), "eligible leader replicas are lost");
    assert!(!V::IBP_3_7_IV2.check_if_metadata_changed(V::IBP_4_0_IV0));
    assert!(!V::IBP_3_7_IV2.check_if_metadata_changed(V::IBP_3_7_IV2));
}
