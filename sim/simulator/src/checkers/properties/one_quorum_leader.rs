//! `one-quorum-leader`: in each epoch of the metadata quorum at most one controller leads.
//!
//! A leader needs the votes of a majority. Each voter votes at most once in an epoch, and writes its vote to disk
//! before it responds. A voter whose disk is wiped forgets its vote, and may vote again in the same epoch.

use super::committed_metadata::{self, Exception};
use crate::checkers::findings::{Context, Property, PropertyIndex, report};
use crate::history::observation::quorum_seen::{Leading, QuorumSeen};
use kafka::era::Release;
use kafka::ids::Offset;
use kafka::raft::metadata_log::MetadataLog;

pub(crate) const INFO: Property = Property {
    name: "one-quorum-leader",
    claim: "in each epoch of the metadata quorum at most one controller leads",
    broken: "two controllers lead the metadata quorum in the same epoch",
    also_called: "Raft's ElectionSafety",
    source: "KIP-595",
    scope: "It is checked only with KRaft.",
    exceptions: committed_metadata::INFO.exceptions.shared(),
    ..Property::mechanism(PropertyIndex::one_quorum_leader, Release::new(3, 3, 0))
};

pub fn on_leading(leading: &Leading<'_>, seen: &QuorumSeen, context: &mut Context<'_>) {
    let Leading { node, epoch, .. } = *leading;
    if let Some(peer) = seen.leaders.get(&epoch).copied().filter(|first| leading.begins && *first != node)
        && !context.excuses(Exception::MajorityLostData, seen.is_excused(context.nodes))
    {
        // One violation is listed for each epoch.
        let partition = MetadataLog::partition();
        report!(context, &INFO, { partition, node, peer, place: (partition, Offset(i64::from(epoch.0))) },
            "{node} leads the metadata quorum in epoch {epoch}, but {peer} has already been the leader in the \
             same epoch.");
    }
}
