//! Tests `trial eras FROM..TO`, which reports what a Kafka upgrade would fix. The report's claims about a scenario must
//! hold when the scenario is run in both releases.

use serde_json::Value;
use std::process::{Command, Output};

fn trial(arguments: &[&str]) -> Output {
    let mut trial = Command::new(env!("CARGO_BIN_EXE_trial"));
    trial.args(arguments).env("NO_COLOR", "1").env_remove("COLUMNS").output().expect("the command starts")
}

fn said(arguments: &[&str]) -> String {
    let output = trial(arguments);
    assert!(output.status.success(), "trial {arguments:?}: {}", String::from_utf8_lossy(&output.stderr));
    String::from_utf8(output.stdout).expect("text")
}

fn objects(text: &str) -> Vec<Value> {
    text.lines().map(|line| serde_json::from_str(line).expect("one JSON object per line")).collect()
}

/// Runs a scenario in a Kafka release, and returns the number of violated properties and the number of lost records.
fn came(story: &str, release: &str) -> (usize, usize) {
    let run = &objects(&String::from_utf8_lossy(
        &trial(&["run", story, "--era", release, "--format", "json"]).stdout,
    ))[0];
    let count = |key: &str| run["verdict"][key].as_array().map_or(0, Vec::len);
    (count("violates"), count("loses"))
}

#[test]
fn stories_have_worse_results_in_the_release_with_the_bug() {
    let changes = objects(&said(&["eras", "2.8.0..3.0.0", "--format", "json"]));
    let shown: Vec<&Value> = changes.iter().filter(|change| change["story"].is_object()).collect();
    assert!(shown.len() > 2, "{shown:?}");
    let mut broken = 0;
    for change in &shown {
        let story = change["story"]["name"].as_str().expect("a name");
        let (before, after) = (came(story, "2.8.0"), came(story, "3.0.0"));
        let (with, without) = if change["flaw"] == "goes" { (before, after) } else { (after, before) };
        assert!(with >= without, "{change}: {with:?} {without:?}");
        broken += usize::from(with > without);
    }
    assert!(broken > 1, "{shown:?}");
    for change in changes.iter().filter(|change| change["simulated"] == false) {
        assert!(change["why_not"].as_str().is_some_and(|why| why.ends_with('.')), "{change}");
    }
}

#[test]
fn a_story_of_one_fix_is_not_named_for_another_of_the_same_rule() {
    let changes = objects(&said(&["eras", "3.1.2..3.3.2", "--format", "json"]));
    let story = |number: &str| {
        &changes.iter().find(|change| change["number"] == number).expect("the change is listed")["story"]
    };
    assert_eq!(story("KAFKA-14379")["name"], "consumer/read-replica-unreachable");
    assert!(story("KAFKA-13767").is_null());
}

#[test]
fn a_story_runs_to_its_end_in_every_release_of_a_range() {
    for (release, answer) in
        [("2.6.3", "! Yes."), ("2.7.0", "! No."), ("3.2.3", "! No."), ("3.3.1", "! Yes.")]
    {
        let story = said(&["run", "producer/stuck-on-frozen-leader", "--era", release]);
        assert!(story.contains(answer) && !story.contains("not reached"), "{story}");
    }
}

#[test]
fn an_upgrade_report_names_the_rule_that_changes_a_verdict() {
    let text = said(&["eras", "2.8.0..3.9.2", "truncation/diverging-fetch"]);
    assert!(
        text.contains("the difference is caused by diverging-fetch") && text.contains("KAFKA-13141"),
        "{text}"
    );
    let same = said(&["eras", "3.9.1..3.9.2", "truncation/diverging-fetch"]);
    assert!(same.contains("The result is the same in both releases."), "{same}");
}

#[test]
fn an_upgrade_report_names_the_effect_on_clients_even_without_a_violation() {
    let text = said(&["eras", "2.6.3..3.9.2", "producer/connection-timeout-missed"]);
    assert!(
        text.contains("The result for clients is better in 3.9.2") && text.contains("KAFKA-9893"),
        "{text}"
    );
}

#[test]
fn a_range_accepts_release_lines_and_rejects_bad_releases() {
    let lines = said(&["eras", "3.9..3.9.2"]);
    assert!(lines.contains("has no known differences in behaviour"), "{lines}");
    for (arguments, expected) in [
        (vec!["eras", "2.8.9..3.9"], "Trial knows no Kafka release 2.8.9"),
        (vec!["eras", "2.8..nine"], "nine"),
        (vec!["eras", "truncation", "--format", "json"], "apply only to an upgrade report"),
    ] {
        let output = trial(&arguments);
        let errors = String::from_utf8_lossy(&output.stderr).into_owned();
        assert_eq!(output.status.code(), Some(2), "{arguments:?}: {errors}");
        assert!(errors.contains(expected), "{arguments:?}: {errors}");
    }
}
