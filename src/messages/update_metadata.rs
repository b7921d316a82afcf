//! UpdateMetadata (API key 6): the controller sends a broker the state of partitions and the list of live brokers.
//!
//! A broker builds its Metadata responses from this data. As a follower, it fetches only from a leader that is listed
//! as live.
//!
//! The table lists notable fields, the first request version that has each, and its purpose.
//!
//! | field              | since          | purpose                                                            |
//! |--------------------|----------------|--------------------------------------------------------------------|
//! | offline_replicas   | 4 (KIP-112)    | replicas whose disk or broker is down                              |
//! | broker_epoch       | 5 (KIP-380)    | rejects a request for an earlier broker incarnation                 |
//! | topic_ids          | 7 (KIP-516)    | distinguishes a topic from an earlier one of the same name          |

use crate::endpoint::Endpoints;
use crate::era::Release;
use crate::error::ErrorCode;
use crate::ids::{BrokerEpoch, BrokerId, ControllerEpoch, Topic, TopicId};
use crate::messages::leader_and_isr::LeaderAndIsrPartition;
use std::sync::Arc;

/// Pairs of a Kafka release and the newest UpdateMetadata version that it supports. A release that is not listed uses
/// the closest earlier entry.
pub const VERSIONS: &[(Release, i16)] = &[
    (Release::new_0(10, 2, 0), 3),
    (Release::new(1, 0, 0), 4),
    (Release::new(2, 2, 0), 5),
    (Release::new(2, 4, 0), 6),
    (Release::new(2, 8, 0), 7),
    (Release::new(3, 4, 0), 8),
];

/// An UpdateMetadata request.
#[derive(Clone, PartialEq, Debug)]
pub struct UpdateMetadataRequest {
    /// The controller that sends the request.
    pub controller: BrokerId,
    /// The controller epoch of the sender.
    pub controller_epoch: ControllerEpoch,
    /// The broker epoch of the receiving broker, as the controller knows it (KIP-380).
    pub broker_epoch: Option<BrokerEpoch>,
    /// The partitions that changed. A leader of -2 (`LeaderDuringDelete`) means that the topic is being deleted.
    pub partitions: Vec<LeaderAndIsrPartition>,
    /// The ids of the partitions' topics, for the topics that have one.
    pub topic_ids: Vec<(Topic, TopicId)>,
    /// All live brokers, with their listeners.
    pub live_brokers: Vec<(BrokerId, Endpoints)>,
    /// The rack of each broker that has one.
    pub racks: Vec<(BrokerId, Arc<str>)>,
}

/// An UpdateMetadata response.
#[derive(Clone, PartialEq, Debug)]
pub struct UpdateMetadataResponse {
    /// The error of the whole request, if any: STALE_CONTROLLER_EPOCH or STALE_BROKER_EPOCH.
    pub error: Option<ErrorCode>,
}

impl super::Message for UpdateMetadataRequest {
    fn for_version(mut self, version: i16) -> UpdateMetadataRequest {
        if version < 5 {
            self.broker_epoch = None;
        }
        if version < 7 {
            self.topic_ids.clear();
        }
        self
    }

    fn wire_size(&self) -> u64 {
        let partition = |partition: &LeaderAndIsrPartition| {
            40 + 4 * (partition.isr.len() + partition.replicas.len()) as u64
        };
        32 + self.partitions.iter().map(partition).sum::<u64>() + 24 * self.live_brokers.len() as u64
    }
}

impl super::Message for UpdateMetadataResponse {
    fn wire_size(&self) -> u64 {
        8
    }
}
