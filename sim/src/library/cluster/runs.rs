//! Calls a Rust test with each of its seeds, and after a failure with simpler random choices.

use super::choices::{Choices, Chooser};
use super::driver::{Cluster, Ending, TestFailure};
use super::report::{HOW_TO_REPEAT, HOW_TO_REPEAT_TOKIO, Report, Shrinking};
use super::setup::{Setup, Start, TITLE};
use super::shrinking::{Attempt, simplify};
use crate::aiming::Tally;
use crate::library::aftermath::Aftermath;
use crate::library::panics::quietly;
use crate::library::seeds;
use simulator::base::layout::{harmless, harmless_page};
use simulator::language::check::validate::ValidScenario;
use simulator::language::syntax::problem::Problem;
use simulator::runner::driven::{DrivenRun, StepError, Tracking};
use std::collections::BTreeSet;
use std::ops::Range;

/// The reason why a check has not passed.
pub enum Stopped {
    BadInput(Problem),
    Run(Box<Report>),
}

type Test<'t> = dyn FnMut(&mut Cluster<'_>) + 't;

/// The calls of one test.
struct Runs<'a, 't> {
    start: &'a Start,
    test: &'a mut Test<'t>,
    /// What the last run has needed. The next probably needs the same, and need not execute its first steps twice then.
    tracking: Tracking,
    /// The started cluster of the seed whose failure is being shrunk. A later state cannot be copied, because it
    /// includes that of the test's own code.
    started: Option<DrivenRun<'a>>,
}

/// What two failures have in common if they count as the same.
#[derive(PartialEq)]
struct Symptom {
    /// The line at which the test has panicked, if it has.
    place: Option<String>,
    /// The properties that the run has violated, and `loss` if it has lost records, unless the test expects that.
    harms: Vec<&'static str>,
}

/// A call of the test that has failed.
struct FailedCall<'a> {
    cluster: Cluster<'a>,
    failure: TestFailure,
    symptom: Symptom,
}

/// Calls `test` with each seed until it fails. Returns the number of seeds.
pub fn run_seeds(
    setup: &Setup,
    seeds: Range<u64>,
    aftermath: &Aftermath,
    test: &mut Test<'_>,
) -> Result<u64, Stopped> {
    let bad_input = |problem: Problem| Stopped::BadInput(aftermath.bad_input(problem));
    let start = setup.validate().map_err(bad_input)?;
    let seeds = seeds::asked_or(seeds).map_err(bad_input)?;
    let prescribed = Choices::asked().map_err(bad_input)?;
    let mut printed = BTreeSet::new();
    let mut print_once = |line: String| {
        if printed.insert(line.clone()) {
            eprintln!("trial: {}", harmless(&line));
        }
    };
    let mut runs = Runs { start: &start, test, tracking: Tracking::default(), started: None };
    let mut has_own_consumer = false;
    let mut windows = Tally::default();
    let mut passed = 0;
    for seed in seeds {
        let (cluster, ending) = runs.call(seed, prescribed.clone()).map_err(bad_input)?;
        if passed == 0 {
            notes_after(&cluster).into_iter().for_each(&mut print_once);
        }
        match ending {
            Ending::Passed { warnings } => warnings.into_iter().for_each(&mut print_once),
            Ending::Failed(failure) => {
                return Err(Stopped::Run(Box::new(runs.report(cluster, failure, aftermath))));
            }
        }
        if passed == 0 && start.runtime.is_some() && !runs.repeats(&cluster, true) {
            let problem =
                Problem::new(format!("a second call of the test with seed {seed} gave another run"));
            return Err(bad_input(problem.help(HOW_TO_REPEAT_TOKIO).help(HOW_TO_REPEAT)));
        }
        has_own_consumer |= cluster.has_own_consumer();
        windows.add(&cluster.windows);
        passed += 1;
    }
    windows.lines().into_iter().for_each(print_once);
    match start.without_consumer.clone() {
        Some(problem) if !has_own_consumer => Err(bad_input(problem)),
        _ => Ok(passed),
    }
}

/// Returns the warnings and notes for the cluster of a test. Whether a setting has an effect depends on the steps.
fn notes_after(cluster: &Cluster<'_>) -> Vec<String> {
    let mut notes = cluster.start.ready.warnings();
    let whole = ValidScenario::of(cluster.run.scenario(), TITLE);
    notes.extend(whole.iter().flat_map(ValidScenario::notes));
    notes
}

impl<'a> Runs<'a, '_> {
    /// Returns a cluster that has just started.
    fn start(&self, seed: u64) -> Result<DrivenRun<'a>, Problem> {
        if let Some(started) = &self.started
            && (started.seed(), started.tracking()) == (seed, self.tracking)
        {
            return Ok(started.fork());
        }
        DrivenRun::start(&self.start.ready, seed, self.tracking).map_err(|error| match error {
            StepError::Invalid(problem) => problem,
            StepError::Unmet(unmet) => Problem::new(format!("with seed {seed}, {}", unmet.what)),
        })
    }

    fn call(&mut self, seed: u64, prescribed: Option<Choices>) -> Result<(Cluster<'a>, Ending), Problem> {
        let run = self.start(seed)?;
        let mut cluster = Cluster::new(run, self.start, Chooser::new(seed, prescribed));
        let ending = cluster.run_test(self.test);
        self.tracking = cluster.run.tracking();
        Ok((cluster, ending))
    }

    /// Returns whether another call of the test gives the same run, the same reports of records and the same result.
    fn repeats(&mut self, cluster: &Cluster<'_>, has_passed: bool) -> bool {
        let prescribed = cluster.chooser.borrow().prescribed.clone();
        let (Ok((again, ending)), _) = quietly(|| self.call(cluster.seed(), prescribed)) else {
            return false;
        };
        again.run.view().world.hash() == cluster.run.view().world.hash()
            && again.all_reports() == cluster.all_reports()
            && matches!(ending, Ending::Passed { .. }) == has_passed
    }

    /// Calls the test without printing its panic. Returns its failure, if it has one.
    fn call_quietly(&mut self, seed: u64, prescribed: Option<Choices>) -> Option<FailedCall<'a>> {
        let (called, panic) = quietly(|| self.call(seed, prescribed));
        let (cluster, Ending::Failed(failure)) = called.ok()? else { return None };
        let place =
            panic.and_then(|panic| panic.place).filter(|_| matches!(failure, TestFailure::Panicked(_)));
        let symptom = Symptom { place, harms: cluster.harms.clone() };
        Some(FailedCall { cluster, failure, symptom })
    }

    /// Shrinks a failure that depends on random choices, and reports it.
    fn report(&mut self, cluster: Cluster<'a>, failure: TestFailure, aftermath: &Aftermath) -> Report {
        let seed = cluster.seed();
        let Chooser { made, prescribed, .. } = cluster.chooser.borrow().clone();
        if aftermath.tries == 0 || prescribed.is_some() || made.clone().trimmed() == Choices::default() {
            let differs = self.start.runtime.is_some() && !self.repeats(&cluster, false);
            let shrinking = if differs { Shrinking::NotRepeatable } else { Shrinking::NotTried };
            return Report::new(&cluster, failure, shrinking, aftermath);
        }
        // A panic has printed its message already.
        if let TestFailure::Differs(text) = &failure {
            eprintln!("{}", harmless_page(text, false));
        }
        eprintln!("trial: seed {seed} fails; calling the test again with fewer faults and smaller numbers");
        self.started = self.start(seed).ok();
        let hash = cluster.run.view().world.hash();
        let again =
            self.call_quietly(seed, None).filter(|again| again.cluster.run.view().world.hash() == hash);
        let Some(original) = again else {
            return Report::new(&cluster, failure, Shrinking::NotRepeatable, aftermath);
        };
        let mut tries = 0;
        let simplest = simplify(made.clone(), &mut |choices| {
            if tries == aftermath.tries {
                return Attempt::NotTried;
            }
            tries += 1;
            match self.call_quietly(seed, Some(choices.clone())) {
                Some(call) if call.symptom == original.symptom => {
                    Attempt::FailsAgain(call.cluster.chooser.borrow().made.clone())
                }
                _ => Attempt::Differs,
            }
        });
        let is_simpler = simplest.choices.is_simpler_than(&made.clone().trimmed());
        let small = is_simpler.then(|| self.call_quietly(seed, Some(simplest.choices.clone()))).flatten();
        match small {
            Some(small) => {
                let shrinking =
                    Shrinking::Simplified { original: made, simplest, place: small.symptom.place };
                Report::new(&small.cluster, small.failure, shrinking, aftermath)
            }
            // The simpler choices have failed before, and do not now.
            None if is_simpler => Report::new(&cluster, failure, Shrinking::NotRepeatable, aftermath),
            None => Report::new(&cluster, failure, Shrinking::NothingSimpler(simplest), aftermath),
        }
    }
}
