//! Counts the rebalances of a consumer group and measures their length, as the members experience them.
//!
//! A rebalance lasts from the first JoinGroup request of any member until the last member has its assignment. Attempts
//! that fail before an assignment are part of the same rebalance. The first assignment of a group counts as a
//! rebalance, and a cooperative rebalance that moves partitions counts as two.

use kafka::time::{Micros, Time};
use std::ops::Range;

/// The number and length of a group's rebalances.
#[derive(Copy, Clone, PartialEq, Eq, Default, Debug)]
pub struct RebalanceFigures {
    pub count: u64,
    pub longest: Micros,
    pub total: Micros,
}

impl RebalanceFigures {
    fn with(self, rebalance: &Range<Time>) -> RebalanceFigures {
        let length = rebalance.end.since(rebalance.start);
        RebalanceFigures {
            count: self.count + 1,
            longest: self.longest.max(length),
            total: self.total + length,
        }
    }
}

/// Combines the rebalances of the members into those of their group.
#[derive(Clone, Default, Debug)]
pub struct Rebalances {
    /// The rebalances before the latest one, and the time at which the last of them ended.
    earlier: RebalanceFigures,
    earlier_ended: Time,
    /// The generation and the period of the latest rebalance. Further members may still complete it.
    latest: Option<(i32, Range<Time>)>,
}

/// The times of a member's first and latest JoinGroup request in one rebalance.
type JoinRequests = (Time, Time);

impl Rebalances {
    /// Adds a member that has received its assignment for `generation` at the time `now`.
    pub fn on_member_done(&mut self, generation: i32, requests: JoinRequests, now: Time) {
        let start = self.start_of_next(requests);
        if let Some((latest_generation, latest)) = &mut self.latest {
            let overlaps = requests.0 <= latest.end;
            if generation == *latest_generation && overlaps {
                *latest = latest.start.min(start_after(self.earlier_ended, requests))..now;
            }
            // A static member that restarts rejoins the same generation without a rebalance. A member that was paused
            // can receive the assignment of an earlier generation.
            if generation == *latest_generation || generation < *latest_generation && overlaps {
                return;
            }
            (self.earlier, self.earlier_ended) = (self.earlier.with(latest), latest.end);
        }
        self.latest = Some((generation, start..now));
    }

    /// Returns when a member began to take part in the rebalance after the latest one.
    fn start_of_next(&self, requests: JoinRequests) -> Time {
        start_after(self.latest.as_ref().map_or(Time::ZERO, |(_, latest)| latest.end), requests)
    }

    /// Returns the figures at the time `now`. `joining` has the members whose rebalance has not ended.
    pub fn figures(&self, joining: impl Iterator<Item = JoinRequests>, now: Time) -> RebalanceFigures {
        let latest = self.latest.as_ref().map(|(_, period)| period.clone());
        let unfinished = joining.map(|requests| self.start_of_next(requests)).min().map(|start| start..now);
        latest.iter().chain(&unfinished).fold(self.earlier, RebalanceFigures::with)
    }

    /// Returns whether any member has received an assignment.
    pub fn has_any(&self) -> bool {
        self.latest.is_some()
    }
}

/// Returns when a member began to take part in a rebalance, if the group's previous rebalance ended at `previous_end`.
/// A member that was already joining before that, for example because it was paused, counts from its latest request.
fn start_after(previous_end: Time, (first, latest): JoinRequests) -> Time {
    if first < previous_end { latest.max(previous_end) } else { first }
}
