//! AlterPartition (API key 56, KIP-497; called AlterIsr up to 3.1): a leader proposes an ISR change to the controller.
//!
//! Up to 2.6 the leader writes the state znode itself. From 2.7 on it sends this request. The controller accepts it
//! only if it has the current version of the partition state, and responds with the resulting state.
//!
//! Left out: leader recovery state (version 1).

use super::Response;
use crate::era::Release;
use crate::error::ErrorCode;
use crate::ids::{BrokerEpoch, BrokerId, LeaderEpoch, TopicId, TopicPartition, ZkVersion};

/// Pairs of a Kafka release and the newest AlterPartition version that it supports. That version also applies to later
/// releases, until the next listed release.
pub const VERSIONS: &[(Release, i16)] = &[
    (Release::new(2, 7, 0), 0),
    (Release::new(3, 2, 0), 1),
    (Release::new(3, 3, 0), 2),
    (Release::new(3, 5, 0), 3),
];

/// An AlterPartition request.
#[derive(Clone, PartialEq, Debug)]
pub struct AlterPartitionRequest {
    /// The leader that sends the request.
    pub broker: BrokerId,
    /// The broker epoch of the sender.
    pub broker_epoch: BrokerEpoch,
    /// The proposed ISR changes.
    pub partitions: Vec<IsrChange>,
}

/// The proposed ISR of one partition.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct IsrChange {
    /// The partition whose ISR is to change.
    pub partition: TopicPartition,
    /// The topic id (from version 2 on).
    pub topic_id: Option<TopicId>,
    /// The leader epoch of the sender.
    pub leader_epoch: LeaderEpoch,
    /// The proposed ISR.
    pub new_isr: Vec<BrokerId>,
    /// The broker epoch of each replica in the proposed ISR, if known (KIP-903). Each is the broker's epoch at the time
    /// when the leader saw that the replica was in sync. The list is empty in ZooKeeper clusters, and in AlterPartition
    /// versions 0 to 2.
    pub lives: Vec<Option<BrokerEpoch>>,
    /// The version of the partition state (the partition epoch) on which the leader based the proposed ISR.
    pub zk_version: ZkVersion,
}

/// An AlterPartition response.
#[derive(Clone, PartialEq, Debug)]
pub struct AlterPartitionResponse {
    /// The error of the whole request, if any: NOT_CONTROLLER or STALE_BROKER_EPOCH.
    pub error: Option<ErrorCode>,
    /// The new state or the error of each partition.
    pub partitions: Vec<(TopicPartition, Result<AlteredPartition, ErrorCode>)>,
}

/// A partition's state after an AlterPartition request.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct AlteredPartition {
    /// The partition's leader.
    pub leader: BrokerId,
    /// The leader epoch.
    pub leader_epoch: LeaderEpoch,
    /// The committed ISR.
    pub isr: Vec<BrokerId>,
    /// The new version of the partition state.
    pub zk_version: ZkVersion,
}

impl super::Message for AlterPartitionRequest {
    fn for_version(mut self, version: i16) -> AlterPartitionRequest {
        if version < 2 {
            self.partitions.iter_mut().for_each(|change| change.topic_id = None);
        }
        if version < 3 {
            self.partitions.iter_mut().for_each(|change| change.lives.clear());
        }
        self
    }

    fn wire_size(&self) -> u64 {
        24 + self.partitions.iter().map(|change| 40 + 4 * change.new_isr.len() as u64).sum::<u64>()
    }
}

impl AlterPartitionResponse {
    /// Creates the response with the new state or the error of each partition.
    pub(crate) fn of(
        results: impl IntoIterator<Item = (TopicPartition, Result<AlteredPartition, ErrorCode>)>,
    ) -> Response {
        AlterPartitionResponse { error: None, partitions: results.into_iter().collect() }.into()
    }
}

impl super::Message for AlterPartitionResponse {
    fn wire_size(&self) -> u64 {
        16 + 48 * self.partitions.len() as u64
    }
}

impl super::ControllerResponse for AlterPartitionResponse {
    fn refused(error: ErrorCode, _message: &str) -> Self {
        AlterPartitionResponse { error: Some(error), partitions: Vec::new() }
    }

    fn top_level_error(&self) -> Option<ErrorCode> {
        self.error
    }
}
