//! Tests of the faults between two real processes.

use super::network::{Fate, Network, Packet, Rule, with_size};
use crate::gateway::silence;
use crate::host::{ConnectionId, Reach};
use kafka::ids::NodeId;
use kafka::messages::ApiKey;
use kafka::time::{Micros, Time};
use simulator::base::spec::NetworkSpec;
use simulator::engine::net::link::CutKind;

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
    request_at(network, api, id, NOW);
}

fn request_at(network: &mut Network, api: ApiKey, id: u8, now: Time) {
    for byte in with_size(vec![0, api.key() as u8, 0, 0, 0, 0, 0, id].into()).concat() {
        network.receive(CLIENT, &[byte], now);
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

fn after(millis: i64) -> Time {
    NOW + Micros::from_millis(millis)
}

fn set_cut(network: &mut Network, cut: Option<CutKind>, now: Time) {
    network.set_cut(NodeId(0), NodeId(1), cut, now);
    network.set_cut(NodeId(1), NodeId(0), cut, now);
}

/// Returns a network in which a request has been sent into a cut.
fn with_request_behind(cut: CutKind) -> Network {
    let mut network = connected();
    set_cut(&mut network, Some(cut), NOW);
    request(&mut network, ApiKey::Produce, 1);
    network
}

#[test]
fn a_proxy_keeps_messages_until_the_cut_heals() {
    let mut network = with_request_behind(CutKind::Proxy);
    network.close(CLIENT, NOW);
    assert_eq!(arrived(&mut network, after(3_600_000)), []);
    assert_eq!(network.reach(NodeId(0), NodeId(1)), Reach::Held);
    set_cut(&mut network, None, after(3_600_000));
    assert_eq!(arrived(&mut network, after(3_600_002)), [(SERVER, Some(1)), (SERVER, None)]);
}

#[test]
fn after_a_cut_of_14_seconds_a_request_arrives_after_27() {
    for (cut, reach) in [(CutKind::Silent, silence()), (CutKind::Unreachable, Reach::Unreachable)] {
        let mut network = with_request_behind(cut);
        assert_eq!(arrived(&mut network, after(14_000)), []);
        assert_eq!(network.reach(NodeId(0), NodeId(1)), reach);
        set_cut(&mut network, None, after(14_000));
        request_at(&mut network, ApiKey::Produce, 2, after(15_000));
        assert_eq!(arrived(&mut network, after(26_000)), []);
        assert!(network.awaits_retransmission());
        assert_eq!(arrived(&mut network, after(27_500)), [(SERVER, Some(1)), (SERVER, Some(2))]);
        assert!(!network.awaits_retransmission());
    }
}

#[test]
fn a_closed_socket_sends_for_the_last_time_after_54_seconds() {
    for (healed, expected) in [(40_000, &[(SERVER, Some(1)), (SERVER, None)][..]), (60_000, &[])] {
        let mut network = with_request_behind(CutKind::Silent);
        assert_eq!(arrived(&mut network, after(30_000)), []);
        network.close(CLIENT, after(30_000));
        assert_eq!(arrived(&mut network, after(healed)), []);
        set_cut(&mut network, None, after(healed));
        assert_eq!(arrived(&mut network, after(3_600_000)), expected);
    }
}

#[test]
fn an_open_socket_fails_after_938_seconds() {
    let mut network = with_request_behind(CutKind::Silent);
    assert_eq!(arrived(&mut network, after(920_000)), []);
    assert_eq!(arrived(&mut network, after(950_000)), [(CLIENT, None)]);
}

#[test]
fn a_reset_ends_the_connection_for_the_sender_and_later_for_its_peer() {
    let mut network = with_request_behind(CutKind::Reset);
    assert_eq!(arrived(&mut network, LATER), [(CLIENT, None)]);
    set_cut(&mut network, None, LATER);
    assert_eq!(arrived(&mut network, after(5_000)), []);
    network.receive(SERVER, &[0, 0, 0, 4, 0, 0, 0, 1], after(5_000));
    assert_eq!(arrived(&mut network, after(5_010)), [(SERVER, None)]);
}

#[test]
fn the_open_direction_of_a_one_way_cut_stalls_without_acknowledgements() {
    let mut network = connected();
    network.set_cut(NodeId(1), NodeId(0), Some(CutKind::Silent), NOW);
    let mut count = 0;
    for id in 0..200 {
        let now = after(100 * i64::from(id));
        count += arrived(&mut network, now).len();
        request_at(&mut network, ApiKey::Produce, id, now);
    }
    assert_eq!(count, 3);
    assert_eq!(network.reach(NodeId(0), NodeId(1)), silence());
}

#[test]
fn a_machine_without_power_is_silent_and_resets_the_next_retransmission() {
    let mut network = connected();
    network.power_off(NodeId(1));
    network.close(SERVER, NOW);
    request(&mut network, ApiKey::Produce, 1);
    assert_eq!(arrived(&mut network, after(4_000)), []);
    network.power_on(NodeId(1));
    assert_eq!(arrived(&mut network, after(6_500)), []);
    assert_eq!(arrived(&mut network, after(7_000)), [(CLIENT, None)]);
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
