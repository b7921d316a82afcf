//! The runs of `trial play`, in which a learner adds faults to a scenario and changes its settings.
//!
//! Such a run ends only with its steps, or at a limit. A change can make a step impossible, or keep its condition
//! false. The run then continues, and lists the step.

use super::quiet::Fingerprint;
use super::watch::{asks_for_metrics, asks_for_quiet, asks_for_reads};
use super::{RunResult, Runner, Stop};
use crate::engine::kernel::host::host;
use crate::observers::timeline::Timeline;
use crate::observers::trace::entry::Entry;
use crate::observers::waits::{DividedWait, Wait};
use crate::scenarios::condition::Condition;
use crate::scenarios::grammar::challenge::{Goal, LOST_RECORDS};
use crate::scenarios::problem::Problem;
use crate::scenarios::source::Path;
use crate::scenarios::step::{Kind, Step};
use crate::scenarios::validate::ValidScenario;
use kafka::time::Time;
use std::collections::BTreeSet;
use std::ops::Range;

/// What a run observes, besides its result.
#[derive(Default)]
pub struct Observe<'a> {
    /// If set, the run records its story and its timeline, with the messages of this time.
    pub window: Option<Range<Time>>,
    /// The waits to divide into parts. An equal run must have had them.
    pub waits: &'a [Wait],
    pub goals: &'a [Goal],
    /// The goals are judged from the step with this index on. The steps before it prepare the cluster.
    pub first_judged_step: usize,
}

/// A finished run.
pub struct Played {
    pub result: RunResult,
    /// The time at which each step began.
    pub step_times: Vec<Time>,
    /// The faults and admin commands, if the run has recorded its story.
    pub actions: Vec<Action>,
    /// The JSON paths of the steps that were impossible, or whose condition was not met.
    pub missed_steps: BTreeSet<String>,
    pub waits: Vec<DividedWait>,
    pub goals: Vec<GoalState>,
}

/// A step that has injected or ended a fault, or has operated the cluster.
pub struct Action {
    pub at: Time,
    /// The step's heading in the story.
    pub heading: String,
}

/// Whether a run meets a goal.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub enum GoalState {
    Met,
    /// The goal is not met yet.
    Open,
    /// Something has happened that the goal rules out.
    Failed,
}

/// What a run has noted so far.
pub(super) struct Notes<'a> {
    actions: Vec<Action>,
    /// Empty until the steps that prepare the cluster have run.
    goals: Vec<GoalProgress<'a>>,
}

struct GoalProgress<'a> {
    goal: &'a Goal,
    /// The conditions of `reaches` that have not been true yet.
    unreached: Vec<&'a Condition>,
    /// Whether the conditions of `keeps` have always been true.
    is_kept: bool,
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
        runner.played = Some(Box::new(Notes { actions: Vec::new(), goals: Vec::new() }));
        runner.world.moments = observe.window.clone().map(|window| Box::new(Timeline::with_window(window)));
        observe.waits.iter().for_each(|wait| runner.world.follow_wait(wait));
        runner.prepare_for(observe.goals);
        let step_times = runner.play_steps(&observe).map_err(|stop| match stop {
            Stop::Bad((_, problem)) => problem,
            Stop::Unmet(unmet) => unmet.instead.into_iter().fold(Problem::new(unmet.what), Problem::help),
            Stop::Enough => unreachable!("the run has no onlooker"),
        })?;
        let notes = runner.played.take().expect("the run has kept its notes");
        let ends_well = |it: &GoalProgress<'_>| it.goal.ends_with.iter().all(|it| runner.watch().holds(it));
        let endings = Vec::from_iter(notes.goals.iter().map(ends_well));
        let mut missed_steps = std::mem::take(&mut runner.unmet);
        missed_steps.extend(runner.skipped.iter().flatten().cloned());
        let waits = runner.world.divided_waits();
        let result = runner.finish(seed, None);
        let goals = judge(&notes.goals, &endings, &result);
        Ok(Played { result, step_times, actions: notes.actions, missed_steps, waits, goals })
    })
}

/// Returns the state of each goal. `endings` says for each whether its conditions of `ends_with` are true.
fn judge(goals: &[GoalProgress<'_>], endings: &[bool], result: &RunResult) -> Vec<GoalState> {
    if goals.is_empty() {
        return Vec::new();
    }
    let mut failures = Vec::from_iter(result.violations.iter().map(|violation| violation.property));
    failures.extend(result.damage().into_iter().map(|damage| damage.name()));
    for (_, allowed_by) in result.audit.losses() {
        failures.push(LOST_RECORDS);
        failures.extend(allowed_by);
    }
    let has_one_of = |names: &[String]| names.iter().any(|name| failures.contains(&name.as_str()));
    let mut states: Vec<GoalState> = Vec::new();
    for (GoalProgress { goal, unreached, is_kept }, ends_well) in goals.iter().zip(endings) {
        let are_earlier_met = states.iter().all(|state| *state == GoalState::Met);
        let has_ending = goal.ends_with.is_empty() || *ends_well && are_earlier_met;
        let has_cause = goal.causes.is_empty() || has_one_of(&goal.causes);
        states.push(if !is_kept || has_one_of(&goal.avoids) {
            GoalState::Failed
        } else if unreached.is_empty() && has_cause && has_ending {
            GoalState::Met
        } else {
            GoalState::Open
        });
    }
    states
}

impl<'a> Runner<'a> {
    /// Makes the run keep the state that the conditions of the goals read.
    fn prepare_for(&mut self, goals: &[Goal]) {
        let lists = goals.iter().flat_map(Goal::conditions);
        for condition in lists.flat_map(|(_, conditions)| conditions) {
            self.reads_wanted |= asks_for_reads(condition);
            if asks_for_quiet(condition) {
                self.quiet = Some(Fingerprint::default());
            }
            if asks_for_metrics(condition) {
                self.world.measure();
            }
        }
    }

    /// Starts the cluster and executes all steps. Returns the time at which each step began.
    fn play_steps(&mut self, observe: &Observe<'a>) -> Result<Vec<Time>, Stop> {
        self.boot()?;
        let mut times = Vec::new();
        for (index, step) in self.ready.scenario().steps.iter().enumerate() {
            if index == observe.first_judged_step {
                let begin = |goal: &'a Goal| GoalProgress {
                    goal,
                    unreached: goal.reaches.iter().collect(),
                    is_kept: true,
                };
                self.played.as_mut().expect("the run has notes").goals =
                    observe.goals.iter().map(begin).collect();
            }
            times.push(self.world.now());
            self.at_step = index;
            self.attempt(step, Path::default().key("steps").index(index), false)?;
            self.watch_goals();
        }
        Ok(times)
    }

    /// Evaluates the conditions of the goals in the current state.
    pub(super) fn watch_goals(&mut self) {
        let Some(mut notes) = self.played.take() else { return };
        let watch = self.watch();
        for progress in &mut notes.goals {
            progress.unreached.retain(|condition| !watch.holds(condition));
            progress.is_kept = progress.is_kept && progress.goal.keeps.iter().all(|it| watch.holds(it));
        }
        self.played = Some(notes);
    }

    /// Notes a step that began at the time `at`, when the story had `entries` entries.
    pub(super) fn note_action(&mut self, step: &Step, (at, entries): (Time, usize)) {
        let Some(notes) = self.played.as_mut() else { return };
        if !matches!(step.kind(), Kind::Fault | Kind::Operator) {
            return;
        }
        let heading = self.world.recorder.entries().iter().skip(entries).find_map(|entry| match entry {
            Entry::Step { heading, .. } => Some(heading.clone()),
            _ => None,
        });
        notes.actions.extend(heading.map(|heading| Action { at, heading }));
    }
}
