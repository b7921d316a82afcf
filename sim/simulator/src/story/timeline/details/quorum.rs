//! The history of each voter and observer of the metadata log.

use crate::base::facts::EventId;
use crate::base::nodes::Nodes;
use crate::story::timeline::Series;
use kafka::ids::{BrokerId, NodeId, Offset};
use kafka::raft::client::RaftClient;
use kafka::raft::quorum_state::{Election, Role};

/// A node's state in the elections of the metadata quorum.
#[derive(Clone, PartialEq, Debug)]
pub struct State {
    pub role: &'static str,
    pub election: Election,
    pub is_voter: bool,
    /// The voters that have granted this node their vote or pre-vote, while it asks for votes.
    pub granted: Vec<BrokerId>,
}

/// The history of one node that replicates the metadata log.
#[derive(Clone, Default, Debug)]
pub struct Member {
    pub state: Series<State>,
    /// The log end offset, the high watermark, and the offset after the last record that the node has applied.
    pub offsets: Series<(Offset, Option<Offset>, Offset)>,
}

/// Returns a running node's Raft client, and the offset of the last committed record that the node has applied.
pub(super) fn raft_of(nodes: &Nodes, node: NodeId) -> Option<(&RaftClient, Offset)> {
    let of_controller =
        nodes.quorum_controller(node).map(|(controller, raft)| (raft, controller.committed_to()));
    of_controller.or_else(|| nodes.broker(node)?.metadata_log())
}

impl Member {
    /// Records the node's current state, and returns whether it has changed.
    pub(super) fn record(&mut self, event: EventId, raft: &RaftClient, applied: Offset) -> bool {
        let granted = match raft.role() {
            Role::Prospective(campaign) | Role::Candidate(campaign) => {
                campaign.granted.iter().copied().collect()
            }
            _ => Vec::new(),
        };
        let state =
            State { role: raft.role().name(), election: raft.election(), is_voter: raft.is_voter(), granted };
        let end = raft.log().map_or(Offset::ZERO, |log| log.end().offset);
        self.state.set(event, state) | self.offsets.set(event, (end, raft.high_watermark(), applied + 1))
    }
}
