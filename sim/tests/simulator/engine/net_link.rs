//! Tests of `simulator::engine::net::link`.

use kafka::ids::{ConnectionId, NodeId};
use kafka::time::{Micros, Time};
use simulator::base::spec::NetworkSpec;
use simulator::engine::net::link::{Cut, CutKind};
use simulator::engine::net::link::{Links, transmission};

const A: NodeId = NodeId(0);
const B: NodeId = NodeId(1);
const ONE: ConnectionId = ConnectionId(1);
const OTHER: ConnectionId = ConnectionId(2);

#[test]
fn bytes_leave_one_message_after_the_other() {
    assert_eq!(transmission(0, 10), Micros(0));
    assert_eq!(transmission(1, 3), Micros(333_334));
    assert_eq!(transmission(125_000, 125_000_000), Micros(1000));
    assert_eq!(transmission(u64::MAX, 1), Micros(u64::MAX));
    let spec = NetworkSpec { bytes_per_second: Some(1_000_000), ..NetworkSpec::default() };
    let mut links = Links::new(2, &spec);
    assert_eq!(links.leave((A, B), ONE, Time(100), || 500), Time(600));
    assert_eq!(links.leave((A, B), ONE, Time(200), || 500), Time(1100));
    assert_eq!(links.leave((B, A), ONE, Time(200), || 500), Time(700), "each direction has its own queue");
    assert_eq!(links.leave((A, B), ONE, Time(5000), || 1), Time(5001), "an idle link sends at once");
    assert_eq!(links.leave((A, A), ONE, Time(5), || 1 << 30), Time(5), "the loopback is unbounded");
}

#[test]
fn closing_a_connection_drops_its_unsent_bytes() {
    let spec = NetworkSpec { bytes_per_second: Some(1_000_000), ..NetworkSpec::default() };
    let mut links = Links::new(2, &spec);
    assert_eq!(links.leave((A, B), ONE, Time(0), || 900), Time(900));
    links.close(A, B, OTHER, Time(300));
    assert_eq!(
        links.leave((A, B), ONE, Time(300), || 100),
        Time(1000),
        "closing another connection changes nothing"
    );
    links.close(A, B, ONE, Time(400));
    assert_eq!(links.leave((A, B), OTHER, Time(400), || 100), Time(500), "600 bytes never left");
    links.close(A, B, ONE, Time(450));
    assert_eq!(
        links.leave((A, B), OTHER, Time(450), || 100),
        Time(600),
        "the closed connection has no bytes left in the queue"
    );
    links.close(A, B, OTHER, Time(2000));
    assert_eq!(links.leave((A, B), ONE, Time(2000), || 100), Time(2100), "all bytes had been sent");
}

#[test]
fn a_watch_ends_with_the_first_thing_that_is_sent() {
    let mut links = Links::new(2, &NetworkSpec::default());
    links.watch(1, &[(A, B), (B, A)]);
    links.watch(2, &[(A, B)]);
    links.sends(B, A);
    assert_eq!((links.is_silent(1), links.is_silent(2)), (false, true));
    links.sends(A, B);
    assert!(!links.is_silent(2));
}

#[test]
fn a_cut_has_directions() {
    let mut links = Links::new(2, &NetworkSpec::default());
    links.cut(A, B, Cut { kind: CutKind::Proxy, is_both_ways: false });
    assert_eq!((links.is_cut(A, B), links.is_cut(B, A)), (true, false));
    links.heal(A, B);
    assert_eq!((links.is_cut(A, B), links.is_cut(B, A)), (false, false));
    links.cut(A, B, Cut { kind: CutKind::Proxy, is_both_ways: true });
    assert_eq!((links.is_cut(A, B), links.is_cut(B, A)), (true, true));
    links.heal(B, A);
    assert_eq!((links.is_cut(A, B), links.is_cut(B, A)), (false, false));
    links.cut(A, B, Cut { kind: CutKind::Proxy, is_both_ways: false });
    links.cut(B, A, Cut { kind: CutKind::Proxy, is_both_ways: false });
    links.heal(B, A);
    assert_eq!((links.is_cut(A, B), links.is_cut(B, A)), (true, false), "each direction was cut separately");
    links.cut(A, A, Cut { kind: CutKind::Proxy, is_both_ways: true });
    assert!(!links.is_cut(A, A));
}
