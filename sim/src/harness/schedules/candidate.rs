//! A random fault that is possible now.

use super::theme::Theme;
use crate::harness::run_history::coverage::Cell;
use kafka::time::Micros;
use simulator::language::grammar::step::Step;
use simulator::language::grammar::words::Span;
use simulator::trials::draw::Draw;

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
    /// The clients must wait or retry in this way, which a fault of another theme can hit.
    Setback(Setback),
    /// The fault changes an instance or its membership, and comes only with this setback. Its steps do not wait.
    Accompanies(Setback),
    /// The fault has three parts: a request of a recovery is held, that recovery is caused, and a second fault follows.
    Interrupts,
    /// The fault outlasts the feed, so no other follows it.
    Last,
    /// Like [`Use::Last`], and the clients can do nothing until it ends.
    LastOutage,
}

impl Use {
    pub fn is_last(self) -> bool {
        match self {
            // A new coordinator may load a member that has ended, and then waits for its whole session.
            Use::Setback(setback) | Use::Accompanies(setback) => setback == Setback::CoordinatorDown,
            _ => matches!(self, Use::Last | Use::LastOutage),
        }
    }

    /// Returns whether the fault is outside the table that the seeds of its theme share.
    pub fn is_extra(self) -> bool {
        matches!(self, Use::Setback(_) | Use::Accompanies(_) | Use::Interrupts)
    }
}

/// A time in which clients wait, back off or retry.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub(super) enum Setback {
    /// A broker is killed that leads a partition of the clients, and coordinates none of their groups.
    LeaderDown,
    /// The requests to such a broker get no response.
    LeaderCutOff,
    CoordinatorDown,
    TransactionCoordinatorDown,
    LeadersMove,
    CoordinatorMoves,
    FetchErrors,
    ProduceErrors,
    Throttling,
}

impl Setback {
    pub const ALL: [Setback; 9] = [
        Setback::LeaderDown,
        Setback::LeaderCutOff,
        Setback::CoordinatorDown,
        Setback::TransactionCoordinatorDown,
        Setback::LeadersMove,
        Setback::CoordinatorMoves,
        Setback::FetchErrors,
        Setback::ProduceErrors,
        Setback::Throttling,
    ];

    pub fn name(self) -> &'static str {
        match self {
            Setback::LeaderDown => "leader_down",
            Setback::LeaderCutOff => "leader_cut_off",
            Setback::CoordinatorDown => "coordinator_down",
            Setback::TransactionCoordinatorDown => "transaction_coordinator_down",
            Setback::LeadersMove => "leaders_move",
            Setback::CoordinatorMoves => "coordinator_moves",
            Setback::FetchErrors => "fetch_errors",
            Setback::ProduceErrors => "produce_errors",
            Setback::Throttling => "throttling",
        }
    }
}

/// What a client must do after a fault.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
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

    /// Returns this fault with a shorter wait at its end, so that the next one hits the recovery from it.
    pub fn hurried(&self, draw: Draw) -> Candidate {
        let mut hurried = self.clone();
        if let Some(Step::RunFor(Span(span))) = hurried.steps.last_mut() {
            *span = Micros::from_millis(draw.of(3, &[1, 20, 100, 500, 1000, 2000])).min(*span);
        }
        hurried
    }
}
