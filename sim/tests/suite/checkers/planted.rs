//! Checks that deliberately planted bugs are detected. A planted bug removes one safety check from the newest Kafka
//! release. Within a few randomly generated runs, one run must violate a property. The same run without the bug must
//! not violate that property.
//!
//! These tests cover the bugs that are found quickly. `trial museum --planted --trials N` searches for all of them.

use crate::support::hints;
use trial::internal::museum::found_by;
use trial::internal::museum::mutations;

/// The maximum number of random runs in which to find each bug that is deliberately added to the simulated Kafka. The
/// runs use each profile of the scenario generator in turn.
const TRIALS: u64 = 2000;

/// Bugs that are deliberately added to the simulated brokers, and that random testing finds quickly.
const ON_BROKERS: &[&str] = &[
    "high-watermark-of-the-fastest",
    "admits-anybody",
    "acked-at-once",
    "acked-one-short",
    "deposed-acknowledges",
    "minimum-ignored",
    "minimum-over-replicas",
    "minimum-after-append",
    "consumer-reads-ahead",
    "sent-counts-as-fetched",
    "high-watermark-unbounded",
    "high-watermark-not-learnt",
    "epoch-start-ignored",
    "laggard-stays",
    "former-life-accepted",
    "appended-twice",
    "answers-next-offset",
    "reads-one-beyond",
    "isr-before-written",
];
const IN_LOGS_AND_ELECTIONS: &[&str] = &[
    "divergence-unnoticed",
    "epoch-ends-at-log-end",
    "cut-left-out",
    "cut-one-short",
    "leader-notes-no-epoch",
    "segment-begins-late",
    "isr-over-any-version",
    "epoch-not-raised",
    "recovery-cuts-one-more",
    "dead-elected",
];
const BY_CLIENTS: &[&str] = &[
    "lost-taken-for-acked",
    "retry-goes-last",
    "position-ahead",
    "reset-to-start",
    "expired-taken-for-acked",
    "expired-called-definite",
];

const OF_A_QUORUM: &[&str] = &[
    "votes-twice",
    "shorter-log-elected",
    "commits-alone",
    "commits-old-epochs",
    "unflushed-counts",
    "silent-broker-stays",
    "fenced-elected",
];

fn all_are_found(mistakes: &[&str]) {
    let all = mutations();
    for mistake in mistakes {
        let planted = all.iter().find(|planted| planted.value.name == *mistake);
        let planted = planted.unwrap_or_else(|| panic!("there is no {mistake}"));
        let is_found = |trial: &u64| found_by(planted.wing.newest(), mistake, *trial).is_some();
        let found = hints::find_one(&format!("planted {mistake}"), 0..TRIALS, is_found);
        assert!(found.is_some(), "{mistake} was not detected in {TRIALS} trials");
    }
}

#[test]
fn planted_broker_bugs_are_found() {
    all_are_found(ON_BROKERS);
}

#[test]
fn planted_log_and_election_bugs_are_found() {
    all_are_found(IN_LOGS_AND_ELECTIONS);
}

#[test]
fn planted_client_bugs_are_found() {
    all_are_found(BY_CLIENTS);
}

#[test]
fn planted_quorum_bugs_are_found() {
    all_are_found(OF_A_QUORUM);
}

#[test]
fn each_planted_group_bug_violates_its_property() {
    for (mistake, property) in [
        ("partition-shared", "single-owner"),
        ("any-epoch-commits", "member-fencing"),
        ("any-epoch-commits", "committed-offset-owner"),
        ("partition-left-out", "complete-target"),
        ("group-epoch-falls", "group-epoch-monotone"),
        ("never-handed-over", "group-converges"),
        ("revokes-everything", "needed-revocation"),
        ("targets-not-loaded", "complete-target"),
        ("targets-not-loaded", "derived-state"),
        ("group-write-unreplicated", "committed-group-state"),
        ("previous-epoch-fenced", "lost-heartbeat"),
        ("acquired-twice", "share-single-holder"),
        ("delivery-not-counted", "share-delivery-count"),
        ("state-unreplicated", "share-durable-acknowledgement"),
        ("states-not-loaded", "share-no-redelivery"),
        ("start-passes-acquired", "share-start-offset"),
        ("archived-early", "share-archive-cause"),
        ("aborted-delivered", "share-committed-read"),
        ("no-lock-limit", "share-lock-limit"),
        ("snapshot-pruned", "share-stored-state"),
        ("locks-never-expire", "share-progress"),
    ] {
        let release = trial::internal::museum::category_of(mistake).newest();
        let is_found =
            |trial: &u64| found_by(release, mistake, *trial).is_some_and(|(_, by)| by.contains(&property));
        let found =
            hints::find_one(&format!("planted {mistake} violates {property}"), 0..4 * TRIALS, is_found);
        assert!(found.is_some(), "{mistake} did not violate {property}");
    }
}
