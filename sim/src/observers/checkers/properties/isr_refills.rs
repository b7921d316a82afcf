//! `isr-refills`: once the cluster is stable, every running replica is in the ISR.
//!
//! A follower that was offline should fetch the records that it lacks and rejoin the ISR. Three bugs prevent this.
//!
//! - KAFKA-7235, in Kafka 0.10.2 to 2.1. Its cause is a request or event for a broker's previous incarnation.
//! - KAFKA-10706, in Kafka 2.0.1 to 2.6.0.
//! - KAFKA-12686, in Kafka 2.7 and 2.8.

use super::excuse::excuse;
use super::{Context, PropertyInfo, PropertyKind};
use crate::observers::checkers::memory::history::{CommittedLog, History};
use kafka::era::Release;
use kafka::ids::Offset;

pub(in crate::observers::checkers) const INFO: PropertyInfo = PropertyInfo {
    number: super::PropertyIndex::isr_refills as usize,
    name: "isr-refills",
    claim: "at the end of the run every replica on a running broker is in the ISR",
    broken: "a running replica never rejoins the ISR",
    also_called: "IsrRefills",
    kind: PropertyKind::Liveness,
    since: Release::NEXT,
    source: "",
    excused: "the property does not apply to partitions whose whole ISR is down or whose topic is being deleted, \
         or to replicas that a replication throttle is holding back",
};

pub(in crate::observers::checkers) fn finish(history: &History, context: &mut Context<'_>) {
    for partition in history.partitions() {
        let Some(ghost) = history.get(partition) else { continue };
        let mut outside = missing(ghost);
        // Check only the brokers in the partition's current replica assignment. The partition state that the checkers
        // last saw may be outdated: after a reassignment is cancelled, it can still list a broker that the reassignment
        // added. That broker may still have a log for the partition.
        let assigned = context.nodes.control_plane().assigned(partition);
        outside.retain(|index| assigned.is_empty() || assigned.contains(&ghost.replicas[*index].broker));
        outside.retain(|index| {
            !context.nodes.is_throttled(partition, ghost.replicas[*index].broker, context.at)
        });
        if outside.is_empty() || excuse(ghost, context.nodes).is_some() {
            continue;
        }
        let names: Vec<&str> =
            outside.iter().map(|index| context.nodes.name(ghost.replicas[*index].node)).collect();
        let line = match names.as_slice() {
            [broker] => format!("{partition}: {broker} is running, but never rejoined the ISR."),
            _ => format!(
                "{partition}: {brokers} are running, but never rejoined the ISR.",
                brokers = names.join(", ")
            ),
        };
        context.find(&INFO, ghost, Offset::ZERO, || vec![line]);
    }
}

/// Returns the indexes of the assigned replicas that are running but not in the ISR.
fn missing(ghost: &CommittedLog) -> Vec<usize> {
    let runs = |index: &usize| ghost.replicas[*index].alive;
    let assigned = |index: &usize| {
        let state = ghost.state.as_ref();
        state.is_none_or(|state| state.assigned.contains(&ghost.replicas[*index].broker))
    };
    let outside = |index: &usize| assigned(index) && !ghost.in_controller_isr(&ghost.replicas[*index]);
    (0..ghost.replicas.len()).filter(runs).filter(outside).collect()
}
