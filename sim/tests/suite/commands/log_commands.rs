//! Tests of two commands. `trial disk` lists the files on the brokers' disks. `trial follow` traces one record through
//! a run.

use serde_json::Value;
use std::process::{Command, Output};

const TRUNCATED: &str = "truncation/high-watermark";
const COMPACTED: &str = "tests/suite/commands/log_commands.json";

fn trial(arguments: &[&str]) -> Output {
    let mut command = Command::new(env!("CARGO_BIN_EXE_trial"));
    command.args(arguments).current_dir(env!("CARGO_MANIFEST_DIR")).output().expect("the command runs")
}

fn text(arguments: &[&str]) -> String {
    let output = trial(arguments);
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
    String::from_utf8(output.stdout).expect("the output is UTF-8")
}

fn json(arguments: &[&str]) -> Value {
    serde_json::from_str(&text(&[arguments, &["--format", "json"]].concat()))
        .expect("the output is one object")
}

fn events_of<'a>(trace: &'a Value, kind: &str) -> Vec<&'a Value> {
    trace["events"].as_array().expect("a list").iter().filter(|event| event["kind"] == kind).collect()
}

#[test]
fn both_commands_inspect_the_run_of_trial_run() {
    let last = |arguments: &[&str]| {
        text(&[arguments, &["--era", "0.11.0", "--seed", "3"]].concat()).lines().last().map(str::to_owned)
    };
    let run = last(&["run", TRUNCATED, "--zoom", "story"]);
    assert_eq!(last(&["disk", TRUNCATED, "--at", "5s"]), run);
    assert_eq!(last(&["follow", TRUNCATED, "m1"]), run);
}

#[test]
fn a_broker_that_is_down_has_unflushed_bytes_in_its_page_cache() {
    let disk = json(&["disk", TRUNCATED, "--at", "6s", "--broker", "0", "--partition", "orders-0"]);
    assert_eq!(disk["status"], "down");
    let files = disk["directories"][0]["files"].as_array().expect("a list");
    let log = files.iter().find(|file| file["name"] == "00000000000000000000.log").expect("a segment");
    assert_eq!((&log["segment"]["records"], &log["flushed"]), (&2.into(), &0.into()));
    assert_eq!(log["page_cache"], log["size"]);
}

#[test]
fn a_truncated_record_is_traced_to_its_loss() {
    let trace = json(&["follow", TRUNCATED, "m2"]);
    for (kind, count) in
        [("send", 1), ("request", 1), ("append", 1), ("replicate", 2), ("ack", 1), ("truncate", 3)]
    {
        assert_eq!(events_of(&trace, kind).len(), count, "{kind}: {trace}");
    }
    assert_eq!(events_of(&trace, "truncate")[0]["node"], "broker-1");
    assert_eq!(trace["end"], Value::Array(Vec::new()));
    assert_eq!(json(&["follow", TRUNCATED, "orders-0@1"])["events"], trace["events"]);
}

#[test]
fn compaction_gives_its_reason_and_a_kept_record_is_not_reported_as_removed() {
    let replaced = json(&["follow", COMPACTED, "a1"]);
    let removals = events_of(&replaced, "compact");
    assert_eq!(removals.len(), 2, "{replaced}");
    assert!(removals[0]["text"].to_string().contains("replaced by offset 2"), "{replaced}");
    assert_eq!(events_of(&replaced, "file_removed").len(), 2, "{replaced}");
    let aborted = text(&["follow", COMPACTED, "aborted"]);
    assert!(aborted.contains("ABORT marker") && aborted.contains("its transaction was aborted"), "{aborted}");
    let kept = json(&["follow", COMPACTED, "b1"]);
    assert!(events_of(&kept, "compact").is_empty() && kept["end"][1]["in_log"] == true, "{kept}");
}

#[test]
fn a_lookup_in_a_gap_finds_the_next_record() {
    let lookup = |option: &str, value: &str| {
        json(&["disk", COMPACTED, "--broker", "0", "--partition", "users-0", option, value])["lookup"].take()
    };
    assert_eq!(lookup("--offset", "0")["found"]["offset"], 1);
    assert_eq!(lookup("--timestamp", "0")["found"]["offset"], 1);
    let second = lookup("--offset", "2")["found"].take();
    assert_eq!(lookup("--timestamp", &second["timestamp"].to_string())["found"], second);
    assert!(lookup("--offset", "1000").to_string().contains("OFFSET_OUT_OF_RANGE"));
}

#[test]
fn a_tombstone_is_followed_by_its_key() {
    const FILE: &str = "log/slow-reader-misses-tombstone";
    let trace = json(&["follow", FILE, "tombstone(ann)"]);
    assert_eq!((events_of(&trace, "ack").len(), events_of(&trace, "compact").len()), (1, 1), "{trace}");
    assert_eq!(json(&["follow", FILE, "profiles-0@1"])["events"], trace["events"]);
    let removed_at = events_of(&trace, "compact")[0]["at_ms"].as_u64().expect("a time");
    let before = text(&["disk", FILE, "--partition", "profiles-0", "--at", &(removed_at - 1000).to_string()]);
    let before = before.split_whitespace().collect::<Vec<_>>().join(" ");
    assert!(before.contains("delete horizon") && before.contains("compacted below offset"), "{before}");
}

#[test]
fn a_compacted_log_shows_why_the_cleaner_leaves_it_alone() {
    let disk = json(&["disk", "log/compaction-needs-new-records", "--at", "6s", "--broker", "0"]);
    assert_eq!(disk["wall_clock"], 1_602_592_006_000_u64, "6 s, and 30 days of `age`");
    let mut directories = disk["directories"].as_array().expect("a list").iter();
    let own =
        |directory: &&Value| directory["partition"].as_str().is_some_and(|name| !name.starts_with("__"));
    let compaction = &directories.find(own).expect("the topic has a log")["compaction"];
    assert_eq!((&compaction["is_due"], &compaction["first_uncleanable_offset"]), (&false.into(), &0.into()));
}

#[test]
fn a_log_directory_that_has_filled_up_is_listed_as_offline() {
    let directories =
        |broker| json(&["disk", "log/one-disk-fills", "--broker", broker])["log_directories"].clone();
    let (working, failed) = (directories("0"), directories("1"));
    assert_eq!((&failed[0]["path"], &failed[0]["capacity"]), (&"/data/a".into(), &200_000.into()));
    assert!(failed[0]["used"].as_u64().is_some_and(|used| (180_000..=200_000).contains(&used)), "{failed}");
    assert_eq!([&failed[0], &failed[1], &working[0]].map(|one| one["offline"] == true), [true, false, false]);
    assert!(
        text(&["disk", "log/one-disk-fills"])
            .contains("of 200000 bytes used; the broker has taken the directory OFFLINE")
    );
}

#[test]
fn bad_input_is_one_clear_error() {
    let cases: [(&[&str], &str); 7] = [
        (&["disk", TRUNCATED, "--at", "1h"], "after the end of the run"),
        (&["disk", TRUNCATED, "--broker", "7"], "has no broker 7"),
        (&["disk", TRUNCATED, "--partition", "order-0"], "did you mean `orders-0`"),
        (&["disk", TRUNCATED, "--offset", "0"], "--partition"),
        (&["disk", "truncation"], "expected one scenario file"),
        (&["follow", TRUNCATED, "m22"], "did you mean `m2`"),
        (&["follow", TRUNCATED, "orders-0@9"], "expected an offset from 0 to 1"),
    ];
    for (arguments, wanted) in cases {
        let output = trial(arguments);
        let error = String::from_utf8_lossy(&output.stderr);
        assert!(output.status.code() == Some(2) && error.contains(wanted), "{arguments:?}: {error}");
    }
}
