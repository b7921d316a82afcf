//! Finds built-in scenarios that demonstrate the Kafka issues (KIP or KAFKA numbers) that an upgrade fixes or
//! introduces.
//!
//! A scenario is a candidate for an issue if the scenario's list of further reading (`read`) names one of these:
//!
//! - The issue itself.
//! - A rule that this issue, and no other issue, changes in the upgrade.
//!
//! Each candidate is run in both releases. If the results differ, two more runs check that the issue is the cause. Each
//! of these runs uses one release, but takes the rules that the issue changes from the other release. If neither result
//! changes, the candidate is rejected.

use super::changes::Upgrade;
use crate::commands::variants::Variants;
use crate::input::parse;
use crate::output::find::{Story, what_is_read};
use crate::output::run_report;
use kafka::era::{Era, Release};
use kafka::fixes::Fix;
use kafka::rules::{Rules, is_minor};
use kafka::time::Micros;
use simulator::language::builtin::SCENARIOS;
use simulator::language::check::validate::ValidScenario;
use simulator::runner::{Budget, first_era, run_regardless_within, seed_of};
use std::collections::BTreeMap;
use std::path::PathBuf;

/// A built-in scenario that demonstrates a change between two releases.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Seen {
    /// The name of the built-in scenario.
    pub story: &'static str,
    /// The scenario's result before and after the upgrade, as text.
    pub came: [String; 2],
    /// The names of the rules that make this scenario's result differ between the two releases. They are all changed by
    /// one KIP or Kafka issue, the one that the scenario demonstrates.
    pub rules: Vec<&'static str>,
}

/// The parts of a run's result that matter to Kafka users.
#[derive(Clone, Debug)]
struct RunSummary {
    /// A count for each kind of problem in a run, such as violations, lost records and failed requests. The most severe
    /// kind comes first.
    damage: Vec<u64>,
    /// The run's violated properties and lost records, as text.
    judged: String,
    /// The client statistics of the run, as text.
    clients: String,
}

/// The maximum number of events in one run. Built-in scenarios need far fewer.
const MOST_EVENTS: u64 = 300_000;

impl RunSummary {
    /// Runs a scenario in the Kafka release `release`, and summarizes the result. The rules named in `rules` are
    /// switched to work as they do in the release `old`.
    ///
    /// Returns `None` if the run does not finish within `events` events. Also returns `None` if the scenario itself
    /// overrides a rule, because the run would then not show how the release behaves.
    fn of(
        events: u64,
        ready: &ValidScenario,
        release: Release,
        rules: &[&'static str],
        old: Release,
    ) -> Option<RunSummary> {
        let mut era = Era::of(release);
        if *first_era(ready) != era {
            return None;
        }
        for (rule, value) in Era::of(old).rules.values().into_iter().filter(|(rule, _)| rules.contains(rule))
        {
            era.rules.set(rule, value).expect("a release uses only valid rule values");
        }
        let budget = Budget { events, ..Budget::default() };
        let result = run_regardless_within(ready, &era, seed_of(ready, None), budget)?;
        let figures = &result.figures;
        let stuck = result.experience().stuck;
        let idle = figures.waited() + figures.leaderless() + figures.unread();
        Some(RunSummary {
            damage: vec![
                result.verdict.violates.len() as u64,
                figures.lost,
                figures.failed() + stuck.unanswered + stuck.never_sent,
                [&figures.failed_polls, &figures.failed_commits, &figures.failed_calls]
                    .into_iter()
                    .flat_map(BTreeMap::values)
                    .sum(),
                figures.not_read() + figures.read_again,
                idle.0 / WAIT_UNIT.0,
            ],
            judged: run_report::judged(&result),
            clients: result.clients_in_words(),
        })
    }

    /// Returns one description for each of two runs, so that a reader can compare them. If the runs differ in their
    /// violated properties or lost records, describes those. Otherwise describes each run's client statistics.
    fn apart(one: &RunSummary, other: &RunSummary) -> [String; 2] {
        match one.judged == other.judged {
            true => [one.clients.clone(), other.clients.clone()],
            false => [one.judged.clone(), other.judged.clone()],
        }
    }
}

/// The granularity at which the total waiting time of clients is compared between two Kafka releases. Each total is
/// rounded down to a multiple of this duration, so that most small differences in timing are ignored.
const WAIT_UNIT: Micros = Micros(5_000_000);

/// A built-in scenario whose result differs between the two Kafka releases of an upgrade, with its result in each.
struct DifferingStory {
    ready: [ValidScenario; 2],
    came: [RunSummary; 2],
}

fn differing_story(story: &str, upgrade: &Upgrade) -> Option<DifferingStory> {
    let path = PathBuf::from(format!("{SCENARIOS}/{story}.json"));
    let in_release = |release: Release| {
        let ready = parse::read(&path, Some(&Era::of(release)), &[]).ok()?;
        let came = RunSummary::of(MOST_EVENTS, &ready, release, &[], release)?;
        Some((ready, came))
    };
    let ((old, before), (new, after)) = (in_release(upgrade.from)?, in_release(upgrade.to)?);
    (before.damage != after.damage).then_some(DifferingStory { ready: [old, new], came: [before, after] })
}

/// The effect of an upgrade on a user's scenario.
pub(crate) struct Effect {
    /// Whether the result for clients is worse after the upgrade.
    pub is_worse: bool,
    /// The names of the rules that cause the scenario's different result after the upgrade. Each of them is enough on
    /// its own to change the result.
    pub rules: Vec<&'static str>,
}

/// Returns how an upgrade changes the result of a scenario, or `None` if clients see the same result in both releases.
/// The scenario must be validated for both releases. `events` is the approximate number of events in one run.
pub(crate) fn effect(upgrade: &Upgrade, [old, new]: [&ValidScenario; 2], events: u64) -> Option<Effect> {
    let events = MOST_EVENTS + 4 * events;
    let damage = |ready, release, rules: &[&'static str], other| {
        Some(RunSummary::of(events, ready, release, rules, other)?.damage)
    };
    let (from, to) = (upgrade.from, upgrade.to);
    let (before, after) = (damage(old, from, &[], to)?, damage(new, to, &[], from)?);
    // Find the most severe kind of problem (violations, then lost records, and so on) whose count differs between the
    // two releases. That count alone decides whether the upgrade makes the result worse. Client waiting time is
    // compared last, because it varies with the exact timing of a run.
    let kind = before.iter().zip(&after).position(|(before, after)| before != after)?;
    let names: Vec<&'static str> =
        Rules::list().iter().map(|rule| rule.name).filter(|rule| !is_minor(rule)).collect();
    let changed = upgrade.changed(&names);
    let is_as =
        |damage: Option<Vec<u64>>, other: &[u64]| damage.is_some_and(|damage| damage[kind] == other[kind]);
    let mut rules = deciding_rules(&changed, &|rules| is_as(damage(new, to, rules, from), &before));
    if rules.is_empty() {
        rules = deciding_rules(&changed, &|rules| is_as(damage(old, from, rules, to), &after));
    }
    Some(Effect { is_worse: after[kind] > before[kind], rules })
}

/// Uses bisection to find each rule in `rules` that is enough on its own to change a scenario's result. The callback
/// `is_so` returns whether the result changes when the given rules are switched to those of the other release.
fn deciding_rules(rules: &[&'static str], is_so: &dyn Fn(&[&'static str]) -> bool) -> Vec<&'static str> {
    match rules {
        [] => Vec::new(),
        _ if !is_so(rules) => Vec::new(),
        [one] => vec![one],
        _ => rules.chunks(rules.len().div_ceil(2)).flat_map(|half| deciding_rules(half, is_so)).collect(),
    }
}

/// Maps each Kafka issue (KIP or KAFKA number) that an upgrade affects to a built-in scenario that demonstrates the
/// issue. Issues without such a scenario are left out.
pub fn stories(upgrade: &Upgrade) -> BTreeMap<&'static str, Seen> {
    let stories = Story::all();
    let changes: Vec<(&'static Fix, Vec<&'static str>)> = upgrade
        .gone
        .iter()
        .chain(&upgrade.new)
        .map(|fix| (*fix, upgrade.changed(fix.rules())))
        .filter(|(_, rules)| !rules.is_empty())
        .collect();
    let shows_change = |story: &Story, (fix, rules): &(&'static Fix, Vec<&'static str>)| {
        let is_only = |rule: &str| {
            changes.iter().all(|(other, its)| other.number == fix.number || !its.contains(&rule))
        };
        let is_its_rule = |read: &str| rules.contains(&read) && is_only(read);
        let names = |read: &String| *read == fix.number || is_its_rule(&what_is_read(read));
        story.read.iter().any(names)
    };
    let relevant: Vec<&Story> =
        stories.iter().filter(|story| changes.iter().any(|change| shows_change(story, change))).collect();
    let differ =
        Variants::new(&relevant, None).map(|story| Some((story.name, differing_story(story.name, upgrade)?)));
    let differ = BTreeMap::from_iter(differ.into_iter().flatten());
    let shows = |change: &(&'static Fix, Vec<&'static str>)| {
        let (fix, rules) = change;
        // Prefer a scenario that cites the Kafka issue to a scenario that only names the changed rule.
        let mut candidates: Vec<&&Story> = relevant
            .iter()
            .filter(|story| differ.contains_key(story.name) && shows_change(story, change))
            .collect();
        candidates.sort_by_key(|story| !story.read.contains(&fix.number));
        candidates.into_iter().find_map(|story| {
            let DifferingStory { ready: [old, new], came: [before, after] } = &differ[story.name];
            // The scenario demonstrates a Kafka bug only if its result is worse in the release that has the bug.
            let is_shown = (before.damage > after.damage) == fix.is_flaw_of(upgrade.from);
            let changes = |ready, release, other, came: &RunSummary| {
                RunSummary::of(MOST_EVENTS, ready, release, rules, other)
                    .is_some_and(|swapped| swapped.damage != came.damage)
            };
            let makes_it = is_shown
                && (changes(new, upgrade.to, upgrade.from, after)
                    || changes(old, upgrade.from, upgrade.to, before));
            makes_it.then(|| Seen {
                story: story.name,
                came: RunSummary::apart(before, after),
                rules: rules.clone(),
            })
        })
    };
    let found = Variants::new(&changes, None).map(|change| Some((change.0.number.as_str(), shows(change)?)));
    found.into_iter().flatten().collect()
}
