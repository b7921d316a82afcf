//! The runs of `trial play`, in which a learner adds faults to a scenario and changes its settings.
//!
//! Such a run ends only with its steps, or at a limit. A change can make a step impossible, or keep its condition
//! false. The run then continues, and lists the step.

mod continuing;

pub use continuing::PlayedCopies;

use super::copies::RunCopy;
use super::goals::{self, GoalProgress, JudgedGoal};
use super::unmet_steps::indexes;
use super::{RunResult, Runner, Stop};
use crate::engine::kernel::host::host;
use crate::language::check::validate::ValidScenario;
use crate::language::grammar::challenge::Goal;
use crate::language::grammar::step::{Kind, Step};
use crate::language::syntax::problem::Problem;
use crate::language::syntax::source::Path;
use crate::story::entry::Entry;
use kafka::ids::NodeId;
use kafka::time::{Micros, Time};
use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;

/// What a run observes, besides its result.
#[derive(Default)]
pub struct Observe<'a> {
    /// If set, the run records its story and its timeline, with the messages of this time.
    pub window: Option<Range<Time>>,
    pub goals: &'a [Goal],
    /// The goals are judged from the step with this index on. The steps before it prepare the cluster.
    pub first_judged_step: usize,
    /// If set, the run goes on after its steps until its goals are settled, but not beyond this time.
    pub settles_by: Option<Time>,
    /// The store with the copies of earlier runs, from one of which this run may continue.
    pub copies: Option<&'a PlayedCopies>,
    /// Whether the run adds its own copies to that store.
    pub adds_copies: bool,
}

/// A finished run.
pub struct Played {
    pub result: RunResult,
    /// The time of the copy from which the run has continued, or else zero.
    pub began_at: Time,
    /// The time at which each step began.
    pub step_times: Vec<Time>,
    /// The faults and admin commands, if the run has recorded its timeline.
    pub actions: Vec<Action>,
    /// The JSON paths of the steps that were impossible, or whose condition was not met.
    pub missed_steps: BTreeSet<String>,
    /// The reason for each of those steps that was impossible, by its path.
    pub impossible: BTreeMap<String, String>,
    pub goals: Vec<JudgedGoal>,
}

/// A step that has injected or ended a fault, or has operated the cluster.
#[derive(Clone)]
pub struct Action {
    /// The index of the step, or of the `when` step that contains it.
    pub step: usize,
    pub at: Time,
    /// The step's heading in the story.
    pub heading: String,
    pub verb: &'static str,
    /// The nodes whose faults the timeline has recorded during the step. A link counts as one of its ends.
    pub nodes: Vec<NodeId>,
}

/// The state of a run before a step.
pub(super) struct Before {
    at: Time,
    story_entries: usize,
    faults: usize,
}

/// What a run has noted so far.
#[derive(Clone, Default)]
pub struct Notes {
    step_times: Vec<Time>,
    actions: Vec<Action>,
    impossible: BTreeMap<String, String>,
    /// Empty until the steps that prepare the cluster have run.
    goals: Vec<GoalProgress>,
}

/// The state that only a played run has.
#[derive(Default)]
pub(super) struct Playing {
    notes: Notes,
    /// Whether the steps have ended, and the run goes on for its goals.
    is_settling: bool,
    /// If the run makes copies, the times at which the store has one already.
    copied: Option<Vec<Time>>,
    copies: Vec<RunCopy<Notes>>,
}

/// Runs a scenario in its default release.
///
/// # Errors
/// If the cluster does not start, or the run reaches a limit.
pub fn play<'a>(ready: &'a ValidScenario, seed: u64, observe: Observe<'a>) -> Result<Played, Problem> {
    let stored = observe.copies.map(|store| (store, continuing::origin(ready, seed, &observe)));
    let known = stored.as_ref().map(|(store, origin)| store.on_the_way(origin)).unwrap_or_default();
    let times = Vec::from_iter(known.iter().map(|copy| copy.fork.world.now()));
    // A copy lacks the messages of the window.
    let is_early = |at: &Time| observe.window.as_ref().is_none_or(|it| it.is_empty() || *at < it.start);
    let start = times.iter().rposition(is_early).map(|index| &*known[index]);
    host(seed, || {
        let mut runner = Runner::for_playing(ready, seed, &observe, start);
        runner.playing().copied = observe.adds_copies.then_some(times);
        runner.play_steps(&observe).map_err(|stop| match stop {
            Stop::Bad((_, problem)) => problem,
            Stop::Unmet(unmet) => unmet.instead.into_iter().fold(Problem::new(unmet.what), Problem::help),
            Stop::Enough => unreachable!("the run has no onlooker"),
        })?;
        if let Some(latest) = observe.settles_by {
            runner.playing().is_settling = true;
            runner.settle(latest);
        }
        let Playing { notes, copies, .. } = *runner.played.take().expect("the run is played");
        if let Some((store, origin)) = stored {
            store.add(origin, copies);
        }
        let Notes { step_times, actions, impossible, goals } = notes;
        let goals = Vec::from_iter(goals.into_iter().map(|goal| goal.at_end(&runner.watch())));
        let mut missed_steps = std::mem::take(&mut runner.unmet);
        missed_steps.extend(runner.skipped.iter().flatten().cloned());
        let result = runner.finish(seed, None);
        let goals = goals::judge(goals, &result);
        let began_at = start.map_or(Time::ZERO, |copy| copy.fork.world.now());
        Ok(Played { result, began_at, step_times, actions, missed_steps, impossible, goals })
    })
}

impl<'a> Runner<'a> {
    fn for_playing(
        ready: &'a ValidScenario,
        seed: u64,
        observe: &Observe<'_>,
        start: Option<&RunCopy<Notes>>,
    ) -> Runner<'a> {
        let era = &ready.eras[0];
        let mut runner = match start {
            Some(copy) => copy.fork.clone().into_runner(ready, era),
            None => Runner::new(ready, era, seed, observe.window.is_some()),
        };
        runner.tracker = None;
        runner.forgiving = true;
        runner.skipped.get_or_insert_default();
        let notes = start.map(|copy| copy.notes.clone()).unwrap_or_default();
        runner.played = Some(Box::new(Playing { notes, ..Playing::default() }));
        if let Some(window) = observe.window.clone() {
            runner.world.moments.get_or_insert_default().set_window(window);
        }
        runner.prepare_for(observe.goals, start.is_some());
        runner
    }

    fn playing(&mut self) -> &mut Playing {
        self.played.as_mut().expect("the run is played")
    }

    pub(super) fn goals(&self) -> &[GoalProgress] {
        &self.played.as_ref().expect("the run is played").notes.goals
    }

    /// Starts the cluster, or else ends the wait during which the run was copied. Then executes the remaining steps.
    fn play_steps(&mut self, observe: &Observe<'_>) -> Result<(), Stop> {
        let steps = &self.ready.scenario().steps;
        let path = |index: usize| Path::default().key("steps").index(index);
        let first = self.playing().notes.step_times.len();
        match self.playing().notes.step_times.last().copied() {
            Some(began) => {
                let Step::RunFor(wait) = &steps[first - 1] else {
                    unreachable!("a run is copied while it waits")
                };
                self.wait_until(began + wait.0, &path(first - 1))?;
                self.watch_goals();
            }
            None => self.boot()?,
        }
        for index in first..=steps.len() {
            if index == observe.first_judged_step {
                self.playing().notes.goals = observe.goals.iter().map(GoalProgress::new).collect();
                self.watch_goals();
            }
            let Some(step) = steps.get(index) else { break };
            let now = self.world.now();
            self.at_step = index;
            self.playing().notes.step_times.push(now);
            self.attempt(step, path(index), false)?;
            self.watch_goals();
        }
        Ok(())
    }

    /// Advances through a wait that ends at `end`, as far as the last time at which the run is to be copied.
    pub(super) fn copy_during_wait(&mut self, end: Time, path: &Path) -> Result<(), Stop> {
        let Some(copied) = self.playing().copied.clone() else { return Ok(()) };
        let [Step::RunFor(_), later @ ..] = &self.ready.scenario().steps[self.at_step..] else {
            return Ok(());
        };
        let waits =
            later.iter().map(|step| if let Step::RunFor(wait) = step { wait.0 } else { Micros::ZERO });
        let end_of_run = waits.fold(end, |time, wait| time + wait);
        let from = self.world.now().max(Time(end_of_run.0.saturating_sub(continuing::COPIED_END.0)));
        let times = (from.0 / continuing::INTERVAL.0 + 1..).map(|count| Time(count * continuing::INTERVAL.0));
        for at in times.take_while(|at| *at < end).filter(|at| !copied.contains(at)) {
            self.advance(at, path, &|_| false)?;
            let fork = self.fork().without_its_wait();
            let playing = self.playing();
            playing.copies.push(RunCopy { fork, notes: playing.notes.clone() });
        }
        Ok(())
    }

    /// Evaluates the conditions of the goals in the current state.
    pub(super) fn watch_goals(&mut self) {
        let Some(mut playing) = self.played.take() else { return };
        let watch = self.watch();
        playing.notes.goals.iter_mut().for_each(|progress| progress.observe(&watch, playing.is_settling));
        self.played = Some(playing);
    }

    pub(super) fn before_step(&self) -> Before {
        let faults = self.world.moments.as_ref().map_or(0, |timeline| timeline.done.len());
        Before { at: self.world.now(), story_entries: self.world.recorder.entries().len(), faults }
    }

    pub(super) fn note_impossible(&mut self, path: &Path, problem: &Problem) {
        if let Some(playing) = &mut self.played {
            playing.notes.impossible.insert(path.to_string(), problem.what.clone());
        }
    }

    /// Notes a step that has been executed, if it is a fault or an admin command.
    pub(super) fn note_action(&mut self, step: &Step, path: &Path, before: Before) {
        let Some((playing, timeline)) = self.played.as_mut().zip(self.world.moments.as_ref()) else { return };
        if !matches!(step.kind(), Kind::Fault | Kind::Operator) {
            return;
        }
        let heading =
            self.world.recorder.entries().iter().skip(before.story_entries).find_map(|entry| match entry {
                Entry::Step { heading, .. } => Some(heading.clone()),
                _ => None,
            });
        let faults = &timeline.done[before.faults..];
        playing.notes.actions.extend(heading.map(|heading| Action {
            step: indexes(path)[0],
            at: before.at,
            heading,
            verb: step.verb(),
            nodes: faults.iter().map(|fault| fault.node).collect(),
        }));
    }
}
