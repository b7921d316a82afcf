//! A random fault that is possible now.

use super::theme::Theme;
use crate::harness::history::coverage::Cell;
use simulator::scenarios::step::Step;

#[derive(Clone, Debug)]
pub(super) struct Candidate {
    pub cell: Cell,
    pub theme: Theme,
    /// Faults that have found more bugs weigh more. They are tried first, and are repeated more often.
    pub weight: u32,
    pub usage: Use,
    /// The first step injects the fault. The others wait for its effect, and end it.
    pub steps: Vec<Step>,
}

/// How a fault is combined with others.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub(super) enum Use {
    Alone,
    /// A client library retries the few requests that the fault hits, so it can accompany another fault. Its first step
    /// is enough for that.
    Mild,
    /// The clients must recover from the fault in this way.
    Causes(Recovery),
    /// The fault waits for a request that clients send only in this recovery. Its first step is enough for that.
    Disturbs(Recovery),
    /// The fault outlasts the feed, so no other follows it.
    Last,
    /// Like [`Use::Last`], and the clients can do nothing until it ends.
    LastOutage,
}

impl Use {
    pub fn is_last(self) -> bool {
        matches!(self, Use::Last | Use::LastOutage)
    }
}

/// What a client must do after a fault.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub(super) enum Recovery {
    /// A new process connects, joins its group and finds its positions.
    Start,
    /// A consumer finds the new leaders, and validates its positions.
    Leaders,
    Coordinator,
}

impl Recovery {
    pub fn theme(self) -> Theme {
        match self {
            Recovery::Start => Theme::Starts,
            Recovery::Leaders | Recovery::Coordinator => Theme::Cluster,
        }
    }
}

impl Candidate {
    /// Returns a fault that comes at any time, and is not combined with others.
    pub fn at_any_time(theme: Theme, weight: u32, steps: Vec<Step>) -> Candidate {
        Candidate { cell: Cell::at_any_time(steps[0].verb()), theme, weight, usage: Use::Alone, steps }
    }
}
