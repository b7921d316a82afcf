//! CreateAcls, DeleteAcls and DescribeAcls (`AclApis`, `AclControlManager`).

use super::{Capabilities, Stored};
use crate::command::{OperatorError, refuse};
use crate::common::acl::{Acl, AclFilter, CLUSTER_NAME, ResourceType};
use crate::common::entity::{ACL, EntityChanges};
use crate::error::ErrorCode;
use crate::messages::api_error::ApiError;
use crate::messages::create_acls::{CreateAclsRequest, CreateAclsResponse};
use crate::messages::delete_acls::{DeleteAclsRequest, DeleteAclsResponse};
use crate::messages::describe_acls::DescribeAclsResponse;

/// The most ACLs in a simulated cluster.
const MOST_ACLS: usize = 10_000;

fn check_authorizer(capabilities: Capabilities) -> Result<(), OperatorError> {
    let disabled = || OperatorError::new(ErrorCode::SECURITY_DISABLED, "No Authorizer is configured.");
    capabilities.has_authorizer.then_some(()).ok_or_else(disabled)
}

impl Acl {
    /// Adds the change that stores or removes this ACL to `changes`.
    pub(crate) fn change(&self, is_stored: bool, changes: &mut EntityChanges) {
        changes.insert(Acl::entity(self.id()), [(ACL.to_owned(), is_stored.then(|| self.to_text()))].into());
    }

    /// Returns why Kafka does not store this ACL, if it does not.
    fn objection(&self) -> Option<String> {
        if self.resource_type == ResourceType::Cluster && &*self.name != CLUSTER_NAME {
            Some(format!("The only valid name for the CLUSTER resource is {CLUSTER_NAME}"))
        } else if self.name.is_empty() {
            Some("Invalid empty resource name".to_owned())
        } else {
            let principal = &self.principal;
            (!principal.contains(':'))
                .then(|| format!("The principal `{principal}` has no type, such as `User:`."))
        }
    }
}

impl Stored {
    pub(super) fn create_acls(
        &self,
        request: &CreateAclsRequest,
        capabilities: Capabilities,
        changes: &mut EntityChanges,
    ) -> CreateAclsResponse {
        let stored = self.acls().count();
        let create = |acl: &Acl| match acl.objection() {
            Some(message) => Some(ApiError::new(ErrorCode::INVALID_REQUEST, message)),
            None if self.entities.contains_key(&Acl::entity(acl.id())) => None,
            None if stored + changes.len() >= MOST_ACLS => Some(ApiError::new(
                ErrorCode::POLICY_VIOLATION,
                format!("Trial allows at most {MOST_ACLS} ACLs."),
            )),
            None => {
                acl.change(true, changes);
                None
            }
        };
        let acls: Option<Vec<Acl>> = request.creations.iter().map(AclFilter::exact).collect();
        let outcome = check_authorizer(capabilities).and_then(|()| match acls {
            Some(acls) => Ok(acls.iter().map(create).collect()),
            None => refuse(ErrorCode::UNKNOWN_SERVER_ERROR, "A field of a new ACL cannot be ANY or MATCH."),
        });
        CreateAclsResponse { outcome }
    }

    pub(super) fn delete_acls(
        &self,
        request: &DeleteAclsRequest,
        capabilities: Capabilities,
        changes: &mut EntityChanges,
    ) -> DeleteAclsResponse {
        let outcome = check_authorizer(capabilities).and_then(|()| {
            let mut all = Vec::new();
            let mut count = 0;
            for filter in &request.filters {
                let selected = self.selected(filter);
                count += selected.len();
                if count > MOST_ACLS {
                    return refuse(
                        ErrorCode::INVALID_REQUEST,
                        format!("The filters select over {MOST_ACLS} ACLs."),
                    );
                }
                all.push(selected);
            }
            Ok(all)
        });
        outcome.iter().flatten().flatten().for_each(|acl| acl.change(false, changes));
        DeleteAclsResponse { outcome }
    }

    pub(crate) fn describe_acls(&self, filter: &AclFilter, has_authorizer: bool) -> DescribeAclsResponse {
        match has_authorizer {
            true => DescribeAclsResponse { error: ErrorCode::NONE, message: "", acls: self.selected(filter) },
            false => DescribeAclsResponse::refused(
                ErrorCode::SECURITY_DISABLED,
                "No Authorizer is configured on the broker",
            ),
        }
    }

    fn selected(&self, filter: &AclFilter) -> Vec<Acl> {
        self.acls().filter(|acl| filter.selects(acl)).cloned().collect()
    }
}
