//! What a run may spend: it is stopped when a budget is empty, and says so.
//!
//! Memory is counted in the simulation's own bytes, so that a run ends at the same event on every machine: what disks
//! hold, what waits in producers, and so much for each thing that is remembered of a batch, a send or a line of the story.
//! That is about what the run takes of the machine's memory, and more where records are large: replicas share their bytes.

use super::{Runner, Stop, Unmet};
use crate::checkers::history::Ghost;
use crate::scenario::source::Path;
use crate::world::World;
use crate::world::nodes::Process;
use kafka::ids::NodeId;
use kafka::time::{Micros, Time};

/// What a run may spend before it is stopped.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub struct Budget {
    /// So many events.
    pub events: u64,
    /// So much virtual time.
    pub time: Micros,
    /// So many bytes of memory.
    pub bytes: u64,
}

impl Budget {
    /// What a machine of 8 GB has for a run, whoever else is on it; a browser gives less.
    pub const MEMORY: u64 = if cfg!(target_family = "wasm") { 1 << 30 } else { 5 << 30 };
}

impl Default for Budget {
    fn default() -> Self {
        Budget { events: 50_000_000, time: Micros(25 * 3600 * 1_000_000), bytes: Budget::MEMORY }
    }
}

/// Memory is counted after so many events, and as many times more as there are so many files: it costs nothing that counts.
const LOOK_EVERY: u64 = 4096;

/// What is remembered of a batch in one list of the checkers, or of the broker.
const BATCH: u64 = 64;
/// What is remembered of a send.
const SEND: u64 = 400;
/// What a line of the story takes.
const LINE: u64 = 500;

impl Runner<'_> {
    /// Whether there is something left to spend.
    #[inline]
    pub(super) fn check_budget(&self, path: &Path) -> Result<(), Stop> {
        let (events, now) = (self.world.events(), self.world.now());
        let is_far = events < self.budget.events && now < Time::ZERO + self.budget.time;
        if is_far && !events.is_multiple_of(LOOK_EVERY) { Ok(()) } else { self.count_budget(path) }
    }

    #[cold]
    fn count_budget(&self, path: &Path) -> Result<(), Stop> {
        let Budget { events, time, bytes } = self.budget;
        let spent = if self.world.events() >= events {
            format!("the run has spent its budget of {events} events")
        } else if self.world.now() >= Time::ZERO + time {
            format!("the run has spent its budget of {} s of virtual time", time.0 / 1_000_000)
        } else if is_time_to_look(&self.world) && held(&self.world) > bytes {
            format!("the run has spent its budget of {} MB of memory", bytes >> 20)
        } else {
            return Ok(());
        };
        let instead = vec![format!("{} events in {} ms", self.world.events(), self.world.now().millis())];
        Err(Stop::Unmet(Unmet { what: spent, instead, place: self.place(path) }))
    }
}

fn nodes(world: &World) -> impl Iterator<Item = NodeId> {
    (0..world.nodes.slots.len() as u16).map(NodeId)
}

#[inline]
fn is_time_to_look(world: &World) -> bool {
    let events = world.events();
    events.is_multiple_of(LOOK_EVERY) && {
        let files: u64 = nodes(world).map(|node| world.disk(node).files()).sum();
        (events / LOOK_EVERY).is_multiple_of((files / LOOK_EVERY).next_power_of_two())
    }
}

/// What the simulation holds in memory.
fn held(world: &World) -> u64 {
    let disks: u64 = nodes(world).map(|node| world.disk(node).held()).sum();
    let entries: usize = world.checks.history.ghosts().map(entries).sum();
    let waiting = world.nodes.slots.iter().map(|slot| match &*slot.process {
        Process::Producer(producer) => producer.held(),
        _ => 0,
    });
    disks
        + waiting.sum::<u64>()
        + entries as u64 * BATCH
        + world.checks.ledger.count() as u64 * SEND
        + world.recorder.entries().len() as u64 * LINE
}

/// How many batches are remembered of a partition, here and in the indexes of its brokers.
fn entries(ghost: &Ghost) -> usize {
    let logs: usize = ghost.replicas.iter().map(|seen| 2 * seen.batches.len()).sum();
    let once = ghost.committed.len() + ghost.links.len() + ghost.reads.len() + ghost.sent.len();
    logs + once + ghost.drops.len() + ghost.lost.len()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::scenario::parse::parse;
    use crate::scenario::run::{first_era, run_within};
    use crate::scenario::source::Source;
    use crate::scenario::validate::validate;

    #[test]
    fn a_run_ends_when_its_memory_is_spent() {
        let text = r#"{
            "title": "Records without end",
            "cluster": { "brokers": 2, "topics": { "orders": { "replication-factor": 2 } } },
            "steps": [{ "workload": { "to": "orders", "every": "1ms", "for": "1m" } }, { "run_for": "1m" }],
            "verdicts": { "3.9": "holds" }
        }"#;
        let ready =
            validate(parse(Source::of("a file", text)).expect("it is JSON"), None, &[]).expect("it is right");
        let run = |bytes, record| {
            let budget = Budget { bytes, events: 20_000, ..Budget::default() };
            let result = run_within(&ready, first_era(&ready), 0, record, budget).expect("it can be run");
            (result.unmet.expect("a budget is spent").what, result.events)
        };
        let memory = "the run has spent its budget of 1 MB of memory";
        let (what, events) = run(1 << 20, false);
        assert_eq!(what, memory);
        let (what, with_story) = run(1 << 20, true);
        assert_eq!(what, memory);
        assert!(with_story <= events, "a story counts, too: {with_story} of {events}");
        assert_eq!(run(1 << 30, false).0, "the run has spent its budget of 20000 events");
    }
}
