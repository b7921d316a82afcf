//! DescribeCluster (API key 60, KIP-700): an admin client requests the cluster id, the controller and the brokers.
//!
//! Left out: requests to a controller's listener (KIP-919).

use crate::endpoint::Endpoint;
use crate::era::Release;
use crate::ids::BrokerId;
use std::sync::Arc;

/// Pairs of a Kafka release and the newest DescribeCluster version that it supports. That version also applies to later
/// releases, until the next listed release.
pub const VERSIONS: &[(Release, i16)] =
    &[(Release::new(2, 8, 0), 0), (Release::new(3, 7, 0), 1), (Release::new(4, 0, 0), 2)];

/// A DescribeCluster request.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct DescribeClusterRequest {
    /// Whether the response also lists fenced brokers (from version 2 on, KIP-1073).
    pub include_fenced_brokers: bool,
}

/// A DescribeCluster response.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct DescribeClusterResponse {
    /// The id of the cluster.
    pub cluster_id: &'static str,
    /// The controller, if it is a live broker. In a KRaft cluster, this is a random live broker.
    pub controller: Option<BrokerId>,
    /// The brokers, in order of id.
    pub brokers: Vec<DescribedBroker>,
    /// The operations that the client may not perform on the cluster, as one bit for the code of each.
    pub(crate) denied_operations: i32,
}

/// A broker in a DescribeCluster response.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct DescribedBroker {
    /// The broker's id.
    pub id: BrokerId,
    /// The broker's listener for clients.
    pub endpoint: Endpoint,
    /// The broker's `broker.rack`.
    pub rack: Option<Arc<str>>,
    /// Whether the broker is fenced.
    pub is_fenced: bool,
}

impl super::Message for DescribeClusterRequest {
    fn wire_size(&self) -> u64 {
        24
    }
}

impl super::Message for DescribeClusterResponse {
    fn wire_size(&self) -> u64 {
        48 + 32 * self.brokers.len() as u64
    }
}
