//! `isr-refills`: once the cluster is stable, every running replica is in the ISR.
//!
//! A follower that was offline should fetch the records that it lacks and rejoin the ISR. Three bugs prevent this.
//!
//! - KAFKA-7235, in Kafka 0.10.2 to 2.1. Its cause is a request or event for a broker's previous incarnation.
//! - KAFKA-10706, in Kafka 2.0.1 to 2.6.0.
//! - KAFKA-12686, in Kafka 2.7 and 2.8.

use super::excuse::excuse;
use super::metadata_arrives::lacks_majority;
use crate::base::nodes::Nodes;
use crate::checkers::findings::{Context, Property, PropertyIndex, Subject, exceptions, report};
use crate::history::observation::committed_log::{CommittedLog, Seen};
use crate::history::observation::history::History;
use kafka::ids::BrokerId;

pub(crate) const INFO: Property = Property {
    name: "isr-refills",
    claim: "at the end of the run every replica on a running broker is in the ISR",
    broken: "a running replica never rejoins the ISR",
    also_called: "IsrRefills",
    exceptions: Exception::ALL,
    ..Property::liveness(PropertyIndex::isr_refills)
};

exceptions! {
    /// The topic is being deleted, or no replica may be elected: every member of the ISR is down, and no running
    /// replica allows an unclean election. With KRaft, no ISR changes while no majority of the voters is running.
    Unavailable,
    /// An operator has removed the registration of a running broker, which registers again only after a restart.
    Unregistered,
    /// A replication throttle is holding back this very replica.
    Throttled,
}

pub fn finish(history: &History, context: &mut Context<'_>) {
    let nodes = context.nodes;
    let lacks_quorum = lacks_majority(nodes);
    for committed_log in history.committed_logs() {
        let partition = committed_log.partition;
        let mut outside = missing(committed_log, nodes);
        outside.retain(|seen| {
            !context.excuses(Exception::Throttled, nodes.is_throttled(partition, seen.broker, context.at))
                && !context.excuses(Exception::Unregistered, is_unregistered(seen.broker, nodes))
        });
        if outside.is_empty()
            || context.excuses(Exception::Unavailable, lacks_quorum || excuse(committed_log, nodes).is_some())
        {
            continue;
        }
        let peers = outside[1..].iter().map(|seen| seen.node).collect();
        let others: String = outside[1..].iter().map(|seen| format!(", {}", nodes.name(seen.node))).collect();
        let verb = if others.is_empty() { "is" } else { "are" };
        report!(context, &INFO, { partition, node: outside[0].node, ..Subject { peers, ..Subject::cluster() } },
            "{partition}: {node}{others} {verb} running, but never rejoined the ISR.");
    }
}

/// Returns whether the active KRaft controller has no registration of a broker. A starting broker that cannot register
/// exits, so a running one has had one.
fn is_unregistered(broker: BrokerId, nodes: &Nodes) -> bool {
    let active = nodes.active_controller().and_then(|(node, _)| nodes.quorum_controller(node));
    active.is_some_and(|(controller, _)| !controller.committed().brokers.contains_key(&broker))
}

/// Returns the assigned replicas that are running but not in the ISR.
fn missing<'a>(committed_log: &'a CommittedLog, nodes: &Nodes) -> Vec<&'a Seen> {
    // After a reassignment is cancelled, the partition state that was last observed can still list an added broker.
    let assigned = nodes.control_plane().assigned(committed_log.partition);
    let is_assigned = |seen: &&Seen| {
        committed_log.state.as_ref().is_none_or(|state| state.assigned.contains(&seen.broker))
            && (assigned.is_empty() || assigned.contains(&seen.broker))
    };
    let outside =
        committed_log.replicas.iter().filter(|seen| seen.alive && !committed_log.in_controller_isr(seen));
    outside.filter(is_assigned).collect()
}
