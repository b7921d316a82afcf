//! Runs the `trial` binary in an empty folder. Every example of every `--help` must work there, and the scenarios built
//! into the binary must equal those of the repository.

use crate::size;
use crate::support::folder::Folder;
use std::path::Path;
use std::process::{Command, Output};

fn trial(directory: &Path, arguments: &[&str]) -> Output {
    let mut command = Command::new(env!("CARGO_BIN_EXE_trial"));
    command.args(arguments).current_dir(directory).env("NO_COLOR", "1");
    command.output().expect("the command starts")
}

/// Runs `trial`, asserts that the exit code is one of `codes`, and returns the standard output.
fn said(directory: &Path, arguments: &[&str], codes: &[i32]) -> String {
    let output = trial(directory, arguments);
    let (text, errors) = (String::from_utf8_lossy(&output.stdout), String::from_utf8_lossy(&output.stderr));
    let is_wanted = output.status.code().is_some_and(|code| codes.contains(&code));
    assert!(is_wanted && !errors.contains("panicked"), "{arguments:?}: {}\n{text}{errors}", output.status);
    text.into_owned()
}

/// For each long-running command, the flags that make it finish sooner. These flag values replace the values in the
/// `--help` examples.
const SHORTER: &[(&str, &[(&str, &str)])] = &[
    ("explore", &[("--trials", "5"), ("--for", "1s")]),
    ("museum", &[("--trials", "1"), ("--shrink", "1s")]),
    ("perf", &[("--num-records", "2000"), ("--messages", "2000")]),
    ("run", &[("--seeds", "0..5")]),
    ("shrink", &[("--budget", "1s")]),
    ("why", &[("--moments", "4"), ("--futures", "2")]),
];

/// The `trial` commands that run for a long time unless a flag limits them.
const ENDLESS: [&str; 3] = ["explore", "shrink", "why"];

/// The commands whose examples take seconds each. Only the full tests run these examples. Otherwise their arguments are
/// only parsed, and the tests of each command run it.
const SLOW: [&str; 5] = ["compare", "museum", "report", "shrink", "why"];

/// The test skips the `--help` examples that use one of these flags, because they are too slow. The text next to each
/// flag says why it is slow and which other test covers it.
const EXCEPTED: [(&str, &str); 2] = [
    ("--planted", "searches for each planted bug in turn; tests/suite/commands/museum.rs searches for one"),
    (
        "markdown",
        "runs a trial for each release in the bug catalogue; tests/suite/commands/museum.rs prints that page",
    ),
];

/// Extracts the example commands of a help page. `a && b` is two commands, and text after two spaces is a description.
fn examples(page: &str) -> Vec<Vec<String>> {
    let lines = page.lines().skip_while(|line| !line.starts_with("Example")).skip(1);
    let lines =
        lines.take_while(|line| line.starts_with("  ")).filter_map(|line| line.strip_prefix("  trial "));
    let command = |text: &str| {
        let text = text.split(" > ").next().unwrap_or(text).trim().trim_start_matches("trial ");
        // Split the command into words, but keep a quoted argument as one word. One pair of quotes is enough, because
        // no `--help` example has more.
        let parts: Vec<&str> = text.split('"').collect();
        let words = |part: &str| part.split_whitespace().map(str::to_owned).collect::<Vec<_>>();
        match parts[..] {
            [before, quoted, after] => [words(before), vec![quoted.to_owned()], words(after)].concat(),
            _ => words(text),
        }
    };
    lines
        .flat_map(|line| line.split("  ").next().unwrap_or(line).split("&&").map(command).collect::<Vec<_>>())
        .collect()
}

/// Rewrites an example command from `trial --help` so that it finishes quickly.
fn shorter(mut words: Vec<String>) -> Vec<String> {
    let name = words[0].clone();
    let flags = SHORTER.iter().find(|(command, _)| *command == name).map_or(&[][..], |(_, flags)| flags);
    let mut is_shorter = false;
    for (flag, value) in flags {
        if let Some(place) = words.iter().position(|word| word == flag) {
            words[place + 1] = (*value).to_owned();
            is_shorter = true;
        }
    }
    if let Some(all) = words.iter_mut().find(|word| *word == "scenarios") {
        // This example command from `--help` would run all scenario files. To save time, run only those in
        // `durability`. Another test runs all scenarios.
        *all = "durability".to_owned();
    }
    if let Some(all) = words.iter_mut().find(|word| *word == "sim/vectors/clusters") {
        // tests/recordings.rs compares all recordings, so those of one release are enough here.
        all.push_str("/2.8.2");
    }
    if name == "museum" && is_shorter && !words.iter().any(|word| word == "--era") {
        // To save time, limit this example command from `trial museum --help` to one Kafka release. By default it makes
        // random runs in all releases.
        words.extend(["--era", "2.8.0"].map(str::to_owned));
    }
    if name == "museum" && is_shorter {
        // Start with an empty results file. Otherwise `trial museum` simulates a scenario for each Kafka release in the
        // file, to find out whether the stored results are outdated.
        words.extend(["--file", "results.json"].map(str::to_owned));
    }
    if ENDLESS.contains(&name.as_str()) && !is_shorter {
        words.extend(flags[..1].iter().flat_map(|(flag, value)| [(*flag).to_owned(), (*value).to_owned()]));
    }
    words
}

#[test]
fn every_example_of_every_help_runs_in_an_empty_folder() {
    let nowhere = tempfile::tempdir().expect("a directory");
    let front = said(nowhere.path(), &["--help"], &[0]);
    let commands = front.lines().take_while(|line| *line != "Options:").filter(|line| line.starts_with("  "));
    let commands: Vec<&str> = commands.filter_map(|line| line.split_whitespace().next()).collect();
    assert!(
        commands.len() > 12 && commands.contains(&"course") && commands.contains(&"help"),
        "{commands:?}"
    );
    let mut pages = vec![("", front.clone())];
    pages.extend(commands.iter().map(|command| (*command, said(nowhere.path(), &[command, "--help"], &[0]))));
    let mut ran: Vec<Vec<String>> = Vec::new();
    for (command, page) in pages {
        let examples = examples(&page);
        assert!(!examples.is_empty(), "{command} has no example:\n{page}");
        // The examples of a help page share a directory, because an example may read a file that an earlier one wrote.
        let empty = tempfile::tempdir().expect("a directory");
        let is_excepted =
            |words: &Vec<String>| EXCEPTED.iter().any(|(flag, _)| words.iter().any(|word| word == flag));
        for words in examples.into_iter().filter(|words| !is_excepted(words)).map(shorter) {
            if ran.contains(&words) && !words.iter().any(|word| word == "-o") {
                continue;
            }
            let mut arguments: Vec<&str> = words.iter().map(String::as_str).collect();
            // `init` needs a project, and tests/suite/commands/init.rs gives it one.
            // `play` runs until it is stopped, and sim/page/check/play.test.js does that.
            if ["init", "play"].contains(&arguments[0]) || SLOW.contains(&arguments[0]) && !size::is_full() {
                arguments.push("--help");
            }
            // Exit code 1 is accepted: it means that a scenario failed or that a bug was found.
            said(empty.path(), &arguments, &[0, 1]);
            ran.push(words);
        }
    }
    assert!(ran.len() > 50, "too few examples were found: {ran:?}");
}

#[test]
fn a_story_is_the_same_with_and_without_the_repository() {
    let repository =
        Path::new(env!("CARGO_MANIFEST_DIR")).parent().expect("the package is inside the workspace");
    let empty = tempfile::tempdir().expect("a directory");
    let file = "scenarios/truncation/high-watermark.json";
    let told = said(repository, &["run", file, "--zoom", "story"], &[0]);
    assert!(told.contains(file) && told.contains("hash "), "{told}");
    for name in [
        file,
        "scenarios/truncation/high-watermark",
        "truncation/high-watermark",
        "./truncation/high-watermark.json",
    ] {
        assert_eq!(said(empty.path(), &["run", name, "--zoom", "story"], &[0]), told, "{name}");
        assert_eq!(said(repository, &["run", name, "--zoom", "story"], &[0]), told, "{name}");
    }
    assert_eq!(
        said(empty.path(), &["eras", "truncation"], &[0]),
        said(repository, &["eras", "truncation"], &[0])
    );
}

#[test]
fn a_file_on_disk_takes_precedence_over_a_built_in_story() {
    let directory = tempfile::tempdir().expect("a directory");
    let path = directory.path();
    said(path, &["new", "truncation/high-watermark"], &[0]);
    let told = said(path, &["run", "truncation/high-watermark"], &[0]);
    assert!(told.contains("An acknowledged record survives the failure of its leader"), "{told}");
    // `trial new` also wrote `scenario.schema.json` into the directory. `trial run .` must not treat that file as a
    // scenario.
    assert_eq!(said(path, &["run", "."], &[0]).lines().nth(1), told.lines().nth(1));
    let text =
        std::fs::read_to_string(path.join("truncation/high-watermark.json")).expect("the file is written");
    assert!(text.contains("\"$schema\": \"../scenario.schema.json\""), "{text}");
    let schema = std::fs::read_to_string(path.join("scenario.schema.json")).expect("the file is written");
    assert_eq!(schema, said(path, &["schema"], &[0]));
    // The built-in scenarios must still run when the directory has its own scenario files. A file overrides only the
    // built-in scenario of the same name. The error for a misspelt scenario name must suggest the correct name.
    said(path, &["run", "truncation/divergence"], &[0]);
    let output = trial(path, &["run", "truncation/divergance.json"]);
    let errors = String::from_utf8_lossy(&output.stderr);
    assert!(output.status.code() == Some(2) && errors.contains("`truncation/divergence`"), "{errors}");
}

#[test]
fn the_course_answers_questions() {
    let empty = tempfile::tempdir().expect("a directory");
    let course = |question: &[&str], code| said(empty.path(), &[&["course"], question].concat(), &[code]);
    let all = course(&[], 0);
    assert!(
        all.starts_with("Start with these:\n  failover/broker-killed ") && all.lines().count() <= 24,
        "{all}"
    );
    assert!(course(&["--all"], 0).contains("\ngroups: consumer groups: partition assignment"));
    assert!(course(&["perf test"], 0).starts_with("trial perf "));
    assert!(course(&["perf test", "--format", "json"], 0).contains(r#""commands":["trial perf "#));
    assert!(course(&["rolling restart"], 0).starts_with("failover/controlled-shutdown\n"));
    assert!(course(&["my", "consumers", "do", "nothing"], 0).starts_with("groups/idle-member\n"));
    let lines = course(&["groups", "--format", "json"], 0);
    for line in lines.lines() {
        let story: serde_json::Value = serde_json::from_str(line).expect("one JSON object per line");
        assert_eq!(story["chapter"], "groups", "{line}");
        assert!(story["file"].as_str().is_some_and(|file| file.starts_with("scenarios/groups/")), "{line}");
    }
    course(&["tomato"], 2);
    let failover = Vec::from_iter(course(&["failover"], 0).lines().take(3).map(str::to_owned)).join("\n");
    assert!(
        failover.contains("tour/04-failover") && failover.contains("failover-zookeeper-and-kraft"),
        "{failover}"
    );
    assert!(course(&["replay a failing seed"], 0).contains("Read docs/guides/find-a-failure.md"));
}

#[test]
fn help_finds_a_step_a_condition_or_a_setting() {
    let folder = Folder::with(&[]);
    for (word, code, parts) in [
        ("hold", 0, &["Steps", "hold Holds"][..]),
        (
            "isr",
            0,
            &["Conditions", "isr In the cluster metadata", "See also: ", "transaction.state.log.min.isr"],
        ),
        ("min.insync.replicas", 0, &["Topics", "Brokers"]),
        ("power-off", 0, &["power_off "]),
        ("linger", 0, &["linger.ms 0"]),
        ("also_check", 0, &["Keys of a scenario file"]),
        ("disk", 0, &["Usage: trial disk", "Steps", "The machines of brokers"]),
        ("ssl.keystore.location", 0, &["is harmless"]),
        ("min.insync.replica", 2, &["did you mean `min.insync.replicas`?"]),
        ("crash", 2, &["did you mean `kill` or `power_off`?"]),
    ] {
        folder.trial(&format!("help {word}")).says(code, parts);
    }
}

#[test]
fn a_command_for_one_scenario_lists_the_stories_of_a_chapter() {
    for command in ["view", "why", "shrink"] {
        let ran = Folder::with(&[]).trial(&format!("{command} durability"));
        ran.says(2, &["`durability` is a chapter", "`durability/acks`"]);
    }
}

#[test]
#[cfg(unix)]
fn printed_commands_have_the_name_that_was_typed() {
    use std::os::unix::process::CommandExt;
    for (arguments, command) in [
        (["run", "--help"], "  trial-kafka run truncation/high-watermark"),
        (["course", "rolling restart"], "`trial-kafka run "),
        (["help", "help"], "Usage: trial-kafka help"),
    ] {
        let mut trial = std::process::Command::new(env!("CARGO_BIN_EXE_trial"));
        let output = trial.arg0("bin/trial-kafka").args(arguments).output().expect("trial starts");
        let text = String::from_utf8_lossy(&output.stdout);
        assert!(text.contains(command), "{text}");
    }
}
