//! Tests `trial explore --guided` from the command line: its results, its files, and its saved corpus.

use serde_json::Value;
use std::path::Path;
use std::process::{Command, Output};

fn trial(directory: &Path, arguments: &str) -> Output {
    let mut command = Command::new(env!("CARGO_BIN_EXE_trial"));
    command.args(arguments.split(' ')).current_dir(directory).env("NO_COLOR", "1");
    command.output().expect("trial starts")
}

fn text(bytes: &[u8]) -> String {
    String::from_utf8_lossy(bytes)
        .split_whitespace()
        .filter(|word| *word != "│")
        .collect::<Vec<_>>()
        .join(" ")
}

/// Runs a search, and returns its JSON lines without the elapsed time. The last is the summary.
fn search(directory: &Path, arguments: &str) -> Vec<Value> {
    let output = trial(directory, &format!("explore --guided --format json {arguments}"));
    assert!(matches!(output.status.code(), Some(0 | 1)), "{}", text(&output.stderr));
    let lines = String::from_utf8_lossy(&output.stdout).into_owned();
    let mut lines: Vec<Value> = lines.lines().map(|line| serde_json::from_str(line).expect("JSON")).collect();
    lines.last_mut().expect("a summary")["millis"].take();
    lines
}

#[test]
fn a_find_does_not_depend_on_the_number_of_jobs_and_replays_from_its_file() {
    let arguments = "--era 2.8.0 --profile elections --property candidate-completeness --trials 100";
    let [one, three] = [(); 2].map(|()| tempfile::tempdir().unwrap());
    let lines = search(one.path(), &format!("{arguments} --jobs 1"));
    assert_eq!(lines, search(three.path(), &format!("{arguments} --jobs 3")));
    assert_eq!(lines.last().unwrap()["trials"], 100);

    let find = lines.iter().find(|line| line["attributed"][0]["causes"][0]["source"] == "KAFKA-13141");
    let find = find.unwrap_or_else(|| panic!("{lines:?}"));
    let command = find["line"].as_str().unwrap().strip_prefix("trial ").unwrap();
    let replay = trial(one.path(), command);
    assert_eq!(replay.status.code(), Some(1));
    assert!(text(&replay.stdout).contains(&format!("hash {}", find["hash"].as_str().unwrap())));
    assert_eq!(trial(one.path(), "run found").status.code(), Some(0), "each file ends as it says");
}

#[test]
fn a_search_continues_from_the_corpus_of_all_parts() {
    let directory = tempfile::tempdir().unwrap();
    let run = |arguments: &str| {
        let arguments = format!("--era 3.9 --property bounds --trials 24 {arguments}");
        search(directory.path(), &arguments).pop().unwrap()
    };
    let count = |summary: &Value, name: &str| summary["guided"][name].as_u64().unwrap();
    let first = run("--part 1/2 --found round-1 --corpus corpus");
    assert_eq!(count(&first, "restored"), 0);
    let second = run("--part 2/2 --found round-1 --corpus corpus");
    assert_eq!(count(&second, "restored"), count(&first, "states"));
    let sum = text(&trial(directory.path(), "sum round-1").stdout);
    assert!(sum.contains("24 trials") && sum.contains("distinct cluster states reached"), "{sum}");
    let sum: Value =
        serde_json::from_slice(&trial(directory.path(), "sum round-1 --format json").stdout).unwrap();
    assert_eq!(sum["guided"], second["guided"], "the sum has the figures of the part with the most states");

    // The same command does not repeat its trials when it runs again.
    let [third, fourth] = [(); 2].map(|()| run("--corpus corpus"));
    assert_eq!(count(&third, "restored"), count(&second, "states"));
    assert!(count(&fourth, "states") > count(&third, "states"));
    assert_ne!(third["hash"], fourth["hash"]);
    let low =
        trial(directory.path(), "explore --guided --property bounds --trials 1 --corpus corpus --seed 7");
    assert!(text(&low.stderr).contains("not at `--seed 7`"), "{}", text(&low.stderr));

    let blind =
        trial(directory.path(), "explore --era 3.9 --property bounds --trials 24 --part 1/2 --found round-1");
    assert_eq!(blind.status.code(), Some(2));
    assert!(text(&blind.stderr).contains("it has --guided"), "{}", text(&blind.stderr));
}

#[test]
fn the_sum_lists_the_saved_failures_that_were_not_analysed() {
    let directory = tempfile::tempdir().unwrap();
    // Nearly every trial fails without this check, and a round analyses only one failure of each property.
    let arguments =
        "--era 4.4 --profile elections --rule missing-check=replica/fetch-high-watermark --trials 16";
    let part = search(directory.path(), &format!("{arguments} --part 1/1")).pop().unwrap();
    let file = part["not_analysed"][0]["file"].as_str().expect("a failure was not analysed");
    assert!(directory.path().join("found").join(file).is_file());
    let sum: Value = serde_json::from_slice(&trial(directory.path(), "sum --format json").stdout).unwrap();
    assert_eq!(sum["not_analysed"], part["not_analysed"]);
    let sum = text(&trial(directory.path(), "sum").stdout);
    assert!(sum.contains("NOT ANALYSED") && sum.contains(file), "{sum}");
}

#[test]
fn a_corpus_of_another_search_or_a_damaged_one_is_refused_and_kept() {
    let directory = tempfile::tempdir().unwrap();
    let arguments = "--property bounds --trials 3 --corpus corpus";
    search(directory.path(), arguments);
    let file = directory.path().join("corpus/part-1.corpus");
    let saved = std::fs::read_to_string(&file).unwrap();
    for (contents, more, message) in [
        (saved.clone(), " --era 2.8", "it has --era 3.9.2, but this search has --era 2.8.2"),
        (saved[..saved.len() / 2].to_owned(), "", "is damaged"),
        (saved.replacen("\"next_trial\":", "\"next_trial\":1", 1), "", "is damaged"),
        (saved.replacen("\"format\":3", "\"format\":4", 1), "", "has format version 4"),
    ] {
        std::fs::write(&file, &contents).unwrap();
        let output = trial(directory.path(), &format!("explore --guided {arguments}{more}"));
        assert_eq!(output.status.code(), Some(2), "{message}");
        assert!(text(&output.stderr).contains(message), "{}", text(&output.stderr));
        assert_eq!(std::fs::read_to_string(&file).unwrap(), contents);
    }
    std::fs::write(&file, format!("\u{feff}{}", saved.replace('\n', "\r\n"))).unwrap();
    assert!(search(directory.path(), arguments).pop().unwrap()["guided"]["restored"].as_u64().unwrap() > 0);
}

#[test]
fn two_running_searches_cannot_save_to_the_same_file() {
    let directory = tempfile::tempdir().unwrap();
    let lock = std::fs::File::create(directory.path().join(".part-1.lock")).unwrap();
    fs4::FileExt::lock(&lock).unwrap();
    let arguments = "--property bounds --trials 2 --corpus .";
    let output = trial(directory.path(), &format!("explore --guided {arguments}"));
    assert_eq!(output.status.code(), Some(2));
    assert!(text(&output.stderr).contains("a running search already saves"), "{}", text(&output.stderr));
    assert_eq!(search(directory.path(), &format!("{arguments} --part 2/2")).pop().unwrap()["trials"], 1);
}

#[test]
fn a_producer_that_does_not_wait_for_its_batch_in_flight_is_found() {
    let directory = tempfile::tempdir().unwrap();
    let arguments = "--profile elections --rule planted=mute-left-out --property producer-order --trials 400";
    // Kafka's own bugs also reorder records, so one of the found files must pass without the planted bug.
    let needs_the_bug = |file: &str| {
        let output = trial(directory.path(), &format!("run {file} --rule planted=none"));
        text(&output.stdout).contains("verdict: no promise was broken")
    };
    // About one trial in 400 fails, so a single search can miss the bug after any change to the plans.
    for seed in (300_001..).step_by(100_000).take(8) {
        let lines = search(directory.path(), &format!("{arguments} --seed {seed}"));
        let mut files = lines.iter().filter_map(|line| line["line"].as_str()?.strip_prefix("trial replay "));
        if files.any(needs_the_bug) {
            return;
        }
    }
    panic!("no search found the planted bug");
}
