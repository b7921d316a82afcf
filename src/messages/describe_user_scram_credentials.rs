//! DescribeUserScramCredentials (API key 50, KIP-554): an operator lists the mechanisms and iterations of users.

use super::api_error::ApiError;
use crate::command::OperatorError;
use crate::era::Release;
use std::collections::BTreeMap;
use std::sync::Arc;

/// The newest DescribeUserScramCredentials version of each release, from that release on.
pub const VERSIONS: &[(Release, i16)] = &[(Release::new(2, 7, 0), 0)];

/// The code of each SCRAM mechanism that a user has a credential for, with the iterations of that credential.
pub type Iterations = Vec<(i8, i32)>;

/// A DescribeUserScramCredentials request.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct DescribeUserScramCredentialsRequest {
    /// The users. An empty list asks for all.
    pub users: Vec<Arc<str>>,
}

/// A DescribeUserScramCredentials response.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct DescribeUserScramCredentialsResponse {
    /// The credentials of each user, or the error of the whole request.
    pub outcome: Result<BTreeMap<Arc<str>, Result<Iterations, ApiError>>, OperatorError>,
}

small!(DescribeUserScramCredentialsRequest DescribeUserScramCredentialsResponse);
admin_response!(DescribeUserScramCredentialsResponse);
