//! Tests of what a run reports about retention and compaction. Most of them vary a scenario in `scenarios/log/`.

use super::{in_full, noticed_by_clients, story};
use crate::input::parse::parse;
use kafka::era::Era;
use serde_json::{Value, json};
use simulator::language::syntax::source::Source;
use simulator::runner::validation::validate_with;
use simulator::runner::{RunResult, run};
use simulator::story::{Zoom, audit_lines};

fn scenario(name: &str) -> Value {
    let path = format!("{}/../scenarios/log/{name}.json", env!("CARGO_MANIFEST_DIR"));
    serde_json::from_str(&std::fs::read_to_string(path).expect("the file exists")).expect("the file is JSON")
}

fn steps(scenario: &mut Value) -> &mut Vec<Value> {
    scenario["steps"].as_array_mut().expect("a list of steps")
}

/// Returns the index of the first step of `scenario` whose JSON contains `text`.
fn step_with(scenario: &mut Value, text: &str) -> usize {
    steps(scenario).iter().position(|step| step.to_string().contains(text)).expect("a step has the text")
}

/// Runs a scenario whose expectations must all be met. Returns the result and the printed timeline.
fn run_in(release: &str, scenario: &Value) -> (RunResult, String) {
    let era = Era::parse(release).expect("a release");
    let parsed =
        parse(Source::of("x.json", &scenario.to_string())).unwrap_or_else(|problem| panic!("{problem}"));
    let ready = validate_with(parsed, Some(&era), &[], &[]).unwrap_or_else(|problem| panic!("{problem}"));
    let result = run(&ready, &era, 0, true).unwrap_or_else(|aborted| panic!("{aborted}"));
    let text = story(&ready, &result, Zoom::Story, false);
    assert!(result.unmet.is_none(), "{text}");
    (result, text)
}

/// Looks up the record `name` in the table of sent records that is printed after a run. Returns two cells of its row:
/// the brokers that have a copy of the record, and the record's final state.
fn audited(result: &RunResult, name: &str) -> (String, String) {
    let row = audit_lines::rows(&result.audit).into_iter().find(|row| row[0] == name);
    row.map(|[.., copies, fate]| (copies, fate)).expect("the audit lists the record")
}

#[test]
fn a_marker_that_is_removed_early_is_reported_after_an_age_step() {
    let mut file = scenario("record-key-replaces-abort-marker");
    file["cluster"]["topics"]["users"]["segment.ms"] = json!(3_600_000);
    let wait = step_with(&mut file, r#""run_for":"4s""#);
    steps(&mut file)[wait] = json!({ "age": "2h" });
    let question = step_with(&mut file, r#""ask""#);
    steps(&mut file)[question] =
        json!({ "expect": { "latest": { "of": "users-0", "key": "bob", "is": null } } });
    let outcome = step_with(&mut file, "in_era");
    steps(&mut file).truncate(outcome);
    for release in ["3.0.1", "3.2.0"] {
        let (result, _) = run_in(release, &file);
        assert_eq!(result.verdict.violates, ["compaction-keeps-latest"], "{release}");
        assert_eq!(noticed_by_clients(&result).as_deref(), Some("clients noticed: lost-write m2"));
    }
}

#[test]
fn a_lost_transaction_index_entry_is_reported_even_if_no_batch_changes() {
    let mut file = scenario("aborted-record-survives-partial-round");
    let first = step_with(&mut file, r#""m0""#);
    steps(&mut file).drain(first..first + 2);
    let stable = step_with(&mut file, "last_stable_offset");
    steps(&mut file)[stable]["run_until"]["last_stable_offset"]["is"] = json!(5);
    let segments = step_with(&mut file, "base_offsets");
    steps(&mut file)[segments]["expect"]["segments"]["base_offsets"] = json!([0, 5]);
    steps(&mut file).retain(|step| step.get("answer").is_none());
    let question = step_with(&mut file, r#""ask""#);
    for (release, latest, violated) in
        [("2.8.1", "m4", &["compaction-keeps-latest", "committed-read"][..]), ("2.8.2", "m1", &[])]
    {
        steps(&mut file)[question] =
            json!({ "expect": { "latest": { "of": "users-0", "key": "ann", "is": latest } } });
        assert_eq!(run_in(release, &file).0.verdict.violates, violated, "{release}");
    }
}

#[test]
fn an_unclean_election_does_not_lose_a_record_that_compaction_has_removed() {
    let mut file = scenario("compaction-loses-end-offset");
    let (first, last) = (step_with(&mut file, r#""hold""#), step_with(&mut file, r#""value":"m3""#));
    let acked_before_the_hold = [
        json!({ "produce": { "to": "users-0", "value": "m2", "by": "producer-1" } }),
        json!({ "run_until": { "acked": "m2" } }),
        steps(&mut file)[first].clone(),
        json!({ "run_for": "1s" }),
    ];
    steps(&mut file).splice(first..last, acked_before_the_hold);
    let (result, _) = run_in("3.9.1", &file);
    let (copies, fate) = audited(&result, "m2");
    assert_eq!(copies, "broker-1");
    assert!(fate.starts_with("removed by compaction at "), "{fate}");
    assert!(!in_full(&result).contains("loses"));
}

#[test]
fn a_record_that_retention_deletes_before_its_acknowledgement_is_audited_as_deleted() {
    let (result, _) = run_in("0.11.0.0", &scenario("acked-record-never-readable"));
    let (_, fate) = audited(&result, "m1");
    assert!(fate.starts_with("deleted by retention at "), "{fate}");
}

#[test]
fn a_consumer_reads_only_the_remaining_records_of_a_rewritten_batch() {
    let mut file = scenario("compaction");
    file["cluster"]["topics"]["profiles"]["internal.segment.bytes"] = json!(120);
    file["steps"] = json!([
        { "produce": { "to": "profiles-0", "key": "ann", "values": ["m1", "m2"] } },
        { "run_until": { "acked": "m2" } },
        { "produce": { "to": "profiles-0", "key": "bob", "value": null } },
        { "run_for": "20s" },
        { "consume": { "from": "profiles-0", "start": "earliest" } },
        { "run_for": "1s" },
        { "expect": [{ "read": "m2" }, { "not": { "read": "m1" } }] }
    ]);
    let (result, text) = run_in("3.9.1", &file);
    for line in [
        "appends m1..m2@0",
        "reads m2@0 from",
        "appends tombstone(bob)@0",
        "tombstone(bob) acked",
        "reads tombstone(bob)@0",
    ] {
        assert!(text.contains(line), "{line}\n{text}");
    }
    assert_eq!(audited(&result, "tombstone(bob)").1, "kept");
}

#[test]
fn the_story_shows_when_a_policy_change_aborts_compaction() {
    let file = scenario("policy-changed-during-compaction");
    let (_, text) = run_in("4.4.0", &file);
    let (before, after) = text.split_once("ABORTS compaction").expect("the story has a line for the abort");
    assert!(
        before.matches("compaction REMOVES").count() > 1 && !after.contains("compaction REMOVES"),
        "{text}"
    );
    assert!(!run_in("3.0.2", &file).1.contains("ABORTS compaction"));
}

#[test]
fn a_consumer_reads_only_the_remaining_records_of_a_partly_deleted_batch() {
    for (before, line) in [(1, "reads m2..m3@0 from"), (2, "reads m3@0 from")] {
        let mut file = scenario("compaction");
        file["expect_notes"] = json!([]);
        file["cluster"]["topics"]["profiles"]["cleanup.policy"] = json!("delete");
        file["steps"] = json!([
            { "produce": { "to": "profiles-0", "values": ["m1", "m2", "m3"] } },
            { "run_until": { "acked": "m3" } },
            { "delete_records": { "of": "profiles-0", "before": before } },
            { "run_for": "1s" },
            { "consume": { "from": "profiles-0", "start": "earliest" } },
            { "run_until": { "read": "m3" } }
        ]);
        let (_, text) = run_in("3.9.1", &file);
        assert!(text.contains("appends m1..m3@0") && text.contains(line), "{line}\n{text}");
    }
}

/// Runs a scenario, and returns the lines of its summary that list the properties that were not checked.
fn not_judged(release: &str, scenario: &Value) -> Vec<String> {
    let world = run_in(release, scenario).0.world;
    super::removed::not_judged_lines(&world.checks.not_judged(&world.nodes, world.now()))
}

#[test]
fn properties_are_not_judged_if_no_record_is_removed() {
    let mut file = scenario("compaction");
    file["expect_notes"] = json!([]);
    file["steps"] =
        json!([{ "produce": { "to": "profiles-0", "key": "ann", "value": "m1" } }, { "run_for": "1s" }]);
    let line = "not judged: compacted-replicas-agree and compaction-keeps-latest in profiles-0 (compaction removed no \
                records)";
    assert_eq!(not_judged("3.9.1", &file), [line]);
    assert!(run_in("3.9.1", &file).1.contains("not judged: compacted-replicas-agree"));
    file["cluster"]["topics"]["profiles"]["cleanup.policy"] = json!("delete");
    assert_eq!(not_judged("3.9.1", &file), [""; 0], "the topic has Kafka's default retention");
    file["cluster"]["topics"]["profiles"]["retention.ms"] = json!(5000);
    assert_eq!(
        not_judged("3.9.1", &file),
        ["not judged: retention-allows in profiles-0 (retention deleted no records)"]
    );
    steps(&mut file).push(json!({ "run_for": "40s" }));
    assert_eq!(not_judged("3.9.1", &file), [""; 0], "retention has deleted m1");
}

#[test]
fn compacted_replicas_are_not_judged_without_a_follower_or_after_a_loss() {
    let mut file = scenario("compaction");
    file["steps"] = json!([
        { "produce": { "to": "profiles-0", "key": "ann", "values": ["m1", "m2", "m3", "m4", "m5", "m6"], "every": "100ms" } },
        { "run_for": "20s" }
    ]);
    let line = |reason| format!("not judged: compacted-replicas-agree in profiles-0 ({reason})");
    assert_eq!(not_judged("3.9.1", &file), [line("no in-sync follower could be compared with the leader")]);
    file["cluster"]["brokers"] = json!(2);
    file["cluster"]["topics"]["profiles"]["assignment"] = json!([[0, 1]]);
    assert_eq!(not_judged("3.9.1", &file), [""; 0]);
    file["cluster"]["topics"]["profiles"]["unclean.leader.election.enable"] = json!(true);
    steps(&mut file).extend([
        json!({ "shutdown": "broker-1" }),
        json!({ "run_for": "20s" }),
        json!({ "produce": { "to": "profiles-0", "key": "bob", "value": "m7" } }),
        json!({ "run_until": { "acked": "m7" } }),
        json!({ "kill": "broker-0" }),
        json!({ "restart": "broker-1" }),
        json!({ "run_for": "40s" }),
    ]);
    assert_eq!(not_judged("3.9.1", &file), [line("committed records were lost")]);
}
