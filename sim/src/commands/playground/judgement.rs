//! The request `judge`: the verdict on an attempt at a challenge, at the moment that the learner sees.
//!
//! The goals are those of the run that ends at that moment. The verdict also needs the [`Outlook`]: how they end if the
//! learner does nothing more. That takes a long run, so the page sends it back while the attempt is the same.

use super::session::{AFTERWARDS, LONGEST, Session};
use crate::output::waits::length;
use kafka::time::{Micros, Time};
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use simulator::language::grammar::challenge::Challenge;
use simulator::language::grammar::step::Step;
use simulator::language::syntax::problem::Problem;
use simulator::runner::goals::{GoalState, JudgedGoal};
use simulator::runner::played::{Observe, Played};

/// The learner's faults can move a failure that no attempt avoids by about this much.
const MARGIN: Micros = Micros::from_millis(10_000);

/// What becomes of each goal without a further action.
#[derive(Clone, Serialize, Deserialize, Debug)]
#[serde(deny_unknown_fields)]
pub(super) struct Outlook {
    /// The indexes of the goals that are met in the end, and of those that fail.
    met: Vec<usize>,
    failed: Vec<usize>,
    /// The time until which the run has looked.
    until_us: u64,
}

/// What the learner is told. Each number is the index of a goal.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
enum Verdict {
    /// The learner has done nothing yet.
    Untouched,
    Solved,
    Failed(usize),
    /// The goal fails unless the learner acts.
    Endangered(usize),
    /// All goals are met, but this one only for a moment.
    Fleeting(usize),
    /// Time alone will meet the goal.
    Waiting(usize),
    /// Time alone will not meet the goal.
    Refused(usize),
}

/// Returns the state of each goal, the verdict, and the outlook if the verdict has needed one.
pub(super) fn judge(session: &Session, known: Option<Outlook>) -> Result<Value, Problem> {
    let prepared = session.prepare()?;
    let challenge = prepared.challenge().ok_or_else(|| Problem::new("the scenario has no challenge"))?;
    let Played { goals, result, .. } = play(session, None)?;
    let has_acted = session.steps.iter().any(|step| !matches!(step, Step::RunFor(_)))
        || !session.subject.set.is_empty()
        || prepared.ready.eras[0].release != prepared.file.eras[0].release;
    let mut outlook = known.filter(|known| Time(known.until_us) > result.ended);
    let verdict = match first_in(GoalState::Failed, &goals) {
        Some(goal) => Verdict::Failed(goal),
        None if !has_acted => Verdict::Untouched,
        None => {
            if outlook.is_none() {
                outlook = Some(Outlook::of(session, challenge, result.ended)?);
            }
            outlook.as_ref().expect("it was just made").verdict(session, &goals)?
        }
    };
    let name = |goal: &JudgedGoal| match goal.state {
        GoalState::Met => "met",
        GoalState::Open => "open",
        GoalState::Failed => "failed",
    };
    let (kind, text) = verdict.describe(challenge, &goals);
    Ok(
        json!({ "goals": Value::from_iter(goals.iter().map(name)), "verdict": kind, "text": text, "outlook": outlook }),
    )
}

impl Outlook {
    fn of(session: &Session, challenge: &Challenge, now: Time) -> Result<Outlook, Problem> {
        let latest = now + LONGEST;
        let mut played = play(session, Some(latest))?;
        if first_in(GoalState::Failed, &played.goals).is_some() {
            // A failure that the scenario brings about in any case is not the learner's.
            let untouched = Session::of_solution(&session.subject, &Default::default());
            let solution = challenge.solution.as_ref().map(|it| Session::of_solution(&session.subject, it));
            let best = play(&solution.unwrap_or(untouched), Some(latest))?.goals;
            if let Some(goal) = first_in(GoalState::Failed, &best) {
                let before = best[goal].broken_at.map_or(now, |at| Time(at.0.saturating_sub(MARGIN.0)));
                played = play(session, Some(before.max(now + AFTERWARDS)))?;
            }
        }
        let all_in =
            |state| Vec::from_iter((0..played.goals.len()).filter(|at| played.goals[*at].state == state));
        Ok(Outlook {
            met: all_in(GoalState::Met),
            failed: all_in(GoalState::Failed),
            until_us: played.result.ended.0,
        })
    }

    /// Judges an attempt in which no goal has failed so far.
    fn verdict(&self, session: &Session, goals: &[JudgedGoal]) -> Result<Verdict, Problem> {
        if let Some(goal) = self.failed.first() {
            return Ok(Verdict::Endangered(*goal));
        }
        if let Some(goal) =
            self.met.iter().find(|goal| goals.get(**goal).is_some_and(|it| it.state == GoalState::Open))
        {
            return Ok(Verdict::Waiting(*goal));
        }
        if let Some(goal) = first_in(GoalState::Open, goals) {
            return Ok(Verdict::Refused(goal));
        }
        let later = goals_after(&session.extended(AFTERWARDS))?;
        Ok(later.iter().position(|it| it.state != GoalState::Met).map_or(Verdict::Solved, Verdict::Fleeting))
    }
}

impl Verdict {
    /// Returns the verdict's name for the page, and its sentences.
    fn describe(self, challenge: &Challenge, goals: &[JudgedGoal]) -> (&'static str, String) {
        // The page lists the goals, and numbers them if there are several.
        let goal = |index: usize| match challenge.goals.len() {
            1 => "the goal".to_owned(),
            _ => format!("goal {}", index + 1),
        };
        let reasons = |index: usize| goals[index].reasons.join("; ");
        match self {
            Verdict::Untouched => ("untouched", String::new()),
            Verdict::Solved => ("solved", String::new()),
            Verdict::Failed(index) => {
                let when = goals[index]
                    .broken_at
                    .map(|at| format!(" at {}", length(at.since(Time::ZERO), AFTERWARDS)));
                (
                    "failed",
                    format!(
                        "This attempt has failed {}{}: {}.",
                        goal(index),
                        when.unwrap_or_default(),
                        reasons(index)
                    ),
                )
            }
            Verdict::Endangered(index) => {
                ("endangered", format!("If you do nothing more, {} will fail.", goal(index)))
            }
            Verdict::Fleeting(index) => {
                ("endangered", format!("In 30 s, {} will no longer be met.", goal(index)))
            }
            Verdict::Waiting(index) => ("waiting", format!("Time alone will meet {}.", goal(index))),
            Verdict::Refused(index) => {
                ("refused", format!("Waiting will not meet {}: {}.", goal(index), reasons(index)))
            }
        }
    }
}

fn play(session: &Session, settles_by: Option<Time>) -> Result<Played, Problem> {
    let prepared = session.prepare()?;
    let goals = prepared.challenge().map_or(&[][..], |challenge| &challenge.goals);
    prepared.play(Observe { goals, first_judged_step: prepared.setup, settles_by, window: None })
}

fn first_in(state: GoalState, goals: &[JudgedGoal]) -> Option<usize> {
    goals.iter().position(|goal| goal.state == state)
}

/// Returns the state of each goal at the end of a session.
pub(super) fn goals_after(session: &Session) -> Result<Vec<JudgedGoal>, Problem> {
    Ok(play(session, None)?.goals)
}

pub(super) fn are_all_met(goals: &[JudgedGoal]) -> bool {
    !goals.is_empty() && goals.iter().all(|goal| goal.state == GoalState::Met)
}
