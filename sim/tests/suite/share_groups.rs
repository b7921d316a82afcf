//! Compares share groups with what real brokers did, and checks the errors of their steps.

use crate::group_cases::{compare, compare_changed};
use crate::log_support::vector;
use serde_json::{Value, json};
use trial::scenario::parse::parse;
use trial::scenario::source::Source;
use trial::scenario::validate::validate;

const CASE: &str = "share-groups/4.4.0/requests-2.json";

#[test]
fn every_recorded_case_is_equal() {
    let files = crate::json_files::below(&vector("share-groups"));
    let (code, said) = compare(&files);
    assert!(code == Some(0) && said.contains(&format!("{0} recordings, {0} equal", files.len())), "{said}");
}

#[test]
fn another_answer_or_write_is_a_difference() {
    for (from, to) in
        [("[[0,0,2]]", "[[0,0,3]]"), ("\"available\",1", "\"archived\",1"), ("\"start\":7", "\"start\":8")]
    {
        let (code, said) = compare_changed(CASE, from, to);
        assert_eq!(code, Some(1), "{to}: {said}");
    }
}

#[test]
fn an_invalid_case_is_refused() {
    for (from, to, message) in [
        ("\"4.4.0\"", "\"3.9.1\"", "4."),
        ("\"do\":\"disconnect\"", "\"do\":\"dance\"", "dance"),
        ("\"count\":1}", "\"count\":0}", "from 1 to"),
    ] {
        let (code, said) = compare_changed(CASE, from, to);
        assert!(code == Some(2) && said.contains(message), "{said}");
    }
}

/// Returns the error of a scenario with one consumer, or else its notes.
fn said_about(release: &str, settings: &Value, steps: &[Value]) -> String {
    let mut consumer = settings.clone();
    consumer["group.id"] = "g".into();
    let steps =
        [steps, &[json!({ "produce": { "to": "t-0", "value": "m1" } }), json!({ "run_for": "1s" })]].concat();
    let cluster = json!({ "brokers": 3, "topics": { "t": { "partitions": 1 } }, "clients": { "consumer-1": consumer } });
    let file = json!({ "title": "t", "cluster": cluster, "steps": steps, "verdicts": { release: "holds" } });
    let ready =
        parse(Source::of("share.json", &file.to_string())).and_then(|parsed| validate(parsed, None, &[]));
    ready.map_or_else(|problem| problem.to_string(), |ready| ready.notes().join("\n"))
}

#[test]
fn what_a_share_consumer_cannot_do_is_reported() {
    let share = |mut keys: Value| {
        (keys["by"], keys["to"]) = ("consumer-1".into(), "t".into());
        json!({ "share_subscribe": keys })
    };
    let subscribe = json!({ "subscribe": { "by": "consumer-1", "to": "t" } });
    let (none, explicit) = (json!({}), json!({ "share.acknowledgement.mode": "explicit" }));
    for (release, settings, steps, message) in [
        ("4.0", &none, vec![share(json!({}))], "has no share groups"),
        ("4.1", &explicit, vec![share(json!({ "renews": true }))], "cannot renew a lock"),
        ("4.4", &none, vec![share(json!({ "rejects": "m1" }))], "acknowledges implicitly"),
        ("4.4", &none, vec![share(json!({ "dies_on": "m9" }))], "m9"),
        (
            "4.4",
            &json!({ "isolation.level": "read_committed" }),
            vec![share(json!({}))],
            "a share consumer refuses",
        ),
        ("4.4", &none, vec![share(json!({})), subscribe.clone()], "is a share consumer"),
        (
            "4.4",
            &none,
            vec![share(json!({})), json!({ "expect": { "not": { "read": "m1" } } })],
            "`read` does not see",
        ),
        ("4.4", &none, vec![share(json!({})), json!({ "expect": { "caught_up": "g" } })], "is a share group"),
        ("4.4", &explicit, vec![share(json!({ "rejects": "m1", "releases": "m1" }))], "both in"),
        ("4.4", &explicit, vec![subscribe], "share.acknowledgement.mode has no effect"),
    ] {
        let said = said_about(release, settings, &steps);
        assert!(said.contains(message), "{message}: {said}");
    }
    assert!(!said_about("4.4", &explicit, &[share(json!({}))]).contains("no effect"));
}
