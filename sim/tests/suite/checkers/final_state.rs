//! Tests the properties that say what must be done at the end of a run. A held request keeps it from being done.

use serde_json::{Value, json};
use simulator::language::syntax::source::Source;
use simulator::runner::run;
use simulator::runner::validation::validate;
use trial::internal::parse::parse;

/// Asserts that a property is violated if the steps run while `held` is held, and kept if it is released afterwards.
fn needs_release(property: &str, held: &Value, steps: &[Value]) {
    for is_released in [false, true] {
        let mut all = vec![json!({ "hold": held })];
        all.extend_from_slice(steps);
        all.push(json!({ "run_for": "2s" }));
        all.extend(is_released.then(|| json!({ "release": "all" })));
        all.push(json!({ "run_for": "6s" }));
        let file = json!({
            "title": "a case",
            "cluster": {
                "brokers": 3,
                "topics": { "orders": { "assignment": [[0, 1]] } },
                "clients": { "producer-1": {}, "consumer-1": { "group.id": "g" } }
            },
            "also_check": [property],
            "steps": all,
            "verdicts": { "4.4": "holds" }
        });
        let parsed = parse(Source::of("case.json", &file.to_string())).unwrap();
        let ready = validate(parsed, None, &[]).unwrap_or_else(|problem| panic!("{problem}"));
        let result =
            run(&ready, &ready.eras[0], 0, false).unwrap_or_else(|aborted| panic!("{}", aborted.problem));
        let expected = if is_released { vec![] } else { vec![property] };
        assert_eq!(result.verdict.violates, expected, "{file}");
    }
}

#[test]
fn a_reassignment_must_finish() {
    let held = json!({ "api": "Fetch", "from": "broker-2", "to": "broker-0" });
    needs_release("operations-finish", &held, &[json!({ "reassign": { "orders-0": [0, 2] } })]);
}

#[test]
fn a_consumer_must_become_a_member() {
    let subscribe = json!({ "subscribe": { "by": "consumer-1", "to": "orders" } });
    needs_release("members-join", &json!({ "api": "JoinGroup" }), &[subscribe]);
}

#[test]
fn a_patient_producer_must_write() {
    let produce = json!({ "produce": { "to": "orders-0", "value": "m1" } });
    needs_release("writes-succeed", &json!({ "api": "Produce" }), &[produce]);
}

/// Returns the violated properties of a run whose steps write to a compacted topic, which a consumer then reads.
fn violated_by_a_late_reader(steps: &[Value]) -> Vec<String> {
    let read = json!({ "consume": { "by": "consumer-1", "from": "orders-0", "start": "earliest" } });
    let mut all = vec![json!({ "init": "producer-1" })];
    all.extend_from_slice(steps);
    all.extend([json!({ "run_for": "3s" }), read, json!({ "run_until": { "read": "last" } })]);
    let file = json!({
        "title": "a case",
        "cluster": {
            "brokers": 3,
            "settings": { "log.cleaner.backoff.ms": 500, "log.cleaner.min.cleanable.ratio": "0.01" },
            "topics": { "orders": { "assignment": [[0, 1]], "cleanup.policy": "compact", "segment.ms": 100 } },
            "clients": {
                "producer-1": { "transactional.id": "a" },
                "consumer-1": { "isolation.level": "read_committed" }
            }
        },
        "also_check": ["complete-read"],
        "steps": all,
        "verdicts": { "3.9": "holds" }
    });
    let parsed = parse(Source::of("case.json", &file.to_string())).unwrap();
    let ready = validate(parsed, None, &[]).unwrap_or_else(|problem| panic!("{problem}"));
    let result =
        run(&ready, &ready.eras[0], 0, false).unwrap_or_else(|aborted| panic!("{}", aborted.problem));
    assert!(result.unmet.is_none(), "the consumer has not read the last record");
    result.verdict.violates
}

/// Returns the steps of a transaction with one record. The steps `ending` follow its acknowledgement.
fn transaction(key: &str, value: &str, ending: &[Value]) -> Vec<Value> {
    let produce = json!({ "produce": { "by": "producer-1", "to": "orders-0", "key": key, "value": value } });
    let steps = [json!({ "begin": "producer-1" }), produce, json!({ "run_until": { "acked": value } })];
    [&steps, ending, &[json!({ "run_for": "1s" })]].concat()
}

#[test]
fn a_consumer_must_receive_a_record_of_a_committed_transaction() {
    let commit = json!({ "commit": "producer-1" });
    let torn = transaction("a", "m1", &[json!({ "abort_transaction": "orders-0" }), commit.clone()]);
    let violated = violated_by_a_late_reader(&[torn, transaction("b", "last", &[commit])].concat());
    assert!(violated.contains(&"complete-read".to_owned()), "{violated:?}");
}

#[test]
fn a_consumer_need_not_receive_aborted_or_replaced_records() {
    let commit = [json!({ "commit": "producer-1" })];
    let steps = [
        transaction("a", "replaced", &commit),
        transaction("a", "kept", &commit),
        transaction("a", "aborted", &[json!({ "abort": "producer-1" })]),
        transaction("b", "last", &commit),
    ];
    assert_eq!(violated_by_a_late_reader(&steps.concat()), [""; 0]);
}
