//! Gives the checkers the requests and responses of real clients.

use super::World;
use super::facts::EventId;
use kafka::ids::{CallId, ConnectionId, NodeId};
use kafka::messages::{Request, Response};

/// Something that a real client has sent or received.
#[derive(Copy, Clone, Debug)]
pub(crate) enum ExternalTraffic<'a> {
    /// The client's node was added to the cluster.
    Joined,
    /// A request leaves the client.
    Request { connection: ConnectionId, call: CallId, broker: NodeId, version: i16, request: &'a Request },
    /// A response reaches the client.
    Response { connection: ConnectionId, call: CallId, response: &'a Response },
    /// A connection has ended. Its unanswered requests may still reach the broker.
    Closed { connection: ConnectionId },
}

impl World {
    /// Called during `event` for what the external node `node` sends or receives.
    pub(crate) fn observe_external(&mut self, _node: NodeId, _event: EventId, _traffic: ExternalTraffic<'_>) {
    }
}
