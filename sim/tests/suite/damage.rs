//! Tests that a story and its summary name what clients have suffered, with the right reason.

use crate::folder::Folder;

const GROUP: &str = r#""group.id": "g", "subscribe": "t", "session.timeout.ms": 6000"#;

/// Returns the story of a run, on one line. `topic` has further settings of `t`, each after a comma.
fn story(era: &str, topic: &str, consumer: &str, steps: &str) -> String {
    let file = format!(
        r#"{{ "format": 2, "title": "t", "cluster": {{ "brokers": 3, "controller_at": "broker-2",
            "topics": {{ "t": {{ "assignment": [[0, 1]] {topic} }}, "__consumer_offsets": {{ "assignment": [[2]] }} }},
            "clients": {{ "producer-1": {{ "acks": "all", "retries": 1000 }}, "consumer-1": {{ {consumer} }} }} }},
            "steps": [{steps}], "verdicts": {{ "{era}": "holds" }} }}"#
    );
    let ran = Folder::with(&[("c.json", &file)]).trial("run c.json");
    assert!(ran.code < 2, "{}", ran.errors);
    ran.out.split_whitespace().collect::<Vec<_>>().join(" ")
}

fn send(value: &str) -> String {
    format!(r#"{{ "produce": {{ "to": "t-0", "value": "{value}" }} }}, {{ "run_for": "1s" }}"#)
}

#[track_caller]
fn has(story: &str, parts: &[&str]) {
    for part in parts {
        assert!(story.contains(part), "`{part}` is missing in:\n{story}");
    }
}

#[test]
fn a_record_that_latest_skips_without_a_committed_offset_is_damage() {
    let restart = format!(
        r#"{{ "run_for": "4s" }}, {{ "kill": "consumer-1" }}, {}, {{ "restart": "consumer-1" }}, {{ "run_for": "20s" }}"#,
        send("a")
    );
    let late_assignment = format!(
        r#"{{ "hold": {{ "api": "JoinGroup" }} }}, {{ "subscribe": {{ "by": "consumer-1", "to": "t" }} }},
        {{ "run_for": "1s" }}, {}, {{ "release": "all" }}, {{ "run_for": "20s" }}"#,
        send("a")
    );
    let without_commits = format!(r#"{GROUP}, "auto.commit.interval.ms": 600000"#);
    for (consumer, steps) in [(&*without_commits, restart), (r#""group.id": "g""#, late_assignment)] {
        has(
            &story("3.9", "", consumer, &steps),
            &[
                "group g has no committed offset: auto.offset.reset starts at 1",
                "kept; SKIPPED by group g",
                "damage: group g SKIPPED 1 record of t: it had no committed offset, so auto.offset.reset=latest",
                "3.9.2 group g SKIPPED 1 record; no promise was broken",
            ],
        );
    }
}

#[test]
fn records_before_a_subscription_and_the_effects_of_a_seek_are_no_damage() {
    let subscribe = r#"{ "subscribe": { "by": "consumer-1", "to": "t" } }, { "run_for": "20s" }"#;
    let late = story("3.9", "", r#""group.id": "g""#, &format!("{}, {subscribe}", send("a")));
    assert!(!late.contains("damage:"), "{late}");
    let from =
        |start| format!(r#"{{ "consume": {{ "from": "t-0", "start": {start} }} }}, {{ "run_for": "2s" }}"#);
    let steps = [send("a"), from(r#""earliest""#), from(r#""earliest""#)].join(", ");
    let again = story("3.9", "", "", &steps);
    assert!(again.contains("1 processed twice") && !again.contains("damage:"), "{again}");
}

#[test]
fn a_poll_that_throws_is_the_reason_for_a_stall() {
    let link = r#"{ "from": "consumer-1", "to": ["broker-0", "broker-1"] }"#;
    let steps = format!(
        r#"{{ "run_for": "1s" }}, {{ "cut": {link} }}, {{ "run_for": "1s" }}, {}, {},
        {{ "delete_records": {{ "of": "t-0", "before": 1 }} }}, {{ "heal": {link} }}, {{ "run_for": "60s" }}"#,
        send("a"),
        send("b")
    );
    let consumer = r#""assign": "t-0", "from": "earliest", "auto.offset.reset": "none""#;
    has(
        &story("3.9", "", consumer, &steps),
        &[
            "waiting: `poll` has thrown OffsetOutOfRangeException",
            "damage: `poll` THREW OffsetOutOfRangeException",
        ],
    );
}

#[test]
fn a_new_record_at_the_offset_of_a_lost_one_is_not_processed_again() {
    let steps = format!(
        r#"{{ "run_for": "5s" }}, {{ "shutdown": "broker-1" }}, {{ "run_for": "2s" }}, {}, {}, {{ "kill": "broker-0" }},
        {{ "run_for": "20s" }}, {{ "restart": "broker-1" }}, {{ "run_for": "20s" }}, {}"#,
        send("a"),
        send("b"),
        send("c")
    );
    for era in ["0.10.2", "4.4"] {
        let story = story(era, r#", "unclean.leader.election.enable": true"#, GROUP, &steps);
        has(
            &story,
            &["damage: 2 records LOST", "; 3 read ", "3 records processed, 0 skipped, 0 processed twice"],
        );
        assert!(!story.contains("AGAIN") && !story.contains("lost-write"), "{story}");
    }
}

#[test]
fn a_broker_that_halts_is_named_with_its_rule_and_setting() {
    Folder::with(&[]).trial("run truncation/follower-halts").says(
        0,
        &[
            "HALTS: its log is longer than its leader's, and unclean.leader.election.enable is false",
            "rule follower-out-of-range: halts-unless-unclean",
            "damage: broker-2 HALTED at 19048 ms, and is still down: its log is longer",
        ],
    );
}

#[test]
fn the_set_up_marks_the_settings_that_a_run_ignores() {
    let file = r#"{ "format": 2, "title": "t", "cluster": { "brokers": 1,
        "settings": { "controller.quorum.voters": "1@a:9093", "num.io.threads": 2, "quota.window.num": 5,
            "zookeeper.session.timeout.ms": 7000, "log.retention.ms": 90000 },
        "topics": { "t": { "preallocate": true } },
        "clients": { "producer-1": { "metrics.num.samples": 3, "linger.ms": 1 } } },
        "steps": [{ "produce": { "to": "t-0", "value": "a" } }, { "run_for": "1s" }],
        "verdicts": { "3.9": "holds", "4.4": "holds" } }"#;
    let folder = Folder::with(&[("c.json", file)]);
    folder.trial("run c.json --era 4.4").says(
        0,
        &[
            "controller.quorum.voters=1@a:9093 (ignored), num.io.threads=2 (ignored), quota.window.num=5 (ignored)",
            "zookeeper.session.timeout.ms=7000 (ignored), log.retention.ms=90000;",
            "preallocate=true (ignored)",
        ],
    );
    folder.trial("run c.json --era 3.9").says(0, &["zookeeper.session.timeout.ms=7000, "]);
}
