//! The random faults of the messages and the links of brokers.

use super::builder::FaultBuilder;
use super::fault::Fault;
use crate::language::grammar::step::{Cut, ListenerWord, Messages, Step};
use crate::language::grammar::words::{Many, Role};
use crate::trials::shape::{READER, broker_role, control_plane, node};
use crate::trials::steps::{heal_links, slow_link};

/// Holds or delays requests between the ZooKeeper controller and brokers, or their responses.
pub(super) fn hold_control(fault: &mut FaultBuilder<'_>) {
    let random = fault.random;
    let api = random.weighed(&[
        ("LeaderAndIsr", 4),
        ("UpdateMetadata", 2),
        ("StopReplica", 2),
        ("ControlledShutdown", 1),
    ]);
    let mut messages = fault.messages(Some(api), None, None, random.one_in(4));
    let broker = Some(fault.replica_role());
    if api == "ControlledShutdown" {
        messages.from = broker;
    } else if !random.one_in(7) {
        messages.to = broker;
    }
    let interception = if random.in_ten(3) {
        Fault::delay(messages, random.of(&[100, 500, 1_500, 3_000]))
    } else {
        Fault::hold(Messages { count: random.one_in(2).then_some(1), ..messages })
    };
    fault.inject(interception, fault.lasts());
}

/// Holds Fetch requests, their responses, or both. In two cases of three, it holds OffsetsForLeaderEpoch too.
pub(super) fn hold_fetches(fault: &mut FaultBuilder<'_>) {
    let random = fault.random;
    let (from, to) = fault.pair();
    let (from, to) = match random.up_to(9) {
        0..4 => (Some(from), Some(to)),
        4 => (Some(from), None),
        5 => (None, Some(to)),
        6 => (Some(node(READER)), Some(to)),
        _ => (None, None),
    };
    let sides: &[bool] = random.of(&[&[false], &[true], &[false, true]]);
    let mut held: Vec<(&str, bool)> = sides.iter().map(|response| ("Fetch", *response)).collect();
    if !random.one_in(3) {
        held.push(("OffsetsForLeaderEpoch", sides[0]));
    }
    let lasts = fault.lasts();
    for (number, (api, response)) in held.into_iter().enumerate() {
        if number > 0 {
            fault.name += "+";
        }
        fault.inject(Fault::hold(fault.messages(Some(api), from.clone(), to.clone(), response)), lasts);
    }
}

pub(super) fn hold_epochs(fault: &mut FaultBuilder<'_>) {
    let (from, to) = fault.pair();
    let messages =
        fault.messages(Some("OffsetsForLeaderEpoch"), Some(from), Some(to), fault.random.one_in(2));
    fault.inject(Fault::hold(messages), fault.lasts());
}

pub(super) fn hold_isr_changes(fault: &mut FaultBuilder<'_>) {
    let from = Some(fault.replica_role());
    let response = fault.random.one_in(2);
    let messages = if fault.random.one_in(3) {
        fault.messages(None, from, Some(control_plane()), response)
    } else {
        fault.messages(Some("AlterPartition"), from, None, response)
    };
    fault.inject(Fault::hold(messages), fault.lasts());
}

pub(super) fn delay(fault: &mut FaultBuilder<'_>) {
    let random = fault.random;
    let (from, to) = fault.pair();
    let api = random.of(&[None, Some("Fetch"), Some("LeaderAndIsr"), Some("Produce")]);
    let from = (api == Some("Fetch") || random.one_in(2)).then_some(from);
    let messages = fault.messages(api, from, Some(to), random.one_in(2));
    fault.inject(Fault::delay(messages, random.of(&[3, 10, 40, 200, 1_000, 3_000])), fault.lasts());
}

pub(super) fn lose(fault: &mut FaultBuilder<'_>) {
    let random = fault.random;
    let (from, to) = fault.pair();
    let api = random.of(&["Fetch", "LeaderAndIsr", "UpdateMetadata", "Produce"]);
    let messages = fault.messages(Some(api), (api == "Fetch").then_some(from), Some(to), random.one_in(2));
    let count = Some(random.between(1, 3) as u32);
    fault.inject(Fault::lose(Messages { count, ..messages }), fault.lasts());
}

pub(super) fn cut_both_ways(fault: &mut FaultBuilder<'_>) {
    cut(fault, false);
}

pub(super) fn cut_one_way(fault: &mut FaultBuilder<'_>) {
    cut(fault, true);
}

/// Cuts a broker off from one or all other brokers, and sometimes from the control plane and the producers.
fn cut(fault: &mut FaultBuilder<'_>, one_way: bool) {
    let random = fault.random;
    let alone = fault.replica();
    let mut others: Vec<Role> = fault.shape.brokers_besides(&[alone]).into_iter().map(broker_role).collect();
    if random.one_in(2) {
        others = vec![random.of(&others)];
    }
    if random.one_in(4) {
        others.push(control_plane());
    }
    if random.one_in(4) {
        others.extend(fault.shape.producers.iter().map(|(name, _)| node(name)));
    }
    let mut from = vec![broker_role(alone)];
    if random.one_in(2) {
        std::mem::swap(&mut from, &mut others);
    }
    fault.inject(Fault::cut(from, others, one_way), fault.lasts());
}

pub(super) fn cut_from_control_plane(fault: &mut FaultBuilder<'_>) {
    let broker = fault.replica_role();
    fault.inject(
        Fault::cut(vec![broker.clone()], vec![control_plane()], fault.random.one_in(4)),
        fault.away(),
    );
    if fault.random.one_in(3) {
        // The broker does not learn that its session has expired.
        fault.start(Fault::expire_session(&broker));
    }
}

/// Slows down the link between two brokers, or those between the control plane and all brokers.
pub(super) fn slow_down(fault: &mut FaultBuilder<'_>) {
    let random = fault.random;
    let (from, to) = fault.pair();
    let mut link = slow_link(vec![from], vec![to], random.of(&[10, 50, 300]), Some(random.of(&[1, 50, 500])));
    link.one_way = random.one_in(2);
    if random.one_in(3) {
        link.from = Many(fault.shape.broker_roles());
        link.to = Many(vec![control_plane()]);
    }
    fault.inject(Fault::slow_down(link), fault.lasts());
}

/// Lets the links between a broker and another broker, the control plane or the clients lose a share of their packets.
pub(super) fn lose_packets(fault: &mut FaultBuilder<'_>) {
    let random = fault.random;
    let (broker, other) = fault.pair();
    let others = random.of(&[vec![other], vec![control_plane()], clients(fault)]);
    let (one_way, per_million) = (random.one_in(3), random.of(&[20_000, 200_000, 500_000]));
    fault.inject(Fault::lose_packets(vec![broker], others, one_way, per_million), fault.lasts());
}

/// Blocks the new and the open connections to one listener, while those in the opposite direction work.
pub(super) fn block_listener(fault: &mut FaultBuilder<'_>) {
    let id = fault.replica();
    let others = fault.shape.brokers_besides(&[id]).into_iter().map(broker_role).collect();
    let (from, to, listener) = fault.random.of(&[
        (clients(fault), broker_role(id), ListenerWord::Clients),
        (others, broker_role(id), ListenerWord::Brokers),
        (vec![broker_role(id)], control_plane(), ListenerWord::Controllers),
    ]);
    let cut = Cut { listener: Some(listener), ..Cut::between(Many(from.clone()), Many(vec![to.clone()])) };
    fault.inject(Fault::new(Step::Cut(cut), heal_links(from, vec![to])), fault.away());
}

fn clients(fault: &FaultBuilder<'_>) -> Vec<Role> {
    fault.shape.clients().iter().map(|name| node(name)).collect()
}

pub(super) fn reset(fault: &mut FaultBuilder<'_>) {
    let (one, other) = fault.pair();
    fault.start(Fault::reset(&one, &other));
}
