//! UnregisterBroker (API key 64, KIP-631): an operator removes the registration of a broker that has left the cluster.
//! Any broker accepts the request and forwards it to the active controller.

use crate::command::OperatorError;
use crate::era::Release;
use crate::ids::BrokerId;

/// Pairs of a Kafka release and the newest UnregisterBroker version that it and later releases support.
pub const VERSIONS: &[(Release, i16)] = &[(Release::new(2, 8, 0), 0)];

/// An UnregisterBroker request.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct UnregisterBrokerRequest {
    /// The broker to unregister.
    pub broker: BrokerId,
}

/// An UnregisterBroker response.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct UnregisterBrokerResponse {
    /// Success, or the error with which the request was rejected.
    pub outcome: Result<(), OperatorError>,
}

impl super::Message for UnregisterBrokerRequest {
    fn wire_size(&self) -> u64 {
        32
    }
}

impl super::Message for UnregisterBrokerResponse {
    fn wire_size(&self) -> u64 {
        48
    }
}

admin_response!(UnregisterBrokerResponse);
