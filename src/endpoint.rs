//! Where a node is reached: its listeners, the hosts that it advertises, and the addresses that those have.
//!
//! A node that connects knows only a [`Host`]. It resolves that to an [`Address`], and the network decides who answers
//! there: the node that it wants, another one, or nobody.

use crate::ids::NodeId;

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
