//! Checks that `trial eras A..B` works for every pair of Kafka release lines, such as 2.8 and 3.9.
//!
//! That command reports what an upgrade from A to B changes. It runs scenarios in one release, with some behaviours
//! switched to those of the other release.
//!
//! The test of all pairs is slow, so it is ignored by default. Quicker tests run a random scenario with each release
//! line's behaviours, and with each variant of each behaviour. They cover both ZooKeeper and KRaft.

use kafka::era::{Era, RELEASES, Release};
use kafka::rules::Rules;
use simulator::language::check::eras::Override;
use simulator::trials::trial::Question;
use std::collections::BTreeMap;
use trial::internal::upgrade::Upgrade;
use trial::internal::upgrade::{json, stories, text};

/// Returns the last patch release of each Kafka release line.
fn lines() -> Vec<Release> {
    RELEASES.chunk_by(|one, next| one.line() == next.line()).map(|line| line[line.len() - 1]).collect()
}

/// Returns every pair of an older and a newer Kafka release line.
fn pairs() -> Vec<(Release, Release)> {
    let lines = lines();
    let newer = |(index, from): (usize, &Release)| {
        lines[index + 1..].iter().map(|to| (*from, *to)).collect::<Vec<_>>()
    };
    lines.iter().enumerate().flat_map(newer).collect()
}

/// Runs a randomly generated scenario, once with ZooKeeper and once with KRaft. `rules` overrides behaviours that
/// differ between Kafka releases. The run may violate correctness properties, but must not panic.
fn run_with_both_control_planes(rules: &[Override], seed: u64) {
    for era in ["3.9", "4.4"] {
        let question = Question::read(era, rules, "everything", &[]).expect("the rules exist");
        assert!(question.trial(seed).events > 0);
    }
}

#[test]
fn the_rules_of_every_line_run_with_both_control_planes() {
    for (seed, release) in (1..).zip(lines()) {
        let values = Era::of(release).rules.values().into_iter();
        let rules: Vec<Override> = values.map(|(rule, value)| (rule.to_owned(), value.to_owned())).collect();
        run_with_both_control_planes(&rules, seed);
    }
}

#[test]
fn every_value_of_every_rule_runs_with_both_control_planes() {
    // Skips the behaviour switches that deliberately add a bug to the simulated Kafka. They have their own tests.
    let all: Vec<_> = Rules::list().into_iter().filter(|rule| !rule.name.contains("planted")).collect();
    let most = all.iter().map(|rule| rule.values.len()).max().expect("there are rules");
    for index in 0..most {
        let values = all.iter().map(|rule| (rule.name, rule.values[index % rule.values.len()].name));
        let rules: Vec<Override> = values.map(|(rule, value)| (rule.to_owned(), value.to_owned())).collect();
        run_with_both_control_planes(&rules, index as u64 + 1);
    }
}

#[test]
fn a_rule_that_needs_zookeeper_gets_a_warning_with_kraft() {
    let folder = tempfile::tempdir().expect("a folder");
    for (era, is_ignored) in [("3.9", false), ("4.4", true)] {
        let call =
            ["run", "replication/min-isr", "--era", era, "--rule", "isr-writer=leader-writes-zookeeper"];
        let (code, _, errors) = crate::migration::file_formats::trial_in(folder.path(), &call);
        assert!(code <= 1, "{errors}");
        assert_eq!(errors.contains("leader-writes-zookeeper has no effect"), is_ignored, "{errors}");
    }
}

#[test]
fn every_pair_of_lines_has_a_report() {
    for (from, to) in crate::size::sample(pairs(), 7) {
        let upgrade = Upgrade::between(from, to);
        assert!(!json(&upgrade, &BTreeMap::new()).is_empty(), "{from}..{to}");
        assert!(text(&upgrade, &BTreeMap::new(), &[], false).contains(&to.to_string()), "{from}..{to}");
    }
}

#[test]
#[ignore = "runs the stories of more than 300 pairs: about 15 minutes of processor time"]
fn every_pair_of_lines_has_a_report_with_stories() {
    for (from, to) in pairs() {
        let upgrade = Upgrade::between(from, to);
        assert!(text(&upgrade, &stories(&upgrade), &[], true).contains(&to.to_string()), "{from}..{to}");
    }
}
