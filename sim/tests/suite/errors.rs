//! Compares error codes with those of real Kafka: the codes, their names per release, and how a client reacts to them.

use crate::vectors;
use crate::vectors::{VERSIONS, at, covers};
use kafka::era::Era;
use kafka::error::{ErrorCode, KafkaError};

/// The errors that old Kafka releases classified differently, each with the range of those releases. `KafkaError` uses
/// the newer classification in all releases. This is harmless for these reasons:
///
/// - No simulated broker returns `ReplicaNotAvailable` to such an old client.
/// - The producer's idempotence code handles `DuplicateSequenceNumber`.
/// - Producers retried after `ConcurrentTransactions` even before that error was marked retriable.
const CLASSIFIED_DIFFERENTLY: [(KafkaError, &str); 3] = [
    (KafkaError::ReplicaNotAvailable, "0.10.2.2-2.5.1"),
    (KafkaError::DuplicateSequenceNumber, "0.11.0.3"),
    (KafkaError::ConcurrentTransactions, "0.11.0.3-3.2.3"),
];

#[test]
fn codes_names_and_client_reactions_equal_kafkas() {
    let text = vectors::read("errors/errors.tsv");
    let rows: Vec<Vec<&str>> = text.lines().skip(1).map(|line| line.split('\t').collect()).collect();
    for error in ErrorCode::ALL {
        let row = rows
            .iter()
            .find(|row| row[0] == error.code().to_string())
            .unwrap_or_else(|| panic!("Kafka has no error code for {error:?}"));
        let since = VERSIONS.iter().position(|version| *version == row[1]).expect("a version");
        for version in &VERSIONS[since..] {
            let era = Era::parse(version).expect("a release");
            assert_eq!(Some(error.name(&era)), at(row[2], version), "{error:?} in {version}");
            if CLASSIFIED_DIFFERENTLY
                .iter()
                .any(|(other, run)| error.known() == Some(*other) && covers(run, version) == Some(true))
            {
                continue;
            }
            let retriable = at(row[3], version) == Some("true");
            assert_eq!(error.is_retriable(), retriable, "{error:?} in {version}: retriable");
            let parents = at(row[5], version).unwrap_or_default();
            let metadata = parents.split('>').any(|parent| parent == "InvalidMetadataException");
            assert_eq!(error.refreshes_metadata(), metadata, "{error:?} in {version}: metadata");
        }
    }
    let codes: Vec<_> = KafkaError::ALL.iter().map(|error| error.code()).collect();
    assert!(codes.is_sorted_by(|one, other| one < other), "the errors must be sorted by code: {codes:?}");
}
