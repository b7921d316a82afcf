//! The runs of `trial play`, in which a learner adds faults to a scenario and changes its settings.
//!
//! Such a run ends only with its steps, or at a limit. A change can make a step impossible, or keep its condition
//! false. The run then continues, and lists the step.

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
use crate::story::timeline::Timeline;
use kafka::ids::NodeId;
use kafka::time::Time;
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
}

/// A finished run.
pub struct Played {
    pub result: RunResult,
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
#[derive(Default)]
pub(super) struct Notes<'a> {
    actions: Vec<Action>,
    impossible: BTreeMap<String, String>,
    /// Empty until the steps that prepare the cluster have run.
    goals: Vec<GoalProgress<'a>>,
    /// Whether the steps have ended, and the run goes on for its goals.
    is_settling: bool,
}

/// Runs a scenario in its default release.
///
/// # Errors
/// If the cluster does not start, or the run reaches a limit.
pub fn play<'a>(ready: &'a ValidScenario, seed: u64, observe: Observe<'a>) -> Result<Played, Problem> {
    host(seed, || {
        let mut runner = Runner::new(ready, &ready.eras[0], seed, observe.window.is_some());
        runner.tracker = None;
        runner.forgiving = true;
        runner.skipped = Some(BTreeSet::new());
        runner.played = Some(Box::default());
        runner.world.moments = observe.window.clone().map(|window| Box::new(Timeline::with_window(window)));
        runner.prepare_for(observe.goals);
        let step_times = runner.play_steps(&observe).map_err(|stop| match stop {
            Stop::Bad((_, problem)) => problem,
            Stop::Unmet(unmet) => unmet.instead.into_iter().fold(Problem::new(unmet.what), Problem::help),
            Stop::Enough => unreachable!("the run has no onlooker"),
        })?;
        if let Some(latest) = observe.settles_by {
            runner.played.as_mut().expect("the run has notes").is_settling = true;
            runner.settle(latest);
        }
        let Notes { actions, impossible, goals, .. } =
            *runner.played.take().expect("the run has kept its notes");
        let goals = Vec::from_iter(goals.into_iter().map(|goal| goal.at_end(&runner.watch())));
        let mut missed_steps = std::mem::take(&mut runner.unmet);
        missed_steps.extend(runner.skipped.iter().flatten().cloned());
        let result = runner.finish(seed, None);
        let goals = goals::judge(goals, &result);
        Ok(Played { result, step_times, actions, missed_steps, impossible, goals })
    })
}

impl<'a> Runner<'a> {
    pub(super) fn goals(&self) -> &[GoalProgress<'a>] {
        &self.played.as_ref().expect("the run has notes").goals
    }

    /// Starts the cluster and executes all steps. Returns the time at which each step began.
    fn play_steps(&mut self, observe: &Observe<'a>) -> Result<Vec<Time>, Stop> {
        self.boot()?;
        let mut times = Vec::new();
        let (setup, judged) = self.ready.scenario().steps.split_at(observe.first_judged_step);
        self.play_each(setup, &mut times)?;
        self.played.as_mut().expect("the run has notes").goals =
            observe.goals.iter().map(GoalProgress::new).collect();
        self.watch_goals();
        self.play_each(judged, &mut times)?;
        Ok(times)
    }

    /// Executes the next steps. `times` has the start of each earlier step, and gets theirs.
    fn play_each(&mut self, steps: &[Step], times: &mut Vec<Time>) -> Result<(), Stop> {
        for step in steps {
            self.at_step = times.len();
            times.push(self.world.now());
            self.attempt(step, Path::default().key("steps").index(self.at_step), false)?;
            self.watch_goals();
        }
        Ok(())
    }

    /// Evaluates the conditions of the goals in the current state.
    pub(super) fn watch_goals(&mut self) {
        let Some(mut notes) = self.played.take() else { return };
        let watch = self.watch();
        notes.goals.iter_mut().for_each(|progress| progress.observe(&watch, notes.is_settling));
        self.played = Some(notes);
    }

    pub(super) fn before_step(&self) -> Before {
        let faults = self.world.moments.as_ref().map_or(0, |timeline| timeline.done.len());
        Before { at: self.world.now(), story_entries: self.world.recorder.entries().len(), faults }
    }

    pub(super) fn note_impossible(&mut self, path: &Path, problem: &Problem) {
        if let Some(notes) = &mut self.played {
            notes.impossible.insert(path.to_string(), problem.what.clone());
        }
    }

    /// Notes a step that has been executed, if it is a fault or an admin command.
    pub(super) fn note_action(&mut self, step: &Step, path: &Path, before: Before) {
        let Some((notes, timeline)) = self.played.as_mut().zip(self.world.moments.as_ref()) else { return };
        if !matches!(step.kind(), Kind::Fault | Kind::Operator) {
            return;
        }
        let heading =
            self.world.recorder.entries().iter().skip(before.story_entries).find_map(|entry| match entry {
                Entry::Step { heading, .. } => Some(heading.clone()),
                _ => None,
            });
        let faults = &timeline.done[before.faults..];
        notes.actions.extend(heading.map(|heading| Action {
            step: indexes(path)[0],
            at: before.at,
            heading,
            verb: step.verb(),
            nodes: faults.iter().map(|fault| fault.node).collect(),
        }));
    }
}
