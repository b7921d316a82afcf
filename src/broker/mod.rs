//! A broker process (`KafkaServer`, `BrokerServer`): passes each input to the component that handles it.
//!
//! | component      | responsibility                                                                        |
//! |----------------|---------------------------------------------------------------------------------------|
//! | `apis`         | the one entry point for requests (`KafkaApis`)                                        |
//! | [`DataPlane`]  | replicas, replica fetchers, and the group and transaction coordinators                |
//! | `ControlPlane` | registration and partition leadership, with ZooKeeper or with a quorum of controllers |
//!
//! The two planes interact only through [`data_plane`]. Produce and Fetch touch only the replica manager. Components
//! that rarely change are behind an `Arc`, so that copying a broker is cheap.
//!
//! Like Kafka's socket server, the broker always accepts connections. Their requests wait until it has started.
//!
//! Left out: quotas, authorization, several listeners, several log directories.

mod apis;
#[cfg(test)]
mod cluster_tests;
pub mod control;
mod coordinator_log;
pub mod data_plane;
pub mod follower;
mod groups;
mod phases;
mod produce_checks;
pub mod replica;
mod transactions;
mod txn_markers;
mod verification;

// Each part is known by its own name, whatever room it stands in.
#[doc(no_inline)]
pub use control::{alter_partition_queue, metadata_cache, zookeeper::*};
#[doc(no_inline)]
pub use {follower::*, replica::*};

use crate::common::Component;
use crate::config::BrokerConfig;
use crate::era::Era;
use crate::error::KafkaError;
use crate::group::coordinator::GroupCoordinator;
use crate::ids::{BrokerId, CallId, ControllerEpoch, NodeId, Offset, TopicPartition};
use crate::messages::metadata::{MetadataRequest, MetadataResponse};
use crate::messages::offsets_for_leader_epoch::{EpochEndOffset, EpochQuestion};
use crate::messages::{Request, Response};
use crate::metadata::image::MetadataImage;
use crate::node::{Channel, ChannelEvent, Command, Disconnected, Env, Input, Node};
use crate::quorum::QuorumController;
use crate::raft::QuorumConfig;
use crate::raft::client::RaftClient;
use crate::rules::isr_writer::IsrWriter;
use crate::time::{Micros, Time, Timestamp};
use crate::transaction::coordinator::TransactionCoordinator;
use apis::RequestContext;
use control::ControlPlane;
use control::kraft::KRaftControl;
use control::zookeeper::ZooKeeperControl;
use data_plane::DataPlane;
use std::sync::Arc;
use view::ReplicaView;

/// One broker process.
#[derive(Clone, Debug)]
pub struct Broker {
    data: DataPlane,
    control: ControlPlane,
    /// Requests that arrived before the broker had started.
    parked: Vec<(RequestContext, Request)>,
}

impl Broker {
    /// A broker that has not started, of a cluster with ZooKeeper. `node` is its own address.
    pub fn new(config: BrokerConfig, era: Era, node: NodeId) -> Broker {
        let (config, era) = (Arc::new(config), Arc::new(era));
        let control = ControlPlane::ZooKeeper(ZooKeeperControl::new(&config, &era, node));
        Broker { control, data: DataPlane::new(config, era, node), parked: Vec::new() }
    }

    /// A broker that has not started, of a cluster with this quorum of controllers.
    pub fn in_quorum(config: BrokerConfig, mut era: Era, node: NodeId, quorum: &Arc<QuorumConfig>) -> Broker {
        era.rules.isr_writer = IsrWriter::WITH_KRAFT;
        let (config, era) = (Arc::new(config), Arc::new(era));
        let control = ControlPlane::KRaft(Box::new(KRaftControl::new(&config, &era, quorum)));
        Broker { control, data: DataPlane::new(config, era, node), parked: Vec::new() }
    }

    /// The cluster as the metadata log has told it, if there is one.
    pub fn metadata_image(&self) -> Option<&MetadataImage> {
        match &self.control {
            ControlPlane::ZooKeeper(_) => None,
            ControlPlane::KRaft(control) => Some(control.image()),
        }
    }

    /// The controller of a quorum in the same process, if this node is both, and its part in the quorum.
    pub fn as_controller(&self) -> Option<(&QuorumController, &RaftClient)> {
        match &self.control {
            ControlPlane::ZooKeeper(_) => None,
            ControlPlane::KRaft(control) => control.as_controller(),
        }
    }

    /// What it reads the metadata log with, if there is one, and up to where it has taken it in.
    pub fn metadata_log(&self) -> Option<(&RaftClient, Offset)> {
        match &self.control {
            ControlPlane::ZooKeeper(_) => None,
            ControlPlane::KRaft(control) => Some(control.metadata_log()),
        }
    }

    /// What ties it to ZooKeeper, if anything does.
    fn with_zookeeper(&self) -> Option<&ZooKeeperControl> {
        match &self.control {
            ControlPlane::ZooKeeper(control) => Some(control),
            ControlPlane::KRaft(_) => None,
        }
    }

    /// `broker.id`.
    pub fn id(&self) -> BrokerId {
        self.data.config.id
    }

    /// Its default of `unclean.leader.election.enable`.
    pub fn allows_unclean_elections(&self) -> bool {
        match &self.control {
            ControlPlane::ZooKeeper(_) => self.data.config.topic_defaults.unclean_leader_election,
            ControlPlane::KRaft(control) => control.allows_unclean_elections(),
        }
    }

    /// Whether it starts, and its ports are closed so long.
    pub fn is_closed(&self) -> bool {
        !self.control.is_running() && !self.control.is_closing() && self.control.refuses_while_starting()
    }

    /// Whether it has closed its ports for good, and its process does not end (rule `halting-follower`).
    pub fn hangs(&self) -> bool {
        self.with_zookeeper().is_some_and(ZooKeeperControl::hangs)
    }

    /// The epoch of the newest controller that it has listened to, in this life.
    pub fn obeyed_controller(&self) -> ControllerEpoch {
        self.control.obeyed_controller()
    }

    /// The last control request that it has carried out, in this life.
    pub fn carried_out(&self) -> CarriedOut {
        self.with_zookeeper().map(ZooKeeperControl::carried_out).unwrap_or_default()
    }

    /// When the members of a partition's ISR were last to be looked at for lagging, and how far they may lag; nothing
    /// while a change of that ISR is under way.
    pub fn lag_check(&self, partition: TopicPartition) -> Option<(Time, Micros)> {
        self.data.replicas.last_lag_check(partition)
    }

    /// Whether it keeps a producer waiting that waits for nothing any more, as far as this partition goes.
    pub fn has_ripe_produce(&self, partition: TopicPartition) -> bool {
        self.data.replicas.has_ripe_produce(partition)
    }

    /// Its controller epoch while it is the active controller.
    pub fn controller_epoch(&self) -> Option<ControllerEpoch> {
        self.with_zookeeper()?.controller().active_epoch()
    }

    /// Whether its controller knows this broker as alive and not shutting down.
    pub fn controller_knows(&self, broker: BrokerId) -> bool {
        self.with_zookeeper().is_some_and(|control| control.controller().knows_live(broker))
    }

    /// The replica of a partition, if this broker hosts one.
    pub fn replica(&self, partition: TopicPartition) -> Option<ReplicaView<'_>> {
        self.data.replicas.partition(partition).map(|replica| replica.view(&self.data.era.rules))
    }

    /// When a follower last fetched from a partition that this broker leads, by this broker's wall clock.
    pub fn last_fetch(&self, partition: TopicPartition, follower: BrokerId) -> Option<Timestamp> {
        self.data.replicas.last_fetch(partition, follower)
    }

    /// What it answers to Metadata of this version now.
    pub fn metadata(&self, request: &MetadataRequest, version: i16) -> MetadataResponse {
        self.data.metadata(request, version)
    }

    /// What it answers to OffsetsForLeaderEpoch now.
    ///
    /// # Errors
    /// The error of the answer.
    pub fn epoch_end(&self, question: &EpochQuestion) -> Result<EpochEndOffset, KafkaError> {
        self.data.replicas.epoch_end(question)
    }

    /// The groups that it coordinates.
    pub fn groups(&self) -> &GroupCoordinator {
        &self.data.groups
    }

    /// The transactional ids that it coordinates, if there are transactions.
    pub fn transactions(&self) -> Option<&TransactionCoordinator> {
        self.data.transaction_coordinator()
    }

    /// The cluster's level of `transaction.version`, as far as it knows.
    pub fn transaction_version(&self) -> i16 {
        self.data.transaction_version
    }

    /// The partitions it hosts, in order.
    pub fn partitions(&self) -> Vec<TopicPartition> {
        self.data.replicas.partitions.keys().collect()
    }

    fn on_channel(&mut self, to: NodeId, channel: Channel, event: ChannelEvent, env: &mut Env<'_>) {
        match channel {
            Channel::TxnMarkers | Channel::AddPartitionsToTxn => {
                self.data.on_transaction_channel(to, channel, event, env);
            }
            Channel::Fetcher(id) => {
                self.data.fetchers.on_channel(to, id, event, &mut self.data.replicas, env);
            }
            _ => self.control.on_channel(to, channel, event, &mut self.data, env),
        }
    }

    fn on_answer(&mut self, call: CallId, answer: Result<Response, Disconnected>, env: &mut Env<'_>) {
        match Component::of(call) {
            Component::Transactions => self.data.on_transaction_answer(call, answer, env),
            Component::Fetchers if matches!(answer, Ok(Response::ListOffsets(_))) => {
                self.data.fetchers.on_answer(call, answer, &mut self.data.replicas, env);
                if self.data.fetchers.is_exiting() {
                    self.control.start_shutdown(&mut self.data, env);
                }
            }
            Component::Fetchers => self.data.fetchers.on_answer(call, answer, &mut self.data.replicas, env),
            _ => self.control.on_answer(call, answer, &mut self.data, env),
        }
    }

    #[inline]
    fn end_step(&mut self, env: &mut Env<'_>) {
        self.handle_parked(env);
        self.data.serve_groups(env);
        if self.data.transactions.is_some() {
            self.data.serve_transactions(env);
            self.data.serve_groups(env);
        }
        self.control.serve(&mut self.data, env);
        self.data.groups.settle();
        self.data.replicas.end_step(env);
    }
}

impl Node for Broker {
    fn step(&mut self, input: Input, env: &mut Env<'_>) {
        match input {
            Input::Request { reply_to, from, version, request } => {
                self.on_request(RequestContext { reply_to, from, version }, request, env);
            }
            Input::Answer { call, answer } => self.on_answer(call, answer, env),
            Input::Wake if self.control.is_only_controller() => self.control.on_wake(&mut self.data, env),
            Input::Wake => {
                self.data.on_wake(env);
                self.control.on_wake(&mut self.data, env);
                if self.data.groups_deadline().is_some_and(|deadline| deadline <= env.now) {
                    self.data.wake_groups(env);
                }
                if self.data.transactions_deadline().is_some_and(|deadline| deadline <= env.now) {
                    self.data.wake_transactions(env);
                }
            }
            Input::Start => self.control.on_start(&mut self.data, env),
            Input::Channel { to, channel, event } => self.on_channel(to, channel, event, env),
            Input::Pushed { event, .. } => self.control.on_pushed(event, &mut self.data, env),
            // What is parked for it is carried out all the same, and answered to nobody.
            Input::PeerGone { .. } => {}
            Input::Command(Command::ShutDown) => self.control.start_shutdown(&mut self.data, env),
            Input::Command(Command::ExpireSession(node)) => self.control.give_up(node, env),
            // Not for a broker.
            Input::Command(_) => {}
        }
        self.end_step(env);
    }

    fn deadline(&self) -> Option<Time> {
        let or_never = |deadline: Option<Time>| deadline.unwrap_or(Time::NEVER);
        let of_data = self.data.deadline().filter(|_| !self.control.is_only_controller());
        let earliest = or_never(of_data).min(or_never(self.control.deadline()));
        (earliest != Time::NEVER).then_some(earliest)
    }
}
