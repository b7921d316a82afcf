//! AlterUserScramCredentials (API key 51, KIP-554): an operator adds, replaces and deletes SCRAM credentials.

use super::api_error::ApiError;
use crate::command::OperatorError;
use crate::era::Release;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

/// The newest AlterUserScramCredentials version of each release, from that release on.
pub const VERSIONS: &[(Release, i16)] = &[(Release::new(2, 7, 0), 0)];

/// The change of one credential.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct CredentialChange {
    /// The name of the user.
    pub user: Arc<str>,
    /// The code of the SCRAM mechanism.
    pub mechanism: i8,
    /// The iterations of the new credential, and the number under which the server keeps its keys. `None` deletes the
    /// credential.
    pub new: Option<(i32, u64)>,
}

/// An AlterUserScramCredentials request.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct AlterUserScramCredentialsRequest {
    /// The deletions, followed by the additions.
    pub changes: Vec<CredentialChange>,
    /// The users whose credentials exist without being stored. The broker fills this in; Kafka's request has no such
    /// field.
    pub initial_users: Arc<BTreeSet<Arc<str>>>,
}

/// An AlterUserScramCredentials response.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct AlterUserScramCredentialsResponse {
    /// The error of each user, or the error of the whole request.
    pub outcome: Result<BTreeMap<Arc<str>, Option<ApiError>>, OperatorError>,
}

small!(AlterUserScramCredentialsRequest AlterUserScramCredentialsResponse);
admin_response!(AlterUserScramCredentialsResponse);
