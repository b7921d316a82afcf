//! Lists the requests that were sent but not yet handled: in flight, held by an injected fault or a cut link, or
//! waiting at the receiver.
//!
//! Requests to a process that has since ended are excluded, because their connection does not survive a restart.

use crate::engine::net::connection::{AcceptorEnd, Connection};
use crate::engine::packet::Packet;
use crate::engine::schedule::scheduler::Pending;
use crate::engine::schedule::work::Work;
use crate::simulation::World;
use kafka::collections::{Collect, SortedSet};
use kafka::messages::Request;
use kafka::time::Micros;

impl World {
    /// Returns whether a packet will need more than `time` to arrive, or waits for a fault to end.
    pub(crate) fn has_delayed_packet(&self, time: Micros) -> bool {
        let mut later = self.kernel.scheduler.queue.due_after(self.now() + time);
        let mut connections = self.kernel.network.connections.all();
        later.any(|(_, pending)| matches!(pending, Pending::Packet { .. }))
            || connections.any(|connection| {
                connection.acceptor_end != AcceptorEnd::Gone
                    && connection.lanes.iter().any(|lane| !lane.backlog.is_empty())
            })
    }

    /// Calls the callback `see` for every request in the cluster that has been sent, but that its receiver has not yet
    /// handled.
    pub fn under_way(&self, see: &mut dyn FnMut(&Request)) {
        let mut packet = |packet: &Packet| {
            if let Packet::Request { request, .. } = packet {
                see(request);
            }
        };
        let connections = &self.kernel.network.connections;
        // Ignore connections whose server process has ended. After a power loss, their packets may still reach the
        // restarted machine, but the new server process never reads them.
        let is_read = |connection: &&Connection| connection.acceptor_end != AcceptorEnd::Gone;
        let read: SortedSet<u32> =
            connections.all().filter(is_read).map(|connection| connection.id.0).collect_set();
        for (_, pending) in self.kernel.scheduler.queue.payloads() {
            if let Pending::Packet { connection, packet: arrives, .. } = pending
                && read.contains(&connection.0)
            {
                packet(arrives);
            }
        }
        for connection in connections.all().filter(is_read) {
            connection.waiting.iter().for_each(|(_, waits)| packet(waits));
            connection.lanes.iter().flat_map(|lane| &lane.backlog).for_each(|parked| packet(&parked.packet));
        }
        for server in self.kernel.machines.iter().flat_map(|machine| &machine.server) {
            server.unhandled_requests(see);
        }
        for item in self.kernel.machines.iter().flat_map(|machine| &machine.inbox) {
            if let Work::Request { request, .. } = &item.work {
                see(request);
            }
        }
    }
}
