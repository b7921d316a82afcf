//! `isr-subset`: the ISR that the controller holds has assigned replicas only, and the leader among them.
//!
//! While a reassignment is under way a replica that is being removed may still be in the ISR (KAFKA-9672): both sides of
//! the move count as assigned until it is over. When a reassignment is cancelled or replaced, a ZooKeeper controller
//! first writes the new assignment and then removes the added replicas from the ISR (`updateCurrentReassignment` in
//! `KafkaController`). Such a replica counts as assigned until it has left the ISR.
//!
//! No release breaks it here, and no rule can be set so that it breaks: whoever writes an ISR takes its members from an
//! assignment, and writes over the version of the state that the assignment came with. The unit tests break it by
//! states that nobody writes.

use super::history::{Ghost, StateSeen};
use super::{Context, PropertyInfo, PropertyKind};
use kafka::era::Release;
use kafka::ids::BrokerId;

pub(in crate::checkers) const INFO: PropertyInfo = PropertyInfo {
    number: super::Place::isr_subset as usize,
    name: "isr-subset",
    claim: "the controller's ISR contains only assigned replicas, and the leader if there is one",
    broken: "the ISR holds somebody who is not a replica, or not the leader",
    also_called: "IsrSubset, LeaderInIsr",
    kind: PropertyKind::Promise,
    since: Release::FIRST,
    source: "",
    excused: "replicas that a reassignment adds or removes",
};

/// `added`: the replicas that a reassignment adds, or had added before it was cancelled.
pub(in crate::checkers) fn on_state(ghost: &Ghost, added: &[BrokerId], context: &mut Context<'_>) {
    let Some((who, why)) = ghost.state.as_ref().and_then(|state| problem(state, added)) else { return };
    let name = match context.nodes.broker_node(who) {
        Some(node) => context.nodes.name(node).to_owned(),
        None => format!("broker {who}"),
    };
    context.find(&INFO, ghost, ghost.committed_end(), || vec![format!("{}: {name} {why}.", ghost.partition)]);
}

/// Who is in the ISR and must not be, or leads without being in it.
pub(in crate::checkers) fn problem(
    state: &StateSeen,
    added: &[BrokerId],
) -> Option<(BrokerId, &'static str)> {
    let StateSeen { leader, isr, assigned, .. } = state;
    // A topic that is being deleted has lost its assignment before its states.
    let stranger = isr
        .iter()
        .find(|member| !assigned.is_empty() && !assigned.contains(member) && !added.contains(member));
    let outside = (*leader != BrokerId::NONE && !isr.contains(leader)).then_some(*leader);
    stranger
        .map(|member| (*member, "is in the ISR and not assigned to the partition"))
        .or_else(|| outside.map(|leader| (leader, "leads and is not in the ISR")))
}
