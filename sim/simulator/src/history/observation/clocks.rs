//! Tracks how much time has passed on each node's wall clock. The checks of `delete.retention.ms` and of the expiry of
//! committed offsets need this.
//!
//! A scenario can make a clock jump forward, for example with an `age` step. The jump then counts as time that has
//! passed.
//!
//! The checks do not use a clock that has jumped back or that drifts. Such a clock may once have shown a later time
//! than it shows now.

use kafka::collections::SortedMap;
use kafka::ids::NodeId;
use kafka::time::{Time, Timestamp};
use std::sync::Arc;

/// The virtual time of a forward jump of a wall clock, and its size in milliseconds.
type Jump = (Time, i64);

/// The history of the jumps and speed changes of all nodes' wall clocks.
#[derive(Clone, Default, Debug)]
pub struct Clocks {
    /// The reading of every wall clock at virtual time zero.
    epoch_millis: i64,
    /// The nodes whose wall clock was changed in the current event, until `read_changed` processes them.
    changed: Vec<NodeId>,
    /// For each node whose wall clock was changed, the times and sizes of the clock's forward jumps. The value is
    /// `None` if the clock was set back or runs at a different speed.
    jumps: Arc<SortedMap<NodeId, Option<Vec<Jump>>>>,
    /// The furthest that any wall clock has been ahead of virtual time, in milliseconds. Measured each time a clock is
    /// changed.
    largest_lead: i64,
}

/// A wall clock that has never jumped back or drifted.
#[derive(Copy, Clone, Debug)]
pub struct Clock<'a> {
    /// The time that the wall clock currently shows.
    pub wall: Timestamp,
    pub jumps: &'a [Jump],
}

impl Clock<'_> {
    /// Returns an upper bound for the milliseconds by which the clock has advanced between two virtual times.
    ///
    /// A wall clock shows whole milliseconds, so two readings can differ by 1 ms more than the whole milliseconds
    /// between them: at 0.9 ms and 1.1 ms it shows 0 and 1.
    pub fn millis_between(&self, from: Time, to: Time) -> i64 {
        whole_millis_between(self.jumps, from, to).saturating_add(1)
    }
}

/// Returns the whole milliseconds between two virtual times, plus the jumps from the first time on.
fn whole_millis_between(jumps: &[Jump], from: Time, to: Time) -> i64 {
    let jumps = jumps.iter().filter(|(at, _)| *at >= from);
    jumps.fold(to.since(from).millis() as i64, |sum, (_, millis)| sum.saturating_add(*millis))
}

impl Clocks {
    /// Creates clocks that read `epoch_millis` at virtual time zero.
    pub fn new(epoch_millis: i64) -> Clocks {
        Clocks { epoch_millis, ..Clocks::default() }
    }

    /// Marks a node's wall clock as changed. The caller must then call [`Clocks::read_changed`] in the same event, to
    /// measure the change.
    pub fn on_change(&mut self, node: NodeId) {
        self.changed.push(node);
    }

    /// Returns whether some node's wall clock was changed since the last call of `read_changed`.
    #[inline]
    pub fn have_changed(&self) -> bool {
        !self.changed.is_empty()
    }

    /// Reads each wall clock that was changed, and stores how far it has jumped forward. If a changed clock has not
    /// jumped forward, it was set back or runs at a different speed, and the checkers stop using it.
    pub fn read_changed(&mut self, now: Time, read: impl Fn(NodeId) -> Timestamp) {
        for node in std::mem::take(&mut self.changed) {
            let elapsed = read(node).0.saturating_sub(self.epoch_millis);
            self.largest_lead = self.largest_lead.max(elapsed.saturating_sub(now.millis() as i64));
            let known = Arc::make_mut(&mut self.jumps).entry(node).or_insert(Some(Vec::new()));
            let Some(jumps) = known else { continue };
            let before = whole_millis_between(jumps, Time::ZERO, now);
            match elapsed.saturating_sub(before) {
                millis @ 1.. => jumps.push((now, millis)),
                _ => *known = None,
            }
        }
    }

    /// Returns an upper bound on how far any wall clock has advanced during the run, in milliseconds. Forward jumps are
    /// included.
    pub fn most_elapsed(&self, now: Time) -> i64 {
        self.largest_lead.saturating_add(now.millis() as i64)
    }

    /// Returns the wall clock of `node`, for measuring elapsed time. `wall` is the time that the clock now shows.
    /// Returns `None` if the clock is unusable because it has jumped back or drifts.
    pub fn get(&self, node: NodeId, wall: Timestamp) -> Option<Clock<'_>> {
        let jumps = self.jumps.get(&node).map_or(Some(&[][..]), Option::as_deref)?;
        Some(Clock { wall, jumps })
    }
}
