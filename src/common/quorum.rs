//! The voters and settings of a KRaft quorum, and positions in its log.

use crate::ids::{BrokerId, DirectoryId, LeaderEpoch, NodeId, Offset};
use crate::metadata::features::{KRAFT_FEATURE, Levels};
use crate::time::Micros;

/// Where a log ends: the offset of the next record, and the epoch of the last one. The longer of two logs is the one with the
/// newer epoch.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Default, Debug)]
pub struct OffsetAndEpoch {
    /// The epoch of the last record; 0 if there is none.
    pub epoch: LeaderEpoch,
    /// The offset of the next one.
    pub offset: Offset,
}

/// A voter (`controller.quorum.voters`).
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub struct Voter {
    /// Its `node.id`.
    pub id: BrokerId,
    /// Where it is.
    pub node: NodeId,
    /// Its disk, if the metadata log says who the voters are: another disk is another voter. 0 is any.
    pub directory: DirectoryId,
}

impl Voter {
    /// One that the settings name: its disk does not matter.
    pub fn fixed(id: BrokerId, node: NodeId) -> Voter {
        Voter { id, node, directory: DirectoryId::default() }
    }

    /// Whether somebody with this disk has its vote.
    pub fn is(&self, id: BrokerId, directory: DirectoryId) -> bool {
        self.id == id && directory.is_meant_by(self.directory)
    }
}

/// The settings of a quorum, `controller.quorum.*`. The defaults are the same in all releases; the settings of a node
/// override them ([`crate::config::QuorumTimeouts`]).
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct QuorumConfig {
    /// `voters`; with `kraft.version` 1 `bootstrap.servers`, who are asked where the leader is: then the metadata log says who votes.
    pub voters: Vec<Voter>,
    /// `election.timeout.ms`: each time-out is drawn from one to two times that.
    pub election_timeout: Micros,
    /// `fetch.timeout.ms`.
    pub fetch_timeout: Micros,
    /// `election.backoff.max.ms`.
    pub election_backoff_max: Micros,
    /// `append.linger.ms`.
    pub append_linger: Micros,
    /// `request.timeout.ms`.
    pub request_timeout: Micros,
    /// `retry.backoff.ms`.
    pub retry_backoff: Micros,
    /// Levels of features with which the cluster was formatted, where somebody chose them.
    pub features: Levels,
}

impl QuorumConfig {
    /// The defaults, with these voters.
    pub fn new(voters: Vec<Voter>) -> QuorumConfig {
        QuorumConfig {
            voters,
            election_timeout: Micros::from_millis(1000),
            fetch_timeout: Micros::from_millis(2000),
            election_backoff_max: Micros::from_millis(1000),
            append_linger: Micros::from_millis(25),
            request_timeout: Micros::from_millis(2000),
            retry_backoff: Micros::from_millis(20),
            features: Levels::new(),
        }
    }

    /// Whether the cluster was formatted with voters that can change (`kraft.version` 1).
    pub fn has_dynamic_voters(&self) -> bool {
        self.features.get(KRAFT_FEATURE).is_some_and(|level| *level > 0)
    }

    /// Where a voter is.
    pub fn node(&self, id: BrokerId) -> Option<NodeId> {
        self.voters.iter().find(|voter| voter.id == id).map(|voter| voter.node)
    }
}
