//! The pages that list what Trial knows: rules by subject (`docs/eras.md`), properties (`docs/properties.md`), commands
//! (`docs/commands.md`), profiles (in `docs/exploring.md`), and the APIs that nodes speak (in `docs/fidelity.md`).

use crate::pages;
use kafka::era::{RELEASES, Release, ReleaseRange};
use kafka::messages::ApiKey;
use kafka::rules::quorum::left_out::{LEFT_OUT, LeftOut};
use kafka::rules::{RuleInfo, Rules, Subject};
use std::process::Command;
use trial::checkers::{PROPERTIES, PropertyInfo, PropertyKind};
use trial::explore::profile::Profile;

const TEST: &str = "suite page";

fn hold(result: Result<(), String>) {
    result.unwrap_or_else(|why| panic!("{why}"));
}

/// The releases of these ranges, in words.
fn releases(ranges: &[ReleaseRange]) -> String {
    let is_in: Vec<bool> = RELEASES.iter().map(|release| release.is_in(ranges)).collect();
    let mut parts = Vec::new();
    let mut first = 0;
    for run in is_in.chunk_by(|one, next| one == next) {
        let last = first + run.len() - 1;
        if run[0] {
            parts.push(match (first == 0, last == RELEASES.len() - 1) {
                (true, true) => "in every release".to_owned(),
                (true, false) => format!("up to {}", RELEASES[last]),
                (false, true) => format!("from {} on", RELEASES[first]),
                (false, false) if first == last => RELEASES[first].to_string(),
                (false, false) => format!("{} to {}", RELEASES[first], RELEASES[last]),
            });
        }
        first = last + 1;
    }
    match parts.is_empty() {
        true => "in no release".to_owned(),
        false => parts.join(", "),
    }
}

fn rule(rule: &RuleInfo) -> String {
    let mut text = format!("\n### {}\n\n{}\n\n", rule.name, rule.about);
    for value in &rule.values {
        let about = value.about.trim();
        text += &format!("- {}: `{}`. {about} ({})\n", releases(value.ranges), value.name, value.source);
    }
    text
}

#[test]
fn the_page_of_eras_has_every_rule() {
    let rules = Rules::list();
    let mut text = String::new();
    for subject in Subject::ALL.iter().filter(|subject| **subject != Subject::Planted) {
        text += &format!("\n## {}\n", subject.heading());
        text.extend(rules.iter().filter(|rule| rule.subject == *subject).map(rule));
    }
    hold(pages::part("docs/eras.md", "rules", text.trim_start(), TEST));
}

#[test]
fn the_page_of_eras_says_what_is_left_out() {
    let mut text = String::new();
    for LeftOut { why, fixes } in LEFT_OUT {
        text += &format!("\n{why}:\n\n| fixed by | first in | the flaw |\n|---|---|---|\n");
        text.extend(
            fixes.iter().map(|(number, first_in, flaw)| format!("| {number} | {first_in} | {flaw} |\n")),
        );
    }
    hold(pages::part("docs/eras.md", "left out", text.trim_start(), TEST));
}

fn cell(text: &str) -> String {
    text.replace('|', "\\|")
}

fn property(info: &PropertyInfo) -> String {
    // One that no release puts in force for everybody says itself where it holds.
    let is_of_releases = RELEASES.contains(&info.since) && info.since != Release::FIRST;
    let since = match info.kind {
        PropertyKind::Mechanism if is_of_releases => format!("from {} on: ", info.since),
        _ => String::new(),
    };
    format!("| `{}` | {since}{} | {} |\n", info.name, cell(info.claim), cell(info.excused))
}

#[test]
fn the_page_of_properties_has_every_claim() {
    let kinds = [
        (
            PropertyKind::Promise,
            "Promises",
            "What Kafka promises to its users. Checked in every release.",
            "exceptions",
        ),
        (
            PropertyKind::Mechanism,
            "Mechanisms",
            "Rules of the protocol. Checked from the release that introduced each, or earlier where a scenario names it in \
             `in_force`.",
            "exceptions",
        ),
        (
            PropertyKind::Liveness,
            "Liveness",
            "The cluster recovers. Checked at the end of a run, and only where a scenario names the property in `in_force`. Such \
             a scenario must give the cluster enough time at its end, and must not hold messages or cut links then.",
            "exceptions",
        ),
    ];
    let mut text = String::new();
    for (kind, title, about, excused) in kinds {
        text += &format!("\n## {title}\n\n{about}\n\n| property | claim | {excused} |\n|---|---|---|\n");
        let own = PROPERTIES.iter().filter(|info| info.kind == kind);
        text.extend(own.map(property));
    }
    hold(pages::part("docs/properties.md", "properties", text.trim_start(), TEST));
}

/// What `trial` prints for these arguments, without spaces at the ends of lines.
fn said(arguments: &[&str]) -> String {
    let mut trial = Command::new(env!("CARGO_BIN_EXE_trial"));
    let output =
        trial.args(arguments).env("NO_COLOR", "1").env_remove("COLUMNS").output().expect("it starts");
    assert!(output.status.success(), "trial {arguments:?}: {}", String::from_utf8_lossy(&output.stderr));
    let text = String::from_utf8(output.stdout).expect("help is text");
    text.lines().map(|line| format!("{}\n", line.trim_end())).collect()
}

/// The options of a help text: each with the lines that describe it.
fn options(help: &str) -> Vec<String> {
    let section = help.split_once("\nOptions:\n").map_or("", |(_, rest)| rest);
    let is_over = |line: &&str| line.is_empty() || line.starts_with(' ');
    let mut options: Vec<String> = Vec::new();
    for line in section.lines().take_while(is_over) {
        if line.trim_start().starts_with('-') && !line.starts_with("          ") {
            options.push(String::new());
        }
        if let Some(option) = options.last_mut() {
            *option += &format!("{line}\n");
        }
    }
    options.iter().map(|option| format!("{}\n", option.trim_end())).collect()
}

#[test]
fn the_page_of_commands_is_what_help_says() {
    let help = said(&["--help"]);
    let shared = options(&help);
    assert!(shared.len() > 2, "{help}");
    let commands = help.split_once("\nCommands:\n").expect("there are commands").1;
    let names = commands.lines().take_while(|line| !line.is_empty());
    let names = names.filter(|line| line.starts_with("  ") && !line.starts_with("   "));
    let mut text = format!("## trial\n\n```\n{}\n```\n", help.trim_end());
    for name in names.filter_map(|line| line.split_whitespace().next()).filter(|name| *name != "help") {
        let mut own = said(&[name, "--help"]);
        // Options that every command has are told once, above.
        shared.iter().for_each(|option| own = own.replacen(option, "", 1));
        while own.contains("\n\n\n") {
            own = own.replace("\n\n\n", "\n\n");
        }
        let own = own.replace("\nOptions:\n\n ", "\nOptions:\n ").replace("\nOptions:\n\n", "\n");
        text += &format!("\n## trial {name}\n\n```\n{}\n```\n", own.trim_end());
    }
    hold(pages::part("docs/commands.md", "help", &text, TEST));
}

#[test]
fn the_page_of_exploring_lists_every_profile() {
    let rows = Profile::ALL.map(|profile| format!("| `{profile}` | {} |\n", profile.about()));
    let text = format!("| profile | faults and load |\n|---|---|\n{}", rows.concat());
    hold(pages::part("docs/exploring.md", "profiles", &text, TEST));
}

#[test]
fn the_page_of_fidelity_lists_every_api() {
    let mut text = String::from("| key | API | since | versions |\n|---:|---|---|---|\n");
    for api in ApiKey::ALL.iter().filter(|api| api.key() >= 0) {
        let mut known = RELEASES.iter().filter_map(|release| Some((release, api.newest_version(*release)?)));
        let Some((since, first)) = known.next() else { continue };
        let last = known.next_back().map_or(first, |(_, last)| last);
        text += &format!("| {} | {} | {since} | {first} to {last} |\n", api.key(), api.name());
    }
    hold(pages::part("docs/fidelity.md", "apis", &text, TEST));
}
