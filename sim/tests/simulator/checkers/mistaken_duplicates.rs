//! Tests of the records that a leader acknowledges as duplicates of another batch.

use kafka::era::Era;
use simulator::causes::case::Case;
use simulator::history::accounts::audit::RecordFate;
use simulator::language::syntax::source::Source;
use simulator::runner::RunResult;
use trial::internal::parse::parse;

/// The first batch is written and fails. The producer of 2.4 then retries the second with the same sequence number.
const PLAN: &str = r#"{ "title": "A producer reuses a sequence number",
  "cluster": { "brokers": 1, "topics": { "t": { "assignment": [[0]], "compression.type": "COMPRESSION" } },
    "clients": { "producer-1": { "enable.idempotence": true, "acks": "all", "linger.ms": 0,
      "request.timeout.ms": 2000, "delivery.timeout.ms": 2200 } } },
  "steps": [
    { "hold": { "api": "Produce", "from": "producer-1", "response": true, "count": 1 } },
    { "produce": { "to": "t-0", "value": "m1" } }, { "run_for": "1500ms" },
    HOLD
    SECOND, { "run_for": "100ms" },
    { "pause": "producer-1" }, { "run_for": "1s" }, { "resume": "producer-1" }, { "run_for": "1s" }],
  "verdicts": { "2.4": "holds" } }"#;

const HOLD: &str = r#"{ "hold": { "api": "Produce", "from": "producer-1", "count": 1 } },"#;

const NAMED: &str = r#"{ "produce": { "to": "t-0", "value": "m2" } }"#;
const UNNAMED: &str = r#"{ "workload": { "to": "t-0", "every": "1ms", "count": 1 } }"#;

/// The first batch fails before it arrives. The second is written with its sequence number, and the first arrives late.
const LATE_REQUEST: &str = r#"{ "title": "The late request of a failed batch is taken for a duplicate",
  "cluster": { "brokers": 1, "topics": { "t": { "assignment": [[0]] } },
    "clients": { "producer-1": { "enable.idempotence": true, "acks": "all", "linger.ms": 0,
      "request.timeout.ms": 2000, "delivery.timeout.ms": 2200 } } },
  "steps": [
    { "hold": { "api": "Produce", "from": "producer-1", "count": 1, "as": "request" } },
    { "produce": { "to": "t-0", "value": "m1" } }, { "run_for": "1500ms" },
    { "pause": "producer-1" }, { "run_for": "1s" }, { "resume": "producer-1" }, { "run_for": "500ms" },
    { "hold": { "api": "Produce", "from": "producer-1", "response": true, "count": 1, "as": "response" } },
    { "produce": { "to": "t-0", "value": "m2" } }, { "run_for": "200ms" },
    { "release": "request" }, { "run_for": "200ms" }, { "release": "response" }, { "run_until": { "acked": "m2" } }],
  "verdicts": { "2.4": "holds" } }"#;

fn run(plan: &str) -> RunResult {
    let scenario = parse(Source::of("plan.json", plan)).unwrap().scenario;
    Case::of(&scenario, &Era::parse("2.4").unwrap(), 0).first(false).unwrap().result
}

/// Runs the plan with a named and an unnamed second record, on a topic that rewrites batches and on one that does not.
fn runs(hold: &str) -> Vec<RunResult> {
    let mut results = Vec::new();
    for second in [NAMED, UNNAMED] {
        for compression in ["producer", "gzip"] {
            results.push(run(&PLAN
                .replace("HOLD", hold)
                .replace("SECOND", second)
                .replace("COMPRESSION", compression)));
        }
    }
    results
}

#[test]
fn a_record_that_is_only_acknowledged_as_a_duplicate_is_lost() {
    for result in runs(HOLD) {
        assert_eq!(result.verdict.violates, ["acked-durable"]);
        let copies = Vec::from_iter(result.audit.records.all().map(|record| record.copies.len()));
        assert_eq!(copies, [1, 0]);
    }
}

#[test]
fn such_a_record_is_kept_if_its_first_attempt_was_written() {
    for result in runs("") {
        assert!(result.violations.is_empty(), "{:?}", result.violations);
        let second = result.audit.records.all().nth(1).unwrap();
        assert_eq!(second.offsets(), Some(0..1));
        assert_eq!((second.fate, second.batch.map(|batch| batch.base_offset.0)), (RecordFate::Kept, Some(1)));
    }
}

#[test]
fn the_batch_that_has_the_sequence_number_in_the_log_is_not_lost() {
    let result = run(LATE_REQUEST);
    assert!(result.unmet.is_none() && result.violations.is_empty(), "{:?}", result.violations);
    assert_eq!(result.audit.records.all().nth(1).unwrap().fate, RecordFate::Kept);
}
