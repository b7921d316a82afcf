//! Runs a scenario whose impossible steps are skipped, from its start or from a snapshot of an earlier run.

use super::copies::{Copies, Origin, RunCopy};
use super::fork::{Fork, Keep};
use super::in_progress::{self, Steps};
use super::recovery::{EarlyEnd, Passes};
use super::{Budget, Onlooker, RunResult, Runner, Stop};
use crate::engine::kernel::host::host;
use crate::language::check::validate::ValidScenario;
use crate::language::grammar::file::Scenario;
use crate::simulation::World;
use kafka::era::Era;
use std::collections::BTreeSet;

/// The options of `go`, the function that runs a randomly generated scenario from the start or from a snapshot.
#[derive(Default)]
pub struct Going<'a> {
    /// Whether to record the events of the run, so that they can be printed.
    pub record: bool,
    /// Whether to count the protocol events that nodes report, such as log truncations. The events can be counted even
    /// in a run that does not record them for printing.
    pub count_notes: bool,
    /// The resource limits of the run.
    pub budget: Budget,
    /// If true, the run skips a scenario step whose condition is not met, such as a wait that times out. If false, such
    /// a step ends the run. A step that cannot be executed at all is skipped in both cases.
    pub forgiving: bool,
    /// The snapshot of an earlier run to resume, or `None` to run from the start.
    pub from: Option<&'a Fork>,
    /// The store in which the run looks for a snapshot, in place of `from`.
    pub continuing: Option<Continuing<'a>>,
    /// If set, the simulation switches to this random seed when it starts, or when it resumes from a snapshot.
    pub reseed: Option<u64>,
    /// Which snapshots of the run to keep for resuming it later.
    pub keep: Keep,
    /// A callback that observes the simulated cluster after every event.
    pub onlooker: Option<Onlooker<'a>>,
    /// If set, the scenario's last wait ends once the cluster is idle and this callback accepts the result.
    pub passes: Option<Passes<'a>>,
}

/// How a run uses the copies of earlier runs. The snapshots that it keeps between steps are added to them.
#[derive(Copy, Clone)]
pub struct Continuing<'a> {
    pub copies: &'a Copies,
    /// Returns whether the run may continue from a copy. Its onlooker does not see the events before that.
    pub is_early: &'a dyn Fn(&Fork) -> bool,
}

impl<'a> Continuing<'a> {
    /// Lets the run continue from the latest copy that fits it.
    pub fn anywhere(copies: &'a Copies) -> Continuing<'a> {
        Continuing { copies, is_early: &|_| true }
    }

    /// Makes the run begin at its start, so that it only adds copies.
    pub fn nowhere(copies: &'a Copies) -> Continuing<'a> {
        Continuing { copies, is_early: &|_| false }
    }
}

/// The return value of [`go`], the function that runs a randomly generated scenario from the start or from a snapshot.
pub struct Gone {
    /// The result of the run.
    pub result: RunResult,
    /// A copy of the scenario without the steps that the run could not execute. It also omits the `when` steps that
    /// were still waiting when the run ended.
    pub realised: Scenario,
    /// The JSON paths of the scenario steps that were skipped because their condition was not met. An example is a wait
    /// that timed out.
    pub unmet: BTreeSet<String>,
    /// The snapshots that were saved during the run, from which it can be resumed. The option [`Going::keep`] selects
    /// when they are saved.
    pub forks: Vec<Fork>,
    /// The number of the story's entries before each step that this run has begun, and after the last step.
    pub story_lengths: Vec<usize>,
    /// The number of events that the run has taken over from a snapshot.
    pub reused_events: u64,
}

/// Runs a randomly generated scenario, either from the start or from a snapshot of an earlier run ([`Fork`]). Steps
/// that cannot be executed are skipped.
///
/// # Panics
/// If the fork does not fit the scenario (see [`Fork::is_valid_for`]).
pub fn go(ready: &ValidScenario, era: &Era, seed: u64, going: Going<'_>) -> Gone {
    let Some(Continuing { copies, is_early }) = going.continuing else {
        return go_prepared(ready, era, seed, going, &|_| ());
    };
    let is_plain = going.forgiving && !going.record && !going.count_notes;
    assert!(
        is_plain && going.from.is_none() && going.reseed.is_none(),
        "all runs of a store are of one kind"
    );
    let origin = Origin { ready: ready.clone(), era: era.clone(), seed, purpose: () };
    // The early end is looked for at intervals from the beginning of the last wait. A copy from within or after that
    // wait would let the run end at another time.
    let may_end_early = going.passes.is_some();
    let is_exact =
        |fork: &Fork| !(fork.is_waiting() || may_end_early && fork.step == ready.scenario().steps.len());
    let start = copies.latest(&origin, &|fork| is_exact(fork) && is_early(fork));
    let gone = go_from(start.as_ref().map(|it| &it.fork), ready, era, seed, going, &|_| ());
    let is_new = |fork: &&Fork| is_exact(fork) && start.as_ref().is_none_or(|it| it.fork.step < fork.step);
    let new = gone.forks.iter().filter(is_new).map(|fork| RunCopy { fork: fork.clone(), notes: () });
    copies.add(origin, new.collect());
    gone
}

/// Like [`go`]. Calls `prepare` on the simulated cluster before its first event.
pub(crate) fn go_prepared(
    ready: &ValidScenario,
    era: &Era,
    seed: u64,
    going: Going<'_>,
    prepare: &dyn Fn(&mut World),
) -> Gone {
    go_from(going.from, ready, era, seed, going, prepare)
}

fn go_from(
    from: Option<&Fork>,
    ready: &ValidScenario,
    era: &Era,
    seed: u64,
    going: Going<'_>,
    prepare: &dyn Fn(&mut World),
) -> Gone {
    let steps = if going.reseed.is_some() { Steps::AfterSnapshot } else { Steps::OfScenario };
    in_progress::begin_run(ready, era, seed, steps);
    host(seed, || {
        let mut runner = match from {
            Some(fork) => fork.clone().into_runner(ready, era),
            None => Runner::new(ready, era, seed, going.record),
        };
        let reused_events = runner.world.events();
        prepare(&mut runner.world);
        runner.budget = going.budget;
        runner.onlooker = going.onlooker.map(|onlooker| onlooker as Onlooker<'_>);
        runner.early_end = going.passes.map(|passes| EarlyEnd { seed, passes });
        runner.forgiving = going.forgiving;
        runner.tracker = None;
        runner.keep = going.keep;
        if going.count_notes {
            runner.world.recorder.count_notes();
        }
        in_progress::skip(runner.skipped.get_or_insert_default().iter().cloned());
        if let Some(seed) = going.reseed {
            runner.world.reseed(seed);
            runner.world.draw_ties();
        }
        let stopped = match from {
            Some(fork) => runner.rest(fork.step).err(),
            None => runner.whole(),
        };
        // Steps that cannot be executed are skipped, but a shrunk cluster may be unable to start.
        let stopped = stopped.map(|stop| match stop {
            Stop::Bad((path, problem)) => {
                tracing::debug!("the run cannot start: {}", problem.what);
                Stop::Unmet(super::result::Unmet {
                    what: problem.what,
                    instead: Vec::new(),
                    place: runner.place(&path),
                })
            }
            other => other,
        });
        let realised = runner.realised();
        let unmet = std::mem::take(&mut runner.unmet);
        let forks = std::mem::take(&mut runner.forks);
        let story_lengths = std::mem::take(&mut runner.story_lengths);
        Gone { result: runner.finish(seed, stopped), realised, unmet, forks, story_lengths, reused_events }
    })
}
