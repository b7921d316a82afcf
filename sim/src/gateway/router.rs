//! Gives each event of a host to the connection that it concerns, and queues the messages that follow.

use super::authentication::Security;
use super::brokers::Brokers;
use super::control::Control;
use super::hosts::PORT_OF_HOSTS;
use super::message::{Message, Peer};
use super::ports::{Addresses, Listen, Ports};
use super::system_ports::{Relay, Served};
use crate::access::Access;
use crate::host::{Clock, ConnectionId, Date, Event, Host, ProcessId, Reach};
use bytes::Bytes;
use kafka::ids::BrokerId;
use simulator::base::part_name::PartName;
use simulator::language::syntax::problem::Problem;
use std::collections::VecDeque;
use std::net::{Ipv4Addr, SocketAddr};
use std::time::Duration;
use tracing::debug;

/// How often the gateway looks for connections whose client is too slow.
const TIMEOUT_INTERVAL: Duration = Duration::from_millis(500);

/// The ports and connections of a cluster on one host. They outlast a reset of the cluster.
pub(crate) struct Gateway<'a> {
    pub host: &'a mut dyn Host,
    pub security: &'a Security,
    pub relay: Relay,
    ports: Ports,
    brokers: Brokers,
    control: Control,
    /// What the programs have done by the host's current time.
    messages: VecDeque<Message>,
    /// When timeouts are next checked. In virtual time they never are: only the user's programs can connect, and a
    /// fault may pause one for minutes.
    next_timeouts: Option<Duration>,
}

impl<'a> Gateway<'a> {
    /// # Errors
    /// If a port cannot be bound.
    pub fn open(
        host: &'a mut dyn Host,
        brokers: &[BrokerId],
        listen: &Listen,
        security: &'a Security,
    ) -> Result<Gateway<'a>, Problem> {
        Ok(Gateway {
            ports: Ports::open(host, brokers, listen)?,
            relay: Relay::default(),
            brokers: Brokers::default(),
            control: Control::new(Access { advertised: listen.host(), token: listen.token.clone() }, host),
            messages: VecDeque::new(),
            next_timeouts: (host.clock() == Clock::Real).then_some(Duration::ZERO),
            host,
            security,
        })
    }

    pub fn addresses(&self) -> &Addresses {
        &self.ports.public
    }

    /// Returns the broker or the part of a system that has an address.
    pub fn peer_at(&self, address: SocketAddr) -> Option<Peer> {
        let broker = self.ports.broker_at(address).map(|broker| Peer::Broker(broker.0));
        let is_localhost = address == SocketAddr::from((Ipv4Addr::LOCALHOST, PORT_OF_HOSTS));
        broker
            .or_else(|| self.relay.name_at(address).map(Peer::Server))
            .or(is_localhost.then_some(Peer::Localhost))
    }

    /// Returns the addresses on which the brokers listen.
    pub fn sockets_of_brokers(&self) -> Vec<SocketAddr> {
        self.ports.sockets()
    }

    /// Serves a stub or a registry on an address. The programs learn the URL of the first registry.
    ///
    /// # Errors
    /// If the port cannot be bound.
    pub fn serve(&mut self, name: PartName, address: SocketAddr, served: Served) -> std::io::Result<()> {
        let address = self.host.listen(address)?;
        if matches!(served, Served::Registry(_)) {
            let url = self.ports.url_of(address.port());
            self.ports.public.registry.get_or_insert(url);
        }
        self.relay.add(name, address, Some(served));
        Ok(())
    }

    /// Makes a port on which a program will listen a part of the run.
    ///
    /// # Errors
    /// If a server of the machine has the port.
    pub fn declare(&mut self, name: PartName, address: SocketAddr) -> std::io::Result<()> {
        self.host.declare(address)?;
        self.relay.add(name, address, None);
        Ok(())
    }

    /// Opens a further port on loopback for each broker, by which one program's connections can be recognized.
    ///
    /// # Errors
    /// If a port cannot be bound.
    pub fn open_private(&mut self) -> Result<Addresses, Problem> {
        self.ports.open_private(self.host)
    }

    /// Returns the addresses for a program that finds the brokers by their names. It needs virtual time.
    ///
    /// # Errors
    /// If a port cannot be bound.
    pub fn open_hosts(&mut self) -> Result<Addresses, Problem> {
        self.ports.open_hosts(self.host)
    }

    /// Sets to which broker an address of the simulated network leads, and what it does with a new connection.
    pub fn set_host(&mut self, ip: Ipv4Addr, broker: BrokerId, reach: Reach) {
        debug!(%ip, %broker, ?reach, "an address changes");
        self.ports.set_host(ip, broker, reach, self.host);
    }

    /// Prepares for a new cluster: closes all connections to brokers, and opens all ports.
    pub fn reset(&mut self) {
        self.brokers.close_all(self.host);
        self.messages.retain(|message| !matches!(message, Message::Opened { .. }));
        self.ports.reset(self.host);
    }

    /// Lets the programs run until there is a message, at most until the host's time `until`.
    pub fn wait(&mut self, until: Duration) -> Option<Message> {
        let is_virtual = self.host.clock() == Clock::Virtual;
        let mut has_waited = false;
        loop {
            self.proceed();
            let is_late = self.host.now() > until;
            // In virtual time a message has the host's time, so the caller must first catch up with that.
            if is_late && is_virtual {
                return None;
            }
            // In real time, a caller that is always late must still hear from the programs.
            if !self.messages.is_empty() || is_late && has_waited {
                return self.messages.pop_front();
            }
            let event = self.host.wait(until)?;
            has_waited = true;
            self.on_event(event);
        }
    }

    /// Sends the responses of the control API that are ready, and handles the frames and timeouts that are due.
    pub fn proceed(&mut self) {
        if self.next_timeouts.is_some_and(|due| self.host.now() >= due) {
            self.next_timeouts = Some(self.host.now() + TIMEOUT_INTERVAL);
            self.brokers.close_slow(self.host, &mut self.messages);
            self.control.close_slow(self.host);
        }
        for (call, caller) in self.control.proceed(self.host) {
            self.messages.push_back(Message::Control(call, caller));
        }
        self.brokers.proceed(self.host, &mut self.messages);
        self.messages.extend(self.relay.notices.drain(..).map(Message::System));
    }

    /// Answers the oldest unanswered frame of a connection. The response to `acks=0` has no pieces.
    pub fn respond(&mut self, connection: ConnectionId, pieces: Vec<Bytes>) {
        self.brokers.respond(connection, pieces, self.host);
    }

    pub fn close(&mut self, connection: ConnectionId) {
        self.brokers.close(connection, self.host);
    }

    /// Lifts the limits of a connection that has not logged in: one small frame at a time.
    pub fn set_logged_in(&mut self, connection: ConnectionId) {
        self.brokers.set_logged_in(connection);
    }

    /// Sets what a broker's ports do with a new connection.
    pub fn set_reach(&mut self, broker: BrokerId, reach: Reach) {
        debug!(%broker, ?reach, "the ports of a broker change");
        self.ports.set_reach(broker, reach, self.host);
    }

    fn on_event(&mut self, event: Event) {
        match event {
            Event::Connected { connection, address, process } => {
                self.on_connected(connection, address, process)
            }
            Event::Relayed { address, client, server } => self.relay.join(address, client, server, self.host),
            Event::Received(id, bytes) if self.relay.has(id) => self.relay.receive(id, bytes, self.host),
            Event::InputEnded(id) if self.relay.has(id) => self.relay.end_input(id, self.host),
            Event::Received(id, bytes) if self.brokers.has(id) => {
                self.brokers.receive(id, &bytes, self.host, &mut self.messages);
            }
            Event::Drained(id) if self.brokers.has(id) => {
                self.brokers.receive(id, &[], self.host, &mut self.messages);
            }
            Event::InputEnded(id) if self.brokers.has(id) => self.brokers.end_input(id, self.host.now()),
            Event::Received(id, bytes) => self.control.receive(id, &bytes),
            Event::Drained(id) => self.control.receive(id, &[]),
            Event::InputEnded(id) => self.control.end_input(id),
            Event::Process(process, event) => self.messages.push_back(Message::Process(process, event)),
            Event::Stop(stop) => self.messages.push_back(Message::Stop(stop)),
        }
    }

    fn on_connected(&mut self, connection: ConnectionId, address: SocketAddr, process: Option<ProcessId>) {
        if self.relay.serves(address) {
            return self.relay.accept(address, connection, process, self.host);
        }
        let Some(broker) = self.ports.broker_at(address) else {
            return self.control.open(connection, self.host);
        };
        // The host may have accepted the connection just before the broker went down.
        if self.ports.refuses(address) {
            debug!(%connection, %broker, "a connection is refused, because its broker is down");
            return self.host.close(connection);
        }
        let date = Date::from_millis(self.host.date());
        match self.brokers.open(connection, self.security.listener(broker), date) {
            Ok(()) => {
                debug!(%connection, %broker, broker_address = %address, "a client has connected to a broker");
                self.messages.push_back(Message::Opened { connection, broker, address, process });
            }
            Err(refusal) => {
                debug!(%connection, %broker, ?refusal, "a connection is refused");
                self.host.close(connection);
                self.messages.push_back(Message::Closed { connection, refusal: Some(refusal) });
            }
        }
    }
}
