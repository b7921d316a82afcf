//! UnregisterController (API key 94, KIP-1312): an operator removes the registration of a controller that has left the
//! cluster.

use crate::command::OperatorError;
use crate::era::Release;
use crate::ids::BrokerId;

/// The newest UnregisterController version of each release, from that release on.
pub const VERSIONS: &[(Release, i16)] = &[(Release::new(4, 4, 0), 0)];

/// An UnregisterController request.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct UnregisterControllerRequest {
    /// The controller's node id.
    pub controller: BrokerId,
}

/// An UnregisterController response.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct UnregisterControllerResponse {
    /// Success, or the error with which the request was rejected.
    pub outcome: Result<(), OperatorError>,
}

small!(UnregisterControllerRequest UnregisterControllerResponse);
admin_response!(UnregisterControllerResponse);
