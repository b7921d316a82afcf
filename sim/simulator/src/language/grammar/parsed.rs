//! A scenario together with the text that it was read from.

use super::file::Scenario;
use crate::language::syntax::problem::Problem;
use crate::language::syntax::source::{Positions, Source};
use std::sync::Arc;

/// The help for the reason of [`OnUnmodelled::Play`].
pub const PLAYED_BUT_NOT_JUDGED: &str =
    "this file has an older format, so it was played, but it is not judged";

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
    pub on_unmodelled: OnUnmodelled,
}

/// What happens to a valid line whose effect in Kafka Trial does not model.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub enum OnUnmodelled {
    /// The line is an error.
    Refuse,
    /// An earlier release of Trial has accepted the line. It is an error for a command that only judges runs.
    RefuseUnlessPlayed,
    /// The scenario is played as that release did, and its runs are not judged.
    Play,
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
        Parsed::new(scenario, source, positions)
    }

    /// Returns the result of a change to this scenario. It stays a stored file, if this is one.
    #[must_use]
    pub fn changed(&self, name: &str, scenario: Scenario) -> Parsed {
        Parsed { on_unmodelled: self.on_unmodelled, ..Parsed::of(name, scenario) }
    }

    /// Returns a scenario that no file has, so that errors have no position.
    pub(crate) fn generated(name: &str, scenario: Scenario) -> Parsed {
        Parsed::new(scenario, Source::of(name, ""), Arc::new(Positions::of("")))
    }

    fn new(scenario: Scenario, source: Arc<Source>, positions: Arc<Positions>) -> Parsed {
        let (remarks, on_unmodelled) = (Remarks::default(), OnUnmodelled::Refuse);
        Parsed { scenario: Arc::new(scenario), source, positions, remarks, on_unmodelled }
    }

    /// Returns the scenario for a command that shows its runs, and so is of use even if they are not judged.
    #[must_use]
    pub fn for_playing(mut self) -> Parsed {
        if self.on_unmodelled == OnUnmodelled::RefuseUnlessPlayed {
            self.on_unmodelled = OnUnmodelled::Play;
        }
        self
    }

    /// Decides about a line that Trial does not model. Returns `problem` as the reason why runs are not judged.
    ///
    /// # Errors
    /// `problem`, if the line is refused.
    pub(crate) fn unmodelled(&self, problem: Problem) -> Result<Problem, Problem> {
        match self.on_unmodelled {
            OnUnmodelled::Refuse => Err(problem),
            OnUnmodelled::RefuseUnlessPlayed => Err(problem
                .help("this file is not judged. It has an older format, so `trial run` and `trial view` still play it")),
            OnUnmodelled::Play => Ok(problem),
        }
    }

    /// Adds [`Remarks::if_different`] to an error that depends on how the run goes.
    pub(crate) fn with_possible_cause(&self, mut problem: Problem) -> Problem {
        problem.help.extend(self.remarks.if_different.clone());
        problem
    }
}
