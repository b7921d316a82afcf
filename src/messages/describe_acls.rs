//! DescribeAcls (API key 29, since 0.11, KIP-140): an admin client lists access control rules.

use crate::common::acl::{Acl, AclFilter};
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
pub struct DescribeAclsRequest {
    /// Which ACLs to list.
    pub filter: AclFilter,
}

/// A DescribeAcls response.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct DescribeAclsResponse {
    /// The error with which the broker rejects the request, or the code 0.
    pub error: ErrorCode,
    /// The message of the error.
    pub message: &'static str,
    /// The ACLs that the filter selects.
    pub acls: Vec<Acl>,
}

impl super::Message for DescribeAclsRequest {
    fn wire_size(&self) -> u64 {
        24
    }
}

impl DescribeAclsResponse {
    pub(crate) fn refused(error: ErrorCode, message: &'static str) -> DescribeAclsResponse {
        DescribeAclsResponse { error, message, acls: Vec::new() }
    }
}

impl super::Message for DescribeAclsResponse {
    fn wire_size(&self) -> u64 {
        64
    }
}
