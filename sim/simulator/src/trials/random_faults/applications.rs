//! The random faults of producers, of the members of a group, and of their coordinators.

use super::builder::FaultBuilder;
use super::fault::{Fault, Stop};
use crate::language::grammar::step::{Messages, Step, Subscribe};
use crate::language::grammar::words::{Many, Role};
use crate::trials::draw::Random;
use crate::trials::shape::{Shape, millis, node};
use crate::trials::steps::{by, preferred_election, slow_link, subscription};
use kafka::group::OFFSETS_TOPIC;
use kafka::ids::TopicPartition;
use kafka::transaction::TRANSACTION_STATE_TOPIC;

/// The APIs that transactions use. Each has a weight that says how often its requests are chosen to be delayed or
/// dropped.
const TRANSACTION_APIS: [(&str, u32); 7] = [
    ("Produce", 5),
    ("WriteTxnMarkers", 5),
    ("EndTxn", 5),
    ("AddPartitionsToTxn", 2),
    ("InitProducerId", 2),
    ("TxnOffsetCommit", 1),
    ("AddOffsetsToTxn", 1),
];

pub(super) fn kill_member(fault: &mut FaultBuilder<'_>) {
    let member = disturbed_member(fault);
    fault.inject(Fault::kill(&node(&member)), fault.lasts());
}

pub(super) fn slow_down_member(fault: &mut FaultBuilder<'_>) {
    let member = disturbed_member(fault);
    fault.inject(Fault::slow_member(&member, fault.random.of(&[300, 2_000, 9_000])), fault.lasts());
}

pub(super) fn stop_polling(fault: &mut FaultBuilder<'_>) {
    let member = disturbed_member(fault);
    fault.inject(Fault::stop_polling(&member), fault.away());
}

/// Makes a member unsubscribe, or read only one of its topics, for a while.
pub(super) fn leave(fault: &mut FaultBuilder<'_>) {
    let random = fault.random;
    let (member, topics) = random.of(&fault.shape.members);
    let Fault { start, end } = if topics.0.len() > 1 && random.one_in(2) {
        read_one_topic(random, fault.shape, &member, random.of(&topics.0), topics)
    } else {
        Fault::new(Step::Unsubscribe(by(&member)), subscription(&member, topics))
    };
    let late = if random.one_in(3) { late_group_request(fault, &member).start } else { Vec::new() };
    fault.inject(Fault { start, end: [late, end].concat() }, fault.lasts());
}

/// Chooses the member that a fault hits, and sometimes disturbs the rebalance that follows.
fn disturbed_member(fault: &mut FaultBuilder<'_>) -> String {
    disturb_rebalance(fault);
    fault.random.of(&fault.shape.members).0
}

fn disturb_rebalance(fault: &mut FaultBuilder<'_>) {
    if fault.random.one_in(3) {
        let (member, _) = fault.random.of(&fault.shape.members);
        fault.start(late_group_request(fault, &member));
    }
}

/// Delays or drops the member's next JoinGroup, SyncGroup or ConsumerGroupHeartbeat request, or its response. The delay
/// may exceed the session timeout.
fn late_group_request(fault: &FaultBuilder<'_>, member: &str) -> Fault {
    let random = fault.random;
    let messages = if fault.shape.uses_consumer_protocol(member) {
        fault.messages(Some("ConsumerGroupHeartbeat"), Some(node(member)), None, !random.one_in(3))
    } else {
        let api = random.weighed(&[("JoinGroup", 2), ("SyncGroup", 1)]);
        fault.messages(Some(api), Some(node(member)), None, random.one_in(3))
    };
    let next = Messages { count: Some(1), ..messages };
    if random.one_in(2) {
        Fault::lose(next)
    } else {
        Fault::delay(next, random.of(&[300, 3_000, 8_000, 12_000]))
    }
}

pub(super) fn stop_group_coordinator(fault: &mut FaultBuilder<'_>) {
    disturb_rebalance(fault);
    stop_coordinator(fault, OFFSETS_TOPIC, 1);
}

pub(super) fn stop_transaction_coordinator(fault: &mut FaultBuilder<'_>) {
    stop_coordinator(fault, TRANSACTION_STATE_TOPIC, 2);
}

/// Stops the leader of the only partition of an internal topic, and sometimes elects it again.
fn stop_coordinator(fault: &mut FaultBuilder<'_>, topic: &str, weight_of_crash: u32) {
    let log = TopicPartition::new(topic, 0);
    let stops: [(Stop, u32); 4] = [
        (Fault::pause, 1),
        (Fault::expire_session, 1),
        (Fault::shut_down, 1),
        (Fault::kill, weight_of_crash),
    ];
    let start = fault.random.weighed(&stops)(&Role::Leader(log)).start;
    let resumptions = fault.pausable().into_iter().map(Step::Resume);
    let end = resumptions.chain(fault.shape.broker_roles().into_iter().map(Step::restart)).collect();
    let back = fault.away();
    fault.inject(Fault { start, end }, back);
    if fault.random.one_in(2) {
        fault.operate(back + millis(2_000), log, preferred_election(log));
    }
}

pub(super) fn kill_producer(fault: &mut FaultBuilder<'_>) {
    let (producer, _) = fault.random.of(&fault.shape.producers);
    let back = fault.lasts();
    fault.inject(Fault::kill(&node(&producer)), back);
    if fault.shape.transactional.contains(&producer) {
        fault.later(back + millis(1), Step::Init(by(&producer)));
    }
}

pub(super) fn pause_producer(fault: &mut FaultBuilder<'_>) {
    let (producer, _) = fault.random.of(&fault.shape.producers);
    fault.inject(Fault::pause(&node(&producer)), fault.away());
}

/// Resets, cuts or slows down the link between a client and a broker. A cut may block only the responses.
pub(super) fn fail_link(fault: &mut FaultBuilder<'_>) {
    let random = fault.random;
    let client = node(&random.of(&fault.shape.clients()));
    let broker = fault.any_broker();
    let failure = match random.up_to(4) {
        0 | 1 => Fault::reset(&client, &broker),
        2 | 3 => Fault::cut(vec![broker], vec![client], random.one_in(2)),
        _ => Fault::slow_down(slow_link(vec![broker], vec![client], random.of(&[50, 400, 1_500]), None)),
    };
    fault.inject(failure, fault.lasts());
}

pub(super) fn intercept_transaction(fault: &mut FaultBuilder<'_>) {
    let random = fault.random;
    let mut messages = fault.messages(Some(random.weighed(&TRANSACTION_APIS)), None, None, random.one_in(3));
    messages.count = random.weighed(&[(Some(1), 4), (Some(2), 3), (None, 1)]);
    let interception = match random.up_to(4) {
        0 => Fault::lose(messages),
        1 | 2 => Fault::delay(messages, random.of(&[50, 1_200, 3_000, 8_000])),
        _ => Fault::hold(messages),
    };
    fault.inject(interception, fault.lasts() + millis(1_000));
}

/// Returns the fault in which a member reads only `topic`, and then all its `topics` again. With the consumer protocol,
/// it may use a pattern.
pub(in crate::trials) fn read_one_topic(
    random: &Random,
    shape: &Shape,
    name: &str,
    topic: String,
    topics: Many<String>,
) -> Fault {
    let to_all = subscription(name, topics);
    if !(shape.uses_consumer_protocol(name) && random.one_in(4)) {
        return Fault::new(subscription(name, Many(vec![topic])), to_all);
    }
    // A consumer cannot change between topic names and a pattern while it has a subscription.
    let unsubscribe = Step::Unsubscribe(by(name));
    let to_pattern = Step::Subscribe(Subscribe { by: by(name), to: None, pattern: Some(topic) });
    Fault { start: vec![unsubscribe.clone(), to_pattern], end: vec![unsubscribe, to_all] }
}
