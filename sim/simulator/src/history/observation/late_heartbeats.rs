//! Tracks the members of consumer groups whose request to join or to leave has arrived after they had joined again.
//!
//! A member keeps its id when it rejoins, so the coordinator cannot tell that such a request is late. It takes the
//! member to own no partition, and its response goes to a closed connection.

use crate::base::nodes::Nodes;
use kafka::collections::SortedMap;
use kafka::command::Delivery;
use kafka::ids::{NodeId, TopicPartition};
use kafka::messages::Request;
use std::sync::Arc;

/// The state of a member when its last late request arrived.
#[derive(Clone, Debug)]
struct Overtaken {
    member_id: Arc<str>,
    epoch: i32,
    /// The partitions that the member owned then, and has not given up since.
    partitions: Vec<TopicPartition>,
}

#[derive(Clone, Default, Debug)]
pub struct LateHeartbeats(SortedMap<NodeId, Overtaken>);

impl LateHeartbeats {
    #[inline]
    pub fn on_request(&mut self, client: NodeId, request: &Request, nodes: &Nodes) {
        let Request::ConsumerGroupHeartbeat(heartbeat) = request else { return };
        let Some(member) = nodes.member(client) else { return };
        let (id, epoch) = member.membership.generation();
        let joins_or_leaves = heartbeat.epoch <= 0;
        if joins_or_leaves && epoch > 0 && *id == heartbeat.member {
            let partitions = member.membership.assigned().to_vec();
            self.0.insert(client, Overtaken { member_id: id.clone(), epoch, partitions });
        }
    }

    #[inline]
    pub fn on_delivery(&mut self, node: NodeId, delivery: &Delivery, nodes: &Nodes) {
        if let Delivery::Rebalanced(_) = delivery
            && let Some(overtaken) = self.0.get_mut(&node)
            && let Some(member) = nodes.member(node)
        {
            let (id, _) = member.membership.generation();
            if *id == overtaken.member_id {
                overtaken.partitions.retain(|partition| member.membership.assigned().contains(partition));
            } else {
                // A restarted consumer is a new member, which the late request does not concern.
                self.0.remove(&node);
            }
        }
    }

    /// Returns whether a late request of a member has arrived while the member was in this epoch. Epoch 0 stands for
    /// any: a member that has left since its heartbeat no longer knows in which epoch it has sent it.
    pub fn has_arrived_in(&self, node: NodeId, epoch: i32) -> bool {
        self.0.get(&node).is_some_and(|overtaken| overtaken.epoch == epoch || epoch == 0)
    }

    /// Returns whether a late request has told the coordinator that a member does not own this partition.
    pub fn has_released(&self, node: NodeId, partition: TopicPartition) -> bool {
        self.0.get(&node).is_some_and(|overtaken| overtaken.partitions.contains(&partition))
    }
}
