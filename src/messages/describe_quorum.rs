//! DescribeQuorum (API key 55, KIP-595): an operator asks the leader of the metadata quorum how far each replica has
//! read.

use crate::command::OperatorError;
use crate::era::Release;
use crate::ids::{BrokerId, DirectoryId, LeaderEpoch, Offset};
use crate::time::Timestamp;

/// The newest DescribeQuorum version of each release, from that release on.
pub const VERSIONS: &[(Release, i16)] =
    &[(Release::new(2, 7, 0), 0), (Release::new(3, 3, 0), 1), (Release::new(3, 9, 0), 2)];

/// The quorum as its leader sees it.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct DescribedQuorum {
    /// The node id of the leader.
    pub leader: BrokerId,
    /// The leader's epoch.
    pub epoch: LeaderEpoch,
    /// The end of the committed log, once the leader knows it.
    pub high_watermark: Option<Offset>,
    /// The voters, including the leader.
    pub voters: Vec<DescribedReplica>,
    /// The other nodes that have fetched recently.
    pub observers: Vec<DescribedReplica>,
}

/// One replica of the metadata log.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct DescribedReplica {
    /// The node id.
    pub id: BrokerId,
    /// The id of the replica's log directory.
    pub directory: DirectoryId,
    /// The log end offset, if the replica has fetched from this leader.
    pub end: Option<Offset>,
    /// When the replica last fetched.
    pub last_fetch: Option<Timestamp>,
    /// When the replica last had the leader's whole log.
    pub last_caught_up: Option<Timestamp>,
}

/// A DescribeQuorum request.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct DescribeQuorumRequest {}

/// A DescribeQuorum response.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct DescribeQuorumResponse {
    /// The quorum, or the error of the whole request.
    pub outcome: Result<Box<DescribedQuorum>, OperatorError>,
}

small!(DescribeQuorumRequest DescribeQuorumResponse);
admin_response!(DescribeQuorumResponse);
