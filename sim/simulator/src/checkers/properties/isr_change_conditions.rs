//! `isr-change-conditions`: a KRaft controller accepts an ISR change only from the current leader, and only with
//! eligible members.

use super::demand::{Demand, Required};
use crate::checkers::findings::{Part, Property, PropertyIndex};
use kafka::messages::alter_partition::{AlterPartitionRequest, IsrChange};
use kafka::metadata::image::MetadataImage;
use kafka::quorum::QuorumController;

pub(crate) const INFO: Property = Property {
    name: "isr-change-conditions",
    claim: "a KRaft controller refuses an AlterPartition request with an outdated broker, leader or partition epoch, \
         and one whose ISR has a broker that is fenced, is shutting down or has restarted",
    broken: "a controller accepts an ISR change that it must refuse",
    source: "KIP-497, KIP-841, KIP-903",
    scope: "It is checked only with KRaft.",
    ..Property::contract(PropertyIndex::isr_change_conditions, Part::Controlling)
};

pub(crate) fn on_request(
    controller: &QuorumController,
    request: &AlterPartitionRequest,
    demands: &mut Vec<Demand>,
) {
    for change in &request.partitions {
        let because = match controller.active_epoch() {
            None => Some("it is not the active controller"),
            Some(_) => objection(controller.applied(), request, change),
        };
        if let Some(because) = because {
            demands.push(Demand::on_entry(&INFO, change.partition, (Required::Refusal, because)));
        }
    }
}

fn objection(
    image: &MetadataImage,
    request: &AlterPartitionRequest,
    change: &IsrChange,
) -> Option<&'static str> {
    let epoch_of = |broker| image.brokers.get(broker).map(|registration| registration.epoch);
    let Some(state) = image.partition(change.partition) else { return Some("the partition does not exist") };
    let mut members = change.new_isr.iter().zip(&change.lives);
    if epoch_of(&request.broker) != Some(request.broker_epoch) {
        Some("the sender has another broker epoch")
    } else if (state.leader, state.leader_epoch) != (request.broker, change.leader_epoch) {
        Some("the sender is not the leader in that epoch")
    } else if state.partition_epoch.0 != change.zk_version.0 {
        Some("the partition has changed since the sender read it")
    } else if !change.new_isr.iter().all(|member| image.is_active(*member) && state.replicas.contains(member))
    {
        Some("a member of the new ISR is fenced, is shutting down or is not a replica")
    } else if members.any(|(member, epoch)| epoch.is_some() && *epoch != epoch_of(member)) {
        Some("a member of the new ISR has restarted since its last fetch")
    } else {
        None
    }
}
