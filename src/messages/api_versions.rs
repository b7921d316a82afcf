//! ApiVersions (API key 18): a client asks which API versions and features a broker supports.
//!
//! Only real clients send this request. Simulated nodes learn the peer's release when they connect. The list of APIs is
//! not part of the response, because it depends on what the wire protocol translates.
//!
//! Left out: the check of the cluster id and node id in version 5.

use crate::era::Release;
use crate::error::ErrorCode;
use crate::ids::Offset;
use std::collections::BTreeMap;
use std::ops::RangeInclusive;
use std::sync::Arc;

/// Pairs of a Kafka release and the newest ApiVersions version that it supports. That version also applies to later
/// releases, until the next listed release.
pub const VERSIONS: &[(Release, i16)] = &[
    (Release::new_0(10, 2, 0), 0),
    (Release::new_0(11, 0, 0), 1),
    (Release::new(2, 0, 0), 2),
    (Release::new(2, 4, 0), 3),
    (Release::new(3, 9, 0), 4),
    (Release::new(4, 4, 0), 5),
];

/// An ApiVersions request.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct ApiVersionsRequest {
    /// The API of a client's request that needs no state of the broker, if this request is sent in its place.
    pub(crate) stands_for: Option<super::ApiKey>,
}

/// An ApiVersions response. A broker in ZooKeeper mode has no features.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct ApiVersionsResponse {
    /// The error, if the broker refuses the request.
    pub error: Option<ErrorCode>,
    /// The levels of each feature that the broker's release supports.
    pub supported_features: BTreeMap<Arc<str>, RangeInclusive<i16>>,
    /// The cluster's level of each feature, as far as the broker has read the metadata log.
    pub finalized_features: BTreeMap<Arc<str>, i16>,
    /// The offset up to which the broker has read the metadata log.
    pub finalized_features_epoch: Option<Offset>,
}

impl super::Message for ApiVersionsRequest {
    fn wire_size(&self) -> u64 {
        48
    }
}

impl super::Message for ApiVersionsResponse {
    fn wire_size(&self) -> u64 {
        512
    }
}
