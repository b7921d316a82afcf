//! A client's network: opens connections when they are needed, keeps count of what is in flight, gives up on what takes
//! too long, and keeps metadata fresh (`NetworkClient`).
//!
//! 1. The owner asks whether a broker is [`NetworkClient::ready`]; if it is not connected, that opens the connection,
//!    unless the last one was lost too short a time ago (`reconnect.backoff.ms`).
//! 2. A request that is not answered within `request.timeout.ms` costs the connection: it is closed, and everything in
//!    flight on it is lost (it may be carried out all the same).
//! 3. The first call that is answered with "disconnected" loses all others on that connection at once. Answers to calls
//!    that were given up are dropped.
//! 4. Whenever a connection breaks or cannot be made, metadata is asked for again: the broker may be dead.
//! 5. Metadata is asked from the least loaded broker: connected with the fewest requests in flight, else one that is
//!    being connected to, else the one not tried for the longest time. While an update is due and not asked for,
//!    nothing else is sent. Up to 2.2 a new connection is better than a busy one (rule `least-loaded`).
//! 6. A client that cannot get metadata from any known broker rebootstraps, by default from 4.0 on (`bootstrap`).
//! 7. A client closes idle connections (`idle`).
//!
//! Left out: the metadata back-off after a failed connection (from 2.4.1 on), unless the connection carried the
//! Metadata request, waited for ApiVersions, or was the last one of a client that rebootstraps and whose back-off still
//! grows. The choice between a new connection and an idle one (up to 2.2): the client takes the idle one.

mod bootstrap;
mod idle;

use super::Awaited;
use super::backoff::ExponentialBackoff;
use super::connections::{Connection, ConnectionState, InFlightRequest, Route};
use super::metadata::Metadata;
use crate::config::{ConsumerConfig, ProducerConfig};
use crate::era::Era;
use crate::ids::{CallId, NodeId, TopicPartition};
use crate::messages::{ApiKey, Request, Response};
use crate::node::{Channel, ChannelEvent, Disconnected, Effect, Env, Input, Purpose};
use crate::note::{ClientNote, Note};
use crate::rules::Rules;
use crate::time::{Micros, Time};
use bootstrap::Bootstrap;
use std::collections::VecDeque;

/// The settings of a client's network, whoever's they are.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub struct ClientSettings {
    /// `request.timeout.ms`.
    pub request_timeout: Micros,
    /// `reconnect.backoff.ms` up to `reconnect.backoff.max.ms`.
    pub reconnect: ExponentialBackoff,
    /// `retry.backoff.ms` up to `retry.backoff.max.ms`.
    pub retry: ExponentialBackoff,
    /// `metadata.max.age.ms`.
    pub metadata_max_age: Micros,
    /// `socket.connection.setup.timeout.ms` up to its `.max.ms`; `None` waits for ever (before 2.7).
    pub connection_setup: Option<ExponentialBackoff>,
    /// Requests in flight on one connection.
    pub max_in_flight: usize,
    /// Whether it begins with `bootstrap.servers` again when none of the brokers that it knows can be asked
    /// (`metadata.recovery.strategy`).
    pub rebootstraps: bool,
}

/// Producers and consumers have these settings under the same names. How many requests may be in flight each knows itself.
macro_rules! settings_of {
    ($($config:ty),*) => {$(
        impl From<&$config> for ClientSettings {
            fn from(config: &$config) -> ClientSettings {
                let setup = config.connection_setup_timeout;
                let setup = setup.zip(config.connection_setup_timeout_max.or(setup));
                ClientSettings {
                    request_timeout: config.request_timeout,
                    reconnect: ExponentialBackoff::new(config.reconnect_backoff, config.reconnect_backoff_max),
                    retry: ExponentialBackoff::new(config.retry_backoff, config.retry_backoff_max),
                    metadata_max_age: config.metadata_max_age,
                    connection_setup: setup.map(|(first, max)| ExponentialBackoff::new(first, max)),
                    max_in_flight: usize::MAX,
                    rebootstraps: config
                        .recovery
                        .as_ref()
                        .is_some_and(|strategy| strategy.eq_ignore_ascii_case("rebootstrap")),
                }
            }
        }
    )*};
}

settings_of!(ProducerConfig, ConsumerConfig);

impl ClientSettings {
    /// The same as rule `setup-timeout` has it, also where the release knows no such setting.
    pub fn by_rules(self, rules: &Rules) -> ClientSettings {
        let by_default = ExponentialBackoff::new(Micros::from_millis(10_000), Micros::from_millis(30_000));
        let connection_setup =
            rules.setup_timeout.is_own().then(|| self.connection_setup.unwrap_or(by_default));
        ClientSettings { connection_setup, ..self }
    }
}

/// Whether a broker can be sent a request.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub enum Readiness {
    /// Yes, now.
    Ready,
    /// Not before this time, if no event comes before.
    NotBefore(Time),
    /// When an event has come: it is being connected to, or has enough requests in flight.
    Waiting,
}

/// A metadata request in flight.
#[derive(Copy, Clone, Debug)]
struct MetadataCall {
    call: CallId,
    node: NodeId,
    version: i16,
}

/// Why a connection has ended.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
enum Loss {
    /// The broker or the network has closed or refused the connection.
    ByPeer,
    /// The client has closed the connection because a request or the connection attempt timed out.
    TimedOut,
    /// The client has closed the connection after `connections.max.idle.ms`.
    Idle,
    /// The client has closed the connection in order to rebootstrap.
    Rebootstrap,
}

/// A client's network.
#[derive(Clone, Debug)]
pub struct NetworkClient {
    era: Era,
    settings: ClientSettings,
    /// What it knows of the cluster.
    pub metadata: Metadata,
    /// In order of route.
    connections: Vec<Connection>,
    /// For each of `connections`, when it is closed unless it is used before.
    idle_at: Vec<Time>,
    /// `connections.max.idle.ms`.
    max_idle: Option<Micros>,
    bootstrap: Bootstrap,
    metadata_call: Option<MetadataCall>,
    /// Which part of its node its calls are of.
    part: u8,
    calls: u64,
    /// The owner's calls that were lost and that it has not taken notice of yet, and whether by a time-out.
    lost: VecDeque<(CallId, bool)>,
}

impl NetworkClient {
    /// A client of `era` that knows these brokers to begin with.
    pub fn new(era: Era, settings: ClientSettings, bootstrap: Vec<NodeId>) -> NetworkClient {
        let mut metadata = Metadata::new(&era, settings.retry, settings.metadata_max_age, bootstrap);
        if settings.rebootstraps {
            metadata.remember_bootstrap();
        }
        NetworkClient {
            era,
            settings,
            metadata,
            connections: Vec::new(),
            idle_at: Vec::new(),
            max_idle: None,
            bootstrap: Bootstrap::UNUSED,
            metadata_call: None,
            part: 0,
            calls: 0,
            lost: VecDeque::new(),
        }
    }

    /// The same, as one of several parts of its node that make calls.
    pub fn of_part(self, part: u8) -> NetworkClient {
        NetworkClient { part, ..self }
    }

    /// Takes what concerns the network. Returns the answer to one of the owner's calls, if it is one; lost calls are
    /// told by [`Self::next_lost`].
    pub fn handle(&mut self, input: Input, env: &mut Env<'_>) -> Option<(CallId, Response)> {
        match input {
            Input::Channel { to, channel, event } => {
                self.on_channel(Route { node: to, channel }, event, env);
                None
            }
            Input::Answer { call, answer: Ok(response) } => self.on_response(call, response, env),
            Input::Answer { call, answer: Err(Disconnected) } => {
                if let Some(index) = self.connection_of(call) {
                    self.lose(index, Loss::ByPeer, env);
                }
                None
            }
            _ => None,
        }
    }

    /// The next of the owner's calls whose connection was lost, in the order that rule `lost-requests` says.
    #[inline]
    pub fn next_lost(&mut self) -> Option<CallId> {
        self.next_loss().map(|(call, _)| call)
    }

    /// The same, and whether this client closed the connection because a request had timed out.
    pub fn next_loss(&mut self) -> Option<(CallId, bool)> {
        self.lost.pop_front()
    }

    /// The rules of its release.
    pub fn rules(&self) -> &Rules {
        &self.era.rules
    }

    /// The brokers that have accepted a connection and not answered ApiVersions.
    pub fn silent(&self) -> impl Iterator<Item = NodeId> {
        self.connections
            .iter()
            .filter(|connection| connection.checks_versions())
            .map(|connection| connection.route.node)
    }

    /// Whether a request to a broker is in flight, apart from those to a coordinator.
    pub fn is_busy(&self, node: NodeId) -> bool {
        self.connections
            .iter()
            .any(|connection| connection.route == node.into() && !connection.in_flight.is_empty())
    }

    /// Opens the connection to a broker if there is none and its back-off is over.
    pub fn try_connect(&mut self, node: NodeId, env: &mut Env<'_>) {
        let index = self.connection(node.into());
        if self.connections[index].can_connect(env.now) {
            self.connect(index, env);
        }
    }

    /// Does what is due: gives up on what took too long, asks for metadata.
    pub fn poll(&mut self, env: &mut Env<'_>) {
        for index in 0..self.connections.len() {
            if self.connections[index].gives_up_at() <= env.now {
                let Route { node: to, channel } = self.connections[index].route;
                env.push(Effect::Disconnect { to, channel });
                self.lose(index, Loss::TimedOut, env);
            }
            self.close_if_idle(index, env);
        }
        self.rebootstrap_if_triggered(env);
        self.maybe_update_metadata(env);
    }

    /// When [`Self::poll`] has something to do if no event comes before.
    pub fn deadline(&self, now: Time) -> Time {
        let gives_up = self.connections.iter().map(Connection::gives_up_at).min().unwrap_or(Time::NEVER);
        gives_up.min(self.next_timer(now))
    }

    /// The same for the sender of a producer, which may sleep through the end of an attempt to connect.
    pub fn deadline_of_sender(&self, now: Time) -> Time {
        let sleeps = || !self.era.rules.setup_timeout.wakes(self.metadata.due_at() <= now);
        let looks_at = |connection: &Connection| match connection.is_connecting() && sleeps() {
            true => now + self.settings.request_timeout,
            false => connection.gives_up_at(),
        };
        self.connections.iter().map(looks_at).fold(self.next_timer(now), Time::min)
    }

    /// When the next metadata update, rebootstrap or close of an idle connection is due.
    #[inline]
    fn next_timer(&self, now: Time) -> Time {
        self.next_metadata(now).min(self.bootstrap.triggers_at).min(self.next_idle())
    }

    /// Whether a request can be sent to a broker; opens its connection if there is none.
    #[inline]
    pub fn ready(&mut self, to: impl Into<Route>, env: &mut Env<'_>) -> Readiness {
        if self.metadata_call.is_none() && self.metadata.due_at() <= env.now {
            return Readiness::Waiting;
        }
        let index = self.connection(to.into());
        let connection = &self.connections[index];
        match connection.state {
            ConnectionState::Disconnected { retry_at } if retry_at > env.now => {
                Readiness::NotBefore(retry_at)
            }
            ConnectionState::Disconnected { .. } => {
                self.connect(index, env);
                Readiness::Waiting
            }
            _ if connection.can_send(self.settings.max_in_flight) => Readiness::Ready,
            _ => Readiness::Waiting,
        }
    }

    /// The version of an API to use with a connected broker; `None` if one of the two does not know it.
    pub fn version(&self, with: impl Into<Route>, api: ApiKey) -> Option<i16> {
        let index =
            self.connections.binary_search_by_key(&with.into(), |connection| connection.route).ok()?;
        api.version(&self.era, self.connections[index].peer()?)
    }

    /// The cluster's level of `transaction.version`, as a connected broker has told it; 0 if it is not connected.
    pub fn transaction_version(&self, with: impl Into<Route>) -> i16 {
        let index = self.connections.binary_search_by_key(&with.into(), |connection| connection.route);
        index.map_or(0, |index| match self.connections[index].state {
            ConnectionState::Ready { transaction_version, .. } => transaction_version,
            _ => 0,
        })
    }

    /// Whether a broker is connected, so that its release is known.
    pub fn is_connected(&self, node: NodeId) -> bool {
        let index = self.connections.binary_search_by_key(&node.into(), |connection| connection.route);
        index.is_ok_and(|index| self.connections[index].peer().is_some())
    }

    /// The oldest request on each connection that has no answer.
    pub fn unanswered(&self) -> impl Iterator<Item = (NodeId, CallId)> {
        let oldest =
            |connection: &Connection| Some((connection.route.node, connection.in_flight.front()?.call));
        self.connections.iter().filter_map(oldest)
    }

    /// Whether it knows who leads a partition, and is connected to him.
    pub fn reaches_leader(&self, partition: TopicPartition) -> bool {
        self.metadata.leader(partition).is_some_and(|leader| self.is_connected(leader.node))
    }

    /// What it lacks to speak to the leader of a partition.
    pub fn awaits(&self, partition: TopicPartition) -> Option<Awaited> {
        match self.metadata.doubts(partition) {
            true => Some(Awaited::Epoch(partition)),
            false => (!self.reaches_leader(partition)).then_some(Awaited::Leader(partition)),
        }
    }

    /// The call that the next [`Self::send`] will be.
    pub fn next_call(&self) -> CallId {
        CallId::new(self.part, self.calls)
    }

    /// Sends a request to a broker that is ready. `version` is from [`Self::version`].
    pub fn send(
        &mut self,
        to: impl Into<Route>,
        version: i16,
        request: Request,
        expects_answer: bool,
        env: &mut Env<'_>,
    ) -> CallId {
        let timeout = expects_answer.then_some(self.settings.request_timeout);
        self.send_within(to.into(), version, request, timeout, env)
    }

    /// Sends a request that has a time of its own; one without expects no answer.
    pub fn send_within(
        &mut self,
        to: Route,
        version: i16,
        request: Request,
        timeout: Option<Micros>,
        env: &mut Env<'_>,
    ) -> CallId {
        let index = self.connection(to);
        let call = self.next_call();
        self.classify_connection(index);
        self.mark_active(index, env.now);
        let connection = &mut self.connections[index];
        assert!(connection.peer().is_some(), "a request goes only to a broker that is ready");
        self.calls += 1;
        if let Some(timeout) = timeout {
            let expires_at = env.now + timeout;
            connection.in_flight.push_back(InFlightRequest { call, expires_at });
        }
        let (Route { node: to, channel }, expects_answer) = (to, timeout.is_some());
        env.push(Effect::Send { to, channel, call, version, expects_answer, request });
        call
    }

    /// The place of a connection, which is made if there is none.
    fn connection(&mut self, to: Route) -> usize {
        self.connections.binary_search_by_key(&to, |connection| connection.route).unwrap_or_else(|index| {
            self.connections.insert(index, Connection::new(to));
            self.idle_at.insert(index, Time::NEVER);
            index
        })
    }

    fn connection_of(&self, call: CallId) -> Option<usize> {
        let has_it =
            |connection: &Connection| connection.in_flight.iter().any(|request| request.call == call);
        self.connections.iter().position(has_it)
    }

    fn connect(&mut self, index: usize, env: &mut Env<'_>) {
        self.classify_connection(index);
        let connection = &mut self.connections[index];
        let give_up_at = match &self.settings.connection_setup {
            Some(time) => env.now + time.wait(connection.setup_failures, env.entropy),
            None => Time::NEVER,
        };
        connection.state = ConnectionState::Connecting { give_up_at };
        if self.era.rules.reconnect_wait.forgets() {
            connection.failures = 0;
        }
        connection.last_attempt = env.now;
        let Route { node: to, channel } = connection.route;
        env.push(Effect::Connect { to, channel });
    }

    fn on_channel(&mut self, to: Route, event: ChannelEvent, env: &mut Env<'_>) {
        let index = self.connection(to);
        match (event, &self.connections[index].state) {
            (ChannelEvent::Accepted, ConnectionState::Connecting { .. }) => {
                let connection = &mut self.connections[index];
                let give_up_at = env.now + self.settings.request_timeout;
                connection.state = ConnectionState::CheckingApiVersions { give_up_at };
                connection.failures =
                    env.decide(self.era.rules.silent_broker, |rule| rule.failures(connection.failures));
                connection.setup_failures = 0;
            }
            (
                ChannelEvent::Connected { peer, transaction_version },
                ConnectionState::Connecting { .. } | ConnectionState::CheckingApiVersions { .. },
            ) => {
                let connection = &mut self.connections[index];
                connection.state = ConnectionState::Ready { peer, transaction_version };
                connection.failures = 0;
                connection.setup_failures = 0;
                self.mark_active(index, env.now);
            }
            (ChannelEvent::Failed, ConnectionState::Connecting { .. })
            | (
                ChannelEvent::Disconnected,
                ConnectionState::Connecting { .. }
                | ConnectionState::CheckingApiVersions { .. }
                | ConnectionState::Ready { .. },
            ) => {
                self.lose(index, Loss::ByPeer, env);
                self.back_off(index, env);
            }
            (ChannelEvent::Disconnected, ConnectionState::Lost) => self.back_off(index, env),
            // Of a connection that this client has closed itself.
            _ => {}
        }
    }

    /// A connection is gone: everything in flight on it is lost. No event follows if this client has closed it.
    fn lose(&mut self, index: usize, loss: Loss, env: &mut Env<'_>) {
        self.idle_at[index] = Time::NEVER;
        let connection = &mut self.connections[index];
        let Route { node, channel } = connection.route;
        let timed_out = loss == Loss::TimedOut;
        if connection.is_connecting() {
            connection.setup_failures += 1;
        } else if loss == Loss::Idle {
            env.note(|| Note::Client(ClientNote::IdleConnectionClosed { node }));
        } else if loss != Loss::Rebootstrap {
            env.note(|| Note::Client(ClientNote::ConnectionLost { node, timed_out }));
        }
        let held_up_metadata =
            connection.checks_versions() && self.metadata_call.is_none() && self.metadata.due_at() <= env.now;
        connection.state = ConnectionState::Lost;
        if self.era.rules.lost_requests.are_reversed() {
            connection.in_flight.make_contiguous().reverse();
        }
        let of_metadata = self.metadata_call.map(|metadata| metadata.call);
        let mut metadata_lost = false;
        for request in connection.in_flight.drain(..) {
            if Some(request.call) == of_metadata {
                metadata_lost = true;
            } else {
                self.lost.push_back((request.call, timed_out));
            }
        }
        if metadata_lost {
            self.metadata_call = None;
        }
        self.metadata.request_update();
        // The metadata back-off starts at twice the reconnect back-off. While it grows, a broker can be tried whenever
        // an update is due, so the client does not rebootstrap. After that, jitter decides in Kafka; here it
        // rebootstraps.
        let delays_rebootstrap = self.settings.rebootstraps
            && channel == Channel::Data
            && self.metadata.back_off_is_growing()
            && !self.waits_for_connection()
            && self.metadata.due_at() <= env.now;
        if (metadata_lost || held_up_metadata || delays_rebootstrap)
            && self.era.rules.lost_metadata.backs_off()
        {
            self.metadata.failed(env);
        }
        if loss != Loss::ByPeer {
            self.back_off(index, env);
        }
    }

    /// Closes a connection that nobody wants any more: everything in flight on it is lost (`disconnectAsync`).
    pub fn disconnect(&mut self, from: Route, env: &mut Env<'_>) {
        let index = self.connection(from);
        let connection = &mut self.connections[index];
        if !connection.is_open() {
            return;
        }
        let lost = connection.in_flight.drain(..).map(|request| (request.call, false));
        assert!(from.channel != Channel::Data, "metadata are asked for on that channel, and would be lost");
        self.lost.extend(lost);
        self.idle_at[index] = Time::NEVER;
        env.push(Effect::Disconnect { to: from.node, channel: from.channel });
        self.back_off(index, env);
    }

    /// A connection is closed for good; the next one waits.
    fn back_off(&mut self, index: usize, env: &mut Env<'_>) {
        let connection = &mut self.connections[index];
        let wait = self.settings.reconnect.wait(connection.failures, env.entropy);
        connection.failures += 1;
        connection.state = ConnectionState::Disconnected { retry_at: env.now + wait };
    }

    fn on_response(
        &mut self,
        call: CallId,
        response: Response,
        env: &mut Env<'_>,
    ) -> Option<(CallId, Response)> {
        let is_next =
            |connection: &Connection| connection.in_flight.front().is_some_and(|next| next.call == call);
        let Some(index) = self.connections.iter().position(is_next) else {
            assert!(
                self.connection_of(call).is_none(),
                "answers on one channel come in the order of requests"
            );
            return None;
        };
        self.connections[index].in_flight.pop_front();
        self.mark_active(index, env.now);
        match (self.metadata_call, response) {
            (Some(asked), Response::Metadata(answer)) if asked.call == call => {
                self.metadata_call = None;
                let changes = self.metadata.update(answer, asked.version, env);
                if !self.metadata.has_failed() {
                    self.bootstrap.triggers_at = Time::NEVER;
                }
                let broker = asked.node;
                env.note(|| Note::Client(ClientNote::MetadataRefreshed { broker, changes }));
                None
            }
            (_, response) => Some((call, response)),
        }
    }

    /// Asks for metadata if that is due and somebody can be asked (`DefaultMetadataUpdater.maybeUpdate`).
    #[inline]
    pub fn maybe_update_metadata(&mut self, env: &mut Env<'_>) {
        if self.metadata_call.is_some() || self.metadata.due_at() > env.now {
            return;
        }
        self.bootstrap.start_timer(env.now);
        let mut next = self.least_loaded(env);
        if next.is_none() && !self.waits_for_connection() && self.rebootstrap(env) {
            next = self.least_loaded(env);
        }
        let Some(index) = next else { return };
        if !self.connections[index].can_send(self.settings.max_in_flight) {
            self.connect(index, env);
            return;
        }
        let node = self.connections[index].route.node;
        let version = self.version(node, ApiKey::Metadata).expect("every release knows Metadata");
        let request = self.metadata.request();
        let call = self.send(node, version, request.into(), true, env);
        self.metadata_call = Some(MetadataCall { call, node, version });
    }

    /// The broker that has the least to do for this client (`leastLoadedNode`), if it can be asked now; else its connection
    /// is opened.
    pub fn least_loaded_node(&mut self, env: &mut Env<'_>) -> Option<NodeId> {
        let index = self.least_loaded(env)?;
        if self.connections[index].can_send(self.settings.max_in_flight) {
            return Some(self.connections[index].route.node);
        }
        self.connect(index, env);
        None
    }

    /// Whether a broker that could be asked is being connected to, or has enough to do.
    fn waits_for_connection(&self) -> bool {
        self.connections.iter().any(|connection| connection.is_open() && self.is_for_data(&connection.route))
    }

    /// Whether it leads to a broker that is known, and to no coordinator.
    fn is_for_data(&self, route: &Route) -> bool {
        route.channel == Channel::Data && self.metadata.nodes().contains(&route.node)
    }

    /// The connection to use or to open for metadata; `None` if one is being opened already, or if none can be.
    fn least_loaded(&mut self, env: &mut Env<'_>) -> Option<usize> {
        for index in 0..self.metadata.nodes().len() {
            let node = self.metadata.nodes()[index];
            self.connection(node.into());
        }
        let max_in_flight = self.settings.max_in_flight;
        let ignores_bootstrap = self.ignores_bootstrap_connections();
        let known = |index: &usize| {
            let route = &self.connections[*index].route;
            self.is_for_data(route) && !(ignores_bootstrap && self.bootstrap.is_connection_to(route.node))
        };
        let all = || (0..self.connections.len()).filter(known);
        // The smaller, the better: requests in flight if connected, else the time of the last attempt.
        let ready = |index: &usize| {
            let connection = &self.connections[*index];
            connection.can_send(max_in_flight).then_some(connection.in_flight.len() as u64)
        };
        let idle = |index: &usize| {
            let connection = &self.connections[*index];
            connection.can_connect(env.now).then_some(connection.last_attempt.0)
        };
        let rule = self.era.rules.least_loaded;
        let is_connecting = all().any(|index| self.connections[index].is_connecting());
        let has_unused = is_connecting || all().any(|index| idle(&index).is_some());
        let best = all().filter_map(|index| ready(&index)).min();
        if best.is_some_and(|in_flight| !(has_unused && rule.prefers_new(in_flight))) {
            let candidates: Vec<usize> = all().filter(|index| ready(index) == best).collect();
            return Some(choose(&candidates, env));
        }
        // ApiVersions is a request in flight.
        if is_connecting
            || (!rule.prefers_new(1) && all().any(|index| self.connections[index].checks_versions()))
        {
            return None;
        }
        let best = all().filter_map(|index| idle(&index)).min()?;
        let candidates: Vec<usize> = all().filter(|index| idle(index) == Some(best)).collect();
        Some(choose(&candidates, env))
    }

    /// When metadata must be looked at without an event.
    #[inline]
    fn next_metadata(&self, now: Time) -> Time {
        let due_at = self.metadata.due_at();
        if self.metadata_call.is_some() {
            return Time::NEVER;
        }
        if due_at > now {
            return due_at;
        }
        // Due, but nobody could be asked: when the first back-off is over, if no event comes before.
        let known = |connection: &&Connection| self.is_for_data(&connection.route);
        let retries = self.connections.iter().filter(known).filter_map(|connection| match connection.state {
            ConnectionState::Disconnected { retry_at } => Some(retry_at),
            _ => None,
        });
        retries.filter(|retry_at| *retry_at > now).min().unwrap_or(Time::NEVER)
    }
}

/// One of several that are as good as each other; drawn only if there is a choice.
fn choose(candidates: &[usize], env: &mut Env<'_>) -> usize {
    match candidates {
        [only] => *only,
        _ => {
            let draw = env.entropy.draw(Purpose::LeastLoadedNode);
            candidates[(draw % candidates.len() as u64) as usize]
        }
    }
}
