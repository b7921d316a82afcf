//! Tests that the list of Kafka bug fixes is complete and consistent with the simulator.
//!
//! An entry of the list can name the rules that model the fix. A rule is a named behaviour that differs between Kafka
//! releases. Each named rule must exist, and at least one of them must change in each release that introduced the fix.

use super::*;
use crate::collections::SortedSet;
use crate::era::RELEASES;
use crate::rules::Rules;

fn fix(number: &str) -> &'static Fix {
    Fix::all().iter().find(|fix| fix.number == number).expect("the fix is listed")
}

fn release(text: &str) -> Release {
    Release::numbered(text).expect("a version")
}

#[test]
fn a_fix_counts_from_its_first_release_on_each_branch() {
    // The test uses KAFKA-12257 as its example. That bug was introduced in 2.2.0, and fixed in 2.8.1 and 3.0.0.
    let deleted_topic = fix("KAFKA-12257");
    for (of, is_missing) in
        [("2.1.1", false), ("2.2.0", true), ("2.7.2", true), ("2.8.0", true), ("4.4.0", false)]
    {
        assert_eq!(deleted_topic.is_flaw_of(release(of)), is_missing, "{of}: {deleted_topic:?}");
    }
    // The test also checks a fix that was made only in 2.4.1 and 2.6.0. The 2.5 releases must not count as fixed,
    // although they are newer than 2.4.1.
    let branches = [release("2.4.1"), release("2.6.0")];
    let has = |of: &str| release(of).has_change(&branches);
    assert_eq!(["2.4.0", "2.4.1", "2.5.1", "2.6.0", "3.0.0"].map(has), [false, true, false, true, true]);
}

#[test]
fn each_fix_is_complete_and_names_existing_rules() {
    let rules = Rules::list();
    let mut seen = SortedSet::new();
    for fix in Fix::all() {
        assert!(seen.insert((&fix.number, fix.before)), "{} is listed twice", fix.number);
        assert!(fix.before.ends_with('.') && fix.after.ends_with('.'), "{} lacks a full stop", fix.number);
        assert!(!fix.first_in.is_empty() && !fix.place.is_empty(), "{}", fix.number);
        for rule in fix.rules() {
            assert!(rules.iter().any(|known| known.name == *rule), "{}: there is no rule {rule}", fix.number);
        }
    }
    assert!(seen.len() > 700, "{}", seen.len());
}

/// Returns the newest Kafka release that is older than `release` and still has the bug that `fix` corrects.
fn last_affected_release(fix: &Fix, release: Release) -> Option<Release> {
    RELEASES.iter().rev().find(|earlier| **earlier < release && fix.is_flaw_of(**earlier)).copied()
}

#[test]
fn rules_change_in_the_releases_of_their_fixes() {
    let mut wrong = Vec::new();
    for fix in Fix::all().iter().filter(|fix| !fix.rules().is_empty()) {
        for first in fix.first_in.iter().filter(|first| RELEASES.contains(first)) {
            let Some(last) = last_affected_release(fix, *first) else { continue };
            let (before, after) = (Rules::of(last).values(), Rules::of(*first).values());
            let changes =
                |rule: &&str| before.iter().zip(&after).any(|(old, new)| old.0 == *rule && old != new);
            if !fix.rules().iter().any(changes) {
                wrong.push(format!("{} {}: {last} to {first}", fix.number, fix.rules().join(",")));
            }
        }
    }
    assert!(wrong.is_empty(), "no rule changes in the release of these fixes:\n{}", wrong.join("\n"));
}
