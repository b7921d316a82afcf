//! DescribeAcls (API key 29, since 0.11, KIP-140): an admin client lists access control rules.
//!
//! A simulated broker has no authorizer, so it answers SECURITY_DISABLED as Kafka then does, whatever the filter is.

use crate::era::Release;
use crate::error::ErrorCode;

/// Pairs of a Kafka release and the newest DescribeAcls version that it supports. That version also applies to later
/// releases, until the next listed release.
pub const VERSIONS: &[(Release, i16)] = &[
    (Release::new_0(11, 0, 0), 0),
    (Release::new(2, 0, 0), 1),
    (Release::new(2, 5, 0), 2),
    (Release::new(3, 3, 0), 3),
];

/// A DescribeAcls request.
#[derive(Clone, PartialEq, Eq, Default, Debug)]
#[non_exhaustive]
pub struct DescribeAclsRequest {}

/// A DescribeAcls response.
#[derive(Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub struct DescribeAclsResponse {
    /// The error with which the broker rejects the request.
    pub error: ErrorCode,
    /// The message of the error.
    pub message: &'static str,
}

impl DescribeAclsRequest {
    /// Returns the approximate size of the message on the wire, in bytes.
    pub fn wire_size(&self) -> u64 {
        24
    }
}

impl DescribeAclsResponse {
    /// Returns the response of a broker that has no authorizer.
    pub(crate) fn without_authorizer() -> DescribeAclsResponse {
        let message = "No Authorizer is configured on the broker";
        DescribeAclsResponse { error: ErrorCode::SECURITY_DISABLED, message }
    }

    /// Returns the approximate size of the message on the wire, in bytes.
    pub fn wire_size(&self) -> u64 {
        64
    }
}

same_in_all_versions!(DescribeAclsRequest);
