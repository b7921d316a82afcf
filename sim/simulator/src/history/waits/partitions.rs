//! Finds out why a partition has no working leader, or why its leader cannot commit records.

use super::cause::{Cause, CauseKind};
use super::scene::Scene;
use crate::engine::load::DiskUser;
use crate::engine::net::connection::Connection;
use crate::history::majority::QuorumState;
use crate::history::observation::history::may_be_unclean;
use crate::history::ways::Way;
use kafka::broker::Broker;
use kafka::broker::replica::view::{ReplicaView, Role};
use kafka::common::znode::{self, ZnodeData};
use kafka::ids::{BrokerId, NodeId, Offset, TopicPartition};
use kafka::node::Channel;

/// A running broker that considers itself the leader of a partition.
#[derive(Copy, Clone)]
pub(super) struct Leader<'a> {
    pub partition: TopicPartition,
    pub node: NodeId,
    pub broker: &'a Broker,
    pub view: ReplicaView<'a>,
}

impl<'a> Scene<'a> {
    /// Returns the replica of a broker, if it acts as the leader.
    pub(super) fn acting_leader(self, node: NodeId, partition: TopicPartition) -> Option<Leader<'a>> {
        let broker = self.nodes.broker(node)?;
        let view = broker.replica(partition).filter(|view| view.role == Role::Leader)?;
        Some(Leader { partition, node, broker, view })
    }

    /// Returns the leader that the controller has chosen for a partition, if it works. `client` must reach it.
    ///
    /// # Errors
    /// The reason why there is no such leader.
    pub(super) fn leader(
        self,
        partition: TopicPartition,
        client: Option<NodeId>,
    ) -> Result<Leader<'a>, Cause> {
        let Some((state, _)) = self.nodes.control_plane().partition_state(partition) else {
            return Err(self.controller_problem().unwrap_or(CauseKind::MissingPartition.of(partition)));
        };
        let Some(node) = self.nodes.broker_node(state.leader) else {
            return Err(self.without_leader(partition));
        };
        let obstacle = client.and_then(|client| self.obstacle(self.way_to_broker(client, node)));
        if !self.runs(node) || obstacle.is_some() && self.is_isolated(node) {
            return Err(self.lost_leader(partition, state.leader, node));
        }
        if let Some(work) = self.log_work(node) {
            return Err(work);
        }
        let Some(leader) = self.acting_leader(node, partition).filter(|leader| leader.broker.is_serving())
        else {
            return Err(self.unready_leader(partition, state.leader, node));
        };
        obstacle.map_or(Ok(leader), Err)
    }

    fn way_to_broker(self, from: NodeId, broker: NodeId) -> Way {
        match self.nodes.broker(from) {
            Some(_) => Way::between_brokers(from, broker),
            None => Way::of_client(from, broker),
        }
    }

    /// Returns why the controller can change nothing at present, if that is so.
    pub(super) fn controller_problem(self) -> Option<Cause> {
        match QuorumState::of(self.nodes, &self.kernel.network) {
            Some(QuorumState::Working(active)) => self.disk_wait(active, &[DiskUser::Raft]),
            Some(QuorumState::Electing) => Some(CauseKind::QuorumElection.into()),
            Some(QuorumState::NoMajority(_)) => Some(CauseKind::NoMajority.into()),
            None if !self.runs(NodeId::ZOOKEEPER) => Some(CauseKind::NoZookeeper.into()),
            None => self.zookeeper_controller_problem(),
        }
    }

    fn zookeeper_controller_problem(self) -> Option<Cause> {
        let elected = match self.nodes.zookeeper().get(znode::CONTROLLER) {
            Some((ZnodeData::Controller { broker, .. }, _)) => self.nodes.broker_node(*broker),
            _ => None,
        };
        let Some(node) = elected else { return Some(CauseKind::MissingController.into()) };
        let is_active = self.nodes.broker(node).is_some_and(|broker| broker.controller_epoch().is_some());
        let is_restarted = self.nodes.broker(node).is_some_and(|broker| !broker.is_serving());
        if !self.runs(node) || self.is_isolated(node) || is_restarted && !is_active {
            return Some(CauseKind::ControllerSession.at(node));
        }
        (!is_active).then(|| CauseKind::ControllerFailover.into())
    }

    /// Returns whether a broker cannot reach ZooKeeper or a working KRaft controller.
    pub(super) fn is_isolated(self, broker: NodeId) -> bool {
        match self.way_to_control_plane(broker) {
            Some(way) => self.obstacle(way).is_some(),
            None => self.nodes.controllers().any(|(controller, _)| self.is_cut(broker, controller)),
        }
    }

    /// Returns a broker's way to ZooKeeper, or to the KRaft controller if one works.
    fn way_to_control_plane(self, broker: NodeId) -> Option<Way> {
        match QuorumState::of(self.nodes, &self.kernel.network) {
            Some(QuorumState::Working(active)) => Some(Way::to_controller(broker, active)),
            Some(QuorumState::Electing | QuorumState::NoMajority(_)) => None,
            None => Some(Way::to_controller(broker, NodeId::ZOOKEEPER)),
        }
    }

    /// Returns the node of a broker that runs and can have a session.
    fn available(self, broker: BrokerId) -> Option<NodeId> {
        self.nodes.broker_node(broker).filter(|node| self.runs(*node) && !self.is_isolated(*node))
    }

    /// Returns the first available broker, apart from `lost`, that a clean election can choose.
    fn successor(self, partition: TopicPartition, lost: BrokerId) -> Option<(BrokerId, NodeId)> {
        let metadata = self.nodes.control_plane();
        let (state, _) = metadata.partition_state(partition)?;
        let mut candidates = [&state.isr[..], metadata.eligible(partition)].concat();
        if candidates.is_empty() {
            candidates.extend(metadata.last_known_leader(partition));
        }
        candidates.retain(|candidate| *candidate != lost && !self.has_offline_replica(*candidate, partition));
        candidates.into_iter().find_map(|candidate| Some((candidate, self.available(candidate)?)))
    }

    fn has_offline_replica(self, broker: BrokerId, partition: TopicPartition) -> bool {
        let running = self.nodes.broker_node(broker).and_then(|node| self.nodes.broker(node));
        running.is_some_and(|broker| broker.is_replica_offline(partition))
    }

    /// Returns an available broker that has a replica of the partition, in sync or not.
    pub(super) fn any_replica(self, partition: TopicPartition) -> Option<NodeId> {
        let replicas = self.nodes.control_plane().assignment(partition).iter();
        let mut online = replicas.filter(|replica| !self.has_offline_replica(**replica, partition));
        online.find_map(|replica| self.available(*replica))
    }

    fn can_elect_unclean(self, partition: TopicPartition) -> bool {
        self.any_replica(partition).is_some() && may_be_unclean(partition, self.nodes)
    }

    /// Explains a partition for which the controller has recorded that it has no leader.
    fn without_leader(self, partition: TopicPartition) -> Cause {
        let kind = match self.successor(partition, BrokerId::NONE) {
            Some((broker, node)) if !self.nodes.control_plane().is_registered(broker) => {
                return self.start_of(node);
            }
            Some((_, node)) if self.nodes.broker(node).is_some_and(|broker| !broker.is_serving()) => {
                return self.start_of(node);
            }
            Some(_) => CauseKind::MissingElection,
            None if !self.can_elect_unclean(partition) => return self.without_candidates(partition),
            None if self.nodes.has_zookeeper() => CauseKind::MissingElection,
            None => CauseKind::UncleanElection,
        };
        self.controller_problem().unwrap_or(kind.of(partition))
    }

    fn without_candidates(self, partition: TopicPartition) -> Cause {
        let replicas = self.nodes.control_plane().assignment(partition);
        let running =
            replicas.iter().filter_map(|id| self.nodes.broker_node(*id)).filter(|it| self.runs(*it));
        let mut ways = running.filter_map(|node| self.way_to_control_plane(node));
        if let Some(obstacle) = ways.find_map(|way| self.obstacle_besides_cut(way)) {
            return obstacle;
        }
        let single = match replicas {
            [only] if self.available(*only).is_none() => self.nodes.broker_node(*only),
            _ => None,
        };
        single
            .map_or(CauseKind::NoEligibleReplica.into(), |node| CauseKind::SingleReplica.at(node))
            .of(partition)
    }

    /// Explains a partition whose recorded leader is down, paused or isolated.
    fn lost_leader(self, partition: TopicPartition, id: BrokerId, node: NodeId) -> Cause {
        // The end of the session helps only if another replica can then lead.
        if self.successor(partition, id).is_none() && !self.can_elect_unclean(partition) {
            return self.without_candidates(partition);
        }
        self.end_of_session(CauseKind::LeaderSession.at(node).of(partition), id)
    }

    /// Returns `session` while a lost broker still has one that can end. Otherwise the controller is waited for.
    fn end_of_session(self, session: Cause, broker: BrokerId) -> Cause {
        let has_session = self.nodes.control_plane().is_registered(broker);
        match self.controller_problem() {
            // ZooKeeper ends sessions without a controller.
            Some(Cause {
                kind:
                    CauseKind::ControllerSession | CauseKind::ControllerFailover | CauseKind::MissingController,
                ..
            })
            | None
                if has_session =>
            {
                session
            }
            Some(problem) => problem,
            None => Cause { partition: session.partition, ..CauseKind::PartitionChange.into() },
        }
    }

    /// Explains a partition whose recorded leader runs, but does not act as the leader.
    fn unready_leader(self, partition: TopicPartition, id: BrokerId, node: NodeId) -> Cause {
        let broker = self.nodes.broker(node).expect("the leader runs");
        if self.is_isolated(node) {
            return self.lost_leader(partition, id, node);
        }
        if broker.is_shutting_down() || broker.is_closing() {
            return CauseKind::BrokerShutdown.at(node);
        }
        if !broker.is_serving() {
            return self.start_of(node);
        }
        if broker.is_replica_offline(partition) || broker.has_failed_directory(partition) {
            return CauseKind::FailedDirectory.at(node).of(partition);
        }
        let delay = self.controller_problem().or_else(|| self.late_metadata(node));
        delay.unwrap_or(CauseKind::InactiveLeader.at(node).of(partition))
    }

    /// Returns why the controller's decisions do not reach a running broker, if that is so.
    fn late_metadata(self, broker: NodeId) -> Option<Cause> {
        let (controller, _) = self.nodes.active_controller()?;
        if self.is_cut(controller, broker) {
            return Some(CauseKind::Unreachable.at(broker).by(controller));
        }
        let of_controller = self.nodes.has_zookeeper().then(|| Way::between_brokers(controller, broker));
        let mut ways = of_controller.into_iter().chain(self.way_to_control_plane(broker));
        if let Some(hindrance) = ways.find_map(|way| self.hindrance(way)) {
            return Some(hindrance);
        }
        let mut own = self.kernel.network.connections.all().filter(|connection| {
            let is_of_broker = connection.opener == broker || connection.acceptor == broker;
            is_of_broker
                && !matches!(
                    connection.channel,
                    Channel::Data | Channel::Coordinator | Channel::Fetcher(_) | Channel::SharePersister
                )
        });
        let held = own.find_map(|connection| self.held_on(connection));
        held.or_else(|| self.disk_wait(broker, &[DiskUser::Raft, DiskUser::Handler]))
    }

    /// Explains a running broker that the controller does not use yet.
    fn start_of(self, node: NodeId) -> Cause {
        let broker = self.nodes.broker(node).expect("the broker runs");
        if let Some(work) = self.log_work(node) {
            return work;
        }
        if broker.is_shutting_down() || broker.is_closing() {
            return CauseKind::BrokerShutdown.at(node);
        }
        if broker.registered_epoch().is_none() && self.nodes.control_plane().is_registered(broker.id()) {
            return self.end_of_session(CauseKind::FormerSession.at(node), broker.id());
        }
        let delay = self.controller_problem().or_else(|| self.late_metadata(node));
        delay.unwrap_or(CauseKind::BrokerStart.at(node))
    }

    /// Returns why a leader can commit no new record for a while, if that is so.
    pub(super) fn commit_problem(self, leader: Leader<'_>) -> Option<Cause> {
        let mut followers = leader.view.maximal_isr.iter().filter(|member| **member != leader.broker.id());
        let lost = followers.find_map(|follower| self.lost_follower(leader, *follower));
        if leader.view.isr.len() < leader.view.min_insync_replicas {
            return Some(self.small_isr(leader));
        }
        lost
    }

    /// Returns the cause if a member of the ISR cannot fetch from the leader.
    fn lost_follower(self, leader: Leader<'_>, id: BrokerId) -> Option<Cause> {
        let node = self.nodes.broker_node(id)?;
        let partition = leader.partition;
        let running = self.nodes.broker(node).filter(|_| self.runs(node));
        let is_serving = running.is_some_and(Broker::is_serving) && self.log_work(node).is_none();
        if is_serving && !self.is_cut(node, leader.node) {
            return self.obstacle_besides_cut(Way::between_brokers(node, leader.node));
        }
        // An isolated leader cannot shrink its ISR.
        if self.is_isolated(leader.node) {
            return Some(self.lost_leader(partition, leader.broker.id(), leader.node));
        }
        let lag = CauseKind::LaggingFollower.at(node).by(leader.node).of(partition);
        let keeps_session = is_serving && !self.is_isolated(node);
        let lag_time = leader.broker.config().replica_lag_time_max;
        if keeps_session || lag_time < self.session_timeout(node) {
            // With ZooKeeper, a leader shrinks its ISR without the controller.
            return Some(self.controller_problem().filter(|_| !self.nodes.has_zookeeper()).unwrap_or(lag));
        }
        let cause = self.end_of_session(CauseKind::FollowerSession.at(node).of(partition), id);
        let (state, _) = self.nodes.control_plane().partition_state(partition)?;
        let is_removed = cause.kind == CauseKind::PartitionChange && !state.isr.contains(&id);
        Some(if is_removed { Cause { kind: CauseKind::UninformedLeader, ..lag } } else { cause })
    }

    fn small_isr(self, leader: Leader<'_>) -> Cause {
        let partition = leader.partition;
        let metadata = self.nodes.control_plane();
        let outside =
            metadata.assignment(partition).iter().filter(|replica| !leader.view.isr.contains(replica));
        let online = outside.filter(|replica| !self.has_offline_replica(**replica, partition));
        let mut returning =
            Vec::from_iter(online.filter_map(|replica| Some((*replica, self.available(*replica)?))));
        returning.retain(|(_, node)| !self.is_cut(*node, leader.node));
        if leader.view.isr.len() + returning.len() < leader.view.min_insync_replicas {
            return CauseKind::SmallIsr.by(leader.node).of(partition);
        }
        let (id, node) = returning[0];
        if !metadata.is_registered(id) || self.nodes.broker(node).is_some_and(|broker| !broker.is_serving()) {
            return self.start_of(node);
        }
        let delay = self.slow_follower(leader, id, node).or_else(|| self.controller_problem());
        delay.unwrap_or(CauseKind::CatchUp.at(node).of(partition))
    }

    /// Returns the connections on which a follower fetches from a leader.
    fn fetchers(self, follower: NodeId, leader: Leader<'_>) -> impl Iterator<Item = &'a Connection> {
        let ends = (follower, leader.node);
        let all = self.kernel.network.connections.all();
        all.filter(move |it| matches!(it.channel, Channel::Fetcher(_)) && (it.opener, it.wanted) == ends)
    }

    /// Returns what slows down a running follower, if anything does.
    fn slow_follower(self, leader: Leader<'_>, id: BrokerId, node: NodeId) -> Option<Cause> {
        if let Some(hindrance) = self.hindrance(Way::between_brokers(node, leader.node)) {
            return Some(hindrance.of(leader.partition));
        }
        if self.nodes.is_throttled(leader.partition, id, self.nodes.now) {
            return Some(CauseKind::ReplicationThrottle.at(node).of(leader.partition));
        }
        if self.nodes.broker(node).is_some_and(|it| it.is_fetch_delayed(leader.partition, self.nodes.now)) {
            return Some(CauseKind::FetcherBackoff.at(node).by(leader.node).of(leader.partition));
        }
        let held = self.fetchers(node, leader).find_map(|connection| self.held_on(connection));
        held.or_else(|| self.disk_wait(leader.node, &[DiskUser::Handler, DiskUser::NetworkThread]))
            .or_else(|| self.disk_wait(node, &[DiskUser::Fetcher]))
    }

    /// Returns why a leader has not committed the records below `end`, unless it has.
    pub(super) fn uncommitted(self, leader: Leader<'_>, end: Offset) -> Option<Cause> {
        if leader.view.high_watermark >= end {
            return None;
        }
        if let Some(problem) = self.commit_problem(leader) {
            return Some(problem);
        }
        let members = leader.view.followers.iter().filter(|it| leader.view.maximal_isr.contains(&it.broker));
        let behind =
            members.filter(|follower| follower.log_end < end).min_by_key(|follower| follower.log_end);
        let Some((id, node)) = behind.and_then(|it| Some((it.broker, self.nodes.broker_node(it.broker)?)))
        else {
            let stuck = CauseKind::StuckHighWatermark.at(leader.node).of(leader.partition);
            return Some(self.controller_problem().unwrap_or(stuck));
        };
        let mut lanes = self.fetchers(node, leader).flat_map(|connection| &connection.lanes);
        let is_under_way = lanes.any(|lane| lane.last_arrival >= self.nodes.now);
        let is_busy = self.machine(leader.node).server.as_ref().is_some_and(|it| it.has_queued_requests());
        let kind = if is_under_way {
            CauseKind::Replication
        } else if !is_busy && self.fetchers(node, leader).any(|connection| connection.serving.is_some()) {
            CauseKind::FollowerFetchWait
        } else {
            CauseKind::SilentFollower
        };
        let fetches = kind.at(node).by(leader.node).of(leader.partition);
        Some(self.slow_follower(leader, id, node).unwrap_or(fetches))
    }

    /// Explains a partition that has no leader for its clients.
    pub(super) fn of_partition(self, partition: TopicPartition) -> Cause {
        let client =
            self.all_nodes().find(|node| self.producer(*node).is_some() || self.consumer(*node).is_some());
        self.leader(partition, client).err().unwrap_or(CauseKind::PartitionChange.of(partition))
    }
}
