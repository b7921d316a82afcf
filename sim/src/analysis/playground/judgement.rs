//! The request `judge`: what Trial's checks say about a session that ends at the time which the learner sees.

use super::session::{AFTERWARDS, Prepared, Session, for_each_missed, wait};
use serde_json::{Value, json};
use simulator::scenarios::problem::Problem;
use simulator::scenarios::run::played::{GoalState, Observe, Played};
use simulator::simulation::figures::Damage;

/// Returns the violated properties, further kinds of damage, the missed steps, and the state of each goal.
pub(super) fn judge(session: &Session) -> Result<Value, Problem> {
    let prepared = session.prepare()?;
    let played = play(&prepared)?;
    let mut missed = Vec::new();
    for_each_missed(&mut prepared.ready.scenario().steps.clone(), &played, &mut |step| {
        missed.push(json!(step))
    });
    let Played { result, goals, .. } = played;
    // A wait that has just begun, or a loss that the next election causes, must not pass as a success.
    let mut is_solved = are_all_met(&goals);
    if is_solved {
        let mut longer = session.clone();
        wait(&mut longer.steps, AFTERWARDS);
        is_solved = are_all_met(&play(&longer.prepare()?)?.goals);
    }
    let name = |state: &GoalState| match state {
        GoalState::Met => "met",
        GoalState::Open => "open",
        GoalState::Failed => "failed",
    };
    Ok(json!({
        "violates": result.verdict.violates,
        "damage": Value::from_iter(result.damage().into_iter().filter(is_not_a_cost).map(Damage::in_words)),
        "goals": Value::from_iter(goals.iter().map(name)),
        "missed": missed,
        "is_solved": is_solved,
    }))
}

/// Returns whether the waits and the records of a session's costs leave a kind of damage out.
fn is_not_a_cost(damage: &Damage) -> bool {
    !damage.is_final_state()
        && !matches!(damage, Damage::FailedSends | Damage::ProcessedAgain | Damage::Skipped)
}

fn play(prepared: &Prepared) -> Result<Played, Problem> {
    let goals = prepared.challenge().map_or(&[][..], |challenge| &challenge.goals);
    prepared.play(Observe { goals, first_judged_step: prepared.setup, ..Observe::default() })
}

fn are_all_met(goals: &[GoalState]) -> bool {
    !goals.is_empty() && goals.iter().all(|state| *state == GoalState::Met)
}
