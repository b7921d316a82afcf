//! Remembers which simplifications have affected a run, and where each did so first.

use kafka::collections::SortedMap;
use kafka::ids::{NodeId, Topic};
use kafka::simplification::{Simplification, take_reported};
use kafka::time::Time;

/// The first time that a simplification affected a run.
#[derive(Copy, Clone, Debug)]
pub struct Occurrence {
    pub simplification: Simplification,
    pub node: NodeId,
    pub at: Time,
}

/// The simplifications that have affected a run so far.
#[derive(Clone, Default, Debug)]
pub(crate) struct Simplified {
    first: SortedMap<Simplification, Occurrence>,
    /// The topics that a step has deleted, and that no group member has been assigned since.
    pub deleted_topics: Vec<Topic>,
}

impl Simplified {
    /// Adds an occurrence, unless the simplification has occurred before.
    pub fn add(&mut self, simplification: Simplification, node: NodeId, at: Time) {
        self.first.entry(simplification).or_insert(Occurrence { simplification, node, at });
    }

    /// Adds the simplifications that `node` has reported in the step that it has just taken.
    #[inline]
    pub fn add_reported(&mut self, node: NodeId, at: Time) {
        if let Some(reported) = take_reported() {
            reported.for_each(|simplification| self.add(simplification, node, at));
        }
    }

    /// Returns the first occurrence of each simplification.
    pub fn occurrences(&self) -> impl Iterator<Item = Occurrence> {
        self.first.values().copied()
    }
}
