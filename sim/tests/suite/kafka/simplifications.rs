//! Tests the notes about simplifications.
//!
//! `simplification_cases.json` has a scenario for each simplification, which must print that note and no other. Its
//! `control` replaces a few values, each named by a JSON pointer, and the scenario must then print none.

use crate::support::folder::Folder;
use crate::{pages, size};
use kafka::simplification::Simplification;
use serde_json::{Value, json};
use std::collections::BTreeSet;

const PAGE: &str = "docs/internals/simplifications.md";

fn cases() -> Value {
    serde_json::from_str(&pages::read("sim/tests/suite/kafka/simplification_cases.json")).unwrap()
}

/// Returns a folder in which `s.json` is the scenario of a case.
fn folder_of(case: &Value) -> Folder {
    let release = case["release"].as_str().unwrap();
    let scenario = json!({
        "format": 3,
        "title": "A simplification",
        "allow_no_effect": true,
        "cluster": case["cluster"],
        "steps": case["steps"],
        "verdicts": { release: "holds" },
    });
    Folder::with(&[("s.json", &scenario.to_string())])
}

/// Runs `s.json` to its end, and returns the names of the simplifications in its JSON results.
fn affecting(folder: &Folder) -> Vec<String> {
    let ran = folder.trial("run s.json --format json");
    assert!(!ran.out.is_empty(), "{}", ran.errors);
    let mut names = Vec::new();
    for line in ran.out.lines() {
        let result: Value = serde_json::from_str(line).unwrap();
        assert!(result["unmet"].is_null() && result["broken_off"].is_null(), "{line}");
        for entry in result["simplifications"].as_array().unwrap() {
            names.push(entry["name"].as_str().unwrap().to_owned());
        }
    }
    names
}

#[test]
fn each_simplification_is_noted_in_a_run_that_it_affects() {
    let cases = cases();
    assert_eq!(cases.as_object().unwrap().len(), Simplification::ALL.len());
    for simplification in Simplification::ALL {
        let name = simplification.name();
        assert_eq!(affecting(&folder_of(&cases[name])), [name]);
    }
}

#[test]
fn no_simplification_is_noted_in_a_similar_run_that_it_does_not_affect() {
    for (name, case) in cases().as_object().unwrap() {
        let mut control = case.clone();
        for (pointer, value) in case["control"].as_object().unwrap() {
            *control.pointer_mut(pointer).unwrap() = value.clone();
        }
        assert_eq!(affecting(&folder_of(&control)), [""; 0], "{name}");
    }
}

#[test]
fn each_form_of_a_run_prints_the_note_once_and_still_passes() {
    let folder = folder_of(&cases()["client-clock-jump"]);
    for options in ["", "--zoom story", "--summary", "--seeds 0..3", "s.json"] {
        let ran = folder.trial(&format!("run s.json {options}"));
        ran.says(
            0,
            &["note: s.json: simplified in 4.4", "on producer-1", Simplification::ClientClockJump.note()],
        );
        let files = if options == "s.json" { 2 } else { 1 };
        assert_eq!(ran.errors.matches("simplified in").count(), files, "{options}");
    }
}

#[test]
fn the_incidents_of_trial_new_have_no_such_note_except_for_a_healed_link() {
    let incidents = [
        "broker-killed",
        "controller-killed",
        "rolling-restart",
        "power-failure",
        "network-cut",
        "broker-frozen",
        "slow-consumer",
        "consumer-killed",
        "rack-failure",
    ];
    for incident in incidents {
        let folder = Folder::with(&[]);
        let racks = if incident == "rack-failure" { "--racks 3" } else { "" };
        let rate = if size::is_full() { "" } else { "--rate 10" };
        folder.trial(&format!("new s.json --incident {incident} {racks} {rate}")).says(0, &[]);
        let mut names = affecting(&folder);
        names.retain(|name| incident != "network-cut" || name != "delivery-after-heal");
        assert_eq!(names, [""; 0], "{incident}");
    }
}

#[test]
fn the_page_has_exactly_the_notes_of_the_list() {
    let page = pages::read(PAGE);
    let on_page: BTreeSet<String> =
        page.lines().filter(|line| line.starts_with("| `")).map(str::to_owned).collect();
    let row = |simplification: &Simplification| {
        format!("| `{}` | {} |", simplification.name(), simplification.note())
    };
    let listed: BTreeSet<String> = Simplification::ALL.iter().map(row).collect();
    let differing: Vec<&String> = on_page.symmetric_difference(&listed).collect();
    assert!(differing.is_empty(), "these rows are only in {PAGE}, or only in the list: {differing:#?}");
}
