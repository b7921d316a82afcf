//! Connects real clients to the simulated network: turns their frames into requests, and what arrives for them into
//! outputs.

use super::heartbeats::Heartbeats;
use super::ways_in::{Hosts, advertised_by, reach_of};
use crate::gateway::authentication::{Login, Protocol};
use crate::gateway::hosts::address_at;
use crate::harness::backend::{Output, Requested};
use crate::harness::observe::observer::{LONG_WAIT, ServiceObserver};
use crate::harness::plan::Setup;
use crate::harness::run_history::conduct::Trouble;
use crate::host::Reach;
use bytes::Bytes;
use kafka::collections::Collect;
use kafka::endpoint;
use kafka::error::ErrorCode;
use kafka::ids::{BrokerId, ConnectionId, NodeId};
use kafka::messages::sasl_authenticate::{Claim, Progress, SaslAuthenticateRequest};
use kafka::messages::{ApiKey, Request, Response};
use kafka::security::ANONYMOUS;
use kafka::time::{Micros, Time};
use kafka::wire::{Address, Pending, Translator};
use simulator::base::facts::EventId;
use simulator::base::layout::abbreviated;
use simulator::base::nodes::Status;
use simulator::base::real_programs::incident::What;
use simulator::base::real_programs::instance::InstanceId;
use simulator::engine::kernel::ExternalEvent;
use simulator::runner::live::{Observed, Observer};
use simulator::simulation::World;
use simulator::story::recorder::Known;
use std::collections::{BTreeMap, VecDeque};
use std::net::Ipv4Addr;
use std::sync::Arc;

/// The most connections in the simulated network. A connection that its client has closed stays there until the broker
/// has finished its request, so the limit on real connections does not bound this number.
const MOST_SIMULATED_CONNECTIONS: usize = 30_000;
/// The most characters of a `client.id` that a warning quotes.
const LONGEST_CLIENT_ID: usize = 60;

pub(super) struct Front<'a> {
    observer: Observer<'a>,
    /// The outputs of the session that its owner has not taken yet.
    pub outputs: VecDeque<Output>,
    protocol: Protocol,
    translator: Translator,
    /// The addresses that brokers advertise to each instance, and under `None` to all other clients.
    listeners: BTreeMap<Option<InstanceId>, BTreeMap<BrokerId, Address>>,
    /// `None` unless the instances use the hosts of the simulated network in place of their `listeners`.
    hosts: Option<Hosts>,
    /// The instance of each real connection whose first frame is about to arrive, and the address that it has used if
    /// that is one of the simulated network.
    connecting: BTreeMap<u64, (InstanceId, Option<endpoint::Address>)>,
    /// The user in the certificate of each real connection whose first frame is about to arrive.
    certified: BTreeMap<u64, Arc<str>>,
    /// The simulated connection of each real connection that has sent a frame.
    simulated: BTreeMap<u64, ConnectionId>,
    connections: BTreeMap<ConnectionId, Connection>,
    pub heartbeats: Heartbeats,
    /// What each broker's port does with a new connection, as last reported.
    listening: BTreeMap<BrokerId, Reach>,
    pub service: Option<ServiceObserver>,
    /// The number of responses that have denied a request, or refused a login.
    pub denials: u64,
    /// The end of the last `skip` step. Clients stand still until then, so that time does not make a connection idle.
    skipped_to: Time,
    /// When a broker's port has last accepted no connections.
    refused_at: Option<Time>,
}

struct Connection {
    real: u64,
    /// The client's node and the broker's node.
    ends: (NodeId, NodeId),
    client_id: Arc<str>,
    instance: Option<InstanceId>,
    /// When the connection has last had a request or a response.
    used_at: Time,
    is_logged_in: bool,
    /// The user of the last SASL token that names one, or else of the certificate.
    user: Option<Arc<str>>,
    /// The unanswered frames.
    calls: VecDeque<Call>,
    /// The responses that have arrived so far for the requests of the oldest frame in `calls`.
    responses: Vec<Response>,
}

impl Connection {
    fn has_waited_long(&self, now: Time) -> bool {
        !self.calls.is_empty() && now >= self.used_at + LONG_WAIT
    }
}

enum Call {
    /// A request frame, with the number of requests that it became.
    Frame(Pending, usize),
    /// A SASL token, and whether it can fail only because the client has the wrong user or password.
    Login { is_mistaken: bool },
}

impl<'a> Front<'a> {
    pub fn new(setup: &Setup, observer: Observer<'a>, service: Option<ServiceObserver>) -> Front<'a> {
        let mut translator = Translator::new(setup.addresses.clone());
        translator.set_protocol(setup.protocol().name());
        Front {
            observer,
            outputs: VecDeque::new(),
            protocol: setup.protocol(),
            translator,
            certified: BTreeMap::new(),
            listeners: [(None, setup.addresses.clone())].into_iter().collect_btree_map(),
            hosts: None,
            connecting: BTreeMap::new(),
            simulated: BTreeMap::new(),
            connections: BTreeMap::new(),
            heartbeats: Heartbeats::default(),
            listening: setup.addresses.keys().map(|broker| (*broker, Reach::Open)).collect_btree_map(),
            service,
            denials: 0,
            skipped_to: Time::ZERO,
            refused_at: None,
        }
    }

    /// Sets the ports that brokers advertise to an instance, in the order of the brokers' ids.
    pub fn set_ports(&mut self, instance: InstanceId, ports: Vec<u16>) {
        let addresses = ports.into_iter().map(|port| (Ipv4Addr::LOCALHOST.to_string().into(), port));
        self.listeners
            .insert(Some(instance), self.listening.keys().copied().zip(addresses).collect_btree_map());
    }

    /// Lets the instances reach the brokers at the names and addresses of the simulated network.
    pub fn use_hosts(&mut self, world: &World) {
        self.hosts.insert(Hosts::default()).report(world, &mut self.outputs);
    }

    pub fn has_hosts(&self) -> bool {
        self.hosts.is_some()
    }

    pub fn set_memory_full(&mut self, is_full: bool) {
        self.translator.set_memory_full(is_full);
    }

    pub fn begin_skip(&mut self, now: Time, until: Time, expire: Vec<NodeId>) {
        self.skipped_to = self.skipped_to.max(until);
        self.heartbeats.begin_skip(now, until, expire);
    }

    /// Returns the real connections that have been unused for their broker's `connections.max.idle.ms`.
    pub fn idle_connections(&self, world: &World) -> Vec<u64> {
        self.unused_for(world, &|broker| world.nodes.broker(broker)?.threads().connections_max_idle)
    }

    /// Returns the real connections that have been unused for the time that `limit` gives for their broker.
    fn unused_for(&self, world: &World, limit: &dyn Fn(NodeId) -> Option<Micros>) -> Vec<u64> {
        let is_idle = |connection: &&Connection| {
            let broker = connection.ends.1;
            let since = connection.used_at.max(self.skipped_to);
            connection.calls.is_empty()
                && limit(broker).is_some_and(|limit| world.now() >= since + limit)
                && world.nodes.slot(broker).status == Status::Up
        };
        self.connections.values().filter(is_idle).map(|connection| connection.real).collect()
    }

    /// Returns when the throttle times of the instances so far will have ended. A client waits for that even on a new
    /// connection, and before 2.0 it learns of a throttle time only at its end.
    pub fn throttled_until(&self, world: &World) -> Time {
        let of_instances = self.connections.iter().filter(|(_, connection)| connection.instance.is_some());
        let muted = of_instances.filter_map(|(id, one)| world.nodes.broker(one.ends.1)?.muted_until(*id));
        muted.fold(self.service.as_ref().map_or(Time::ZERO, |service| service.throttled_until), Time::max)
    }

    /// Closes the connections that have been unused for `span`, and returns their number.
    pub fn close_idle(&mut self, world: &mut World, span: Micros) -> usize {
        let idle = self.unused_for(world, &|_| Some(span));
        for &real in &idle {
            self.add_trouble(self.connections[&self.simulated[&real]].instance, Trouble::Disconnected, world);
            self.close(world, real);
            self.outputs.push_back(Output::Close { connection: real, refusal: None });
        }
        idle.len()
    }

    pub fn on_connecting(&mut self, real: u64, instance: InstanceId, at: Option<Ipv4Addr>) {
        self.connecting.insert(real, (instance, at.and_then(address_at)));
    }

    pub fn on_certified(&mut self, real: u64, user: Arc<str>) {
        self.certified.insert(real, user);
    }

    /// Makes the translator advertise the addresses that `instance` uses, for what has arrived.
    fn advertise_to(&mut self, instance: Option<InstanceId>, event: &ExternalEvent, world: &World) {
        if let (Some(_), Some(_), ExternalEvent::Response(_, response)) = (&self.hosts, instance, event) {
            return self.translator.set_addresses(&advertised_by(response, world));
        }
        self.translator.set_addresses(self.listeners.get(&instance).unwrap_or(&self.listeners[&None]));
    }

    pub fn refuse(&mut self, world: &mut World, connection: u64, refusal: String) {
        world.recorder.say_once(&format!("A connection is closed: {refusal}."));
        if let Some(service) = &mut self.service {
            service.on_refusal(&refusal);
        }
        self.close(world, connection);
        self.outputs.push_back(Output::Close { connection, refusal: Some(refusal) });
    }

    fn warn(&mut self, world: &mut World, warning: String) {
        if world.recorder.say_once(&format!("Warning: {warning}.")) {
            self.outputs.push_back(Output::Warning(warning));
        }
    }

    pub fn on_frame(
        &mut self,
        world: &mut World,
        real: u64,
        broker: BrokerId,
        frame: Bytes,
    ) -> Result<(), String> {
        let node = node_of(world, broker)?;
        let is_logged_in =
            self.simulated.get(&real).is_some_and(|known| self.connections[known].is_logged_in);
        let is_before_login = self.protocol.has_sasl && !is_logged_in;
        if self.simulated.is_empty() {
            self.translator.set_controllers(world.nodes.controller_nodes().collect());
        }
        self.translator.set_has_zookeeper(world.nodes.has_zookeeper());
        self.translator.set_before_login(is_before_login);
        let era = &world.nodes.slot(node).era;
        let call = self.translator.decode(broker, era, frame).map_err(|refusal| refusal.to_string())?;
        let has_other_protocol = match call.api {
            ApiKey::ApiVersions => false,
            ApiKey::SaslHandshake => !self.protocol.has_sasl,
            _ => is_before_login,
        };
        if has_other_protocol {
            self.warn(world, self.protocol.other_than_sasl(&client(&call.client_id)));
        } else if let Some(warning) = call.warning.clone() {
            self.warn(world, warning);
        }
        let simulated = self.connect(world, real, node, &call.client_id)?;
        if let Some((service, instance)) = self.service.as_mut().zip(self.connections[&simulated].instance) {
            service.on_frame(instance, &call);
        }
        self.send(
            world,
            simulated,
            &call.client_id,
            Call::Frame(call.pending, call.requests.len()),
            call.requests,
        );
        Ok(())
    }

    pub fn on_login(
        &mut self,
        world: &mut World,
        real: u64,
        broker: BrokerId,
        login: Login,
    ) -> Result<(), String> {
        let node = node_of(world, broker)?;
        let Login { header, claim } = login;
        let release = world.nodes.slot(node).era.release;
        let version = header.as_ref().map(|(_, version)| *version);
        if let Some(version) = version.filter(|_| version > ApiKey::SaslAuthenticate.newest_version(release))
        {
            return Err(format!("Kafka {release} has no version {version} of SaslAuthenticate"));
        }
        let simulated =
            self.connect(world, real, node, header.as_ref().map_or(&"".into(), |(client_id, _)| client_id))?;
        if let Claim::Verified(user) | Claim::LongerNonce(user) | Claim::Token { user, .. } = &claim {
            self.connections.get_mut(&simulated).expect("the connection is open").user = Some(user.clone());
        }
        let call = Call::Login { is_mistaken: matches!(claim, Claim::User(_) | Claim::Refused { .. }) };
        let requests = vec![(version.unwrap_or(0), SaslAuthenticateRequest { claim }.into())];
        self.send(world, simulated, &self.connections[&simulated].client_id.clone(), call, requests);
        Ok(())
    }

    /// Returns the simulated connection of a real one, and opens it for the first frame.
    fn connect(
        &mut self,
        world: &mut World,
        real: u64,
        broker: NodeId,
        client_id: &Arc<str>,
    ) -> Result<ConnectionId, String> {
        if let Some(simulated) = self.simulated.get(&real) {
            return Ok(*simulated);
        }
        if world.connections() >= MOST_SIMULATED_CONNECTIONS {
            return Err(format!("the brokers already have {MOST_SIMULATED_CONNECTIONS} connections"));
        }
        let ends = (world.external_node(client_id), broker);
        let user = self.certified.remove(&real);
        let (instance, address) = self.connecting.remove(&real).unzip();
        // A port of the gateway is like a stable address.
        let of_machine = address.flatten().filter(|at| matches!(at, endpoint::Address::Machine(_)));
        let address = of_machine.unwrap_or(endpoint::Address::Stable(broker));
        let simulated = world.connect_external_at(address, ends, user.clone());
        self.simulated.insert(real, simulated);
        if let Some(instance) = instance {
            world.programs.instances.on_connected(simulated, instance);
        }
        (self.observer)(world, Observed::Opened(simulated));
        let client_id = Arc::clone(client_id);
        let calls = VecDeque::new();
        let responses = Vec::new();
        self.connections.insert(
            simulated,
            Connection {
                real,
                ends,
                client_id,
                instance,
                used_at: world.now(),
                is_logged_in: false,
                user,
                calls,
                responses,
            },
        );
        Ok(simulated)
    }

    /// Sends the requests of a call, each with its version.
    fn send(
        &mut self,
        world: &mut World,
        simulated: ConnectionId,
        client_id: &Arc<str>,
        call: Call,
        requests: Vec<(i16, Request)>,
    ) {
        let connection = self.connections.get_mut(&simulated).expect("both tables have every connection");
        connection.calls.push_back(call);
        connection.used_at = world.now();
        for (version, request) in requests {
            (self.observer)(world, Observed::Request { connection: simulated, client_id, request: &request });
            self.outputs.push_back(Output::Requested(Requested::of(&request, version)));
            if let (Some(service), Some(instance)) = (&mut self.service, connection.instance) {
                if let Some(broker) = world.nodes.broker(connection.ends.1) {
                    service.on_contact(instance, broker.id());
                }
                let new_topics =
                    service.on_request(instance, (client_id, connection.ends.1), &request, world.now());
                world.watch_topics(new_topics);
            }
            self.heartbeats.on_request(simulated, connection.ends, &request);
            world.send_external(simulated, version, request);
        }
    }

    /// Handles a connection that its client has closed.
    pub fn on_closed(&mut self, world: &mut World, real: u64) {
        if let Some(connection) = self.simulated.get(&real).map(|simulated| &self.connections[simulated])
            && connection.has_waited_long(world.now())
        {
            self.add_trouble(connection.instance, Trouble::Outage, world);
        }
        self.close(world, real);
    }

    /// Notes what may have made an instance exit, although none of its requests has failed.
    pub fn on_exit(&mut self, instance: InstanceId, is_available: bool, world: &World) {
        let now = world.now();
        let is_waiting = |one: &Connection| one.instance == Some(instance) && one.has_waited_long(now);
        if !is_available || self.connections.values().any(is_waiting) {
            self.add_trouble(Some(instance), Trouble::Outage, world);
        } else if self.refused_at.is_some_and(|at| now <= at + LONG_WAIT) {
            self.add_trouble(Some(instance), Trouble::Disconnected, world);
        }
    }

    fn add_trouble(&mut self, instance: Option<InstanceId>, trouble: Trouble, world: &World) {
        if let (Some(service), Some(instance)) = (&mut self.service, instance) {
            service.on_trouble(instance, trouble, world.now());
        }
    }

    fn close(&mut self, world: &mut World, real: u64) {
        self.connecting.remove(&real);
        self.certified.remove(&real);
        if let Some(simulated) = self.simulated.remove(&real) {
            (self.observer)(world, Observed::Closed(simulated));
            self.connections.remove(&simulated);
            self.heartbeats.on_client_closed(simulated);
            world.close_external(simulated);
        }
    }

    pub fn on_arrival(&mut self, world: &mut World, event: ExternalEvent) {
        let (ExternalEvent::Response(simulated, _) | ExternalEvent::Closed(simulated)) = event;
        self.advertise_to(world.programs.instances.of_connection(simulated), &event, world);
        let Some(&Connection { real, instance, .. }) = self.connections.get(&simulated) else {
            return self.heartbeats.on_arrival(&event);
        };
        let refusal = match event {
            ExternalEvent::Closed(_) => None,
            ExternalEvent::Response(_, response) => match self.on_response(world, simulated, *response) {
                Ok(()) => return,
                Err(refusal) => Some(refusal),
            },
        };
        self.add_trouble(instance, Trouble::Disconnected, world);
        self.close(world, real);
        self.outputs.push_back(Output::Close { connection: real, refusal });
    }

    /// Answers the oldest frame of a connection, if `response` is the last one that it has waited for.
    ///
    /// # Errors
    /// Why the connection is closed instead.
    fn on_response(
        &mut self,
        world: &mut World,
        simulated: ConnectionId,
        response: Response,
    ) -> Result<(), String> {
        (self.observer)(world, Observed::Response { connection: simulated, response: &response });
        let connection = self.connections.get_mut(&simulated).expect("the connection is open");
        let waited = world.now().since(std::mem::replace(&mut connection.used_at, world.now()));
        let mut service = self.service.as_mut().zip(connection.instance);
        if let Some((service, instance)) = &mut service {
            service.on_response(
                *instance,
                (&connection.client_id, connection.ends.1),
                &response,
                waited,
                world.now(),
            );
        }
        let last = EventId(world.events() - 1);
        let known = Known { nodes: &world.nodes, ledger: &world.checks.ledger };
        world.recorder.on_client_response(last, &response, known);
        if matches!(connection.calls.front(), Some(Call::Frame(_, requests)) if connection.responses.len() + 1 < *requests)
        {
            connection.responses.push(response);
            return Ok(());
        }
        let call = connection.calls.pop_front().expect("a response belongs to a frame");
        let mut mistake = mistake_in_login(&call, &response);
        let output = match (call, response) {
            (Call::Login { .. }, Response::SaslAuthenticate(response)) => {
                connection.is_logged_in |= matches!(response.outcome, Ok(Progress::LoggedIn(_)));
                Output::Login { connection: connection.real, outcome: response.outcome }
            }
            (Call::Login { .. }, other) => unreachable!("{other:?} is no response to a token"),
            (Call::Frame(pending, _), response) => {
                connection.responses.push(response);
                let pieces = self.translator.encode(pending, std::mem::take(&mut connection.responses));
                let pieces = pieces.map_err(|refusal| refusal.to_string())?;
                for &(api, error) in self.translator.last_errors() {
                    world.recorder.on_client_error(last, connection.ends, (api, error), known);
                    if let Some((service, instance)) = &mut service {
                        service.on_trouble(*instance, Trouble::Error { api, error }, world.nodes.now);
                    }
                }
                let has_authorizer = world
                    .nodes
                    .broker(connection.ends.1)
                    .is_some_and(|it| it.security_config().has_authorizer);
                let is_denial = |(_, error): &&(_, ErrorCode)| {
                    has_authorizer
                        && error.newest_name().ends_with("_AUTHORIZATION_FAILED")
                        && !was_injected(*error, world)
                };
                if let Some((api, error)) = self.translator.last_errors().iter().find(is_denial) {
                    let error = error.newest_name();
                    let user = connection.user.as_deref().unwrap_or(ANONYMOUS);
                    mistake = Some(format!("has the user {user}, and gets {error} for {api}"));
                }
                Output::Response { connection: connection.real, pieces }
            }
        };
        if let Some(what) = mistake {
            self.denials += 1;
            let warning = format!("{} {what}", client(&connection.client_id));
            self.warn(world, warning);
        }
        self.outputs.push_back(output);
        Ok(())
    }

    pub fn report_ports(&mut self, world: &World) {
        if let Some(hosts) = &mut self.hosts {
            hosts.report(world, &mut self.outputs);
        }
        for (broker, node) in world.nodes.broker_nodes().take(self.listening.len()) {
            let reach = reach_of(world, endpoint::Address::Stable(node));
            if reach != Reach::Open {
                self.refused_at = Some(world.now());
            }
            if self.listening.insert(broker, reach) != Some(reach) {
                self.outputs.push_back(Output::Listening { broker, reach });
            }
        }
    }
}

fn node_of(world: &World, broker: BrokerId) -> Result<NodeId, String> {
    world.nodes.broker_node(broker).ok_or_else(|| format!("there is no broker {broker}"))
}

/// Names a client in a warning.
fn client(client_id: &str) -> String {
    format!("the client `{}`", abbreviated(client_id, LONGEST_CLIENT_ID))
}

/// Returns whether a step has injected an error, which then says nothing about the user's ACLs.
fn was_injected(code: ErrorCode, world: &World) -> bool {
    world
        .programs
        .incidents
        .iter()
        .rev()
        .any(|incident| matches!(incident.what, What::Refused { error, .. } if error == code))
}

/// Returns what is wrong with the settings of a client whose login gets this response, as the predicate of a sentence.
fn mistake_in_login(call: &Call, response: &Response) -> Option<String> {
    match (call, response) {
        (Call::Login { is_mistaken: true }, Response::SaslAuthenticate(response)) => {
            let error = response
                .outcome
                .as_ref()
                .err()
                .filter(|error| error.code == ErrorCode::SASL_AUTHENTICATION_FAILED);
            error.map(|_| "cannot log in: its user is unknown, or its password is wrong".to_owned())
        }
        (_, Response::SaslHandshake(response)) if response.error == ErrorCode::UNSUPPORTED_SASL_MECHANISM => {
            Some(format!(
                "uses a SASL mechanism that is not enabled. Set sasl.mechanism to one of {} in the client, or add its \
             mechanism with `--set sasl.enabled.mechanisms=…`",
                response.mechanisms.join(", ")
            ))
        }
        _ => None,
    }
}
