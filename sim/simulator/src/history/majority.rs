//! Whether the KRaft metadata quorum can commit records, judged from the processes that run and who reaches whom.

use super::ways::Way;
use crate::base::nodes::{Nodes, Status};
use crate::engine::net::Network;
use kafka::ids::{DirectoryId, NodeId};

/// What the voters of the metadata quorum are able to do.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) enum QuorumState {
    /// The active controller, which runs on this node, reaches a majority.
    Working(NodeId),
    /// A majority can elect a leader, but has no active controller yet.
    Electing,
    /// No voter reaches a majority. The text says why.
    NoMajority(String),
}

impl QuorumState {
    /// Returns the state of the metadata quorum, or `None` if the cluster uses ZooKeeper.
    pub(crate) fn of(nodes: &Nodes, network: &Network) -> Option<QuorumState> {
        if nodes.has_zookeeper() {
            return None;
        }
        let voters = voters(nodes);
        // A controller whose disk was replaced has another directory id, and is no longer the listed voter (KIP-853).
        let can_vote = |(node, directory): &&(NodeId, DirectoryId)| {
            let raft = nodes.quorum_controller(*node).filter(|_| nodes.slot(*node).status == Status::Up);
            raft.is_some_and(|(_, raft)| [DirectoryId::default(), raft.directory()].contains(directory))
        };
        let available: Vec<NodeId> = voters.iter().filter(can_vote).map(|(node, _)| *node).collect();
        let (total, majority) = (voters.len(), voters.len() / 2 + 1);
        // The voters fetch from the leader, so their ways to it decide whether it can commit.
        let reaches_majority = |leader: NodeId| {
            let reaches =
                |voter: &&NodeId| Way::to_controller(**voter, leader).obstacle(network, nodes.now).is_none();
            available.iter().filter(reaches).count() >= majority
        };
        let active = nodes.active_controller().map(|(node, _)| node);
        let works = |node: &NodeId| nodes.slot(*node).status == Status::Up && reaches_majority(*node);
        Some(match active.filter(works) {
            Some(node) => QuorumState::Working(node),
            None if available.iter().any(works) => QuorumState::Electing,
            None if available.len() >= majority => {
                let mut ways = available
                    .iter()
                    .flat_map(|from| available.iter().map(move |to| Way::to_controller(*from, *to)));
                let in_words = |way: Way| {
                    Some(way.obstacle_in_words(way.obstacle_besides_cut(network, nodes.now)?, nodes))
                };
                let why = ways.find_map(in_words).unwrap_or_else(|| "the network is cut".to_owned());
                QuorumState::NoMajority(format!("{why}, and no {majority} of {total} voters are connected"))
            }
            None => {
                let count = available.len();
                QuorumState::NoMajority(format!("it needs {majority} of {total} voters, and has {count}"))
            }
        })
    }
}

/// Returns whether the link between two nodes is cut in either direction.
pub(crate) fn is_cut(network: &Network, one: NodeId, other: NodeId) -> bool {
    one != other && (network.links.is_cut(one, other) || network.links.is_cut(other, one))
}

/// Returns the voters as the controller with the latest epoch knows them. Returns all controllers if none runs.
fn voters(nodes: &Nodes) -> Vec<(NodeId, DirectoryId)> {
    let running = nodes.controllers().filter_map(|(node, _)| nodes.quorum_controller(node));
    let informed = running.map(|(_, raft)| raft).filter(|raft| !raft.voters().is_empty());
    match informed.max_by_key(|raft| (raft.election().epoch, raft.high_watermark())) {
        Some(raft) => raft.voters().iter().map(|voter| (voter.node, voter.directory)).collect(),
        None => nodes.controllers().map(|(node, _)| (node, DirectoryId::default())).collect(),
    }
}
