//! When a played run is copied, and from which copies it can continue.
//!
//! A learner's next request has the steps of the previous one, up to a moment near its end. So a run leaves copies
//! during its last waits.

use super::{Notes, Observe};
use crate::language::check::validate::ValidScenario;
use crate::language::grammar::challenge::Goal;
use crate::language::grammar::step::Step;
use crate::runner::copies::{Capacity, Copies, Origin, RunCopy};
use kafka::time::Micros;
use std::sync::Arc;

/// A run is copied at each multiple of this time.
pub(super) const INTERVAL: Micros = Micros::from_millis(10_000);

/// A run is copied during this much of its end. The page has its run 30 s beyond the moment at which a learner acts.
pub(super) const COPIED_END: Micros = Micros::from_millis(50_000);

/// What a played run has observed.
#[derive(PartialEq)]
pub struct Observed {
    is_recorded: bool,
    goals: Vec<Goal>,
    first_judged_step: usize,
}

/// The copies of played runs, each from one of their `run_for` steps.
pub type PlayedCopies = Copies<Observed, Notes>;

pub(super) fn origin(ready: &ValidScenario, seed: u64, observe: &Observe<'_>) -> Origin<Observed> {
    let purpose = Observed {
        is_recorded: observe.window.is_some(),
        goals: observe.goals.to_vec(),
        first_judged_step: observe.first_judged_step,
    };
    Origin { ready: ready.clone(), era: ready.eras[0].clone(), seed, purpose }
}

impl PlayedCopies {
    /// Creates a small store, because each copy has its own timeline.
    pub const fn for_playing() -> PlayedCopies {
        Copies::new(Capacity { copies: 18, events: 1_000_000 })
    }

    /// Returns the copies through whose state a run passes, the earliest first.
    pub(super) fn on_the_way(&self, origin: &Origin<Observed>) -> Vec<Arc<RunCopy<Notes>>> {
        self.renew(&|other, RunCopy { fork, notes }| {
            // The wait may have another length now, because the learner has acted during it.
            let Some(Step::RunFor(wait)) = origin.ready.scenario().steps.get(fork.step) else { return false };
            fork.world.now() < notes.step_times[fork.step] + wait.0 && origin.shares(fork, other)
        })
    }
}
