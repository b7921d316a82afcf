//! A bounded store of copies of played runs, from which a later run with the same beginning continues.
//!
//! A learner's next request has the steps of the previous one, up to a moment near its end. So a run leaves copies
//! during its last waits. A run that continues from one has the same events and the same result as one from the start.

use super::{Notes, Observe};
use crate::language::check::validate::ValidScenario;
use crate::language::grammar::challenge::Goal;
use crate::language::grammar::step::Step;
use crate::runner::fork::Fork;
use kafka::time::{Micros, Time};
use std::collections::VecDeque;
use std::sync::{Arc, Mutex, MutexGuard};

/// A run is copied at each multiple of this time.
pub(super) const INTERVAL: Micros = Micros::from_millis(10_000);

/// A run is copied during this much of its end. The page has its run 30 s beyond the moment at which a learner acts.
pub(super) const COPIED_END: Micros = Micros::from_millis(50_000);

/// The limits of the store. The memory of a copy grows with its events.
const MOST_COPIES: usize = 16;
const MOST_EVENTS: u64 = 1_000_000;

/// The state of a run during one of its `run_for` steps.
pub(super) struct RunCopy {
    pub fork: Fork,
    pub notes: Notes,
}

/// What has determined a run, and what it has observed.
pub(super) struct Origin {
    ready: ValidScenario,
    seed: u64,
    is_recorded: bool,
    goals: Vec<Goal>,
    first_judged_step: usize,
}

/// The copies that were used or added last, the latest at the back.
#[derive(Default)]
pub struct Copies(Mutex<VecDeque<(Arc<Origin>, Arc<RunCopy>)>>);

impl Origin {
    pub fn of(ready: &ValidScenario, seed: u64, observe: &Observe<'_>) -> Origin {
        let Observe { window, goals, first_judged_step, .. } = observe;
        let (is_recorded, goals) = (window.is_some(), goals.to_vec());
        Origin { ready: ready.clone(), seed, is_recorded, goals, first_judged_step: *first_judged_step }
    }

    /// Returns whether a run of this origin passes through the state that a run of `other` has copied.
    fn reaches(&self, copy: &RunCopy, other: &Origin) -> bool {
        let key = |it: &Origin| (it.seed, it.ready.eras[0].release, it.is_recorded, it.first_judged_step);
        // The wait may have another length now, because the learner has acted during it.
        let Some(Step::RunFor(wait)) = self.ready.scenario().steps.get(copy.fork.step) else { return false };
        key(self) == key(other)
            && self.goals == other.goals
            && copy.at() < copy.notes.step_times[copy.fork.step] + wait.0
            && copy.fork.is_valid_for(&other.ready, &self.ready)
    }
}

impl RunCopy {
    pub fn at(&self) -> Time {
        self.fork.world.now()
    }
}

impl Copies {
    pub const fn new() -> Copies {
        Copies(Mutex::new(VecDeque::new()))
    }

    fn entries(&self) -> MutexGuard<'_, VecDeque<(Arc<Origin>, Arc<RunCopy>)>> {
        self.0.lock().expect("no thread has panicked")
    }

    /// Returns the copies through whose state a run passes, and counts them as used.
    pub(super) fn on_the_way(&self, origin: &Origin) -> Vec<Arc<RunCopy>> {
        let mut entries = self.entries();
        let (mut own, others): (Vec<_>, Vec<_>) =
            entries.drain(..).partition(|(of, copy)| origin.reaches(copy, of));
        own.sort_by_key(|(_, copy)| copy.at());
        let copies = own.iter().map(|(_, copy)| Arc::clone(copy)).collect();
        entries.extend(others.into_iter().chain(own));
        copies
    }

    pub(super) fn add(&self, origin: Origin, copies: Vec<RunCopy>) {
        let origin = Arc::new(origin);
        let mut entries = self.entries();
        entries.extend(copies.into_iter().map(|copy| (Arc::clone(&origin), Arc::new(copy))));
        let mut events: u64 = entries.iter().map(|(_, copy)| copy.fork.world.events()).sum();
        while entries.len() > MOST_COPIES || events > MOST_EVENTS {
            let (_, oldest) = entries.pop_front().expect("an empty store is within its limits");
            events -= oldest.fork.world.events();
        }
    }
}
