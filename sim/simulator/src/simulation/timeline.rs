//! Connects the timeline of a run to the simulated cluster.

use super::World;
use crate::base::facts::EventId;
use crate::base::groups::MemberView;
use crate::base::nodes::client_node_name;
use crate::engine::disk::SimDisk;
use crate::engine::load::{PendingRequest, Usage};
use crate::engine::net::Network;
use crate::programs::request_faults::Identity;
use crate::story::timeline::{Machines, Timeline, TimelineContext};
use kafka::ids::NodeId;
use kafka::time::Timestamp;
use std::sync::Arc;

impl World {
    /// Starts the timeline, if it is enabled, with the state after the event `last`.
    pub(super) fn begin_timeline(&mut self, last: EventId) {
        self.update_timeline(|timeline, _, context| timeline.begin(last, context));
    }

    /// Adds the changes of the current event to the timeline.
    #[cold]
    pub(crate) fn extend_timeline(&mut self, event: EventId) {
        self.update_timeline(|timeline, World { kernel, .. }, context| {
            timeline.after(event, kernel.cause, &kernel.scratch.marks, &kernel.scratch.lives, context);
        });
    }

    fn update_timeline(&mut self, update: impl FnOnce(&mut Timeline, &World, TimelineContext<'_>)) {
        let Some(mut timeline) = self.moments.take() else { return };
        let context =
            TimelineContext { nodes: &self.nodes, metrics: &self.metrics, names: self.recorder.names() };
        update(&mut timeline, self, context);
        timeline.read_details(self.kernel.node, self.recorder.entries().len(), context, self);
        self.moments = Some(timeline);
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

    fn pending_requests(&self, node: NodeId, most: usize) -> Vec<PendingRequest> {
        let server = self.kernel.machines[usize::from(node.0)].server.iter();
        server.flat_map(|server| server.pending_requests()).take(most).collect()
    }

    fn network(&self) -> &Network {
        &self.kernel.network
    }

    fn node_of_member(&self, group: &Arc<str>, member: MemberView<'_>) -> Option<NodeId> {
        let identity = Identity::Member { group: Arc::clone(group), member: Arc::clone(member.id) };
        match self.programs.instances.owner(&identity) {
            Some(instance) => self.nodes.find(&instance.node_name()),
            // The process has ended, or has not used its new member id yet.
            None if !self.programs.instances.is_empty() => None,
            None => self.nodes.find(&client_node_name(member.client)),
        }
    }
}
