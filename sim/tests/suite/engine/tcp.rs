//! Compares TCP's timers with measurements between two network namespaces of Linux 7.3.

use super::network::connected;
use crate::probe::*;
use kafka::ids::NodeId;
use kafka::time::Micros;
use simulator::base::facts::Survives;
use simulator::engine::net::link::{Cut, CutKind};
use simulator::simulation::World;

const CLIENT: NodeId = NodeId(1);
const SERVER: NodeId = NodeId(2);
const SECOND: u64 = 1_000_000;

fn cut(world: &mut World, kind: CutKind) {
    world.cut(CLIENT, SERVER, Cut { kind, is_both_ways: true });
}

fn cut_way_back(world: &mut World) {
    world.cut(SERVER, CLIENT, Cut { kind: CutKind::Silent, is_both_ways: false });
}

/// Returns a world in which the client has just sent the request `a` into a cut, and the time of that.
fn blocked(kind: CutKind) -> (World, u64) {
    let mut world = connected(0);
    cut(&mut world, kind);
    let sent = world.now().0;
    order(&mut world, 1, "send 2 data a");
    (world, sent)
}

/// Asserts that a node has logged a line some milliseconds after the time `since`, within 5 %.
#[track_caller]
fn assert_after(world: &World, node: u16, line: &str, since: u64, measured: u64) {
    let simulated = (when(world, node, line) - since) / 1_000;
    assert!(simulated.abs_diff(measured) * 20 <= measured, "`{line}` after {simulated} ms, not {measured}");
}

#[test]
fn data_arrives_with_the_first_retransmission_after_the_heal() {
    let cuts = [1, 4, 7, 14, 20, 27, 60, 120];
    let arrivals = [1_700, 6_700, 13_400, 26_800, 26_600, 53_100, 107_000, 213_000];
    for (lasts, arrives) in cuts.into_iter().zip(arrivals) {
        let (mut world, sent) = blocked(CutKind::Silent);
        pass(&mut world, lasts * SECOND);
        world.heal(CLIENT, SERVER);
        order(&mut world, 1, "send 2 data b");
        pass(&mut world, 300 * SECOND);
        assert_eq!(log(&world, 2), ["request a from 1", "request b from 1"]);
        assert_after(&world, 2, "request a from 1", sent, arrives);
        assert_after(&world, 2, "request b from 1", sent, arrives);
    }
}

/// Returns a world in which the client has closed its blocked connection after 30 s, and the cut has just healed.
fn closed_and_healed(lasts: u64) -> (World, u64) {
    let (mut world, sent) = blocked(CutKind::Silent);
    pass(&mut world, 30 * SECOND);
    order(&mut world, 1, "close 2 data");
    pass(&mut world, (lasts - 30) * SECOND);
    world.heal(CLIENT, SERVER);
    (world, sent)
}

#[test]
fn the_request_of_a_closed_socket_arrives_after_its_retry() {
    let (mut world, sent) = closed_and_healed(40);
    order(&mut world, 1, "connect 2 data");
    pass(&mut world, 10_000);
    order(&mut world, 1, "send 2 data retry");
    pass(&mut world, 60 * SECOND);
    assert_eq!(log(&world, 2), ["request retry from 1", "request a from 1", "peer gone"]);
    assert_after(&world, 2, "request a from 1", sent, 53_500);
}

#[test]
fn a_closed_socket_sends_nothing_after_54_seconds() {
    for lasts in [60, 100, 3_600] {
        let (mut world, _) = closed_and_healed(lasts);
        pass(&mut world, 1_000 * SECOND);
        assert!(log(&world, 2).is_empty(), "healed after {lasts} s: {:?}", log(&world, 2));
    }
}

#[test]
fn a_closed_socket_that_receives_data_gives_up_what_it_has_not_delivered() {
    let mut world = connected(0);
    order(&mut world, 2, "park");
    order(&mut world, 1, "send 2 data first");
    pass(&mut world, 5_000);
    cut(&mut world, CutKind::Silent);
    order(&mut world, 1, "send 2 data second");
    pass(&mut world, 30 * SECOND);
    order(&mut world, 1, "close 2 data");
    world.heal(CLIENT, SERVER);
    order(&mut world, 2, "reply");
    pass(&mut world, 200 * SECOND);
    assert_eq!(log(&world, 2), ["request first from 1", "peer gone"]);
}

#[test]
fn a_connection_without_any_answer_fails_after_938_seconds() {
    let (mut world, sent) = blocked(CutKind::Silent);
    pass(&mut world, 1_000 * SECOND);
    assert_eq!(log(&world, 1)[1..], ["answer 1 lost", "disconnected 2 data"]);
    assert_after(&world, 1, "disconnected 2 data", sent, 938_000);
    world.heal(CLIENT, SERVER);
    pass(&mut world, 1_000 * SECOND);
    assert!(log(&world, 2).is_empty(), "the server is not told");
}

#[test]
fn three_of_200_writes_arrive_if_their_acknowledgements_are_cut() {
    let mut world = connected(0);
    cut_way_back(&mut world);
    let began = world.now().0;
    for number in 0..200 {
        tell(&mut world, 1, &format!("send0 2 data w{number}"));
        pass(&mut world, 100_000);
    }
    assert_eq!(log(&world, 2).len(), 3);
    world.heal(SERVER, CLIENT);
    pass(&mut world, 10 * SECOND);
    assert_eq!(log(&world, 2).len(), 200, "each write arrives once");
    assert_after(&world, 2, "request w3 from 1", began, 26_700);
}

#[test]
fn a_packet_of_the_peer_acknowledges_what_has_arrived() {
    let mut world = connected(0);
    order(&mut world, 2, "park");
    cut_way_back(&mut world);
    order(&mut world, 1, "send 2 data a");
    pass(&mut world, 14 * SECOND);
    order(&mut world, 1, "send 2 data b");
    world.heal(SERVER, CLIENT);
    order(&mut world, 2, "reply");
    pass(&mut world, 10_000);
    assert_eq!(log(&world, 2), ["request a from 1", "request b from 1"], "b does not wait until 26.7 s");
}

#[test]
fn a_retransmission_arrives_once_if_only_the_way_back_is_still_cut() {
    let (mut world, sent) = blocked(CutKind::Silent);
    order(&mut world, 1, "send 2 data b");
    pass(&mut world, SECOND);
    world.heal(CLIENT, SERVER);
    cut_way_back(&mut world);
    pass(&mut world, 60 * SECOND);
    assert_eq!(log(&world, 2), ["request a from 1"]);
    assert_after(&world, 2, "request a from 1", sent, 1_700);
}

#[test]
fn a_connection_is_established_with_the_first_syn_after_the_heal() {
    for (lasts, connects) in [(500, 1_000), (1_500, 2_000), (2_500, 3_000), (4_500, 5_000), (5_500, 7_000)] {
        let mut world = world(3, 0);
        cut(&mut world, CutKind::Silent);
        order(&mut world, 1, "connect 2 data");
        pass(&mut world, lasts * 1_000);
        world.heal(CLIENT, SERVER);
        pass(&mut world, 5 * SECOND);
        assert_after(&world, 1, "connected 2 data", 0, connects);
    }
}

#[test]
fn a_new_connection_fails_at_once_unless_the_cut_is_silent() {
    for (kind, fails) in [(CutKind::Silent, false), (CutKind::Reset, true), (CutKind::Unreachable, true)] {
        let mut world = world(3, 0);
        cut(&mut world, kind);
        order(&mut world, 1, "connect 2 data");
        pass(&mut world, 5_000);
        assert_eq!(log(&world, 1), Vec::from_iter(fails.then_some("failed 2 data")), "{kind:?}");
    }
}

#[test]
fn only_a_reset_ends_an_established_connection_and_only_at_its_next_write() {
    let mut world = connected(0);
    cut(&mut world, CutKind::Reset);
    pass(&mut world, 40 * SECOND);
    assert_eq!(log(&world, 1).len(), 1);
    order(&mut world, 1, "send 2 data a");
    pass(&mut world, 5_000);
    assert_eq!(log(&world, 1)[1..], ["answer 1 lost", "disconnected 2 data"]);
    assert!(log(&world, 2).is_empty());

    let (mut world, sent) = blocked(CutKind::Unreachable);
    pass(&mut world, 40 * SECOND);
    assert_eq!(log(&world, 1).len(), 1);
    world.heal(CLIENT, SERVER);
    pass(&mut world, 20 * SECOND);
    assert_after(&world, 1, "answer 1 a", sent, 53_500);
}

#[test]
fn a_peer_that_has_forgotten_the_connection_answers_a_write_with_a_reset() {
    let mut world = connected(0);
    order(&mut world, 2, "park");
    order(&mut world, 1, "send 2 data a");
    pass(&mut world, 5_000);
    cut(&mut world, CutKind::Reset);
    order(&mut world, 2, "reply");
    pass(&mut world, 5_000);
    world.heal(CLIENT, SERVER);
    pass(&mut world, 60 * SECOND);
    assert_eq!(log(&world, 2), ["request a from 1", "peer gone"]);
    assert_eq!(log(&world, 1).len(), 1, "a reader notices nothing");
    order(&mut world, 1, "send 2 data b");
    pass(&mut world, 5_000);
    assert_eq!(log(&world, 1)[1..], ["answer 1 lost", "answer 2 lost", "disconnected 2 data"]);
}

#[test]
fn a_link_that_loses_packets_delays_that_share_of_requests_and_loses_none() {
    let mut world = connected(7);
    world.lose_packets(CLIENT, SERVER, 100_000);
    let mut late = 0;
    for number in 0..400 {
        let sent = world.now().0;
        tell(&mut world, 1, &format!("send 2 data w{number}"));
        pass(&mut world, 30 * SECOND);
        let took = when(&world, 2, &format!("request w{number} from 1")) - sent;
        assert!(!(5_000..200_000).contains(&took), "a lost request waits for the timer, not {took} µs");
        late += u32::from(took >= 200_000);
    }
    assert_eq!(log(&world, 2).len(), 400);
    assert!((20..=60).contains(&late), "{late} of 400 requests were late");
}

#[test]
fn a_machine_without_power_is_as_silent_as_a_cut() {
    let mut world = connected(0);
    world.power_off(SERVER, Survives::Nothing);
    let sent = world.now().0;
    order(&mut world, 1, "send 2 data a");
    let mut restarted = world.clone();
    pass(&mut world, 1_000 * SECOND);
    assert_after(&world, 1, "disconnected 2 data", sent, 938_000);

    pass(&mut restarted, 14 * SECOND);
    restarted.restart(SERVER);
    pass(&mut restarted, 20 * SECOND);
    assert_after(&restarted, 1, "disconnected 2 data", sent, 26_700);
}

#[test]
fn a_killed_sender_still_retransmits_but_one_that_has_lost_power_does_not() {
    let (mut killed, _) = blocked(CutKind::Silent);
    pass(&mut killed, SECOND);
    let mut off = killed.clone();
    killed.kill(CLIENT);
    off.power_off(CLIENT, Survives::Nothing);
    for world in [&mut killed, &mut off] {
        world.restart(CLIENT);
        world.heal(CLIENT, SERVER);
        pass(world, 200 * SECOND);
    }
    assert_eq!(log(&killed, 2), ["request a from 1", "peer gone"]);
    assert!(log(&off, 2).is_empty());
}

#[test]
fn a_connection_that_a_middlebox_has_dropped_silently_fails_after_938_seconds() {
    let mut world = connected(0);
    world.drop_idle_connections(CLIENT, SERVER, Micros(240 * SECOND), false);
    pass(&mut world, 270 * SECOND);
    let sent = world.now().0;
    order(&mut world, 1, "send 2 data a");
    pass(&mut world, 1_000 * SECOND);
    assert_after(&world, 1, "disconnected 2 data", sent, 938_000);
    assert!(log(&world, 2).is_empty());
    order(&mut world, 1, "connect 2 data");
    pass(&mut world, 5_000);
    assert_eq!(log(&world, 1).last(), Some(&"connected 2 data"));
}
