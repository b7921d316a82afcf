//! The parts of a run's timeline that the views of single subjects need: links, timers, groups, transactions, the
//! metadata quorum, log storage and load.
//!
//! An event changes only the node that handles it, so only that node is read afterwards. Timers, write-back and load
//! change with time alone, and are read whenever the metrics are sampled.

mod batches;
mod consumers;
mod coordinators;
mod network;
mod quorum;
mod real_members;
mod shares;
mod storage;
pub(crate) mod timers;

pub use batches::Batch;
pub use network::Impairment;
pub use storage::Storage;

use super::Series;
use crate::base::facts::EventId;
use crate::base::groups::MemberView;
use crate::base::nodes::Nodes;
use crate::engine::disk::SimDisk;
use crate::engine::load::{ByActivity, PendingRequest, Usage};
use crate::engine::net::Network;
use kafka::collections::{SharedSort, SortedMap, SortedSet};
use kafka::ids::{NodeId, TopicPartition};
use kafka::time::Timestamp;
use std::sync::Arc;

/// The state of the machines and of the network, which the processes do not hold.
pub trait Machines {
    fn disk(&self, node: NodeId) -> &SimDisk;
    fn wall_clock(&self, node: NodeId) -> Timestamp;
    /// Returns whether the node's process is in a busy loop.
    fn spins(&self, node: NodeId) -> bool;
    /// Returns the use of a broker's threads and queues, if its machine is described.
    fn usage(&self, node: NodeId) -> Option<Usage>;
    /// Returns the first `most` requests that a broker's handler threads work on or that wait for them.
    fn pending_requests(&self, node: NodeId, most: usize) -> Vec<PendingRequest>;
    fn network(&self) -> &Network;
    /// Returns the node that stands for a real client in a group, unless its process is known to have ended.
    fn node_of_member(&self, group: &Arc<str>, member: MemberView<'_>) -> Option<NodeId>;
}

/// The threads and queues of a broker.
#[derive(Clone, PartialEq, Debug)]
pub struct Load {
    pub network_threads: ByActivity,
    pub request_queue: u64,
    pub handlers: ByActivity,
    pub response_queue: u64,
    pub requests: Vec<PendingRequest>,
}

/// The number of pending requests that are kept for each broker and sample.
const PENDING_REQUESTS: usize = 40;

/// The history of everything except the partitions' states and logs.
#[derive(Clone, Default, Debug)]
pub struct Details {
    /// The links that are cut, each as sender and receiver.
    pub cuts: Series<Vec<(NodeId, NodeId)>>,
    /// The links on which a fault holds a message back, each as sender and receiver.
    pub holds: Series<SortedSet<(NodeId, NodeId)>>,
    pub network: network::NetworkDetails,
    pub timers: Series<Vec<timers::Timer>>,
    pub consumers: consumers::Consumers,
    pub coordinators: coordinators::Coordinators,
    pub real_members: real_members::RealMembers,
    pub shares: shares::Shares,
    pub quorum: SortedMap<NodeId, quorum::Member>,
    pub storage: SortedMap<(TopicPartition, NodeId), Storage>,
    pub batches: batches::Batches,
    pub load: SortedMap<NodeId, Series<Option<Load>>>,
}

impl Details {
    /// Records the state of one node as a consumer or a coordinator.
    pub(super) fn read_node(&mut self, event: EventId, node: NodeId, nodes: &Nodes, machines: &dyn Machines) {
        self.consumers.record(event, node, nodes, machines.spins(node));
        for group in self.coordinators.record(event, node, nodes) {
            self.real_members.record_group(event, group, machines, &mut self.consumers.member_ids);
        }
        self.real_members.record_process(event, node, nodes);
        self.shares.record(event, node, nodes);
    }

    /// Records the state of one node in the metadata quorum, and returns whether it has changed.
    pub(super) fn read_quorum(&mut self, event: EventId, node: NodeId, nodes: &Nodes) -> bool {
        quorum::raft_of(nodes, node)
            .is_some_and(|(raft, applied)| self.quorum.entry(node).or_default().record(event, raft, applied))
    }

    /// Records the segments and the unflushed offsets of one replica.
    pub(super) fn read_replica(
        &mut self,
        event: EventId,
        (node, partition): (NodeId, TopicPartition),
        nodes: &Nodes,
        machines: &dyn Machines,
    ) {
        if super::is_own(partition) {
            let log = nodes.broker(node).and_then(|broker| broker.replica(partition)).map(|view| view.log);
            self.storage.entry((partition, node)).or_default().record(
                event,
                log,
                machines.disk(node),
                nodes.now,
            );
        }
    }

    /// Records which links are cut, and what else a fault has done to the network.
    pub(super) fn read_links(&mut self, event: EventId, nodes: &Nodes, machines: &dyn Machines) {
        let pairs = nodes.ids().flat_map(|from| nodes.ids().map(move |to| (from, to)));
        let network = machines.network();
        self.cuts.set(event, pairs.filter(|(from, to)| network.links.is_cut(*from, *to)).collect());
        self.network.read_fault(event, nodes, network);
    }

    /// Records the values that change with time alone.
    pub(super) fn sample(&mut self, event: EventId, nodes: &Nodes, machines: &dyn Machines) {
        let mut timers = timers::awaited(nodes, machines, &self.consumers.member_ids);
        timers.extend(self.network.timers(nodes, machines.network()));
        timers.shared_sort_by_key(|timer| timer.ends);
        self.timers.set(event, timers);
        self.network.read_hosts(event, nodes, machines.network());
        let unflushed = self.storage.iter().filter(|(_, storage)| storage.has_unflushed_bytes());
        for (partition, node) in unflushed.map(|(replica, _)| *replica).collect::<Vec<_>>() {
            self.read_replica(event, (node, partition), nodes, machines);
        }
        for (_, node) in nodes.broker_nodes() {
            let load = machines.usage(node).map(|usage| Load {
                network_threads: usage.network_threads.threads,
                request_queue: usage.request_queue,
                handlers: usage.handlers.threads,
                response_queue: usage.response_queue,
                requests: machines.pending_requests(node, PENDING_REQUESTS),
            });
            if load.is_some() || self.load.contains_key(&node) {
                self.load.entry(node).or_default().set(event, load);
            }
        }
    }
}
