//! `one-active-controller`: once a controller is elected, no earlier one changes a partition's state.
//!
//! A controller that was paused or has lost its session cannot know that it was deposed, so for a while two brokers act
//! as controller. Only the newer one may have any effect. Brokers reject the older controller's requests by their
//! controller epoch. Since Kafka 2.1 ZooKeeper rejects its writes too, because every write is conditional on
//! `/controller_epoch` (KAFKA-6082). Before 2.1, the older controller could overwrite the newer one's decisions.
//!
//! The checker attributes a write of the partition state to a controller if the write increases the leader epoch. When
//! a partition leader writes its ISR, neither the leader epoch nor the controller epoch changes.

use super::own_orders;
use crate::checkers::findings::{Context, Property, PropertyIndex, report};
use crate::history::observation::committed_log::{CommittedLog, StateChange};
use crate::history::observation::history::History;
use kafka::ids::{ControllerEpoch, NodeId};
use std::sync::Arc;

pub(crate) const INFO: Property = Property {
    name: "one-active-controller",
    claim: "after a controller is elected, no earlier controller changes a partition's leader or leader \
         epoch. A broker that knows the new controller accepts no request from an earlier controller",
    broken: "a deposed controller still changes partition state",
    also_called: "SingleController",
    source: "KAFKA-6082",
    ..Property::promise(PropertyIndex::one_active_controller)
};

pub fn on_state(change: &StateChange, committed_log: &CommittedLog, context: &mut Context<'_>) {
    let StateChange { partition, controller_epoch, newest_controller, .. } = *change;
    if change.by_controller && controller_epoch < newest_controller {
        report!(context, &INFO, { partition, place: (partition, committed_log.committed_end()) },
            "{partition}: the controller of epoch {controller_epoch} wrote the partition state after the \
             controller of epoch {newest_controller} was elected.");
    }
}

/// The last controller request that a broker has accepted.
#[derive(Copy, Clone, PartialEq, Eq, Default, Debug)]
struct AcceptedRequest {
    /// The incarnation number of the broker process that accepted the controller's request. It grows with each restart.
    incarnation: u32,
    /// The number of controller requests that the broker has applied.
    count: u64,
    /// The controller epoch of the last controller request that the broker accepted.
    to: ControllerEpoch,
}

/// The last controller request that each broker has accepted, indexed by node.
#[derive(Clone, Default, Debug)]
pub(crate) struct AcceptedRequests(Arc<Vec<AcceptedRequest>>);

impl AcceptedRequests {
    /// Checks whether a broker has accepted a controller's request although the broker knows that this controller has
    /// been deposed.
    pub(crate) fn observe(&mut self, history: &History, context: &mut Context<'_>) {
        for (index, slot) in context.nodes.slots.iter().enumerate() {
            let node = NodeId(index as u16);
            let Some(broker) = context.nodes.broker(node) else { continue };
            let incarnation = slot.life;
            let count = broker.carried_out().count;
            let now = AcceptedRequest { incarnation, count, to: broker.obeyed_controller() };
            if self.0.get(index) == Some(&now) {
                continue;
            }
            let all = Arc::make_mut(&mut self.0);
            all.resize(all.len().max(index + 1), AcceptedRequest::default());
            let before = std::mem::replace(&mut all[index], now);
            let partition = history.partitions().next();
            let Some(committed_log) = partition.and_then(|partition| history.get(partition)) else {
                continue;
            };
            if count > 0 {
                own_orders::on_order(node, broker, committed_log, context);
            }
            if before.incarnation == now.incarnation && now.to < before.to {
                report!(context, &INFO,
                    { node, place: (committed_log.partition, committed_log.committed_end()) },
                    "{node} accepts a request with controller epoch {old}, although it has already accepted a \
                     request with the newer controller epoch {new}.",
                    old = now.to, new = before.to);
            }
        }
    }
}
