//! Authorization, and the admin requests for ACLs, SCRAM credentials and quotas. Brokers and KRaft controllers both use
//! this module. Logins are in `broker/security/`.
//!
//! | file                                               | contents                                               |
//! |----------------------------------------------------|--------------------------------------------------------|
//! | `stored`                                           | a node's copy of the ACLs, credentials and quotas      |
//! | `access`                                           | whether a user may perform an operation (`Authorizer`) |
//! | `screening`                                        | the operations that each request needs                 |
//! | `refusal`                                          | the response to a request that is denied as a whole    |
//! | `withheld`                                         | adding the denied parts to a response, and hiding      |
//! | `acl_requests`, `scram_requests`, `quota_requests` | validating changes, and describing what is stored      |
//!
//! Brokers, controllers and the simulated admin tools are super users. Every client has the address 127.0.0.1.

mod access;
mod acl_requests;
mod quota_requests;
mod refusal;
mod scram_requests;
mod screening;
mod stored;
mod withheld;

pub use crate::common::acl::*;
pub use crate::common::entity::{CLIENT_ID, QuotaEntity, USER};
pub use crate::common::sasl::*;
pub(crate) use access::{Access, Denial};
#[cfg(feature = "wire")]
pub(crate) use refusal::message;
pub(crate) use screening::{KnownTopics, screen};
pub use stored::Stored;
pub(crate) use withheld::Withheld;

use crate::common::entity::EntityChanges;
use crate::messages::{Request, Response};

/// What a node must know to handle a change of ACLs, credentials or quotas.
#[derive(Copy, Clone, Debug)]
pub(crate) struct Capabilities {
    pub has_authorizer: bool,
    /// Whether the cluster can store SCRAM credentials.
    pub has_scram: bool,
}

impl Stored {
    /// Validates a request that changes ACLs, credentials or quotas. Returns the changes to store, and the response to
    /// send once they are stored.
    pub(crate) fn plan(&self, request: &Request, capabilities: Capabilities) -> (EntityChanges, Response) {
        let mut changes = EntityChanges::new();
        let response = match request {
            Request::CreateAcls(request) => self.create_acls(request, capabilities, &mut changes).into(),
            Request::DeleteAcls(request) => self.delete_acls(request, capabilities, &mut changes).into(),
            Request::AlterUserScramCredentials(request) => {
                self.alter_credentials(request, capabilities, &mut changes).into()
            }
            Request::AlterClientQuotas(request) => quota_requests::alter_quotas(request, &mut changes).into(),
            other => unreachable!("{:?} changes no entity", other.api()),
        };
        (changes, response)
    }
}
