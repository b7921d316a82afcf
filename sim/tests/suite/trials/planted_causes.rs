//! Checks that a planted bug, which stands for a bug of Trial, is not blamed on the known flaws of Kafka.
//!
//! The random tests accept a failure that has only known causes, so such blame would let a regression pass. With
//! `TRIAL_FULL=1`, all planted bugs are tried, and each with several failures.

use crate::support::hints;
use simulator::causes::case::Case;
use trial::internal::museum::{Planted, PlantedTrial, found_by, mutations};

const TRIALS: u64 = 400;

/// The number of other timings with which a plan must not fail without the bug.
const TIMINGS: u64 = 24;

/// The bugs that are tried in every run of the tests. Their failures resemble a known flaw.
const SAMPLE: [&str; 7] = [
    "admits-anybody",
    "unclean-although-off",
    "appended-twice",
    "unflushed-counts",
    "cut-at-high-watermark",
    "high-watermark-falls",
    "silent-broker-stays",
];

/// Returns whether the plan of a trial also has one of these failures without the bug, if only its timing differs. The
/// bug has then merely moved a known flaw into this run.
fn fails_without_bug(trial: &PlantedTrial, failures: &[&'static str]) -> bool {
    let PlantedTrial { sound, seed, .. } = trial;
    let case = Case::of(&sound.plan(*seed).0.scenario, &sound.era, *seed);
    (1..=TIMINGS).any(|offset| {
        let run = case.with_seed(seed.wrapping_add(offset)).first(false).expect("the plan is valid");
        sound.fails_by(&run.result).iter().any(|name| failures.contains(name))
    })
}

/// Returns the replay lines of the first failures of a bug that have only known causes.
fn wrongly_blamed(planted: &Planted, failures: usize) -> Vec<String> {
    let (name, release) = (planted.value.name, planted.wing.newest());
    let is_found = |trial: &u64| found_by(release, name, *trial).is_some();
    let mut blamed = Vec::new();
    for number in hints::find(&format!("failures of planted {name}"), 0..TRIALS, failures, is_found) {
        let trial = PlantedTrial::of(release, name, number).expect("the bug exists");
        let (line, fresh) = found_by(release, name, number).expect("the trial fails");
        let outcome = trial.mutated.attributed_trial(trial.seed);
        let attribution = outcome.failure.and_then(|it| it.attribution).expect("the trial fails");
        if attribution.is_only_known() && !fails_without_bug(&trial, &fresh) {
            blamed.push(format!("{line}  # {attribution}"));
        }
    }
    blamed
}

fn none_is_blamed(half: usize) {
    let is_full = crate::size::is_full();
    let mut bugs = mutations();
    if !is_full {
        bugs.retain(|planted| SAMPLE.contains(&planted.value.name));
        assert_eq!(bugs.len(), SAMPLE.len());
    }
    let failures = if is_full { 3 } else { 1 };
    let blamed: Vec<String> =
        bugs.iter().skip(half).step_by(2).flat_map(|it| wrongly_blamed(it, failures)).collect();
    assert!(blamed.is_empty(), "{}", blamed.join("\n"));
}

#[test]
fn no_planted_bug_of_the_first_half_gets_only_known_causes() {
    none_is_blamed(0);
}

#[test]
fn no_planted_bug_of_the_second_half_gets_only_known_causes() {
    none_is_blamed(1);
}
