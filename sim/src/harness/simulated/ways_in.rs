//! How real programs reach the brokers of the simulated cluster: what each address does with a SYN, what DNS answers,
//! and which hosts a response names. A program's own resolver and caches decide the rest.

use crate::gateway::hosts::{PORT_OF_HOSTS, address_at, ip_of, name_of};
use crate::gateway::{Peer, reach_of_broker, reach_over, silence, vacancy};
use crate::harness::backend::{Output, ServiceEvent};
use crate::harness::run_history::conduct::Unreached;
use crate::host::{Reach, Records};
use kafka::endpoint::{Address, Host, Listener};
use kafka::ids::{BrokerId, NodeId};
use kafka::messages::Response;
use kafka::time::Time;
use kafka::wire;
use simulator::base::real_programs::instance::InstanceId;
use simulator::engine::net::Network;
use simulator::simulation::World;
use std::collections::{BTreeMap, VecDeque};

/// What the owner of a session was last told about the names and addresses of the simulated network.
#[derive(Default)]
pub(super) struct Hosts {
    /// Each address that a broker has ever had, with the last broker there.
    addresses: BTreeMap<Address, (BrokerId, Option<Reach>)>,
    records: Records,
}

impl Hosts {
    /// Adds what has changed to `outputs`.
    pub fn report(&mut self, world: &World, outputs: &mut VecDeque<Output>) {
        let network = &world.kernel.network;
        let mut records = Records::new();
        for (broker, node) in world.nodes.broker_nodes() {
            for address in network.addresses.of(node).into_iter().chain([Address::Stable(node)]) {
                let known = self.addresses.entry(address).or_insert((broker, None));
                if known.0 != broker {
                    *known = (broker, None);
                }
            }
            // No process looks up names for the node of all clients, so its cache is empty.
            let answer = network.addresses.dns.peek(all_clients(world), Host::Name(node), world.now());
            records.insert(name_of(broker), Vec::from_iter(answer.map(|address| ip_of(address).into())));
        }
        for (address, (broker, known)) in &mut self.addresses {
            let reach = reach_of(world, *address);
            if known.replace(reach) != Some(reach) {
                outputs.push_back(Output::Address { ip: ip_of(*address), broker: *broker, reach });
            }
        }
        if records != self.records {
            self.records.clone_from(&records);
            outputs.push_back(Output::Records(records));
        }
    }
}

fn all_clients(world: &World) -> NodeId {
    world.nodes.external().next().expect("the cluster accepts external clients")
}

/// Returns what happens to the SYN that a real client sends to an address.
pub(super) fn reach_of(world: &World, address: Address) -> Reach {
    let network = &world.kernel.network;
    let Some(node) = network.addresses.receiver(all_clients(world), address, Listener::Clients, world.now())
    else {
        return vacancy(network.addresses.vacant());
    };
    let machine = if !world.kernel.machines[usize::from(node.0)].powered {
        silence()
    } else if !network.addresses.has_listener(node, Listener::Clients) || world.refuses_clients(node) {
        Reach::Refused
    } else {
        Reach::Open
    };
    reach_of_broker(world.nodes.external().map(|client| reach_between(network, client, node)), machine)
}

fn reach_between(network: &Network, client: NodeId, broker: NodeId) -> Reach {
    let of_listener = network.listener_cuts.get((client, broker), Listener::Clients);
    let there = network.links.cut_kind(client, broker).or(of_listener.map(|cut| cut.kind));
    reach_over(there, network.links.cut_kind(broker, client))
}

/// If an event is an attempt to connect that the network has stopped, returns its instance and the reason.
pub(super) fn unreached(event: &ServiceEvent, world: &World) -> Option<(InstanceId, Unreached)> {
    let (ServiceEvent::Refused { instance, peer, at } | ServiceEvent::Unanswered { instance, peer, at }) =
        event
    else {
        return None;
    };
    let broker = match peer {
        Peer::Broker(id) => BrokerId(*id),
        Peer::Localhost => return Some((*instance, Unreached::Localhost)),
        Peer::Server(_) => return None,
    };
    let (network, node) = (&world.kernel.network, world.nodes.broker_node(broker)?);
    let address = at.and_then(address_at).unwrap_or(Address::Stable(node));
    let links = world.nodes.external().map(|client| reach_between(network, client, node));
    let why = if matches!(address, Address::Machine(_)) && network.addresses.of(node) != Some(address) {
        Unreached::FormerAddress(broker)
    } else if network
        .addresses
        .receiver(all_clients(world), address, Listener::Clients, world.now())
        .is_none()
    {
        Unreached::NotReady(broker)
    } else if reach_of_broker(links, Reach::Open) != Reach::Open {
        match network.listener_cuts.get((all_clients(world), node), Listener::Clients) {
            Some(_) => Unreached::BlockedListener(broker),
            None => Unreached::Cut(broker),
        }
    } else if !world.kernel.machines[usize::from(node.0)].powered {
        Unreached::NoPower(broker)
    } else {
        return None;
    };
    Some((*instance, why))
}

/// Returns when the faults on the way to the brokers will have ended that no further step has to end.
pub(super) fn faults_end(world: &World) -> Time {
    let addresses = &world.kernel.network.addresses;
    let ready = world.nodes.broker_nodes().map(|(_, node)| addresses.ready_at(node));
    ready.fold(addresses.dns.fails_until(), Time::max)
}

/// Returns the host and the port of each broker, as a response gives them to a program that uses those hosts.
pub(super) fn advertised_by(response: &Response, world: &World) -> BTreeMap<BrokerId, wire::Address> {
    // A response that names a new leader has only its id, and that broker's process has registered by then.
    let of_process = |(broker, node)| (broker, world.kernel.network.addresses.known_hosts(node).clients);
    let mut hosts = BTreeMap::from_iter(world.nodes.broker_nodes().map(of_process));
    match response {
        Response::Metadata(metadata) => hosts.extend(metadata.brokers.iter().map(|(id, at)| (*id, at.host))),
        Response::FindCoordinator(found) => hosts.extend(found.coordinator.map(|(id, at)| (id, at.host))),
        Response::DescribeCluster(cluster) => {
            hosts.extend(cluster.brokers.iter().map(|broker| (broker.id, broker.endpoint.host)));
        }
        _ => {}
    }
    let text = |broker, host| match host {
        Host::Name(_) | Host::AllBrokers => name_of(broker),
        Host::Address(Address::Loopback) => "localhost".to_owned(),
        Host::Address(address) => ip_of(address).to_string(),
    };
    hosts.into_iter().map(|(broker, host)| (broker, (text(broker, host).into(), PORT_OF_HOSTS))).collect()
}
