//! Identifies a request and its response.

use crate::base::nodes::Nodes;
use kafka::ids::NodeId;
use kafka::node::ReplyTo;

/// The parties of a request.
#[derive(Copy, Clone, PartialEq, Debug)]
pub struct Exchange {
    pub client: NodeId,
    pub server: NodeId,
    pub reply_to: ReplyTo,
}

impl Exchange {
    /// Returns whether a quota or a login keeps the arriving request from its handler. The broker's present state then
    /// does not decide the response.
    #[inline]
    pub(crate) fn is_held_back(self, nodes: &Nodes) -> bool {
        let broker = nodes.broker(self.server);
        broker.is_some_and(|broker| broker.holds_back_request(self.client, self.reply_to.connection))
    }
}
