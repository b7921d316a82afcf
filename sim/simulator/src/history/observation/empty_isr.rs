//! Says why a partition whose ISR is empty gets no leader without an unclean election.
//!
//! The controller elects an eligible leader replica, or the last known leader if there is none (KIP-966).

use crate::base::nodes::Nodes;
use kafka::ids::{BrokerId, TopicPartition};
use std::fmt;

#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(crate) enum EmptyIsr {
    EligibleReplicasDown,
    /// The field is a broker that is still eligible after a reassignment has removed it.
    LastKnownLeaderDown(Option<BrokerId>),
    NoCandidate,
    /// The last known leader is running, but this broker is still eligible after a reassignment has removed it.
    RemovedReplicaIsEligible(BrokerId),
}

impl EmptyIsr {
    /// Returns `None` if the ISR is not empty, or if a running replica may be elected.
    pub fn of(
        partition: TopicPartition,
        nodes: &Nodes,
        is_running: &dyn Fn(&BrokerId) -> bool,
    ) -> Option<EmptyIsr> {
        let metadata = nodes.control_plane();
        let (state, _) = metadata.partition_state(partition)?;
        if !state.isr.is_empty() {
            return None;
        }
        let replicas = metadata.assignment(partition);
        let (assigned, removed): (Vec<BrokerId>, Vec<BrokerId>) =
            metadata.eligible(partition).iter().partition(|broker| replicas.contains(broker));
        if assigned.iter().any(is_running) {
            return None;
        }
        if !assigned.is_empty() {
            return Some(EmptyIsr::EligibleReplicasDown);
        }
        let removed = removed.first().copied();
        match metadata.last_known_leader(partition) {
            Some(leader) if is_running(&leader) => removed.map(EmptyIsr::RemovedReplicaIsEligible),
            Some(_) => Some(EmptyIsr::LastKnownLeaderDown(removed)),
            None => Some(EmptyIsr::NoCandidate),
        }
    }

    /// Returns whether Kafka waits by design, and not because of the known flaw `eligible-replicas`.
    pub fn is_intended(self) -> bool {
        !matches!(self, EmptyIsr::RemovedReplicaIsEligible(_))
    }
}

impl fmt::Display for EmptyIsr {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("the ISR is empty, and ")?;
        match self {
            EmptyIsr::EligibleReplicasDown => f.write_str("every eligible leader replica is down"),
            EmptyIsr::LastKnownLeaderDown(None) => f.write_str("the last known leader is down"),
            EmptyIsr::NoCandidate => f.write_str("only an unclean election can choose a leader"),
            // Starting the last known leader would not end the outage.
            EmptyIsr::LastKnownLeaderDown(Some(broker)) | EmptyIsr::RemovedReplicaIsEligible(broker) => {
                write!(
                    f,
                    "broker-{broker} is still eligible, although a reassignment has removed its replica"
                )
            }
        }
    }
}
