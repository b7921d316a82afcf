//! ShareGroupHeartbeat (API key 76): a member of a share group joins, gets its assignment, and leaves (KIP-932).

use super::consumer_group_heartbeat::ConsumerGroupHeartbeatResponse;
use crate::era::Release;
use std::sync::Arc;

/// Pairs of a Kafka release and the newest version of this API that it supports.
pub const VERSIONS: &[(Release, i16)] = &[(Release::new(4, 1, 0), 1)];

/// A ShareGroupHeartbeat request.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct ShareGroupHeartbeatRequest {
    /// The id of the share group.
    pub group: Arc<str>,
    /// The member id.
    pub member: Arc<str>,
    /// The member epoch: 0 to join, and -1 to leave.
    pub epoch: i32,
    /// The `client.id`.
    pub client: Arc<str>,
    /// The `client.rack`. `None` if it has not changed.
    pub rack: Option<Arc<str>>,
    /// The names of the subscribed topics. `None` if they have not changed.
    pub topics: Option<Vec<Arc<str>>>,
}

/// The response has the same fields as that for a member of a consumer group.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct ShareGroupHeartbeatResponse(pub ConsumerGroupHeartbeatResponse);

impl super::Message for ShareGroupHeartbeatRequest {
    fn wire_size(&self) -> u64 {
        let texts = [&self.group, &self.member].into_iter().chain(self.topics.iter().flatten());
        24 + texts.map(|text| 1 + text.len() as u64).sum::<u64>()
    }
}

impl super::Message for ShareGroupHeartbeatResponse {
    fn wire_size(&self) -> u64 {
        self.0.wire_size()
    }
}
