//! Notices that the output of a service is overdue, long before the run gives up on it.
//!
//! A client can recover minutes late, so a record counts as lost only after a long wait. That wait costs CPU time, and
//! nearly always confirms what its first seconds have suggested.

use super::catch_up::{CatchUp, Situation};
use crate::harness::checks::failure::Kind;
use crate::harness::plan::ServicePlan;
use crate::harness::run_history::Ending;
use kafka::ids::Topic;
use kafka::time::Micros;

/// How long a service that has finished its input may show no progress before its output is overdue.
const AFTER_INPUT: Micros = Micros(20_000_000);

/// The same for one that has input left. It may be waiting for the end of a session, which by default takes 45 s.
const WITH_INPUT_LEFT: Micros = Micros(75_000_000);

/// The next examination of a run.
#[derive(Copy, Clone, PartialEq, Eq)]
enum Examination {
    First,
    Second,
    /// The run is not examined again.
    None,
}

pub(super) struct Overdue {
    next: Examination,
    /// The topics that an expectation has as its input.
    inputs: Vec<Topic>,
    /// How long the first output has taken, which is long for a service that works at intervals.
    first_output: Micros,
}

impl Overdue {
    pub fn new(service: &ServicePlan) -> Overdue {
        Overdue { next: Examination::First, inputs: service.inputs(), first_output: Micros::ZERO }
    }

    pub fn on_warmed_up(&mut self, took: Micros) {
        self.first_output = took;
    }

    /// Returns how the run would end if it gave up now, provided that it has waited long enough to be examined.
    pub fn ending(&self, catch_up: &CatchUp, situation: &Situation<'_>) -> Option<Ending> {
        let mut work = situation.cluster.observations().conduct.work.values();
        // Trial does not follow the offsets in a topic that no expectation has as its input.
        let may_have_input = work.any(|work| work.groups.keys().any(|topic| !self.inputs.contains(topic)));
        let after = match self.next {
            Examination::First if !may_have_input => AFTER_INPUT,
            Examination::First | Examination::Second => WITH_INPUT_LEFT,
            Examination::None => return None,
        };
        let least = after.max(self.first_output + self.first_output);
        catch_up.early_ending(least, situation)
    }

    /// Takes the failure that the run would have with that ending, and returns whether its output is overdue.
    pub fn examine(&mut self, failure: Option<Kind>) -> bool {
        let is_first = self.next == Examination::First;
        let is_overdue = match failure {
            Some(Kind::Lost | Kind::Differs | Kind::CheckFailed | Kind::NotJudged) => true,
            Some(Kind::Behind) => !is_first,
            // No wait can undo another failure, so it is not a suspicion.
            _ => false,
        };
        self.next = if is_first && !is_overdue { Examination::Second } else { Examination::None };
        is_overdue
    }
}
