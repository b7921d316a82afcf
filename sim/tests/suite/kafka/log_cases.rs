//! Runs `trial compare` on test cases that were recorded from real Kafka's log and log cleaner classes. The simulator
//! must give the recorded results.

use crate::kafka::log_support::vector;
use std::path::{Path, PathBuf};
use std::process::Command;

fn compare(files: &[PathBuf]) -> (Option<i32>, String) {
    let output = Command::new(env!("CARGO_BIN_EXE_trial")).arg("compare").args(files).output().unwrap();
    (output.status.code(), String::from_utf8([output.stdout, output.stderr].concat()).unwrap())
}

fn compare_text(folder: &Path, name: &str, text: &str) -> (Option<i32>, String) {
    std::fs::write(folder.join(name), text).unwrap();
    compare(&[folder.join(name)])
}

#[test]
fn every_recorded_case_is_equal() {
    let files = crate::json_files::with_extension(&vector("log-life"), "jsonl");
    let (code, said) = compare(&files);
    assert_eq!(
        (code, said.matches("retention and compaction cases match Kafka").count()),
        (Some(0), 7),
        "{said}"
    );
}

#[test]
fn a_change_to_any_result_is_a_difference() {
    let folder = tempfile::tempdir().unwrap();
    let text = std::fs::read_to_string(vector("log-life/replicas-4.4.0.jsonl")).unwrap();
    for field in [
        "\"size\":",
        "\"crc\":",
        "\"offset\":",
        "\"checkpoint\":",
        "\"ratio\":",
        "\"lso\":",
        "\"timeindex\":[[",
    ] {
        let changed = text.replacen(field, &format!("{field}7"), 1);
        let (code, said) = compare_text(folder.path(), "changed-4.4.0.jsonl", &changed);
        assert!(
            code == Some(1) && said.contains("1 of 7 retention and compaction cases differ"),
            "{field} {said}"
        );
    }
    let (code, said) = compare_text(folder.path(), "wrong-release-2.8.2.jsonl", &text);
    assert_eq!(code, Some(1), "{said}");
}

#[test]
fn a_file_that_compares_nothing_is_an_error() {
    let folder = tempfile::tempdir().unwrap();
    let no_steps = r#"{"name":"n","settings":{},"mapSlots":10,"producerExpiry":1,"steps":[]}"#;
    for (name, text, expected) in [
        ("a-4.4.0.jsonl", "", "the file is empty"),
        ("a-4.4.0.jsonl", no_steps, "no step has a result"),
        (
            "a-4.4.0.jsonl",
            "\n{\"quota\":1}",
            "a-4.4.0.jsonl:2: not a valid retention or compaction test case",
        ),
        ("cases.jsonl", no_steps, "does not end in a Kafka release"),
    ] {
        let (code, said) = compare_text(folder.path(), name, text);
        assert!(code == Some(2) && said.contains(expected), "{said}");
    }
}

#[test]
fn a_directory_is_searched_for_test_cases() {
    let (code, said) = compare(&[vector("log-life")]);
    assert!(code == Some(0) && said.contains("2 of 2 timing wheel cases match Kafka"), "{said}");
}

#[test]
fn a_timing_wheel_case_differs_in_any_number_but_not_in_the_order_within_a_millisecond() {
    let folder = tempfile::tempdir().unwrap();
    let case =
        r#"{"name":"n","start":5,"tasks":[[10,500],[490,20],[490,0]],"fired":[[490,2],[510,0],[510,1]]}"#;
    for (old, new, expected) in [
        ("[510,0],[510,1]", "[510,1],[510,0]", 0),
        ("[490,2],[510,0]", "[510,0],[490,2]", 1),
        ("[510,1]", "[511,1]", 1),
        ("[510,1]", "[510,0]", 1),
        (",[510,1]", "", 1),
        ("[10,500]", "[10,501]", 1),
        (":5,", ":75,", 1),
        ("[10,500]", "[10,18446744073709551615]", 2),
        ("[10,500],[490,20],[490,0]", "", 2),
    ] {
        let (code, said) = compare_text(folder.path(), "wheel-4.4.0.jsonl", &case.replace(old, new));
        assert_eq!(code, Some(expected), "{new}: {said}");
    }
}

#[test]
fn quota_cases_are_equal_and_a_changed_quota_is_a_difference() {
    let (code, said) =
        compare(&["2.8.2", "4.4.0"].map(|release| vector(&format!("log-life/quota-{release}.jsonl"))));
    assert_eq!((code, said.matches("6 of 6 quota cases match Kafka").count()), (Some(0), 2), "{said}");
    let folder = tempfile::tempdir().unwrap();
    let text = std::fs::read_to_string(vector("log-life/quota-4.4.0.jsonl")).unwrap();
    let (code, said) =
        compare_text(folder.path(), "quota-4.4.0.jsonl", &text.replace("\"quota\":", "\"quota\":7"));
    // One of the six quota test cases never exceeds its quota, so a higher quota does not change that case's results.
    assert!(code == Some(1) && said.contains("5 of 6 quota cases differ"), "{said}");
    assert_eq!(
        compare_text(folder.path(), "quota-2.8.2.jsonl", &text).0,
        Some(1),
        "samples expire differently"
    );
    let no_samples = text.replace("\"samples\":5", "\"samples\":0");
    let (code, said) = compare_text(folder.path(), "quota-4.4.0.jsonl", &no_samples);
    assert!(code == Some(2) && said.contains("not a valid quota test case"), "{said}");
}
