//! Gives a cluster that follows a reset of `trial serve` other identifiers than the clusters before it.
//!
//! A real client can outlive a cluster, and then presents what that cluster gave it. If the next cluster handed out the
//! same producer id, a broker would take one producer's record for a retry of the other's. With the same member id, two
//! consumers would own the same partitions. With the same topic id, a client would ignore the metadata of the new
//! topic, because its leader epochs are lower.

use super::World;
use crate::base::nodes::Process;
use kafka::ids::NodeId;

/// The number of producer ids that are reserved for each cluster.
const PRODUCER_IDS: i64 = 1_000_000_000;

/// The most resets that can precede a cluster, so that its producer ids and zxids fit into an `i64`.
pub const MOST_RESETS: u32 = 1 << 30;

impl World {
    /// Sets how many resets have preceded this cluster. Call this once, before any process starts.
    pub fn set_resets(&mut self, resets: u32) {
        assert!(resets <= MOST_RESETS, "{resets} resets leave no unused identifiers");
        self.resets = resets;
        self.kernel.scheduler.entropy.vary_identifiers(resets);
        for node in self.nodes.ids() {
            self.skip_used_identifiers(node);
        }
    }

    /// Makes a process that has not started skip the identifiers that it counts, and that earlier clusters have used.
    pub(super) fn skip_used_identifiers(&mut self, node: NodeId) {
        let (resets, first_producer_id) = (self.resets, i64::from(self.resets) * PRODUCER_IDS);
        if resets == 0 {
            return;
        }
        self.configure(node, |process| match process {
            // With ZooKeeper, the id of a topic is the zxid that created it.
            Process::ZooKeeper(zookeeper) => zookeeper.continue_at(resets, first_producer_id),
            Process::Controller(controller) => controller.start_producer_ids_at(first_producer_id),
            Process::Broker(broker) => broker.start_producer_ids_at(first_producer_id),
            _ => {}
        });
    }
}
