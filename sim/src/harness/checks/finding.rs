//! What can be wrong with the output for one id.

use crate::harness::run_history::Position;
use kafka::time::{Micros, Time};
use simulator::language::grammar::step::expectation::Dataset;

#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) enum Breach {
    /// The record lacks a committed output. `is_passed` is true if its consumers have moved past it, and none of its
    /// outputs is in an open transaction.
    Missing { is_passed: bool },
    /// The record has these equal, committed outputs, which are more than it may have.
    Duplicated(Vec<Position>),
    /// The first output of the later record `by` is at `later`, before this record's.
    Overtaken { by: Box<str>, later: Position },
    /// The id must have no output, and has this one.
    Forbidden(Position),
    /// The record is aborted, but has a committed output.
    Aborted,
    /// The id has an output that it lacks without faults, as this predicate of a sentence says.
    Differs(String),
    /// The last output of the id is not the one without faults, as `how` says. `is_passed` is true if no input is left
    /// that could update it.
    EndsDifferently { is_passed: bool, how: String },
}

impl Breach {
    /// For a breach that further output can end, returns whether the service has moved past its input.
    pub fn is_passed(&self) -> Option<bool> {
        match self {
            Breach::Missing { is_passed } | Breach::EndsDifferently { is_passed, .. } => Some(*is_passed),
            _ => None,
        }
    }
}

/// An id whose output does not meet an expectation.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) struct Finding {
    pub id: Box<str>,
    /// The input record with this id. `None` for an id that the service has made itself.
    pub input: Option<Position>,
    pub outputs: Vec<Dataset>,
    pub breach: Breach,
    /// The number of equal outputs that the id has without faults, if that is what it is compared with.
    pub without_faults: Option<usize>,
}

/// How long an input has waited for its first output.
#[derive(Clone, Debug)]
pub(crate) struct Delay {
    pub span: Micros,
    pub id: Box<str>,
    pub input: Position,
    /// When the input was committed.
    pub since: Time,
}
