//! LeaderAndIsr (API key 4): the controller sends a broker the leader and ISR of partitions that it leads or follows.
//!
//! The table lists notable fields, the first request version that has each, and its purpose.
//!
//! | field            | since       | purpose                                                               |
//! |------------------|-------------|-----------------------------------------------------------------------|
//! | controller_epoch | 0           | lets the broker reject a request from a stale controller              |
//! | leader_epoch     | 0           | lets the broker reject an outdated leader and ISR of a partition      |
//! | is_new           | 1 (KIP-112) | marks a new replica, which the broker may create in any log directory |
//! | broker_epoch     | 2 (KIP-380) | lets the broker reject a request that was sent before it restarted    |
//! | adding, removing | 3 (KIP-455) | the replicas that an ongoing reassignment adds and removes            |
//! | topic_ids        | 5 (KIP-516) | keeps the broker from using a deleted topic's log for a new topic     |
//!
//! Left out: the leader recovery state (KIP-704, version 6), the request type (full or incremental), and the use of
//! this request by a KRaft controller.

use crate::endpoint::Endpoint;
use crate::era::Release;
use crate::error::ErrorCode;
use crate::ids::{
    BrokerEpoch, BrokerId, ControllerEpoch, LeaderEpoch, Topic, TopicId, TopicPartition, ZkVersion,
};

/// Pairs of a Kafka release and the newest LeaderAndIsr version that it supports. That version also applies to later
/// releases, until the next listed release.
pub const VERSIONS: &[(Release, i16)] = &[
    (Release::new_0(10, 2, 0), 0),
    (Release::new(1, 0, 0), 1),
    (Release::new(2, 2, 0), 2),
    (Release::new(2, 4, 0), 4),
    (Release::new(2, 8, 0), 5),
    (Release::new(3, 2, 0), 6),
    (Release::new(3, 4, 0), 7),
];

/// A LeaderAndIsr request.
#[derive(Clone, PartialEq, Debug)]
pub struct LeaderAndIsrRequest {
    /// The controller that sends the request.
    pub controller: BrokerId,
    /// The controller epoch of the sender.
    pub controller_epoch: ControllerEpoch,
    /// The broker epoch of the receiving broker, as the controller knows it.
    pub broker_epoch: Option<BrokerEpoch>,
    /// The current leader, ISR and replicas of each partition.
    pub partitions: Vec<LeaderAndIsrPartition>,
    /// The ids of the partitions' topics (from version 5 on).
    pub topic_ids: Vec<(Topic, TopicId)>,
    /// The live brokers that lead the partitions in this request, each with its listener for brokers.
    pub live_leaders: Vec<(BrokerId, Endpoint)>,
}

/// The leader, ISR and replicas of one partition, as the controller decided them.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct LeaderAndIsrPartition {
    /// The partition that this state belongs to.
    pub partition: TopicPartition,
    /// The epoch of the controller that last changed the partition's leader or ISR.
    pub controller_epoch: ControllerEpoch,
    /// The partition's leader, or [`BrokerId::NONE`] if it has no leader.
    pub leader: BrokerId,
    /// The partition's leader epoch.
    pub leader_epoch: LeaderEpoch,
    /// The partition's in-sync replicas, in the order in which real Kafka would list them.
    pub isr: Vec<BrokerId>,
    /// The ZooKeeper version of the partition's state znode. The AlterPartition API calls this value the partition
    /// epoch.
    pub zk_version: ZkVersion,
    /// Assigned replicas, preferred leader first.
    pub replicas: Vec<BrokerId>,
    /// Replicas being added by a reassignment (from version 3 on).
    pub adding: Vec<BrokerId>,
    /// Replicas being removed by a reassignment (from version 3 on).
    pub removing: Vec<BrokerId>,
    /// Whether the replica is new on this broker (from version 1 on).
    pub is_new: bool,
}

/// A LeaderAndIsr response.
#[derive(Clone, PartialEq, Debug)]
pub struct LeaderAndIsrResponse {
    /// The error of the whole request, if any: STALE_CONTROLLER_EPOCH or STALE_BROKER_EPOCH.
    pub error: Option<ErrorCode>,
    /// The error of each partition, if any.
    pub partitions: Vec<(TopicPartition, Option<ErrorCode>)>,
}

impl super::Message for LeaderAndIsrRequest {
    fn for_version(mut self, version: i16) -> LeaderAndIsrRequest {
        if version < 2 {
            self.broker_epoch = None;
        }
        if version < 5 {
            self.topic_ids.clear();
        }
        for partition in &mut self.partitions {
            if version < 1 {
                partition.is_new = false;
            }
            if version < 3 {
                partition.adding.clear();
                partition.removing.clear();
            }
        }
        self
    }

    fn wire_size(&self) -> u64 {
        let partition = |partition: &LeaderAndIsrPartition| {
            40 + 4 * (partition.isr.len() + partition.replicas.len()) as u64
        };
        32 + self.partitions.iter().map(partition).sum::<u64>() + 24 * self.live_leaders.len() as u64
    }
}

impl super::Message for LeaderAndIsrResponse {
    fn wire_size(&self) -> u64 {
        16 + 24 * self.partitions.len() as u64
    }
}
