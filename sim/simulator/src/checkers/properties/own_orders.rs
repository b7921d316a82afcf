//! `own-orders`: a broker applies no controller request that was meant for an earlier incarnation of the broker.
//!
//! A broker that restarts quickly can receive requests that the controller sent before the restart. It would then lead,
//! follow or delete replicas based on outdated state. Since 2.2 each request carries the broker epoch that it is meant
//! for (KIP-380).

use crate::checkers::findings::{Context, Property, PropertyIndex, report};
use crate::history::observation::committed_log::CommittedLog;
use kafka::broker::Broker;
use kafka::broker::control_plane::CarriedOut;
use kafka::era::Release;
use kafka::ids::NodeId;

pub(crate) const INFO: Property = Property {
    name: "own-orders",
    claim: "a broker does not apply a controller request that was meant for an earlier incarnation of the broker",
    broken: "a broker applies a controller request that was meant for its previous incarnation",
    source: "KIP-380",
    ..Property::mechanism(PropertyIndex::own_orders, Release::new(2, 2, 0))
};

/// Checks that the controller request that a broker has just applied was not meant for an earlier incarnation of the
/// broker.
pub(crate) fn on_order(
    node: NodeId,
    broker: &Broker,
    committed_log: &CommittedLog,
    context: &mut Context<'_>,
) {
    let Some((earlier_epoch, current_epoch)) = problem(&broker.carried_out()) else { return };
    report!(context, &INFO, { node, place: (committed_log.partition, committed_log.committed_end()) },
        "{node} has broker epoch {current_epoch}, but applies a controller request that was meant for its \
         earlier broker epoch {earlier_epoch}.");
}

/// Detects a controller request that was meant for an earlier incarnation of the broker. For such a request, returns
/// the broker epoch in the request and the broker's current epoch.
pub fn problem(order: &CarriedOut) -> Option<(i64, i64)> {
    let meant_for = order.meant_for?;
    let own = order.in_life?;
    (meant_for < own).then_some((meant_for.0, own.0))
}
