//! Enforces the limits on connections of a broker whose machine the scenario has not described.
//!
//! The limits belong to the broker's acceptor ([`crate::engine::load`]). So the broker gets the default hardware, as it
//! does for a slow disk, as soon as a limit can decide something. A limit that is never reached changes nothing.

use crate::base::nodes::Process;
use crate::engine::net::connection::AcceptorEnd;
use crate::simulation::World;
use kafka::ids::{ConnectionId, NodeId};

impl World {
    /// Starts to simulate the threads of the broker that gets a connection attempt, if one of its limits applies.
    #[inline(never)]
    pub(super) fn before_connection_attempt(&mut self, id: ConnectionId) {
        let Some(connection) = self.kernel.network.connections.get(id) else { return };
        let (client, node) = (connection.opener, connection.acceptor);
        if self.machine_spec(node).is_none() && self.may_limit(node, client) {
            self.simulate_threads(node);
        }
    }

    /// Starts to simulate the threads of a broker whose limits on connections are about to change.
    pub(crate) fn prepare_connection_limits(&mut self, node: NodeId) {
        self.simulate_threads(node);
    }

    fn may_limit(&self, node: NodeId, client: NodeId) -> bool {
        let Some(limits) = self.nodes.broker(node).map(|broker| broker.threads()) else { return false };
        // The gateway closes the idle connections of real clients.
        let is_simulated =
            matches!(*self.nodes.slot(client).process, Process::Producer(_) | Process::Consumer(_));
        if limits.limits_connection_rate() || (is_simulated && limits.closes_idle_connections_early()) {
            return true;
        }
        let open = || {
            let all = self.kernel.network.connections.all();
            all.filter(move |it| it.acceptor == node && it.acceptor_end == AcceptorEnd::Open)
        };
        limits.limits_connections()
            && (open().count() >= limits.max_connections as usize
                || open().filter(|it| it.opener == client).count() >= limits.max_connections_per_ip as usize)
    }
}
