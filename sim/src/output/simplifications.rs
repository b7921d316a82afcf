//! Words the notes about the simplifications that have affected a run, and about the possible cause of a run that
//! differs from its verdict.

use kafka::simplification::Simplification;
use serde_json::{Value, json};
use simulator::base::layout::{page, wrapped};
use simulator::language::check::validate::ValidScenario;
use simulator::runner::RunResult;
use simulator::runner::compare::possible_cause;
use simulator::runner::simplifications::affecting;

/// The notes of one or more runs of a scenario. Each simplification has the note of the first run that it affected.
#[derive(Default)]
pub struct Notes {
    simplifications: Vec<(Simplification, String)>,
    possible_cause: Option<String>,
}

impl Notes {
    /// Returns the notes of one run.
    pub fn of(ready: &ValidScenario, result: &RunResult) -> Notes {
        let mut notes = Vec::new();
        for occurrence in affecting(ready, result) {
            let text = format!(
                "note: {file}: simplified in {release} with seed {seed}, at {millis} ms on {node}: {note}",
                file = ready.parsed.source.name,
                release = result.era,
                seed = result.seed,
                millis = occurrence.at.millis(),
                node = result.world.nodes.name(occurrence.node),
                note = occurrence.simplification.note()
            );
            notes.push((occurrence.simplification, text));
        }
        let file = &ready.parsed.source.name;
        let possible_cause = possible_cause(ready, result).map(|cause| format!("note: {file}: {cause}"));
        Notes { simplifications: notes, possible_cause }
    }

    /// Adds the notes of another run whose simplifications have none yet.
    pub fn add(&mut self, other: Notes) {
        self.possible_cause = self.possible_cause.take().or(other.possible_cause);
        for (simplification, text) in other.simplifications {
            if self.simplifications.iter().all(|(known, _)| *known != simplification) {
                self.simplifications.push((simplification, text));
            }
        }
    }

    /// Returns the notes, each wrapped to the width of the page.
    pub fn lines(&self) -> Vec<String> {
        let all = self.simplifications.iter().map(|(_, text)| text).chain(&self.possible_cause);
        all.map(|text| wrapped(text, page() - 6).join("\n      ")).collect()
    }
}

/// Returns the simplifications that have affected a run, for its JSON result.
pub fn json(ready: &ValidScenario, result: &RunResult) -> Value {
    let entries = affecting(ready, result).into_iter().map(|occurrence| {
        json!({
            "name": occurrence.simplification.name(),
            "node": result.world.nodes.name(occurrence.node),
            "at_ms": occurrence.at.millis(),
            "note": occurrence.simplification.note(),
        })
    });
    entries.collect()
}
