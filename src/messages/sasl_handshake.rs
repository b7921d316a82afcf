//! SaslHandshake (API key 17, since 0.10.0, KIP-43): a client proposes a SASL mechanism.

use crate::era::Release;
use crate::error::ErrorCode;

/// Pairs of a Kafka release and the newest SaslHandshake version that it supports. That version also applies to later
/// releases, up to the next entry.
pub const VERSIONS: &[(Release, i16)] = &[(Release::FIRST, 0), (Release::new(1, 0, 0), 1)];

/// The releases that list `sasl.enabled.mechanisms` when they reject a request.
const LISTS_MECHANISMS: &[(Release, Release)] = &[(Release::FIRST, Release::new(1, 1, 0))];

/// A SaslHandshake request.
#[derive(Clone, PartialEq, Eq, Default, Debug)]
pub struct SaslHandshakeRequest {
    /// The name of the mechanism.
    pub(crate) mechanism: std::sync::Arc<str>,
}

/// A SaslHandshake response.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct SaslHandshakeResponse {
    /// The error with which the broker rejects the request, or the code 0.
    pub error: ErrorCode,
    /// The SASL mechanisms that the broker has enabled.
    pub mechanisms: Vec<String>,
}

impl super::Message for SaslHandshakeRequest {
    fn wire_size(&self) -> u64 {
        24
    }
}

impl SaslHandshakeResponse {
    /// Returns the response on a connection that cannot log in. `enabled` is `sasl.enabled.mechanisms`, if it is set.
    pub(crate) fn unexpected(release: Release, enabled: Option<&str>) -> SaslHandshakeResponse {
        let enabled = enabled.unwrap_or("GSSAPI").split(',').map(|name| name.trim().to_owned());
        let mechanisms = enabled.filter(|_| release.is_in(LISTS_MECHANISMS)).collect();
        SaslHandshakeResponse { error: ErrorCode::ILLEGAL_SASL_STATE, mechanisms }
    }
}

impl super::Message for SaslHandshakeResponse {
    fn wire_size(&self) -> u64 {
        24
    }
}
