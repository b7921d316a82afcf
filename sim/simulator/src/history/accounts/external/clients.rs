//! The state of the accounts of external clients.

use super::application::Application;
use super::calls::Call;
use super::consumers::EndOffset;
use super::failed_transactions::FailedTransactions;
use super::producers::Writes;
use super::reused_sequences::{DroppedBatch, TransactionalBatches};
use super::skipped::Fetches;
use crate::base::nodes::Nodes;
use kafka::collections::SortedMap;
use kafka::ids::{CallId, ConnectionId, NodeId, TopicPartition};
use kafka::transaction::TRANSACTION_STATE_TOPIC;
use std::collections::BTreeSet;
use std::sync::Arc;

/// What the checkers remember about external clients.
#[derive(Clone, Default, Debug)]
pub struct External {
    /// The unanswered requests whose responses will be checked.
    pub(crate) calls: SortedMap<(ConnectionId, CallId), Call>,
    /// The number of requests so far.
    pub(crate) requests: u64,
    /// For each partition whose topic was deleted, the number of requests before the latest deletion.
    pub(crate) deleted_after: SortedMap<TopicPartition, u64>,
    /// The groups for which an external client has committed offsets.
    pub(crate) groups: BTreeSet<Arc<str>>,
    pub(crate) writes: Writes,
    /// The latest end offset that each client has received for each partition. The key says whether the client asked
    /// for the last stable offset.
    pub(crate) end_offsets: SortedMap<(NodeId, TopicPartition, bool), EndOffset>,
    pub(crate) fetches: Fetches,
    pub application: Application,
    pub failed_transactions: FailedTransactions,
    /// The batches that brokers have mistaken for retries, oldest first.
    pub dropped: Arc<Vec<DroppedBatch>>,
    pub(crate) transactional_batches: TransactionalBatches,
    pub counts: Counts,
    /// The checkers next discard their data about deleted records when `requests` reaches this value.
    pub(crate) forget_at: u64,
    /// Whether a topic was deleted since the last call of `forget_batches_of_deleted_topics`.
    pub(crate) has_deleted_topic: bool,
}

/// Totals of the traffic of external clients. They include the records that the checkers have forgotten.
#[derive(Copy, Clone, Default, Debug)]
pub struct Counts {
    /// The acknowledged records that were deleted on purpose, and are no longer in the ledger.
    pub forgotten: u64,
    /// The records that were sent with `acks=0`.
    pub unacknowledged: u64,
    /// The transactions whose commit was confirmed to the client.
    pub committed_transactions: u64,
    /// The transactions whose abort was confirmed to the client.
    pub aborted_transactions: u64,
    /// The batches that were acknowledged.
    pub(crate) acknowledged: u64,
    /// The batches that were acknowledged with `acks=all`.
    pub(crate) acknowledged_by_all: u64,
    /// The acknowledged batches that are in the log with the bytes that the client sent.
    pub(crate) recognized: u64,
    /// The number of batches counted in `recognized` that come from an idempotent producer.
    pub(crate) idempotent: u64,
    /// The acknowledged batches whose offset was compared with that of another batch of the same producer.
    pub(crate) ordered: u64,
    /// The batches that Fetch responses have returned.
    pub(crate) fetched: u64,
    /// The transactional batches that Fetch responses have returned to `read_committed` consumers.
    pub(crate) fetched_in_transactions: u64,
    /// The end offsets that ListOffsets responses have returned.
    pub(crate) end_offsets: u64,
    /// The times that a new producer has taken over a `transactional.id`.
    pub(crate) takeovers: u64,
}

impl External {
    /// Observes a replica that has changed. A transaction coordinator writes every change to its log.
    #[inline]
    pub(crate) fn on_replica_changed(&mut self, node: NodeId, partition: TopicPartition, nodes: &Nodes) {
        if self.requests > 0 && partition.topic.name() == TRANSACTION_STATE_TOPIC {
            self.failed_transactions.on_coordinator_changed(node, nodes);
        }
    }

    /// Forgets a deleted partition, because the offsets of a new topic with the same name start at 0.
    pub(crate) fn topic_is_deleted(&mut self, partition: TopicPartition) {
        if self.requests > 0 {
            self.deleted_after.insert(partition, self.requests);
            self.has_deleted_topic = true;
            self.writes.topic_is_deleted(partition);
            self.end_offsets.retain(|(_, of, _), _| *of != partition);
            self.fetches.topic_is_deleted(partition);
            self.application.topic_is_deleted(partition);
        }
    }

    /// Forgets the unanswered requests of a connection that has ended.
    pub fn on_close(&mut self, connection: ConnectionId) {
        let own = self.calls.range((connection, CallId(0))..=(connection, CallId(u64::MAX)));
        for call in own.map(|(call, _)| *call).collect::<Vec<_>>() {
            self.calls.remove(&call);
        }
        self.writes.on_close(connection);
    }

    /// Returns whether any external client has sent a request.
    pub fn has_requests(&self) -> bool {
        self.requests > 0
    }
}
