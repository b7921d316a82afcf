//! The wall clocks of the nodes, which steps let jump and drift.

use crate::harness::real::layout::NodeKind;
use kafka::collections::SortedMap;
use kafka::ids::NodeId;
use kafka::time::Time;

#[derive(Default)]
pub(crate) struct Clocks {
    /// The milliseconds of all `age` steps.
    pub aged: i64,
    /// What the other steps have done to single clocks.
    own: SortedMap<NodeId, WallClock>,
}

impl Clocks {
    pub fn of(&mut self, node: NodeId) -> &mut WallClock {
        self.own.entry(node).or_default()
    }

    pub fn are_changed(&self) -> bool {
        self.aged != 0 || !self.own.is_empty()
    }

    /// Returns the milliseconds by which the date of a node is ahead.
    pub fn offset(&self, node: NodeId, now: Time) -> i64 {
        self.aged + self.own.get(&node).map_or(0, |clock| clock.offset(now))
    }

    /// A Java client measures its timeouts with the wall clock, and `age` must not expire them. Its process therefore
    /// keeps its date, and its commands have the timestamps.
    pub fn offset_of_process(&self, node: NodeId, kind: NodeKind, now: Time) -> i64 {
        self.offset(node, now) - if kind.is_client() { self.aged } else { 0 }
    }
}

#[derive(Copy, Clone, Default)]
pub(crate) struct WallClock {
    /// The milliseconds by which the clock was ahead at the time `since`.
    offset: i64,
    since: Time,
    /// The drift in parts per million.
    drift: i64,
}

impl WallClock {
    /// Returns the milliseconds by which the clock is ahead.
    fn offset(self, now: Time) -> i64 {
        self.offset + now.since(self.since).millis() as i64 * self.drift / 1_000_000
    }

    pub fn jump(&mut self, millis: i64) {
        self.offset += millis;
    }

    pub fn set_drift(&mut self, drift: i64, now: Time) {
        *self = WallClock { offset: self.offset(now), since: now, drift };
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use kafka::ids::BrokerId;

    #[test]
    fn the_process_of_a_client_sees_a_jump_of_its_own_clock_but_not_the_age() {
        let node = NodeId(0);
        let mut clocks = Clocks { aged: 1000, ..Clocks::default() };
        clocks.of(node).jump(7);
        assert_eq!(clocks.offset(node, Time::ZERO), 1007);
        assert_eq!(clocks.offset_of_process(node, NodeKind::Producer, Time::ZERO), 7);
        assert_eq!(clocks.offset_of_process(node, NodeKind::Broker(BrokerId(0)), Time::ZERO), 1007);
    }
}
