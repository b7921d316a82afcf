//! Reruns a changed test case, and says whether it still has a failure, and which other failures it has.

use super::case::{Case, era_of};
use super::ending::{Ending, Victim};
use super::failing_run::FailingRun;
use super::failure::Failure;
use super::limit::Limit;
use crate::language::check::given::Given;
use crate::runner::{Budget, Continuing, Copies, Going, Keep, RunResult, run_within};
use crate::simulation::World;

/// The result of a rerun, with regard to one failure.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum RerunOutcome {
    /// The failure occurs again.
    Fails,
    /// The failure does not occur.
    Prevented {
        /// The violations and losses of the rerun.
        remaining: Vec<Failure>,
    },
    /// The changed test case is invalid, or its run does not reach the end of the scenario.
    Impossible,
}

impl RerunOutcome {
    /// Returns whether the failure occurs again, or `None` if the rerun is impossible.
    pub fn breaks(&self) -> Option<bool> {
        match self {
            RerunOutcome::Fails => Some(true),
            RerunOutcome::Prevented { .. } => Some(false),
            RerunOutcome::Impossible => None,
        }
    }

    /// Returns the other failures of a rerun that does not have the failure.
    pub fn into_remaining(self) -> Option<Vec<Failure>> {
        match self {
            RerunOutcome::Prevented { remaining } => Some(remaining),
            RerunOutcome::Fails | RerunOutcome::Impossible => None,
        }
    }
}

/// The limits of reruns.
#[derive(Copy, Clone, Debug)]
pub struct Reruns<'a> {
    /// The resources of each rerun.
    pub budget: Budget,
    /// The processor time of all reruns together.
    pub limit: Limit<'a>,
}

impl<'a> Reruns<'a> {
    /// Returns the limits for reruns that may take any time.
    pub fn unlimited(budget: Budget) -> Reruns<'static> {
        Reruns { budget, limit: Limit::NONE }
    }

    /// Returns the limits for reruns that stop after this percentage of the time.
    pub fn until_percent(self, percent: u64) -> Reruns<'a> {
        Reruns { limit: self.limit.percent(percent), ..self }
    }

    /// Runs a test case until it has `failure`, or else to its end. Returns `None` if the time is used up first.
    pub fn outcome(self, case: &Case, failure: &Failure) -> Option<RerunOutcome> {
        self.outcome_of(case, failure, Going::default())
    }

    /// Like [`Reruns::outcome`], for one of several test cases that differ from the failing one from some step on. The
    /// run continues from one of `copies`, and adds its state before its own first changed step.
    pub fn outcome_of_late_change(
        self,
        case: &Case,
        failure: &Failure,
        first_changed_step: usize,
        copies: &Copies,
    ) -> Option<RerunOutcome> {
        let (continuing, keep) = (Some(Continuing::anywhere(copies)), Keep::BeforeStep(first_changed_step));
        self.outcome_of(case, failure, Going { continuing, keep, ..Going::default() })
    }

    fn outcome_of(self, case: &Case, failure: &Failure, going: Going<'_>) -> Option<RerunOutcome> {
        if self.limit.is_reached() {
            return None;
        }
        let mut watch = ViolationWatch::of(failure);
        let mut onlooker = |world: &World| !watch.sees_it(world) && !self.limit.is_reached();
        let gone = case.go(Going { budget: self.budget, ..going }, &mut onlooker, None);
        if self.limit.is_reached() {
            return None;
        }
        Some(match gone {
            Some(_) if watch.has_seen => RerunOutcome::Fails,
            Some(gone) if gone.result.unmet.is_some() => RerunOutcome::Impossible,
            Some(gone) if failure.is_in(&gone.result) => RerunOutcome::Fails,
            Some(gone) => RerunOutcome::Prevented { remaining: Failure::in_verdict(&gone.result) },
            None => RerunOutcome::Impossible,
        })
    }

    /// Runs a test case to its end. Returns `None` if that is impossible, or if the time is used up first.
    pub(super) fn finish(self, case: &Case, record: bool) -> Option<RunResult> {
        if self.limit.is_reached() {
            return None;
        }
        let going = Going { record, budget: self.budget, ..Going::default() };
        let gone = case.go(going, &mut |_| !self.limit.is_reached(), None)?;
        (gone.result.unmet.is_none() && !self.limit.is_reached()).then_some(gone.result)
    }
}

impl FailingRun<'_> {
    /// Runs a changed test case as `trial run` runs its file, with these values of `--set`, unless that has been done.
    /// Returns `None` if the change is invalid, here or in a real cluster, or if the time is used up.
    pub fn ending_of_file(&self, case: &Case, settings: &[Given], reruns: Reruns<'_>) -> Option<Ending> {
        let known = || self.known_endings.lock().expect("no thread has panicked");
        if let Some((.., ending)) = known().iter().find(|(own, given, _)| own == case && given == settings) {
            return Some(ending.clone());
        }
        if reruns.limit.is_reached() {
            return None;
        }
        self.updates(settings)?;
        let ready = case.ready_with(settings).ok()?;
        let ending = match run_within(&ready, era_of(&ready), case.seed, false, reruns.budget) {
            Ok(result) => Ending::of(&result),
            Err(aborted) => Ending::of_aborted(&aborted),
        };
        known().push((case.clone(), settings.to_vec(), ending.clone()));
        Some(ending)
    }

    /// Runs a changed test case to its end. If no step must be skipped for that, the run of the file serves for both.
    pub(super) fn ending_of_case(
        &self,
        case: &Case,
        settings: &[Given],
        reruns: Reruns<'_>,
    ) -> Option<Ending> {
        let ending = self.ending_of_file(case, settings, reruns)?;
        if !ending.has_stopped {
            return Some(ending);
        }
        Some(Ending::of(&reruns.finish(&case.with_settings(settings).ok()?, false)?))
    }

    /// Returns whether a changed run spares the client and the partition at which a failure of this run is explained.
    pub fn is_prevented(&self, failure: &Failure, changed: &Ending) -> bool {
        changed.prevents(failure, Victim::of_failure(failure, self.result()).as_ref(), &self.ending)
    }
}

/// Looks for the violation of one property after each event, so that a rerun can stop there.
pub struct ViolationWatch<'a> {
    failure: &'a Failure,
    /// The number of violations that have been examined.
    examined: usize,
    pub has_seen: bool,
}

impl<'a> ViolationWatch<'a> {
    pub fn of(failure: &'a Failure) -> ViolationWatch<'a> {
        ViolationWatch { failure, examined: 0, has_seen: false }
    }

    /// Returns whether the failure has occurred by now. A loss of records shows only at the end of a run.
    pub fn sees_it(&mut self, world: &World) -> bool {
        let violations = world.checks.violations();
        for violation in &violations[self.examined..] {
            self.has_seen |= *self.failure == Failure::Violates(violation.property);
        }
        self.examined = violations.len();
        self.has_seen
    }
}
