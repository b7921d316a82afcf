//! Tests of `simulator::engine::net::connection`.

use kafka::ids::NodeId;
use kafka::node::Channel;
use simulator::engine::net::connection::{Connections, OpenerEnd};

#[test]
fn connection_ids_are_never_reused() {
    let mut connections = Connections::default();
    let first = connections.open(NodeId(1), NodeId(2), Channel::Data);
    connections.reap(first);
    assert!(connections.get(first).is_some(), "a connection in use is not removed");
    connections.get(first).unwrap().opener_end = OpenerEnd::Closed;
    connections.reap(first);
    assert!(connections.get(first).is_none());
    let second = connections.open(NodeId(1), NodeId(2), Channel::Data);
    assert_ne!(first, second);
    assert!(connections.get(first).is_none() && connections.get(second).is_some());
    assert_eq!((connections.count(), connections.slots.len()), (1, 1), "the slot is reused");
}
