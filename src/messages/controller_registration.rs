//! ControllerRegistration (API key 70, KIP-919): the process of a controller tells the active one that it is there, and what it supports.
//!
//! Left out: where it listens, the move from ZooKeeper.

use crate::era::Release;
use crate::error::KafkaError;
use crate::ids::{BrokerId, IncarnationId};
use crate::metadata::records::ControllerFeature;

/// First release and newest version, ascending.
pub const VERSIONS: &[(Release, i16)] = &[(Release::new(3, 7, 0), 0)];

/// A ControllerRegistration request.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct ControllerRegistrationRequest {
    /// The controller.
    pub controller: BrokerId,
    /// Its process.
    pub incarnation: IncarnationId,
    /// The levels of features that it supports.
    pub features: Vec<ControllerFeature>,
}

/// A ControllerRegistration response.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct ControllerRegistrationResponse {
    /// Why not.
    pub error: Option<KafkaError>,
}

impl ControllerRegistrationRequest {
    /// About how many bytes.
    pub fn wire_size(&self) -> u64 {
        160
    }
}

impl ControllerRegistrationResponse {
    /// About how many bytes.
    pub fn wire_size(&self) -> u64 {
        16
    }
}

same_in_all_versions!(ControllerRegistrationRequest);

impl super::ControllerResponse for ControllerRegistrationResponse {
    fn refused(error: KafkaError, _message: &str) -> Self {
        ControllerRegistrationResponse { error: Some(error) }
    }

    fn top_level_error(&self) -> Option<KafkaError> {
        self.error
    }
}
