//! Numbers the trials of the bug catalogue, and counts their outcomes.
//!
//! The runs of a Kafka release are numbered from 0. A run's number `t` determines its profile and its seed. Seeds come
//! from nine separate ranges, which gives nine independent searches for each bug. For example, with four profiles, run
//! `t` uses:
//!
//! - profile `t % 4`,
//! - seed range `t / 4 % 9`,
//! - the seed at position `t / 36 + 1` in that range, counted from 1.
//!
//! The number of completed runs is therefore all that `trial museum` needs to resume after an interruption.

use super::category::BugCategory;
use super::flaws::key_of;
use super::results_file::{BASES, ReleaseResults, Unattributed};
use crate::commands::search::line_reading::read;
use kafka::era::{Era, Release};
use simulator::causes::attribution::{Attribution, Explained};
use simulator::trials::profile::Profile;
use simulator::trials::trial::{Outcome, Question};

/// The distance between the first seeds of two adjacent seed ranges. Each independent search for a bug runs trials with
/// the seeds of one range.
const APART: u64 = 1_000_000;
/// The maximum number of `trial replay` commands that are stored for trials that failed without a known cause.
const MOST_NAMED: usize = 20;

/// Identifies one trial of `trial museum`, the catalogue of Kafka bugs. A run has a profile, a range of seeds, and a
/// position in that range.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub struct Place {
    /// The index of the profile in the list of profiles for this category of bugs.
    pub profile: usize,
    /// Trials take their seeds from several separate ranges. This is the index of the range that this run uses.
    pub base: usize,
    /// The position of this trial among the runs with the same profile and seed range, counted from 1.
    pub number: u64,
}

impl Place {
    /// Returns the profile and the seed of the trial with number `trial`. The runs of each Kafka release are numbered
    /// from 0.
    pub fn of(category: BugCategory, trial: u64) -> Place {
        let profiles = category.fault_profiles().len() as u64;
        Place {
            profile: (trial % profiles) as usize,
            base: (trial / profiles % BASES as u64) as usize,
            number: trial / round(category) + 1,
        }
    }

    /// Finds the trial of `trial museum` that uses this profile and seed. Returns `None` if no run has that
    /// combination.
    pub(crate) fn find(category: BugCategory, profile: Profile, seed: u64) -> Option<Place> {
        let profile = category.fault_profiles().iter().position(|known| *known == profile)?;
        let (base, number) = (usize::try_from(seed / APART).ok()?, seed % APART);
        (base < BASES && number > 0).then_some(Place { profile, base, number })
    }

    /// Returns the seed of this trial.
    pub fn seed(self) -> u64 {
        self.base as u64 * APART + self.number
    }
}

/// Returns the number of trials in one round. A round uses every combination of profile and seed range once.
pub fn round(category: BugCategory) -> u64 {
    (category.fault_profiles().len() * BASES) as u64
}

/// Returns the parameters of the bug catalogue's trials for one Kafka release and one profile.
/// Its plans are simplified, so that a profile tests only the bugs of its category.
pub fn question(release: Release, profile: Profile) -> Question {
    Question::new(Era::of(release), profile).simplified()
}

/// Runs the trial with number `trial` for a Kafka release. If it fails, searches for the cause.
pub fn trial(category: BugCategory, release: Release, trial: u64) -> Outcome {
    let place = Place::of(category, trial);
    let question = question(release, category.fault_profiles()[place.profile]);
    question.attributed(question.searched_trial(place.seed()))
}

/// Adds the outcome of one more trial to the counts of a Kafka release. `micros` is the processor time that the run
/// took.
pub fn take(results: &mut ReleaseResults, outcome: &Outcome, micros: u64) {
    let place = Place::of(results.wing, results.trials);
    assert_eq!(place.seed(), outcome.seed, "trials must be counted in order");
    results.trials += 1;
    results.micros[place.profile] += micros;
    let Some(failure) = &outcome.failure else { return };
    results.failing += 1;
    let attribution =
        failure.attribution.as_ref().expect("the causes of every failing trial have been searched for");
    if !attribution.is_complete() {
        results.unattributed += 1;
        if results.named.len() < MOST_NAMED {
            let line = failure.line.to_string();
            results.named.push(Unattributed { line, fails_by: attribution.to_string() });
        }
    }
    enter_causes(results, place, attribution);
}

/// Reruns the stored trials of a Kafka release that failed without a known cause. The current version of Trial may be
/// able to find their cause, or may no longer consider them failures.
pub fn try_again(results: &mut ReleaseResults, release: Release) {
    for known in std::mem::take(&mut results.named) {
        let words: Vec<String> = known.line.split(' ').map(str::to_owned).collect();
        let place = read(&words).ok();
        let place = place.and_then(|asked| Place::find(results.wing, asked.question.profile, asked.seed));
        let Some(place) = place else { continue };
        let outcome =
            question(release, results.wing.fault_profiles()[place.profile]).attributed_trial(place.seed());
        let Some(failure) = &outcome.failure else {
            results.failing -= 1;
            results.unattributed -= 1;
            continue;
        };
        let attribution =
            failure.attribution.as_ref().expect("the causes of every failing trial have been searched for");
        if attribution.is_complete() {
            results.unattributed -= 1;
            enter_causes(results, place, attribution);
        } else {
            results.named.push(known);
        }
    }
}

/// Adds a failing trial to the statistics of the Kafka bug that caused the failure. A run with several causes is
/// counted once for each cause.
fn enter_causes(results: &mut ReleaseResults, place: Place, attribution: &Attribution) {
    for cause in attribution.causes() {
        let explains = |names: &Explained| names.causes.contains(cause);
        let explained = attribution
            .0
            .iter()
            .find(|explained| explains(explained))
            .expect("every cause belongs to at least one failure");
        let found = results.find_mut(&key_of(cause));
        found.trials += 1;
        let first = &mut found.first[place.profile][place.base];
        if first.is_none_or(|first| first > place.number) {
            *first = Some(place.number);
            let property = explained.fails_by[0];
            if !found.properties.iter().any(|known| known == property) {
                found.properties.push(property.to_owned());
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_seed_of_every_base_comes_once() {
        for category in BugCategory::ALL {
            every_seed_comes_once_in(category);
        }
    }

    fn every_seed_comes_once_in(category: BugCategory) {
        let places: Vec<Place> = (0..3 * round(category)).map(|trial| Place::of(category, trial)).collect();
        for (profile, known) in category.fault_profiles().iter().enumerate() {
            for base in 0..BASES {
                let own = places.iter().filter(|place| (place.profile, place.base) == (profile, base));
                let seeds: Vec<u64> = own.map(|place| place.seed()).collect();
                assert_eq!(seeds, (1..=3).map(|number| base as u64 * APART + number).collect::<Vec<_>>());
                for (seed, number) in seeds.into_iter().zip(1..) {
                    assert_eq!(Place::find(category, *known, seed), Some(Place { profile, base, number }));
                }
            }
        }
    }
}
