//! Compares share groups with what real brokers did, and checks the errors of their steps.

use crate::kafka::group_cases::{compare, compare_changed};
use crate::kafka::log_support::vector;
use crate::kafka::request_checks::holds;
use serde_json::{Value, json};
use simulator::language::syntax::source::Source;
use simulator::runner::validation::validate;
use trial::internal::parse::parse;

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
        ("4.4", &json!({ "processing": "2s" }), vec![share(json!({}))], "cannot have `processing`"),
        ("4.4", &none, vec![json!({ "kill": "coordinator of h" })], "no consumer belongs to group `h`"),
        ("4.4", &none, vec![json!({ "kill": "transaction coordinator of g" })], "no producer has"),
        ("4.4", &explicit, vec![subscribe], "share.acknowledgement.mode has no effect"),
    ] {
        let said = said_about(release, settings, &steps);
        assert!(said.contains(message), "{message}: {said}");
    }
    assert!(!said_about("4.4", &explicit, &[share(json!({}))]).contains("no effect"));
}

/// Runs steps after `consumer-1` has subscribed to `jobs` with these further keys. Broker 2 coordinates the group.
fn with_worker(topics: &Value, mut subscription: Value, steps: &Value) {
    (subscription["by"], subscription["to"]) = ("consumer-1".into(), "jobs".into());
    let mut cluster = json!({
        "brokers": 3,
        "controllers": 1,
        "topics": topics,
        "clients": { "consumer-1": { "group.id": "w", "max.poll.interval.ms": 10000 } }
    });
    cluster["topics"]["__consumer_offsets"] = json!({ "assignment": [[2]] });
    let start = [
        json!({ "set_group": { "group": "w", "settings": { "share.auto.offset.reset": "earliest" } } }),
        json!({ "share_subscribe": subscription }),
        json!({ "run_for": "20s" }),
    ];
    holds(&["4.4"], &cluster, &start.iter().chain(steps.as_array().unwrap()).cloned().collect());
}

#[test]
fn an_open_acknowledgement_stops_the_fetches_from_all_brokers() {
    let topics = json!({ "jobs": { "assignment": [[0], [1], [2]] }, "__share_group_state": { "assignment": [[1, 2]] } });
    let is_delivered = json!({ "share": { "group": "w", "of": "jobs-2", "deliveries": 1 } });
    let steps = json!([
        { "hold": { "api": "ShareAcknowledge" } },
        { "produce": { "to": "jobs-0", "value": "m1" } }, { "produce": { "to": "jobs-1", "value": "m2" } },
        { "run_for": "5s" }, { "produce": { "to": "jobs-2", "value": "m3" } }, { "run_for": "10s" },
        { "expect": { "not": is_delivered } }, { "release": "all" }, { "run_until": is_delivered }
    ]);
    with_worker(&topics, json!({ "processing": "1s" }), &steps);
}

#[test]
fn a_late_poll_without_a_coordinator_keeps_the_assignment() {
    let topics =
        json!({ "jobs": { "assignment": [[0]] }, "__share_group_state": { "assignment": [[0, 1]] } });
    let steps = json!([
        { "kill": "coordinator of w" }, { "run_for": "20s" },
        { "produce": { "to": "jobs-0", "value": "m1" } }, { "run_for": "20s" },
        { "produce": { "to": "jobs-0", "value": "m2" } },
        { "run_until": { "share": { "group": "w", "of": "jobs-0", "records": { "accepted": 2 } }, "within": "10s" } }
    ]);
    with_worker(&topics, json!({ "slow": { "m1": "15s" } }), &steps);
}

#[test]
fn a_failed_load_does_not_reach_a_later_fetch() {
    let topics = json!({
        "jobs": { "assignment": [[0, 2]] },
        "__share_group_state": { "assignment": [[2, 1]], "min.insync.replicas": 2 }
    });
    let steps = json!([
        { "kill": "broker-1" }, { "run_for": "12s" },
        { "reassign": { "jobs-0": [2, 0] } }, { "elect_preferred": "jobs-0" }, { "run_for": "75s" },
        { "restart": "broker-1" }, { "produce": { "to": "jobs-0", "value": "m1" } },
        { "run_until": { "share": { "group": "w", "of": "jobs-0", "records": { "accepted": 1 } }, "within": "2m" } }
    ]);
    with_worker(&topics, json!({}), &steps);
}

#[test]
fn a_record_that_compaction_has_removed_is_no_damage() {
    let cluster = json!({
        "brokers": 3,
        "settings": { "log.cleaner.backoff.ms": 1000 },
        "topics": { "jobs": { "cleanup.policy": "compact", "segment.ms": 1000 } },
        "clients": { "consumer-1": { "group.id": "w" } }
    });
    let steps = json!([
        { "set_group": { "group": "w", "settings": { "share.auto.offset.reset": "earliest" } } },
        { "produce": { "to": "jobs-0", "key": "a", "value": "m1" } }, { "run_for": "100ms" },
        { "produce": { "to": "jobs-0", "key": "a", "values": ["m2", "m3"] } }, { "run_for": "2s" },
        { "produce": { "to": "jobs-0", "key": "b", "value": "m4" } }, { "run_for": "3s" },
        { "share_subscribe": { "by": "consumer-1", "to": "jobs" } }, { "run_for": "15s" }
    ]);
    let story = holds(&["4.4"], &cluster, &steps);
    assert!(story.contains("2 removed by compaction, 2 accepted") && !story.contains("MISSES"), "{story}");
}
