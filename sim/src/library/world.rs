//! What a test can read of a simulated cluster at one moment.

use kafka::ids::{ControllerEpoch, NodeId};
use kafka::time::Time;
use simulator::simulation;
use std::sync::Arc;

/// A simulated cluster at one moment.
#[derive(Clone, Debug)]
pub struct World {
    /// The processes of all nodes.
    pub nodes: Nodes,
    now: Time,
    events: u64,
}

impl World {
    pub(super) fn of(world: &simulation::World) -> World {
        let nodes = &world.nodes;
        let names = nodes.slots.iter().map(|slot| slot.name.clone()).collect();
        let brokers = nodes
            .brokers()
            .map(|(node, broker)| (node, Broker { controller_epoch: broker.controller_epoch() }))
            .collect();
        World { nodes: Nodes { names, brokers }, now: world.now(), events: world.events() }
    }

    /// Returns the virtual time.
    pub fn now(&self) -> Time {
        self.now
    }

    /// Returns the number of events handled so far.
    pub fn events(&self) -> u64 {
        self.events
    }
}

/// All nodes of a cluster.
#[derive(Clone, Default, Debug)]
pub struct Nodes {
    /// The index is the `NodeId`.
    names: Vec<Arc<str>>,
    brokers: Vec<(NodeId, Broker)>,
}

impl Nodes {
    /// Returns the name of a node.
    pub fn name(&self, node: NodeId) -> &str {
        &self.names[usize::from(node.0)]
    }

    /// Returns every broker that is running or paused, in node order.
    pub fn brokers(&self) -> impl Iterator<Item = (NodeId, &Broker)> {
        self.brokers.iter().map(|(node, broker)| (*node, broker))
    }
}

/// One broker process.
#[derive(Clone, Debug)]
pub struct Broker {
    controller_epoch: Option<ControllerEpoch>,
}

impl Broker {
    /// Returns the controller epoch if this broker is the active controller in ZooKeeper mode.
    pub fn controller_epoch(&self) -> Option<ControllerEpoch> {
        self.controller_epoch
    }
}
