//! The fingerprint (a hash) of what the bug catalogue's trial counts depend on: the scenario generator, the simulator's
//! behaviour, and the rules of all releases. If any of these changes, the fingerprint changes and earlier counts are
//! stale.
//!
//! Known flaws are not part of the fingerprint. A new known flaw can only explain unattributed trials, and those are
//! rerun ([`super::work::try_again`]).

use super::wing::Wing;
use super::work::question;
use kafka::era::Release;
use kafka::rules::{RuleInfo, Rules};
use xxhash_rust::xxh3::Xxh3;

/// The number of trials per fault profile whose results are hashed to detect a change of the simulator. One is enough,
/// because a relevant change already alters the first trial.
const TRIALS: u64 = 1;

/// Returns the fingerprint of a release: a hash of a few trials of each profile, and of the rules of all releases.
pub fn fingerprint(wing: Wing, release: Release) -> String {
    let mut hash = Xxh3::new();
    for profile in wing.profiles() {
        let question = question(release, *profile);
        for seed in 1..=TRIALS {
            let (drawn, _) = question.plan(seed);
            let outcome = question.trial(seed);
            hash.update(&crate::explore::plan::hash(&drawn.scenario).to_le_bytes());
            hash.update(&outcome.hash.to_le_bytes());
            outcome.fails_by.iter().for_each(|name| hash.update(name.as_bytes()));
        }
    }
    // A rule with the same value in all Kafka releases cannot change which cause a failure is attributed to.
    let differs = |rule: &RuleInfo| rule.values.iter().filter(|value| !value.ranges.is_empty()).count() > 1;
    let asked = Rules::list().into_iter().filter(|rule| differs(rule) && wing.can_ask(rule));
    let rules: Vec<&str> = asked.map(|rule| rule.name).collect();
    for release in wing.releases() {
        // Client bugs depend on the release-dependent behaviour of both clients and brokers. Replication bugs do not
        // depend on the behaviour of clients.
        let asked = match wing {
            Wing::Replication | Wing::Quorum | Wing::Transactions => wing.asked(release),
            Wing::Clients => Rules::of(release).values(),
        };
        for (rule, value) in asked.into_iter().filter(|(rule, _)| rules.contains(rule)) {
            hash.update(rule.as_bytes());
            hash.update(value.as_bytes());
        }
    }
    format!("{:016x}", hash.digest())
}
