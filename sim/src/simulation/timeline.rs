//! Connects the timeline of a run to the simulated cluster.

use super::World;
use crate::base::facts::EventId;
use crate::engine::disk::SimDisk;
use crate::engine::load::Usage;
use crate::observers::timeline::{Machines, Moments, Scene};
use kafka::ids::NodeId;
use kafka::time::Timestamp;

impl World {
    /// Starts the timeline, if it is enabled, with the state after the event `last`.
    pub(super) fn begin_timeline(&mut self, last: EventId) {
        self.update_timeline(|moments, _, scene| moments.begin(last, scene));
    }

    /// Adds the changes of the current event to the timeline.
    #[cold]
    pub(crate) fn extend_timeline(&mut self, event: EventId) {
        self.update_timeline(|moments, World { kernel, .. }, scene| {
            moments.after(event, kernel.cause, &kernel.scratch.marks, &kernel.scratch.lives, scene);
        });
    }

    fn update_timeline(&mut self, update: impl FnOnce(&mut Moments, &World, Scene<'_>)) {
        let Some(mut moments) = self.moments.take() else { return };
        let scene = Scene { nodes: &self.nodes, metrics: &self.metrics, names: self.recorder.names() };
        update(&mut moments, self, scene);
        moments.read_details(self.kernel.node, self.recorder.entries().len(), scene, self);
        self.moments = Some(moments);
    }
}

impl Machines for World {
    fn disk(&self, node: NodeId) -> &SimDisk {
        World::disk(self, node)
    }

    fn wall_clock(&self, node: NodeId) -> Timestamp {
        World::wall_clock(self, node)
    }

    fn spins(&self, node: NodeId) -> bool {
        World::spins(self, node)
    }

    fn usage(&self, node: NodeId) -> Option<Usage> {
        World::usage(self, node)
    }

    fn is_cut(&self, from: NodeId, to: NodeId) -> bool {
        self.kernel.network.links.is_cut(from, to)
    }
}
