//! The request `judge`: what Trial's checks say about a session that ends at the time which the learner sees.

use super::session::{AFTERWARDS, Prepared, Session, for_each_missed, wait};
use serde_json::{Value, json};
use simulator::base::damage::Damage;
use simulator::checkers::PROPERTIES;
use simulator::checkers::findings::Property;
use simulator::language::syntax::problem::Problem;
use simulator::runner::played::{GoalState, Observe, Played};

/// Returns the violated properties, further kinds of damage, the missed steps, and the state of each goal.
pub(super) fn judge(session: &Session) -> Result<Value, Problem> {
    let prepared = session.prepare()?;
    let played = play(&prepared)?;
    let mut missed = Vec::new();
    for_each_missed(&mut prepared.ready.scenario().steps.clone(), &played, &mut |step| {
        missed.push(json!(step))
    });
    let Played { result, goals, .. } = played;
    let is_solved = are_all_met(&goals) && stays_solved(session)?;
    let name = |state: &GoalState| match state {
        GoalState::Met => "met",
        GoalState::Open => "open",
        GoalState::Failed => "failed",
    };
    let is_violated = |property: &&Property| result.verdict.violates.iter().any(|name| name == property.name);
    let describe = |property: &Property| json!({ "name": property.name, "text": property.broken });
    Ok(json!({
        "violates": Value::from_iter(PROPERTIES.iter().filter(is_violated).map(describe)),
        "damage": Value::from_iter(result.damage().into_iter().filter(is_not_a_cost).map(Damage::in_words)),
        "goals": Value::from_iter(goals.iter().map(name)),
        "missed": missed,
        "is_solved": is_solved,
    }))
}

/// Returns whether the costs of a session leave out a kind of damage that is worth telling. Every pause of a producer
/// leaves records unsent, and every outage has moments without a leader or a result.
fn is_not_a_cost(damage: &Damage) -> bool {
    use Damage::*;
    !matches!(damage, FailedSends | ProcessedAgain | Skipped | NeverSent | Leaderless | Unanswered)
}

fn play(prepared: &Prepared) -> Result<Played, Problem> {
    let goals = prepared.challenge().map_or(&[][..], |challenge| &challenge.goals);
    prepared.play(Observe { goals, first_judged_step: prepared.setup, ..Observe::default() })
}

/// Returns whether the goals are still met after a while. A wait that has just begun, or a loss that the next election
/// causes, must not pass as a success.
fn stays_solved(session: &Session) -> Result<bool, Problem> {
    let mut longer = session.clone();
    wait(&mut longer.steps, AFTERWARDS);
    Ok(are_all_met(&goals_after(&longer)?))
}

/// Returns the state of each goal at the end of a session.
pub(super) fn goals_after(session: &Session) -> Result<Vec<GoalState>, Problem> {
    Ok(play(&session.prepare()?)?.goals)
}

pub(super) fn are_all_met(goals: &[GoalState]) -> bool {
    !goals.is_empty() && goals.iter().all(|state| *state == GoalState::Met)
}
