//! SaslAuthenticate (API key 36, KIP-152): a client sends one token of its SASL mechanism. A token may hold a password,
//! so a simulated broker gets only what the server has found in it. After version 0 of SaslHandshake, clients send
//! their tokens without a request header. Those become this request too, also in releases without the API.

use super::api_error::ApiError;
use crate::common::sasl::Credential;
use crate::era::Release;
use crate::time::{Micros, Timestamp};
use std::sync::Arc;

/// The newest SaslAuthenticate version of each release, from that release on.
pub const VERSIONS: &[(Release, i16)] =
    &[(Release::new(1, 0, 0), 0), (Release::new(2, 2, 0), 1), (Release::new(2, 5, 0), 2)];

/// A SASL token without its secret.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Claim {
    /// The first message of SCRAM, which names the user.
    User(Arc<str>),
    /// A PLAIN password or a SCRAM proof that is right for this user.
    Verified(Arc<str>),
    /// A right SCRAM proof, whose nonce has further text before it. librdkafka before 2.6.1 sends that.
    LongerNonce(Arc<str>),
    /// A well-formed OAUTHBEARER token.
    Token {
        /// The claim `sub`.
        user: Arc<str>,
        /// The claim `iat`.
        issued: Option<Timestamp>,
        /// The claim `exp`.
        expires: Timestamp,
    },
    /// An OAUTHBEARER token that cannot be read.
    InvalidToken,
    /// Anything else, such as a wrong password.
    Refused {
        /// The user that the client has named, if the cluster knows that name.
        user: Option<Arc<str>>,
        /// The message for the client, if the mechanism has its own.
        message: Option<Arc<str>>,
    },
}

/// The state of a login that has not failed.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub enum Progress {
    /// The client must prove that it knows the password of this credential.
    Challenged(Credential),
    /// The OAUTHBEARER token is invalid. The login fails when the client has confirmed that.
    InvalidToken,
    /// The client has logged in, and must do so again within this time, if there is one.
    LoggedIn(Option<Micros>),
}

/// A SaslAuthenticate request.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct SaslAuthenticateRequest {
    /// What the token says.
    pub claim: Claim,
}

/// A SaslAuthenticate response.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct SaslAuthenticateResponse {
    /// How the login continues, or the error after which the broker closes the connection.
    pub outcome: Result<Progress, ApiError>,
}

impl SaslAuthenticateResponse {
    /// Returns the response on a connection that is not logging in.
    pub(crate) fn unexpected() -> SaslAuthenticateResponse {
        let message = "SaslAuthenticate request received after successful authentication";
        SaslAuthenticateResponse {
            outcome: Err(ApiError::new(crate::error::ErrorCode::ILLEGAL_SASL_STATE, message)),
        }
    }
}

small!(SaslAuthenticateRequest SaslAuthenticateResponse);
