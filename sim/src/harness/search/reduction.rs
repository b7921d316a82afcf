//! Shrinks the failure of one seed, replaces its scenario file, and saves the run with the remaining faults.

use super::found::{self, Found};
use super::options::SeedSearch;
use super::results::{SeedResult, Shrinking, ShrunkRun, Witness};
use super::shrink::{Shrinker, Shrunk, repeated};
use crate::harness::checks::failure::Kind;
use crate::harness::checks::{Judged, SeedFailure, SeedOutcome};
use crate::harness::explain::{Explanation, FailureReport};
use crate::harness::faults::{Feed, Schedule, ordinary};
use crate::harness::history::Fault;
use crate::harness::history::coverage::Length;
use crate::harness::run::{Calls, Control, FinishedRun, Groundwork, run};
use crate::search::jobs;
use simulator::scenarios::problem::Problem;

/// The runs that check whether a shrunk failure comes back, if its seed does not repeat exactly.
const CHECKS: usize = 4;

/// The folder, below that of a seed's own files, with the session and the logs of its shrunk run.
const FOLDER: &str = "shrunk";

struct Reduction<'a> {
    search: &'a SeedSearch<'a>,
    result: &'a SeedResult,
    groundwork: &'a Groundwork,
    /// The runs that have had the failure, each with its faults.
    failed: Vec<(Vec<Fault>, FinishedRun)>,
    problem: Option<Problem>,
}

/// # Errors
/// If a cluster or the command does not start, or a file cannot be written.
pub(super) fn shrink(
    search: &SeedSearch<'_>,
    result: &SeedResult,
    groundwork: &Groundwork,
) -> Result<Shrinking, Problem> {
    let mut reduction = Reduction { search, result, groundwork, failed: Vec::new(), problem: None };
    let mut suspects = suspects(result);
    let mut known = Vec::new();
    match result.fails_without_faults {
        Some(true) => suspects.insert(0, Vec::new()),
        Some(false) => known.push((Vec::new(), false)),
        None => suspects.insert(suspects.len().min(1), Vec::new()),
    }
    let checks = if result.repeats() == Some(true) { 1 } else { CHECKS };
    // A second lost broker would make the cluster unavailable, which fails every service.
    let is_repeatable = |fault: &Fault| fault.cell.length != Length::BeyondTimeouts;
    let run = &mut |lists: &[Vec<Fault>]| reduction.fail_again(lists);
    let mut shrunk =
        Shrinker { run, jobs: search.jobs, checks, is_repeatable, known }.shrink(&result.faults, &suspects);
    let mut witness = Witness::AsFound;
    // A fault that lasts for minutes cannot be repeated until a run that varies fails.
    if let Some(shrunk) = shrunk.as_mut().filter(|shrunk| shrunk.repetitions == 1) {
        witness = reduction.prefer_ordinary_faults(shrunk)?;
    }
    if let Some(problem) = reduction.problem {
        return Err(problem);
    }
    let Some(shrunk) = shrunk else {
        return Ok(if search.is_interrupted() { Shrinking::Interrupted } else { Shrinking::NotRepeated });
    };
    let faults = repeated(&shrunk.faults, shrunk.repetitions);
    let path =
        result.found.as_ref().and_then(|found| found.scenario.as_ref()).expect("the scenario was saved");
    found::write(path, &search.scenario_text(result.seed, &faults, reduction.feed())?)?;
    let (_, run) =
        reduction.failed.iter().find(|(own, _)| *own == faults).expect("the remaining faults have failed");
    let name = path.file_stem().expect("a scenario has a name").to_string_lossy();
    let found = Found::save(run, None, &search.found.join(FOLDER), &name)?;
    let report =
        FailureReport::of(&run.history, &Judged::of(&run.history), result.fails_without_faults == Some(true));
    Ok(Shrinking::Shrunk(shrunk, Box::new(ShrunkRun { report, found, witness })))
}

impl Reduction<'_> {
    /// Returns the feed for a list of fewer faults. A baseline is about the whole feed.
    fn feed(&self) -> Feed {
        if self.search.plan.service.needing_baseline().next().is_some() {
            Feed::AsPlanned
        } else {
            Feed::Short
        }
    }

    /// Replaces the authorization errors of a shrunk failure by ordinary faults, if those give the same failure.
    fn prefer_ordinary_faults(&mut self, shrunk: &mut Shrunk<Fault>) -> Result<Witness, Problem> {
        let SeedSearch { plan, chaos, .. } = self.search;
        // A longer fault causes a long delay by itself.
        if matches!(self.result.outcome, SeedOutcome::Failed(SeedFailure::Service(Kind::Remarked(_)))) {
            return Ok(Witness::AsFound);
        }
        let ready = plan.setup.validate()?;
        let brokers: Vec<&str> = ready.names.brokers.iter().map(|broker| broker.name.as_str()).collect();
        let mut witness = Witness::AsFound;
        for faults in ordinary::replacements(&shrunk.faults, chaos, &brokers, plan.clock) {
            match self.fail_again(&vec![faults.clone(); shrunk.checks]) {
                Some(results) if results.iter().all(|has_failed| *has_failed) => {
                    *shrunk = Shrunk { faults, failures: shrunk.checks, ..*shrunk };
                    return Ok(Witness::Replaced);
                }
                Some(_) => witness = Witness::Irreplaceable,
                None => return Ok(Witness::AsFound),
            }
        }
        Ok(witness)
    }

    /// Returns for each list of faults whether it gives the same failure, or `None` after an interruption or a problem.
    fn fail_again(&mut self, lists: &[Vec<Fault>]) -> Option<Vec<bool>> {
        let Reduction { search, result, groundwork, .. } = *self;
        let original = Schedule::random(&search.chaos, result.seed);
        let feed = self.feed();
        let job = |index: usize| {
            let schedule = original.fixed(&lists[index], feed);
            let is_cancelled = || search.is_interrupted();
            run(
                &search.plan,
                &schedule,
                result.seed,
                groundwork,
                Calls::Untraced,
                Control::until(&is_cancelled),
            )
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
fn suspects(result: &SeedResult) -> Vec<Vec<Fault>> {
    let focus = result.report.explanation.as_ref().and_then(Explanation::focus);
    let episodes: Vec<&[Fault]> =
        result.faults.chunk_by(|previous, fault| fault.accompanies(previous)).collect();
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
