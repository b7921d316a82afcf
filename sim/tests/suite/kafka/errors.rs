//! Compares error codes with those of real Kafka: the codes, their names per release, and how a client reacts to them.

use crate::kafka::vectors;
use crate::kafka::vectors::{VERSIONS, at, covers};
use kafka::command::ClientError;
use kafka::era::Era;
use kafka::error::ErrorCode;
use simulator::language::grammar::exceptions;
use simulator::language::syntax::source::Source;
use simulator::runner::run;
use simulator::runner::validation::validate_with;
use trial::internal::parse::parse;

/// The errors that old Kafka releases classified differently, each with the range of those releases. `ErrorCode` uses
/// the newer classification in all releases. This is harmless for these reasons:
///
/// - No simulated broker returns `ReplicaNotAvailable` to such an old client.
/// - The producer's idempotence code handles `DuplicateSequenceNumber`.
/// - Producers retried after `ConcurrentTransactions` even before that error was marked retriable.
const CLASSIFIED_DIFFERENTLY: [(ErrorCode, &str); 3] = [
    (ErrorCode::REPLICA_NOT_AVAILABLE, "0.10.2.2-2.5.1"),
    (ErrorCode::DUPLICATE_SEQUENCE_NUMBER, "0.11.0.3"),
    (ErrorCode::CONCURRENT_TRANSACTIONS, "0.11.0.3-3.2.3"),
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
                .any(|(other, run)| error == other && covers(run, version) == Some(true))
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
    let codes: Vec<_> = ErrorCode::ALL.iter().map(|error| error.code()).collect();
    assert!(codes.is_sorted_by(|one, other| one < other), "the errors must be sorted by code: {codes:?}");
}

#[test]
fn each_error_has_the_exception_class_of_the_newest_release() {
    let text = vectors::read("errors/errors.tsv");
    let newest = VERSIONS.last().expect("a version");
    let era = Era::parse(newest).expect("a release");
    for row in text.lines().skip(1).map(|line| Vec::from_iter(line.split('\t'))) {
        let error = ErrorCode::of(row[0].parse().expect("a code"));
        if error.is_defined() {
            let class = exceptions::class(ClientError::Kafka(error), &era);
            assert_eq!(Some(class.as_str()), at(row[4], newest), "{error}");
        }
    }
}

#[test]
fn a_denied_init_transactions_throws_the_authorization_exception() {
    let is_met = |exception: &str| {
        let scenario = serde_json::json!({
            "format": 3,
            "title": "A transactional producer without an ACL",
            "cluster": {
                "brokers": 3,
                "settings": { "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer" },
                "topics": { "orders": { "replication-factor": 3 } },
                "clients": { "producer-1": { "sasl.username": "shop", "transactional.id": "shop-1" } }
            },
            "steps": [
                { "init": "producer-1" },
                { "run_for": "10s" },
                { "expect": { "call_result": { "by": "producer-1", "error": exception } } }
            ],
            "verdicts": { "4.4": "holds" }
        });
        let parsed =
            parse(Source::of("denied.json", &scenario.to_string())).expect("the file is well-formed");
        let valid = validate_with(parsed, None, &[], &[]).expect("the exception exists");
        let result = run(&valid, &valid.eras[0], 0, false).unwrap_or_else(|_| panic!("the run was aborted"));
        result.unmet.is_none()
    };
    assert!(is_met("TransactionalIdAuthorizationException"));
    assert!(!is_met("DuplicateBrokerRegistrationException"));
}
