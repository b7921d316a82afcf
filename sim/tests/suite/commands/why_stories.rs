//! Runs `trial why` on the built-in stories that fail in their first release. Each failure must get a cause, and the
//! causes are kept in a snapshot, to be compared with the stories' own texts.
//!
//! `cargo test` analyses a sample. To write the snapshot, run this test with `TRIAL_FULL=1` and `TRIAL_BLESS=1`.

use crate::support::folder::Folder;
use crate::{pages, size};
use serde_json::Value;
use simulator::causes::failure::Failure;
use simulator::language::builtin;
use std::collections::BTreeMap;
use trial::internal::Variants;

const SNAPSHOT: &str = "sim/tests/snapshots/causes.txt";

/// `cargo test` analyses one of so many stories.
const SAMPLE_STEP: usize = 26;

fn list(value: &Value) -> &[Value] {
    value.as_array().map_or(&[], Vec::as_slice)
}

fn text(value: &Value) -> &str {
    value.as_str().unwrap_or_else(|| panic!("{value} is no text"))
}

fn names(value: &Value) -> Vec<&str> {
    list(value).iter().map(text).collect()
}

fn result_in_words(remaining: &Value) -> String {
    assert!(remaining.is_array(), "the rerun has not ended");
    match &names(remaining)[..] {
        [] => "passes".to_owned(),
        failures => format!("leaves {}", failures.join(", ")),
    }
}

/// Checks with `trial run --set` that a remedy which consists only of settings leaves the violations that `why` lists.
fn check_remedy(story: &str, era: &str, remedy: &Value) {
    let options =
        Vec::from_iter(names(&remedy["set"]).iter().map(|setting| format!("--set {setting}"))).join(" ");
    if text(&remedy["change"]) != format!("with `{options}`") {
        return;
    }
    let ran = Folder::with(&[]).trial(&format!("run {story} --era {era} {options} --format json"));
    let first_run = ran.out.lines().next().unwrap_or_else(|| panic!("{story} {options}: {}", ran.errors));
    let verdict = &serde_json::from_str::<Value>(first_run).unwrap()["verdict"];
    let remaining = names(&remedy["remaining"]);
    for property in names(&verdict["violates"]) {
        assert!(remaining.contains(&property), "{story} {options} also violates {property}");
    }
    assert_eq!(remaining.is_empty(), verdict["holds"] == true, "{story} {options}: {verdict}");
}

/// Returns the lines of the snapshot for one failure, and checks that it has an identified cause.
fn finding_lines(story: &str, era: &str, finding: &Value) -> Vec<String> {
    let failures = [vec![text(&finding["failure"])], names(&finding["consequences"])].concat();
    let mut lines = vec![format!("  {}", failures.join(", "))];
    if let event @ Value::Object(_) = &finding["deciding_event"] {
        lines.push(format!("    decided: {} {}", text(&event["who"]), text(&event["text"])));
    }
    let reason = &finding["reason"];
    let rule =
        |it: &Value| format!("{} ({}, {})", text(&it["rule"]), text(&it["source"]), text(&it["since"]));
    let mut fixes = Vec::from_iter(list(&reason["rules"]).iter().map(rule));
    fixes.extend(names(&reason["known"]).iter().map(|flaw| format!("known flaw {flaw}")));
    if !fixes.is_empty() {
        lines.push(format!(
            "    {}: {}",
            fixes.join(" and "),
            result_in_words(&finding["remaining_with_fix"])
        ));
    }
    if finding["released_fix"].is_object() {
        lines.push(format!("    also prevented by {}", rule(&finding["released_fix"])));
    }
    let in_scenario = list(&reason["scenario"]);
    for cause in in_scenario {
        lines.push(format!("    {}", text(&cause["explanation"])));
        if let default @ Value::Object(_) = &cause["changed_default"] {
            lines.push(format!(
                "      the default is {} since {}",
                text(&default["to"]),
                text(&default["since"])
            ));
        }
        for remedy in list(&cause["remedies"]) {
            check_remedy(story, era, remedy);
            lines.push(format!(
                "      {}: {}",
                text(&remedy["change"]),
                result_in_words(&remedy["remaining"])
            ));
        }
    }
    if fixes.is_empty() && in_scenario.is_empty() {
        lines.push("    NO CAUSE".to_owned());
    }
    let has_changed_default = in_scenario.iter().any(|cause| cause["changed_default"].is_object());
    if reason["release"].is_string() && list(&reason["rules"]).is_empty() && !has_changed_default {
        lines.push(format!("    UNIDENTIFIED change in {}", text(&reason["release"])));
    }
    lines
}

/// Returns the name of a story's most severe failure, and checks that damage is shown with a record, a wait or events.
fn worst_failure(story: &str) -> Option<String> {
    let ran = Folder::with(&[]).trial(&format!("why {story} --budget 1ms --format json"));
    if ran.code == 2 && ran.errors.contains("this run does not fail") {
        return None;
    }
    assert_eq!(ran.code, 0, "{story}: {}", ran.errors);
    let why: Value = serde_json::from_str(&ran.out).unwrap();
    let name = why["failure"].as_str()?;
    let is_shown = why["life"].is_object() || why["wait"].is_object() || !list(&why["slice"]).is_empty();
    assert!(is_shown || Failure::named(name).is_ok(), "{story}: nothing shows {name}");
    Some(name.to_owned())
}

/// Returns the paragraph of the snapshot for a story, or `None` if the story has no violation and no loss.
fn causes(story: &str) -> Option<String> {
    Failure::named(&worst_failure(story)?).ok()?;
    let ran = Folder::with(&[]).trial(&format!("why {story} --futures 0 --budget 1h --format json"));
    assert_eq!(ran.code, 0, "{story}: {}", ran.errors);
    let why: Value = serde_json::from_str(&ran.out).unwrap();
    let findings = list(&why["findings"]);
    let explained: usize = findings.iter().map(|finding| 1 + list(&finding["consequences"]).len()).sum();
    assert_eq!(explained, 1 + list(&why["other_failures"]).len(), "{story}: each failure is explained once");
    let mut lines = vec![format!("{story} in {}", text(&why["era"]))];
    lines.extend(findings.iter().flat_map(|finding| finding_lines(story, text(&why["era"]), finding)));
    Some(lines.join("\n"))
}

#[test]
fn each_failing_story_has_the_cause_in_the_snapshot() {
    let snapshot = pages::read(SNAPSHOT);
    let paragraphs = snapshot.trim_end().split_terminator("\n\n");
    let stored: BTreeMap<&str, &str> = paragraphs.map(|it| (it.split(' ').next().unwrap(), it)).collect();
    let stories: Vec<&str> = if size::is_full() {
        builtin::scenarios().map(|(name, _)| name).collect()
    } else {
        size::sample(stored.keys().copied(), SAMPLE_STEP).collect()
    };
    let found = Variants::new(&stories, None).map(|story| causes(story));
    if size::is_full() && pages::are_written() {
        let text = String::from_iter(found.iter().flatten().map(|paragraph| format!("{paragraph}\n\n")));
        std::fs::write(pages::root().join(SNAPSHOT), format!("{}\n", text.trim_end())).unwrap();
        return;
    }
    assert!(!stories.is_empty());
    for (story, paragraph) in stories.iter().zip(&found) {
        assert_eq!(paragraph.as_deref(), stored.get(story).copied(), "{SNAPSHOT} is out of date");
    }
}

#[test]
fn the_snapshot_has_a_cause_for_every_story_whose_first_verdict_is_a_failure() {
    let snapshot = pages::read(SNAPSHOT);
    assert!(!snapshot.contains("NO CAUSE") && !snapshot.contains("UNIDENTIFIED"));
    for (story, file) in builtin::scenarios() {
        let scenario: Value = serde_json::from_str(file).unwrap();
        let (_, verdict) = scenario["verdicts"].as_object().unwrap().iter().next().unwrap();
        if !list(&verdict["violates"]).is_empty() || !list(&verdict["loses"]).is_empty() {
            let heading = format!("{story} in ");
            assert!(snapshot.lines().any(|line| line.starts_with(&heading)), "{SNAPSHOT} lacks {story}");
        }
    }
}
