//! CreateAcls (API key 30, KIP-140): an operator adds ACLs.

use super::api_error::ApiError;
use crate::command::OperatorError;
use crate::common::acl::AclFilter;
use crate::era::Release;

/// The newest CreateAcls version of each release, from that release on.
pub const VERSIONS: &[(Release, i16)] = &[
    (Release::new_0(11, 0, 0), 0),
    (Release::new(2, 0, 0), 1),
    (Release::new(2, 5, 0), 2),
    (Release::new(3, 3, 0), 3),
];

/// A CreateAcls request.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct CreateAclsRequest {
    /// The ACLs to add. A valid one leaves no field open.
    pub creations: Vec<AclFilter>,
}

/// A CreateAcls response.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct CreateAclsResponse {
    /// The error of each ACL, in request order, or the error of the whole request.
    pub outcome: Result<Vec<Option<ApiError>>, OperatorError>,
}

small!(CreateAclsRequest CreateAclsResponse);
admin_response!(CreateAclsResponse);
