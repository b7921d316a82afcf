//! Tests the checks of records that a new leader writes at offsets which another replica has deleted.

use simulator::language::syntax::source::Source;
use simulator::runner::run;
use simulator::runner::validation::validate;
use trial::internal::parse::parse;

const CUT: &str = r#"{ "cut": { "from": "broker-0", "to": ["zookeeper", "broker-1", "producer-2"] } }"#;
const HEAL: &str = r#"{ "heal": { "from": "broker-0", "to": ["zookeeper", "broker-1", "producer-2"] } }"#;
const ELECT: &str =
    r#"{ "restart": "broker-1" }, { "run_until": { "leader": { "of": "t-0", "is": "broker-1" } } }"#;
const WRITE: &str = r#"{ "produce": { "to": "t-0", "value": "new", "by": "producer-2" } }, { "run_until": { "acked": "new" } }"#;
const KILL: &str = r#"{ "kill": "broker-0" }"#;
const RESTART: &str = r#"{ "restart": "broker-0" }"#;
const CLEAN_ELECTION: &str = r#"{ "run_until": { "isr": { "of": "t-0", "is": ["broker-0", "broker-1"] } } },
    { "run_for": "2s" }, { "shutdown": "broker-1" }"#;

/// Writes the record `old` to broker-0 alone, runs `steps`, and waits until broker-0 leads again. Returns whether
/// `acked-durable` is violated, and the lost records. Without that violation, no other may occur either.
fn outcome(era: &str, steps: &[&str]) -> (bool, Vec<String>) {
    let text = format!(
        r#"{{ "title": "Reused offsets", "cluster": {{ "brokers": 2,
        "settings": {{ "auto.leader.rebalance.enable": false, "log.retention.check.interval.ms": 1000 }},
        "topics": {{ "t": {{ "assignment": [[0, 1]], "unclean.leader.election.enable": true, "retention.ms": 90000 }} }},
        "clients": {{ "producer-1": {{ "acks": "all" }}, "producer-2": {{ "acks": "all", "retries": 100 }} }} }},
        "steps": [{{ "shutdown": "broker-1" }}, {{ "run_until": {{ "isr": {{ "of": "t-0", "is": ["broker-0"] }} }} }},
            {{ "produce": {{ "to": "t-0", "value": "old" }} }}, {{ "run_until": {{ "acked": "old" }} }}, {},
            {{ "run_until": {{ "leader": {{ "of": "t-0", "is": "broker-0" }} }} }}, {{ "run_for": "3s" }}],
        "verdicts": {{ "{era}": "holds" }} }}"#,
        steps.join(", ")
    );
    let parsed = parse(Source::of("case.json", &text)).unwrap_or_else(|problem| panic!("{problem}"));
    let ready = validate(parsed, None, &[]).unwrap_or_else(|problem| panic!("{problem}"));
    let result =
        run(&ready, &ready.eras[0], 0, false).unwrap_or_else(|aborted| panic!("{}", aborted.problem));
    assert!(result.not_reached.is_empty(), "{era}: {}", result.not_reached[0]);
    let verdict = result.verdict;
    let is_violated = verdict.violates.iter().any(|property| property == "acked-durable");
    assert!(is_violated || verdict.violates.is_empty(), "{era}: {verdict:?}");
    (is_violated, verdict.loses)
}

#[test]
fn a_clean_election_must_not_lose_a_record_at_an_expired_offset() {
    for era in ["0.10.2", "2.8", "4.4"] {
        let steps = [r#"{ "run_for": "100s" }"#, KILL, ELECT, WRITE, RESTART, CLEAN_ELECTION];
        assert_eq!(outcome(era, &steps), (true, vec!["new".to_owned()]), "{era}");
    }
}

#[test]
fn a_replica_that_keeps_its_last_epoch_copies_the_new_record() {
    let steps = [r#"{ "run_for": "100s" }"#, CUT, ELECT, WRITE, HEAL, CLEAN_ELECTION];
    assert_eq!(outcome("4.4", &steps), (false, Vec::new()));
}

#[test]
fn a_deletion_on_a_deposed_leader_does_not_cover_the_new_record() {
    let request = r#"{ "hold": { "api": "DeleteRecords" } },
        { "delete_records": { "of": "t-0", "before": 1, "refused": "REQUEST_TIMED_OUT" } }"#;
    let arrival = r#"{ "release": "all" }, { "run_for": "6s" }"#;
    let steps = [request, CUT, ELECT, WRITE, arrival, KILL, HEAL, RESTART, CLEAN_ELECTION];
    assert_eq!(outcome("4.4", &steps), (true, vec!["new".to_owned()]));
}

#[test]
fn a_second_unclean_election_may_lose_the_new_record() {
    let (wait, expiry) = (r#"{ "run_for": "55s" }"#, r#"{ "run_for": "30s" }"#);
    let outage = r#"{ "kill": "broker-1" }, { "run_for": "20s" }"#;
    let steps = [wait, CUT, ELECT, expiry, WRITE, KILL, outage, HEAL, RESTART];
    assert_eq!(outcome("4.4", &steps), (false, vec!["new".to_owned()]));
}

#[test]
fn a_new_record_below_the_restored_log_start_offset_is_lost_and_not_deleted() {
    let delete = r#"{ "delete_records": { "of": "t-0", "before": 1 } }, { "shutdown": "broker-0" }, { "run_for": "20s" }"#;
    assert_eq!(
        outcome("4.4", &[delete, ELECT, WRITE, RESTART, CLEAN_ELECTION]),
        (true, vec!["new".to_owned()])
    );
}

#[test]
fn a_deleted_batch_may_be_committed_again_by_a_leader_that_never_had_it() {
    let unanswered = r#"{ "hold": { "api": "Produce", "to": "broker-0", "response": true } },
        { "produce": { "to": "t-0", "value": "new", "by": "producer-2" } }, { "run_for": "1s" },
        { "delete_records": { "of": "t-0", "before": 2 } }"#;
    let retry = r#"{ "run_until": { "acked": "new", "within": "100s" } }"#;
    assert_eq!(outcome("4.4", &[unanswered, CUT, ELECT, HEAL, retry, CLEAN_ELECTION]), (false, Vec::new()));
}

/// broker-0 has truncated m1 at offset 0. It acknowledges m2 with that offset, after retention has removed m2.
#[test]
fn a_duplicate_of_an_expired_batch_is_not_the_truncated_batch_at_its_offset() {
    let scenario = r#"{ "title": "t", "verdicts": { "4.4": { "loses": ["m1"], "by": "acks=1" } },
      "cluster": {
        "brokers": 2, "settings": { "log.retention.check.interval.ms": 1000, "log.initial.task.delay.ms": 0 },
        "topics": { "t": { "assignment": [[0, 1]], "retention.ms": 4000 } },
        "clients": { "producer-1": { "acks": 1 }, "producer-2": { "acks": "all" } } },
      "steps": [
        { "hold": { "api": "Fetch", "from": "broker-1", "to": "broker-0", "response": true, "as": "fetch" } },
        { "produce": { "by": "producer-1", "to": "t-0", "value": "m1" } }, { "run_until": { "acked": "m1" } },
        { "produce": { "by": "producer-2", "to": "t-0", "value": "m2" } }, { "run_for": "100ms" },
        { "hold": { "api": "Produce", "to": "broker-1", "response": true } },
        { "reassign": { "t-0": [1, 0] } }, { "elect_preferred": "t-0" }, { "run_for": "1s" }, { "release": "fetch" },
        { "run_for": "1s" }, { "reassign": { "t-0": [0, 1] } }, { "elect_preferred": "t-0" },
        { "run_until": { "acked": "m2" } },
        { "expect": { "replica": { "at": "broker-0", "of": "t-0", "log_start_offset": 1 } } } ] }"#;
    assert_eq!(super::false_alarms::violations(scenario), [""; 0]);
}
