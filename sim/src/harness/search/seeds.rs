//! Runs the seeds of a search side by side, and then shrinks the first failure of each kind.

use super::found::{self, Found};
use super::repeat;
use super::results::{Progress, Results, SeedResult, Shrinking};
use super::shrink::{Shrinker, repeated};
use super::without_faults::WithoutFaults;
use crate::harness::checks::failure::Kind;
use crate::harness::checks::{Failure, Judged, Outcome};
use crate::harness::explain::{Explanation, Report};
use crate::harness::faults::{Chaos, Feed, Schedule};
use crate::harness::history::{Fault, History};
use crate::harness::plan::Plan;
use crate::harness::run::{Calls, Run, run};
use crate::host::Clock;
use crate::host::real::processes::allow_more_files;
use simulator::scenarios::limits::SERVED_FILE_BYTES;
use simulator::scenarios::problem::Problem;
use simulator::search::explore::parts::Part;
use simulator::search::jobs::{self, Jobs};
use std::path::PathBuf;
use std::sync::atomic::{AtomicBool, Ordering};

/// The runs that check whether a shrunk failure comes back, if its seed does not repeat exactly.
const CHECKS: usize = 4;

/// One part of `count` consecutive seeds.
#[derive(Copy, Clone)]
pub(crate) struct Seeds {
    pub first: u64,
    pub count: u64,
    pub part: Part,
}

pub(crate) struct Search<'a> {
    pub plan: Plan,
    pub chaos: Chaos,
    pub seeds: Seeds,
    /// The number of runs that take place at once.
    pub jobs: usize,
    /// Whether every seed runs twice in virtual time. Otherwise only those do that fail.
    pub twice: bool,
    /// Whether the remaining seeds run after one has failed.
    pub keep_going: bool,
    pub shrinks: bool,
    /// The directory for the files of failures.
    pub found: PathBuf,
    /// The name of the program, with which those files begin.
    pub name: String,
    /// The user's file, if it alone describes a run, so that no other scenario needs to be saved.
    pub own_scenario: Option<PathBuf>,
    pub interrupted: &'a AtomicBool,
}

/// A seed that a worker thread has run.
struct Finished {
    run: Run,
    judged: Judged,
    result: SeedResult,
}

/// Receives the progress of a search. An error ends the search.
type Listener<'a> = &'a mut dyn FnMut(Progress<'_>) -> Result<(), Problem>;

impl Search<'_> {
    /// # Errors
    /// If a cluster or the command does not start, or a file cannot be written.
    pub fn run(&self, listener: Listener<'_>) -> Result<Results, Problem> {
        found::probe(&self.found)?;
        allow_more_files();
        let mut results = Results { seeds: Vec::new(), left: self.seeds.part.share_of(self.seeds.count) };
        listener(Progress::Begins(&results))?;
        if self.plan.service.needing_baseline().next().is_some() {
            listener(Progress::Measures)?;
        }
        let Some(calm) = WithoutFaults::new(&self.plan, &self.pool(2), &|| self.is_interrupted())? else {
            return Ok(results);
        };
        self.run_seeds(&calm, &mut results, listener)?;
        listener(Progress::SeedsDone(&results))?;
        let mut concluded = Vec::new();
        for result in &mut results.seeds {
            if result.outcome.is_failure() && !concluded.contains(&result.outcome) {
                concluded.push(result.outcome);
                result.shrinking = Some(self.shrink(result, &calm, listener)?);
                listener(Progress::Concluded(result))?;
            }
        }
        Ok(results)
    }

    pub fn is_interrupted(&self) -> bool {
        self.interrupted.load(Ordering::Relaxed)
    }

    fn pool(&self, count: usize) -> Jobs<'_> {
        Jobs { count, threads: Some(self.jobs), at_most: None, stop: self.interrupted }
    }

    fn run_seeds(
        &self,
        calm: &WithoutFaults,
        results: &mut Results,
        listener: Listener<'_>,
    ) -> Result<(), Problem> {
        let has_enough = AtomicBool::new(false);
        let is_cancelled = || has_enough.load(Ordering::Relaxed) || self.is_interrupted();
        let job = |index: usize| {
            self.run_seed(self.seeds.first + self.seeds.part.in_whole(index as u64), calm, &is_cancelled)
        };
        let pool = self.pool(results.left as usize);
        // Returns whether more seeds are wanted. Seeds arrive in their order, so the output does not depend on `jobs`.
        let mut take = |finished: Result<Option<Finished>, Problem>| {
            let Some(Finished { run, judged, mut result }) = finished? else { return Ok(false) };
            if result.outcome.is_failure() {
                result.faults.clone_from(&run.history.clusters[judged.cluster].faults);
                result.found = Some(self.save(&run, &result)?);
            }
            listener(Progress::Seed { result: &result, history: &run.history, judged: &judged })?;
            let goes_on = self.keep_going || !result.fails();
            results.seeds.push(result);
            results.left -= 1;
            Ok(goes_on)
        };
        let mut last = Ok(true);
        jobs::in_parallel(&pool, job, |finished, bar| {
            last = bar.suspend(|| take(finished));
            let goes_on = matches!(last, Ok(true));
            has_enough.store(!goes_on, Ordering::Relaxed);
            goes_on
        });
        last.map(drop)
    }

    /// Returns `None` if the run was cancelled.
    fn run_seed(
        &self,
        seed: u64,
        calm: &WithoutFaults,
        is_cancelled: &dyn Fn() -> bool,
    ) -> Result<Option<Finished>, Problem> {
        let schedule = Schedule::random(&self.chaos, seed);
        let run_with = |calls| run(&self.plan, &schedule, seed, &calm.groundwork, calls, is_cancelled);
        let (first, took) =
            jobs::timed(|| run_with(if self.twice { Calls::Traced } else { Calls::Untraced }));
        let Some(mut run) = first? else { return Ok(None) };
        let mut judged = Judged::of(&run.history);
        let mut repeat = None;
        if self.plan.clock == Clock::Virtual && (self.twice || judged.outcome.is_failure()) {
            repeat = repeat::check(&mut run, &mut judged, &|| run_with(Calls::Traced))?;
            // The seed has not passed until its second run has.
            if repeat.is_none() && !judged.outcome.is_failure() {
                return Ok(None);
            }
        }
        let fails_without_faults = self.fails_without_faults(&run.history, &judged, calm, is_cancelled)?;
        let report = Report::of(&run.history, &judged, fails_without_faults);
        let remarks = judged.verdict.service.iter().flat_map(|service| &service.remarks);
        let untested = remarks.filter(|remark| remark.is_about_untested()).cloned().collect();
        let result = SeedResult {
            seed,
            outcome: judged.outcome,
            report,
            untested,
            took,
            repeat,
            found: None,
            faults: Vec::new(),
            shrinking: None,
        };
        Ok(Some(Finished { run, judged, result }))
    }

    /// Returns whether records break a guarantee that compares them with the input, and do so without faults too.
    fn fails_without_faults(
        &self,
        history: &History,
        judged: &Judged,
        calm: &WithoutFaults,
        is_cancelled: &dyn Fn() -> bool,
    ) -> Result<bool, Problem> {
        let Some(failure) = judged.service_failure().filter(|_| self.plan.service.is_fed()) else {
            return Ok(false);
        };
        let is_plain = failure.finding.as_ref().is_some_and(|finding| finding.without_faults.is_none());
        if !is_plain || failure.kind == Kind::Behind {
            return Ok(false);
        }
        if !history.clusters[judged.cluster].had_fault() {
            return Ok(true);
        }
        calm.has(failure, &self.plan, is_cancelled)
    }

    /// Returns the feed for a list of fewer faults. A baseline is about the whole feed.
    fn feed_for_shrinking(&self) -> Feed {
        if self.plan.service.needing_baseline().next().is_some() { Feed::AsPlanned } else { Feed::Short }
    }

    fn save(&self, run: &Run, result: &SeedResult) -> Result<Found, Problem> {
        // A scenario has the faults of only one cluster, and none of them matters if the service has never connected.
        let needs_scenario = self.own_scenario.is_none()
            && !run.history.was_reset()
            && result.outcome != Outcome::Failed(Failure::Service(Kind::NeverConnected));
        let mut scenario = None;
        if needs_scenario {
            scenario = Some(self.scenario_text(result.seed, &result.faults, Feed::AsPlanned)?);
        }
        Found::save(&run.program, scenario.as_deref(), &self.found, &format!("{}-{}", self.name, result.seed))
    }

    fn scenario_text(&self, seed: u64, faults: &[Fault], feed: Feed) -> Result<String, Problem> {
        let setup = Schedule::random(&self.chaos, seed).fixed(faults, feed).setup(&self.plan, seed)?;
        let text = &setup.scenario.source.text;
        if text.len() as u64 > SERVED_FILE_BYTES {
            let problem = format!("the failure of seed {seed} cannot be saved in {SERVED_FILE_BYTES} bytes");
            return Err(Problem::new(problem).help("use fewer samples, or a shorter `--for`"));
        }
        Ok(text.clone())
    }

    /// Shrinks a failure, and replaces its scenario file.
    fn shrink(
        &self,
        result: &SeedResult,
        calm: &WithoutFaults,
        listener: Listener<'_>,
    ) -> Result<Shrinking, Problem> {
        let found = result.found.as_ref().expect("a failure was saved");
        let Some(path) = &found.scenario else { return Ok(Shrinking::NotTried) };
        if !self.shrinks || result.faults.is_empty() {
            return Ok(Shrinking::NotTried);
        }
        listener(Progress::Shrinks(result))?;
        let mut problem = None;
        let mut run = |lists: &[Vec<Fault>]| match self.fail_again(result, calm, lists) {
            Ok(failures) => failures,
            Err(error) => {
                problem = Some(error);
                None
            }
        };
        let checks = if result.repeats() == Some(true) { 1 } else { CHECKS };
        let shrunk =
            Shrinker { run: &mut run, jobs: self.jobs, checks }.shrink(&result.faults, &suspects(result));
        if let Some(problem) = problem {
            return Err(problem);
        }
        let Some(shrunk) = shrunk else {
            return Ok(if self.is_interrupted() { Shrinking::Interrupted } else { Shrinking::NotRepeated });
        };
        let faults = repeated(&shrunk.faults, shrunk.repetitions);
        found::write(path, &self.scenario_text(result.seed, &faults, self.feed_for_shrinking())?)?;
        Ok(Shrinking::Shrunk(shrunk))
    }

    /// Returns for each list of faults whether it gives the same failure, or `None` after an interruption.
    fn fail_again(
        &self,
        result: &SeedResult,
        calm: &WithoutFaults,
        lists: &[Vec<Fault>],
    ) -> Result<Option<Vec<bool>>, Problem> {
        let original = Schedule::random(&self.chaos, result.seed);
        let job = |index: usize| -> Result<Option<bool>, Problem> {
            let schedule = original.fixed(&lists[index], self.feed_for_shrinking());
            let is_cancelled = || self.is_interrupted();
            let run =
                run(&self.plan, &schedule, result.seed, &calm.groundwork, Calls::Untraced, &is_cancelled)?;
            Ok(run.map(|run| Judged::of(&run.history).outcome == result.outcome))
        };
        let mut all = Vec::new();
        jobs::in_parallel(&self.pool(lists.len()), job, |one, _| {
            all.push(one);
            true
        });
        if all.len() < lists.len() {
            return Ok(None);
        }
        all.into_iter().collect()
    }
}

/// Returns the different faults of a failure. The first is the most suspicious: the last one that began before the
/// record was last handled.
fn suspects(result: &SeedResult) -> Vec<Fault> {
    let focus = result.report.explanation.as_ref().and_then(Explanation::focus);
    let before_focus = result.faults.partition_point(|fault| focus.is_none_or(|focus| fault.at <= focus));
    let (earlier, later) = result.faults.split_at(before_focus);
    let mut suspects: Vec<Fault> = Vec::new();
    for fault in earlier.iter().rev().chain(later) {
        if suspects.iter().all(|other| other.steps != fault.steps) {
            suspects.push(fault.clone());
        }
    }
    suspects
}
