//! Checks that a group coordinator forgets no request.
//!
//! The coordinator of KIP-848 delays a response only until the writes to its partition are committed or have failed. A
//! client hides a missing response by a retry after its timeout, so no liveness property would notice one.
//!
//! JoinGroup and SyncGroup are not checked, because they also wait for other members, nor is TxnOffsetCommit, which
//! waits for the transaction coordinator.

use crate::base::nodes::Nodes;
use crate::checkers::findings::{Context, report};
use crate::checkers::properties::member_fencing;
use crate::checkers::properties::requests::{group_of, partition_of_group};
use crate::history::observation::exchange::Exchange;
use kafka::ids::{NodeId, TopicPartition};
use kafka::messages::{ApiKey, Request};
use kafka::node::Effect;
use std::sync::Arc;

/// A request that its group coordinator has not answered yet.
#[derive(Clone)]
struct OwedResponse {
    exchange: Exchange,
    /// The incarnation of the coordinator's process.
    life: u32,
    api: ApiKey,
    group: Arc<str>,
    /// The group's partition of `__consumer_offsets`.
    partition: TopicPartition,
}

impl OwedResponse {
    /// Returns `None` if the check does not apply to the request.
    #[inline]
    fn of(exchange: Exchange, request: &Request, nodes: &Nodes) -> Option<OwedResponse> {
        let api = request.api();
        let may_wait = matches!(api, ApiKey::JoinGroup | ApiKey::SyncGroup | ApiKey::TxnOffsetCommit);
        let group = group_of(request).filter(|_| !may_wait && !exchange.is_held_back(nodes))?;
        let server = nodes.slot(exchange.server);
        let groups = nodes.broker(exchange.server).filter(|broker| broker.is_serving())?.groups();
        let partition = partition_of_group(groups, group);
        (server.era.rules.group_coordinator.is_new() && groups.coordinates(partition.partition))
            .then(|| OwedResponse { exchange, life: server.life, api, group: Arc::clone(group), partition })
    }
}

/// The requests that group coordinators have not answered yet.
#[derive(Clone, Default)]
pub(crate) struct OwedResponses(Vec<OwedResponse>);

impl OwedResponses {
    #[inline]
    pub fn on_request(&mut self, exchange: Exchange, request: &Request, nodes: &Nodes) {
        self.0.extend(OwedResponse::of(exchange, request, nodes));
    }

    /// Forgets the requests that a node has answered with these effects.
    #[inline]
    pub fn on_effects(&mut self, node: NodeId, effects: &[Effect]) {
        self.0.retain(|OwedResponse { exchange, .. }| {
            let is_response =
                |effect: &Effect| matches!(effect, Effect::Reply { to, .. } if *to == exchange.reply_to);
            exchange.server != node || !effects.iter().any(is_response)
        });
    }

    /// Returns whether a node owes any response.
    #[inline]
    pub fn has_any_of(&self, node: NodeId) -> bool {
        self.0.iter().any(|owed| owed.exchange.server == node)
    }

    /// Reports the requests that a node has not answered in its last step, although they have nothing to wait for.
    pub fn check(&mut self, node: NodeId, context: &mut Context<'_>) {
        let nodes = context.nodes;
        let broker = nodes.broker(node).filter(|broker| broker.is_serving());
        self.0.retain(|owed| {
            if owed.exchange.server != node {
                return true;
            }
            let Some(broker) = broker.filter(|_| owed.life == nodes.slot(node).life) else { return false };
            if broker.groups().has_uncommitted_writes(owed.partition.partition) {
                return true;
            }
            report!(context, &member_fencing::INFO,
                { partition: owed.partition, group: &owed.group, node, peer: owed.exchange.client },
                "{node} has not answered the {api:?} request of {peer}, although it waits for no write to \
                 {partition}.",
                api = owed.api);
            false
        });
    }
}
