//! The connections of real clients to one cluster: turns their frames into inputs, and completes their logins.

use crate::gateway::Gateway;
use crate::gateway::authentication::{Checked, Gate, Users};
use crate::gateway::hosts::simulated_ip;
use crate::harness::backend::{Input, ServiceEvent};
use crate::host::ConnectionId;
use bytes::Bytes;
use kafka::collections::SortedMap;
use kafka::ids::BrokerId;
use kafka::messages::api_error::ApiError;
use kafka::messages::sasl_authenticate::Progress;
use kafka::time::Timestamp;
use simulator::base::real_programs::instance::InstanceId;
use std::collections::VecDeque;
use std::net::{IpAddr, Ipv4Addr};
use std::sync::Arc;
use tracing::trace;

/// The most reasons for closing a connection that are reported for one cluster.
const MOST_WARNINGS: usize = 20;

pub(super) struct Connection {
    pub broker: BrokerId,
    pub instance: Option<InstanceId>,
    /// The address to which it was made, if that is one of the simulated network.
    at: Option<Ipv4Addr>,
    /// Whether the client has sent a frame, so that the cluster knows the connection.
    pub is_used: bool,
    /// The user that the client's certificate names.
    certified: Option<Arc<str>>,
}

pub(super) struct Clients<'a> {
    connections: SortedMap<ConnectionId, Connection>,
    gate: Gate<'a>,
    /// The reasons for closing a connection that have been reported.
    refusals: Vec<String>,
}

impl<'a> Clients<'a> {
    pub fn new(users: &'a Users) -> Clients<'a> {
        Clients { connections: SortedMap::new(), gate: Gate::new(users), refusals: Vec::new() }
    }

    pub fn open(&mut self, id: ConnectionId, (broker, ip): (BrokerId, IpAddr), instance: Option<InstanceId>) {
        if let Some(instance) = instance {
            trace!(connection = %id, "the connection belongs to {instance}");
        }
        let at = simulated_ip(ip);
        let earlier =
            self.connections.insert(id, Connection { broker, instance, at, is_used: false, certified: None });
        assert!(earlier.is_none(), "the connection {id} is opened once");
    }

    pub fn on_certified(&mut self, id: ConnectionId, user: Arc<str>) {
        if let Some(connection) = self.connections.get_mut(&id) {
            assert!(!connection.is_used, "a TLS handshake precedes the first frame");
            connection.certified = Some(user);
        }
    }

    /// Adds what follows from a frame to `inputs`. Returns a warning if it is a login that fails because of `date`.
    ///
    /// # Errors
    /// The reason why the connection must be closed.
    pub fn on_frame(
        &mut self,
        id: ConnectionId,
        frame: Bytes,
        date: Timestamp,
        inputs: &mut VecDeque<Input>,
    ) -> Result<Option<String>, String> {
        // The cluster may have closed the connection while the frame was waiting.
        let Some(connection) = self.connections.get_mut(&id) else { return Ok(None) };
        let checked = self.gate.on_frame(id, frame)?;
        let wrong_date = match &checked {
            Checked::Login(login) => login.why_not_valid_at(date),
            Checked::Frame(_) => None,
        };
        if !std::mem::replace(&mut connection.is_used, true) {
            if let Some(instance) = connection.instance {
                inputs.push_back(Input::Service(ServiceEvent::Connects {
                    instance,
                    connection: id,
                    at: connection.at,
                }));
            }
            if let Some(user) = connection.certified.take() {
                inputs.push_back(Input::Certified { connection: id, user });
            }
        }
        inputs.push_back(match checked {
            Checked::Frame(frame) => Input::Frame { connection: id, broker: connection.broker, frame },
            Checked::Login(login) => Input::Login { connection: id, broker: connection.broker, login },
        });
        Ok(wrong_date)
    }

    /// Sends a client the broker's answer to its SASL token.
    pub fn on_login(
        &mut self,
        id: ConnectionId,
        outcome: Result<Progress, ApiError>,
        gateway: &mut Gateway<'_>,
    ) {
        if let Ok(Progress::LoggedIn(_)) = outcome {
            gateway.set_logged_in(id);
        }
        if let Some(pieces) = self.gate.on_outcome(id, outcome) {
            gateway.respond(id, pieces);
        }
    }

    /// Closes a connection. Returns the input that tells the cluster, if it knows the connection.
    pub fn close(&mut self, id: ConnectionId, gateway: &mut Gateway<'_>) -> Option<Input> {
        gateway.close(id);
        self.gate.close(id);
        self.connections.remove(&id)?.is_used.then_some(Input::Closed { connection: id })
    }

    pub fn select(&self, is_wanted: impl Fn(&Connection) -> bool) -> Vec<ConnectionId> {
        self.connections.iter().filter(|(_, connection)| is_wanted(connection)).map(|(id, _)| *id).collect()
    }

    pub fn newest(&self) -> Option<ConnectionId> {
        self.connections.keys().next_back().copied()
    }

    /// Returns the warning about a refused connection. A client retries without end, so each is given only once.
    pub fn warning_for(&mut self, refusal: &str) -> Option<String> {
        if self.refusals.len() == MOST_WARNINGS || self.refusals.iter().any(|known| known == refusal) {
            return None;
        }
        self.refusals.push(refusal.to_owned());
        let last = if self.refusals.len() == MOST_WARNINGS { " (further ones are not reported)" } else { "" };
        Some(format!("a connection was closed: {refusal}{last}"))
    }
}
