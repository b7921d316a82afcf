//! Parses the Kafka versions in a scenario file. Each expected result is given for a Kafka version, and individual
//! nodes can have their own version.
//!
//! This module also applies the file's `rules` key, which overrides individual behaviours that differ between Kafka
//! versions.

use crate::language::grammar::cluster::ControllerKind;
use crate::language::grammar::file::Scenario;
use crate::language::grammar::forms::Sentence;
use crate::language::grammar::words::Table;
use crate::language::syntax::problem::{Found, Problem};
use crate::language::syntax::source::Path;
use kafka::era::{Era, RELEASES, Release, WhyUnknown};
use kafka::rules::{MISSING_CHECK, Rules, UnknownRule, original_name, plain_name};
use kafka::safety::SafetyCheck;

/// An override of a behaviour that differs between Kafka releases: the name of the behaviour and its new value.
pub type Override = (String, String);

/// Parses `NAME=VALUE` as an override of a behaviour that differs between Kafka releases.
///
/// # Errors
/// A message with the expected form, if the text has no `=`.
pub fn read_override(text: &str) -> Result<Override, String> {
    let (name, value) = text.split_once('=').ok_or("expected NAME=VALUE, as in truncation=to-epoch-end")?;
    let mut given = (name.trim().to_owned(), value.trim().to_owned());
    respell_override(&mut given);
    Ok(given)
}

/// Normalizes a user's `NAME=VALUE` override of a behaviour that differs between Kafka releases. Converts the name and
/// the value to lower case. If the name is an alias, replaces it with the behaviour's original name.
///
/// An invalid override is left unchanged, so that the error message shows what the user wrote.
pub fn respell_override((rule, value): &mut Override) {
    let lower = (rule.to_ascii_lowercase(), value.to_ascii_lowercase());
    if Rules::of(RELEASES[0]).set(&lower.0, &lower.1).is_ok() {
        (*rule, *value) = (original_name(&lower.0).to_owned(), lower.1);
    }
}

/// Parses a Kafka release (`2.8.1`) or a release line (`2.8`) that Trial can run.
///
/// # Errors
/// If Kafka has no such release. For an unknown version, the help lists all releases.
pub fn read(text: &str) -> Result<Era, Problem> {
    if text.trim().is_empty() {
        return Err(Problem::new("the Kafka release name is empty").help(
            "expected a release such as `2.8.1`, or a release line such as `2.8`, which means the \
                 last patch release of that line",
        ));
    }
    Era::parse(text).map_err(|unknown| {
        let problem = Problem::new(unknown.to_string());
        match unknown.why {
            WhyUnknown::NoVersion => problem.help(release_list()),
            WhyUnknown::BeforeTheFirst | WhyUnknown::NotOfItsLine(..) => problem,
        }
    })
}

/// Returns whether a run of the scenario in this release uses KRaft instead of ZooKeeper.
pub fn has_quorum(scenario: &Scenario, era: &Era) -> bool {
    !era.has_zookeeper() || scenario.cluster.controller == ControllerKind::KRaft
}

/// Returns the releases that Trial can run, oldest first.
pub fn can_run() -> impl DoubleEndedIterator<Item = Release> + Clone {
    RELEASES.iter().copied()
}

/// Returns the Kafka releases that support ZooKeeper.
///
/// Trial uses these releases to reproduce known replication and client bugs. Trial's library API simulates the newest
/// of these releases by default.
pub fn with_zookeeper() -> impl DoubleEndedIterator<Item = Release> + Clone {
    RELEASES.iter().copied().filter(|release| Era::of(*release).has_zookeeper())
}

/// Formats all Kafka releases that Trial can run, with one row for each release line, such as 2.8.
pub fn release_list() -> String {
    let mut text =
        String::from("the supported Kafka releases (a version such as 2.8 means its last patch release):");
    for releases in RELEASES.chunk_by(|one, next| one.line() == next.line()) {
        let release_line = releases[0].line();
        let patch_releases = releases.iter().map(Release::to_string).collect::<Vec<_>>().join(" ");
        text += &format!("\n  {release_line:<7} {patch_releases}");
    }
    text
}

/// Applies `overrides` to the Kafka release `era`. Each override sets one rule (a behaviour that differs between
/// releases) to a new value.
///
/// # Errors
/// If an override has an unknown rule or value, or sets a rule for the second time. The error includes the index of
/// that override.
pub fn override_rules(era: &mut Era, overrides: &[Override]) -> Result<(), (usize, Problem)> {
    for (index, (rule, value)) in overrides.iter().enumerate() {
        era.rules.set(rule, value).map_err(|unknown| (index, unknown_rule(rule, &unknown)))?;
        let behaviour_name = original_name(rule);
        let earlier = overrides[..index].iter().find(|(known, _)| original_name(known) == behaviour_name);
        if let Some((_, first_value)) = earlier {
            let second_value = value;
            let problem = Problem::new(format!(
                "rule `{behaviour_name}` is set twice: `{first_value}` and `{second_value}`"
            ));
            let alias_hint = plain_name(behaviour_name)
                .map(|alias| format!("; `{alias}` and `{behaviour_name}` name the same Kafka behaviour"))
                .unwrap_or_default();
            return Err((
                index,
                problem.help(format!(
                    "remove one of the two overrides: a rule (a Kafka behaviour that differs \
                         between releases) can have only one value{alias_hint}"
                )),
            ));
        }
    }
    Ok(())
}

/// Builds the error for an invalid override of a behaviour that differs between Kafka releases. Either the behaviour's
/// name or its new value is unknown. `behaviour_name` is the name as the user wrote it.
fn unknown_rule(behaviour_name: &str, unknown: &UnknownRule) -> Problem {
    let rules = Rules::list();
    match unknown {
        UnknownRule::Rule(kafka_behaviour) => Problem::new(format!("there is no rule `{kafka_behaviour}`"))
            .near_or_list(kafka_behaviour, rule_names()),
        UnknownRule::Value { rule: MISSING_CHECK, given } => {
            Problem::new(format!("there is no safety check `{given}`"))
                .near_or_list(given, SafetyCheck::all().map(SafetyCheck::name))
        }
        UnknownRule::Value { rule, given } => {
            let values =
                rules.iter().find(|info| info.name == *rule).map_or(&[][..], |info| &info.values[..]);
            let names: Vec<&str> = values.iter().map(|value| value.name).collect();
            let problem = Problem::new(format!("`{given}` is not a value of rule `{behaviour_name}`"));
            let problem = match crate::language::syntax::problem::near(given, names.iter().copied()) {
                Some(near) => problem.help(format!("did you mean `{near}`?")),
                None => problem,
            };
            let valid_values = crate::language::syntax::problem::list(&names);
            problem.help(format!("expected one of {valid_values}"))
        }
    }
}

/// Returns the names, including aliases, of all rules. A rule is a behaviour that differs between Kafka releases.
pub fn rule_names() -> impl Iterator<Item = &'static str> {
    Rules::list().into_iter().flat_map(|info| [Some(info.name), plain_name(info.name)]).flatten()
}

/// Returns the Kafka releases for which a scenario gives an expected result (`verdicts`), in order.
///
/// # Errors
/// If `verdicts` is empty, or if a release is unknown or appears twice.
pub fn of(scenario: &Scenario) -> Result<Vec<Era>, Found> {
    let path = Path::default().key("verdicts");
    let mut eras: Vec<Era> = Vec::new();
    for name in scenario.verdicts.names() {
        let era = read(name).map_err(|problem| (path.name(name), problem))?;
        if eras.iter().any(|known| known.release == era.release) {
            let problem = Problem::new(format!("`verdicts` has two expected results for release {era}"));
            return Err((path.name(name), problem));
        }
        eras.push(era);
    }
    if eras.is_empty() {
        let problem = Problem::new("the scenario has no expected result in `verdicts`")
            .help("for example, {\"2.8\": \"holds\"} expects no violations and no lost records in 2.8");
        return Err((path, problem));
    }
    Ok(eras)
}

/// Overrides behaviours of the Kafka release `era` with the values under the `rules` key of a scenario file.
///
/// # Errors
/// If an override is invalid.
pub fn apply(era: &mut Era, rules: &Table<String>) -> Result<(), Found> {
    override_rules(era, &rules.0).map_err(|(index, problem)| {
        let (rule, path) = (&rules.0[index].0, Path::default().key("rules"));
        let known = rule_names().any(|name| name == rule);
        (if known { path.key(rule) } else { path.name(rule) }, problem)
    })
}

/// Returns the scenario file's explanation of why the scenario cannot happen in the Kafka release `era`, if there is
/// one. An explanation under the file's `impossible_since` key applies to its release and to all later releases.
pub fn why_impossible<'a>(impossible_since: &'a Table<String>, era: &Era) -> Option<&'a str> {
    let since = |name: &str| {
        Release::line_range(name).map(|range| range.0).or_else(|| Some(Era::parse(name).ok()?.release))
    };
    let all =
        impossible_since.0.iter().filter(|(name, _)| since(name).is_some_and(|since| since <= era.release));
    all.max_by_key(|(name, _)| since(name)).map(|(_, why)| why.as_str())
}

/// Looks up the Kafka release `era` in `table`, a scenario file's map from release to value. The keys are tried in this
/// order:
///
/// 1. the release itself;
/// 2. the narrowest range that contains the release, such as `2.7.0..3.2`;
/// 3. `else`.
pub fn own<'a, T>(table: &'a Table<T>, era: &Era) -> Option<&'a T> {
    let release = |name: &str| Era::parse(name).ok().map(|era| era.release);
    // Two keys may name the same Kafka release: `2.8` means the last patch release, `2.8.2`. Prefer the longer key,
    // which has the full version.
    let own = table.0.iter().filter(|(name, _)| release(name) == Some(era.release));
    let own = own.max_by_key(|(name, _)| name.len());
    let in_range = || {
        let around = table.0.iter().filter_map(|(name, value)| {
            let (first, last) = name.split_once("..")?;
            let range = between(release(first)?, release(last)?);
            range.contains(&era.release).then_some(((range.len(), name), value))
        });
        around.min_by_key(|(width, _)| *width).map(|(_, value)| value)
    };
    own.map(|(_, value)| value).or_else(in_range).or_else(|| table.get("else"))
}

/// Returns the releases from `first` to `last`, inclusive. Empty if `first` is newer than `last`.
pub fn between(first: Release, last: Release) -> Vec<Release> {
    can_run().filter(|release| (first..=last).contains(release)).collect()
}

/// Returns the Kafka release that a node runs. The first of these that exists applies:
///
/// 1. The node's own entry in the scenario file's `cluster.eras`.
/// 2. The entry for the node's type in `cluster.eras`: `brokers`, `clients` or `controllers`.
/// 3. `base`, the release in which the scenario is run.
///
/// # Panics
/// If `cluster.eras` has not been validated.
pub fn of_node(scenario: &Scenario, base: &Era, node: &str) -> Era {
    let kind = match node.split_once('-') {
        Some(("broker", _)) => "brokers",
        Some(("producer" | "consumer", _)) => "clients",
        Some(("controller", _)) => "controllers",
        _ if scenario.cluster.clients.get(node).is_some() => "clients",
        _ => return base.clone(),
    };
    let eras = &scenario.cluster.eras;
    let Some(own) = eras.get(node).or_else(|| eras.get(kind)) else { return base.clone() };
    let mut era = read(own).expect("the releases of nodes were validated");
    apply(&mut era, &scenario.rules).expect("the rule overrides were validated");
    era
}

impl Sentence {
    /// Returns the text that the scenario file gives for the Kafka release `era`, if there is one.
    pub fn text(&self, era: &Era) -> Option<&str> {
        match self {
            Sentence::Always(text) => Some(text),
            Sentence::InEra(table) => own(table, era).map(String::as_str),
        }
    }
}
