//! Tests the properties that say what must be done at the end of a run. A held request keeps it from being done.

use serde_json::{Value, json};
use trial::scenario::parse::parse;
use trial::scenario::run::run;
use trial::scenario::source::Source;
use trial::scenario::validate::validate;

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
            "in_force": [property],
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
