//! The request `save`: a session as a scenario file, which `trial run` repeats without any option.

use super::session::{Session, for_each_missed};
use crate::input::parse::read_text;
use serde_json::{Value, json};
use simulator::language::grammar::step::Step;
use simulator::language::grammar::write::write;
use simulator::language::syntax::problem::Problem;
use simulator::language::syntax::source::Source;
use simulator::runner::played::Observe;
use simulator::runner::run;

/// Returns the `text` of the file, which expects the verdict of the session, and the `hash` of its run.
pub(super) fn save(session: &Session) -> Result<Value, Problem> {
    let prepared = session.prepare()?;
    let played = prepared.play(Observe::default())?;
    let mut scenario = prepared.ready.scenario().clone();
    // A step that was missed must not end a run of the file.
    for_each_missed(&mut scenario.steps, &played, &mut |step, _| {
        *step = Step::AllowNoEffect(Box::new(step.clone()))
    });
    scenario.title = format!("A session of trial play, from {}", session.subject.name);
    scenario.verdicts.0[0].1 = played.result.verdict;
    let text = write(&scenario);

    let saved = read_text(Source::of("session.json", &text), None, &[], &[])?;
    let hash = run(&saved, &saved.eras[0], prepared.seed, false)?.hash;
    if hash != played.result.hash {
        return Err(Problem::new("the session cannot be saved: `trial run` would not repeat it")
            .help("this is a bug in Trial; please report it with the address of the page"));
    }
    Ok(json!({ "text": text, "hash": format!("{hash:016x}") }))
}
