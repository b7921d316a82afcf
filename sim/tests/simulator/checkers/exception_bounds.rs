//! Runs in which a harm must be reported although a situation nearby is excused, and runs with that situation itself.

use kafka::era::Era;
use serde_json::{Value, json};
use simulator::causes::attribution::causes;
use simulator::causes::case::Case;
use simulator::causes::failure::names_of;
use simulator::language::syntax::source::Source;
use simulator::runner::RunResult;
use trial::internal::parse::parse;

const LATE_COMMIT: &str = r#"{ "title": "The commit of a removed member arrives after that of its successor",
  "cluster": { "brokers": 1, "controllers": 1,
    "topics": { "t": { "assignment": [[0]] }, "__consumer_offsets": { "assignment": [[0]] } },
    "consumers": { "group.id": "g", "group.protocol": "consumer", "auto.offset.reset": "earliest",
      "enable.auto.commit": false, "commits": "after-work", "request.timeout.ms": 100000 },
    "clients": { "consumer-1": {}, "consumer-2": {}, "producer-1": {} } },
  "steps": [
    { "set_quota": { "client_id": "producer-1", "settings": { "producer_byte_rate": 100000000 } } },
    { "subscribe": { "by": "consumer-1", "to": "t" } }, { "run_for": "2s" },
    { "hold": { "api": "OffsetCommit", "from": "consumer-1", "count": 1 } },
    { "produce": { "to": "t-0", "value": "m1" } }, { "run_for": "1s" }, { "pause": "consumer-1" },
    { "subscribe": { "by": "consumer-2", "to": "t" } }, { "produce": { "to": "t-0", "value": "m2" } },
    { "run_until": { "committed": { "group": "g", "of": "t-0", "is": 2 } } },
    { "release": "all" }, { "run_for": "1s" }],
  "verdicts": { "4.4": "holds" } }"#;

const POWER_FAILURE: &str = r#"{ "title": "The only replica loses a record that a consumer has read",
  "cluster": { "brokers": 1, "topics": { "t": { "assignment": [[0]] } },
    "clients": { "producer-1": { "enable.idempotence": false }, "consumer-1": {} } },
  "steps": [
    { "consume": { "by": "consumer-1", "from": "t-0", "start": "earliest" } },
    { "produce": { "to": "t-0", "value": "m1" } }, { "run_until": { "read": "m1" } }, { "pause": "consumer-1" },
    { "power_off": "broker-0" }, { "run_for": "30s" }, { "restart": "broker-0" }, { "run_for": "5s" },
    { "produce": { "to": "t-0", "values": ["m2", "m3"] } }, { "run_until": { "acked": "m3" } },
    { "resume": "consumer-1" }, { "run_until": { "read": "m3" } }],
  "verdicts": { "4.4": "holds" } }"#;

const LOST_OFFSET: &str = r#"{ "title": "A coordinator loses the offset of a transaction",
  "cluster": { "brokers": 2, "controllers": 1,
    "topics": { "in": { "assignment": [[0]] }, "out": { "assignment": [[0]] },
      "__consumer_offsets": { "assignment": [[1]] }, "__transaction_state": { "assignment": [[0]] } },
    "consumers": { "group.id": "g", "auto.offset.reset": "earliest", "enable.auto.commit": false },
    "clients": { "producer-1": { "transactional.id": "a" }, "producer-2": { "transactional.id": "b" },
      "producer-3": {}, "consumer-1": {}, "consumer-2": {} } },
  "steps": [
    { "produce": { "to": "in-0", "value": "m1", "by": "producer-3" } },
    { "transform": { "by": { "consumer-1": "producer-1" }, "from": "in", "to": "out-0" } },
    { "run_until": { "committed": { "group": "g", "of": "in-0", "is": 1 } } }, { "run_for": "1s" },
    { "kill": ["consumer-1", "producer-1"] }, { "power_off": "broker-1" }, { "restart": "broker-1" },
    { "run_for": "15s" }],
  "verdicts": { "4.4": "holds" } }"#;

const OVERTAKEN: &str = r#"{ "title": "A group resets its deleted position to the end of the log",
  "cluster": { "brokers": 1, "topics": { "t": { "assignment": [[0]] }, "__consumer_offsets": { "assignment": [[0]] } },
    "consumers": { "group.id": "g", "auto.offset.reset": "latest", "enable.auto.commit": false,
      "commits": "before-work", "processing": "1s" },
    "clients": { "producer-1": {}, "consumer-1": { "subscribe": "t" }, "consumer-2": {} } },
  "steps": [
    { "run_for": "5s" }, { "produce": { "to": "t-0", "value": "m1" } }, { "run_for": "2s" }, { "close": "consumer-1" },
    { "produce": { "to": "t-0", "values": ["m2", "m3"] } }, { "run_for": "1s" },
    { "delete_records": { "of": "t-0", "before": 2 } }, { "run_for": "1s" },
    { "subscribe": { "by": "consumer-2", "to": "t" } }, { "run_for": "5s" },
    { "produce": { "to": "t-0", "value": "m4" } },
    { "run_until": { "committed": { "group": "g", "of": "t-0", "is": 4 } } }],
  "verdicts": { "4.4": "holds" } }"#;

/// Returns a scenario with further steps at its end.
fn extended(scenario: &str, steps: Value) -> Value {
    let mut written: Value = serde_json::from_str(scenario).unwrap();
    written["steps"].as_array_mut().unwrap().extend_from_slice(steps.as_array().unwrap());
    written
}

fn case(written: &str, release: &str) -> Case {
    let scenario = parse(Source::of("case.json", written)).unwrap().scenario;
    Case::of(&scenario, &Era::parse(release).unwrap(), 0)
}

fn run(case: &Case) -> RunResult {
    let result = case.first(false).unwrap().result;
    assert!(result.unmet.is_none(), "the run does not reach its end");
    result
}

fn violates(case: &Case, property: &str) -> bool {
    run(case).violations.iter().any(|violation| violation.property == property)
}

#[test]
fn a_broker_with_quotas_or_users_is_checked_for_the_requests_that_it_handles_at_once() {
    let with_user =
        LATE_COMMIT.replace(r#""consumer-1": {}"#, r#""consumer-1": { "sasl.username": "shop" }"#);
    for written in [LATE_COMMIT, &with_user] {
        let correct = case(written, "4.4");
        assert!(run(&correct).violations.is_empty());
        let planted = correct.with(&[("planted-in-groups".to_owned(), "any-epoch-commits".to_owned())]);
        assert!(violates(&planted, "committed-offset-owner") && violates(&planted, "member-fencing"));
    }
}

#[test]
fn a_skip_at_an_offset_that_is_reused_within_its_epoch_is_due_to_the_page_cache() {
    let found = causes(&case(POWER_FAILURE, "3.9"), &["no-silent-gap"], &names_of);
    assert_eq!(found.to_string(), "no-silent-gap: KIP-966 (page-cache)");
    // The KRaft controller starts a new leader epoch, so the consumer detects the truncation.
    assert!(!violates(&case(POWER_FAILURE, "4.4"), "no-silent-gap"));
}

#[test]
fn a_loss_of_a_coordinator_excuses_a_later_duplicate_but_no_earlier_one() {
    let transform =
        json!({ "transform": { "by": { "consumer-2": "producer-2" }, "from": "in", "to": "out-0" } });
    let output = json!({ "replica": { "at": "broker-0", "of": "out-0", "high_watermark": 4 } });
    let later = extended(LOST_OFFSET, json!([transform, { "run_until": output }]));
    assert!(run(&case(&later.to_string(), "4.4")).violations.is_empty());

    let story = include_str!("../../../../scenarios/transactions/offset-without-leader-epoch.json");
    let failure = json!([{ "power_off": "broker-1" }, { "restart": "broker-1" }, { "run_for": "15s" }]);
    let mut earlier = extended(story, failure);
    earlier["cluster"]["topics"]["__consumer_offsets"]["assignment"] = json!([[1]]);
    assert!(violates(&case(&earlier.to_string(), "4.4"), "exactly-one-result"));
}

#[test]
fn only_its_own_group_and_partition_excuse_the_lost_offset_of_a_transaction() {
    assert!(run(&case(LOST_OFFSET, "4.4")).violations.is_empty());
    let story = include_str!("../../../../scenarios/transactions/late-offsets-of-fenced-producer.json");
    for (group, topic, is_reported) in
        [("other", "orders", true), ("billing", "bills", true), ("billing", "orders", false)]
    {
        let steps = json!([{ "close": "consumer-1" },
            { "produce": { "to": "orders-0", "value": "m3", "by": "producer-3" } },
            { "subscribe": { "by": "consumer-2", "to": topic } }, { "run_for": "15s" }]);
        let mut written = extended(story, steps);
        written["cluster"]["topics"]["bills"] = json!({ "assignment": [[0]] });
        written["cluster"]["clients"]["consumer-2"] = json!({ "group.id": group });
        assert_eq!(
            violates(&case(&written.to_string(), "3.6"), "whole-transaction"),
            is_reported,
            "{group}, {topic}"
        );
    }
}

#[test]
fn a_reset_to_the_latest_offset_is_damage_and_excuses_no_later_record() {
    let processed = run(&case(&extended(OVERTAKEN, json!([{ "run_for": "2s" }])).to_string(), "4.4"));
    assert!(processed.violations.is_empty());
    assert_eq!(processed.audit.deleted_unread.iter().map(|unread| unread.skipped).sum::<u64>(), 1);
    let killed = extended(OVERTAKEN, json!([{ "kill": "consumer-2" }, { "run_for": "1s" }]));
    assert!(violates(&case(&killed.to_string(), "4.4"), "at-least-once"));
}

#[test]
fn a_group_must_process_what_follows_its_first_reset_even_without_a_poll() {
    let scenario = r#"{ "format": 3, "title": "A member is killed before it has read or committed anything",
      "cluster": { "brokers": 1, "topics": { "t": { "assignment": [[0]] } },
        "clients": { "producer-1": {}, "consumer-1": { "group.id": "g" } } },
      "steps": [
        { "produce": { "to": "t-0", "value": "before" } }, { "run_until": { "acked": "before" } },
        { "subscribe": { "by": "consumer-1", "to": "t" } },
        { "run_until": { "group": { "of": "g", "state": "stable" } } }, { "run_for": "500ms" },
        { "kill": "consumer-1" }, WRITE { "run_for": "2s" },
        { "restart": "consumer-1" }, { "subscribe": { "by": "consumer-1", "to": "t" } }, { "run_for": "60s" }],
      "verdicts": { "4.4": "holds" } }"#;
    assert!(!violates(&case(&scenario.replace("WRITE", ""), "4.4"), "at-least-once"));
    let skipping =
        case(&scenario.replace("WRITE", r#"{ "produce": { "to": "t-0", "value": "m1" } },"#), "4.4");
    let attribution = causes(&skipping, &["at-least-once"], &names_of).to_string();
    assert!(violates(&skipping, "at-least-once") && attribution.contains("first-commit"), "{attribution}");
}
