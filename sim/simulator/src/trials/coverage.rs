//! Coverage of trials: what occurred in the runs, and what never did. These things are counted:
//!
//! - protocol events that nodes report (`Note`);
//! - rules;
//! - safety checks that have decided;
//! - exceptions to properties that have applied;
//! - kinds of injected faults;
//! - changes of a partition's leader or ISR state.

use super::random_faults::table::FaultKind;
use crate::checkers::PROPERTIES;
use crate::checkers::findings::ExceptionId;
use crate::language::check::validate::note_names;
use crate::simulation::World;
use kafka::collections::Collect;
use kafka::common::znode::PartitionState;
use kafka::ids::BrokerId;
use kafka::note::Decided;
use kafka::partition_map::PartitionMap;
use kafka::safety::SafetyCheck;
use std::collections::{BTreeMap, BTreeSet};

/// A coarse classification of a partition's state in the cluster metadata: whether it has a leader, and how complete
/// its ISR is.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Debug, serde::Serialize, serde::Deserialize)]
pub enum Standing {
    /// The partition has a leader, and every replica is in the ISR.
    Whole,
    /// The partition has a leader, and the ISR has several replicas but not all.
    Shrunk,
    /// The leader is the only replica in the ISR.
    Alone,
    /// The partition has no leader.
    Leaderless,
}

impl Standing {
    /// All four leader and ISR states that a partition can be in.
    pub const ALL: [Standing; 4] = [Standing::Whole, Standing::Shrunk, Standing::Alone, Standing::Leaderless];

    fn of(state: &PartitionState, replicas: usize) -> Standing {
        match state.isr.len() {
            _ if state.leader == BrokerId::NONE => Standing::Leaderless,
            members if members >= replicas => Standing::Whole,
            1 => Standing::Alone,
            _ => Standing::Shrunk,
        }
    }

    /// Returns the word for this leader and ISR state (such as "leaderless") in coverage reports.
    pub fn name(self) -> &'static str {
        match self {
            Standing::Whole => "whole",
            Standing::Shrunk => "shrunk",
            Standing::Alone => "alone",
            Standing::Leaderless => "leaderless",
        }
    }
}

/// A partition state transition: the old state, the new state, and whether the leader changed.
pub type Move = (Standing, Standing, bool);

/// Counts partition state transitions during one trial.
#[derive(Clone, Default)]
pub struct Moves {
    version: u64,
    stands: PartitionMap<(Standing, BrokerId)>,
    /// How often each change of a partition's leader or ISR state occurred in the trial. An example is the change from
    /// a full to a shrunk ISR.
    pub seen: BTreeMap<Move, u64>,
}

impl Moves {
    /// Counts the changes of partition leaders and ISR states since the previous call. Call this after each simulation
    /// event.
    #[inline]
    pub(crate) fn observe(&mut self, world: &World) {
        let agreed = world.nodes.control_plane();
        let version = agreed.partition_states_version();
        if version != self.version {
            self.version = version;
            self.compare(world);
        }
    }

    fn compare(&mut self, world: &World) {
        let agreed = world.nodes.control_plane();
        for partition in agreed.partitions() {
            let Some((state, _)) = agreed.partition_state(partition) else { continue };
            let is = (Standing::of(state, agreed.assignment(partition).len()), state.leader);
            let was = std::mem::replace(self.stands.get_or_insert_with(partition, || is), is);
            if was != is {
                *self.seen.entry((was.0, is.0, was.1 != is.1)).or_default() += 1;
            }
        }
    }
}

/// Coverage counts: in how many trials each kind of reported event, rule, fault and partition state transition
/// occurred.
#[derive(Clone, Default, Debug)]
pub struct Coverage {
    /// For each kind of protocol event that nodes report, the number of trials in which it occurred.
    pub notes: BTreeMap<&'static str, u64>,
    /// For each rule, the number of trials in which a node reported its decision.
    pub decided: BTreeMap<Decided, u64>,
    /// For each fault kind, the number of trials that injected it.
    pub faults: BTreeMap<FaultKind, u64>,
    /// For each partition state transition, the number of trials in which it occurred.
    pub moves: BTreeMap<Move, u64>,
    /// For each safety check, the number of trials in which it decided.
    pub checks: BTreeMap<SafetyCheck, u64>,
    /// For each exception to a property, the number of trials in which it applied.
    pub exceptions: BTreeMap<ExceptionId, u64>,
}

impl Coverage {
    /// Returns the coverage of one trial: its reported events, faults and partition state transitions.
    pub fn of(world: &World, moves: &Moves, faults: &BTreeSet<FaultKind>) -> Coverage {
        Coverage {
            notes: world.recorder.noted().iter().map(|name| (*name, 1)).collect_btree_map(),
            decided: world.recorder.decided().iter().map(|decided| (*decided, 1)).collect_btree_map(),
            faults: faults.iter().map(|kind| (*kind, 1)).collect_btree_map(),
            moves: moves.seen.keys().map(|seen| (*seen, 1)).collect_btree_map(),
            checks: world.kernel.decided_checks.iter().map(|check| (check, 1)).collect_btree_map(),
            exceptions: world.checks.exceptions().map(|(exception, _)| (exception, 1)).collect_btree_map(),
        }
    }

    /// Adds the coverage counts of other trials (`other`) to these counts.
    pub fn add(&mut self, other: &Coverage) {
        fn add<K: Ord + Copy>(to: &mut BTreeMap<K, u64>, from: &BTreeMap<K, u64>) {
            from.iter().for_each(|(key, count)| *to.entry(*key).or_default() += count);
        }
        add(&mut self.notes, &other.notes);
        add(&mut self.decided, &other.decided);
        add(&mut self.faults, &other.faults);
        add(&mut self.moves, &other.moves);
        add(&mut self.checks, &other.checks);
        add(&mut self.exceptions, &other.exceptions);
    }

    /// Returns the safety checks that decided in none of the trials.
    pub fn undecided(&self) -> Vec<SafetyCheck> {
        SafetyCheck::all().filter(|check| !self.checks.contains_key(check)).collect()
    }

    /// Returns each exception of each property as `PROPERTY/EXCEPTION`, with the number of trials in which it applied.
    pub fn all_exceptions(&self) -> Vec<(String, u64)> {
        let mut all = Vec::new();
        for property in PROPERTIES.iter().filter(|property| !property.exceptions.is_shared) {
            for (index, exception) in property.exceptions.declared.iter().enumerate() {
                let trials = self.exceptions.get(&ExceptionId { property: property.number, index });
                all.push((format!("{}/{}", property.name, exception.name()), trials.copied().unwrap_or(0)));
            }
        }
        all
    }

    /// Returns the kinds of protocol events (`Note`) that no node reported in any of the trials.
    pub fn silent(&self) -> Vec<&'static str> {
        note_names().filter(|name| !self.notes.contains_key(name)).collect()
    }

    /// Returns the names of the `enabled` kinds of fault that were not injected in any trial.
    pub fn spared(&self, enabled: &[FaultKind]) -> Vec<&'static str> {
        let kinds = enabled.iter().copied().filter(|kind| !self.faults.contains_key(kind));
        kinds.map(FaultKind::name).collect()
    }
}
