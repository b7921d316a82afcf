//! Judges the goals of a challenge during a run, and says from that run why a goal is not met.

use super::watch::{Watch, asks_for_metrics, asks_for_quiet, asks_for_reads};
use super::{RunResult, Runner};
use crate::base::damage::Damage;
use crate::base::layout::{counted, enumerated, few};
use crate::checkers::PROPERTIES;
use crate::history::accounts::audit::RecordFate;
use crate::history::accounts::ledger::Outcome;
use crate::history::consumption::ReaderFigures;
use crate::language::grammar::challenge::{Goal, LOST_RECORDS};
use crate::language::grammar::condition::Condition;
use crate::language::syntax::source::Path;
use crate::story::timeline::awaited_timers;
use kafka::collections::SortedMap;
use kafka::ids::TopicPartition;
use kafka::time::{Micros, Time};
use serde::{Deserialize, Serialize};
use std::sync::Arc;

/// An outcome counts as settled after this time without progress. The longest default timeouts of Kafka's clients and
/// the interval of its preferred elections are 5 minutes.
const SETTLING_TIME: Micros = Micros::from_millis(360_000);

/// The interval at which a run that settles looks at its progress.
const STRIDE: Micros = Micros::from_millis(10_000);

/// A settled run ends at an arbitrary moment. A condition that comes and goes, as `caught_up` does with each commit,
/// counts as true in the end if it was within this time.
const RECURRENCE: Micros = Micros::from_millis(30_000);

/// Whether a run meets a goal.
#[derive(Copy, Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum GoalState {
    Met,
    /// The goal is not met yet.
    Open,
    /// Something has happened that the goal rules out.
    Failed,
}

/// A goal at the end of a run.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct JudgedGoal {
    pub state: GoalState,
    /// Clauses that say why the goal is open or has failed.
    pub reasons: Vec<String>,
    /// When a condition of `keeps` became false.
    pub broken_at_us: Option<u64>,
}

#[derive(Clone)]
pub(super) struct GoalProgress {
    goal: Goal,
    /// The conditions of `reaches` that have not been true yet.
    unreached: Vec<Condition>,
    /// When a condition of `keeps` became false, and the state at that time.
    broken: Option<(Time, Vec<String>)>,
    /// When the conditions of `ends_with` were last true while the run settled.
    ended_well_at: Option<Time>,
}

/// What the conditions of a goal say at the end of a run, before its failures are known.
pub(super) struct GoalAtEnd {
    progress: GoalProgress,
    /// The state that the conditions of `reaches` are about, if one has not been true.
    instead_of_reaching: Option<Vec<String>>,
    /// The state that the conditions of `ends_with` are about, if one is false.
    instead_of_ending: Option<Vec<String>>,
}

impl GoalProgress {
    pub fn new(goal: &Goal) -> GoalProgress {
        GoalProgress {
            goal: goal.clone(),
            unreached: goal.reaches.clone(),
            broken: None,
            ended_well_at: None,
        }
    }

    /// Evaluates the conditions in the current state.
    pub fn observe(&mut self, watch: &Watch<'_>, is_settling: bool) {
        if is_settling && self.goal.ends_with.iter().all(|condition| watch.holds(condition)) {
            self.ended_well_at = Some(watch.world.now());
        }
        self.unreached.retain(|condition| !watch.holds(condition));
        if self.broken.is_none() {
            self.broken = instead_of(&self.goal.keeps, watch).map(|state| (watch.world.now(), state));
        }
    }

    pub fn at_end(self, watch: &Watch<'_>) -> GoalAtEnd {
        let recurs = self.ended_well_at.is_some_and(|at| watch.world.now() <= at + RECURRENCE);
        GoalAtEnd {
            instead_of_reaching: instead_of(&self.unreached, watch),
            instead_of_ending: instead_of(&self.goal.ends_with, watch).filter(|_| !recurs),
            progress: self,
        }
    }

    /// Returns whether the goal is met for good.
    fn is_final(&self) -> bool {
        let Goal { keeps, ends_with, causes, avoids, .. } = &self.goal;
        let only_reaches = keeps.is_empty() && ends_with.is_empty() && causes.is_empty() && avoids.is_empty();
        only_reaches && self.unreached.is_empty()
    }
}

/// Describes the state that the first false condition is about. Returns `None` if all are true.
fn instead_of<'a>(
    conditions: impl IntoIterator<Item = &'a Condition>,
    watch: &Watch<'_>,
) -> Option<Vec<String>> {
    let mut state = watch.what_is(conditions.into_iter().find(|condition| !watch.holds(condition))?);
    // The further lines are details for the author of a scenario.
    state.truncate(1);
    Some(state)
}

impl Runner<'_> {
    /// Makes the run keep the state that the conditions of the goals read.
    pub(super) fn prepare_for(&mut self, goals: &[Goal], is_copy: bool) {
        let lists = goals.iter().flat_map(Goal::conditions);
        for condition in lists.flat_map(|(_, conditions)| conditions) {
            self.reads_wanted |= asks_for_reads(condition);
            if asks_for_quiet(condition) {
                self.quiet.get_or_insert_default();
            }
            // A copy of a run has its metrics already.
            if asks_for_metrics(condition) && !is_copy {
                self.world.measure();
            }
        }
    }

    /// Lets the run go on until more time would not change its goals, but not beyond `latest` or one of its limits.
    pub(super) fn settle(&mut self, latest: Time) {
        let began = self.world.now();
        let unreached = |run: &Self| run.goals().iter().map(|it| it.unreached.len()).sum::<usize>();
        let mut until = began + SETTLING_TIME;
        while self.world.now() < until.min(latest) && !self.is_decided() {
            let before = unreached(self);
            if self.advance(latest.min(self.world.now() + STRIDE), &Path::default(), &|_| false).is_err() {
                return;
            }
            if unreached(self) < before {
                until = until.max(self.world.now() + SETTLING_TIME);
            }
            // A file may have longer timeouts, and Kafka checks some of them only twice in their time.
            if self.world.now() <= began + STRIDE + STRIDE {
                for timer in awaited_timers(&self.world.nodes, &self.world, &SortedMap::new()) {
                    until = until.max(timer.ends + Micros(timer.length.0 / 2) + STRIDE);
                }
            }
        }
    }

    fn is_decided(&self) -> bool {
        self.goals().iter().any(|it| it.broken.is_some()) || self.goals().iter().all(GoalProgress::is_final)
    }
}

/// Returns the state of each goal in a finished run.
pub(super) fn judge(goals: Vec<GoalAtEnd>, result: &RunResult) -> Vec<JudgedGoal> {
    if goals.is_empty() {
        return Vec::new();
    }
    let mut failures = Vec::from_iter(result.violations.iter().map(|violation| violation.property));
    failures.extend(result.damage().into_iter().map(|damage| damage.name()));
    for (_, allowed_by) in result.audit.losses() {
        failures.push(LOST_RECORDS);
        failures.extend(allowed_by);
    }
    let has = |name: &&String| failures.contains(&name.as_str());
    let mut judged: Vec<JudgedGoal> = Vec::new();
    for GoalAtEnd { progress: GoalProgress { goal, broken, .. }, instead_of_reaching, instead_of_ending } in
        goals
    {
        let broken_at_us = broken.as_ref().map(|(at, _)| at.0);
        let failed =
            broken.map(|(_, state)| state).or(goal.avoids.iter().find(has).map(|it| vec![presence(it)]));
        let lacks_cause = !goal.causes.is_empty() && !goal.causes.iter().any(|name| has(&name));
        let is_too_early = !goal.ends_with.is_empty() && judged.iter().any(|it| it.state != GoalState::Met);
        let open = instead_of_reaching
            .or_else(|| lacks_cause.then(|| goal.causes.iter().map(|name| absence(name, result)).collect()))
            .or_else(|| is_too_early.then(|| vec!["the goals before it come first".to_owned()]))
            .or(instead_of_ending);
        let (state, reasons) = match (failed, open) {
            (Some(reasons), _) => (GoalState::Failed, reasons),
            (None, Some(reasons)) => (GoalState::Open, reasons),
            (None, None) => (GoalState::Met, Vec::new()),
        };
        judged.push(JudgedGoal { state, reasons, broken_at_us });
    }
    judged
}

fn damage_named(name: &str) -> Option<Damage> {
    Damage::ALL.into_iter().find(|damage| damage.name() == name)
}

/// Says that a run has the failure with a name.
fn presence(name: &str) -> String {
    let property = PROPERTIES.iter().find(|property| property.name == name).map(|property| property.broken);
    let words = damage_named(name).map(Damage::in_words).or(property);
    words.unwrap_or("an acknowledged record is lost").to_owned()
}

/// Says that a run lacks the failure with a name, and what it has instead.
fn absence(name: &str, result: &RunResult) -> String {
    if let Some(damage) = damage_named(name) {
        let is_of_readers = matches!(
            damage,
            Damage::Skipped | Damage::ProcessedAgain | Damage::Duplicated | Damage::NoProgress
        );
        let readers = if is_of_readers { result.experience().readers } else { Vec::new() };
        return because(damage.absence_in_words(), &Vec::from_iter(readers.iter().map(progress_of)));
    }
    if let Some(property) = PROPERTIES.iter().find(|property| property.name == name) {
        return format!("Trial's checks have not found that {}", property.broken);
    }
    if result.audit.losses().next().is_some() {
        return format!("records are lost, but not because of {name}");
    }
    because("no record is lost", &complete_replicas(result))
}

fn because(clause: &str, reasons: &[String]) -> String {
    if reasons.is_empty() {
        clause.to_owned()
    } else {
        format!("{clause}, because {}", few(reasons, ", and "))
    }
}

fn progress_of(reader: &ReaderFigures) -> String {
    let processed =
        format!("{} has processed {}", reader.name, counted(reader.processed, "record", "records"));
    match reader.unprocessed {
        0 => format!("{processed}, and none is waiting"),
        waiting => format!("{processed}, and the log still has the other {waiting}"),
    }
}

/// Says for each partition which replicas have all its acknowledged records.
fn complete_replicas(result: &RunResult) -> Vec<String> {
    let mut holders: SortedMap<TopicPartition, Vec<Arc<str>>> = SortedMap::new();
    for (send, record) in result.world.checks.ledger.sends().zip(result.audit.records.all()) {
        if matches!(record.fate, RecordFate::Kept | RecordFate::Waiting)
            && matches!(send.outcome, Outcome::Acked(..))
        {
            let known = holders.entry(record.partition).or_insert_with(|| record.copies.to_vec());
            known.retain(|node| record.copies.contains(node));
        }
    }
    let describe = |(partition, nodes): (&TopicPartition, &Vec<Arc<str>>)| {
        let verb = if nodes.len() == 1 { "still has" } else { "have" };
        (!nodes.is_empty())
            .then(|| format!("{} {verb} every acknowledged record of {partition}", enumerated(nodes)))
    };
    holders.iter().filter_map(describe).collect()
}
