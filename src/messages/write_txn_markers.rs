//! WriteTxnMarkers (API key 27): the transaction coordinator requests a broker to write commit or abort markers to
//! partitions that the broker leads.
//!
//! An operator aborts a hanging transaction with the same request (KIP-664).
//!
//! Version 2 (KIP-1228) carries the `transaction.version` of the transaction. The leader uses it to reject a delayed
//! marker that would otherwise end the producer's next transaction.

use crate::era::Release;
use crate::error::ErrorCode;
use crate::ids::{ProducerIdAndEpoch, TopicPartition};

/// Pairs of a Kafka release and the newest WriteTxnMarkers version that it supports. A release that is not listed uses
/// the closest earlier entry.
pub const VERSIONS: &[(Release, i16)] =
    &[(Release::new_0(11, 0, 0), 0), (Release::new(2, 8, 0), 1), (Release::new(4, 2, 0), 2)];

/// The commit or abort marker of one transaction.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct TxnMarker {
    /// The producer id and epoch of the transaction.
    pub producer: ProducerIdAndEpoch,
    /// True for a commit marker, false for an abort marker.
    pub committed: bool,
    /// The epoch of the coordinator that sends the marker.
    pub coordinator_epoch: i32,
    /// The `transaction.version` level of the transaction. Only WriteTxnMarkers version 2 and later have this field.
    pub transaction_version: i16,
    /// The partitions to write the marker to.
    pub partitions: Vec<TopicPartition>,
}

/// A WriteTxnMarkers request.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct WriteTxnMarkersRequest {
    /// One marker for each transaction.
    pub markers: Vec<TxnMarker>,
}

/// The result of writing one transaction's commit or abort marker: each partition with its error, if any.
pub type MarkerResult = Vec<(TopicPartition, Option<ErrorCode>)>;

/// A WriteTxnMarkers response.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct WriteTxnMarkersResponse {
    /// For each marker, in request order: the producer id, and the result for each partition.
    pub markers: Vec<(i64, MarkerResult)>,
}

impl super::Message for WriteTxnMarkersRequest {
    fn for_version(mut self, version: i16) -> WriteTxnMarkersRequest {
        if version < 2 {
            self.markers.iter_mut().for_each(|marker| marker.transaction_version = 0);
        }
        self
    }

    fn wire_size(&self) -> u64 {
        16 + self.markers.iter().map(|marker| 24 + 16 * marker.partitions.len() as u64).sum::<u64>()
    }
}

impl super::Message for WriteTxnMarkersResponse {
    fn wire_size(&self) -> u64 {
        16 + self.markers.iter().map(|(_, partitions)| 8 + 16 * partitions.len() as u64).sum::<u64>()
    }
}
