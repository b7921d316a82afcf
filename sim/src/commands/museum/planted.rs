//! Bugs that are deliberately added to the simulated Kafka ("planted"), to test that Trial's correctness checks detect
//! them. No real Kafka release has these bugs.
//!
//! A bug is turned on by setting the simulator switch `planted`, `planted-in-quorum` or `planted-in-groups` to the
//! bug's name. Each bug belongs to a category, such as replication. Trials look for the bug in the newest Kafka release
//! that is tested for that category. The bug counts as found when a run has a failure that the same run without the bug
//! does not have.

use super::category::BugCategory;
use super::work::{Place, question};
use kafka::era::Release;
use kafka::rules::{RuleValue, Rules};
use simulator::trials::line::Line;
use simulator::trials::profile::Profile;
use simulator::trials::trial::Question;

/// The names of the simulator switches that deliberately add a bug to the simulated Kafka. Each name is paired with the
/// bug category, such as replication, whose trials should detect the added bugs.
const RULES: [(&str, BugCategory); 4] = [
    ("planted", BugCategory::Replication),
    ("planted-in-quorum", BugCategory::Quorum),
    (IN_GROUPS, BugCategory::Quorum),
    (IN_SHARE_GROUPS, BugCategory::Quorum),
];

/// The bugs of the new group coordinator need the releases of the category `Quorum`, but the profile `groups`.
const IN_GROUPS: &str = "planted-in-groups";

/// The rule whose bugs only the profile `share` can find.
const IN_SHARE_GROUPS: &str = "planted-in-share-groups";

/// A bug that is deliberately added to the simulated Kafka to test the checkers.
#[derive(Copy, Clone, Debug)]
pub struct Planted {
    /// The name of the simulator switch that turns the deliberately added bug on, such as `planted`.
    pub rule: &'static str,
    /// The category whose trials look for this deliberately added bug.
    pub wing: BugCategory,
    /// The setting of the simulator switch that turns this deliberately added bug on. The setting's name is the bug's
    /// name.
    pub value: RuleValue,
}

/// Returns all settings of the simulator switches that deliberately add a bug to the simulated Kafka: one setting for
/// each bug, and each switch's "no bug" setting.
fn all() -> impl Iterator<Item = Planted> {
    let rules = Rules::list();
    RULES.into_iter().flat_map(move |(rule, category)| {
        let info = rules.iter().find(|info| info.name == rule).expect("a rule with this name exists");
        let planted = |value: &RuleValue| Planted { rule, wing: category, value: *value };
        info.values.iter().map(planted).collect::<Vec<_>>()
    })
}

/// Returns all bugs that can be deliberately added to the simulated Kafka to test the checkers.
pub fn mutations() -> Vec<Planted> {
    all().filter(|planted| planted.value.ranges.is_empty()).collect()
}

/// Returns the category of a bug that was deliberately added to the simulated Kafka. Each category has its own trials,
/// which are used to look for the bug.
pub fn category_of(mutation: &str) -> BugCategory {
    all()
        .find(|planted| planted.value.name == mutation)
        .map_or(BugCategory::Replication, |planted| planted.wing)
}

/// One trial, without and with a planted bug.
pub struct PlantedTrial {
    /// The search without the bug.
    pub sound: Question,
    /// The same search with the bug.
    pub mutated: Question,
    /// The seed of the trial in both.
    pub seed: u64,
}

impl PlantedTrial {
    /// Returns `None` if there is no planted bug with this name.
    pub fn of(release: Release, mutation: &str, trial: u64) -> Option<PlantedTrial> {
        let Planted { rule, wing: category, .. } = all().find(|planted| planted.value.name == mutation)?;
        let place = Place::of(category, trial);
        let profile = match rule {
            IN_GROUPS => Profile::Groups,
            IN_SHARE_GROUPS => Profile::Share,
            _ => category.fault_profiles()[place.profile],
        };
        let sound = question(release, profile);
        let mut era = sound.era.clone();
        era.rules.set(rule, mutation).expect("a planted bug is a value of its rule");
        let mutated = Question { era, rules: vec![(rule.to_owned(), mutation.to_owned())], ..sound.clone() };
        Some(PlantedTrial { sound, mutated, seed: place.seed() })
    }
}

/// Runs one trial with a bug deliberately added to the simulated Kafka. Returns the replay line and the failures that
/// occur only with the bug. Returns `None` if there are no such failures.
pub fn found_by(release: Release, mutation: &str, trial: u64) -> Option<(Line, Vec<&'static str>)> {
    let PlantedTrial { sound, mutated, seed } = PlantedTrial::of(release, mutation, trial)?;
    let outcome = mutated.searched_trial(seed);
    let failure = outcome.failure?;
    let before = sound.trial(seed).fails_by;
    let fresh: Vec<&'static str> =
        outcome.fails_by.into_iter().filter(|name| !before.contains(name)).collect();
    (!fresh.is_empty()).then_some((failure.line, fresh))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn planted_bugs_have_unique_names() {
        let all = mutations();
        for category in [BugCategory::Replication, BugCategory::Quorum] {
            assert!(all.iter().filter(|planted| planted.wing == category).count() > 10);
        }
        for planted in &all {
            assert_eq!(category_of(planted.value.name), planted.wing, "{}", planted.value.name);
        }
    }
}
