//! Finds out what a `send()` call waits for.

use super::cause::{Cause, CauseKind};
use super::connections::Client;
use super::partitions::Leader;
use super::scene::Scene;
use kafka::client::{Obstacle, Route};
use kafka::command::SendId;
use kafka::group::OFFSETS_TOPIC;
use kafka::ids::{NodeId, Topic, TopicPartition};
use kafka::messages::produce::Acks;
use kafka::node::Channel;
use kafka::producer::{Producer, SendProgress, SendStage};
use kafka::transaction::TRANSACTION_STATE_TOPIC;

impl<'a> Scene<'a> {
    /// Explains a `send()` call that has no result.
    pub(super) fn of_write(self, node: NodeId, send: SendId) -> Cause {
        let Some(producer) = self.producer(node).filter(|_| self.runs(node)) else {
            return CauseKind::PausedClient.at(node);
        };
        let client = Client { node, network: producer.network_client() };
        let Some(SendProgress { partition, stage }) = producer.progress_of(send, self.nodes.now) else {
            // The application is still blocked in an earlier call, such as `commitTransaction`.
            return match producer.prerequisite() {
                Some(request) => self.prerequisite(producer, client, &request),
                None => CauseKind::Unknown.into(),
            };
        };
        if stage == SendStage::Metadata {
            return self.missing_metadata(client, partition);
        }
        let leader = match self.leader(partition, Some(node)) {
            Ok(leader) => leader,
            Err(cause) => return cause,
        };
        if producer.config().acks == Acks::All
            && let Some(problem) = self.commit_problem(leader)
        {
            return problem;
        }
        match stage {
            SendStage::Metadata => unreachable!("a blocked call is explained above"),
            SendStage::Prerequisite(request) => self.prerequisite(producer, client, &request),
            SendStage::Linger => CauseKind::Linger.by(node),
            SendStage::InFlight(call) => match client.network.route_of(call) {
                Some(route) => self.response(node, route),
                None => CauseKind::Unknown.into(),
            },
            SendStage::BackOff => self.retry(node, Some(partition), CauseKind::RetryBackoff),
            SendStage::Ready => self.unsent_batch(client, leader),
        }
    }

    fn missing_metadata(self, client: Client<'_>, partition: TopicPartition) -> Cause {
        let wanted = TopicPartition { partition: partition.partition.max(0), ..partition };
        if self.nodes.control_plane().partition_state(wanted).is_none() {
            return self.controller_problem().unwrap_or(CauseKind::MissingPartition.of(partition));
        }
        self.metadata_update(client)
    }

    /// Explains a batch that is ready, and whose partition has a working leader.
    fn unsent_batch(self, client: Client<'_>, leader: Leader<'_>) -> Cause {
        let problem =
            self.unknown_leader(client, leader).or_else(|| self.link_problem(client, leader.node.into()));
        if let Some(problem) = problem {
            return problem;
        }
        if client.network.is_busy(leader.node) {
            return self.response(client.node, leader.node.into());
        }
        // A client sends nothing else while a metadata update is due.
        if client.network.metadata.due_at() <= self.nodes.now {
            return self.metadata_update(client);
        }
        CauseKind::Unknown.into()
    }

    /// Explains a request that a producer must complete before it sends a batch.
    fn prerequisite(self, producer: &Producer, client: Client<'_>, request: &Obstacle) -> Cause {
        let problem = match (request, producer.transactional_id()) {
            (Obstacle::GroupRequest(group), _) => self.coordinator_problem(client, OFFSETS_TOPIC, group),
            (_, Some(id)) => {
                self.coordinator_problem(client, TRANSACTION_STATE_TOPIC, &id).or_else(|| self.markers(&id))
            }
            (_, None) => None,
        };
        // A broker gets its blocks of producer ids from the controller.
        let needs_controller = || self.controller_problem().filter(|_| producer.producer_id().is_none());
        let problem = problem.or_else(needs_controller).or_else(|| self.other_request(client));
        problem.unwrap_or_else(|| self.retry(client.node, None, CauseKind::CoordinatorRequest))
    }

    /// Returns why a client cannot complete a request to another broker than the one that it should ask, such as a
    /// former coordinator or any broker for FindCoordinator.
    pub(super) fn other_request(self, client: Client<'_>) -> Option<Cause> {
        let brokers = self.nodes.broker_nodes().map(|(_, node)| node);
        let routes = brokers
            .flat_map(|node| [Channel::Coordinator, Channel::Data].map(|channel| Route { node, channel }));
        let mut problems = routes.filter_map(|route| self.link_problem(client, route));
        problems.find(|cause| !matches!(cause.kind, CauseKind::ReconnectBackoff | CauseKind::Network))
    }

    /// Returns the coordinator of a group id or a transactional id, if it has loaded its partition of `topic`.
    ///
    /// # Errors
    /// The reason why there is no such coordinator.
    pub(super) fn coordinator(
        self,
        topic: &str,
        id: &str,
        client: Option<NodeId>,
    ) -> Result<Leader<'a>, Cause> {
        let Some(partition) = self.nodes.coordinator_partition(topic, id) else {
            let whole_topic = TopicPartition { topic: Topic::new(topic), partition: TopicPartition::UNKNOWN };
            return Err(self.controller_problem().unwrap_or(CauseKind::MissingPartition.of(whole_topic)));
        };
        let leader = self.leader(partition, client)?;
        let has_loaded = if topic == OFFSETS_TOPIC {
            leader.broker.groups().coordinates(partition.partition)
        } else {
            leader
                .broker
                .transactions()
                .is_some_and(|coordinator| coordinator.coordinates(partition.partition))
        };
        if has_loaded { Ok(leader) } else { Err(CauseKind::CoordinatorLoading.at(leader.node).of(partition)) }
    }

    /// Returns why a coordinator cannot complete a client's request, if that is so.
    pub(super) fn coordinator_problem(self, client: Client<'_>, topic: &str, id: &str) -> Option<Cause> {
        let coordinator = match self.coordinator(topic, id, Some(client.node)) {
            Ok(coordinator) => coordinator,
            Err(cause) => return Some(cause),
        };
        self.commit_problem(coordinator)
            .or_else(|| self.uncommitted(coordinator, coordinator.view.log.end_offset()))
            .or_else(|| {
                self.link_problem(client, Route { node: coordinator.node, channel: Channel::Coordinator })
            })
    }

    /// Returns why the markers of a transaction are not written, if its coordinator is writing them.
    pub(super) fn markers(self, id: &str) -> Option<Cause> {
        let coordinator = self.coordinator(TRANSACTION_STATE_TOPIC, id, None).ok()?;
        let partition = coordinator.broker.transactions()?.markers.left_of(id).next()?;
        let problem = match self.leader(partition, Some(coordinator.node)) {
            Ok(leader) => {
                self.commit_problem(leader).or_else(|| self.held_between(coordinator.node, leader.node))
            }
            Err(cause) => Some(cause),
        };
        Some(problem.unwrap_or(CauseKind::Markers.by(coordinator.node).of(partition)))
    }
}
