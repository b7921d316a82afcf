//! ControlledShutdown (API key 7): a broker that is about to stop requests the controller to move its leaderships to
//! other brokers.
//!
//! | field                       | since         | purpose                                                     |
//! |-----------------------------|---------------|-------------------------------------------------------------|
//! | broker_epoch                | 2 (KIP-380)   | a retry from an earlier incarnation is rejected              |

use crate::era::Release;
use crate::error::ErrorCode;
use crate::ids::{BrokerEpoch, BrokerId, TopicPartition};

/// Pairs of a Kafka release and the newest ControlledShutdown version that it supports. That version also applies to
/// later releases, until the next listed release.
pub const VERSIONS: &[(Release, i16)] =
    &[(Release::new_0(10, 2, 0), 1), (Release::new(2, 2, 0), 2), (Release::new(2, 4, 0), 3)];

/// A ControlledShutdown request.
#[derive(Clone, PartialEq, Debug)]
pub struct ControlledShutdownRequest {
    /// The broker that wants to stop.
    pub broker: BrokerId,
    /// The broker epoch of the sender (from version 2 on).
    pub broker_epoch: Option<BrokerEpoch>,
}

/// A ControlledShutdown response.
#[derive(Clone, PartialEq, Debug)]
pub struct ControlledShutdownResponse {
    /// The error, if the controller rejected the request.
    pub error: Option<ErrorCode>,
    /// The partitions that the broker still leads. The broker retries until there are none.
    pub remaining: Vec<TopicPartition>,
}

impl super::Message for ControlledShutdownRequest {
    fn for_version(mut self, version: i16) -> ControlledShutdownRequest {
        if version < 2 {
            self.broker_epoch = None;
        }
        self
    }

    fn wire_size(&self) -> u64 {
        16
    }
}

impl super::Message for ControlledShutdownResponse {
    fn wire_size(&self) -> u64 {
        16 + 24 * self.remaining.len() as u64
    }
}
