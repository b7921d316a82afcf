//! The admin calls about ACLs. The brokers need an `authorizer.class.name` for them.

use super::{AclBinding, AclBindingFilter, Admin};
use crate::library::clients::Error;
use kafka::common::acl::Acl;
use kafka::messages::delete_acls::DeleteAclsResponse;
use kafka::messages::describe_acls::DescribeAclsResponse;
use simulator::language::grammar::step::admin_calls::AdminOperation;
use std::collections::BTreeSet;

/// Returns the ACLs sorted, and each once.
fn bindings(acls: impl IntoIterator<Item = Acl>) -> Vec<AclBinding> {
    let binding = |acl: Acl| AclBinding {
        resource_type: acl.resource_type.into(),
        name: acl.name.to_string(),
        pattern_type: acl.pattern.into(),
        principal: acl.principal.to_string(),
        host: acl.host.to_string(),
        operation: acl.operation.into(),
        permission_type: acl.permission.into(),
    };
    Vec::from_iter(BTreeSet::from_iter(acls.into_iter().map(binding)))
}

impl Admin {
    /// Adds ACLs. The brokers learn of them a moment later.
    pub async fn create_acls(&self, acls: impl IntoIterator<Item = AclBinding>) -> Result<(), Error> {
        self.change(Ok(AdminOperation::CreateAcls(acls.into_iter().collect()))).await
    }

    /// Returns the ACLs that a filter selects, as one broker knows them.
    pub async fn describe_acls(&self, filter: AclBindingFilter) -> Result<Vec<AclBinding>, Error> {
        let described: DescribeAclsResponse = self.ask(Ok(AdminOperation::DescribeAcls(filter))).await?;
        Ok(bindings(described.acls))
    }

    /// Removes the ACLs that any of the filters selects, and returns them.
    pub async fn delete_acls(
        &self,
        filters: impl IntoIterator<Item = AclBindingFilter>,
    ) -> Result<Vec<AclBinding>, Error> {
        let deleted: DeleteAclsResponse =
            self.ask(Ok(AdminOperation::DeleteAcls(filters.into_iter().collect()))).await?;
        Ok(bindings(deleted.outcome.expect("an error fails the call").into_iter().flatten()))
    }
}
