//! The request `play`: the trace from which the page draws a session, and then what the session has cost.

use super::costs::Costs;
use super::search::Tell;
use super::session::{COPIES, Prepared, Session, for_each_missed};
use super::switches::switches;
use crate::commands::view::model::ViewModel;
use crate::commands::view::trace::without_causes;
use kafka::time::{Micros, Time};
use serde_json::{Value, json};
use simulator::language::grammar::step::Step;
use simulator::language::grammar::step_words::in_words;
use simulator::language::syntax::problem::Problem;
use simulator::language::syntax::source::Path;
use simulator::runner::played::{Action, Observe, Played};

/// The trace has the messages and timers of this much time. The page asks again before it has played them.
const WINDOW: Micros = Micros(24_000_000);

/// Reports the picture of a session from the time `from`, and returns its costs. The picture comes first, so that a
/// click does not wait for them.
pub(super) fn play(session: &Session, from: Time, report: Tell<'_>) -> Result<Value, Problem> {
    let prepared = session.prepare()?;
    let window = from..Time(from.0.saturating_add(WINDOW.0));
    let played = prepared.play(Observe {
        window: Some(window.clone()),
        copies: Some(&COPIES),
        adds_copies: true,
        ..Observe::default()
    })?;
    let actions = played.actions.iter().map(|action| {
        let nodes = Vec::from_iter(action.nodes.iter().map(|node| node.0));
        let Action { step, at, heading, verb, .. } = action;
        json!({ "step": step, "at_us": at.0, "text": heading, "verb": verb, "nodes": nodes })
    });
    let missed = missed_in_words(&prepared, &played, "this run").into_iter().map(|(_, sentence)| sentence);
    let mut picture = json!({
        "era": prepared.ready.eras[0].to_string(),
        "switches": switches(&prepared),
        "actions": Value::from_iter(actions),
        "breaks": breaks(&prepared, &played),
        "window_us": [window.start.0, window.end.0],
        "missed": Value::from_iter(missed),
    });
    picture["trace"] = without_causes(&ViewModel::of_state(&played.result));
    // The callback ends searches that take too long. The costs are no search, so its result does not apply.
    report(&picture);
    Ok(Costs::of(&played.result).json())
}

/// Returns the path of each step that a run has missed, with a sentence about it. `run` names that run.
pub(super) fn missed_in_words(prepared: &Prepared, played: &Played, run: &str) -> Vec<(Path, String)> {
    let mut all = Vec::new();
    for_each_missed(&mut prepared.ready.scenario().steps.clone(), played, &mut |step, path| {
        let step = in_words(step);
        let sentence = match played.impossible.get(&path.to_string()) {
            Some(reason) => format!("{step} is impossible in {run}: {reason}."),
            None => format!("{step} is not met in {run}."),
        };
        all.push((path.clone(), sentence));
    });
    all
}

/// Lists the places at which the learner's faults can follow the file's steps. Each has the number of steps before it,
/// its time, and whether the file then only waits, which a fault can interrupt. The last is the end of those steps.
fn breaks(prepared: &Prepared, played: &Played) -> Value {
    let steps = &prepared.ready.scenario().steps;
    let describe = |keeps: usize| {
        let waits =
            keeps == prepared.keeps || matches!(steps[keeps].bare(), Step::RunFor(_) | Step::RunUntil(_));
        let at = played.step_times.get(keeps).copied().unwrap_or(played.result.ended);
        json!({ "keeps": keeps, "at_us": at.0, "waits": waits })
    };
    (prepared.setup..=prepared.keeps).map(describe).collect()
}
