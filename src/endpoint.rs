//! Where a node is reached: its listeners, the hosts that it advertises, and the addresses that those have.
//!
//! A node that connects knows only a [`Host`]. It resolves that to an [`Address`], and the network decides who answers
//! there: the node that it wants, another one, or nobody.

use crate::ids::NodeId;
use core::net::Ipv4Addr;
use std::fmt;

/// An IP address.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub enum Address {
    /// An address of the cluster's network, which one machine has at a time, or none.
    Machine(u32),
    /// The address of a load balancer that forwards to this node wherever it runs, as a Service of Kubernetes does.
    Stable(NodeId),
    /// 127.0.0.1, which is the machine that connects.
    Loopback,
}

impl Address {
    /// Returns the address with which a node's machine starts.
    pub fn first_of(node: NodeId) -> Address {
        Address::Machine(u32::from(node.0))
    }
}

/// The host in an entry of `advertised.listeners` or `bootstrap.servers`.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub enum Host {
    /// The DNS name of a node's machine.
    Name(NodeId),
    /// One DNS name with the addresses of all brokers, such as that of a headless Service.
    AllBrokers,
    /// An address, which needs no lookup.
    Address(Address),
}

/// The first of the addresses that machines have in the text of a registration.
const MACHINES: Ipv4Addr = Ipv4Addr::new(10, 0, 0, 0);
/// The first of the addresses that load balancers have in the text of a registration.
const LOAD_BALANCERS: Ipv4Addr = Ipv4Addr::new(172, 16, 0, 0);

impl fmt::Display for Host {
    /// Writes the host as a broker's registration has it.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let address = |first: Ipv4Addr, number: u32| Ipv4Addr::from_bits(first.to_bits() + number);
        match *self {
            Host::Name(node) => write!(f, "node-{node}"),
            Host::AllBrokers => f.write_str("brokers"),
            Host::Address(Address::Machine(number)) => address(MACHINES, number).fmt(f),
            Host::Address(Address::Stable(node)) => address(LOAD_BALANCERS, node.0.into()).fmt(f),
            Host::Address(Address::Loopback) => f.write_str("localhost"),
        }
    }
}

impl Host {
    /// Reads a host of a broker's registration.
    pub(crate) fn parse(text: &str) -> Option<Host> {
        if let Some(number) = text.strip_prefix("node-") {
            return number.parse().ok().map(|number| Host::Name(NodeId(number)));
        }
        let address = match text {
            "brokers" => return Some(Host::AllBrokers),
            "localhost" => Address::Loopback,
            _ => {
                let bits = text.parse::<Ipv4Addr>().ok()?.to_bits();
                match bits.checked_sub(LOAD_BALANCERS.to_bits()) {
                    Some(node) => Address::Stable(NodeId(node.try_into().ok()?)),
                    None => Address::Machine(bits.checked_sub(MACHINES.to_bits())?),
                }
            }
        };
        Some(Host::Address(address))
    }
}

/// One listener of a node, as others have learnt it.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct Endpoint {
    /// The node that has advertised the host.
    pub node: NodeId,
    /// The host to connect to.
    pub host: Host,
}

impl From<NodeId> for Endpoint {
    /// Returns the endpoint of a node that advertises its name.
    fn from(node: NodeId) -> Endpoint {
        Endpoint { node, host: Host::Name(node) }
    }
}

/// The listeners that a broker registers.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct Endpoints {
    /// The broker's node.
    pub node: NodeId,
    /// The host for [`Listener::Clients`].
    pub clients: Host,
    /// The host for [`Listener::Brokers`].
    pub brokers: Host,
}

impl From<NodeId> for Endpoints {
    /// Returns the endpoints of a broker that advertises its name on each listener.
    fn from(node: NodeId) -> Endpoints {
        Endpoints::of(node, Advertised::name_of(node))
    }
}

/// The name and the port of each of a broker's listeners.
const LISTENERS: [(&str, u16); 3] = [("PLAINTEXT", 9092), ("CLIENTS", 9094), ("BROKERS", 9091)];

impl Endpoints {
    /// Returns what a broker with these settings registers.
    pub fn of(node: NodeId, advertised: Advertised) -> Endpoints {
        Endpoints { node, clients: advertised.clients, brokers: advertised.brokers }
    }

    /// Returns the endpoint that clients are told.
    pub fn for_clients(self) -> Endpoint {
        Endpoint { node: self.node, host: self.clients }
    }

    /// Returns the endpoint to which other brokers connect.
    pub fn for_brokers(self) -> Endpoint {
        Endpoint { node: self.node, host: self.brokers }
    }

    /// Returns the name, host and port of each entry of the registration. The first has the broker's own name, and
    /// serves clients and brokers unless they have an entry of their own.
    pub(crate) fn entries(self) -> impl Iterator<Item = (&'static str, Host, u16)> {
        let own = Host::Name(self.node);
        let hosts = [own, self.clients, self.brokers];
        let all = LISTENERS.into_iter().zip(hosts).map(|((name, port), host)| (name, host, port));
        all.filter(move |(name, host, _)| *name == LISTENERS[0].0 || *host != own)
    }

    /// Reads a registration. `host_of` returns the host of the entry with a name.
    pub(crate) fn from_entries(host_of: impl Fn(&str) -> Option<Host>) -> Option<Endpoints> {
        let [own, clients, brokers] = LISTENERS.map(|(name, _)| host_of(name));
        let own @ Host::Name(node) = own? else { return None };
        Some(Endpoints { node, clients: clients.unwrap_or(own), brokers: brokers.unwrap_or(own) })
    }
}

/// A listener of a server, named after the nodes that connect to it.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub enum Listener {
    /// The listener for producers, consumers and admin clients.
    Clients,
    /// The listener of `inter.broker.listener.name`.
    Brokers,
    /// The listener of `controller.listener.names`, and ZooKeeper's port.
    Controllers,
}

/// The hosts that a server advertises (`advertised.listeners`).
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct Advertised {
    /// The host for [`Listener::Clients`].
    pub clients: Host,
    /// The host for [`Listener::Brokers`].
    pub brokers: Host,
    /// The host for [`Listener::Controllers`].
    pub controllers: Host,
}

impl Advertised {
    /// Returns the listeners of a node that advertises its own name on each.
    pub fn name_of(node: NodeId) -> Advertised {
        Advertised { clients: Host::Name(node), brokers: Host::Name(node), controllers: Host::Name(node) }
    }

    /// Returns the host of one listener.
    pub fn on(self, listener: Listener) -> Host {
        match listener {
            Listener::Clients => self.clients,
            Listener::Brokers => self.brokers,
            Listener::Controllers => self.controllers,
        }
    }
}

/// What a node's process can learn about hosts while it handles an event.
pub trait Hosts {
    /// Looks a host up, through the JVM's cache (`InetAddress.getAllByName`). The list is empty if the lookup fails.
    fn resolve(&mut self, host: Host) -> Vec<Address>;

    /// Returns what the settings of a server say that it advertises. A server reads its own when it starts. Any node
    /// may read the host of a controller or of ZooKeeper, which it has in its own settings.
    fn configured(&self, server: NodeId) -> Advertised;
}

/// A network in which each node advertises its name and keeps its first address. [`Host::AllBrokers`] does not exist.
#[derive(Copy, Clone, Debug, Default)]
pub struct FixedHosts;

impl Hosts for FixedHosts {
    fn resolve(&mut self, host: Host) -> Vec<Address> {
        match host {
            Host::Name(node) => vec![Address::first_of(node)],
            Host::AllBrokers => Vec::new(),
            Host::Address(address) => vec![address],
        }
    }

    fn configured(&self, server: NodeId) -> Advertised {
        Advertised::name_of(server)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_registration_keeps_each_kind_of_host() {
        let node = NodeId(3);
        for (clients, text) in [
            (Host::Name(NodeId(4)), "node-4"),
            (Host::AllBrokers, "brokers"),
            (Host::Address(Address::Machine(258)), "10.0.1.2"),
            (Host::Address(Address::Stable(node)), "172.16.0.3"),
            (Host::Address(Address::Loopback), "localhost"),
        ] {
            let endpoints = Endpoints { clients, ..node.into() };
            let entries = Vec::from_iter(endpoints.entries().map(|(name, host, _)| (name, host.to_string())));
            assert_eq!(entries, [("PLAINTEXT", "node-3".to_owned()), ("CLIENTS", text.to_owned())]);
            let host_of = |wanted: &str| Host::parse(&entries.iter().find(|(name, _)| *name == wanted)?.1);
            assert_eq!(Endpoints::from_entries(host_of), Some(endpoints));
        }
        assert_eq!(Endpoints::from(node).entries().count(), 1);
    }
}
