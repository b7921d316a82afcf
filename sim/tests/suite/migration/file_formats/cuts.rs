//! Tests that a `cut` in a file before format 4 still holds the data until the `heal`.

use super::{scenario, trial_in};
use simulator::language::grammar::step::{Step, has_step};
use simulator::language::grammar::write::write;

/// Returns a file whose write meets a cut of 14 s, and must be acknowledged one second after the heal.
fn file(head: &str) -> String {
    format!(
        r#"{{ {head} "title": "t", "cluster": {{ "brokers": 1, "topics": {{ "t": {{}} }} }},
  "steps": [
    {{ "produce": {{ "to": "t-0", "value": "m1" }} }},
    {{ "when": {{ "acked": "m1", "do": [{{ "cut": {{ "from": "producer-1", "to": "broker-0" }} }}] }} }},
    {{ "run_for": "1s" }}, {{ "produce": {{ "to": "t-0", "value": "m2" }} }}, {{ "run_for": "14s" }},
    {{ "heal": {{ "from": "producer-1", "to": "broker-0" }} }}, {{ "run_for": "1s" }},
    {{ "expect": {{ "acked": "m2" }} }}
  ],
  "verdicts": {{ "3.9": "holds" }} }}"#
    )
}

#[test]
fn the_format_decides_when_data_arrives_after_a_heal() {
    let folder = tempfile::tempdir().expect("a folder");
    let run = |text: &str| {
        std::fs::write(folder.path().join("cut.json"), text).expect("the file is written");
        let (code, output, errors) = trial_in(folder.path(), &["run", "cut.json"]);
        (code, Vec::from_iter(output.split_whitespace().chain(errors.split_whitespace())).join(" "))
    };
    for number in 1..=3 {
        let text = file(&format!(r#""format": {number},"#));
        let (code, said) = run(&text);
        assert!(code == 0 && said.contains(r#""proxy": true"#), "format {number}: {said}");
        assert_eq!(run(&write(&scenario(&text))).0, 0, "the file keeps its meaning when it is written again");
    }
    assert_eq!(run(&file(r#""format": 4,"#)).0, 1);
    let (code, said) = run(&file(""));
    assert!(code == 1 && said.contains(r#""format": 3"#), "{said}");
}

#[test]
fn a_plan_that_an_older_release_has_found_keeps_its_proxy() {
    let found = r#""format": 3, "event_order": "drawn", "allow_no_effect": true,
        "about": ["trial replay era=3.9.1 profile=network seed=4 version=0.1.6"],"#;
    let steps = scenario(&file(found)).steps;
    assert!(has_step(&steps, |step| matches!(step, Step::Cut(cut) if cut.proxy)));
}
