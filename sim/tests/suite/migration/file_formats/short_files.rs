//! Tests what a scenario file may leave out or write briefly: declarations of topics, the brackets of a list, and the
//! names of nodes. Also tests units, expected refusals, and the settings in the schema.

use serde_json::{Value, json};
use simulator::language::grammar::write::write;
use simulator::language::syntax::source::Source;
use simulator::runner::{first_era, run};
use trial::internal::parse::{parse, read_text};
use trial::internal::schema::schema;

/// Returns a file with three brokers and the further keys of `cluster`.
fn file(release: &str, mut cluster: Value, steps: Value) -> String {
    cluster["brokers"] = 3.into();
    json!({ "format": 3, "title": "t", "cluster": cluster, "steps": steps, "verdicts": { release: "holds" } })
        .to_string()
}

fn with_topic() -> Value {
    json!({ "topics": { "orders": { "assignment": [[0, 1, 2]] } } })
}

/// Runs a file, and returns its notes. The error says why the file is invalid, or which step has failed.
fn outcome(text: &str) -> Result<String, String> {
    let ready =
        read_text(Source::of("x.json", text), None, &[], &[]).map_err(|problem| problem.to_string())?;
    let result = run(&ready, first_era(&ready), 0, false).map_err(|problem| problem.to_string())?;
    match result.unmet {
        Some(unmet) => Err(unmet.what),
        None => Ok(ready.notes().join("\n")),
    }
}

#[track_caller]
fn assert_fails(text: &str, expected: &str) {
    let error = outcome(text).expect_err(text);
    assert!(error.contains(expected), "{error}");
}

/// Returns the text that Trial writes for a file.
fn rewritten(text: &str) -> String {
    write(&parse(Source::of("x.json", text)).unwrap_or_else(|problem| panic!("{problem}\n{text}")).scenario)
}

#[test]
fn clients_create_the_topics_of_a_file_that_declares_none() {
    let cluster = json!({
        "settings": { "num.partitions": 2, "default.replication.factor": 3 },
        "clients": { "consumer-1": { "group.id": "g", "subscribe": "orders", "auto.offset.reset": "earliest" } },
    });
    let steps = json!([
        { "produce": { "to": "orders", "value": "m1" } },
        { "run_until": { "read": "m1" } },
        { "expect": { "isr": { "of": "orders-1", "is": "brokers" } } },
    ]);
    for release in ["2.8", "4.4"] {
        let notes = outcome(&file(release, cluster.clone(), steps.clone())).unwrap();
        assert!(notes.contains("`orders` is not in `cluster.topics`"), "{notes}");
    }
}

#[test]
fn a_misspelt_or_unused_topic_is_an_error() {
    let send =
        |to: &str| json!([{ "produce": { "to": to, "value": "m1" } }, { "run_until": { "acked": "m1" } }]);
    assert!(outcome(&file("4.4", with_topic(), send("audit"))).is_ok());
    assert_fails(&file("4.4", with_topic(), send("ordres")), "did you mean `orders`?");
    assert_fails(&file("4.4", with_topic(), send("audit-1")), "there is no partition `audit-1`");
    assert_fails(
        &file("4.4", json!({ "clients_create_topics": false }), send("audit")),
        "there is no topic `audit`",
    );
    let only_awaited = json!({ "run_until": { "leader": { "of": "audit-0" } } });
    assert_fails(&file("4.4", with_topic(), only_awaited), "there is no topic `audit`");
}

#[test]
fn a_send_to_an_undeclared_topic_fails_without_automatic_creation() {
    let cluster = json!({ "settings": { "auto.create.topics.enable": false } });
    let steps = json!([
        { "produce": { "to": "audit", "value": "m1" } },
        { "run_until": { "failed": "m1", "within": "70s" } },
    ]);
    assert!(outcome(&file("4.4", cluster, steps)).unwrap().contains("no client can create it"));
}

#[test]
fn an_internal_topic_needs_no_declaration() {
    let has_leader = |partition: &str| json!({ "expect": { "leader": { "of": partition } } });
    for partition in ["__consumer_offsets-49", "__transaction_state-0", "__share_group_state-7"] {
        assert_eq!(outcome(&file("4.4", json!({}), has_leader(partition))), Ok(String::new()));
    }
    let small = json!({ "settings": { "offsets.topic.num.partitions": 2 } });
    assert_fails(&file("4.4", small, has_leader("__consumer_offsets-2")), "there is no partition");
    assert_fails(
        &file("4.4", json!({}), has_leader("__consumer_offset-0")),
        "did you mean `__consumer_offsets`?",
    );
    assert_fails(&file("3.9", json!({}), has_leader("__share_group_state-0")), "does not have");
}

#[test]
fn a_word_stands_for_all_nodes_of_its_kind() {
    let isolated = json!([
        { "cut": { "from": "broker-2", "to": "controllers" } },
        { "run_until": { "fenced": "broker-2" } },
    ]);
    assert!(outcome(&file("4.4", with_topic(), isolated.clone())).is_ok());
    assert_fails(&file("3.9", with_topic(), isolated), "the cluster uses ZooKeeper");
    let cluster =
        json!({ "controllers": "combined", "combined_brokers": "broker-0", "clients": { "producer-1": {} } });
    for (word, dead, alive) in [
        ("controllers", "broker-0", "broker-1"),
        ("brokers", "broker-2", "producer-1"),
        ("producers", "producer-1", "broker-0"),
    ] {
        let steps = json!([
            { "kill": word },
            { "run_for": "1s" },
            { "expect": [{ "not": { "alive": dead } }, { "alive": alive }] },
        ]);
        assert_eq!(outcome(&file("4.4", cluster.clone(), steps)).map(drop), Ok(()), "{word}");
    }
    assert_fails(
        &file("4.4", cluster, json!([{ "kill": "consumers" }, { "run_for": "1s" }])),
        "has no consumers",
    );
}

/// Removes the brackets of every list with one element, except in an assignment, where they tell partitions from
/// replicas.
fn remove_brackets(value: &mut Value) {
    match value {
        Value::Array(list) if list.len() == 1 => {
            *value = list.remove(0);
            remove_brackets(value);
        }
        Value::Array(list) => list.iter_mut().for_each(remove_brackets),
        Value::Object(object) => {
            // Only Trial writes `system`.
            let parts =
                object.iter_mut().filter(|(key, _)| !["assignment", "system"].contains(&key.as_str()));
            parts.for_each(|(_, part)| remove_brackets(part));
        }
        _ => {}
    }
}

#[test]
fn every_list_of_one_element_may_omit_its_brackets() {
    for path in crate::size::sample(crate::json_files::scenarios(), 5) {
        let text = std::fs::read_to_string(&path).expect("the file can be read");
        let mut short: Value = serde_json::from_str(&text).expect("scenarios are JSON");
        remove_brackets(&mut short);
        assert_eq!(rewritten(&short.to_string()), rewritten(&text), "{}", path.display());
    }
}

#[test]
fn every_size_and_bandwidth_takes_a_unit() {
    let text = |size: Value, rate: Value| {
        let steps = json!([
            { "produce": { "to": "t", "count": 1, "size": size } },
            { "workload": { "to": "t", "every": "1s", "count": 1, "size": size } },
            { "slow_link": { "from": "broker-0", "to": "broker-1", "bandwidth": rate } },
            { "move_replica": { "of": "t-0", "at": "broker-0", "to": "/b", "throttle": rate } },
            { "log_dir": { "at": "broker-0", "dir": "/b", "fault": { "capacity": size } } },
            { "expect": { "segments": { "of": "t-0", "at": "broker-0", "bytes_at_most": size } } },
        ]);
        file("4.4", json!({ "network": { "bandwidth": rate } }), steps)
    };
    assert_eq!(
        rewritten(&text(json!("2KiB"), json!("1MB/s"))),
        rewritten(&text(json!(2048), json!(1_000_000)))
    );
    assert_fails(&text(json!("2KiB"), json!("1MB")), "is not a bandwidth");
    assert_fails(&text(json!("10GB"), json!("1MB/s")), "too large");
}

#[test]
fn an_admin_step_can_expect_a_refusal() {
    let refused = |step: &Value, error: &str| {
        let mut step = step.clone();
        step["refused"] = error.into();
        let text = file("4.4", with_topic(), json!([step]));
        assert_eq!(rewritten(&rewritten(&text)), rewritten(&text));
        assert!(rewritten(&text).contains(error));
        text
    };
    for (wrong, error, right) in [
        (
            json!({ "reassign": { "orders-0": [0, 9] } }),
            "INVALID_REPLICA_ASSIGNMENT",
            json!({ "reassign": { "orders-0": [0, 1] } }),
        ),
        (
            json!({ "set": { "topic": "orders", "settings": { "retention.ms": "soon" } } }),
            "INVALID_CONFIG",
            json!({ "set": { "topic": "orders", "settings": { "retention.ms": 1000 } } }),
        ),
        (
            json!({ "delete_topic": { "topic": "audit" } }),
            "UNKNOWN_TOPIC_OR_PARTITION",
            json!({ "delete_topic": { "topic": "orders" } }),
        ),
    ] {
        assert_eq!(outcome(&refused(&wrong, error)), Ok(String::new()), "{wrong}");
        assert_fails(&refused(&wrong, "NOT_CONTROLLER"), "to be refused with NOT_CONTROLLER");
        assert_fails(&refused(&right, error), "to be refused with");
    }
    let fault = json!({ "kill": "broker-0", "refused": "NOT_CONTROLLER" });
    assert_fails(&file("4.4", with_topic(), fault), "`kill` sends none");
}

#[test]
fn a_misplaced_key_gets_its_right_place() {
    for (key, hint) in [("racks", "`broker.rack`"), ("release", "`verdicts`")] {
        assert_fails(&file("4.4", json!({ key: 3 }), json!({ "run_for": "1s" })), hint);
    }
    let cluster = json!({ "brokers": 3, "network": { "vacant": "refused" } });
    assert_fails(&file("4.4", cluster, json!({ "run_for": "1s" })), "`reset`");
}

#[test]
fn the_schema_lists_each_setting_where_it_belongs() {
    let schema: Value = serde_json::from_str(&schema()).expect("the schema is JSON");
    let description = |place: &str, setting: &str| {
        let reference =
            schema.pointer(&format!("/$defs/{place}/allOf/0/$ref")).and_then(Value::as_str).expect(place);
        schema.pointer(&reference[1..]).expect(reference)["properties"][setting]["description"].as_str()
    };
    for (place, own, foreign) in [
        ("Cluster/properties/settings", "replica.lag.time.max.ms", "retention.ms"),
        ("ControllerSettings", "broker.session.timeout.ms", "acks"),
        ("Topic", "retention.ms", "log.retention.ms"),
        ("Cluster/properties/clients/allOf/0/patternProperties/^producer-", "linger.ms", "group.id"),
        ("Cluster/properties/consumers", "max.poll.records", "linger.ms"),
    ] {
        assert!(description(place, own).is_some_and(|text| text.contains("Default in")), "{place}");
        assert_eq!(description(place, foreign), None, "{place}");
    }
}
