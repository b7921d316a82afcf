//! Measures how long a KRaft cluster has no controller after the active one's process has ended.
//!
//! Only the end of a process and a higher epoch count, because both look the same in the simulation and on real Kafka.

use kafka::ids::NodeId;
use kafka::time::{Micros, Time};

#[derive(Clone, Default)]
pub(crate) struct Failovers {
    /// The last elected controller, and its epoch.
    elected: Option<(NodeId, i32)>,
    /// When its process has ended.
    since: Option<Time>,
    longest_completed: Micros,
}

impl Failovers {
    pub fn controller(&self) -> Option<NodeId> {
        self.elected.map(|(node, _)| node)
    }

    pub fn on_controller(&mut self, node: NodeId, epoch: i32, now: Time) {
        if self.elected.is_none_or(|(_, last)| epoch > last) {
            self.longest_completed = self.longest(now);
            self.since = None;
            self.elected = Some((node, epoch));
        }
    }

    pub fn on_end_of_process(&mut self, node: NodeId, now: Time) {
        if self.controller() == Some(node) {
            self.since.get_or_insert(now);
        }
    }

    /// Returns the longest time without a controller, including the one that lasts until `now`.
    pub fn longest(&self, now: Time) -> Micros {
        self.since.map_or(Micros::ZERO, |since| now.since(since)).max(self.longest_completed)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_failover_lasts_from_the_end_of_the_controller_to_the_next_epoch() {
        let mut failovers = Failovers::default();
        failovers.on_controller(NodeId(0), 1, Time(0));
        failovers.on_end_of_process(NodeId(1), Time(5));
        assert_eq!(failovers.longest(Time(10)), Micros::ZERO);
        failovers.on_end_of_process(NodeId(0), Time(10));
        // The files of a restarted voter still name it as the leader of its old epoch.
        failovers.on_controller(NodeId(0), 1, Time(12));
        assert_eq!(failovers.longest(Time(14)), Micros(4));
        failovers.on_controller(NodeId(2), 3, Time(17));
        failovers.on_end_of_process(NodeId(2), Time(20));
        failovers.on_controller(NodeId(0), 4, Time(22));
        assert_eq!(failovers.longest(Time(99)), Micros(7));
    }
}
