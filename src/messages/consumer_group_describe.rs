//! ConsumerGroupDescribe (API key 69): an admin client requests the description of a group that uses the consumer
//! rebalance protocol of KIP-848.
//!
//! After UNSUPPORTED_VERSION or GROUP_ID_NOT_FOUND, an admin client sends DescribeGroups instead.
//!
//! Left out: several groups in one request.

use crate::era::Release;
use crate::error::ErrorCode;
use crate::ids::{Topic, TopicId};
use std::sync::Arc;

/// Pairs of a Kafka release and the newest ConsumerGroupDescribe version that it supports. That version also applies to
/// later releases, until the next listed release.
pub const VERSIONS: &[(Release, i16)] = &[(Release::new(3, 8, 0), 0), (Release::new(4, 0, 0), 1)];

/// A ConsumerGroupDescribe request.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct ConsumerGroupDescribeRequest {
    /// The id of the group to describe.
    pub group: Arc<str>,
}

/// A ConsumerGroupDescribe response.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct ConsumerGroupDescribeResponse {
    /// The reason why the group is not described. Its code is 0 if the group is described.
    pub error: ErrorCode,
    /// Whether the group exists as a classic group. Kafka's error message tells such a group from an unknown one.
    pub is_classic: bool,
    /// The group, unless there is an error.
    pub group: Option<Box<DescribedConsumerGroup>>,
}

/// Partition numbers, by the id and the name of their topic.
pub type NamedPartitions = Vec<(TopicId, Topic, Vec<i32>)>;

/// A consumer group in a ConsumerGroupDescribe response.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct DescribedConsumerGroup {
    /// The name of the group's state.
    pub state: &'static str,
    /// The group epoch.
    pub epoch: i32,
    /// The epoch of the target assignment.
    pub assignment_epoch: i32,
    /// The name of the assignor.
    pub assignor: &'static str,
    /// The members.
    pub members: Vec<DescribedConsumer>,
    /// The operations that the client may not perform on the group, as one bit for the code of each.
    pub(crate) denied_operations: i32,
}

/// A member in a ConsumerGroupDescribe response.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct DescribedConsumer {
    /// The member id.
    pub member: Arc<str>,
    /// The `group.instance.id` of a static member.
    pub instance: Option<Arc<str>>,
    /// The member's `client.rack`.
    pub rack: Option<Arc<str>>,
    /// The member epoch.
    pub epoch: i32,
    /// The member's `client.id`.
    pub client: Arc<str>,
    /// The member's host address.
    pub host: Arc<str>,
    /// The names of the subscribed topics.
    pub topics: Vec<Arc<str>>,
    /// The regular expression that further topics match.
    pub pattern: Option<Arc<str>>,
    /// The partitions that the member has.
    pub assignment: NamedPartitions,
    /// The partitions that the member is to have.
    pub target: NamedPartitions,
    /// Whether the member uses the classic protocol.
    pub is_classic: bool,
}

impl super::Message for ConsumerGroupDescribeRequest {
    fn wire_size(&self) -> u64 {
        16 + self.group.len() as u64
    }
}

impl ConsumerGroupDescribeResponse {
    /// Creates the response that describes a group.
    pub(crate) fn of(group: DescribedConsumerGroup) -> ConsumerGroupDescribeResponse {
        ConsumerGroupDescribeResponse {
            error: ErrorCode::NONE,
            is_classic: false,
            group: Some(Box::new(group)),
        }
    }

    /// Creates a response with an error.
    pub fn new(error: ErrorCode, is_classic: bool) -> ConsumerGroupDescribeResponse {
        ConsumerGroupDescribeResponse { error, is_classic, group: None }
    }
}

impl super::Message for ConsumerGroupDescribeResponse {
    fn wire_size(&self) -> u64 {
        64 + self.group.as_ref().map_or(0, |group| 160 * group.members.len() as u64)
    }
}
