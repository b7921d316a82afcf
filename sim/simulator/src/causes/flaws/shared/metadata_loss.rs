//! Evidence of the known flaws in which a KRaft controller loses committed metadata.

use crate::causes::flaws::prelude::*;
use crate::causes::scope::Scope;
use kafka::collections::SortedMap;
use kafka::ids::{NodeId, Offset};
use kafka::raft::client::RaftClient;
use kafka::raft::quorum_state::Role;

/// Returns whether a controller has started without its quorum epoch. If it is the only voter, it elects itself at once
/// and is already in epoch 1.
pub fn is_blank(raft: &RaftClient) -> bool {
    raft.election().epoch.0 <= i32::from(raft.voters().len() == 1)
}

/// Searches the failing run for a KRaft controller that lost committed metadata in a restart. The callback `counts`
/// receives the Raft state of such a controller just after the restart. It returns whether the suspected Kafka bug
/// explains the loss.
pub fn metadata_lost(run: &Run<'_>, counts: impl Fn(&RaftClient) -> bool) -> Option<String> {
    // A node's state must follow from its log, whatever that log has lost.
    if run.violation.is_some_and(|violation| violation.property == "derived-state") {
        return None;
    }
    // Lost copies do no harm unless the others are no majority, or the quorum then elects or commits wrongly. A lower
    // high watermark alone is no sign of that: a leader that has all committed metadata has no reason for it.
    let is_of_quorum = |violation: &Finding| {
        Scope::of(violation.property) == Scope::Quorum && violation.property != "quorum-high-watermark"
    };
    let has_quorum_failed = run.at_violation()?.checks.findings().iter().any(is_of_quorum);
    let mut committed = Offset::ZERO;
    // Maps each controller to two values, as last observed: the incarnation number of its process, and the end offset
    // of its metadata log.
    let mut ends: SortedMap<NodeId, (u32, Offset)> = SortedMap::new();
    let mut voters = Vec::<NodeId>::new();
    let mut losers = Vec::<NodeId>::new();
    run.first(|world| {
        world.nodes.controllers().find_map(|(node, name)| {
            let (_, raft) = world.nodes.quorum_controller(node)?;
            let (life, end) = (world.nodes.slot(node).life, raft.log()?.log().end_offset());
            committed = committed.max(raft.high_watermark().unwrap_or(Offset::ZERO));
            if matches!(raft.role(), Role::Leader(_)) {
                voters = Vec::from_iter(raft.voters().iter().map(|voter| voter.node));
            }
            let (last_life, last_end) = ends.insert(node, (life, end))?;
            let is_lost = life != last_life && end < last_end.min(committed);
            losers.extend(is_lost.then_some(node));
            let has_majority =
                voters.iter().filter(|voter| !losers.contains(*voter)).count() > voters.len() / 2;
            (is_lost && (has_quorum_failed || !has_majority) && counts(raft)).then(|| {
                format!(
                    "{controller} restarted at {millis} ms with a metadata log that ends at offset {end}; \
                     before the restart, its log had committed metadata up to offset {committed_offset}.",
                    controller = name,
                    millis = world.now().millis(),
                    committed_offset = last_end.min(committed)
                )
            })
        })
    })
}
