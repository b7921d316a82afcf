//! Runs the seeds of a search side by side, and then shrinks the first failure of each kind.

use super::found::{self, Found};
use super::options::{SeedSearch, Status};
use super::results::{Progress, Results, SeedResult, Shrinking};
use super::without_faults::WithoutFaults;
use super::{reduction, repeat};
use crate::harness::checks::failure::Kind;
use crate::harness::checks::{Judged, SeedFailure, SeedOutcome};
use crate::harness::explain::FailureReport;
use crate::harness::faults::{Feed, Schedule};
use crate::harness::history::RunHistory;
use crate::harness::history::coverage::Coverage;
use crate::harness::run::{Calls, Control, FinishedRun, run};
use crate::harness::server::Reached;
use crate::host::Clock;
use crate::host::real::processes::allow_more_files;
use crate::search::jobs::{self, Jobs};
use simulator::scenarios::problem::Problem;
use std::sync::Mutex;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::time::Duration;

/// The real time after which a running seed shows how far it has come, and again.
const STATUS_INTERVAL: Duration = Duration::from_secs(20);

/// The number of jobs that stands for no limit.
const UNLIMITED: usize = u32::MAX as usize;

/// A seed that a worker thread has run.
struct Finished {
    run: FinishedRun,
    judged: Judged,
    result: SeedResult,
}

/// Receives the progress of a search. An error ends the search.
type Listener<'a> = &'a mut dyn FnMut(Progress<'_>) -> Result<(), Problem>;

impl SeedSearch<'_> {
    /// # Errors
    /// If a cluster or the command does not start, or a file cannot be written.
    pub fn run(&self, listener: Listener<'_>) -> Result<Results, Problem> {
        found::probe(&self.found)?;
        allow_more_files();
        let left = self.seeds.count.map(|count| self.seeds.part.share_of(count));
        let mut results = Results { seeds: Vec::new(), left, coverage: Coverage::default() };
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
            if !result.outcome.is_failure() || concluded.contains(&result.outcome) {
                continue;
            }
            concluded.push(result.outcome);
            let mut shrinking = Shrinking::NotTried;
            if result.is_to_be_shrunk {
                listener(Progress::Shrinks(result))?;
                shrinking = reduction::shrink(self, result, &calm.groundwork)?;
            }
            result.shrinking = Some(shrinking);
            listener(Progress::Concluded(result))?;
        }
        Ok(results)
    }

    fn run_seeds(
        &self,
        calm: &WithoutFaults,
        results: &mut Results,
        listener: Listener<'_>,
    ) -> Result<(), Problem> {
        let has_enough = AtomicBool::new(false);
        // The seeds after this one are not needed any more.
        let last_needed = AtomicU64::new(u64::MAX);
        let end_after = |seed: u64| {
            last_needed.fetch_min(seed, Ordering::Relaxed);
            has_enough.store(true, Ordering::Relaxed);
        };
        let job = |index: usize| {
            let seed = self.seeds.first + self.seeds.part.in_whole(index as u64);
            let is_cancelled = || seed > last_needed.load(Ordering::Relaxed) || self.is_interrupted();
            let on_failure = || {
                if !self.keep_going {
                    end_after(seed);
                }
            };
            let finished = self.run_seed(seed, calm, &is_cancelled, &on_failure);
            if !matches!(finished, Ok(Some(_))) {
                end_after(seed);
            }
            finished
        };
        let count = results.left.map_or(UNLIMITED, |left| left as usize);
        let pool = Jobs { at_most: self.budget, stop: &has_enough, ..self.pool(count) };
        // Returns whether more seeds are wanted. Seeds arrive in their order, so the output does not depend on `jobs`.
        let mut take = |finished: Result<Option<Finished>, Problem>| {
            let Some(Finished { run, judged, mut result }) = finished? else { return Ok(false) };
            let is_failure = result.outcome.is_failure();
            if is_failure || self.saves_passing {
                result.faults.clone_from(&run.history.clusters[judged.cluster].faults);
            }
            let is_first = results.seeds.iter().all(|other| other.outcome != result.outcome);
            let can_shrink = is_failure
                && !result.has_failed_control
                && self.needs_scenario(&run, &result)
                && !result.faults.is_empty();
            result.is_to_be_shrunk = self.shrinks && is_first && can_shrink;
            listener(Progress::Judged { result: &result, history: &run.history })?;
            let mut saved = Ok(());
            if is_failure || self.saves_passing {
                saved = self.save(&run, &result).map(|found| result.found = Some(found));
            }
            listener(Progress::Seed { result: &result, history: &run.history, judged: &judged })?;
            saved?;
            let goes_on = (self.keep_going || !result.fails()) && !result.has_failed_control;
            results.coverage.add(&run.history.coverage());
            results.seeds.push(result);
            results.left = results.left.map(|left| left - 1);
            Ok(goes_on)
        };
        let mut last = Ok(true);
        jobs::in_parallel(&pool, job, |finished, bar| {
            last = bar.suspend(|| take(finished));
            let goes_on = matches!(last, Ok(true));
            if !goes_on {
                end_after(0);
            }
            goes_on
        });
        last.map(drop)
    }

    /// Runs a seed once, and shows its status from `first` on if that takes long. Returns `None` if the run was
    /// cancelled.
    fn run_once(
        &self,
        first: Status,
        schedule: &Schedule,
        calm: &WithoutFaults,
        calls: Calls,
        is_cancelled: &dyn Fn() -> bool,
    ) -> Result<Option<FinishedRun>, Problem> {
        let status = Mutex::new(first);
        let locked = || status.lock().expect("no user of the status panics");
        let control = Control { on_turn: &|reached| locked().reached = reached, is_cancelled };
        let show = || {
            let status = *locked();
            (self.on_status)(status);
        };
        jobs::sampled(STATUS_INTERVAL, show, || {
            run(&self.plan, schedule, first.seed, &calm.groundwork, calls, control)
        })
    }

    /// Calls `on_failure` as soon as it is certain that the seed fails. Returns `None` if the run was cancelled.
    fn run_seed(
        &self,
        seed: u64,
        calm: &WithoutFaults,
        is_cancelled: &dyn Fn() -> bool,
        on_failure: &dyn Fn(),
    ) -> Result<Option<Finished>, Problem> {
        let mut schedule = Schedule::random(&self.chaos, seed);
        let calls = if self.twice { Calls::Traced } else { Calls::Untraced };
        let mut status = Status { seed, is_repeated: false, reached: Reached::default() };
        let (mut run, mut judged, took) = loop {
            let (ran, took) = jobs::timed(|| self.run_once(status, &schedule, calm, calls, is_cancelled));
            let Some(run) = ran? else { return Ok(None) };
            status.is_repeated = true;
            let judged = Judged::of(&run.history);
            if judged.outcome.is_failure() || feed_of(&run.history) == Feed::AsPlanned {
                break (run, judged, took);
            }
            // The suspicion that has ended the feed was wrong, and the seed passes only with all its faults.
            schedule = schedule.to_its_end();
        };
        if judged.outcome.is_failure() {
            on_failure();
        }
        let has_failed_control =
            judged.verdict.service.as_ref().is_some_and(|service| service.has_failed_control);
        let mut repeat = None;
        if self.plan.clock == Clock::Virtual
            && (self.twice || judged.outcome.is_failure() && !has_failed_control)
        {
            let again = || self.run_once(status, &schedule, calm, Calls::Traced, is_cancelled);
            repeat = repeat::check(&mut run, &mut judged, &again)?;
            // The seed has not passed until its second run has.
            if repeat.is_none() && !judged.outcome.is_failure() {
                return Ok(None);
            }
        }
        let fails_without_faults = self.fails_without_faults(&run.history, &judged, calm, is_cancelled)?;
        let report = FailureReport::of(&run.history, &judged, fails_without_faults == Some(true));
        let remarks = judged.verdict.service.iter().flat_map(|service| &service.remarks);
        let untested = remarks.filter(|remark| remark.is_about_untested()).cloned().collect();
        let result = SeedResult {
            seed,
            outcome: judged.outcome,
            report,
            untested,
            stall: judged.verdict.service.as_ref().and_then(|service| service.stall.clone()),
            has_failed_control,
            took,
            repeat,
            found: None,
            faults: Vec::new(),
            feed: feed_of(&run.history),
            fails_without_faults,
            is_to_be_shrunk: false,
            shrinking: None,
        };
        Ok(Some(Finished { run, judged, result }))
    }

    /// If records break a guarantee that compares them with the input, returns whether they do so without faults too.
    fn fails_without_faults(
        &self,
        history: &RunHistory,
        judged: &Judged,
        calm: &WithoutFaults,
        is_cancelled: &dyn Fn() -> bool,
    ) -> Result<Option<bool>, Problem> {
        let Some(failure) = judged.service_failure().filter(|_| self.plan.service.is_fed()) else {
            return Ok(None);
        };
        let is_plain = failure.finding.as_ref().is_some_and(|finding| finding.without_faults.is_none());
        if !is_plain || failure.kind == Kind::Behind {
            return Ok(None);
        }
        if !history.clusters[judged.cluster].had_fault() {
            return Ok(Some(true));
        }
        calm.has(failure, feed_of(history), &self.plan, is_cancelled).map(Some)
    }

    /// A scenario has the faults of only one cluster, and none of them matters if the service has never connected.
    fn needs_scenario(&self, run: &FinishedRun, result: &SeedResult) -> bool {
        self.own_scenario.is_none()
            && !run.history.was_reset()
            && result.outcome != SeedOutcome::Failed(SeedFailure::Service(Kind::NeverConnected))
    }

    fn save(&self, run: &FinishedRun, result: &SeedResult) -> Result<Found, Problem> {
        let mut scenario = None;
        if self.needs_scenario(run, result) {
            scenario = Some(self.scenario_text(result.seed, &result.faults, result.feed)?);
        }
        Found::save(run, scenario.as_deref(), &self.found, &format!("{}-{}", self.name, result.seed))
    }
}

/// Returns how long a run with random faults was fed.
fn feed_of(history: &RunHistory) -> Feed {
    history.clusters[0]
        .service
        .as_ref()
        .and_then(|it| it.observed.shortened_feed)
        .map_or(Feed::AsPlanned, Feed::For)
}
