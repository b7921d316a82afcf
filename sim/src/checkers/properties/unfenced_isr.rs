//! `unfenced-isr`: whom the controller has fenced stands in no ISR.
//!
//! Who is fenced is taken out of all ISRs in the same batch of records, so that nobody elects it, and no leader waits for it. Only
//! the last member stays, and nobody leads until it is back. Up to 3.9 a broker that restarts just as its session ends is
//! registered anew, fenced, and still leads in the log (KAFKA-18106).

use super::history::History;
use super::{Context, PropertyInfo, PropertyKind};
use crate::world::control_plane::ControlPlane;
use crate::world::nodes::Nodes;
use kafka::era::Release;
use kafka::ids::{BrokerId, Offset, TopicPartition};
use std::collections::BTreeSet;
use std::sync::Arc;

pub(in crate::checkers) const INFO: PropertyInfo = PropertyInfo {
    number: super::Place::unfenced_isr as usize,
    name: "unfenced-isr",
    claim: "a broker that the controller of a quorum has fenced is in no ISR, unless it is the last member and there is no leader",
    broken: "a fenced broker stands in the ISR",
    also_called: "",
    kind: PropertyKind::Mechanism,
    since: Release::new(4, 0, 0),
    source: "KAFKA-18106",
    excused: "clusters with ZooKeeper",
};

/// Who stands where it must not, as it was last seen.
#[derive(Clone, Default, Debug)]
pub(in crate::checkers) struct UnfencedIsr {
    looked_at: Offset,
    /// The versions of the partition states and of the set of unfenced brokers at that time.
    states_version: u64,
    unfenced_version: u64,
    strange: Arc<BTreeSet<(TopicPartition, BrokerId)>>,
}

impl UnfencedIsr {
    /// Whether the cluster is another than when it was last looked at.
    pub(in crate::checkers) fn is_behind(&self, nodes: &Nodes) -> bool {
        nodes.agreed.as_ref().is_some_and(|agreed| agreed.changed_to() != self.looked_at)
    }

    pub(in crate::checkers) fn look(&mut self, history: &History, context: &mut Context<'_>) {
        let Some(agreed) = &context.nodes.agreed else { return };
        self.looked_at = agreed.changed_to();
        let same_brokers = agreed.unfenced_version() == self.unfenced_version;
        let strange = match agreed.partitions_changed_since(self.states_version).filter(|_| same_brokers) {
            Some(changed) => {
                let is_unchanged = |(of, _): &&(TopicPartition, BrokerId)| changed.binary_search(of).is_err();
                let unchanged = self.strange.iter().filter(is_unchanged).copied();
                unchanged.chain(fenced_in_isrs(&**agreed, &changed)).collect()
            }
            None => strangers(&**agreed),
        };
        self.states_version = agreed.partition_states_version();
        self.unfenced_version = agreed.unfenced_version();
        if strange == *self.strange {
            return;
        }
        for (partition, member) in strange.difference(&self.strange) {
            let Some(ghost) = history.get(*partition) else { continue };
            let node = context.nodes.broker_node(*member);
            let name = node.map_or(format!("broker {member}"), |node| context.nodes.name(node).to_owned());
            let epoch = agreed.partition_state(*partition).map_or(0, |(state, _)| state.leader_epoch.0);
            // Once for each leader epoch.
            context.find_in(&INFO, ghost.partition, Offset(i64::from(epoch)), || {
                vec![format!("{partition}: {name} is fenced, and stands in the ISR.")]
            });
        }
        self.strange = Arc::new(strange);
    }
}

/// Who is fenced and in an ISR, though somebody leads or others are in it.
pub(in crate::checkers) fn strangers(agreed: &dyn ControlPlane) -> BTreeSet<(TopicPartition, BrokerId)> {
    fenced_in_isrs(agreed, &agreed.partitions())
}

/// The fenced brokers that must not be in the ISRs of these partitions, and are.
fn fenced_in_isrs(
    agreed: &dyn ControlPlane,
    partitions: &[TopicPartition],
) -> BTreeSet<(TopicPartition, BrokerId)> {
    let mut strange = BTreeSet::new();
    for &partition in partitions {
        let Some((state, _)) = agreed.partition_state(partition) else { continue };
        let fenced = fenced_members(state.leader, &state.isr, |member| !agreed.is_registered(member));
        strange.extend(fenced.into_iter().map(|member| (partition, member)));
    }
    strange
}

/// The fenced members of an ISR that must not be there.
pub(in crate::checkers) fn fenced_members(
    leader: BrokerId,
    isr: &[BrokerId],
    is_fenced: impl Fn(BrokerId) -> bool,
) -> Vec<BrokerId> {
    if isr.len() == 1 && leader == BrokerId::NONE {
        return Vec::new();
    }
    isr.iter().copied().filter(|member| is_fenced(*member)).collect()
}
