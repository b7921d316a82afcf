//! Tests the format versions of scenario files, the migration of older files, and alternative spellings. Also tests
//! `trial replay` with a randomly generated scenario whose failure has since been fixed.

mod cuts;
mod short_files;

use serde_json::Value;
use simulator::language::grammar::file::Scenario;
use simulator::language::grammar::words::Span;
use simulator::language::grammar::write::write;
use simulator::language::syntax::source::Source;
use simulator::runner::{first_era, run};
use std::path::Path;
use std::process::Command;
use trial::internal::parse::{parse, read_text};

/// Runs `trial` in a folder. Returns the exit code, standard output and standard error.
pub fn trial_in(folder: &Path, arguments: &[&str]) -> (i32, String, String) {
    let mut command = Command::new(env!("CARGO_BIN_EXE_trial"));
    let output = command
        .args(arguments)
        .current_dir(folder)
        .env("NO_COLOR", "1")
        .output()
        .expect("the command starts");
    let text = |bytes: Vec<u8>| String::from_utf8(bytes).expect("output is UTF-8");
    (output.status.code().expect("the process has an exit code"), text(output.stdout), text(output.stderr))
}

fn scenario(text: &str) -> Scenario {
    let parsed = parse(Source::of("x.json", text)).unwrap_or_else(|problem| panic!("{problem}\n{text}"));
    Scenario::clone(&parsed.scenario)
}

fn error(text: &str) -> String {
    read_text(Source::of("x.json", text), None, &[], &[]).expect_err("the file is rejected").to_string()
}

/// Returns a scenario whose `drop` step discards a produce response, so that a non-idempotent producer retries.
///
/// The effect of `drop` depends on the version of the scenario file format. In version 2 the producer retries at once.
/// In version 1 it waits for `request.timeout.ms`, so its record `m1` is still unacknowledged after one second.
fn lost_answer(format: &str, release: &str, after_one_second: &str) -> String {
    format!(
        r#"{{ {format} "title": "t",
  "cluster": {{ "brokers": 1, "topics": {{ "t": {{}} }}, "clients": {{ "producer-1": {{ "request.timeout.ms": 3000 }} }} }},
  "steps": [
    {{ "drop": {{ "api": "Produce", "response": true, "count": 1 }} }},
    {{ "produce": {{ "to": "t-0", "value": "m1" }} }},
    {{ "run_for": "50ms" }}, {release} {{ "run_for": "950ms" }},
    {{ "expect": {after_one_second} }},
    {{ "run_until": {{ "acked": "m1" }} }}
  ],
  "also_check": ["exactly-once-append"],
  "verdicts": {{ "2.8": {{ "violates": ["exactly-once-append"] }} }} }}"#
    )
}

const ACKED: &str = r#"{ "acked": "m1" }"#;
const WAITING: &str = r#"{ "not": { "acked": "m1" } }"#;

#[test]
fn the_format_decides_what_drop_means() {
    for release in ["", r#"{ "release": "all" },"#] {
        for (format, expected, passes) in [
            (r#""format": 1,"#, WAITING, true),
            (r#""format": 1,"#, ACKED, false),
            (r#""format": 2,"#, WAITING, false),
            (r#""format": 2,"#, ACKED, true),
            ("", WAITING, false),
            ("", ACKED, true),
        ] {
            let text = lost_answer(format, release, expected);
            let ready = read_text(Source::of("x.json", &text), None, &[], &[]).expect("the file is valid");
            let result = run(&ready, first_era(&ready), 0, false).expect("the run starts");
            assert_eq!(result.unmet.is_none(), passes, "{text}");
            assert!(ready.warnings().is_empty(), "{text}");
            // Whichever file format version a scenario was read from, Trial writes it in version 4. Parsing the written
            // file must give an equal scenario.
            let written = write(ready.scenario());
            assert!(written.starts_with("{\n  \"format\": 4,\n"), "{written}");
            assert_eq!(&scenario(&written), ready.scenario());
            assert_eq!(
                &serde_json::from_str::<Scenario>(&written).expect("serde reads it"),
                ready.scenario()
            );
        }
    }
}

#[test]
fn every_command_reads_a_file_of_format_1() {
    let folder = tempfile::tempdir().expect("a folder");
    let file = folder.path().join("old.json");
    std::fs::write(&file, lost_answer(r#""format": 1,"#, "", WAITING)).expect("the file is written");
    for (call, expected) in [
        ("run old.json", 0),
        ("run old.json --format json", 0),
        ("run old.json --seeds 0..2", 0),
        ("eras old.json", 0),
        ("eras 2.8.1..2.8.2 old.json", 0),
        ("sweep old.json --set linger.ms=0,1", 0),
        ("view old.json --format trace", 0),
        ("replay old.json", 1),
        ("why old.json --futures 0", 0),
    ] {
        let (code, _, errors) = trial_in(folder.path(), &call.split(' ').collect::<Vec<_>>());
        assert_eq!(code, expected, "{call}: {errors}");
        assert!(!errors.contains("no format number"), "{call}: {errors}");
    }
    trial::scenario(&file).check();
}

#[test]
fn a_file_without_a_number_that_differs_is_told_which_format_keeps_its_meaning() {
    let folder = tempfile::tempdir().expect("a folder");
    let file = folder.path().join("old.json");
    // Returns the exit code and all output, without the line breaks of a wrapped message.
    let run_with = |options: &[&str]| {
        let (code, output, errors) = trial_in(folder.path(), &[&["run", "old.json"], options].concat());
        (code, Vec::from_iter(output.split_whitespace().chain(errors.split_whitespace())).join(" "))
    };
    let znode_deleted = r#"{ "hold": { "api": "Fetch", "from": "broker-1" } }, { "reassign": { "t-0": [1] } },
        { "run_for": "2s" }, { "delete_znode": "/admin/reassign_partitions" }, { "run_for": "1s" }"#;
    for (text, number) in [
        (lost_answer("", "", WAITING), 1),
        (file_in_format("", &send_to_deleted_topic(WAITING)), 2),
        (file_in_format("", znode_deleted), 2),
    ] {
        let key = format!(r#""format": {number}"#);
        std::fs::write(&file, &text).expect("the file is written");
        for options in [&[][..], &["--summary"], &["--seeds", "0..2"], &["--format", "json"]] {
            let (code, said) = run_with(options);
            assert_eq!(code, 1, "{options:?}: {said}");
            assert!(
                said.contains("no format number") && said.replace('\\', "").contains(&key),
                "{options:?}: {said}"
            );
        }
        let runs = trial::scenario(&file).run().expect("the file is valid");
        assert!(runs[0].differences.iter().any(|line| line.contains(&key)), "{:?}", runs[0].differences);
        std::fs::write(&file, text.replacen('{', &format!("{{ {key},"), 1)).expect("the file is written");
        assert_eq!(run_with(&[]).0, 0, "{text}");
    }
    std::fs::write(&file, lost_answer("", "", WAITING)).expect("the file is written");
    for command in ["replay", "eras", "why"] {
        let (_, _, errors) = trial_in(folder.path(), &[command, "old.json"]);
        assert!(errors.contains(r#""format": 1"#), "{command}: {errors}");
    }
    // No older format helps a file that matches, has its number, or has no step with a new meaning.
    let unchanged_steps =
        file_in_format("", r#"{ "run_for": "1s" }, { "expect": { "not": { "alive": "broker-0" } } }"#);
    for (text, expected) in
        [(lost_answer("", "", ACKED), 0), (lost_answer(FORMAT_3, "", WAITING), 1), (unchanged_steps, 1)]
    {
        std::fs::write(&file, &text).expect("the file is written");
        let (code, said) = run_with(&[]);
        assert!(code == expected && !said.contains("no format number"), "{said}");
    }
}

#[test]
fn a_file_without_a_number_that_cannot_run_is_told_which_format_keeps_its_meaning() {
    // The step without effect is tolerated only while the file gets its violation, which here needs format 1.
    let text = lost_answer("", r#"{ "delay": { "api": "Produce", "by": "0s" } },"#, WAITING);
    assert!(error(&text).contains(r#""format": 1"#), "{}", error(&text));
}

/// Returns a file with the topic `t`. `format` is the key `format` with its comma, or empty.
fn file_in_format(format: &str, steps: &str) -> String {
    format!(
        r#"{{ {format} "title": "t", "steps": [{steps}], "verdicts": {{ "3.9": "holds" }},
        "cluster": {{ "brokers": 3, "topics": {{ "t": {{ "assignment": [[0]] }} }} }} }}"#
    )
}

const FORMAT_2: &str = r#""format": 2,"#;
const FORMAT_3: &str = r#""format": 3,"#;

/// Returns whether the steps are reached in Kafka 3.9, and the notes on the file. The file that Trial writes for this
/// one must end in the same way, without a note.
fn outcome_in_format(format: &str, steps: &str) -> (bool, String) {
    let outcome = |text: &str| {
        let ready = read_text(Source::of("x.json", text), None, &[], &[]).unwrap();
        let passes = run(&ready, first_era(&ready), 0, false).unwrap().unmet.is_none();
        (passes, ready.warnings().concat())
    };
    let text = file_in_format(format, steps);
    let (passes, note) = outcome(&text);
    assert_eq!(outcome(&write(&scenario(&text))), (passes, String::new()), "{text}");
    (passes, note)
}

fn send_to_deleted_topic(expected: &str) -> String {
    format!(
        r#"{{ "delete_topic": {{ "topic": "t" }} }}, {{ "run_for": "2s" }},
        {{ "produce": {{ "to": "t-0", "value": "m1" }} }}, {{ "run_for": "5s" }}, {{ "expect": {expected} }}"#
    )
}

#[test]
fn the_format_decides_whether_a_simulated_client_creates_a_topic() {
    for (format, expected, passes, has_note) in [
        (FORMAT_3, ACKED, true, false),
        (FORMAT_3, WAITING, false, false),
        (FORMAT_2, ACKED, false, true),
        (FORMAT_2, WAITING, true, true),
        (r#""format": 1,"#, WAITING, true, true),
        ("", ACKED, true, false),
        ("", WAITING, false, false),
    ] {
        let (has_passed, note) = outcome_in_format(format, &send_to_deleted_topic(expected));
        assert_eq!(has_passed, passes, "{format} {expected}");
        assert_eq!(note.contains("no simulated client creates"), has_note, "{format} {expected}: {note}");
    }
}

#[test]
fn an_older_format_leaves_the_brokers_free_to_create_topics_for_real_clients() {
    let old = scenario(&file_in_format(FORMAT_2, &send_to_deleted_topic(WAITING)));
    assert!(old.cluster.settings.is_empty());
}

#[test]
fn a_file_without_a_number_has_the_newest_format_with_every_seed() {
    let text = |format: &str| {
        let steps = r#"{ "workload": { "to": "t", "every": "1s", "count": 10 } }, { "run_for": "3100ms" },
            { "delete_topic": { "topic": "t" } }, { "run_for": "870ms" },
            { "create_topic": { "topic": "t", "replication-factor": 3 } }, { "run_for": "10s" }"#;
        file_in_format(format, steps).replace("3.9", "4.4").replace("[[0]]", "[[0, 1, 2]]")
    };
    let passing_seeds = |format: &str| {
        let ready = read_text(Source::of("x.json", &text(format)), None, &[], &[]).unwrap();
        Vec::from_iter(
            (0..8).filter(|seed| run(&ready, first_era(&ready), *seed, false).unwrap().unmet.is_none()),
        )
    };
    let with_race = passing_seeds(FORMAT_3);
    assert!(with_race.contains(&0) && with_race.len() < 8, "{with_race:?}");
    assert_eq!(passing_seeds(FORMAT_2).len(), 8);
    assert_eq!(passing_seeds(""), with_race);
}

#[test]
fn the_format_decides_whether_a_reassignment_uses_its_znode() {
    let stuck = r#"{ "hold": { "api": "Fetch", "from": "broker-1" } }, { "reassign": { "t-0": [1] } },
        { "run_for": "2s" }"#;
    let replaced = format!(
        r#"{stuck}, {{ "reassign": {{ "t-0": [2] }} }},
        {{ "run_until": {{ "leader": {{ "of": "t-0", "is": "broker-2" }} }} }}"#
    );
    assert_eq!(outcome_in_format(FORMAT_3, &replaced), (true, String::new()));
    assert_eq!(outcome_in_format("", &replaced), (true, String::new()));
    let (passes, note) = outcome_in_format(FORMAT_2, &replaced);
    assert!(passes && note.contains("reassignment-tool=znode-then-api"), "{note}");
    let before_the_api = file_in_format(FORMAT_2, &replaced).replace("3.9", "2.3");
    let ready = read_text(Source::of("x.json", &before_the_api), None, &[], &[]).unwrap();
    let unmet = run(&ready, first_era(&ready), 0, false).unwrap().unmet.unwrap();
    assert!(unmet.what.contains("There is an existing assignment running"), "{}", unmet.what);
    let refused =
        format!(r#"{stuck}, {{ "reassign": {{ "t-0": [2] }}, "refused": "UNKNOWN_SERVER_ERROR" }}"#);
    assert!(outcome_in_format(FORMAT_2, &refused).0);
    let deleted =
        format!(r#"{stuck}, {{ "delete_znode": "/admin/reassign_partitions" }}, {{ "run_for": "1s" }}"#);
    assert!(!outcome_in_format(FORMAT_3, &deleted).0);
    assert!(!outcome_in_format("", &deleted).0);
    let (passes, note) = outcome_in_format(FORMAT_2, &deleted);
    assert!(passes && note.contains("reassignment-tool=znode"), "{note}");
    // `--era 3.9` can run a file whose verdicts are all for releases without the admin API.
    let for_old_release = scenario(&file_in_format(FORMAT_2, &deleted).replace("3.9", "2.3"));
    assert_eq!(for_old_release.rules.get("reassignment-tool").map(String::as_str), Some("znode"));
}

#[test]
fn every_scenario_that_trial_ships_states_its_format() {
    let root = Path::new(env!("CARGO_MANIFEST_DIR"));
    let examples = ["examples/scenarios", "examples/own-tests/scenarios", "examples/services"];
    let mut files = crate::json_files::scenarios();
    files.extend(examples.iter().flat_map(|folder| crate::json_files::below(&root.join(folder))));
    for path in files {
        let text = std::fs::read_to_string(&path).expect("the file can be read");
        let is_scenario = text.contains(r#""steps":"#);
        assert!(!is_scenario || text.contains(r#""format": 4,"#), "{} lacks the format 4", path.display());
    }
}

#[test]
fn the_older_name_of_an_exception_means_the_name_that_kafka_has() {
    let expecting = |key: &str, exception: &str| {
        let step =
            format!(r#"{{ "expect": {{ "{key}": {{ "by": "producer-1", "error": "{exception}" }} }} }}"#);
        scenario(&file_in_format(FORMAT_3, &step))
    };
    let current = expecting("call_result", "ControllerMovedException");
    assert_eq!(expecting("call_result", "StaleControllerEpochException"), current);
    assert_eq!(expecting("told", "StaleControllerEpochException"), current);
}

#[test]
fn a_comment_without_an_end_is_reported_at_its_start() {
    let file = file_in_format(FORMAT_3, "");
    let said = error(&file.replacen(r#""title""#, "/* closed */\n/* open\n\"title\"", 1));
    assert!(said.contains("this comment is never closed") && said.contains("x.json:2:1"), "{said}");
    assert_eq!(scenario(&format!("{file} // scenarios/*.json")), scenario(&file));
}

#[test]
fn an_unknown_format_is_one_error() {
    let said = error(r#"{ "teleport": 1, "steps": [{ "warp": 9 }], "format": 5 }"#);
    assert!(
        said.starts_with("x.json:1:54: this file uses scenario format 5, but Trial") && !said.contains('\n'),
        "{said}"
    );
    assert!(error(&lost_answer(r#""format": 0,"#, "", ACKED)).contains("reads formats 1 to 4"));
    assert!(error(&lost_answer(r#""format": 1, "format": 2,"#, "", ACKED)).contains("twice"));
    assert!(error(&lost_answer(r#""fromat": 2,"#, "", ACKED)).contains("did you mean `format`?"));
}

#[test]
fn a_step_without_effect_is_a_warning_only_if_the_expected_violation_occurs() {
    let folder = tempfile::tempdir().expect("a folder");
    let idle_in_the_run = r#"{ "hold": { "api": "DeleteRecords" } },"#;
    let idle_before_the_run = r#"{ "delay": { "api": "Produce", "by": "0s" } },"#;
    let violation = r#""2.8": { "violates": ["exactly-once-append"] }"#;
    for (step, code_if_refused) in [(idle_in_the_run, 1), (idle_before_the_run, 2)] {
        for (verdicts, is_warning) in [
            (violation.to_owned(), true),
            (format!(r#"{violation}, "3.9": "holds""#), true),
            (r#""3.9": "holds""#.to_owned(), false),
            (violation.replace("2.8", "3.9"), false),
        ] {
            let text = lost_answer(r#""format": 2,"#, step, ACKED).replace(violation, &verdicts);
            std::fs::write(folder.path().join("x.json"), &text).expect("the file is written");
            let (code, _, errors) = trial_in(folder.path(), &["run", "x.json"]);
            assert_eq!(code, if is_warning { 0 } else { code_if_refused }, "{text}\n{errors}");
            assert_eq!(errors.contains("warning: x.json:6:"), is_warning, "{text}\n{errors}");
        }
    }
}

#[test]
fn durations_are_parsed_in_common_notations() {
    for (text, millis) in [
        ("1.5s", 1500),
        ("90 s", 90_000),
        ("1h30m", 5_400_000),
        ("1m 30S", 90_000),
        (".5 min", 30_000),
        ("2 hours", 7_200_000),
    ] {
        assert_eq!(Span::parse(text).map(|span| span.0.0), Ok(millis * 1000), "{text}");
    }
    for text in ["1.5", "1..5s", "1h30", "30m1h", "0.0000001s", "30d1us", "1e3s", "", " ", "-1s"] {
        assert!(Span::parse(text).is_err(), "{text}");
    }
}

#[test]
fn other_spellings_give_the_same_scenario() {
    let strict = r#"{ "format": 2, "title": "http://x /* y */ \"z, ]",
      "cluster": { "controller": "kraft", "controllers": "combined", "brokers": 3, "disks": { "written_back": "never" },
        "topics": { "Orders": { "partitions": 2 } }, "clients": { "consumer-1": { "assign": "Orders-0", "from": "earliest" } } },
      "rules": { "truncation": "on-fetch" },
      "steps": [
        { "produce": { "to": "Orders-0", "values": ["ALL", "3", "True"], "acks": "all" } },
        { "cut": { "from": "leader of Orders-0", "to": ["broker-1", "zookeeper"], "one_way": true } },
        { "release": "all" }, { "run_for": "1500ms" } ],
      "verdicts": { "4.4": "holds", "4.0": { "violates": ["weak-isr"] } } }"#;
    let typed = r#"// Größe: a comment
    { "format": "2", "title": "http://x /* y */ \"z, ]", /* a "comment"
      over two lines */
      "cluster": { "controller": "KRaft", "controllers": "Combined", "brokers": "3", "disks": { "written_back": "Never", },
        "topics": { "Orders": { "partitions": "2" } }, "clients": { "consumer-1": { "assign": "Orders-0", "from": "Earliest" } } },
      "rules": { "Truncation": "ON-FETCH" },
      "Steps": [
        { "Produce": { "to": "Orders-0", "values": ["ALL", "3", "True",], "acks": "ALL" } },
        { "cut": { "from": "Leader of Orders-0", "to": ["Broker-1", "ZooKeeper"], "one_way": "True" } },
        { "release": "ALL" }, { "run_for": "1.5 s" }, // the last step
      ],
      "verdicts": { "4.4": "Holds", "4.0": { "violates": ["Weak-ISR"] } }, } // the end"#;
    assert_eq!(scenario(typed), scenario(strict));
}

#[test]
fn every_number_and_boolean_of_every_scenario_may_be_quoted() {
    fn quote(value: &mut Value) {
        match value {
            Value::Number(_) | Value::Bool(_) => *value = value.to_string().into(),
            Value::Array(all) => all.iter_mut().for_each(quote),
            Value::Object(entries) => entries.values_mut().for_each(quote),
            Value::Null | Value::String(_) => {}
        }
    }
    for path in crate::size::sample(crate::json_files::scenarios(), 5) {
        let (name, text) = (path.display(), &std::fs::read_to_string(&path).expect("the file can be read"));
        let mut value: Value = serde_json::from_str(text).expect("scenarios are JSON");
        quote(&mut value);
        assert_eq!(scenario(&value.to_string()), scenario(text), "{name}");
    }
}

#[test]
fn errors_keep_their_position_after_comments_and_quoted_numbers() {
    let file = |step: &str| {
        format!(
            "/* größer\n€ */ {{ \"title\": \"t\", \"cluster\": {{ \"brokers\": \"2\", }}, // ä\n\
             \"verdicts\": {{ \"3.9\": \"HOLDS\" }}, \"steps\": [\n/* ö */ {step}, ] }}"
        )
    };
    for (step, expected) in [
        (r#"{ "kil": "broker-0" }"#, "x.json:4:11: there is no step `kil`"),
        (r#"{ "Kill": "broker-7" }"#, "x.json:4:19: there is no broker `broker-7`"),
        (r#"{ "hold": { "count": "two" } }"#, "x.json:4:30: invalid type: string \"two\""),
        (r#"{ "say": "x" } /* open"#, "x.json:4:24: this comment is never closed"),
        (r#"{ "say": "x" },"#, "x.json:4:24: invalid JSON: there is an extra comma"),
        (r#"{ "commit_transaction": "producer-1" }"#, "did you mean `commit`?"),
        (r#"{ "beginTransaction": "producer-1" }"#, "did you mean `begin`?"),
    ] {
        let said = error(&file(step));
        assert!(said.contains(expected), "{step}: {said}");
    }
    assert!(error("// nothing\n").contains("has only comments"));
}

#[test]
fn replay_reports_that_a_recorded_failure_does_not_reproduce() {
    let folder = tempfile::tempdir().expect("a folder");
    // With seed 0 the network has no jitter, so record m1 is acknowledged before the producer's connection is reset.
    // With jitter, the reset can make the producer retry, which writes a duplicate.
    let text = r#"{ "title": "t", "allow_no_effect": true,
      "cluster": { "brokers": 3, "controller_at": "broker-2", "network": { "jitter": "200ms" },
        "topics": { "t": { "assignment": [[0, 1]] } } },
      "also_check": ["exactly-once-append"],
      "steps": [
        { "produce": { "to": "t-0", "value": "m0" } }, { "run_until": { "acked": "m0" } },
        { "produce": { "to": "t-0", "value": "m1" } }, { "run_for": "200ms" },
        { "reset": { "between": ["producer-1", "broker-0"] } }, { "run_for": "10s" } ],
      "verdicts": { "2.8": { "violates": ["exactly-once-append"] } } }"#;
    std::fs::write(folder.path().join("x.json"), text).expect("the file is written");
    let (code, said, _) = trial_in(folder.path(), &["replay", "x.json"]);
    assert!(code == 1 && said.contains("no longer fails"), "{said}");
    let again = said
        .lines()
        .find_map(|line| line.strip_prefix("To run the first failing seed: trial "))
        .expect("another seed fails");
    let (code, said, _) = trial_in(folder.path(), &again.split(' ').collect::<Vec<_>>());
    assert!(
        code == 1 && said.contains("VIOLATES exactly-once-append") && !said.contains("no longer fails"),
        "{said}"
    );

    let line = ["replay", "era=3.9.2", "profile=elections", "seed=1"];
    let (code, said, _) = trial_in(folder.path(), &line);
    assert!(code == 0 && !said.contains("no longer fails"), "{said}");
    let (code, said, _) = trial_in(folder.path(), &[&line[..], &["fails=log-matching"]].concat());
    assert!(code == 1 && said.contains("(log-matching)") && said.contains("No seed from 1 to 100"), "{said}");
}
