//! DeleteAcls (API key 31, KIP-140): an operator removes the ACLs that filters select.

use crate::command::OperatorError;
use crate::common::acl::{Acl, AclFilter};
use crate::era::Release;

/// The newest DeleteAcls version of each release, from that release on.
pub const VERSIONS: &[(Release, i16)] = &[
    (Release::new_0(11, 0, 0), 0),
    (Release::new(2, 0, 0), 1),
    (Release::new(2, 5, 0), 2),
    (Release::new(3, 3, 0), 3),
];

/// A DeleteAcls request.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct DeleteAclsRequest {
    /// The filters.
    pub filters: Vec<AclFilter>,
}

/// A DeleteAcls response.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct DeleteAclsResponse {
    /// The ACLs that each filter has removed, or the error of the whole request.
    pub outcome: Result<Vec<Vec<Acl>>, OperatorError>,
}

small!(DeleteAclsRequest DeleteAclsResponse);
admin_response!(DeleteAclsResponse);
