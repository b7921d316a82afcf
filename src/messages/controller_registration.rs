//! ControllerRegistration (API key 70, KIP-919): a controller process registers with the active controller, and reports
//! the features that it supports.
//!
//! Left out: listeners, and the migration from ZooKeeper.

use crate::era::Release;
use crate::error::ErrorCode;
use crate::ids::{BrokerId, IncarnationId};
use crate::metadata::records::ControllerFeature;

/// Pairs of a Kafka release and the newest ControllerRegistration version that it supports. That version also applies
/// to later releases, until the next listed release.
pub const VERSIONS: &[(Release, i16)] = &[(Release::new(3, 7, 0), 0)];

/// A ControllerRegistration request.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct ControllerRegistrationRequest {
    /// The controller that registers.
    pub controller: BrokerId,
    /// The incarnation id of the controller process.
    pub incarnation: IncarnationId,
    /// The feature levels that the controller supports.
    pub features: Vec<ControllerFeature>,
}

/// A ControllerRegistration response.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct ControllerRegistrationResponse {
    /// The error, if the registration was rejected.
    pub error: Option<ErrorCode>,
}

impl super::Message for ControllerRegistrationRequest {
    fn wire_size(&self) -> u64 {
        160
    }
}

impl super::Message for ControllerRegistrationResponse {
    fn wire_size(&self) -> u64 {
        16
    }
}

impl super::ControllerResponse for ControllerRegistrationResponse {
    fn refused(error: ErrorCode, _message: &str) -> Self {
        ControllerRegistrationResponse { error: Some(error) }
    }

    fn top_level_error(&self) -> Option<ErrorCode> {
        self.error
    }
}
