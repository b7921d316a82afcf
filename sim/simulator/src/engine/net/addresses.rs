//! Which machine has which address, what each server advertises, and who answers at an address.
//!
//! A machine keeps its address while its process is down, until it starts at another one or another machine takes it.
//! A stable address leads to its node wherever that runs.
//!
//! A broker may become ready for clients later than it starts. Until then, their way in is like a vacant address. That
//! way is the stable address if the broker advertises one to clients, and otherwise also its machine's address.

use super::dns::Dns;
use crate::base::spec::{AddressSpec, HostKind, HostKinds, NodeKind, Vacant, WorldSpec};
use kafka::endpoint::{Address, Advertised, Host, Hosts, Listener};
use kafka::ids::NodeId;
use kafka::node::Channel;
use kafka::time::Time;
use std::sync::Arc;

/// The addresses of all machines, and their names.
#[derive(Clone)]
pub struct Addresses {
    /// The names.
    pub dns: Dns,
    spec: AddressSpec,
    has_zookeeper: bool,
    /// The place of each node. It rarely changes, so clones share it.
    sites: Arc<Vec<Site>>,
    /// How often a machine has got another address.
    moves: u32,
    /// False as long as each node is ready at its first address, and none has advertised `localhost`.
    has_changed: bool,
}

/// A node's place in the network.
#[derive(Clone)]
struct Site {
    /// `None` if the node is down, and another machine has taken its address.
    address: Option<Address>,
    former: Option<Address>,
    listeners: &'static [Listener],
    /// What the node's settings say. They take effect when it starts.
    settings: HostKinds,
    /// What the node's latest process advertises.
    advertised: Advertised,
    /// The time from which clients reach the node.
    ready_at: Time,
    /// Whether DNS has the node's name, or is about to. A broker that is added gets its name when it first starts.
    has_name: bool,
}

impl Site {
    fn advertises_localhost(&self) -> bool {
        self.listeners
            .iter()
            .any(|listener| self.advertised.on(*listener) == Host::Address(Address::Loopback))
    }
}

/// Returns the hosts of a node that starts at `address`.
fn hosts(kinds: HostKinds, node: NodeId, address: Address) -> Advertised {
    let [clients, brokers, controllers] = kinds.map(|kind| match kind {
        HostKind::Name => Host::Name(node),
        HostKind::Address => Host::Address(address),
        HostKind::Stable => Host::Address(Address::Stable(node)),
        HostKind::Localhost => Host::Address(Address::Loopback),
    });
    Advertised { clients, brokers, controllers }
}

impl Addresses {
    /// Gives each node of a cluster its first address.
    pub fn new(spec: &WorldSpec) -> Addresses {
        let is_voter = |kind: &NodeKind| matches!(kind, NodeKind::Controller(..) | NodeKind::Combined(_));
        let mut addresses = Addresses {
            dns: Dns::new(spec.addresses),
            spec: spec.addresses,
            has_zookeeper: !spec.nodes.iter().any(|node| is_voter(&node.kind)),
            sites: Arc::default(),
            moves: 0,
            has_changed: spec.addresses.advertised.contains(&HostKind::Localhost),
        };
        for node in &spec.nodes {
            let is_added = matches!(node.kind, NodeKind::Broker(_)) && node.starts_at == Time::NEVER;
            addresses.add_site(node.kind.listeners(), !is_added);
        }
        addresses
    }

    /// Adds the next node, which is a client.
    pub(super) fn add_client(&mut self) {
        self.add_site(&[], true);
    }

    fn add_site(&mut self, listeners: &'static [Listener], has_name: bool) {
        let node = NodeId(self.sites.len() as u16);
        let (address, settings) = (Address::first_of(node), self.spec.advertised);
        self.dns.add_node(has_name.then_some(address), listeners.contains(&Listener::Clients));
        Arc::make_mut(&mut self.sites).push(Site {
            address: Some(address),
            former: None,
            listeners,
            settings,
            advertised: hosts(settings, node, address),
            ready_at: Time::ZERO,
            has_name,
        });
    }

    fn site(&self, node: NodeId) -> &Site {
        &self.sites[usize::from(node.0)]
    }

    fn site_mut(&mut self, node: NodeId) -> &mut Site {
        &mut Arc::make_mut(&mut self.sites)[usize::from(node.0)]
    }

    /// Returns the address of a node's machine, unless another machine has taken it.
    pub fn of(&self, node: NodeId) -> Option<Address> {
        self.site(node).address
    }

    /// Returns the last address that a node has given up.
    pub fn former_of(&self, node: NodeId) -> Option<Address> {
        self.site(node).former
    }

    /// Returns the node whose machine has an address.
    pub fn holder(&self, address: Address) -> Option<NodeId> {
        self.sites.iter().position(|site| site.address == Some(address)).map(|index| NodeId(index as u16))
    }

    /// Returns an address that no machine has had.
    pub fn unused(&self) -> Address {
        Address::Machine(u32::from(u16::MAX) + 1 + self.moves)
    }

    /// Returns what a sender gets from an address that no machine has.
    pub fn vacant(&self) -> Vacant {
        self.spec.vacant
    }

    /// Returns whether a node has a listener.
    pub fn has_listener(&self, node: NodeId, listener: Listener) -> bool {
        self.site(node).listeners.contains(&listener)
    }

    /// Returns whether a node is a broker, a controller or ZooKeeper.
    pub fn is_server(&self, node: NodeId) -> bool {
        !self.site(node).listeners.is_empty()
    }

    /// Returns the listener to which a channel connects.
    pub fn listener_of(&self, channel: Channel) -> Listener {
        match channel {
            Channel::Data | Channel::Coordinator => Listener::Clients,
            Channel::Fetcher(_)
            | Channel::Controller
            | Channel::TxnMarkers
            | Channel::AddPartitionsToTxn
            | Channel::SharePersister => Listener::Brokers,
            // With ZooKeeper, the controller is a broker.
            Channel::ToController if self.has_zookeeper => Listener::Brokers,
            Channel::ToController
            | Channel::ZooKeeper
            | Channel::Raft
            | Channel::Heartbeat
            | Channel::Forwarding => Listener::Controllers,
        }
    }

    /// Returns the hosts by which other nodes know a server. They have a controller's in their own settings, so that
    /// one never changes.
    pub fn known_hosts(&self, server: NodeId) -> Advertised {
        let controllers = hosts(self.spec.advertised, server, Address::first_of(server)).controllers;
        Advertised { controllers, ..self.site(server).advertised }
    }

    /// Returns the kind of host that a node will advertise on a listener when it next starts.
    pub fn next_host_kind(&self, node: NodeId, listener: Listener) -> HostKind {
        self.site(node).settings[listener as usize]
    }

    /// Returns the time from which clients reach a broker.
    pub fn ready_at(&self, node: NodeId) -> Time {
        self.site(node).ready_at
    }

    /// Returns the node to which an address belongs for the node `from`, whether or not it is ready.
    pub(super) fn owner(&self, from: NodeId, address: Address) -> Option<NodeId> {
        match address {
            Address::Loopback => Some(from),
            Address::Stable(node) => Some(node),
            Address::Machine(_) => self.holder(address),
        }
    }

    /// Returns the node whose machine gets a SYN that the node `from` sends to a listener at an address.
    pub fn receiver(&self, from: NodeId, address: Address, listener: Listener, now: Time) -> Option<NodeId> {
        let owner = self.owner(from, address)?;
        let site = self.site(owner);
        let has_stable_address = matches!(site.advertised.clients, Host::Address(Address::Stable(_)));
        let is_way_in =
            listener == Listener::Clients && (matches!(address, Address::Stable(_)) || !has_stable_address);
        (!is_way_in || site.ready_at <= now).then_some(owner)
    }

    /// Returns whether every name and address has led to its node throughout the run.
    #[inline]
    pub(super) fn is_untouched(&self) -> bool {
        !self.has_changed && self.dns.fails_until() == Time::ZERO
    }

    /// Returns whether DNS is settled, and each server is ready and advertises a host that others can use.
    pub(super) fn is_settled(&self, now: Time) -> bool {
        let is_usable = |site: &Site| site.ready_at <= now && !site.advertises_localhost();
        self.is_untouched() || (self.dns.is_settled(now) && self.sites.iter().all(is_usable))
    }

    /// Takes a machine's address away, and returns it.
    pub(super) fn release(&mut self, node: NodeId) -> Option<Address> {
        self.has_changed = true;
        let site = self.site_mut(node);
        let address = site.address.take()?;
        site.former = Some(address);
        Some(address)
    }

    /// Gives a machine without an address one that is vacant.
    pub(super) fn assign(&mut self, node: NodeId, address: Address, now: Time) {
        assert!(self.of(node).is_none(), "{node} has an address");
        assert!(self.holder(address).is_none(), "two machines have {address:?}");
        self.moves += 1;
        let site = self.site_mut(node);
        (site.address, site.has_name) = (Some(address), true);
        self.dns.publish(node, address, now);
    }

    /// Changes the settings of a server, which it reads when it next starts.
    pub(crate) fn advertise(&mut self, node: NodeId, listener: Listener, kind: HostKind) {
        self.has_changed |= kind == HostKind::Localhost;
        self.site_mut(node).settings[listener as usize] = kind;
    }

    /// Keeps clients from a broker that is about to start.
    pub(crate) fn delay_readiness(&mut self, node: NodeId, until: Time) {
        self.has_changed = true;
        self.site_mut(node).ready_at = until;
    }

    /// Applies the settings of a server whose process starts.
    pub(crate) fn on_start(&mut self, node: NodeId, now: Time) {
        if !self.is_server(node) {
            return;
        }
        let site = self.site_mut(node);
        let address = site.address.expect("a machine gets an address before its process starts");
        site.advertised = hosts(site.settings, node, address);
        let ready_at = site.ready_at.max(now);
        if !std::mem::replace(&mut site.has_name, true) {
            self.has_changed |= self.dns.delay().0 > 0;
            self.dns.publish(node, address, now);
        }
        if self.has_listener(node, Listener::Clients) {
            self.dns.list_broker(node, Some(address), ready_at, now);
        }
    }

    /// Forgets what belonged to a process that has ended.
    pub(crate) fn on_end(&mut self, node: NodeId, now: Time) {
        self.dns.forget_lookups(node);
        if self.has_listener(node, Listener::Clients) {
            self.site_mut(node).ready_at = Time::ZERO;
            self.dns.list_broker(node, None, now, now);
        }
    }
}

/// The names and addresses as one process sees them during one event.
pub(crate) struct HostsOfNode<'a> {
    pub addresses: &'a mut Addresses,
    pub node: NodeId,
    pub now: Time,
}

impl Hosts for HostsOfNode<'_> {
    fn resolve(&mut self, host: Host) -> Vec<Address> {
        self.addresses.dns.look_up(self.node, host, self.now)
    }

    fn configured(&self, server: NodeId) -> Advertised {
        self.addresses.known_hosts(server)
    }
}
