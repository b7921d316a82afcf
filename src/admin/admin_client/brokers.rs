//! The connections of the admin client, and its list of the brokers and the controller (`AdminMetadataManager`).
//!
//! No request is sent before the list is known. The list is requested again when a connection ends, when it lacks a
//! broker that a request needs, and after `metadata.max.age.ms`. If no listed broker can be tried, or none has
//! responded for five minutes, the client returns to `bootstrap.servers`.

use super::{REQUEST_TIMEOUT, RETRY_BACKOFF};
use crate::client::network_client::Link;
use crate::client::{ClientSettings, ExponentialBackoff, NetworkClient, Readiness};
use crate::collections::SortedMap;
use crate::era::Era;
use crate::error::ErrorCode;
use crate::ids::{BrokerId, CallId, NodeId, Topic};
use crate::messages::metadata::MetadataRequest;
use crate::messages::{ApiKey, Request, Response};
use crate::node::{ChannelEvent, Env, Input, Purpose};
use crate::time::{Micros, Time};
use std::sync::Arc;

/// `metadata.max.age.ms`.
const MAX_AGE: Micros = Micros::from_millis(300_000);

/// `metadata.recovery.rebootstrap.trigger.ms`.
const REBOOTSTRAP_TRIGGER: Micros = Micros::from_millis(300_000);

/// How the broker for a request is chosen (`NodeProvider`).
#[derive(Copy, Clone)]
pub(super) enum Choice {
    LeastLoaded,
    /// The broker that the metadata names as the controller. With KRaft that is a random one, which forwards requests.
    Controller,
    Broker(BrokerId),
}

#[derive(Clone, Debug)]
pub(super) struct Brokers {
    network: NetworkClient,
    bootstrap: Vec<NodeId>,
    /// The live brokers, according to the latest metadata. Empty until the client has bootstrapped.
    listed: Vec<(BrokerId, NodeId)>,
    controller: Option<BrokerId>,
    /// The time from which the metadata needs an update.
    expires_at: Time,
    /// Since when the client has tried to update its metadata, if it is trying.
    needed_since: Option<Time>,
    /// The end of the back-off after the latest Metadata request.
    not_before: Time,
    /// The Metadata request in flight, and when it times out.
    update: Option<(CallId, Time)>,
    /// When the client has last begun to connect to each broker.
    attempts: SortedMap<NodeId, Time>,
}

/// Returns a Metadata request as Java's admin client sends it.
pub(super) fn metadata_request(topics: Vec<Topic>) -> Request {
    MetadataRequest { wants_details: true, ..MetadataRequest::of(Some(topics)) }.into()
}

impl Brokers {
    pub fn new(era: &Era, bootstrap: Vec<NodeId>) -> Brokers {
        let settings = ClientSettings {
            reconnect: ExponentialBackoff::new(Micros::from_millis(50), Micros::from_millis(1_000)),
            ..ClientSettings::sequential(REQUEST_TIMEOUT, RETRY_BACKOFF)
        };
        Brokers {
            network: NetworkClient::new(
                era.clone(),
                settings.by_rules(&era.rules),
                bootstrap.iter().map(|node| (*node).into()).collect(),
            ),
            bootstrap,
            listed: Vec::new(),
            controller: None,
            expires_at: Time::ZERO,
            needed_since: None,
            not_before: Time::ZERO,
            update: None,
            attempts: SortedMap::new(),
        }
    }

    pub fn log_in_as(&mut self, user: Option<Arc<str>>) {
        self.network.log_in_as(user);
    }

    /// Returns the error of a login that was refused since the previous call.
    pub fn take_fatal_error(&mut self) -> Option<ErrorCode> {
        self.network.take_fatal_error().inspect(|_| self.request_update())
    }

    pub fn request_update(&mut self) {
        self.expires_at = Time::ZERO;
    }

    pub fn forget_controller(&mut self) {
        self.controller = None;
        self.request_update();
    }

    /// Returns whether the client has a list of brokers, and this broker is not in it.
    pub fn lacks(&self, broker: BrokerId) -> bool {
        !self.listed.is_empty() && self.listed.iter().all(|(id, _)| *id != broker)
    }

    /// Handles an input and the timeouts. Returns a response, unless it belongs to an update of the metadata.
    pub fn handle(&mut self, input: Input, env: &mut Env<'_>) -> Option<(CallId, Response)> {
        let has_ended =
            matches!(input, Input::Channel { event: ChannelEvent::Failed | ChannelEvent::Disconnected, .. });
        let answer = self.network.handle(input, env);
        if has_ended || self.network.deadline(env.now) <= env.now {
            self.request_update();
        }
        self.network.poll(env);
        match answer? {
            (id, Response::Metadata(metadata)) if self.update.is_some_and(|(update, _)| update == id) => {
                self.update = None;
                self.network.use_brokers(&metadata.brokers, env);
                if !metadata.brokers.is_empty() {
                    self.needed_since = None;
                    self.listed =
                        metadata.brokers.iter().map(|(id, endpoint)| (*id, endpoint.node)).collect();
                    self.controller = metadata.controller;
                    self.expires_at = env.now + MAX_AGE;
                }
                None
            }
            other => Some(other),
        }
    }

    /// Returns the next request that has failed with its connection.
    pub fn next_lost(&mut self) -> Option<CallId> {
        let lost = self.network.next_lost()?;
        self.update.take_if(|(update, _)| *update == lost);
        self.request_update();
        Some(lost)
    }

    /// Requests metadata if an update is due. Returns when to try again.
    pub fn refresh(&mut self, env: &mut Env<'_>) -> Time {
        let due_at = self.expires_at.max(self.not_before);
        if let Some((_, times_out_at)) = self.update {
            return times_out_at;
        } else if due_at > env.now {
            return due_at;
        }
        let is_overdue = *self.needed_since.get_or_insert(env.now) + REBOOTSTRAP_TRIGGER < env.now;
        if is_overdue
            || self.listed.iter().all(|(_, node)| self.network.link((*node).into(), env.now) == Link::BackOff)
        {
            self.needed_since = Some(env.now);
            self.network.set_bootstrapping(true, env);
            (self.listed, self.controller) = (Vec::new(), None);
        }
        let nodes = if self.listed.is_empty() { self.bootstrap.clone() } else { self.listed_nodes() };
        let node = match self.least_loaded(&nodes, env) {
            Ok(node) => node,
            Err(retry_at) => return retry_at,
        };
        self.not_before = env.now + RETRY_BACKOFF;
        let Some(version) = self.version(node, ApiKey::Metadata) else { return self.not_before };
        let id = self.send(node, version, metadata_request(Vec::new()), REQUEST_TIMEOUT, env);
        self.update = Some((id, env.now + REQUEST_TIMEOUT));
        env.now + REQUEST_TIMEOUT
    }

    /// Returns a broker to which a request can be sent now, or else the time to try again.
    pub fn choose(&mut self, choice: Choice, env: &mut Env<'_>) -> Result<(BrokerId, NodeId), Time> {
        let wanted = match choice {
            _ if self.listed.is_empty() => None,
            Choice::LeastLoaded => {
                let node = self.least_loaded(&self.listed_nodes(), env)?;
                return Ok(*self.listed.iter().find(|(_, of)| *of == node).expect("the node is listed"));
            }
            Choice::Controller => self.controller,
            Choice::Broker(id) => Some(id),
        };
        let Some(&(id, node)) = self.listed.iter().find(|(id, _)| Some(*id) == wanted) else {
            self.request_update();
            return Err(Time::NEVER);
        };
        self.connect(node, env).map(|()| (id, node))
    }

    pub fn version(&self, node: NodeId, api: ApiKey) -> Option<i16> {
        self.network.version(node, api)
    }

    pub fn send(
        &mut self,
        node: NodeId,
        version: i16,
        request: Request,
        timeout: Micros,
        env: &mut Env<'_>,
    ) -> CallId {
        self.network.send_within(node.into(), version, request, Some(timeout), env)
    }

    fn listed_nodes(&self) -> Vec<NodeId> {
        self.listed.iter().map(|(_, node)| *node).collect()
    }

    /// Succeeds if a request can be sent to a broker. Otherwise opens the connection, and returns when to try again.
    fn connect(&mut self, node: NodeId, env: &mut Env<'_>) -> Result<(), Time> {
        if self.network.link(node.into(), env.now) == Link::Closed {
            self.attempts.insert(node, env.now);
        }
        match self.network.ready(node, env) {
            Readiness::Ready => Ok(()),
            Readiness::NotBefore(at) => Err(at),
            Readiness::Waiting if self.network.is_connected(node) => Err(Time::NEVER),
            // The attempt to connect may time out.
            Readiness::Waiting => Err(env.now + RETRY_BACKOFF),
        }
    }

    /// Chooses an idle connection, or waits for one that is being opened, or opens the one whose latest attempt is
    /// oldest (`leastLoadedNode`).
    fn least_loaded(&mut self, nodes: &[NodeId], env: &mut Env<'_>) -> Result<NodeId, Time> {
        let now = env.now;
        let rank = |node: NodeId| match self.network.link(node.into(), now) {
            Link::Idle => Some((0, None)),
            Link::Connecting | Link::CheckingVersions => Some((1, None)),
            Link::Closed => Some((2, self.attempts.get(&node).copied())),
            Link::BackOff | Link::Throttled | Link::Busy => None,
        };
        let best = nodes.iter().copied().filter_map(rank).min().ok_or(now + RETRY_BACKOFF)?;
        let equals: Vec<NodeId> = nodes.iter().copied().filter(|node| rank(*node) == Some(best)).collect();
        let node = equals[(env.entropy.draw(Purpose::LeastLoadedNode) % equals.len() as u64) as usize];
        self.connect(node, env).map(|()| node)
    }
}
