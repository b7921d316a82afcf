//! A request of an external client, and what its response has told the client.

use super::consumers::EndOffsetQuery;
use super::producers::Produce;
use crate::base::facts::EventId;
use crate::base::nodes::Nodes;
use crate::history::accounts::transactions::TransactionKey;
use crate::history::observation::committed_log::CommittedLog;
use kafka::collections::SortedMap;
use kafka::command::Delivery;
use kafka::ids::{BrokerId, CallId, ConnectionId, NodeId, Offset, TopicPartition};
use kafka::log::batch::RecordBatch;
use kafka::log::partition_log::BatchInfo;
use kafka::messages::end_txn::EndTxnRequest;
use kafka::messages::fetch::IsolationLevel;
use std::sync::Arc;

/// The client, connection and event at which the checkers observe a request or response of an external client.
#[derive(Copy, Clone)]
pub struct Exchange<'a> {
    /// The node of the external client.
    pub node: NodeId,
    pub connection: ConnectionId,
    pub call: CallId,
    pub event: EventId,
    pub nodes: &'a Nodes,
}

/// Reads a batch of a partition from a replica that has it.
pub(crate) type ReadBatch<'a> = &'a dyn Fn(&CommittedLog, &BatchInfo) -> Option<RecordBatch>;

/// A request whose response has not reached the client yet.
#[derive(Clone, Debug)]
pub(crate) struct Call {
    pub broker: BrokerId,
    /// The position of this request among all requests of external clients, counted from 1.
    pub number: u64,
    pub asks: Asks,
}

/// What the checkers need from a request to judge its response.
#[derive(Clone, Debug)]
pub(crate) enum Asks {
    Produce(Produce),
    Fetch(IsolationLevel),
    EndOffsets(IsolationLevel, Vec<EndOffsetQuery>),
    /// An InitProducerId request for this `transactional.id`.
    TransactionalId(Arc<str>),
    TransactionOffsets(TransactionKey, Arc<str>),
    /// An EndTxn request, and the transaction that it ends unless that one is empty.
    TransactionEnd(EndTxnRequest, Option<TransactionKey>),
    /// An operator asks for unclean elections in these partitions. `None` stands for all partitions.
    UncleanElections(Vec<Option<TopicPartition>>),
}

/// A response that has reached its client.
pub(crate) struct Answer<'a> {
    pub exchange: Exchange<'a>,
    /// The broker that responded.
    pub broker: BrokerId,
    /// The position of the answered request among all requests of external clients, counted from 1.
    pub number: u64,
    pub read_batch: ReadBatch<'a>,
    /// What the response has told the client.
    pub received: Vec<Received>,
}

/// One thing that a response has told an external client.
pub(crate) enum Received {
    Acknowledgement {
        delivery: Delivery,
        /// Whether the same batch was acknowledged for an earlier request.
        is_repeated: bool,
        /// The batch and the previous one of its writer, in the order in which they were sent.
        in_sent_order: Option<(TopicPartition, [BatchInfo; 2])>,
    },
    Records {
        delivery: Delivery,
        partition: TopicPartition,
        /// The transactional batches that the client passes to its application, if it reads with `read_committed`.
        not_aborted: Option<Vec<RecordBatch>>,
    },
    EndOffset {
        partition: TopicPartition,
        /// The end offset, and the broker that has returned it.
        listed: (Offset, BrokerId),
        /// The same for the end offset that the client had received before its request.
        earlier: Option<(Offset, BrokerId)>,
    },
}

/// Returns the results of a response by partition. A partition that the response has twice gets `None`, because it is
/// unknown which part of the request each of its results answers.
pub(crate) fn unambiguous<T>(
    results: impl Iterator<Item = (TopicPartition, T)>,
) -> SortedMap<TopicPartition, Option<T>> {
    let mut by_partition = SortedMap::new();
    for (partition, result) in results {
        by_partition.entry(partition).and_modify(|known| *known = None).or_insert(Some(result));
    }
    by_partition
}
