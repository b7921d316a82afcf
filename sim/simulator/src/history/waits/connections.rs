//! Finds out why a client cannot send a request to a working broker, or gets no response.

use super::cause::{Cause, CauseKind};
use super::partitions::Leader;
use super::scene::Scene;
use crate::base::nodes::Status;
use crate::engine::load::DiskUser;
use crate::engine::net::connection::{Connection, OpenerEnd};
use crate::engine::packet::Direction;
use crate::history::ways::Way;
use kafka::client::network_client::Link;
use kafka::client::{NetworkClient, Route};
use kafka::ids::{CallId, NodeId, TopicPartition};

/// A running producer or consumer.
#[derive(Copy, Clone)]
pub(super) struct Client<'a> {
    pub node: NodeId,
    pub network: &'a NetworkClient,
}

/// Why the oldest request on a connection has no response.
pub(super) enum Unanswered {
    /// The broker has handled this request, and delays its response on purpose.
    Delayed(CallId),
    Blocked(Cause),
}

impl<'a> Scene<'a> {
    fn connection(self, client: NodeId, route: Route) -> Option<&'a Connection> {
        self.kernel.network.connections.all().find(|connection| {
            let has_ends = connection.opener == client && connection.wanted == route.node;
            has_ends && connection.channel == route.channel && connection.opener_end != OpenerEnd::Closed
        })
    }

    /// Explains the oldest request on a connection.
    pub(super) fn unanswered(self, client: NodeId, route: Route) -> Unanswered {
        match self.connection(client, route) {
            Some(connection) => self.unanswered_on(connection),
            None => Unanswered::Blocked(CauseKind::Network.at(route.node).by(client)),
        }
    }

    pub(super) fn unanswered_on(self, connection: &Connection) -> Unanswered {
        let &Connection { opener: client, acceptor: broker, .. } = connection;
        let between = |kind: CauseKind| Unanswered::Blocked(kind.at(broker).by(client));
        let is_on_its_way =
            |direction: Direction| connection.lanes[direction as usize].last_arrival >= self.nodes.now;
        if let Some(cause) = self.held_on(connection).or_else(|| self.hindrance_on(connection)) {
            return Unanswered::Blocked(cause);
        }
        if self.is_cut(client, broker) {
            return between(CauseKind::RequestTimeout);
        }
        if is_on_its_way(Direction::Backward) || connection.broken {
            return between(CauseKind::Network);
        }
        if !self.runs(broker) {
            return between(CauseKind::RequestTimeout);
        }
        let by_disk = self.disk_wait(broker, &[DiskUser::Handler, DiskUser::NetworkThread]);
        if let Some(cause) = self.log_work(broker).or(by_disk) {
            return Unanswered::Blocked(cause);
        }
        let muted_until = self.nodes.broker(broker).and_then(|broker| broker.muted_until(connection.id));
        if muted_until.is_some_and(|until| until > self.nodes.now) {
            return between(CauseKind::Quota);
        }
        let machine = self.machine(broker);
        let has_queue = machine.server.as_ref().is_some_and(|server| server.has_queued_requests());
        match connection.serving {
            _ if has_queue => Unanswered::Blocked(CauseKind::BusyBroker.at(broker)),
            Some(serving) => Unanswered::Delayed(serving.call),
            None if is_on_its_way(Direction::Forward) => between(CauseKind::Network),
            None if machine.server.is_some()
                || !machine.inbox.is_empty()
                || !connection.waiting.is_empty() =>
            {
                Unanswered::Blocked(CauseKind::BusyBroker.at(broker))
            }
            None if !self.machine(client).inbox.is_empty() => between(CauseKind::Network),
            None => between(CauseKind::RequestTimeout),
        }
    }

    /// Explains a request that has no response, whether or not the broker delays it on purpose.
    pub(super) fn response(self, client: NodeId, route: Route) -> Cause {
        match self.unanswered(client, route) {
            Unanswered::Blocked(cause) => cause,
            Unanswered::Delayed(call) => self.delayed_request(client, route.node, call),
        }
    }

    /// Returns why a client cannot use a connection, or gets no response on it. A response that the broker delays on
    /// purpose is no problem of the connection.
    pub(super) fn link_problem(self, client: Client<'_>, route: Route) -> Option<Cause> {
        let between = |kind: CauseKind| Some(kind.at(route.node).by(client.node));
        let hindrance =
            self.connection(client.node, route).and_then(|connection| self.hindrance_on(connection));
        match client.network.link(route, self.nodes.now) {
            Link::Closed | Link::Idle => None,
            Link::Connecting | Link::CheckingVersions if hindrance.is_some() => hindrance,
            Link::BackOff => Some(CauseKind::ReconnectBackoff.by(client.node)),
            Link::Throttled => between(CauseKind::Quota),
            Link::Connecting if self.is_cut(client.node, route.node) || !self.machine(route.node).powered => {
                between(CauseKind::ConnectionSetup)
            }
            Link::Connecting => between(CauseKind::Network),
            Link::CheckingVersions if self.nodes.slot(route.node).status == Status::Paused => {
                between(CauseKind::RequestTimeout)
            }
            Link::CheckingVersions => self.log_work(route.node).or(between(CauseKind::Network)),
            Link::Busy => match self.unanswered(client.node, route) {
                Unanswered::Blocked(cause) => Some(cause),
                Unanswered::Delayed(_) => None,
            },
        }
    }

    /// Returns why a client does not know the leader of a partition, unless it does.
    pub(super) fn unknown_leader(self, client: Client<'_>, leader: Leader<'_>) -> Option<Cause> {
        let metadata = &client.network.metadata;
        if metadata.doubts(leader.partition) {
            return Some(CauseKind::OlderEpoch.by(client.node).of(leader.partition));
        }
        let known = metadata.leader(leader.partition).map(|known| known.node);
        if known == Some(leader.node) {
            return None;
        }
        // A client asks for metadata only once its attempt with the former leader has failed.
        let attempt = known.filter(|_| !metadata.is_awaited()).and_then(|former| {
            if !client.network.is_busy(former) {
                return self.link_problem(client, former.into());
            }
            Some(self.response(client.node, former.into()))
        });
        Some(attempt.unwrap_or_else(|| self.metadata_update(client)))
    }

    /// Explains why a client has not received current metadata.
    pub(super) fn metadata_update(self, client: Client<'_>) -> Cause {
        let metadata = &client.network.metadata;
        if let Some(broker) = client.network.asked_for_metadata() {
            return self.response(client.node, broker.into());
        }
        let known = metadata.nodes();
        let running = known.iter().filter(|broker| self.runs(**broker));
        let mut ways = running.map(|broker| Way::of_client(client.node, *broker));
        if ways.clone().all(|way| self.obstacle(way).is_some()) {
            let obstacle = ways.find_map(|way| self.obstacle_besides_cut(way));
            return obstacle.unwrap_or(CauseKind::NoKnownBroker.by(client.node));
        }
        if metadata.due_at() <= self.nodes.now {
            return self.any_connection(client).unwrap_or(CauseKind::Network.by(client.node));
        }
        if !metadata.is_awaited() {
            return CauseKind::MetadataAge.by(client.node);
        }
        let is_outdated = |broker: &&NodeId| {
            client.network.is_connected(**broker)
                && !self.is_cut(client.node, **broker)
                && self.is_isolated(**broker)
        };
        match known.iter().find(is_outdated) {
            Some(broker) => CauseKind::OutdatedBroker.at(*broker).by(client.node),
            None => self.retry(client.node, None, CauseKind::MetadataBackoff),
        }
    }

    /// Returns what keeps a client from a request that any broker could answer. A client prefers to wait for a
    /// connection attempt that it has begun.
    pub(super) fn any_connection(self, client: Client<'_>) -> Option<Cause> {
        let known = client.network.metadata.nodes().iter();
        let problems = known.filter_map(|broker| self.link_problem(client, (*broker).into()));
        problems.min_by_key(|cause| match cause.kind {
            CauseKind::ConnectionSetup => 0,
            _ if cause.listener.is_some() => 0,
            CauseKind::ReconnectBackoff => 2,
            _ => 1,
        })
    }

    /// Explains a request of any kind whose response a broker delays.
    pub(super) fn delayed_request(self, client: NodeId, broker: NodeId, call: CallId) -> Cause {
        let Some(producer) = self.producer(client) else { return CauseKind::FetchWait.at(broker).by(client) };
        let mut partitions = producer.batches_in_request(call).map(|batch| batch.partition);
        let cause = partitions.find_map(|partition| self.delayed_write(client, broker, partition));
        cause.unwrap_or(CauseKind::BusyBroker.at(broker))
    }

    /// Returns why a broker has not acknowledged a batch of a partition, if it has uncommitted records.
    fn delayed_write(self, client: NodeId, broker: NodeId, partition: TopicPartition) -> Option<Cause> {
        let acting = self.acting_leader(broker, partition)?;
        let cause = self.uncommitted(acting, acting.view.log.end_offset())?;
        let (state, _) = self.nodes.control_plane().partition_state(partition)?;
        let is_replaced = state.leader != acting.broker.id();
        Some(if is_replaced { CauseKind::FormerLeader.at(broker).by(client) } else { cause })
    }

    /// Returns `back_off`, unless the client has been receiving the same error for so long that a retry does not help.
    pub(super) fn retry(
        self,
        client: NodeId,
        partition: Option<TopicPartition>,
        back_off: CauseKind,
    ) -> Cause {
        if self.outages.errors.is_refused(client, partition, self.nodes.now) {
            Cause { partition, ..CauseKind::RepeatedError.by(client) }
        } else {
            back_off.by(client)
        }
    }
}
