//! Learns from the runs of a search which faults lead to new behaviour, and makes those the favourites of later seeds.
//!
//! A sequence of requests and errors is *rare* while only one run has had it. The number of rare sequences that have
//! followed a fault, divided by the number of such faults, estimates how many new ones its next use will bring (Good
//! and Turing). So a fault loses its preference when it repeats what is known.

use super::favourites::Favourites;
use super::theme::{ROUND, Share, Theme};
use crate::harness::run_history::coverage::{Cell, Coverage};
use crate::harness::run_history::sequences::Sequence;
use crate::harness::run_history::{Fault, RunHistory};
use kafka::time::Time;
use simulator::trials::draw::{Draws, Purpose};
use std::collections::btree_map::Entry;
use std::collections::{BTreeMap, BTreeSet};

/// The weight of a fault that brings one rare sequence at each use.
const UNIT: u64 = 16;

/// A kind of fault, with the theme of the seeds that have had it.
type Key = (Theme, Cell);

#[derive(Default)]
pub(crate) struct Guide {
    /// All sequences so far, each with the faults that it has followed for as long as it is rare.
    sequences: BTreeMap<Sequence, Vec<Key>>,
    yields: BTreeMap<Key, Yield>,
    /// The favourites that the seeds of each theme can inject. The themes differ in their settings and timeouts.
    possible: BTreeSet<Key>,
}

#[derive(Default)]
struct Yield {
    uses: u64,
    rare_sequences: u64,
}

impl Guide {
    pub fn learn(&mut self, seed: u64, history: &RunHistory) {
        for cluster in &history.clusters {
            let Some(service) = &cluster.service else { continue };
            self.add(seed, &cluster.faults, &cluster.coverage, &service.observed.sequences.first_seen);
        }
    }

    /// Credits each sequence of a run to the faults of the last episode before it.
    fn add(
        &mut self,
        seed: u64,
        faults: &[Fault],
        coverage: &Coverage,
        sequences: &BTreeMap<Sequence, Time>,
    ) {
        let theme = Share::of(seed).theme;
        self.possible.extend(coverage.possible_favourites.iter().map(|cell| (theme, *cell)));
        let counts = |fault: &&Fault| coverage.hit.contains_key(&fault.cell);
        for fault in faults.iter().filter(counts) {
            self.yields.entry((theme, fault.cell)).or_default().uses += 1;
        }
        for (sequence, seen) in sequences {
            match self.sequences.entry(*sequence) {
                Entry::Vacant(new) => {
                    let began = faults.iter().map(|fault| fault.at).rfind(|at| at <= seen);
                    let episode = faults.iter().filter(|fault| Some(fault.at) == began).filter(counts);
                    for key in new.insert(episode.map(|fault| (theme, fault.cell)).collect()).iter() {
                        self.yields.entry(*key).or_default().rare_sequences += 1;
                    }
                }
                Entry::Occupied(mut known) => {
                    for key in std::mem::take(known.get_mut()) {
                        self.yields.entry(key).or_default().rare_sequences -= 1;
                    }
                }
            }
        }
    }

    /// Returns the seed that runs in place of `plain`. The default seeds stay as they are.
    ///
    /// The first favourite has brought its sequences in the seed's own theme, and the second in any.
    pub fn seed_for(&self, plain: u64) -> u64 {
        let draw = Draws::new(plain).about(Purpose::Focus, 0);
        let own = Share::of(plain).theme;
        let choose = |place, wanted: Option<Theme>| {
            let mut weights = Vec::new();
            for ((theme, cell), Yield { uses, rare_sequences }) in &self.yields {
                let is_wanted = wanted.is_none_or(|wanted| wanted == *theme);
                if *rare_sequences > 0 && is_wanted && self.possible.contains(&(own, *cell)) {
                    weights.push((*cell, (rare_sequences * UNIT).div_ceil(*uses) as u32));
                }
            }
            (!weights.is_empty()).then(|| draw.weighed(place, &weights))
        };
        let Some(second) = choose(1, None).filter(|_| plain >= ROUND) else { return plain };
        Favourites::join(plain, [choose(0, Some(own)).unwrap_or(second), second])
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::harness::run_history::sequences::Item;
    use kafka::messages::ApiKey::{self, JoinGroup, Metadata, SyncGroup};
    use kafka::time::Micros;

    /// Adds a run with a `kill` at the time 10 and an `evict` at 20, and with a sequence for each of some requests.
    fn add(guide: &mut Guide, requests: &[(ApiKey, u64)]) {
        let fault = |(kind, at)| Fault {
            at: Time(at),
            episode: at as u32,
            position: 0,
            pause: Micros::ZERO,
            cell: Cell::at_any_time(kind),
            steps: Vec::new(),
        };
        let sequences = requests.iter().map(|(api, at)| ([Some(Item::Request(*api)); 3], Time(*at)));
        guide.add(
            0,
            &[("kill", 10), ("evict", 20)].map(fault),
            &coverage(&["kill", "evict"]),
            &sequences.collect(),
        );
    }

    /// Returns the coverage of a run in which some kinds of faults took effect, and could have been favourites.
    fn coverage(kinds: &[&'static str]) -> Coverage {
        let mut coverage = Coverage::default();
        for cell in kinds.iter().copied().map(Cell::at_any_time) {
            coverage.hit.insert(cell, 1);
            coverage.possible_favourites.insert(cell);
        }
        coverage
    }

    #[test]
    fn a_seed_gets_only_favourites_that_its_theme_can_inject() {
        let mut guide = Guide::default();
        add(&mut guide, &[(SyncGroup, 15), (JoinGroup, 25)]);
        assert_eq!(guide.seed_for(13), 13);
        guide.add(3, &[], &coverage(&["kill"]), &BTreeMap::new());
        for plain in (13..200).step_by(10) {
            assert_eq!(guide.seed_for(plain), Favourites::join(plain, [Cell::at_any_time("kill"); 2]));
        }
    }

    #[test]
    fn a_fault_is_preferred_until_its_sequences_come_again() {
        let only = |kind| Favourites::join(10, [Cell::at_any_time(kind); 2]);
        let mut guide = Guide::default();
        add(&mut guide, &[(Metadata, 5)]);
        assert_eq!(guide.seed_for(10), 10);
        add(&mut guide, &[(Metadata, 15), (JoinGroup, 25)]);
        assert_eq!((guide.seed_for(9), guide.seed_for(10)), (9, only("evict")));
        add(&mut guide, &[(SyncGroup, 15), (JoinGroup, 25)]);
        assert_eq!(guide.seed_for(10), only("kill"));
        add(&mut guide, &[(SyncGroup, 15), (JoinGroup, 25)]);
        assert_eq!(guide.seed_for(10), 10);
    }
}
