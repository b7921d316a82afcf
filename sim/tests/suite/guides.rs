//! Runs the commands of the guides, and compares the output that the pages quote.
//!
//! A block with the language `console` has commands after `$ `, each followed by some lines of its output. `…` stands
//! for any text, and runs of spaces count as one. A `json` block after "Save this as `NAME`" is written to that file.

use crate::{pages, size};
use regex::Regex;
use std::path::Path;
use std::process::Command;

fn words(text: &str) -> String {
    Vec::from_iter(text.split_whitespace()).join(" ")
}

/// Returns the first part of `quoted` that `output` lacks, given that the parts must occur in their order.
fn first_missing(quoted: &str, output: &str) -> Option<String> {
    let output = words(output);
    let mut rest = output.as_str();
    for part in quoted.split(['\n', '…']).map(words) {
        let Some((_, after)) = rest.split_once(&part) else { return Some(part) };
        rest = after;
    }
    None
}

/// Runs a command line in `directory`, with this build of `trial` in the path, and returns all that it prints.
fn output_of(command: &str, directory: &Path) -> String {
    let programs = Path::new(env!("CARGO_BIN_EXE_trial")).parent().expect("the program is in a directory");
    let path = format!("{}:{}", programs.display(), std::env::var("PATH").expect("PATH is set"));
    let mut shell = Command::new("sh");
    shell
        .args(["-c", &format!("{command} 2>&1")])
        .current_dir(directory)
        .env("PATH", path)
        .env("NO_COLOR", "1");
    let output = shell.env_remove("COLUMNS").output().expect("the shell starts");
    let text = String::from_utf8_lossy(&output.stdout).into_owned();
    assert!(matches!(output.status.code(), Some(0 | 1)), "`{command}` ends with {}:\n{text}", output.status);
    text
}

/// Shortens a search of which the page quotes only that it finds nothing, unless the tests run at their full size.
fn sampled(command: &str, quoted: &str) -> String {
    if size::is_full() || quoted.trim() != "no trial fails" {
        return command.to_owned();
    }
    let trials = Regex::new(r"--trials \d+").expect("the pattern is valid");
    trials.replace(command, "--trials 3").into_owned()
}

/// Follows a page in `directory`. `comparable` is applied to the quoted and to the real output.
fn follow_in(page: &str, directory: &Path, comparable: fn(&str) -> String) {
    let text = pages::read(page);
    let parts = Vec::from_iter(text.split("```"));
    let mut commands = 0;
    for pair in parts.chunks_exact(2) {
        let (prose, (language, block)) = (pair[0], pair[1].split_once('\n').expect("a block has lines"));
        if let Some((_, rest)) = prose.split_once("Save this as `") {
            let (name, _) = rest.split_once('`').expect("the name ends");
            std::fs::write(directory.join(name), block).expect("the file can be written");
        }
        assert!(
            language == "console" || !block.contains("$ trial"),
            "{page} has a command that is not run:\n{block}"
        );
        for example in format!("\n{}", block.replace("\\\n", "")).split("\n$ ").skip(1) {
            let (command, quoted) = example.split_once('\n').unwrap_or((example, ""));
            let output = output_of(&sampled(command, quoted), directory);
            if let Some(part) = first_missing(&comparable(quoted), &comparable(&output)) {
                panic!("{page} quotes `{part}`, but `{command}` prints:\n{output}");
            }
            commands += 1;
        }
    }
    assert!(commands > 0, "{page} has no commands");
}

fn follow(page: &str) {
    follow_in(page, tempfile::tempdir().expect("a directory").path(), str::to_owned);
}

#[test]
fn a_quote_must_have_the_words_of_the_output_in_their_order() {
    let output = "acks  lost\n1     589\nall   0\n";
    assert_eq!(first_missing("acks lost\nall…0", output), None);
    assert_eq!(first_missing("1 588", output).as_deref(), Some("1 588"));
    assert_eq!(first_missing("all 0\n1 589", output).as_deref(), Some("1 589"));
}

#[test]
fn test_your_settings() {
    follow("docs/guides/test-your-settings.md");
}

#[test]
fn find_a_failure() {
    follow("docs/guides/find-a-failure.md");
}

#[test]
fn teach_a_failover() {
    follow("docs/guides/teach-a-failover.md");
}

#[test]
fn report() {
    follow("docs/guides/report.md");
}

/// Removes the numbers, the remarks in parentheses and the indented events. A seed of a real program repeats only on
/// one machine, so these may differ.
fn on_any_machine(text: &str) -> String {
    let lines = text.lines().filter(|line| !line.starts_with(' '));
    let lines = lines.map(|line| line.split_once(" (").map_or(line, |(before, _)| before));
    Vec::from_iter(lines).join("\n").replace(|c: char| c.is_ascii_digit(), "")
}

/// Follows a guide in a copy of the directory `example` of `sim/examples`.
fn follow_with(example: &str, page: &str) {
    let directory = tempfile::tempdir().expect("a directory");
    for file in
        std::fs::read_dir(pages::root().join("sim/examples").join(example)).expect("the example exists")
    {
        let file = file.expect("the example can be listed");
        if file.path().is_file() {
            std::fs::copy(file.path(), directory.path().join(file.file_name())).expect("it can be copied");
        }
    }
    follow_in(page, directory.path(), on_any_machine);
}

#[test]
#[ignore = "needs Python with confluent-kafka; .ci/examples runs it"]
fn test_your_service() {
    follow_with("services", "docs/guides/test-your-service.md");
}

#[test]
#[ignore = "needs PostgreSQL, and Python with psycopg and confluent-kafka; .ci/examples runs it"]
fn test_with_postgresql() {
    follow_with("systems", "docs/guides/test-with-postgresql.md");
}

#[test]
#[ignore = "needs PostgreSQL, curl, and Python with psycopg and confluent-kafka; .ci/examples --all runs it"]
fn test_an_outbox() {
    follow_with("systems", "docs/guides/test-an-outbox.md");
}

#[test]
fn the_guides_quote_the_system_files_that_are_run() {
    let outbox = pages::read("docs/guides/test-an-outbox.md");
    assert!(outbox.contains(&pages::read("sim/examples/systems/shop.yaml")));
    let ledger = pages::read("sim/examples/systems/ledger.yaml");
    assert!(pages::read("docs/guides/test-with-postgresql.md").contains(&ledger));
}
