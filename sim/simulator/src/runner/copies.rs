//! A bounded store of copies of runs, from which a later run with the same beginning continues.
//!
//! The search for a cause, `trial why`, the shrinker and the playground all repeat a run with a late change. A run that
//! continues from a copy has the same events and the same result as one from the start. A change of the seed, the
//! cluster or a rule takes effect in the first event, so a run with such a change finds no copy.

use super::fork::Fork;
use crate::language::check::validate::ValidScenario;
use kafka::era::Era;
use std::collections::VecDeque;
use std::sync::{Arc, Mutex, MutexGuard};

/// What has determined a run. `P` is what else its kind of run depends on.
pub struct Origin<P> {
    pub(super) ready: ValidScenario,
    pub(super) era: Era,
    pub(super) seed: u64,
    pub(super) purpose: P,
}

/// The state of a run, with the notes `N` that its kind of run has taken.
pub struct RunCopy<N> {
    pub(super) fork: Fork,
    pub(super) notes: N,
}

/// The limits of a store. The memory of a copy grows with its events.
#[derive(Copy, Clone)]
pub struct Capacity {
    pub copies: usize,
    pub events: u64,
}

type Entries<P, N> = VecDeque<(Arc<Origin<P>>, Arc<RunCopy<N>>)>;

/// The copies that were added or renewed last, the latest at the back.
pub struct Copies<P = (), N = ()> {
    capacity: Capacity,
    entries: Mutex<Entries<P, N>>,
}

impl<P: PartialEq> Origin<P> {
    /// Returns whether a run of this origin has the same steps and events as a run of `other`, up to its `fork`.
    pub(super) fn shares(&self, fork: &Fork, other: &Origin<P>) -> bool {
        (self.seed, &self.era, &self.purpose) == (other.seed, &other.era, &other.purpose)
            && fork.is_valid_for(&other.ready, &self.ready)
    }
}

impl<P, N> Copies<P, N> {
    pub const fn new(capacity: Capacity) -> Copies<P, N> {
        Copies { capacity, entries: Mutex::new(VecDeque::new()) }
    }

    fn entries(&self) -> MutexGuard<'_, Entries<P, N>> {
        self.entries.lock().expect("no thread has panicked")
    }

    /// Returns the copies that `is_wanted` accepts, the earliest first. They are then the last to be dropped.
    pub(super) fn renew(&self, is_wanted: &dyn Fn(&Origin<P>, &RunCopy<N>) -> bool) -> Vec<Arc<RunCopy<N>>> {
        let mut entries = self.entries();
        let (mut wanted, others): (Vec<_>, Vec<_>) =
            entries.drain(..).partition(|(origin, copy)| is_wanted(origin, copy));
        wanted.sort_by_key(|(_, copy)| copy.fork.world.now());
        let copies = wanted.iter().map(|(_, copy)| Arc::clone(copy)).collect();
        entries.extend(others.into_iter().chain(wanted));
        copies
    }

    /// Adds the copies of one run. If they would fill more than a third of the store, it takes evenly spaced ones.
    pub(super) fn add(&self, origin: Origin<P>, copies: Vec<RunCopy<N>>) {
        let origin = Arc::new(origin);
        let every = copies.len().div_ceil(self.capacity.copies / 3).max(1);
        let mut entries = self.entries();
        entries.extend(copies.into_iter().step_by(every).map(|copy| (Arc::clone(&origin), Arc::new(copy))));
        let mut events: u64 = entries.iter().map(|(_, copy)| copy.fork.world.events()).sum();
        while entries.len() > self.capacity.copies || events > self.capacity.events {
            let (_, oldest) = entries.pop_front().expect("an empty store is within its limits");
            events -= oldest.fork.world.events();
        }
    }
}

/// The store for runs that record nothing. Their copies share most of their memory.
impl Default for Copies {
    fn default() -> Copies {
        Copies::new(Capacity { copies: 192, events: 16_000_000 })
    }
}

impl Copies {
    /// Returns the latest copy from which a run of `origin` can continue, of those that `is_early` accepts.
    pub(super) fn latest(
        &self,
        origin: &Origin<()>,
        is_early: &dyn Fn(&Fork) -> bool,
    ) -> Option<Arc<RunCopy<()>>> {
        let mut candidates = Vec::from_iter(self.entries().iter().cloned());
        // The latest copies come first, so that the steps of the earlier ones need not be compared.
        candidates.sort_by_key(|(_, copy)| (copy.fork.world.events(), copy.fork.step));
        let (_, copy) = candidates
            .into_iter()
            .rfind(|(of, copy)| is_early(&copy.fork) && origin.shares(&copy.fork, of))?;
        Some(copy)
    }
}
