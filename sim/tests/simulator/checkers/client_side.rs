//! Tests of `simulator::history::accounts::client_side`.

use super::*;
use simulator::checkers::Violation;
use simulator::history::accounts::client_side::Kind;

#[test]
fn a_position_jump_is_an_anomaly_unless_the_application_seeks() {
    let kinds =
        |small: &Small| -> Vec<Kind> { small.positions.jumps.iter().map(|(kind, ..)| *kind).collect() };
    let mut small = Small::new(["a0 b0 c0 d0"; 3], 0, 4).commit("a0 b0 c0 d0");
    small.deliver(5, &polled(0, "a0", 4));
    small.positions.on_handed(NodeId(5), &Handed::Position(partition()));
    small.deliver(5, &polled(2, "a0 b0 c0", 4));
    small.deliver(4, &polled(1, "a0 b0", 4));
    assert_eq!(kinds(&small), [], "one consumer did a seek, and the other has just started");
    small.deliver(5, &polled(1, "a0 b0", 4));
    assert_eq!(kinds(&small), [Kind::NonmonotonicPoll]);
    small.deliver(
        5,
        &Delivery::PositionReset { partition: partition(), from: Some(Offset(2)), to: Offset(3) },
    );
    small.deliver(5, &polled(3, "a0 b0 c0 d0", 4));
    assert_eq!(kinds(&small), [Kind::PollSkip, Kind::NonmonotonicPoll], "`poll` does not report a reset");
}

#[test]
fn an_anomaly_that_violates_a_property_has_no_explanation() {
    let because = |violations: &[Violation]| Kind::NonmonotonicSend.because(1, 0, violations);
    assert!(because(&[]).is_some());
    let violation = Violation {
        property: "producer-order",
        partition: TopicPartition::new("t", 0),
        offset: Offset(1),
        at: kafka::time::Time(0),
        event: Default::default(),
        report: Vec::new(),
    };
    assert_eq!(because(&[violation]), None);
}
