//! `isr-subset`: the controller's ISR contains only assigned replicas, and includes the leader.
//!
//! During a reassignment, both the old and the new replicas count as assigned. A replica that is being removed may
//! still be in the ISR (KAFKA-9672).
//!
//! If a reassignment is cancelled or replaced, the replicas that it added count as assigned until they leave the ISR. A
//! ZooKeeper controller first writes the new assignment, and only then removes them from the ISR. See
//! `updateCurrentReassignment` in `KafkaController`.
//!
//! Only the known flaw `offline-assignment` violates this property. A controller or leader always takes
//! the ISR members from a replica assignment. Its write succeeds only if the partition state still has the version that
//! came with that assignment. The unit tests therefore use hand-made partition states to test the checker.

use crate::checkers::findings::{Context, Property, PropertyIndex, report};
use crate::history::observation::committed_log::{CommittedLog, StateSeen};
use kafka::ids::BrokerId;

pub(crate) const INFO: Property = Property {
    name: "isr-subset",
    claim: "the controller's ISR contains only replicas that are assigned or that a reassignment adds or removes, and \
         includes the leader if the partition has one",
    broken: "the ISR contains a broker that is not a replica, or lacks the leader",
    also_called: "IsrSubset, LeaderInIsr",
    ..Property::promise(PropertyIndex::isr_subset)
};

/// Checks that the ISR of a new partition state has only assigned replicas and includes the leader. `added` lists the
/// replicas that a reassignment is adding, including those of a reassignment that has since been cancelled.
pub fn on_state(committed_log: &CommittedLog, added: &[BrokerId], context: &mut Context<'_>) {
    if let Some((node, problem)) = committed_log.state.as_ref().and_then(|state| problem(state, added)) {
        let partition = committed_log.partition;
        report!(context, &INFO, { partition, node, place: (partition, committed_log.committed_end()) },
            "{partition}, {node}: {problem}.");
    }
}

/// Returns a broker that violates `isr-subset`, and the reason. Either the broker is in the ISR but is not an assigned
/// replica, or it is the leader but is not in the ISR.
pub fn problem(state: &StateSeen, added: &[BrokerId]) -> Option<(BrokerId, &'static str)> {
    let StateSeen { leader, isr, assigned, .. } = state;
    // An empty assignment is not a violation. A topic deletion removes the replica assignment before the partition
    // states.
    let unassigned = isr
        .iter()
        .find(|member| !assigned.is_empty() && !assigned.contains(member) && !added.contains(member));
    let outside = (*leader != BrokerId::NONE && !isr.contains(leader)).then_some(*leader);
    unassigned
        .map(|member| (*member, "the broker is in the ISR, but is not an assigned replica of the partition"))
        .or_else(|| outside.map(|leader| (leader, "the broker is the leader, but is not in the ISR")))
}
