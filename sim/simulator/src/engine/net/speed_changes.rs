//! Applies a new speed of a link or a CPU to the packets that have not left their machine yet.
//!
//! The arrival of a packet is scheduled when its process sends it. Without this, a packet that waits for a slow link or
//! a slow CPU would stay late after that fault has ended, and so would all later packets of its connection.

use super::Network;
use crate::base::facts::EventId;
use crate::engine::schedule::queue::Key;
use crate::engine::schedule::scheduler::{Pending, Scheduler};
use kafka::ids::NodeId;
use kafka::time::Time;

impl Network {
    /// Lets the link from `from` to `to` transmit the rest of its send queue at the bandwidth that it is about to get.
    pub(crate) fn prepare_for_bandwidth(
        &mut self,
        scheduler: &mut Scheduler,
        (from, to): (NodeId, NodeId),
        bytes_per_second: u64,
        now: Time,
    ) {
        let moved = self.links.scale_queue(from, to, bytes_per_second, now);
        if moved.is_empty() {
            return;
        }
        let arrival = |key: Key, _| moved.get(&key).map_or(key.at, |(old, new)| *new + key.at.since(*old));
        for (old, new) in self.move_arrivals(scheduler, &|one, other| (one, other) == (from, to), &arrival) {
            if let Some((_, leaves)) = moved.get(&old) {
                self.links.keep_unsent((from, to), new, *leaves, now);
            }
        }
    }

    /// Reschedules the packets between the nodes for which `is_affected(sender, receiver)` holds. `arrival` returns the
    /// new time of a packet, given its present key and the event that has sent it. The packets of a connection stay in
    /// order. Returns the old and the new key of each packet.
    pub(crate) fn move_arrivals(
        &mut self,
        scheduler: &mut Scheduler,
        is_affected: &dyn Fn(NodeId, NodeId) -> bool,
        arrival: &dyn Fn(Key, EventId) -> Time,
    ) -> Vec<(Key, Key)> {
        let packets = scheduler.queue.take_all(|(_, pending)| {
            let Pending::Packet { connection, direction, .. } = pending else { return false };
            let Some(connection) = self.connections.get(*connection) else { return false };
            let (from, to) = connection.ends(*direction);
            if !is_affected(from, to) {
                return false;
            }
            let lane = connection.lane(*direction);
            (lane.last_arrival, lane.last_tie) = (Time::ZERO, 0);
            true
        });
        let mut keys = Vec::new();
        for (old, (cause, pending)) in packets {
            let Pending::Packet { connection, direction, .. } = &pending else {
                unreachable!("only packets were taken")
            };
            let lane =
                self.connections.get(*connection).expect("the connection was just found").lane(*direction);
            lane.last_arrival = lane.last_arrival.max(arrival(old, cause));
            let new = scheduler.key(lane.last_arrival, 0);
            scheduler.queue.push(new, (cause, pending));
            keys.push((old, new));
        }
        keys
    }
}
