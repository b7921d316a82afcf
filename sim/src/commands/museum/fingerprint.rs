//! Detects whether the bug catalogue's stored results of trials are outdated. The results are stored with a hash,
//! called the fingerprint. It covers the scenario generator, the simulator's behaviour, and the modelled differences
//! between Kafka releases.
//!
//! The list of known Kafka bugs is not hashed. A new entry in that list can only explain failing runs that had no known
//! cause. [`super::work::try_again`] repeats those runs anyway.

use super::category::BugCategory;
use super::work::question;
use kafka::collections::SortedSet;
use kafka::era::Release;
use kafka::rules::{RuleInfo, Rules};
use xxhash_rust::xxh3::Xxh3;

/// How many sample trials are run for each profile to detect changes to the simulator. If the hash of their outcomes
/// changes, the bug catalogue's stored results are outdated.
const TRIALS: u64 = 1;

/// Returns a hash that changes when the stored results of trials for a Kafka release become outdated. The hash covers
/// the modelled differences between Kafka releases. It also covers one sample trial for each profile.
pub fn fingerprint(category: BugCategory, release: Release) -> String {
    let mut hash = Xxh3::new();
    for profile in category.fault_profiles() {
        let question = question(release, *profile);
        for seed in 1..=TRIALS {
            let (generated, _) = question.plan(seed);
            let outcome = question.searched_trial(seed);
            hash.update(&simulator::trials::plan::hash(&generated.scenario).to_le_bytes());
            hash.update(&outcome.hash.to_le_bytes());
            outcome.fails_by.iter().for_each(|name| hash.update(name.as_bytes()));
        }
    }
    // Leave a rule out of the hash if it is the same in all releases. Such a rule does not affect which bug is
    // identified as the cause of a failing trial.
    let differs = |rule: &RuleInfo| rule.values.iter().filter(|value| !value.ranges.is_empty()).count() > 1;
    let asked = Rules::list().into_iter().filter(|rule| differs(rule) && category.can_ask(rule));
    let rules: SortedSet<&str> = asked.map(|rule| rule.name).collect();
    for release in category.releases() {
        // Choose which of the release's rules go into the hash. Trials for client bugs depend on both clients and
        // brokers, so include the rules of both. For the other bug categories, include only the rules that belong to
        // the category.
        let asked = match category {
            BugCategory::Replication | BugCategory::Quorum | BugCategory::Transactions => {
                category.asked(release)
            }
            BugCategory::Clients => Rules::of(release).values(),
        };
        for (rule, value) in asked.into_iter().filter(|(rule, _)| rules.contains(rule)) {
            hash.update(rule.as_bytes());
            hash.update(value.as_bytes());
        }
    }
    format!("{:016x}", hash.digest())
}
