//! The eras of a scenario: those of its verdicts, each read once, with the rules it overrides.

use crate::scenario::cluster::ControllerKind;
use crate::scenario::file::Scenario;
use crate::scenario::problem::Problem;
use crate::scenario::source::{Found, Path};
use crate::scenario::words::Table;
use kafka::era::{Era, RELEASES, Release, WhyUnknown};
use kafka::rules::{Rules, UnknownRule};

/// One rule decided otherwise: its name and its value.
pub type Override = (String, String);

/// Reads `NAME=VALUE`.
///
/// # Errors
/// What was expected.
pub fn read_override(text: &str) -> Result<Override, String> {
    let (name, value) = text.split_once('=').ok_or("expected NAME=VALUE, as in truncation=to-epoch-end")?;
    let mut given = (name.trim().to_owned(), value.trim().to_owned());
    respell_override(&mut given);
    Ok(given)
}

/// Puts a rule and its value into lower case if they exist that way. Unknown names stay as they were typed, for the error.
pub(in crate::scenario) fn respell_override((rule, value): &mut Override) {
    let lower = (rule.to_ascii_lowercase(), value.to_ascii_lowercase());
    if Rules::of(RELEASES[0]).set(&lower.0, &lower.1).is_ok() {
        (*rule, *value) = lower;
    }
}

/// Reads an era that can run here.
///
/// # Errors
/// If Kafka never made it, with the ladder.
pub fn read(text: &str) -> Result<Era, Problem> {
    if text.trim().is_empty() {
        return Err(Problem::new("the era is empty").help(
            "expected a release, such as `2.8.1`, or a line, such as `2.8`, which means its last release",
        ));
    }
    let era = Era::parse(text).map_err(|unknown| {
        let problem = Problem::new(unknown.to_string());
        match unknown.why {
            WhyUnknown::NoVersion => problem.help(ladder()),
            WhyUnknown::BeforeTheFirst | WhyUnknown::NotOfItsLine(..) => problem,
        }
    })?;
    Ok(era)
}

/// Whether a run in this era has a quorum of controllers, and no ZooKeeper.
pub fn has_quorum(scenario: &Scenario, era: &Era) -> bool {
    !era.has_zookeeper() || scenario.cluster.controller == ControllerKind::KRaft
}

/// The releases that can run, in the ladder's order.
pub fn can_run() -> impl DoubleEndedIterator<Item = Release> + Clone {
    RELEASES.iter().copied()
}

/// Those that have ZooKeeper, which the museum is about, and searches of the library begin with.
pub fn with_zookeeper() -> impl DoubleEndedIterator<Item = Release> + Clone {
    RELEASES.iter().copied().filter(|release| Era::of(*release).has_zookeeper())
}

/// All releases that can run, a line each branch.
pub fn ladder() -> String {
    let mut lines: Vec<(String, Vec<String>)> = Vec::new();
    for release in can_run() {
        let line = release.line();
        match lines.last_mut() {
            Some((last, releases)) if *last == line => releases.push(release.to_string()),
            _ => lines.push((line, vec![release.to_string()])),
        }
    }
    let mut text = String::from("the ladder (a line alone means its last release):");
    for (line, releases) in lines {
        text += &format!("\n  {line:<7} {}", releases.join(" "));
    }
    text
}

/// Overrides rules of an era.
///
/// # Errors
/// The first that is unknown, or of a rule that an earlier one decides: its index and what is wrong.
pub fn override_rules(era: &mut Era, overrides: &[Override]) -> Result<(), (usize, Problem)> {
    for (index, (rule, value)) in overrides.iter().enumerate() {
        era.rules.set(rule, value).map_err(|unknown| (index, unknown_rule(&unknown)))?;
        if let Some((_, before)) = overrides[..index].iter().find(|(known, _)| known == rule) {
            let problem = Problem::new(format!("rule `{rule}` is decided twice: `{before}` and `{value}`"));
            return Err((index, problem.help("say it once")));
        }
    }
    Ok(())
}

fn unknown_rule(unknown: &UnknownRule) -> Problem {
    let rules = Rules::list();
    match unknown {
        UnknownRule::Rule(given) => Problem::new(format!("there is no rule `{given}`"))
            .near_or_list(given, rules.iter().map(|info| info.name)),
        UnknownRule::Value { rule, given } => {
            let values =
                rules.iter().find(|info| info.name == *rule).map_or(&[][..], |info| &info.values[..]);
            let names: Vec<&str> = values.iter().map(|value| value.name).collect();
            let problem = Problem::new(format!("`{given}` is not a value of rule `{rule}`"));
            let problem = match crate::scenario::problem::near(given, names.iter().copied()) {
                Some(near) => problem.help(format!("did you mean `{near}`?")),
                None => problem,
            };
            problem.help(format!("expected one of {}", crate::scenario::problem::list(&names)))
        }
    }
}

/// The eras of a scenario's verdicts, in order.
///
/// # Errors
/// An era that is unknown or stands there twice.
pub fn of(scenario: &Scenario) -> Result<Vec<Era>, Found> {
    let path = Path::default().key("verdicts");
    let mut eras: Vec<Era> = Vec::new();
    for name in scenario.verdicts.names() {
        let era = read(name).map_err(|problem| (path.name(name), problem))?;
        if eras.iter().any(|known| known.release == era.release) {
            let problem = Problem::new(format!("there are two verdicts for {era}"));
            return Err((path.name(name), problem));
        }
        eras.push(era);
    }
    if eras.is_empty() {
        let problem = Problem::new("there is no verdict").help("say what comes out: {\"2.8\": \"holds\"}");
        return Err((path, problem));
    }
    Ok(eras)
}

/// An era with the scenario's overrides.
///
/// # Errors
/// An override that cannot be.
pub fn apply(era: &mut Era, rules: &Table<String>) -> Result<(), Found> {
    override_rules(era, &rules.0).map_err(|(index, problem)| {
        let (rule, path) = (&rules.0[index].0, Path::default().key("rules"));
        let known = Rules::list().iter().any(|info| info.name == rule);
        (if known { path.key(rule) } else { path.name(rule) }, problem)
    })
}

/// Why a scenario cannot happen in an era, if its file says so.
pub fn why_not<'a>(scenario: &'a Scenario, era: &Era) -> Option<&'a str> {
    let since = |name: &str| {
        Release::line_range(name).map(|range| range.0).or_else(|| Some(Era::parse(name).ok()?.release))
    };
    let all = scenario.not_since.0.iter();
    let all = all.filter(|(name, _)| since(name).is_some_and(|since| since <= era.release));
    all.max_by_key(|(name, _)| since(name)).map(|(_, why)| why.as_str())
}

/// What stands under an era in a table of eras, else under the narrowest range that has it (`2.7.0..3.2`), else under `else`.
pub fn own<'a, T>(table: &'a Table<T>, era: &Era) -> Option<&'a T> {
    let release = |name: &str| Era::parse(name).ok().map(|era| era.release);
    // `2.8.2` says more than `2.8`, which also means it.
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

/// These two releases and all between them; none if they stand in the wrong order.
pub fn between(first: Release, last: Release) -> Vec<Release> {
    can_run().filter(|release| (first..=last).contains(release)).collect()
}

/// The era that a node runs in a run of `base`: its own, that of its kind, or the run's.
///
/// # Panics
/// If the releases of `cluster.eras` have not been checked.
pub fn of_node(scenario: &Scenario, base: &Era, node: &str) -> Era {
    let kind = match node.split_once('-') {
        Some(("broker", _)) => "brokers",
        Some(("producer" | "consumer", _)) => "clients",
        Some(("controller", _)) => "controllers",
        _ => return base.clone(),
    };
    let eras = &scenario.cluster.eras;
    let Some(own) = eras.get(node).or_else(|| eras.get(kind)) else { return base.clone() };
    let mut era = read(own).expect("releases of single nodes are checked before");
    apply(&mut era, &scenario.rules).expect("rules are checked before");
    era
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn no_rule_is_decided_twice() {
        let rules = |values: &[&str]| -> Vec<Override> {
            values.iter().map(|value| ("truncation".to_owned(), (*value).to_owned())).collect()
        };
        let mut era = read("2.8").unwrap();
        assert!(override_rules(&mut era, &rules(&["to-epoch-end"])).is_ok());
        for second in ["to-high-watermark", "to-epoch-end"] {
            let (index, problem) =
                override_rules(&mut era, &rules(&["to-epoch-end", second])).expect_err("it is decided twice");
            assert_eq!(index, 1);
            let said = format!("rule `truncation` is decided twice: `to-epoch-end` and `{second}`");
            assert_eq!(problem.what, said);
        }
    }

    #[test]
    fn an_unknown_era_brings_the_ladder() {
        let problem = read("7.7").unwrap_err();
        assert!(problem.help.last().unwrap().contains("\n  2.8     2.8.0 2.8.1 2.8.2"));
        assert!(problem.help.last().unwrap().contains("\n  4.0"));
        assert!(read("2.8.7").unwrap_err().help.is_empty());
        assert_eq!(read("2.0").unwrap().to_string(), "2.0.1");
    }
}
