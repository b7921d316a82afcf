//! Checks that what users read has one word for each thing: "release", "step" and "VIOLATES". `era` and `verb` may
//! appear only in names, such as those of flags, keys and commands.

use crate::migration::file_formats::trial_in;
use crate::pages;
use crate::repository::tidy::{files, nothing, without_tests};
use regex::Regex;
use std::path::Path;
use std::sync::LazyLock;

fn pattern(text: &str) -> Regex {
    Regex::new(text).expect("the pattern is valid")
}

/// Code in backticks, the command `trial eras` with its entry in the list of commands, and a key of a YAML file.
static NAMES: LazyLock<Regex> = LazyLock::new(|| pattern(r"`[^`\n]*`|trial eras|^  eras  |^era: "));

/// A replaced word between spaces or punctuation, so not in `--era`, `era=4.4`, `"eras":` or `src/era.rs`.
static REPLACED: LazyLock<Regex> =
    LazyLock::new(|| pattern(r"(^|[\s*<])((?i:eras?|verbs?)|BREAKS)([\s*>,;:)]|\.\s|\.?$)"));

fn has_replaced_word(line: &str) -> bool {
    REPLACED.is_match(&NAMES.replace_all(line, "name"))
}

/// Returns each line of `text` that has a replaced word, after the name of its source.
fn findings(source: &str, text: &str) -> Vec<String> {
    let lines = text.lines().filter(|line| has_replaced_word(line));
    lines.map(|line| format!("{source}: {}", line.trim())).collect()
}

const ADVICE: &str = "say \"release\", \"step\" and \"VIOLATES\"";

#[test]
fn a_word_is_found_in_prose_but_not_in_a_name() {
    for line in [
        "era 4.4.0",
        "there is no verb `kil`",
        "Each release (*era*)",
        "--era <ERA>",
        "3.9.2  BREAKS",
        "Two verbs.",
    ] {
        assert!(has_replaced_word(line), "{line}");
    }
    for line in [
        "--era 4.4",
        "replay era=4.4",
        "trial eras --list",
        "the key `era`",
        "\"eras\": {}",
        "in src/era.rs",
        "several",
    ] {
        assert!(!has_replaced_word(line), "{line}");
    }
}

#[test]
fn documents_and_scenario_files_have_no_replaced_word() {
    let mut texts = Vec::new();
    for page in ["README.md", "ARCHITECTURE.md", "CHANGELOG.md", "CONTRIBUTING.md", "SECURITY.md"] {
        texts.push((page.to_owned(), pages::read(page)));
    }
    texts.extend(files("docs", "md"));
    texts.extend(files("sim/lab", "md"));
    texts.extend(files("scenarios", "json"));
    texts.extend(files("sim/examples/scenarios", "json"));
    nothing(texts.iter().flat_map(|(name, text)| findings(name, text)).collect(), ADVICE);
}

#[test]
fn stories_and_tables_have_no_replaced_word() {
    let snapshots = files("snapshots", "snap");
    nothing(snapshots.iter().flat_map(|(name, text)| findings(name, text)).collect(), ADVICE);
}

#[test]
fn the_help_and_the_schemas_have_no_replaced_word() {
    let printed = |command: &str| {
        let (_, output, errors) = trial_in(Path::new("."), &Vec::from_iter(command.split(' ')));
        assert!(!output.is_empty(), "trial {command}: {errors}");
        output
    };
    let mut commands =
        ["--help", "help steps", "help settings", "schema", "schema --system"].map(str::to_owned).to_vec();
    let overview = printed("--help");
    let entries =
        overview.lines().take_while(|line| *line != "Options:").filter(|line| line.starts_with("  "));
    for name in entries.filter_map(|line| line.split_whitespace().next()) {
        commands.push(format!("{name} --help"));
    }
    assert!(commands.len() > 20, "too few commands were found: {commands:?}");
    nothing(commands.iter().flat_map(|command| findings(command, &printed(command))).collect(), ADVICE);
}

#[test]
fn no_message_in_the_source_has_a_replaced_word() {
    // Comments and characters are matched too, so that a quotation mark in them does not begin a string.
    let token = pattern(r#"//.*|'(?:\\.|[^\\'])'|r\#"(?s:.*?)"\#|"((?s:\\.|[^"\\])*)""#);
    let mut found = Vec::new();
    for (name, text) in ["sim/simulator/src", "sim/src"].into_iter().flat_map(|folder| files(folder, "rs")) {
        for string in token.captures_iter(without_tests(&text)).filter_map(|token| token.get(1)) {
            // A string of one word is the name of a key.
            if string.as_str().contains(' ') {
                found.extend(findings(&name, string.as_str()));
            }
        }
    }
    nothing(found, ADVICE);
}

#[test]
fn the_list_of_steps_also_has_its_older_name() {
    let help = |topic| trial_in(Path::new("."), &["help", topic, "power"]);
    assert!(help("steps").1.contains("power_off"));
    assert_eq!(help("verbs"), help("steps"));
}

#[test]
fn the_help_begins_with_run_and_ends_with_the_options_for_debugging_trial() {
    let (_, overview, _) = trial_in(Path::new("."), &["--help"]);
    let first = overview.lines().find(|line| line.starts_with("  ")).expect("the help lists commands");
    assert!(first.starts_with("  run "), "{overview}");
    let (_, help, _) = trial_in(Path::new("."), &["run", "--help"]);
    let options = help.lines().map(str::trim).filter(|line| line.starts_with("--"));
    let options = Vec::from_iter(options.filter_map(|line| line.split(' ').next()));
    assert_eq!(options[0], "--era", "{help}");
    let (_, last_section) = help.split_once("\nDebugging Trial:\n").expect("the heading exists");
    let debugging = last_section
        .lines()
        .map(str::trim)
        .filter(|line| line.starts_with("--timings") || line.starts_with("--log "));
    assert_eq!(debugging.count(), 2, "{help}");
    assert!(!last_section.contains("--zoom <"), "{help}");
}
