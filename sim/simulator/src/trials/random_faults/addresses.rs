//! The random faults of addresses, advertised listeners and DNS.

use super::builder::FaultBuilder;
use super::fault::Fault;
use crate::language::grammar::step::{
    Advertise, DnsOutage, HostWord, ListenerWord, NewAddress, Restart, Step,
};
use crate::language::grammar::words::{Role, Span};
use crate::trials::shape::{millis, node};
use kafka::time::Micros;

/// Kills a node or shuts it down at the time `at`, and starts it again at another address. Returns the time of that.
fn move_node(fault: &mut FaultBuilder<'_>, at: Micros, restart: Restart) -> Micros {
    let stop = fault.random.of(&[Fault::kill, Fault::shut_down]);
    // With ZooKeeper, a broker that returns before its session has ended exits again.
    let returns = at + fault.away();
    let moved = Fault { start: stop(&restart.node).start, end: vec![Step::Restart(restart)] };
    fault.planned.extend(moved.between(at, returns));
    returns
}

fn at_new_address(node: Role, ready_after: Option<Span>) -> Restart {
    Restart { node, address: Some(NewAddress::New), ready_after }
}

/// Chooses how long after a broker's start clients cannot reach it.
fn readiness(fault: &FaultBuilder<'_>) -> Option<Span> {
    fault.random.weighed(&[(None, 2), (Some(1_000), 1), (Some(8_000), 1)]).map(|span| Span(millis(span)))
}

/// Moves a broker, or a KRaft controller, to a new address.
pub(super) fn move_one(fault: &mut FaultBuilder<'_>) {
    let restart = if !fault.controllers.is_empty() && fault.random.one_in(3) {
        at_new_address(node(&fault.random.of(fault.controllers)), None)
    } else {
        at_new_address(fault.replica_role(), readiness(fault))
    };
    move_node(fault, Micros::ZERO, restart);
}

/// Moves each broker in turn to a new address, without waiting until the previous one has caught up.
pub(super) fn roll(fault: &mut FaultBuilder<'_>) {
    let (ready_after, mut at) = (readiness(fault), Micros::ZERO);
    for broker in fault.random.shuffled(&fault.shape.broker_roles()) {
        at = move_node(fault, at, at_new_address(broker, ready_after));
        at = at + millis(fault.random.of(&[100, 1_000, 3_000]));
    }
}

/// Moves a broker to a new address, and another broker to the address that the first one has left.
pub(super) fn reuse(fault: &mut FaultBuilder<'_>) {
    let (first, second) = fault.pair();
    let left_at = move_node(fault, Micros::ZERO, at_new_address(first.clone(), None));
    let restart = Restart { node: second, address: Some(NewAddress::FormerOf(first)), ready_after: None };
    let at = left_at + fault.moment();
    move_node(fault, at, restart);
}

/// Restarts a broker that advertises `localhost` to clients, and later restarts it with its name.
pub(super) fn advertise_localhost(fault: &mut FaultBuilder<'_>) {
    let (broker, mut at) = (fault.replica_role(), Micros::ZERO);
    for host in [HostWord::Localhost, HostWord::Name] {
        let advertise = Advertise { node: broker.clone(), listener: ListenerWord::Clients, host };
        fault.later(at, Step::Advertise(advertise));
        let returns = at + fault.away();
        fault.planned.extend(Fault::kill(&broker).between(at, returns));
        at = returns + fault.lasts();
    }
}

pub(super) fn stop_dns(fault: &mut FaultBuilder<'_>) {
    let span = Span(fault.lasts());
    fault.now(Step::DnsOutage(DnsOutage { span }));
    // Only a new connection needs a lookup.
    let (broker, at) = (fault.replica_role(), fault.moment());
    let returns = at + fault.away();
    fault.planned.extend(Fault::kill(&broker).between(at, returns));
}
