//! The ports of the brokers and of the control API, and the addresses under which clients know them.

use super::hosts::{PORT_OF_HOSTS, name_of};
use super::reach::silence;
use crate::host::{Clock, Host, Reach};
use kafka::collections::SortedMap;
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
    /// What the ports of each broker do with a new connection, if that was ever set.
    reaches: SortedMap<BrokerId, Reach>,
    /// The broker that has last had each address of the simulated network.
    at_hosts: SortedMap<SocketAddr, BrokerId>,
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
        Ok(Ports {
            public,
            brokers: by_address,
            reaches: SortedMap::new(),
            at_hosts: SortedMap::new(),
            own_host,
        })
    }

    pub fn url_of(&self, port: u16) -> String {
        format!("http://{}", with_port(&self.own_host, port))
    }

    /// Opens a further port on loopback for each broker.
    pub fn open_private(&mut self, host: &mut dyn Host) -> Result<Addresses, Problem> {
        let mut addresses = self.public.clone();
        for (broker, advertised) in &mut addresses.brokers {
            let address = listen_on(host, Ipv4Addr::LOCALHOST.into(), 0)?;
            host.set_reach(address, self.reach(*broker));
            self.brokers.insert(address, *broker);
            *advertised = (address.ip().to_string().into(), address.port());
        }
        Ok(addresses)
    }

    /// Returns `None` for the address of the control API.
    pub fn broker_at(&self, address: SocketAddr) -> Option<BrokerId> {
        self.brokers.get(&address).or_else(|| self.at_hosts.get(&address)).copied()
    }

    pub fn sockets(&self) -> Vec<SocketAddr> {
        self.brokers.keys().copied().collect()
    }

    fn reach(&self, broker: BrokerId) -> Reach {
        self.reaches.get(&broker).copied().unwrap_or(Reach::Open)
    }

    pub fn set_reach(&mut self, broker: BrokerId, reach: Reach, host: &mut dyn Host) {
        self.reaches.insert(broker, reach);
        for (address, _) in self.brokers.iter().filter(|(_, own)| **own == broker) {
            host.set_reach(*address, reach);
        }
    }

    /// Returns whether an address is a port of a broker that refuses connections.
    pub fn refuses(&self, address: SocketAddr) -> bool {
        self.brokers.get(&address).is_some_and(|broker| self.reach(*broker) == Reach::Refused)
    }

    /// Makes `localhost` refuse the connections that are meant for a broker, and returns the addresses with the names
    /// of the brokers.
    pub fn open_hosts(&self, host: &mut dyn Host) -> Result<Addresses, Problem> {
        let own = listen_on(host, Ipv4Addr::LOCALHOST.into(), PORT_OF_HOSTS)?;
        host.set_reach(own, Reach::Refused);
        let mut addresses = self.public.clone();
        for (broker, advertised) in &mut addresses.brokers {
            *advertised = (name_of(*broker).into(), PORT_OF_HOSTS);
        }
        Ok(addresses)
    }

    /// Sets to which broker an address of the simulated network leads, and what it does with a new connection.
    pub fn set_host(&mut self, ip: Ipv4Addr, broker: BrokerId, reach: Reach, host: &mut dyn Host) {
        let address = host.listen((ip, PORT_OF_HOSTS).into()).expect("in virtual time, each port is free");
        self.at_hosts.insert(address, broker);
        host.set_reach(address, reach);
    }

    /// Opens all ports for a new cluster, which has none of the earlier one's addresses yet.
    pub fn reset(&mut self, host: &mut dyn Host) {
        for address in self.at_hosts.keys() {
            host.set_reach(*address, silence());
        }
        for broker in Vec::from_iter(self.reaches.keys().copied()) {
            self.set_reach(broker, Reach::Open, host);
        }
    }
}
