//! Tests who answers at an address, DNS with its caches, and cuts of one listener.

use crate::probe::*;
use kafka::config::BrokerConfig;
use kafka::endpoint::{Address, Host, Listener};
use kafka::era::Era;
use kafka::ids::{BrokerId, NodeId};
use kafka::time::{Micros, Time};
use simulator::base::facts::Survives;
use simulator::base::nodes::Process;
use simulator::base::spec::{AddressSpec, HostKind, NodeKind, NodeSpec, Vacant, WorldSpec};
use simulator::engine::net::link::{Cut, CutKind};
use simulator::engine::net::reach::Obstacle;
use simulator::simulation::{RunOptions, World};

const CLIENT: NodeId = NodeId(1);
const SERVER: NodeId = NodeId(2);
const OTHER: NodeId = NodeId(3);
const SECOND: u64 = 1_000_000;

/// Returns a world of probes, of which the nodes 2 and 3 have the listeners of a broker.
fn cluster(addresses: AddressSpec) -> World {
    let era = Era::parse("2.8.1").unwrap();
    let node = |index: i32| NodeSpec {
        name: format!("probe-{index}"),
        era: era.clone(),
        kind: match index {
            ..2 => NodeKind::Operator,
            _ => NodeKind::Broker(Box::new(BrokerConfig::new(&era, BrokerId(index), &[]).unwrap())),
        },
        starts_at: Time::ZERO,
    };
    let spec = WorldSpec {
        nodes: (0..4).map(node).collect(),
        network: Default::default(),
        addresses,
        disks: Default::default(),
        step_cost: COST,
        epoch_millis: 0,
        features: Default::default(),
        initial_controllers: Vec::new(),
    };
    let options = RunOptions { seed: 0, record: false, check: false };
    let mut world =
        World::with_processes(&spec, &options, |_, _| Process::Custom(Box::new(Probe::default())));
    pass(&mut world, 100);
    world
}

/// Returns a cluster in which the client has connected to the server, and has its address in the cache.
fn connected(addresses: AddressSpec) -> World {
    let mut world = cluster(addresses);
    assert_eq!(attempt(&mut world, SECOND), Some("connected 2 data".to_owned()));
    world
}

fn with_vacant(vacant: Vacant) -> AddressSpec {
    AddressSpec { vacant, ..AddressSpec::default() }
}

fn advertising(clients: HostKind) -> AddressSpec {
    AddressSpec { advertised: [clients, HostKind::Name, HostKind::Name], ..with_vacant(Vacant::Reset) }
}

/// Lets the client connect to what the server advertises, and returns its first input within `micros`.
fn attempt(world: &mut World, micros: u64) -> Option<String> {
    order(world, 1, "close 2 data");
    let known = log(world, 1).len();
    order(world, 1, "dial 2 data");
    pass(world, micros);
    log(world, 1).get(known).map(|line| (*line).to_owned())
}

fn connects(world: &mut World) -> bool {
    attempt(world, 10_000).expect("the attempt gets an answer") == "connected 2 data"
}

fn restart_at(world: &mut World, node: NodeId, address: Option<Address>) {
    world.kill(node);
    pass(world, 10_000);
    world.move_to(node, address.unwrap_or(world.kernel.network.addresses.unused()));
    world.restart(node);
}

fn obstacle(world: &World) -> Option<Obstacle> {
    world.kernel.network.obstacle(CLIENT, SERVER, Listener::Clients, world.now())
}

#[test]
fn a_process_keeps_an_old_address_until_its_cache_expires() {
    let mut world = connected(with_vacant(Vacant::Reset));
    restart_at(&mut world, SERVER, None);
    pass(&mut world, 28 * SECOND);
    assert!(!connects(&mut world) && !world.is_undisturbed());
    assert_eq!(obstacle(&world), Some(Obstacle::StaleCache { answers: None }));
    pass(&mut world, SECOND);
    assert_eq!(obstacle(&world), None);
    assert!(connects(&mut world) && world.is_undisturbed());
}

#[test]
fn a_new_process_has_an_empty_cache() {
    let mut world = connected(with_vacant(Vacant::Reset));
    restart_at(&mut world, SERVER, None);
    world.kill(CLIENT);
    world.restart(CLIENT);
    assert!(connects(&mut world));
}

#[test]
fn an_answer_during_the_delay_of_dns_is_cached_too() {
    let mut world = cluster(AddressSpec { dns_delay: Micros(5 * SECOND), ..with_vacant(Vacant::Reset) });
    restart_at(&mut world, SERVER, None);
    pass(&mut world, 4 * SECOND);
    assert_eq!(obstacle(&world), Some(Obstacle::Vacant));
    assert!(!connects(&mut world));
    pass(&mut world, 29 * SECOND);
    assert!(!connects(&mut world));
    pass(&mut world, SECOND);
    assert!(connects(&mut world));
}

#[test]
fn a_vacant_address_is_silent_or_refuses_or_is_unreachable_after_three_seconds() {
    let failed = Some("failed 2 data".to_owned());
    for (vacant, not_before, by) in [
        (Vacant::Reset, 0, 10_000),
        (Vacant::Unreachable, 3 * SECOND, 3_100_000),
        (Vacant::Silent, 9 * SECOND, 140 * SECOND),
    ] {
        let mut world = connected(with_vacant(vacant));
        restart_at(&mut world, SERVER, None);
        assert_eq!(attempt(&mut world.clone(), not_before), None, "{vacant:?}");
        assert_eq!(attempt(&mut world, by), failed, "{vacant:?}");
    }
}

#[test]
fn a_repeated_syn_reaches_the_node_that_has_taken_the_address() {
    let mut world = connected(AddressSpec::default());
    restart_at(&mut world, SERVER, None);
    assert_eq!(attempt(&mut world, SECOND / 2), None);
    restart_at(&mut world, OTHER, Some(Address::first_of(SERVER)));
    pass(&mut world, SECOND);
    order(&mut world, 1, "send 2 data a");
    pass(&mut world, SECOND);
    assert!(log(&world, 1).ends_with(&["connected 2 data", "answer 1 a"]), "{:?}", log(&world, 1));
    assert_eq!((log(&world, 2), log(&world, 3)), (vec![], vec!["request a from 1"]));

    let network = &world.kernel.network;
    let connection = network.connections.all().next().unwrap();
    assert_eq!((connection.wanted, connection.reaches()), (SERVER, Some(OTHER)));
    assert_eq!(
        network.obstacle_on(connection, world.now()),
        Some(Obstacle::StaleCache { answers: Some(OTHER) })
    );
    pass(&mut world, 30 * SECOND);
    let network = &world.kernel.network;
    let connection = network.connections.all().next().unwrap();
    assert_eq!(network.obstacle_on(connection, world.now()), Some(Obstacle::OtherNode(OTHER)));
    assert_eq!(obstacle(&world), None, "a new connection would be right");
}

#[test]
fn a_machine_whose_address_is_taken_starts_at_a_new_one() {
    let mut world = cluster(AddressSpec::default());
    world.kill(SERVER);
    restart_at(&mut world, OTHER, Some(Address::first_of(SERVER)));
    let new = world.kernel.network.addresses.unused();
    world.restart(SERVER);
    assert_eq!(world.kernel.network.addresses.of(SERVER), Some(new));
    assert!(connects(&mut world));
}

#[test]
fn a_remaining_connection_leads_to_the_old_address() {
    let mut world = connected(AddressSpec::default());
    world.power_off(SERVER, Survives::Nothing);
    restart_at(&mut world, SERVER, None);
    order(&mut world, 1, "send 2 data a");
    pass(&mut world, 20 * SECOND);
    assert_eq!(log(&world, 1), ["connected 2 data"], "the restarted machine does not send a reset");
    restart_at(&mut world, OTHER, Some(Address::first_of(SERVER)));
    pass(&mut world, 10 * SECOND);
    assert_eq!(log(&world, 1), ["connected 2 data", "answer 1 lost", "disconnected 2 data"]);
    assert!(log(&world, 2).is_empty() && log(&world, 3).is_empty());
}

#[test]
fn an_advertised_address_and_a_stable_one_need_no_dns() {
    for host in [HostKind::Address, HostKind::Stable] {
        let mut world = connected(advertising(host));
        world.stop_dns(Micros(60 * SECOND));
        restart_at(&mut world, SERVER, None);
        assert!(connects(&mut world), "{host:?}");
    }
}

#[test]
fn localhost_is_advertised_from_the_next_start_and_leads_to_the_client_itself() {
    let mut world = connected(AddressSpec::default());
    world.advertise(SERVER, Listener::Clients, HostKind::Localhost);
    assert!(connects(&mut world));
    world.kill(SERVER);
    pass(&mut world, 10_000);
    world.restart(SERVER);
    assert!(!connects(&mut world) && !world.is_undisturbed());
    assert_eq!(obstacle(&world), Some(Obstacle::WrongHost));

    order(&mut world, 3, "dial 2 0");
    pass(&mut world, 1_000);
    order(&mut world, 3, "send 2 0 a");
    pass(&mut world, 1_000);
    assert_eq!(
        log(&world, 3),
        ["connected 2 0", "request a from 3", "answer 1 a"],
        "a broker reaches itself"
    );
}

#[test]
fn an_outage_of_dns_spares_cached_names_and_is_remembered_afterwards() {
    let mut world = connected(AddressSpec::default());
    world.stop_dns(Micros(35 * SECOND));
    assert!(connects(&mut world));
    pass(&mut world, 30 * SECOND);
    assert_eq!(attempt(&mut world, 0), Some("failed 2 data".to_owned()), "the lookup fails at once");
    pass(&mut world, 9 * SECOND);
    assert!(!connects(&mut world) && !world.is_undisturbed());
    assert_eq!(obstacle(&world), Some(Obstacle::DnsOutage));
    pass(&mut world, SECOND);
    assert!(connects(&mut world) && world.is_undisturbed());
}

#[test]
fn only_the_way_in_for_clients_waits_for_readiness() {
    for (host, is_reached_by_name) in [(HostKind::Name, false), (HostKind::Stable, true)] {
        let mut world = cluster(advertising(host));
        world.kill(SERVER);
        world.delay_readiness(SERVER, Micros(15 * SECOND));
        world.restart(SERVER);
        order(&mut world, 3, "connect 2 0");
        order(&mut world, 0, "connect 2 data");
        pass(&mut world, 14 * SECOND);
        assert_eq!(log(&world, 3), ["connected 2 0"]);
        assert_eq!(log(&world, 0) == ["connected 2 data"], is_reached_by_name);
        assert!(!connects(&mut world));
        assert_eq!(obstacle(&world), Some(Obstacle::NotReady));
        pass(&mut world, SECOND);
        assert!(connects(&mut world));
    }
}

#[test]
fn the_name_of_all_brokers_has_those_that_run_and_are_ready() {
    let mut world = cluster(AddressSpec { dns_delay: Micros(2 * SECOND), ..AddressSpec::default() });
    let first_after = |world: &mut World, seconds: u64| {
        pass(world, seconds * SECOND);
        world.kernel.network.addresses.dns.peek(CLIENT, Host::AllBrokers, world.now())
    };
    world.kill(SERVER);
    assert_eq!(first_after(&mut world, 1), Some(Address::first_of(SERVER)));
    assert_eq!(first_after(&mut world, 1), Some(Address::first_of(OTHER)));
    world.delay_readiness(SERVER, Micros(10 * SECOND));
    world.restart(SERVER);
    assert_eq!(first_after(&mut world, 11), Some(Address::first_of(OTHER)));
    assert_eq!(first_after(&mut world, 1), Some(Address::first_of(SERVER)));
}

#[test]
fn a_cut_of_one_listener_blocks_only_its_connections_until_the_heal() {
    let mut world = connected(AddressSpec::default());
    world.cut_listener(
        (CLIENT, SERVER),
        Listener::Clients,
        Cut { kind: CutKind::Silent, is_both_ways: true },
    );
    assert_eq!(obstacle(&world), Some(Obstacle::ListenerBlocked));
    order(&mut world, 1, "send 2 data a");
    order(&mut world, 1, "connect 2 0");
    pass(&mut world, 4 * SECOND);
    assert_eq!(log(&world, 1), ["connected 2 data", "connected 2 0"]);
    assert!(log(&world, 2).is_empty() && !world.is_undisturbed());
    world.heal(CLIENT, SERVER);
    pass(&mut world, 3 * SECOND);
    assert_eq!(log(&world, 2), ["request a from 1"]);
    assert!(world.is_undisturbed());
}
