//! Finds the built-in scenarios that end worse after an upgrade: they lose more records, or violate another property.
//!
//! The verdicts in the scenario files select the candidates. Each candidate is then run in both releases, because a
//! file need not list either of them.

use super::features::Features;
use crate::commands::variants::Variants;
use crate::input::parse::parse;
use crate::output::run_report::judged;
use kafka::era::{Era, Release};
use kafka::metadata::features;
use simulator::checkers::PROPERTIES;
use simulator::checkers::findings::PropertyKind;
use simulator::language::builtin;
use simulator::language::check::eras::{self, has_quorum};
use simulator::language::grammar::file::{DeclaredLoss, Scenario, Verdict};
use simulator::language::grammar::step::Step;
use simulator::language::grammar::words::{Setting, Table};
use simulator::language::syntax::source::Source;
use simulator::runner::validation::validate;
use simulator::runner::{first_era, run, seed_of};
use std::cmp::Reverse;
use std::sync::Arc;

/// A built-in scenario that ends worse after an upgrade.
#[derive(Clone, Debug)]
pub struct Worse {
    pub(crate) story: &'static str,
    pub(crate) title: String,
    /// What happens only after the upgrade, without the names of records and properties.
    pub harm: String,
    /// The scenario's lesson, or its title if it has none.
    pub lesson: String,
    /// The lost records and violated properties before and after the upgrade, as text.
    pub results: [String; 2],
    /// Whether the cluster used ZooKeeper in one release and KRaft in the other.
    pub changes_control_plane: bool,
    /// The features that the scenario uses.
    pub(crate) features: Features,
    /// The KRaft features that the scenario needs to end worse, and that the user would have to raise.
    pub needs: Vec<String>,
    loses_more: bool,
    violates_more: bool,
}

/// The parts of a user's cluster that an upgrade of its brokers does not change.
pub(crate) struct Unchanged {
    pub clients: Release,
    /// The levels of the KRaft features that the user has chosen.
    pub features: Table<Setting>,
}

/// Describes violated properties without their names. Invariants of Kafka's protocol are described only if no guarantee
/// to users is broken.
pub(crate) fn violations_in_words(names: &[String]) -> String {
    let mut violated: Vec<_> =
        PROPERTIES.iter().filter(|info| names.iter().any(|name| name == info.name)).collect();
    if violated.iter().any(|info| info.kind != PropertyKind::Mechanism) {
        violated.retain(|info| info.kind != PropertyKind::Mechanism);
    }
    // The loss of a record says more than the incomplete replicas that have led to it.
    if violated.iter().any(|info| info.name == "acked-durable") {
        violated.retain(|info| !["leader-completeness", "candidate-completeness"].contains(&info.name));
    }
    violated.iter().map(|info| info.broken).collect::<Vec<_>>().join(", and ")
}

/// Returns the built-in scenarios that end worse in `to` than in `from`. Those that lose more records come first. With
/// `unchanged`, a scenario must also end worse if these parts of its cluster stay as they are.
pub(crate) fn worse_stories(
    from: Release,
    to: Release,
    unchanged: Option<&Unchanged>,
    threads: Option<usize>,
) -> Vec<Worse> {
    let all: Vec<_> = builtin::scenarios().collect();
    let found = Variants::new(&all, threads).map(|&story| {
        let worse = worse_story(story, from, to, None)?;
        let Some(unchanged) = unchanged else { return Some(worse) };
        let worse = worse_story(story, from, to, Some(unchanged))?;
        Some(Worse { needs: needed_features(story, from, to, unchanged), ..worse })
    });
    let mut found = Vec::from_iter(found.into_iter().flatten());
    found
        .sort_by_key(|worse| (Reverse((worse.loses_more, worse.violates_more)), worse.changes_control_plane));
    found
}

/// Returns the KRaft features that are higher in a new cluster of `to`, and without which a scenario is not worse.
fn needed_features(
    story: (&'static str, &str),
    from: Release,
    to: Release,
    unchanged: &Unchanged,
) -> Vec<String> {
    let [before, after] = [from, to].map(|release| features::of_new_cluster(release, &Default::default()));
    let mut needed = Vec::new();
    for (name, level) in after.iter().filter(|(name, _)| &***name != "metadata.version") {
        let old_level = before.get(name).copied().unwrap_or(0);
        let mut features = unchanged.features.clone();
        if old_level < *level
            && features.add(name.to_string(), Setting(old_level.to_string())).is_ok()
            && worse_story(story, from, to, Some(&Unchanged { clients: unchanged.clients, features }))
                .is_none()
        {
            needed.push(name.to_string());
        }
    }
    needed
}

/// Takes the name and the text of a built-in scenario, and returns how it ends if that is worse in `to` than in `from`.
fn worse_story(
    (story, text): (&'static str, &str),
    from: Release,
    to: Release,
    unchanged: Option<&Unchanged>,
) -> Option<Worse> {
    let parsed = parse(Source::of(story, text)).ok()?;
    let scenario = &*parsed.scenario;
    let (before, after) = (nearest_verdicts(scenario, from), nearest_verdicts(scenario, to));
    let may_be_worse = before.iter().any(|before| after.iter().any(|after| is_worse(before, after)));
    // A scenario that overrides a rule shows no real release.
    if !may_be_worse || !scenario.rules.0.is_empty() {
        return None;
    }
    // An `expect` may hold only in the releases that the file lists, and would end the run in any other.
    let mut unchecked = parsed.clone();
    Arc::make_mut(&mut unchecked.scenario).steps.retain(|step| !matches!(step.bare(), Step::Expect(_)));
    let in_release = |release: Release| {
        let mut parsed = unchecked.clone();
        if let Some(Unchanged { clients, features }) = unchanged {
            let scenario = Arc::make_mut(&mut parsed.scenario);
            // What the scenario itself sets is a part of its failure, so `add` leaves it as it is.
            _ = scenario.cluster.eras.add("clients".to_owned(), clients.to_string());
            for (name, level) in features.0.iter().filter(|_| release == to) {
                _ = scenario.cluster.features.add(name.clone(), level.clone());
            }
            // The other releases of the scenario may not support these clients.
            (scenario.verdicts, scenario.story_release) =
                (Table(vec![(release.to_string(), Verdict::default())]), None);
        }
        let ready = validate(parsed, Some(&Era::of(release)), &[]).ok()?;
        let result = run(&ready, first_era(&ready), seed_of(&ready, None), false).ok()?;
        (result.unmet.is_none() || result.in_vain).then(|| (result, Features::of(&ready)))
    };
    let ((before, mut features), (after, _)) = (in_release(from)?, in_release(to)?);
    let loses_more = after.figures.lost > before.figures.lost;
    let violates_more = violates_more(&before.verdict, &after.verdict);
    // A loss that a setting allows concerns only the clusters that have this setting.
    let allowed_by = after.verdict.by.filter(|_| !violates_more);
    features.weak_acks = matches!(allowed_by, Some(DeclaredLoss::AcksNone | DeclaredLoss::AcksLeader));
    features.unclean_election = allowed_by == Some(DeclaredLoss::UncleanElection);
    let new = after.verdict.violates.iter().filter(|name| !before.verdict.violates.contains(name));
    let harm = match violates_more {
        true => violations_in_words(&new.cloned().collect::<Vec<_>>()),
        false => "more records are lost".to_owned(),
    };
    (loses_more || violates_more).then(|| Worse {
        story,
        title: scenario.title.clone(),
        harm,
        lesson: scenario.lesson.clone().unwrap_or_else(|| scenario.title.clone()),
        results: [judged(&before), judged(&after)],
        changes_control_plane: has_quorum(scenario, &before.era) != has_quorum(scenario, &after.era),
        features,
        needs: Vec::new(),
        loses_more,
        violates_more,
    })
}

/// Returns the verdicts of a scenario with their releases, oldest first.
fn verdicts(scenario: &Scenario) -> Vec<(Release, &Verdict)> {
    let listed = scenario.verdicts.0.iter();
    let mut all: Vec<_> =
        listed.filter_map(|(name, verdict)| Some((eras::read(name).ok()?.release, verdict))).collect();
    all.sort_by_key(|(release, _)| *release);
    all
}

/// Returns the verdicts of the nearest listed releases below and above `release`.
fn nearest_verdicts(scenario: &Scenario, release: Release) -> Vec<&Verdict> {
    let all = verdicts(scenario);
    let below = all.iter().rfind(|(listed, _)| *listed <= release);
    let above = all.iter().find(|(listed, _)| *listed >= release);
    below.into_iter().chain(above).map(|(_, verdict)| *verdict).collect()
}

fn violates_more(before: &Verdict, after: &Verdict) -> bool {
    after.violates.iter().any(|property| !before.violates.contains(property))
}

fn is_worse(before: &Verdict, after: &Verdict) -> bool {
    violates_more(before, after) || after.loses.iter().any(|record| !before.loses.contains(record))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_upgrade_that_the_release_matrix_shows_as_worse_is_reported() {
        let mut pairs = 0;
        for (story, text) in builtin::scenarios() {
            let parsed = parse(Source::of(story, text)).unwrap();
            for pair in verdicts(&parsed.scenario).windows(2).filter(|_| parsed.scenario.rules.0.is_empty()) {
                let ((from, before), (to, after)) = (pair[0], pair[1]);
                if violates_more(before, after) || before.loses.is_empty() && !after.loses.is_empty() {
                    assert!(worse_story((story, text), from, to, None).is_some(), "{story}, {from}..{to}");
                    pairs += 1;
                }
            }
        }
        assert!(pairs > 20, "only {pairs} upgrades were checked");
    }

    #[test]
    fn the_data_loss_of_4_1_is_reported_from_a_release_that_its_scenario_does_not_list() {
        let [from, to] = ["3.7", "4.1"].map(|name| eras::read(name).unwrap().release);
        assert_eq!(worse_stories(from, to, None, None)[0].story, "quorum/empty-eligible-replica-elected");
    }

    #[test]
    fn the_data_loss_of_4_1_needs_eligible_leader_replicas() {
        let [from, to] = ["3.9", "4.4"].map(|name| eras::read(name).unwrap().release);
        let story =
            builtin::scenarios().find(|(name, _)| *name == "quorum/empty-eligible-replica-elected").unwrap();
        let unchanged = Unchanged { clients: from, features: Table::default() };
        assert_eq!(needed_features(story, from, to, &unchanged), ["eligible.leader.replicas.version"]);
    }

    #[test]
    fn a_scenario_that_needs_new_clients_is_not_worse_with_the_old_ones() {
        let [from, to] = ["1.0", "3.9"].map(|name| eras::read(name).unwrap().release);
        let unchanged = Unchanged { clients: from, features: Table::default() };
        let is_worse = |name: &str, unchanged| {
            worse_story(builtin::scenarios().find(|(it, _)| *it == name).unwrap(), from, to, unchanged)
                .is_some()
        };
        assert!(is_worse("consumer/slow-link", None) && !is_worse("consumer/slow-link", Some(&unchanged)));
        assert!(is_worse("isr/stopped-follower", Some(&unchanged)));
    }

    #[test]
    fn a_scenario_that_an_upgrade_fixes_is_worse_only_in_the_downgrade() {
        let story = builtin::scenarios().find(|(name, _)| *name == "truncation/high-watermark").unwrap();
        let [old, new] = ["0.10.2", "2.8"].map(|name| eras::read(name).unwrap().release);
        assert!(worse_story(story, old, new, None).is_none());
        assert!(worse_story(story, new, old, None).unwrap().loses_more);
    }
}
