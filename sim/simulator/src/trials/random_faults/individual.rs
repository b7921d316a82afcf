//! Chooses the kinds and the times of the individual faults of a plan.
//!
//! Faults are concentrated around a few points in time, because a single election is harmless. The dangerous case is a
//! second election while messages of the first are still in flight.

use super::builder::{About, FaultBuilder};
use super::table::{Family, FaultKind};
use crate::trials::budget::Budget;
use crate::trials::draw::{Draws, Random};
use crate::trials::shape::{Shape, millis};
use crate::trials::workload::Planned;
use kafka::time::Micros;

/// Chooses the kinds of faults that one trial may inject, as a random subset of `all`. Each kind in `all` has a weight,
/// which is its relative probability of being chosen.
pub fn kinds_among(draws: &Draws, all: &[(FaultKind, u32)]) -> Vec<(FaultKind, u32)> {
    let random = draws.stream("kinds of fault");
    // Most trials enable only a few kinds of faults, so that the same combination of faults occurs repeatedly within
    // one run. Some trials enable many kinds.
    let wanted = random.weighed(&[(2, 1), (3, 3), (4, 3), (6, 3), (8, 2)]);
    let mut left = all.to_vec();
    let mut chosen = Vec::new();
    for number in 0..all.len().min(wanted) {
        // Bugs are most likely when a leader changes while messages are delayed. Most runs therefore enable one kind of
        // fault that changes the leader and one that delays messages.
        let family = [Family::Change, Family::Late].get(number).copied();
        let preferred: Vec<_> =
            left.iter().filter(|(kind, _)| Some(kind.family()) == family).copied().collect();
        let kind = random.weighed(if preferred.is_empty() || random.one_in(4) { &left } else { &preferred });
        chosen.extend(left.extract_if(.., |(other, _)| *other == kind));
    }
    chosen
}

/// Chooses one to three points in simulated time. Most faults of the generated scenario are scheduled around them.
pub fn moments(draws: &Draws, window: Micros) -> Vec<Micros> {
    let random = draws.stream("moments");
    let count = random.weighed(&[(1, 3), (2, 4), (3, 2)]);
    (0..count).map(|_| millis(random.between(500, window.millis() - 500))).collect()
}

/// Chooses a time within the `window`, usually close to one of the `moments`.
pub(crate) fn near(random: &Random, moments: &[Micros], window: Micros) -> Micros {
    if random.one_in(4) {
        return millis(random.up_to(window.millis()));
    }
    millis((random.of(moments).millis() + random.up_to(2_000)).saturating_sub(400))
}

/// The inputs for generating the individual faults (such as a network partition) of a plan.
pub struct Faults<'a> {
    /// The source of the random values from which the faults are generated.
    pub draws: &'a Draws,
    /// The brokers, partitions and clients of the simulated cluster for which faults are generated.
    pub shape: &'a Shape,
    /// The kinds of faults that this trial may inject, each with its relative probability of being chosen.
    pub kinds: &'a [(FaultKind, u32)],
    /// The points in simulated time around which most faults of the generated scenario are scheduled.
    pub moments: &'a [Micros],
    /// The length of the part of a trial during which faults are injected.
    pub window: Micros,
    /// The partition and the broker on which this trial concentrates its faults.
    pub about: About,
}

impl Faults<'_> {
    /// Generates fault number `ordinal` of a random scenario. Returns the kind of the fault, and the scenario steps
    /// that inject it with their times. There are no steps if the fault would make more machines lose data than
    /// `budget` allows.
    pub fn generate(&self, ordinal: u32, budget: &mut Budget) -> (FaultKind, Vec<Planned>) {
        let name = format!("h{}", ordinal + 1);
        let random = &self.draws.stream(&name);
        let kind = random.weighed(self.kinds);
        let mut builder = FaultBuilder::new(self.shape, random, name, self.about, budget);
        builder.make(kind);
        (kind, builder.starting_at(near(random, self.moments, self.window)))
    }
}
