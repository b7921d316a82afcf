//! InitProducerId (API key 22, KIP-98): a producer requests a producer id and an epoch.
//!
//! A producer that is only idempotent sends the request to any broker, and gets an unused id. A producer with a
//! `transactional.id` sends it to its coordinator, which returns the same producer id with a higher epoch. That fences
//! all earlier producers with this transactional id.
//!
//! The table lists notable fields, the first API version that has each, and its purpose.
//!
//! | field             | since       | purpose                                                               |
//! |-------------------|-------------|-----------------------------------------------------------------------|
//! | transactional_id  | 0           | identifies a producer across restarts; null without transactions      |
//! | timeout           | 0           | how long a transaction may last                                       |
//! | producer          | 3 (KIP-360) | the producer's current id and epoch, to request an epoch bump         |
//! | response.producer | 0           | the producer id and epoch that every batch carries                    |

use crate::era::Release;
use crate::error::ErrorCode;
use crate::ids::ProducerIdAndEpoch;
use crate::time::Micros;
use std::sync::Arc;

/// Pairs of a Kafka release and the newest InitProducerId version that it supports. That version also applies to later
/// releases, until the next listed release.
pub const VERSIONS: &[(Release, i16)] = &[
    (Release::new_0(11, 0, 0), 0),
    (Release::new(2, 0, 0), 1),
    (Release::new(2, 4, 0), 2),
    (Release::new(2, 5, 0), 3),
    (Release::new(2, 7, 0), 4),
    (Release::new(3, 8, 0), 5),
];

/// The first version of InitProducerId that carries the producer's current id and epoch.
pub const CARRIES_PRODUCER: i16 = 3;

/// An InitProducerId request.
#[derive(Clone, PartialEq, Eq, Default, Debug)]
pub struct InitProducerIdRequest {
    /// The producer's `transactional.id`.
    pub transactional_id: Option<Arc<str>>,
    /// How long a transaction may stay open (`transaction.timeout.ms`).
    pub timeout: Micros,
    /// The producer's current id and epoch, if it has them (from version 3 on).
    pub producer: Option<ProducerIdAndEpoch>,
}

/// An InitProducerId response.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub struct InitProducerIdResponse {
    /// The producer id and epoch that are assigned to the producer, or an error.
    pub producer: Result<ProducerIdAndEpoch, ErrorCode>,
}

impl super::Message for InitProducerIdRequest {
    fn for_version(mut self, version: i16) -> InitProducerIdRequest {
        if version < CARRIES_PRODUCER {
            self.producer = None;
        }
        self
    }

    fn wire_size(&self) -> u64 {
        24 + self.transactional_id.as_ref().map_or(0, |id| id.len() as u64)
    }
}

impl super::Message for InitProducerIdResponse {
    fn wire_size(&self) -> u64 {
        24
    }
}
