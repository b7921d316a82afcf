//! `start-as-ordered`: no log starts beyond what an operator had deleted.
//!
//! Logs start higher than at their first record only because somebody has asked for it (DeleteRecords), or because they
//! follow who was asked. (Retention by time and size is left out.)

use super::history::{Change, Ghost};
use super::{Context, PropertyInfo, PropertyKind};
use kafka::era::Release;

pub(in crate::checkers) const INFO: PropertyInfo = PropertyInfo {
    number: super::Place::start_as_ordered as usize,
    name: "start-as-ordered",
    claim: "no log starts above the offset up to which an operator has deleted records",
    broken: "a log starts beyond what was to be deleted",
    also_called: "",
    kind: PropertyKind::Promise,
    since: Release::FIRST,
    source: "KIP-107",
    excused: "while a machine that has lost records is not complete again",
};

#[inline]
pub(in crate::checkers) fn on_change(change: &Change, ghost: &Ghost, context: &mut Context<'_>) {
    if !change.start_rose || !is_broken(ghost, change.index) {
        return;
    }
    let (start, ordered) = (ghost.replicas[change.index].start, ghost.ordered);
    let name = context.nodes.name(change.node).to_owned();
    context.find(&INFO, ghost, start, || {
        vec![format!(
            "{}: the log of {name} starts at offset {start}; what was to be deleted ends at {ordered}.",
            ghost.partition
        )]
    });
}

/// Whether a replica's log starts too high, and nothing excuses it.
pub(in crate::checkers) fn is_broken(ghost: &Ghost, index: usize) -> bool {
    let excused = !ghost.lossy.is_empty() || !ghost.damaged.is_empty();
    ghost.replicas[index].start > ghost.ordered && !excused
}
