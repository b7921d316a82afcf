//! Limits on the events, virtual time and memory of a run. A run that reaches a limit stops and reports which one.
//!
//! Memory use is estimated from the simulation's state instead of measured, so that a run stops at the same event on
//! every machine. The estimate is the sum of:
//!
//! - the contents of the simulated disks, and the records buffered in producers;
//! - a fixed size for each record batch that a broker or a correctness check tracks;
//! - a fixed size for each call that passes records to a producer, and for each line of output.
//!
//! The estimate is close to the real memory use. It is too high when records are large, because it counts a record once
//! per replica, whereas the simulated replicas share one copy in memory.

use super::{Runner, Stop, Unmet};
use crate::base::nodes::Process;
use crate::history::observation::committed_log::CommittedLog;
use crate::language::limits::{RUN_BYTES, RUN_EVENTS, RUN_TIME};
use crate::language::syntax::source::Path;
use crate::simulation::World;
use kafka::ids::NodeId;
use kafka::time::{Micros, Time};
use std::cell::RefCell;

/// The resource limits at which a run is stopped.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub struct Budget {
    /// The maximum number of events.
    pub events: u64,
    /// The maximum virtual time.
    pub time: Micros,
    /// The maximum estimated memory, in bytes.
    pub bytes: u64,
}

impl Budget {
    /// The default memory limit: 5 GiB, which fits a shared machine with 8 GB, or 1 GiB in a browser.
    pub const MEMORY: u64 = RUN_BYTES;
}

impl Default for Budget {
    fn default() -> Self {
        Budget { events: RUN_EVENTS, time: RUN_TIME, bytes: Budget::MEMORY }
    }
}

/// Limits that apply to every run of a thread, besides the run's own [`Budget`].
pub struct ThreadLimits {
    /// The maximum estimated memory, in bytes.
    pub bytes: u64,
    /// The maximum number of events of a run that records its timeline, which the estimate of memory leaves out.
    pub timeline_events: u64,
    /// Returns whether the runs must end now, for example because their real time is over.
    pub is_cancelled: Box<dyn Fn() -> bool>,
}

thread_local! {
    static THREAD_LIMITS: RefCell<Option<ThreadLimits>> = const { RefCell::new(None) };
}

impl ThreadLimits {
    /// Applies the limits to all further runs of the calling thread.
    pub fn apply(self) {
        THREAD_LIMITS.set(Some(self));
    }
}

/// The minimum number of simulated events between two estimates of the run's memory use. The actual interval grows with
/// the number of files on the simulated disks, so that the cost of estimating stays negligible.
const MEMORY_CHECK_INTERVAL: u64 = 4096;

/// The estimated memory, in bytes, that a property checker or a broker needs to track one record batch.
const BATCH: u64 = 64;
/// The estimated memory, in bytes, that the correctness checks use each time an application passes records to its
/// producer.
const SEND: u64 = 400;
/// The estimated memory, in bytes, that one line of a run's printed output needs.
const LINE: u64 = 500;

impl Runner<'_> {
    /// Returns an error if the simulation run has reached its limit on events, virtual time or memory.
    #[inline]
    pub(super) fn check_budget(&self, path: &Path) -> Result<(), Stop> {
        let (events, now) = (self.world.events(), self.world.now());
        let is_far = events < self.budget.events && now < Time::ZERO + self.budget.time;
        if is_far && !events.is_multiple_of(MEMORY_CHECK_INTERVAL) { Ok(()) } else { self.count_budget(path) }
    }

    #[cold]
    fn count_budget(&self, path: &Path) -> Result<(), Stop> {
        let Budget { mut events, time, mut bytes } = self.budget;
        let is_cancelled = THREAD_LIMITS.with_borrow(|limits| {
            let Some(limits) = limits else { return false };
            bytes = bytes.min(limits.bytes);
            if self.world.moments.is_some() {
                events = events.min(limits.timeline_events);
            }
            (limits.is_cancelled)()
        });
        let spent = if is_cancelled {
            "the run has reached its limit of real time".to_owned()
        } else if self.world.events() >= events {
            format!("the run has reached its limit of {events} events")
        } else if self.world.now() >= Time::ZERO + time {
            let seconds = time.0 / 1_000_000;
            format!("the run has reached its limit of {seconds} s of virtual time")
        } else if is_memory_check_due(&self.world) && held(&self.world) > bytes {
            format!("the run has reached its limit of {megabytes} MB of memory", megabytes = bytes >> 20)
        } else {
            return Ok(());
        };
        let instead = vec![format!(
            "the run processed {event_count} events in {elapsed} ms of virtual time",
            event_count = self.world.events(),
            elapsed = self.world.now().millis()
        )];
        Err(Stop::Unmet(Unmet { what: spent, instead, place: self.place(path) }))
    }
}

fn nodes(world: &World) -> impl Iterator<Item = NodeId> {
    (0..world.nodes.slots.len() as u16).map(NodeId)
}

#[inline]
fn is_memory_check_due(world: &World) -> bool {
    let events = world.events();
    events.is_multiple_of(MEMORY_CHECK_INTERVAL) && {
        let files: u64 = nodes(world).map(|node| world.disk(node).files()).sum();
        (events / MEMORY_CHECK_INTERVAL).is_multiple_of((files / MEMORY_CHECK_INTERVAL).next_power_of_two())
    }
}

/// Returns the estimated memory use of the simulation, in bytes.
fn held(world: &World) -> u64 {
    let disks: u64 = nodes(world).map(|node| world.disk(node).held()).sum();
    let entries: usize = world.checks.history.committed_logs().map(entries).sum();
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

/// Returns how many in-memory entries the brokers' log indexes and the correctness checks keep for the record batches
/// of one partition. The count is used to estimate the simulator's memory use.
fn entries(committed_log: &CommittedLog) -> usize {
    let logs: usize = committed_log.replicas.iter().map(|seen| 2 * seen.batches.len()).sum();
    let once = committed_log.committed.len()
        + committed_log.links.len()
        + committed_log.reads.len()
        + committed_log.sent.len();
    logs + once + committed_log.drops.len() + committed_log.lost.len()
}
