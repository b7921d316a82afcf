//! Finds the state of the simulated cluster at a requested virtual time of a run.
//!
//! The cluster can be copied only after a node has handled an event. A fault that is injected between the last event
//! and the requested time is therefore missing from that copy. So a second copy is taken after the next event.
//!
//! A node's state normally comes from the first copy. The second copy is used if both of these are true:
//!
//! - A fault was injected between the first copy and the requested time.
//! - The node used no CPU time between the two copies, or it started a new process between them.

use kafka::era::Era;
use kafka::ids::NodeId;
use kafka::time::Time;
use simulator::language::check::validate::ValidScenario;
use simulator::runner::{Aborted, RunResult, run_watched};
use simulator::simulation::World;
use simulator::story::entry::Entry;
use simulator::story::kept::Source;

/// The state of the simulated cluster at a requested time `at`, stored as two copies of the cluster. `before` is taken
/// after the last event that a node handles up to that time. `after` is taken after the next event that a node handles.
pub(crate) struct Snapshot {
    at: Time,
    before: World,
    after: World,
}

impl Snapshot {
    /// Runs a scenario to its end. Returns the run's result and a snapshot of the cluster at the time `at`. There is a
    /// snapshot only if `at` is given and is before the end of the run.
    pub fn take(
        ready: &ValidScenario,
        era: &Era,
        seed: u64,
        at: Option<Time>,
    ) -> Result<(RunResult, Option<Snapshot>), Box<Aborted>> {
        let mut last_event = 0;
        let result = run_watched(ready, era, seed, false, &mut |world: &World| {
            if last_event == 0 || at.is_some_and(|at| world.now() <= at) {
                last_event = world.events();
            }
            true
        })?;
        let Some(at) = at.filter(|at| *at < result.ended) else { return Ok((result, None)) };
        let mut before = None;
        let stopped = run_watched(ready, era, seed, true, &mut |world: &World| {
            if world.events() == last_event {
                before = Some(world.clone());
            }
            world.events() <= last_event
        })?;
        Ok((result, before.map(|before| Snapshot { at, before, after: stopped.world })))
    }

    /// Returns the copy of the cluster that shows `node` and its disk at the snapshot's time. A snapshot holds two
    /// copies: one from before that time, and one from after it.
    pub fn world_of(&self, node: NodeId) -> &World {
        let Snapshot { at, before, after } = self;
        let has_run = after.cpu_time(node) != before.cpu_time(node)
            && after.nodes.slot(node).life == before.nodes.slot(node).life;
        let seen = before.recorder.entries().len();
        let is_due = fault_time(after, seen, node).is_some_and(|fault| fault <= *at);
        if is_due && !has_run { after } else { before }
    }
}

/// Returns the time of the last injected fault that may have affected `node`. Searches the story, skipping the first
/// `seen` entries.
///
/// If the node's process ended or started in the searched entries, returns the last time that it did. Otherwise returns
/// the time at which the last scenario step in those entries began.
pub(crate) fn fault_time(world: &World, seen: usize, node: NodeId) -> Option<Time> {
    let new = world.recorder.entries().get(seen..)?;
    let of_process = new.iter().rev().find_map(|entry| match entry {
        Entry::Line(line) if line.node == node => line
            .facts
            .iter()
            .any(|fact| fact.source == Source::Life || fact.kind == "Started")
            .then_some(line.at),
        _ => None,
    });
    of_process.or_else(|| {
        new.iter().rev().find_map(|entry| match entry {
            Entry::Step { at, .. } => Some(*at),
            _ => None,
        })
    })
}
