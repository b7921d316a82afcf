//! Tests that a line which Trial does not model is refused, and that a stored file with one plays but is not judged.

use crate::support::folder::Folder;
use serde_json::{Value, json};

fn folder(format: u64, release: &str, cluster: Value, steps: Value) -> Folder {
    let scenario = json!({
        "format": format, "title": "A case", "allow_no_effect": true, "cluster": cluster, "steps": steps,
        "verdicts": { release: "holds" },
    });
    Folder::with(&[("s.json", &serde_json::to_string_pretty(&scenario).unwrap())])
}

fn one_broker() -> Value {
    json!({
        "brokers": 1,
        "settings": { "offsets.topic.num.partitions": 1 },
        "topics": { "t": {} },
        "clients": { "producer-1": {}, "consumer-1": { "group.id": "g", "subscribe": "t" } },
    })
}

/// Returns a file in which `step` comes while the producer waits for a response.
fn during_a_send(format: u64, step: Value) -> Folder {
    let steps = json!([
        { "hold": { "api": "Produce" } }, { "produce": { "to": "t-0", "value": "m1" } }, { "run_for": "1s" },
        step, { "release": "all" }, { "run_for": "1s" },
    ]);
    folder(format, "4.4", one_broker(), steps)
}

fn jump(node: &str, by: &str) -> Value {
    json!({ "step_clock": { "node": node, "by": by } })
}

fn with_tiered_storage(format: u64) -> Folder {
    let cluster = json!({ "brokers": 1, "topics": { "t": { "remote.storage.enable": true } } });
    folder(
        format,
        "4.4",
        cluster,
        json!([{ "produce": { "to": "t-0", "value": "m1" } }, { "run_for": "1s" }]),
    )
}

/// Returns files of format 3 with a refused setting and with a refused step, each with words of its reason.
fn stored_files() -> [(Folder, &'static str); 2] {
    [
        (with_tiered_storage(3), "remote.storage.enable"),
        (during_a_send(3, jump("producer-1", "5m")), "Java client"),
    ]
}

#[test]
fn a_clock_fault_that_a_java_client_would_notice_is_refused() {
    let drift = |parts| json!({ "skew_clock": { "node": "producer-1", "parts_per_million": parts } });
    for step in [jump("producer-1", "5m"), jump("consumer-1", "5m"), drift(50_000)] {
        during_a_send(4, step).trial("run s.json").says(2, &["s.json:", "Java client", "timestamps_only"]);
    }
    let of_timestamps = |node| json!({ "step_clock": { "node": node, "by": "5m", "timestamps_only": true } });
    for step in [of_timestamps("producer-1"), jump("broker-0", "5m"), drift(500)] {
        during_a_send(4, step).trial("run s.json").says(0, &["no promise was broken"]);
    }
    during_a_send(4, of_timestamps("broker-0")).trial("run s.json").says(2, &["only for clients"]);
}

#[test]
fn the_clock_of_an_idle_producer_may_jump_only_forward() {
    let run = |steps| folder(4, "4.4", one_broker(), steps).trial("run s.json").code;
    assert_eq!(run(json!([jump("producer-1", "5m")])), 0);
    assert_eq!(run(json!([jump("producer-1", "-5m")])), 2);
    assert_eq!(run(json!([jump("producer-1", "5m"), { "sync_clock": "producer-1" }])), 2);
}

#[test]
fn a_consumer_must_unsubscribe_before_it_changes_to_a_pattern() {
    let to_pattern = json!({ "subscribe": { "by": "consumer-1", "pattern": "t.*" } });
    let run = |steps| folder(4, "4.4", one_broker(), steps).trial("run s.json");
    run(json!([to_pattern])).says(2, &["IllegalStateException", r#"{ "unsubscribe": "consumer-1" }"#]);
    run(json!([{ "unsubscribe": "consumer-1" }, to_pattern, to_pattern])).says(0, &[]);
}

#[test]
fn a_second_reassignment_needs_the_name_of_its_tool_only_where_the_tools_differ() {
    let cluster = json!({ "brokers": 3, "topics": { "t": { "assignment": [[0]] } } });
    let steps = json!([
        { "hold": { "api": "Fetch" } }, { "reassign": { "t-0": [1] } }, { "run_for": "1s" },
        { "reassign": { "t-0": [2] } },
    ]);
    let folder = folder(4, "2.5", cluster.clone(), steps.clone());
    folder.trial("run s.json").says(2, &["kafka-reassign-partitions.sh", "`reassignment-tool`"]);
    folder.trial("run s.json --rule reassignment-tool=admin-api").says(0, &[]);
    folder.trial("run s.json --era 2.6").says(0, &[]);
    // The migration of format 2 chooses the tool.
    self::folder(2, "2.5", cluster, steps).trial("run s.json").says(0, &["no promise was broken"]);
}

#[test]
fn a_segment_without_a_timestamp_is_not_aged() {
    let run = |timestamp: &str| {
        let steps = json!([
            { "records": { "timestamp": timestamp } }, { "produce": { "to": "t-0", "value": "m1" } },
            { "run_until": { "acked": "m1" } }, { "age": "1h" },
        ]);
        folder(4, "3.9", json!({ "brokers": 1, "topics": { "t": {} } }), steps).trial("run s.json")
    };
    run("none").says(2, &["t-0 has no timestamp", "`run_for`"]);
    run("now").says(0, &[]);
}

#[test]
fn a_name_that_is_too_long_to_delete_is_refused_before_1_0() {
    let run = |release, length| {
        let topic = "x".repeat(length);
        let cluster =
            json!({ "brokers": 1, "settings": { "delete.topic.enable": true }, "topics": { &topic: {} } });
        let steps = json!([{ "delete_topic": { "topic": topic } }, { "run_for": "1s" }]);
        folder(4, release, cluster, steps).trial("run s.json")
    };
    run("0.11.0", 214).says(2, &["such a long name"]);
    run("0.11.0", 213).says(0, &[]);
    run("1.0", 214).says(0, &[]);
}

#[test]
fn waits_beyond_the_limit_of_a_run_are_refused_before_it() {
    let steps = json!([{ "run_for": "480h" }, { "run_for": "480h" }]);
    folder(4, "4.4", one_broker(), steps).trial("run s.json").says(2, &["waits for 40d", "721h"]);
}

#[test]
fn a_new_file_with_a_refused_setting_is_not_played() {
    let ran = with_tiered_storage(4).trial("run s.json");
    ran.says(2, &["s.json:", "remote.storage.enable"]);
    assert_eq!(ran.out, "");
}

#[test]
fn a_stored_file_plays_without_a_verdict() {
    for (folder, reason) in stored_files() {
        for command in [
            "run s.json",
            "run s.json --zoom story",
            "run s.json --summary",
            "run s.json --seeds 0..2",
            "run s.json s.json",
            "replay s.json",
        ] {
            let ran = folder.trial(command);
            ran.says(2, &[reason]);
            assert!(ran.out.contains("not judged"), "{command}: {}", ran.out);
            assert!(!ran.out.contains("no promise was broken"), "{command}: {}", ran.out);
        }
        let ran = folder.trial("run s.json --format json");
        let result: Value = serde_json::from_str(&ran.says(2, &[]).out).unwrap();
        assert!(result["verdict"].is_null() && result["unmodelled"].as_str().unwrap().contains(reason));
        assert_eq!(result["clients"]["records_written"], 1);

        folder.trial("view s.json -o page.html").says(2, &[reason, "not judged"]);
        assert!(folder.read("page.html").unwrap().contains("not judged"));
    }
}

#[test]
fn a_command_that_only_judges_says_why_it_cannot() {
    for (folder, reason) in stored_files() {
        for command in [
            "why s.json",
            "eras s.json",
            "shrink s.json",
            "sweep s.json --set acks=1,all",
            "sweep s.json --set acks=1,all --seeds 0..2",
        ] {
            let ran = folder.trial(command);
            ran.says(2, &[reason, "`trial run`"]);
            assert!(!ran.out.contains("no promise was broken"), "{command}: {}", ran.out);
        }
    }
}

#[test]
fn a_stored_file_is_served_without_a_verdict() {
    let cluster = json!({ "brokers": 1, "topics": { "t": { "remote.storage.enable": true } } });
    let reason = ["remote.storage.enable", "not judged"];
    let stored = folder(3, "4.4", cluster.clone(), json!([]));
    let served = stored.trial("serve s.json --record s.session -- true");
    assert!(served.says(2, &reason).out.contains("bootstrap.servers="));
    stored.trial("replay s.session").says(2, &reason);
    stored.trial("test s.json --clock real -- true").says(2, &[reason[0], "was played"]);

    let new = folder(4, "4.4", cluster, json!([])).trial("serve s.json -- true");
    assert_eq!(new.says(2, &reason[..1]).out, "");
}
