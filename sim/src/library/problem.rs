//! The error that a test gets for an invalid file or argument.

use simulator::language::syntax::problem;
use std::fmt;

/// An error in the user's input.
#[derive(Clone, Debug)]
pub struct Problem {
    /// One sentence that says what is wrong.
    pub what: String,
    details: Box<problem::Problem>,
}

impl Problem {
    pub(super) fn of(details: problem::Problem) -> Problem {
        Problem { what: details.what.clone(), details: Box::new(details) }
    }

    /// Formats the error for a terminal, with its position, its help and a trailing newline.
    pub fn render(&self, color: bool) -> String {
        self.whole().render(color)
    }

    fn whole(&self) -> problem::Problem {
        problem::Problem { what: self.what.clone(), ..(*self.details).clone() }
    }
}

impl fmt::Display for Problem {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.whole().fmt(f)
    }
}

impl std::error::Error for Problem {}
