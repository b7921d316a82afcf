//! Tests the cluster's fields `machines` and `application`, and how `--set` changes them.

use serde_json::{Value, json};
use simulator::language::check::validate::ValidScenario;
use simulator::language::syntax::source::Source;
use simulator::runner::run;
use simulator::runner::validation::validate_with;
use trial::internal::parse::parse;

/// Validates a scenario with two brokers and two group members. `fields` are further fields of its cluster, and
/// `first` are its first steps.
fn validated(fields: &Value, first: &[Value], set: &[(&str, &str)]) -> Result<ValidScenario, String> {
    let traffic = [
        json!({ "workload": { "to": "orders", "every": "20ms", "for": "5s" } }),
        json!({ "run_for": "10s" }),
    ];
    let mut file = json!({
        "title": "t",
        "cluster": {
            "brokers": 2,
            "topics": { "orders": { "assignment": [[0, 1], [1, 0]] } },
            "consumers": { "group.id": "g", "subscribe": "orders", "auto.offset.reset": "earliest" },
            "clients": { "producer-1": { "acks": "all" }, "consumer-1": {}, "consumer-2": {} },
        },
        "steps": ([first, &traffic].concat()),
        "verdicts": { "3.9": "holds" },
    });
    for (key, value) in fields.as_object().expect("the fields are an object") {
        file["cluster"][key] = value.clone();
    }
    let set: Vec<_> = set.iter().map(|(name, value)| (name.to_string(), value.to_string())).collect();
    let parsed = parse(Source::of("t.json", &file.to_string()));
    let valid = parsed.and_then(|parsed| validate_with(parsed, None, &[], &set));
    valid.map_err(|problem| format!("{} {}", problem.what, problem.help.join(" ")))
}

fn hash(fields: &Value, first: &[Value], set: &[(&str, &str)]) -> u64 {
    let valid = validated(fields, first, set).expect("the scenario is valid");
    let result = run(&valid, &valid.eras[0], 0, false).expect("the run is not aborted");
    assert_eq!(result.unmet, None);
    result.hash
}

/// Returns the field `key` of the cluster and the arguments of the steps `key`, after the settings were applied.
fn described(key: &str, fields: &Value, first: &[Value], set: &[(&str, &str)]) -> (Value, Vec<Value>) {
    let valid = validated(fields, first, set).expect("the scenario is valid");
    let file = serde_json::to_value(valid.scenario()).expect("a scenario is JSON");
    let steps = file["steps"].as_array().expect("a list").iter().filter_map(|step| step.get(key).cloned());
    (file["cluster"][key].clone(), steps.collect())
}

#[test]
fn a_field_a_first_step_and_a_setting_give_the_same_run() {
    let (none, both) = (json!({}), ["consumer-1", "consumer-2"]);
    let cases = [
        ("machines", json!({ "disk": "20kB/s" }), ("disk", "20kB/s")),
        ("application", json!({ "by": both, "processing_up_to": "30ms" }), ("processing_up_to", "30ms")),
    ];
    for (key, value, setting) in cases {
        let entry = json!({ key: value });
        let of_field = hash(&entry, &[], &[]);
        assert_ne!(of_field, hash(&none, &[], &[]), "{key} changes the run");
        assert_eq!(of_field, hash(&none, std::slice::from_ref(&entry), &[]), "the step {key}");
        assert_eq!(of_field, hash(&none, &[], &[setting]), "--set {setting:?}");
    }
}

#[test]
fn a_setting_overrides_the_description_but_not_a_later_change() {
    let machines = |value: Value| json!({ "machines": value });
    let (none, wait) = (json!({}), json!({ "run_for": "1s" }));
    let steps = [machines(json!({ "cores": 4 })), wait.clone(), machines(json!({ "cores": 2 }))];
    assert_eq!(
        described("machines", &none, &steps, &[("cores", "1")]),
        (Value::Null, vec![json!({ "cores": 1 }), json!({ "cores": 2 })])
    );
    let notes = |set| validated(&none, &steps, &[set]).expect("the scenario is valid").notes().join("\n");
    assert!(notes(("cores", "1")).contains("`--set cores` applies only until step 3"));
    assert!(!notes(("disk", "1MB/s")).contains("applies only until"));
    let late = [wait, machines(json!({ "cores": 4 }))];
    assert_eq!(
        described("machines", &none, &late, &[("cores", "1")]),
        (json!({ "cores": 1 }), vec![json!({ "cores": 4 })])
    );
    // The step would undo the value of one broker, so its own value takes effect first.
    assert_eq!(
        described("machines", &none, &steps[..1], &[("broker-1.cores", "1")]),
        (json!([{ "cores": 4 }, { "of": "broker-1", "cores": 1 }]), vec![json!({})])
    );
    let one = machines(json!({ "of": "broker-0", "cores": 4 }));
    let cost = json!({ "produce_handler": { "request": "2ms" } });
    assert_eq!(
        described("machines", &one, &[], &[("costs.produce_handler.request", "2ms")]).0,
        json!([{ "of": "broker-0", "cores": 4, "costs": cost }, { "of": "broker-1", "costs": cost }])
    );
}

#[test]
fn several_settings_of_an_application_are_checked_together() {
    let set = [("attempts", "2"), ("throws_every", "50"), ("after_exception", "retry")];
    let entry = json!({ "by": ["consumer-1", "consumer-2"], "throws_every": 50, "after_exception": "retry", "attempts": 2 });
    assert_eq!(described("application", &json!({}), &[], &set).0, entry);
    let skipping = described(
        "application",
        &json!({ "application": entry }),
        &[],
        &[("after_exception", "skip-record")],
    );
    assert_eq!(skipping.0.get("attempts"), None);
}

#[test]
fn a_wrong_field_or_setting_is_named() {
    let none = json!({});
    let cases = [
        (json!({ "machines": { "cores": 0 } }), None, "`cores` cannot be 0"),
        (json!({ "machines": [{}, { "of": "broker-7" }] }), None, "there is no broker `broker-7`"),
        (json!({ "application": { "by": "producer-1", "throws_every": 2 } }), None, "producer-1"),
        (none.clone(), Some(("cores", "0")), "expected a value from 1 to 1024"),
        (none.clone(), Some(("cores", "many")), "expected a whole number from 1 to 1024"),
        (none.clone(), Some(("cores", "null")), "`--set cores=null` is not valid"),
        (none.clone(), Some(("throws_on", "5")), "`5`"),
        (none.clone(), Some(("attempts", "2")), "`attempts` requires"),
        (
            json!({ "application": { "by": "consumer-1", "throws_times": 2 } }),
            None,
            "`throws_times` requires",
        ),
        (json!({ "machines": { "of": "controller" } }), None, "`controller` is not the name of a broker"),
        (none.clone(), Some(("costs.produce", "1ms")), "unknown field `produce`"),
        (none.clone(), Some(("costs.segment.x", "1ms")), "`--set costs.segment.x=1ms` is not valid"),
        (none.clone(), Some(("orders.cores", "1")), "describes the machine of a broker"),
        (none.clone(), Some(("producer-1.throws_every", "2")), "in a consumer group"),
        (none.clone(), Some(("costs", "1")), "name one cost"),
        (none.clone(), Some(("core", "1")), "did you mean `cores`?"),
        (none, Some(("broker-7.cores", "1")), "`broker-7` is not a broker"),
    ];
    for (fields, set, expected) in cases {
        let error = validated(&fields, &[], set.as_slice()).expect_err(expected);
        assert!(error.contains(expected), "{error}\nexpected: {expected}");
    }
}
