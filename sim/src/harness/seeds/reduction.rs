//! Shrinks the failure of one seed, replaces its scenario file, and saves the run with the remaining faults.
//!
//! The runs leave out the services that have had no part in the failure, and end as soon as their output is overdue.
//! Only that with the remaining faults has all services and the long wait.

use super::bystanders;
use super::found::{self, Found};
use super::options::SeedSearch;
use super::results::{SeedResult, Shrinking, ShrunkRun, Witness};
use super::shrink::{Shrinker, Shrunk, repeated};
use crate::commands::jobs;
use crate::harness::checks::failure::Kind;
use crate::harness::checks::{Judged, SeedFailure, SeedOutcome};
use crate::harness::explain::{Explanation, FailureReport};
use crate::harness::plan::TestPlan;
use crate::harness::run::{Calls, Control, FinishedRun, Groundwork, run};
use crate::harness::run_history::coverage::Length;
use crate::harness::run_history::{Fault, RunHistory};
use crate::harness::schedules::{Feed, Schedule, faults_of_second_run, ordinary, start_of};
use simulator::base::part_name::PartName;
use simulator::language::syntax::problem::Problem;

/// The runs that check whether a shrunk failure comes back, if its seed does not repeat exactly.
const CHECKS: usize = 4;

/// The episodes before the kill of a second run in which its window is looked for anew.
const MOST_AIMED_EPISODES: usize = 2;

/// The folder, below that of a seed's own files, with the session and the logs of its shrunk run.
const FOLDER: &str = "shrunk";

/// How long the runs wait for missing output.
#[derive(Copy, Clone, PartialEq, Eq)]
enum Wait {
    /// A run may end when its output is overdue.
    Short,
    Whole,
}

struct Reduction<'a> {
    search: &'a SeedSearch<'a>,
    /// That of the search, or one with fewer services.
    plan: &'a TestPlan,
    result: &'a SeedResult,
    /// The faults of the seed that the plan allows.
    faults: Vec<Fault>,
    groundwork: &'a Groundwork,
    wait: Wait,
    /// The runs that have had the failure, each with its faults.
    failed: Vec<(Vec<Fault>, FinishedRun)>,
    problem: Option<Problem>,
}

/// The remaining faults of a failure, and a run with them that has had the whole wait.
struct Reduced {
    shrunk: Shrunk<Fault>,
    run: FinishedRun,
    witness: Witness,
}

/// The result of shrinking.
enum Attempt {
    Reduced(Box<Reduced>),
    /// The output that the remaining faults had made overdue has arrived within the whole wait.
    NotConfirmed,
    /// No run has failed, or the search was interrupted.
    NotRepeated,
}

/// Shrinks a failure.
///
/// # Errors
/// If a cluster or the command does not start, or a file cannot be written.
pub(super) fn shrink(
    search: &SeedSearch<'_>,
    result: &SeedResult,
    groundwork: &Groundwork,
) -> Result<Shrinking, Problem> {
    let reduction = |plan, wait| Reduction::new(search, plan, result, groundwork, wait);
    let reduce = |plan| match reduction(plan, Wait::Short).reduce()? {
        Attempt::NotConfirmed => reduction(plan, Wait::Whole).reduce(),
        attempt => Ok(attempt),
    };
    let smaller = without_bystanders(search, result, groundwork)?;
    if let Some(plan) = &smaller
        && let Attempt::Reduced(reduced) = reduce(plan)?
    {
        // A fix may need a service that the failure does not, such as the relay of an outbox. So the file has them all.
        let mut whole = reduction(&search.plan, Wait::Whole);
        let attempt = whole.confirm(reduced.shrunk, reduced.witness);
        whole.problem.map_or(Ok(()), Err)?;
        if let Attempt::Reduced(reduced) = attempt {
            let mut dropped = Vec::from_iter(search.plan.system.service_names());
            dropped.retain(|name| plan.system.service_names().all(|kept| kept != *name));
            return reduced.save(search, result, dropped);
        }
    }
    match reduce(&search.plan)? {
        Attempt::Reduced(reduced) => reduced.save(search, result, Vec::new()),
        _ if search.is_interrupted() => Ok(Shrinking::Interrupted),
        _ => Ok(Shrinking::NotRepeated),
    }
}

/// Returns the plan without the services that have had no part in a failure, if it has that failure too.
fn without_bystanders(
    search: &SeedSearch<'_>,
    result: &SeedResult,
    groundwork: &Groundwork,
) -> Result<Option<TestPlan>, Problem> {
    let system = &search.plan.system;
    let wanted = Vec::from_iter(system.service_names().filter(|name| !result.bystanders.contains(name)));
    // Only a failure that needs its faults shows that the remaining services work.
    if system.not_needed_by(&wanted).is_empty() || result.fails_without_faults != Some(false) {
        return Ok(None);
    }
    // A step of the user's own file may name one of the others.
    let Ok(plan) = search.plan.with_only(&wanted) else { return Ok(None) };
    let mut reduction = Reduction::new(search, &plan, result, groundwork, Wait::Short);
    let faults = reduction.faults.clone();
    // If an expectation or a check needed the other services, every list of faults would fail.
    let passes = |run: FinishedRun| Judged::of(&run.history).outcome == SeedOutcome::Passed;
    let is_same = reduction.fail_again(&[faults]) == Some(vec![true])
        && reduction.run_until_overdue(&[], Feed::short_for(&plan)).is_some_and(passes);
    reduction.problem.take().map_or(Ok(()), Err)?;
    drop(reduction);
    Ok(is_same.then_some(plan))
}

impl Reduced {
    /// Replaces the saved scenario of a seed, and saves the shrunk run.
    fn save(
        self,
        search: &SeedSearch<'_>,
        result: &SeedResult,
        dropped: Vec<PartName>,
    ) -> Result<Shrinking, Problem> {
        let plan = &search.plan;
        let Reduced { shrunk, run, witness } = self;
        let faults = repeated(&shrunk.faults, shrunk.repetitions);
        let path =
            result.found.as_ref().and_then(|found| found.scenario.as_ref()).expect("the scenario was saved");
        found::write(path, &search.scenario_text(plan, result.seed, &faults, Feed::short_for(plan))?)?;
        let name = path.file_stem().expect("a scenario has a name").to_string_lossy();
        let found = Found::save(&run, None, &search.found.join(FOLDER), &name)?;
        let report = FailureReport::of(
            &run.history,
            &Judged::of(&run.history),
            result.fails_without_faults == Some(true),
        );
        Ok(Shrinking::Shrunk(
            shrunk,
            Box::new(ShrunkRun { report, hash: run.history.hash(), found, witness, dropped }),
        ))
    }
}

impl<'a> Reduction<'a> {
    fn new(
        search: &'a SeedSearch<'a>,
        plan: &'a TestPlan,
        result: &'a SeedResult,
        groundwork: &'a Groundwork,
        wait: Wait,
    ) -> Reduction<'a> {
        let faults = bystanders::faults_without(&result.faults, &plan.system);
        Reduction { search, plan, result, faults, groundwork, wait, failed: Vec::new(), problem: None }
    }

    fn reduce(mut self) -> Result<Attempt, Problem> {
        let Reduction { search, result, .. } = self;
        let aimed = self.aim_anew();
        let mut known = Vec::from_iter(aimed.clone().map(|faults| (faults, true)));
        let faults = aimed.unwrap_or_else(|| self.faults.clone());
        let mut suspects = suspects(&faults, result);
        match result.fails_without_faults {
            Some(true) => suspects.insert(0, Vec::new()),
            Some(false) => known.push((Vec::new(), false)),
            None => suspects.insert(suspects.len().min(1), Vec::new()),
        }
        let checks = if result.repeats() == Some(true) { 1 } else { CHECKS };
        // A second lost broker would make the cluster unavailable, which fails every service.
        let is_repeatable = |fault: &Fault| fault.cell.length != Length::BeyondTimeouts;
        let run = &mut |lists: &[Vec<Fault>]| self.fail_again(lists);
        let mut shrunk =
            Shrinker { run, jobs: search.jobs, checks, is_repeatable, known }.shrink(&faults, &suspects);
        let mut witness = Witness::AsFound;
        // A fault that lasts for minutes cannot be repeated until a run that varies fails.
        if let Some(shrunk) = shrunk.as_mut().filter(|shrunk| shrunk.repetitions == 1) {
            witness = self.prefer_ordinary_faults(shrunk);
        }
        let attempt = shrunk.map_or(Attempt::NotRepeated, |shrunk| self.confirm(shrunk, witness));
        self.problem.map_or(Ok(attempt), Err)
    }

    /// Returns a shorter list for a failure of a second run. Its kill has a fixed time, and without any earlier fault
    /// the window is elsewhere. So this looks for the window of a run without faults, and then of single episodes.
    fn aim_anew(&mut self) -> Option<Vec<Fault>> {
        let Reduction { search, plan, result, .. } = *self;
        let start = start_of(&result.before_aiming)?;
        let killed_by = result.faults.last()?.at;
        let mut earlier = bystanders::faults_without(&result.before_aiming, &plan.system);
        earlier.retain(|fault| fault.at <= killed_by);
        let episodes = earlier.chunk_by(|previous, fault| fault.accompanies(previous)).rev();
        for episode in [&[][..]].into_iter().chain(episodes.take(MOST_AIMED_EPISODES)) {
            let alone = Vec::from_iter(episode.iter().map(|it| Fault { at: start + it.pause, ..it.clone() }));
            let feed = if alone.is_empty() { Feed::AsPlanned } else { Feed::short_for(plan) };
            let ran = self.run_until_overdue(&alone, feed)?;
            let cluster = &ran.history.clusters[0];
            if let Some(aimed) = faults_of_second_run(cluster, (start, &alone), &search.chaos, plan.clock)
                && self.fail_again(std::slice::from_ref(&aimed))? == [true]
            {
                return Some(aimed);
            }
        }
        None
    }

    /// Returns `None` after an interruption or a problem.
    fn run_until_overdue(&mut self, faults: &[Fault], feed: Feed) -> Option<FinishedRun> {
        let Reduction { search, plan, result, groundwork, .. } = *self;
        let schedule = Schedule::random(&search.chaos, result.seed).fixed(faults, feed);
        let is_cancelled = || search.is_interrupted();
        let control = Control { on_overdue: &|_| true, ..Control::until(&is_cancelled) };
        run(plan, &schedule, result.seed, groundwork, Calls::Untraced, control).unwrap_or_else(|problem| {
            self.problem = Some(problem);
            None
        })
    }

    /// Runs the remaining faults with the whole wait, unless that was done.
    fn confirm(&mut self, shrunk: Shrunk<Fault>, witness: Witness) -> Attempt {
        let faults = repeated(&shrunk.faults, shrunk.repetitions);
        self.failed.retain(|(own, run)| *own == faults && !run.is_cut_short);
        if self.failed.is_empty() {
            self.wait = Wait::Whole;
            if self.fail_again(&[faults]).is_none() {
                return Attempt::NotRepeated;
            }
        }
        let Some((_, run)) = self.failed.drain(..).next() else { return Attempt::NotConfirmed };
        Attempt::Reduced(Box::new(Reduced { shrunk, run, witness }))
    }

    fn replacements(&self, faults: &[Fault]) -> Vec<Vec<Fault>> {
        let brokers = Vec::from_iter(self.plan.service.brokers.values().map(String::as_str));
        ordinary::replacements(faults, &self.search.chaos, &brokers, self.plan.clock)
    }

    /// Returns whether a list is probably the result if it fails. Its run then has the whole wait at once.
    fn may_be_last(&self, faults: &[Fault]) -> bool {
        faults.len() <= 1 && self.result.repeats() == Some(true) && self.replacements(faults).is_empty()
    }

    /// Replaces the authorization errors of a shrunk failure by ordinary faults, if those give the same failure.
    fn prefer_ordinary_faults(&mut self, shrunk: &mut Shrunk<Fault>) -> Witness {
        // A longer fault causes a long delay by itself.
        if matches!(self.result.outcome, SeedOutcome::Failed(SeedFailure::Service(Kind::Remarked(_)))) {
            return Witness::AsFound;
        }
        let mut witness = Witness::AsFound;
        for faults in self.replacements(&shrunk.faults) {
            match self.fail_again(&vec![faults.clone(); shrunk.checks]) {
                Some(results) if results.iter().all(|has_failed| *has_failed) => {
                    *shrunk = Shrunk { faults, failures: shrunk.checks, ..*shrunk };
                    return Witness::Replaced;
                }
                Some(_) => witness = Witness::Irreplaceable,
                None => return Witness::AsFound,
            }
        }
        witness
    }

    /// Returns for each list of faults whether it gives the same failure, or `None` after an interruption or a problem.
    fn fail_again(&mut self, lists: &[Vec<Fault>]) -> Option<Vec<bool>> {
        let Reduction { search, plan, result, groundwork, .. } = *self;
        let original = Schedule::random(&search.chaos, result.seed);
        let feed = Feed::short_for(plan);
        let may_end: Vec<bool> =
            lists.iter().map(|list| self.wait == Wait::Short && !self.may_be_last(list)).collect();
        let outcome = result.outcome;
        let job = |index: usize| {
            let schedule = original.fixed(&lists[index], feed);
            let is_cancelled = || search.is_interrupted();
            let on_overdue = &|history: &RunHistory| may_end[index] && Judged::of(history).outcome == outcome;
            let control = Control { on_overdue, ..Control::until(&is_cancelled) };
            run(plan, &schedule, result.seed, groundwork, Calls::Untraced, control)
        };
        let mut all = Vec::new();
        jobs::in_parallel(&search.pool(lists.len()), job, |ran, _| {
            match ran {
                Ok(Some(run)) => {
                    let has_failed = Judged::of(&run.history).outcome == result.outcome;
                    if has_failed {
                        self.failed.push((lists[all.len()].clone(), run));
                    }
                    all.push(has_failed);
                    return true;
                }
                Ok(None) => {}
                Err(problem) => self.problem = Some(problem),
            }
            false
        });
        (all.len() == lists.len()).then_some(all)
    }
}

/// Returns the different episodes of a failure. The first is the most suspicious: the last one that began before the
/// record was last handled.
fn suspects(faults: &[Fault], result: &SeedResult) -> Vec<Vec<Fault>> {
    let focus = result.report.explanation.as_ref().and_then(Explanation::focus);
    let episodes: Vec<&[Fault]> = faults.chunk_by(|previous, fault| fault.accompanies(previous)).collect();
    let before_focus = episodes.partition_point(|episode| focus.is_none_or(|focus| episode[0].at <= focus));
    let (earlier, later) = episodes.split_at(before_focus);
    let mut suspects: Vec<Vec<Fault>> = Vec::new();
    for episode in earlier.iter().rev().chain(later) {
        let is_same =
            |other: &Vec<Fault>| other.iter().map(|it| &it.steps).eq(episode.iter().map(|it| &it.steps));
        if !suspects.iter().any(is_same) {
            suspects.push(episode.to_vec());
        }
    }
    suspects
}
