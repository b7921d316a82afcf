//! StopReplica (API key 5): the controller tells a broker to stop a replica, and possibly to delete it.
//!
//! The table lists notable fields, the first API version that has each, and its purpose.
//!
//! | field              | since          | purpose                                                            |
//! |--------------------|----------------|--------------------------------------------------------------------|
//! | broker_epoch       | 1 (KIP-380)    | lets the broker reject a request that was sent before it restarted |
//! | leader_epoch       | 3 (KIP-570)    | lets the broker reject a request with an outdated leader epoch     |

use crate::era::Release;
use crate::error::ErrorCode;
use crate::ids::{BrokerEpoch, BrokerId, ControllerEpoch, LeaderEpoch, TopicPartition};

/// Pairs of a Kafka release and the newest StopReplica version that it supports. That version also applies to later
/// releases, until the next listed release.
pub const VERSIONS: &[(Release, i16)] = &[
    (Release::new_0(10, 2, 0), 0),
    (Release::new(2, 2, 0), 1),
    (Release::new(2, 4, 0), 2),
    (Release::new(2, 6, 0), 3),
    (Release::new(3, 4, 0), 4),
];

/// A StopReplica request.
#[derive(Clone, PartialEq, Debug)]
pub struct StopReplicaRequest {
    /// The controller that sends the request.
    pub controller: BrokerId,
    /// The controller epoch of the sender.
    pub controller_epoch: ControllerEpoch,
    /// The broker epoch of the receiving broker, as the controller knows it.
    pub broker_epoch: Option<BrokerEpoch>,
    /// The replicas to stop.
    pub partitions: Vec<StopReplicaPartition>,
}

/// One replica to stop.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct StopReplicaPartition {
    /// The partition of the replica.
    pub partition: TopicPartition,
    /// Whether the broker deletes the replica's files after it stops the replica.
    pub delete: bool,
    /// The leader epoch in which the controller decided to stop the replica (from version 3 on).
    pub leader_epoch: Option<LeaderEpoch>,
}

/// A StopReplica response.
#[derive(Clone, PartialEq, Debug)]
pub struct StopReplicaResponse {
    /// The error of the whole request, if any: STALE_CONTROLLER_EPOCH or STALE_BROKER_EPOCH.
    pub error: Option<ErrorCode>,
    /// The error of each partition, if any.
    pub partitions: Vec<(TopicPartition, Option<ErrorCode>)>,
}

impl super::Message for StopReplicaRequest {
    fn for_version(mut self, version: i16) -> StopReplicaRequest {
        if version < 1 {
            self.broker_epoch = None;
        }
        if version < 3 {
            self.partitions.iter_mut().for_each(|partition| partition.leader_epoch = None);
        }
        self
    }

    fn wire_size(&self) -> u64 {
        32 + 24 * self.partitions.len() as u64
    }
}

impl super::Message for StopReplicaResponse {
    fn wire_size(&self) -> u64 {
        16 + 24 * self.partitions.len() as u64
    }
}
