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
        let mut copy = World { nodes: Nodes::default(), now: Time::ZERO, events: 0 };
        copy.update(world);
        copy
    }

    /// Moves on to a later moment of the same run. This is called after each event, so it reuses its memory.
    pub(super) fn update(&mut self, world: &simulation::World) {
        let Nodes { names, brokers } = &mut self.nodes;
        // A run only ever adds nodes.
        names.extend(world.nodes.slots.iter().skip(names.len()).map(|slot| slot.name.clone()));
        brokers.clear();
        for (node, broker) in world.nodes.brokers() {
            brokers.push((node, Broker { controller_epoch: broker.controller_epoch() }));
        }
        self.now = world.now();
        self.events = world.events();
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
