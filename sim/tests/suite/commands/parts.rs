//! Tests `trial explore --part`, which divides the random runs among several machines. Their combined results must
//! equal the results of one undivided command, even if one machine's command is killed or repeated. Also runs the
//! manual's examples of `--part`.

use serde_json::Value;
use std::collections::BTreeMap;
use std::io::{BufRead, BufReader};
use std::path::Path;
use std::process::{Command, Stdio};

const TRIAL: &str = env!("CARGO_BIN_EXE_trial");
/// The arguments of a `trial explore` command in which some of the random runs fail.
const SEARCH: &str = "explore --era 0.10.2 --profile elections --trials 9 --jobs 1";

fn command(program: &str, directory: &Path) -> Command {
    let mut command = Command::new(program);
    command.current_dir(directory).env("NO_COLOR", "1");
    for scheduler in ["JOB_COMPLETION_INDEX", "SLURM_ARRAY_TASK_ID", "PARALLEL_SEQ"] {
        command.env_remove(scheduler);
    }
    command
}

/// Runs a command, asserts its exit code, and returns its standard output followed by its standard error.
fn ends(command: &mut Command, code: i32) -> String {
    let output = command.output().expect("the command starts");
    let said = String::from_utf8_lossy(&[output.stdout, output.stderr].concat()).into_owned();
    assert_eq!(output.status.code(), Some(code), "{command:?}\n{said}");
    said
}

fn trial(directory: &Path, words: &str, code: i32) -> String {
    ends(command(TRIAL, directory).args(words.split(' ')), code)
}

/// Parses the JSON summary in the last line of the output of `trial explore`. Removes the fields that describe the
/// duration, an interruption, and how `--part` divided the runs among machines.
fn summary(said: &str) -> Value {
    let mut summary: Value = serde_json::from_str(said.lines().last().expect("a line")).expect("JSON");
    let own = ["millis", "interrupted", "parts", "missing_parts", "longest_part_millis"];
    summary.as_object_mut().expect("an object").retain(|name, _| !own.contains(&name.as_str()));
    summary
}

fn files(directory: &Path) -> BTreeMap<String, Vec<u8>> {
    let entries = std::fs::read_dir(directory).expect("a directory").map(|entry| entry.expect("an entry"));
    entries
        .map(|entry| {
            (entry.file_name().to_string_lossy().into(), std::fs::read(entry.path()).expect("a file"))
        })
        .collect()
}

#[test]
fn the_sum_of_the_parts_is_the_whole_search() {
    let directory = tempfile::tempdir().expect("a directory");
    let (here, found) = (directory.path(), directory.path().join("found"));
    let whole = summary(&trial(here, &format!("{SEARCH} --found whole --format json"), 1));
    for part in [4, 1] {
        trial(here, &format!("{SEARCH} --part {part}/4"), 0);
    }
    // Start a `trial explore` process that cannot finish before the test kills it. The process blocks on writing its
    // debug log to a pipe that the test never reads.
    let mut dies = command(TRIAL, here);
    dies.args(SEARCH.split(' ')).args(["--part", "2/4", "--log", "debug"]);
    let mut dies = dies.stdout(Stdio::piped()).stderr(Stdio::piped()).spawn().expect("the command starts");
    let head = BufReader::new(dies.stdout.as_mut().expect("a pipe")).lines().next();
    dies.kill().and_then(|()| dies.wait()).expect("the process is killed");
    assert!(head.expect("a line").expect("text").ends_with("part 2 of 4"));
    let said = trial(here, "sum", 2);
    assert!(said.contains("ONLY 2 of 4 parts") && said.contains("parts 2-3 of 4 are missing"), "{said}");

    let before = files(&found);
    for part in 1..=4 {
        trial(here, &format!("{SEARCH} --part {part}/4"), 0);
    }
    let after = files(&found);
    assert!(before.iter().all(|(name, bytes)| after[name] == *bytes), "existing files must not change");
    std::fs::copy(found.join("part-1-of-4.result"), found.join("part-1-of-4 copy.result")).expect("a copy");
    assert_eq!(summary(&trial(here, "sum --format json", 1)), whole);
    let (plans, of_whole) = (whole["shortest_plans"].as_array().expect("a list"), files(&here.join("whole")));
    assert!(!plans.is_empty());
    for name in plans.iter().map(|plan| plan["file"].as_str().expect("the file was written")) {
        assert_eq!(after[name], of_whole[name]);
    }
    trial(here, "run found", 0);
}

#[test]
fn parts_of_different_searches_are_rejected() {
    let directory = tempfile::tempdir().expect("a directory");
    let here = directory.path();
    let refused = |words: &str, why: &str| {
        let said = trial(here, words, 2)
            .split_whitespace()
            .filter(|word| word.is_ascii())
            .collect::<Vec<_>>()
            .join(" ");
        assert!(said.contains(why), "{words}: {said}");
    };
    refused("sum", "found cannot be read");
    refused("sum .", "no finished part of a search");
    trial(here, "explore --trials 1 --part 2/3", 0);
    for (other, why) in [
        ("--era 2.8.0", "--era 2.8.0"),
        ("--seed 5", "--seed 5"),
        ("--set acks=1", "no --set"),
        ("--for 1s", "no --for"),
        ("--rule truncation=to-epoch-end", "no --rule"),
        ("--cluster replication/min-isr --era 3.9", "no --cluster"),
    ] {
        refused(&format!("explore --trials 1 --part 3/3 {other}"), why);
    }
    refused("explore --trials 1 --part 3/4", "--part K/3");
    trial(here, "explore --trials 2 --part 3/3 --found other", 0);
    let third = here.join("found/part-3-of-3.result");
    std::fs::rename(here.join("other/part-3-of-3.result"), &third).expect("the file is moved");
    refused("sum", "--trials 2");
    let text = std::fs::read_to_string(&third).expect("the file exists");
    for (changed, why) in [
        (text.replacen('+', "+0", 1), "was written by trial"),
        (text.replace("\"failing\":0", "\"failing\":1"), "is damaged"),
        (text[..text.len() / 2].to_owned(), "is damaged"),
    ] {
        std::fs::write(&third, changed).expect("the file is written");
        refused("sum", why);
    }
}

/// Returns the example shell script in the manual that contains the text `with`. The script divides the
/// random runs of `trial explore` among machines. To make it fast, the numbers of runs and of machines are both reduced
/// to three.
#[cfg(unix)]
fn example(with: &str) -> String {
    let page = concat!(
        include_str!("../../../../docs/topics/searching.md"),
        include_str!("../../../../docs/internals/search-parts.md")
    );
    let block = page
        .split("```")
        .skip(1)
        .step_by(2)
        .find(|block| block.contains(with))
        .expect("the manual has the example");
    let (_language, text) = block.split_once('\n').expect("the code block has several lines");
    text.replace("1000000", "3").replace("100", "3").replace("/results/", "")
}

/// Simulates several machines that split the work of `trial explore` with `--part`. Runs `script` once per machine,
/// with the machine's index in the environment variable `variable`. Then asserts that the results of all parts exist.
#[cfg(unix)]
fn is_whole_after(script: &str, variable: &str, indexes: std::ops::RangeInclusive<u32>) {
    let directory = tempfile::tempdir().expect("a directory");
    let folder = Path::new(TRIAL).parent().expect("a folder").display();
    let path = format!("{folder}:{}", std::env::var("PATH").expect("PATH is set"));
    for index in indexes {
        let mut shell = command("sh", directory.path());
        ends(shell.args(["-ec", script]).env("PATH", &path).env(variable, index.to_string()), 0);
    }
    assert!(trial(directory.path(), "sum night", 0).contains("\n3 of 3 parts"));
}

#[test]
#[cfg(unix)]
fn the_example_for_slurm_runs_every_part() {
    let script = example("#SBATCH");
    assert!(script.contains("--array=1-3"));
    is_whole_after(&script, "SLURM_ARRAY_TASK_ID", 1..=3);
}

#[test]
#[cfg(unix)]
fn the_example_for_kubernetes_runs_every_part() {
    let job = example("completionMode: Indexed");
    assert!(job.contains("completions: 3"));
    let words =
        job.lines().find_map(|line| line.trim().strip_prefix("command: ")).expect("the job has a command");
    let words: Vec<String> = serde_json::from_str(words).expect("a list");
    is_whole_after(&words.join(" "), "JOB_COMPLETION_INDEX", 0..=2);
}

#[test]
#[cfg(unix)]
#[ignore = "needs GNU parallel, which `.ci/long` installs"]
fn the_example_for_gnu_parallel_runs_every_part() {
    is_whole_after(&example("| parallel"), "ONCE", 1..=1);
}

#[test]
fn a_search_counts_the_trials_in_which_each_exception_applied() {
    for search in ["explore --era 4.4 --trials 6", "explore --era 4.4 --trials 6 --guided"] {
        let directory = tempfile::tempdir().expect("a directory");
        let said = |words: &str| {
            let output = command(TRIAL, directory.path()).args(words.split(' ')).output();
            String::from_utf8(output.expect("the command starts").stdout).expect("text")
        };
        let counts = |words: &str| -> Vec<u64> {
            let exceptions = summary(&said(&format!("{words} --format json")))["exceptions"].take();
            exceptions
                .as_array()
                .expect("a list")
                .iter()
                .filter_map(|entry| entry["trials"].as_u64())
                .collect()
        };
        let first = counts(&format!("{search} --jobs 1 --part 1/2"));
        let second = counts(&format!("{search} --jobs 1 --part 2/2"));
        let total = counts("sum");
        assert_eq!(total, Vec::from_iter(first.iter().zip(second).map(|(one, other)| one + other)));
        assert!(
            total.contains(&0) && total.iter().max().is_some_and(|most| (1..=6).contains(most)),
            "{total:?}"
        );
        let report = said("sum --coverage");
        assert!(report.contains("trials each applied): ") && report.contains("never applied: "), "{report}");
        assert!(!said("sum").contains("applied"));
    }
}
