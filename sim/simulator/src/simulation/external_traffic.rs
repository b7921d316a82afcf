//! Passes the requests and responses of external clients (real programs) to the checkers.

use super::World;
use super::log_changes::read_batch;
use crate::base::facts::{EventId, Handed};
use crate::history::accounts::external::{Exchange, RecordId};
use kafka::ids::{CallId, ConnectionId, NodeId};
use kafka::messages::delete_topics::TopicKey;
use kafka::messages::{Request, Response};

/// Something that an external client has sent or received.
#[derive(Copy, Clone, Debug)]
pub(crate) enum ExternalTraffic<'a> {
    /// A request has left the client.
    Request { connection: ConnectionId, call: CallId, broker: NodeId, request: &'a Request },
    /// A response has reached the client.
    Response { connection: ConnectionId, call: CallId, response: &'a Response },
    /// A connection of the client has ended.
    Closed { connection: ConnectionId },
}

impl World {
    /// Passes the traffic of the external client `node` to the checkers. Call this during the event `event`.
    pub(crate) fn observe_external(&mut self, node: NodeId, event: EventId, traffic: ExternalTraffic<'_>) {
        let nodes = &self.nodes;
        let exchange = |connection, call| Exchange { node, connection, call, event, nodes };
        match traffic {
            ExternalTraffic::Request { connection, call, broker, request } => {
                let Some((broker, _)) = nodes.broker_nodes().find(|(_, of)| *of == broker) else { return };
                self.checks.on_external_request(exchange(connection, call), broker, request);
                self.allow_requested_deletions(node, request);
            }
            ExternalTraffic::Response { connection, call, response } => {
                let machines = &self.kernel.machines;
                self.checks.on_external_response(exchange(connection, call), response, &|log, batch| {
                    read_batch(log, batch, nodes, machines)
                });
            }
            ExternalTraffic::Closed { connection } => self.checks.external.on_close(connection),
        }
    }

    /// Tells the checkers which records and topics a request asks to delete, so that they do not count as lost.
    pub(super) fn allow_requested_deletions(&mut self, node: NodeId, request: &Request) {
        let (history, metadata) = (&self.checks.history, self.nodes.control_plane());
        let handed = &mut self.kernel.scratch.handed;
        match request {
            Request::DeleteRecords(delete) => {
                let known =
                    delete.partitions.iter().filter(|(partition, _)| history.get(*partition).is_some());
                handed.extend(known.map(|&(partition, before)| (node, Handed::deletion(partition, before))));
            }
            Request::DeleteTopics(delete) => {
                let topics = delete.topics.iter().filter_map(|key| match key {
                    TopicKey::Name(topic) => Some(*topic),
                    TopicKey::Id(id) => history
                        .partitions()
                        .map(|of| of.topic)
                        .find(|topic| metadata.topic_id(*topic) == Some(*id)),
                });
                handed.extend(topics.map(|topic| (node, Handed::TopicDeletion(topic))));
            }
            _ => {}
        }
    }

    /// Sets the part of a record that holds its id (`--record-id`). Call this before the first request.
    pub fn set_record_id(&mut self, record_id: RecordId) {
        self.checks.external.application.record_id = Some(record_id);
    }

    /// Adds a report of the user's application (`POST /report`) to the earlier ones. An invalid report changes nothing.
    pub fn report_application(&mut self, json: &str) -> Result<(), String> {
        self.checks.external.application.add_report(json)
    }
}
