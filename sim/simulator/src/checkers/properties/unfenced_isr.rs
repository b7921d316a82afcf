//! `unfenced-isr`: a broker that the controller has fenced is in no ISR.
//!
//! The controller fences a broker and removes it from all ISRs in one batch of metadata records. The broker then cannot
//! be elected, and no leader waits for it. Only the last member of an ISR stays, and the partition has no leader until
//! that broker returns.
//!
//! Up to Kafka 3.9, a broker can violate this property by restarting just as its session expires. The broker is
//! registered again as fenced, but remains the leader in the metadata log (KAFKA-18106).

use crate::base::control_plane::ControlPlane;
use crate::base::nodes::Nodes;
use crate::checkers::findings::{Context, Property, PropertyIndex, report};
use crate::history::observation::history::History;
use kafka::collections::{Collect, SortedSet};
use kafka::era::Release;
use kafka::ids::{BrokerId, Offset, TopicPartition};
use std::sync::Arc;

pub(crate) const INFO: Property = Property {
    name: "unfenced-isr",
    claim: "a broker that the KRaft controller has fenced is in no ISR, unless the broker is the last \
         member of that ISR and the partition has no leader",
    broken: "a fenced broker stays in the ISR",
    source: "KAFKA-18106",
    scope: "It is checked only with KRaft.",
    ..Property::mechanism(PropertyIndex::unfenced_isr, Release::new(4, 0, 0))
};

/// The state of the check that no fenced broker is in an ISR. It remembers the fenced brokers that were in an ISR when
/// the check last ran.
#[derive(Clone, Default, Debug)]
pub(crate) struct UnfencedIsr {
    checked_offset: Offset,
    /// The version that the partition states in the KRaft metadata had at the last check. The next check uses it to
    /// find the partitions that have changed since then.
    states_version: u64,
    /// The version that the set of unfenced brokers had at the last check. If the version has changed, the next check
    /// reads the ISRs of all partitions.
    unfenced_version: u64,
    violations: Arc<SortedSet<(TopicPartition, BrokerId)>>,
}

impl UnfencedIsr {
    /// Returns whether the cluster's metadata has changed since the last check.
    pub(crate) fn is_behind(&self, nodes: &Nodes) -> bool {
        nodes.agreed.as_ref().is_some_and(|agreed| agreed.changed_to() != self.checked_offset)
    }

    pub(crate) fn observe(&mut self, history: &History, context: &mut Context<'_>) {
        let Some(agreed) = &context.nodes.agreed else { return };
        self.checked_offset = agreed.changed_to();
        let same_brokers = agreed.unfenced_version() == self.unfenced_version;
        let violations = match agreed.partitions_changed_since(self.states_version).filter(|_| same_brokers) {
            Some(changed) => {
                let is_unchanged = |(of, _): &&(TopicPartition, BrokerId)| changed.binary_search(of).is_err();
                let unchanged = self.violations.iter().filter(is_unchanged).copied();
                unchanged.chain(fenced_in_isrs(&**agreed, &changed)).collect_set()
            }
            None => fenced_in_isrs(&**agreed, &agreed.partitions()),
        };
        self.states_version = agreed.partition_states_version();
        self.unfenced_version = agreed.unfenced_version();
        if violations == *self.violations {
            return;
        }
        for &(partition, member) in violations.difference(&self.violations) {
            if history.get(partition).is_none() {
                continue;
            }
            let epoch = agreed.partition_state(partition).map_or(0, |(state, _)| state.leader_epoch.0);
            // One violation is listed for each leader epoch.
            report!(context, &INFO, { partition, node: member, place: (partition, Offset(i64::from(epoch))) },
                "{partition}: {node} is fenced, but is still in the ISR.");
        }
        self.violations = Arc::new(violations);
    }
}

/// Returns the fenced brokers that are wrongly in the ISRs of these partitions.
fn fenced_in_isrs(
    agreed: &dyn ControlPlane,
    partitions: &[TopicPartition],
) -> SortedSet<(TopicPartition, BrokerId)> {
    let mut violations = SortedSet::new();
    for &partition in partitions {
        let Some((state, _)) = agreed.partition_state(partition) else { continue };
        let fenced = fenced_members(state.leader, &state.isr, |member| !agreed.is_registered(member));
        violations.extend(fenced.into_iter().map(|member| (partition, member)));
    }
    violations
}

/// Returns the fenced brokers that should have been removed from this ISR. The last ISR member of a partition without a
/// leader may stay, so it is not returned.
pub fn fenced_members(
    leader: BrokerId,
    isr: &[BrokerId],
    is_fenced: impl Fn(BrokerId) -> bool,
) -> Vec<BrokerId> {
    if isr.len() == 1 && leader == BrokerId::NONE {
        return Vec::new();
    }
    isr.iter().copied().filter(|member| is_fenced(*member)).collect()
}
