//! A scenario together with the text that it was read from.

use super::file::Scenario;
use crate::language::syntax::problem::Problem;
use crate::language::syntax::source::{Positions, Source};
use std::sync::Arc;

/// A parsed scenario with its source text and the position of each value.
#[derive(Clone, Debug)]
pub struct Parsed {
    /// The parsed scenario.
    pub scenario: Arc<Scenario>,
    /// The name and text of the file that the scenario was parsed from.
    pub source: Arc<Source>,
    /// The position of each JSON value in the scenario file, so that error messages can point to the value.
    pub positions: Arc<Positions>,
    pub remarks: Remarks,
}

/// What the reader of a file has to tell its author.
#[derive(Clone, Debug, Default)]
pub struct Remarks {
    /// A line for every run of the file as it is written.
    pub note: Option<String>,
    /// A possible cause, for a file that does not give its expected result.
    pub if_different: Option<String>,
}

impl Parsed {
    /// Returns what parsing would give if `scenario` were written to a file with this name.
    pub fn of(name: &str, scenario: Scenario) -> Parsed {
        let source = Source::of(name, &super::write::write(&scenario));
        let positions = Arc::new(Positions::of(&source.text));
        Parsed { scenario: Arc::new(scenario), source, positions, remarks: Remarks::default() }
    }

    /// Adds [`Remarks::if_different`] to an error that depends on how the run goes.
    pub(crate) fn with_possible_cause(&self, mut problem: Problem) -> Problem {
        problem.help.extend(self.remarks.if_different.clone());
        problem
    }
}
