//! Generates the documentation of:
//!
//! - The behaviours that differ between Kafka releases, in `docs/eras.md` and `docs/reference/`.
//! - The correctness properties, in `docs/properties.md`.
//! - The commands, in `docs/commands.md`.
//! - The profiles for random testing, in `docs/exploring.md`.
//! - The simulated APIs, in `docs/fidelity.md`.

use crate::pages;
use kafka::era::{RELEASES, Release, ReleaseRange};
use kafka::messages::ApiKey;
use kafka::rules::quorum::left_out::{LEFT_OUT, LeftOut};
use kafka::rules::{RuleInfo, Rules, Subject, plain_name};
use std::process::Command;
use trial::checkers::{PROPERTIES, PropertyInfo, PropertyKind};
use trial::explore::profile::AnyProfile;

const TEST: &str = "suite page";

fn assert_current(result: Result<(), String>) {
    result.unwrap_or_else(|why| panic!("{why}"));
}

/// Formats ranges of Kafka releases as text, for example `up to 2.6.3, 2.7.2, from 2.8.1 on`.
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

/// Returns the path, relative to `docs/`, of the page that lists how Kafka releases differ in the area `subject`. Bugs
/// that are deliberately added to test the simulator are listed in `docs/museum.md` instead.
fn rules_page(subject: Subject) -> Option<String> {
    let name = match subject {
        Subject::Copying => "replication",
        Subject::Committing => "isr",
        Subject::Answering => "leader",
        Subject::Storing => "storage",
        Subject::Controlling => "controller",
        Subject::Electing => "quorum",
        Subject::Clients => "clients",
        Subject::Producing => "producers",
        Subject::Compacting => "compaction",
        Subject::Members => "group-members",
        Subject::Coordinators => "group-coordinator",
        Subject::Transactions => "transactions",
        Subject::ShareGroups => "share-groups",
        Subject::Planted => return None,
    };
    Some(format!("reference/rules-{name}.md"))
}

/// Returns the table-of-contents entry for one behaviour that differs between Kafka releases.
fn rule_link(rule: &RuleInfo) -> String {
    let second_name = plain_name(rule.name).map(|name| format!(" (`{name}`)")).unwrap_or_default();
    format!("- [`{}`](#{}){second_name}\n", rule.name, pages::anchor(rule.name))
}

/// Returns the documentation of one behaviour that differs between Kafka releases. It describes the behaviour and says
/// what each release does.
fn rule_section(rule: &RuleInfo) -> String {
    let second_name = plain_name(rule.name).map(|name| format!("Also named `{name}`. ")).unwrap_or_default();
    let mut text = format!("\n## {}\n\n{second_name}{}\n\n", rule.name, rule.about);
    for value in &rule.values {
        let about = value.about.trim();
        text += &format!("- {}: `{}`. {about} ({})\n", releases(value.ranges), value.name, value.source);
    }
    text
}

const RULES_INTRODUCTION: &str = "\
Each rule is one decision that Kafka releases make differently. Each list item gives the releases, the rule's value in
those releases, and the KIP or KAFKA issue. [How releases differ](../eras.md) explains how to override a rule, and lists
the other subjects.
";

#[test]
fn the_rules_pages_list_every_rule() {
    let all = Rules::list();
    let mut index = String::from("| subject | rules |\n|---|---:|\n");
    let mut generated = Vec::new();
    for subject in Subject::ALL.iter().copied() {
        let Some(page) = rules_page(subject) else { continue };
        let rules = || all.iter().filter(move |rule| rule.subject == subject);
        let contents: String = rules().map(rule_link).collect();
        let sections: String = rules().map(rule_section).collect();
        let heading = subject.heading();
        index += &format!("| [{heading}]({page}) | {} |\n", rules().count());
        let path = format!("docs/{page}");
        let text = format!("# {heading} (rules)\n\n{RULES_INTRODUCTION}\n{contents}{sections}");
        assert_current(pages::whole(&path, &text, TEST));
        generated.push(path);
    }
    assert_current(pages::part("docs/eras.md", "rules", &index, TEST));
    let mut obsolete = pages::reference_pages();
    obsolete.retain(|page| page.starts_with("docs/reference/rules-") && !generated.contains(page));
    assert!(obsolete.is_empty(), "these pages belong to no subject; delete them: {obsolete:?}");
}

const LEFT_OUT_INTRODUCTION: &str = "\
# Fixes that are not modelled

Kafka has fixed more bugs in brokers, controllers and the KRaft quorum than [the rules](../eras.md) model. This page lists
the fixes since 3.3.1 that make no difference in Trial, grouped by reason. They are the rows of `src/fixes/brokers.tsv`
that give a reason.
";

#[test]
fn the_left_out_page_lists_every_fix_that_is_not_modelled() {
    let mut body = String::new();
    for LeftOut { why, fixes } in LEFT_OUT {
        body += &format!("\n## {why}\n\n| issue | fixed in | bug |\n|---|---|---|\n");
        body.extend(
            fixes
                .iter()
                .map(|(number, first_in, bug)| format!("| {number} | {first_in} | {} |\n", cell(bug))),
        );
    }
    let text = format!("{LEFT_OUT_INTRODUCTION}\n{}", pages::with_contents(&body));
    assert_current(pages::whole("docs/reference/left-out.md", &text, TEST));
}

/// Escapes text for a cell of a Markdown table.
fn cell(text: &str) -> String {
    text.replace('|', "\\|")
}

fn property(info: &PropertyInfo) -> String {
    // For an invariant of Kafka's protocol, start the description with the release that introduced it. The table rows
    // of other properties already say in which releases they apply.
    let is_of_releases = RELEASES.contains(&info.since) && info.since != Release::FIRST;
    let since = match info.kind {
        PropertyKind::Mechanism if is_of_releases => format!("from {} on: ", info.since),
        _ => String::new(),
    };
    format!("| `{}` | {since}{} | {} |\n", info.name, cell(info.claim), cell(info.excused))
}

#[test]
fn the_properties_page_lists_every_property() {
    let kinds = [
        (
            PropertyKind::Promise,
            "Promises",
            "Guarantees that Kafka gives its users. They are checked in every release.",
        ),
        (
            PropertyKind::Mechanism,
            "Mechanisms",
            "Invariants of Kafka's protocols. Each is checked from the release that introduced it, and in earlier \
             releases if a scenario lists it in `also_check`.",
        ),
        (
            PropertyKind::Liveness,
            "Liveness",
            "Claims that the cluster recovers. Each is checked at the end of a run, and only if a scenario lists it \
             in `also_check`. Such a scenario must give the cluster enough time at its end, without held messages \
             or cut links.",
        ),
    ];
    let mut body = String::new();
    for (kind, title, about) in kinds {
        body += &format!("\n## {title}\n\n{about}\n\n| property | claim | exceptions |\n|---|---|---|\n");
        body.extend(PROPERTIES.iter().filter(|info| info.kind == kind).map(property));
    }
    assert_current(pages::part("docs/properties.md", "properties", &pages::with_contents(&body), TEST));
}

/// Returns the name and description of each command that `trial --help` lists.
fn commands() -> Vec<(String, String)> {
    let mut trial = Command::new(env!("CARGO_BIN_EXE_trial"));
    let output =
        trial.arg("--help").env("NO_COLOR", "1").env_remove("COLUMNS").output().expect("trial starts");
    assert!(output.status.success(), "trial --help: {}", String::from_utf8_lossy(&output.stderr));
    let help = String::from_utf8(output.stdout).expect("the help text is UTF-8");
    let (_, list) = help.split_once("\nCommands:\n").expect("the help text lists commands");
    let mut commands: Vec<(String, String)> = Vec::new();
    for line in list.lines().take_while(|line| !line.is_empty()) {
        // A long description continues on lines that are indented further than the command names.
        if line.starts_with("   ") {
            let (_, about) = commands.last_mut().expect("the list starts with a command");
            *about += &format!(" {}", line.trim());
        } else {
            let (name, about) = line.trim().split_once(' ').expect("a command has a description");
            commands.push((name.to_owned(), about.trim().to_owned()));
        }
    }
    commands
}

#[test]
fn the_commands_page_lists_every_command() {
    let commands = commands();
    assert!(commands.len() > 10, "too few commands were found: {commands:?}");
    let mut text = String::from("| command | description |\n|---|---|\n");
    text.extend(commands.iter().map(|(name, about)| format!("| `trial {name}` | {}. |\n", cell(about))));
    assert_current(pages::part("docs/commands.md", "commands", &text, TEST));
}

#[test]
fn the_exploring_page_lists_every_profile() {
    let rows = AnyProfile::all().map(|profile| format!("| `{}` | {} |\n", profile.name(), profile.about()));
    let text = format!("| profile | faults and load |\n|---|---|\n{}", rows.collect::<String>());
    assert_current(pages::part("docs/exploring.md", "profiles", &text, TEST));
}

#[test]
fn the_fidelity_page_lists_every_api() {
    let mut text = String::from("| key | API | since | versions |\n|---:|---|---|---|\n");
    for api in ApiKey::ALL.iter().filter(|api| api.key() >= 0) {
        let mut known = RELEASES.iter().filter_map(|release| Some((release, api.newest_version(*release)?)));
        let Some((since, first)) = known.next() else { continue };
        let last = known.next_back().map_or(first, |(_, last)| last);
        text += &format!("| {} | {} | {since} | {first} to {last} |\n", api.key(), api.name());
    }
    assert_current(pages::part("docs/fidelity.md", "apis", &text, TEST));
}
