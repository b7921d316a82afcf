//! ConsumerGroupHeartbeat (API key 68): a member of a consumer group joins, reports what it owns, gets its assignment,
//! and leaves (KIP-848).
//!
//! A field that is `None` is the same as in the member's previous request. Version 1 adds the regular expression, and
//! the client chooses its member id.

use crate::era::Release;
use crate::error::ErrorCode;
use crate::ids::TopicId;
use crate::time::Micros;
use std::sync::Arc;

/// Pairs of a Kafka release and the newest ConsumerGroupHeartbeat version that it supports. That version also applies
/// to later releases, until the next listed release.
pub const VERSIONS: &[(Release, i16)] = &[(Release::new(3, 7, 0), 0), (Release::new(4, 0, 0), 1)];

/// The first version in which the client chooses its member id.
pub(crate) const HAS_OWN_ID: i16 = 1;

/// The member epoch with which a member joins.
pub const JOIN: i32 = 0;
/// The member epoch with which a member leaves.
pub const LEAVE: i32 = -1;
/// The member epoch with which a static member leaves for a while, and keeps its assignment.
pub const LEAVE_TEMPORARILY: i32 = -2;

/// Partition numbers, by the id of their topic.
pub type TopicPartitions = Vec<(TopicId, Vec<i32>)>;

/// A ConsumerGroupHeartbeat request.
#[derive(Clone, PartialEq, Eq, Default, Debug)]
pub struct ConsumerGroupHeartbeatRequest {
    /// The `group.id`.
    pub group: Arc<str>,
    /// The member id.
    pub member: Arc<str>,
    /// The member epoch, or [`JOIN`], [`LEAVE`] or [`LEAVE_TEMPORARILY`].
    pub epoch: i32,
    /// The `client.id`.
    pub client: Arc<str>,
    /// The `group.instance.id` of a static member.
    pub instance: Option<Arc<str>>,
    /// The `client.rack`.
    pub rack: Option<Arc<str>>,
    /// How many milliseconds the member may take to revoke partitions: its `max.poll.interval.ms`.
    pub rebalance_timeout: Option<i32>,
    /// The names of the subscribed topics.
    pub topics: Option<Vec<Arc<str>>>,
    /// The regular expression that further topics must match. An empty one matches none.
    pub pattern: Option<Arc<str>>,
    /// The `group.remote.assignor`.
    pub assignor: Option<Arc<str>>,
    /// The partitions that the member owns.
    pub owned: Option<TopicPartitions>,
}

/// A ConsumerGroupHeartbeat response.
#[derive(Clone, PartialEq, Eq, Default, Debug)]
pub struct ConsumerGroupHeartbeatResponse {
    /// The error, if the request was refused.
    pub error: Option<ErrorCode>,
    /// The explanation of the error.
    pub message: Option<&'static str>,
    /// The member id.
    pub member: Option<Arc<str>>,
    /// The member's epoch from now on.
    pub epoch: i32,
    /// The time until the next heartbeat.
    pub interval: Micros,
    /// The partitions that the member may own. `None` if they have not changed.
    pub assignment: Option<TopicPartitions>,
}

fn size_of_partitions(partitions: Option<&TopicPartitions>) -> usize {
    partitions.into_iter().flatten().map(|(_, numbers)| 18 + 4 * numbers.len()).sum()
}

impl super::Message for ConsumerGroupHeartbeatRequest {
    fn for_version(mut self, version: i16) -> Self {
        self.pattern.take_if(|_| version < 1);
        self
    }

    fn wire_size(&self) -> u64 {
        let optional = [&self.instance, &self.rack, &self.pattern, &self.assignor].into_iter().flatten();
        let texts =
            [&self.group, &self.member].into_iter().chain(optional).chain(self.topics.iter().flatten());
        (32 + texts.map(|text| 1 + text.len()).sum::<usize>() + size_of_partitions(self.owned.as_ref()))
            as u64
    }
}

impl ConsumerGroupHeartbeatResponse {
    /// Creates the response to a request that is refused.
    pub fn refused(error: ErrorCode) -> Self {
        ConsumerGroupHeartbeatResponse { error: Some(error), ..Default::default() }
    }
}

impl super::Message for ConsumerGroupHeartbeatResponse {
    fn wire_size(&self) -> u64 {
        48 + size_of_partitions(self.assignment.as_ref()) as u64
    }
}
