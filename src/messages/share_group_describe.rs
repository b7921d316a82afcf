//! ShareGroupDescribe (API key 77): describes the members of one share group. Only real clients send it.

use super::consumer_group_describe::NamedPartitions;
use crate::era::Release;
use crate::error::ErrorCode;
use std::sync::Arc;

/// Pairs of a Kafka release and the newest version of this API that it supports.
pub const VERSIONS: &[(Release, i16)] = &[(Release::new(4, 1, 0), 1)];

/// A ShareGroupDescribe request.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct ShareGroupDescribeRequest {
    /// The id of the share group.
    pub group: Arc<str>,
}

/// A ShareGroupDescribe response.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct ShareGroupDescribeResponse {
    /// The description of the group, or an error.
    pub group: Result<DescribedShareGroup, ErrorCode>,
}

/// The description of a share group.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct DescribedShareGroup {
    /// The name of the group's state.
    pub state: &'static str,
    /// The group epoch.
    pub epoch: i32,
    /// The group epoch for which the assignment was computed.
    pub assignment_epoch: i32,
    /// The members of the group.
    pub members: Vec<DescribedShareMember>,
    /// The operations that the client may not perform on the group, as one bit for the code of each.
    pub(crate) denied_operations: i32,
}

/// The description of a member of a share group.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct DescribedShareMember {
    /// The member id.
    pub member: Arc<str>,
    /// The member's `client.rack`.
    pub rack: Option<Arc<str>>,
    /// The member epoch.
    pub epoch: i32,
    /// The member's `client.id`.
    pub client: Arc<str>,
    /// The member's host.
    pub host: &'static str,
    /// The topics that the member subscribes to.
    pub topics: Vec<Arc<str>>,
    /// The partitions that are assigned to the member.
    pub assignment: NamedPartitions,
}

small!(ShareGroupDescribeRequest ShareGroupDescribeResponse);
