//! Fetch (API key 1) with the fields that [`FetchRequest`] lacks. Its response is a `FetchResponse`.
//!
//! Internal: not covered by the compatibility promise.

use super::Request;
use super::fetch::FetchRequest;

/// The first version of Fetch that has the cluster id (KIP-595).
const HAS_CLUSTER_ID: i16 = 12;

/// A Fetch request with all fields.
#[derive(Clone, PartialEq, Debug)]
#[non_exhaustive]
pub struct CompleteFetchRequest {
    /// The fields that every Fetch request has.
    pub fetch: FetchRequest,
    /// The sender's cluster id, in a fetch of the metadata log. A Raft client omits the id if it is the quorum's.
    pub cluster_id: Option<&'static str>,
}

impl CompleteFetchRequest {
    /// Creates a request without a cluster id.
    #[inline]
    pub(crate) fn new(fetch: FetchRequest) -> CompleteFetchRequest {
        CompleteFetchRequest { fetch, cluster_id: None }
    }

    /// Drops the fields that this version of the API does not have.
    pub(super) fn for_version(mut self: Box<Self>, version: i16) -> Box<Self> {
        self.fetch.keep_to(version);
        self.cluster_id.take_if(|_| version < HAS_CLUSTER_ID);
        self
    }
}

impl Request {
    /// Returns the common fields of a Fetch request in either form.
    ///
    /// Internal: not covered by the compatibility promise.
    #[doc(hidden)]
    #[inline]
    pub fn as_fetch(&self) -> Option<&FetchRequest> {
        match self {
            Request::Fetch(fetch) => Some(fetch),
            Request::CompleteFetch(complete) => Some(&complete.fetch),
            _ => None,
        }
    }
}
