//! The request `judge`: the verdict on an attempt at a challenge, at the moment that the learner sees.
//!
//! The goals are those of the run that ends at that moment. The verdict also needs the [`Outlook`]: how they end if the
//! learner does nothing more. That takes a long run, so the page sends it back while the attempt is the same.

use super::session::{AFTERWARDS, COPIES, LONGEST, Session};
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

/// An outlook over less than this time has been cut short.
const SHORT_OUTLOOK: Micros = Micros::from_millis(240_000);

/// What becomes of each goal without a further action.
#[derive(Clone, Serialize, Deserialize, Debug)]
#[serde(deny_unknown_fields)]
pub(super) struct Outlook {
    goals: Vec<JudgedGoal>,
    /// The time from which the run has looked ahead, and that until which it has.
    from_us: u64,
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
    /// All goals are met, but this one only for a while.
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
    let mut outlook = known.filter(|known| known.goals.len() == goals.len() && known.covers(result.ended));
    let verdict = match first_in(GoalState::Failed, &goals) {
        Some(goal) => Verdict::Failed(goal),
        None if !has_acted => Verdict::Untouched,
        None => {
            if outlook.is_none() {
                outlook = Some(Outlook::of(session, challenge, result.ended)?);
            }
            outlook.as_ref().expect("it was just made").verdict(session, challenge, &goals)?
        }
    };
    let (kind, text) = verdict.describe(&goals, outlook.as_ref());
    let states = Vec::from_iter(goals.iter().map(|goal| goal.state));
    Ok(json!({ "goals": states, "verdict": kind, "text": text, "outlook": outlook }))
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
                let before = best[goal].broken_at_us.map_or(now, |at| Time(at.saturating_sub(MARGIN.0)));
                played = play(session, Some(before.max(now + AFTERWARDS)))?;
            }
        }
        Ok(Outlook { goals: played.goals, from_us: now.0, until_us: played.result.ended.0 })
    }

    /// Returns whether at least half of the outlook is still ahead at a time.
    fn covers(&self, now: Time) -> bool {
        now.0 < self.from_us.midpoint(self.until_us)
    }

    /// Judges an attempt in which no goal has failed so far.
    fn verdict(
        &self,
        session: &Session,
        challenge: &Challenge,
        goals: &[JudgedGoal],
    ) -> Result<Verdict, Problem> {
        let changes = |from, to| {
            (0..goals.len()).filter(move |at| goals[*at].state == from && self.goals[*at].state == to)
        };
        if let Some(goal) = first_in(GoalState::Failed, &self.goals) {
            return Ok(Verdict::Endangered(goal));
        }
        if let Some(goal) = changes(GoalState::Open, GoalState::Met).next() {
            return Ok(Verdict::Waiting(goal));
        }
        if let Some(goal) = first_in(GoalState::Open, goals) {
            return Ok(Verdict::Refused(goal));
        }
        let has_ending = |goal: &usize| !challenge.goals[*goal].ends_with.is_empty();
        if let Some(goal) = changes(GoalState::Met, GoalState::Open).find(has_ending) {
            // A teacher may ask for a state that cannot last, such as a rebalance. Their solution shows that.
            let solution = challenge.solution.as_ref().map(|it| Session::of_solution(&session.subject, it));
            let best = solution.map(|it| play(&it, Some(Time(self.until_us)))).transpose()?;
            if best.is_none_or(|best| best.goals[goal].state == GoalState::Met) {
                return Ok(Verdict::Fleeting(goal));
            }
        }
        let later = goals_after(&session.extended(AFTERWARDS))?;
        Ok(later.iter().position(|it| it.state != GoalState::Met).map_or(Verdict::Solved, Verdict::Fleeting))
    }

    /// Says that time alone will not meet a goal, and why.
    fn refusal(&self, index: usize, name: &str) -> String {
        let reasons = self.goals[index].reasons.join("; ");
        if self.until_us.saturating_sub(self.from_us) < SHORT_OUTLOOK.0 {
            format!(
                "Waiting until {} will not meet {name}. By then, {reasons}.",
                in_seconds(Time(self.until_us))
            )
        } else {
            format!("Waiting alone will not meet {name}. In the end, {reasons}.")
        }
    }
}

impl Verdict {
    /// Returns the verdict's name for the page, and its sentences.
    fn describe(self, goals: &[JudgedGoal], outlook: Option<&Outlook>) -> (&'static str, String) {
        // The page lists the goals, and numbers them if there are several.
        let name = |index: usize| {
            if goals.len() == 1 { "the goal".to_owned() } else { format!("goal {}", index + 1) }
        };
        match self {
            Verdict::Untouched => ("untouched", String::new()),
            Verdict::Solved => ("solved", String::new()),
            Verdict::Failed(index) => {
                let JudgedGoal { reasons, broken_at_us, .. } = &goals[index];
                let when =
                    broken_at_us.map_or(": ".to_owned(), |at| format!(". At {}, ", in_seconds(Time(at))));
                ("failed", format!("This attempt has failed {}{when}{}.", name(index), reasons.join("; ")))
            }
            Verdict::Endangered(index) => {
                ("endangered", format!("If you do nothing more, {} will fail.", name(index)))
            }
            Verdict::Fleeting(index) => {
                ("endangered", format!("If you do nothing more, {} will not stay met.", name(index)))
            }
            Verdict::Waiting(index) => ("waiting", format!("Time alone will meet {}.", name(index))),
            Verdict::Refused(index) => {
                ("refused", outlook.expect("a refusal follows from an outlook").refusal(index, &name(index)))
            }
        }
    }
}

fn in_seconds(time: Time) -> String {
    length(time.since(Time::ZERO), AFTERWARDS)
}

fn play(session: &Session, settles_by: Option<Time>) -> Result<Played, Problem> {
    let prepared = session.prepare()?;
    let goals = prepared.challenge().map_or(&[][..], |challenge| &challenge.goals);
    let (copies, adds_copies) = (Some(&COPIES), settles_by.is_none());
    prepared.play(Observe {
        goals,
        first_judged_step: prepared.setup,
        settles_by,
        copies,
        adds_copies,
        window: None,
    })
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
