//! The ports of the brokers and of the control API, and the addresses under which clients know them.

use crate::host::{Clock, Host};
use kafka::collections::{SortedMap, SortedSet};
use kafka::ids::BrokerId;
use kafka::wire::Address;
use simulator::language::syntax::problem::Problem;
use std::net::{IpAddr, Ipv4Addr, SocketAddr};

/// The ports in virtual time, where a run has a network of its own: that of the first broker, and of the control API.
const VIRTUAL_FIRST_PORT: u16 = 9092;
const VIRTUAL_CONTROL_PORT: u16 = 9089;

/// Returns whether a port is that of the control API or of one of the brokers, in virtual time.
pub(crate) fn is_virtual_port_of_cluster(port: u16, brokers: usize) -> bool {
    let is_of_broker = port.checked_sub(VIRTUAL_FIRST_PORT).is_some_and(|index| usize::from(index) < brokers);
    is_of_broker || port == VIRTUAL_CONTROL_PORT
}

/// Where a gateway listens. The default is any free ports on loopback.
#[derive(Clone, Debug)]
pub(crate) struct Listen {
    pub ip: IpAddr,
    /// The port of the first broker. The other brokers and the control API follow.
    pub first_port: Option<u16>,
    /// The host that brokers advertise, if it is not `ip`.
    pub advertised_host: Option<String>,
    /// The port that the first broker advertises, if it is not its own.
    pub advertised_port: Option<u16>,
    /// The bearer token that the control API requires.
    pub token: Option<String>,
}

impl Default for Listen {
    fn default() -> Listen {
        Listen {
            ip: Ipv4Addr::LOCALHOST.into(),
            first_port: None,
            advertised_host: None,
            advertised_port: None,
            token: None,
        }
    }
}

impl Listen {
    /// Returns the host that brokers advertise.
    pub fn host(&self) -> String {
        self.advertised_host.clone().unwrap_or_else(|| self.ip.to_string())
    }
}

/// How a program reaches the cluster.
#[derive(Clone, Debug)]
pub(crate) struct Addresses {
    /// The address that each broker advertises, in the order of the cluster's description.
    pub brokers: Vec<(BrokerId, Address)>,
    /// The URL of the control API.
    pub control: String,
    pub token: Option<String>,
    /// The URL of the Schema Registry, if Trial serves one.
    pub registry: Option<String>,
}

impl Addresses {
    /// Returns the value of `bootstrap.servers`.
    pub fn bootstrap(&self) -> String {
        let all: Vec<String> = self.brokers.iter().map(|(_, (host, port))| with_port(host, *port)).collect();
        all.join(",")
    }
}

fn with_port(host: &str, port: u16) -> String {
    if host.contains(':') { format!("[{host}]:{port}") } else { format!("{host}:{port}") }
}

fn nth_port(first: u16, index: usize) -> Result<u16, Problem> {
    u16::try_from(usize::from(first) + index)
        .map_err(|_| Problem::new(format!("the ports from {first} on do not all fit below 65536")))
}

fn listen_on(host: &mut dyn Host, ip: IpAddr, port: u16) -> Result<SocketAddr, Problem> {
    let address = SocketAddr::new(ip, port);
    host.listen(address).map_err(|error| Problem::new(format!("cannot listen on {address}: {error}")))
}

pub(super) struct Ports {
    /// The addresses for all clients that have none of their own.
    pub public: Addresses,
    /// The broker of each port, except for that of the control API.
    brokers: SortedMap<SocketAddr, BrokerId>,
    /// The brokers that refuse connections.
    refusing: SortedSet<BrokerId>,
    /// The host in the URLs of the HTTP servers.
    own_host: String,
}

impl Ports {
    /// # Errors
    /// If a port cannot be bound.
    pub fn open(host: &mut dyn Host, brokers: &[BrokerId], listen: &Listen) -> Result<Ports, Problem> {
        let mut open = |index: usize| {
            let port = match host.clock() {
                Clock::Virtual if index == brokers.len() => VIRTUAL_CONTROL_PORT,
                Clock::Virtual => nth_port(VIRTUAL_FIRST_PORT, index)?,
                Clock::Real => listen.first_port.map_or(Ok(0), |first| nth_port(first, index))?,
            };
            listen_on(host, listen.ip, port)
                .map_err(|problem| problem.help("choose another `--port` or `--listen`"))
        };
        let mut advertised = Vec::new();
        let mut by_address = SortedMap::new();
        for (index, broker) in brokers.iter().enumerate() {
            let address = open(index)?;
            let port = listen.advertised_port.map_or(Ok(address.port()), |first| nth_port(first, index))?;
            advertised.push((*broker, (listen.host().into(), port)));
            by_address.insert(address, *broker);
        }
        let own_host = if listen.ip.is_unspecified() { listen.host() } else { listen.ip.to_string() };
        let control = format!("http://{}", with_port(&own_host, open(brokers.len())?.port()));
        let public = Addresses { brokers: advertised, control, token: listen.token.clone(), registry: None };
        Ok(Ports { public, brokers: by_address, refusing: SortedSet::new(), own_host })
    }

    pub fn url_of(&self, port: u16) -> String {
        format!("http://{}", with_port(&self.own_host, port))
    }

    /// Opens a further port on loopback for each broker.
    pub fn open_private(&mut self, host: &mut dyn Host) -> Result<Addresses, Problem> {
        let mut addresses = self.public.clone();
        for (broker, advertised) in &mut addresses.brokers {
            let address = listen_on(host, Ipv4Addr::LOCALHOST.into(), 0)?;
            host.set_accepting(address, self.accepts(*broker));
            self.brokers.insert(address, *broker);
            *advertised = (address.ip().to_string().into(), address.port());
        }
        Ok(addresses)
    }

    /// Returns `None` for the address of the control API.
    pub fn broker_at(&self, address: SocketAddr) -> Option<BrokerId> {
        self.brokers.get(&address).copied()
    }

    pub fn sockets(&self) -> Vec<SocketAddr> {
        self.brokers.keys().copied().collect()
    }

    pub fn accepts(&self, broker: BrokerId) -> bool {
        !self.refusing.contains(&broker)
    }

    pub fn set_accepting(&mut self, broker: BrokerId, accepts: bool, host: &mut dyn Host) {
        if accepts {
            self.refusing.remove(&broker);
        } else {
            self.refusing.insert(broker);
        }
        for (address, _) in self.brokers.iter().filter(|(_, own)| **own == broker) {
            host.set_accepting(*address, accepts);
        }
    }

    pub fn accept_all(&mut self, host: &mut dyn Host) {
        for broker in self.refusing.clone() {
            self.set_accepting(broker, true, host);
        }
    }
}
