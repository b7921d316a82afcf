//! Tests of the faults between two real processes.

use super::network::{Fate, Network, Packet, Rule, with_size};
use crate::host::ConnectionId;
use kafka::ids::NodeId;
use kafka::messages::ApiKey;
use kafka::time::{Micros, Time};
use simulator::base::spec::NetworkSpec;

const CLIENT: ConnectionId = 1;
const SERVER: ConnectionId = 2;
const NOW: Time = Time(1_000_000);
const LATER: Time = Time(2_000_000);

fn connected() -> Network {
    let mut network = Network::new(NetworkSpec::default(), 0);
    network.connect((CLIENT, NodeId(0)), (SERVER, NodeId(1)), true, Time::ZERO);
    network
}

fn rule(api: ApiKey, fate: Fate) -> Rule {
    Rule {
        api: Some(api),
        clients: Some(vec![NodeId(0)]),
        server: None,
        is_for_responses: false,
        left: 1,
        fate,
    }
}

/// Sends a request in pieces of one byte.
fn request(network: &mut Network, api: ApiKey, id: u8) {
    for byte in with_size(vec![0, api.key() as u8, 0, 0, 0, 0, 0, id].into()).concat() {
        network.receive(CLIENT, &[byte], NOW);
    }
}

/// Returns the receiver and the correlation id of each packet, which is `None` for the end of the connection.
fn arrived(network: &mut Network, by: Time) -> Vec<(ConnectionId, Option<u8>)> {
    let id = |packet| if let Packet::Frame(frame) = packet { frame.last().copied() } else { None };
    std::iter::from_fn(|| network.take_arrived(by)).map(|(to, _, packet)| (to, id(packet))).collect()
}

#[test]
fn a_held_response_is_known_by_its_request_and_blocks_later_ones() {
    let mut network = connected();
    let hold = network.add_rule(Rule { is_for_responses: true, ..rule(ApiKey::Fetch, Fate::Hold) });
    for (id, api) in [(1, ApiKey::Produce), (2, ApiKey::Fetch), (3, ApiKey::Metadata)] {
        request(&mut network, api, id);
    }
    assert_eq!(arrived(&mut network, LATER).len(), 3);
    assert!(!network.has_matched(hold));
    network.receive(SERVER, &[0, 0, 0, 4, 0, 0, 0, 2, 0, 0, 0, 4, 0, 0, 0, 3], NOW);
    assert_eq!(arrived(&mut network, LATER), []);
    network.release(hold, NOW);
    assert_eq!(arrived(&mut network, LATER), [(CLIENT, Some(2)), (CLIENT, Some(3))]);
}

#[test]
fn a_dropped_request_breaks_its_connection_after_the_earlier_ones() {
    let mut network = connected();
    network.add_rule(rule(ApiKey::Metadata, Fate::Delay(Micros(5000))));
    network.add_rule(rule(ApiKey::Produce, Fate::Drop));
    for (id, api) in [(1, ApiKey::Metadata), (2, ApiKey::Produce), (3, ApiKey::Produce)] {
        request(&mut network, api, id);
    }
    assert_eq!(arrived(&mut network, NOW + Micros(5999)), [(CLIENT, None)]);
    assert_eq!(arrived(&mut network, NOW + Micros(6000)), [(SERVER, Some(1)), (SERVER, None)]);
}

#[test]
fn a_cut_keeps_messages_until_it_heals() {
    let mut network = connected();
    network.set_cut(NodeId(0), NodeId(1), true, NOW);
    request(&mut network, ApiKey::Produce, 1);
    network.close(CLIENT, NOW);
    assert!(arrived(&mut network, LATER).is_empty() && !network.is_reachable(NodeId(1), NodeId(0)));
    network.set_cut(NodeId(0), NodeId(1), false, NOW);
    assert_eq!(arrived(&mut network, LATER), [(SERVER, Some(1)), (SERVER, None)]);
}

#[test]
fn a_machine_without_power_is_silent_and_resets_when_it_returns() {
    let mut network = connected();
    network.power_off(NodeId(1));
    network.close(SERVER, NOW);
    request(&mut network, ApiKey::Produce, 1);
    assert_eq!(arrived(&mut network, LATER), []);
    network.power_on(NodeId(1), NOW);
    assert_eq!(arrived(&mut network, LATER), [(CLIENT, None)]);
}

#[test]
fn an_expired_session_closes_at_the_next_request_after_the_earlier_responses() {
    let mut network = connected();
    request(&mut network, ApiKey::SaslAuthenticate, 1);
    assert_eq!(network.expire_sessions(NodeId(0)), 0, "the login is not complete");
    network.receive(SERVER, &[0, 0, 0, 4, 0, 0, 0, 1], NOW);
    request(&mut network, ApiKey::Fetch, 2);
    assert_eq!(arrived(&mut network, LATER).len(), 3);
    assert_eq!([NodeId(1), NodeId(0)].map(|client| network.expire_sessions(client)), [0, 1]);
    request(&mut network, ApiKey::Metadata, 3);
    assert_eq!(arrived(&mut network, LATER), []);
    network.receive(SERVER, &[0, 0, 0, 4, 0, 0, 0, 2], NOW);
    assert_eq!(arrived(&mut network, LATER), [(CLIENT, Some(2)), (CLIENT, None), (SERVER, None)]);
}
