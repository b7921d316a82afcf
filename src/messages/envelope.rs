//! Envelope (KIP-590): a KRaft broker forwards a client's admin request to the controller together with the client's
//! user, so that the controller authorizes it. In a cluster without an authorizer, requests are forwarded unwrapped.

use super::Request;
use std::sync::Arc;

/// A forwarded request. Its API, version and response are those of the request inside.
#[derive(Clone, PartialEq, Debug)]
pub struct Envelope {
    /// The user that has sent the request.
    pub user: Arc<str>,
    /// The client's request.
    pub request: Request,
}
