//! Tests of the checkers for records that consumers skip, and for records that they must not receive.

use super::*;
use kafka::command::ClientError;
use kafka::error::ErrorCode;
use kafka::log::batch::RecordBatch as Batch;

#[test]
fn a_position_jump_is_a_gap_unless_it_follows_a_reset_or_seek() {
    let logs = ["a0 b0 c0 d0"; 3];
    let small = || Small::new(logs, 0, 4).commit("a0 b0 c0 d0");
    let mut jumps = small();
    assert_eq!(jumps.deliver(5, &polled(0, "a0", 4)), [""; 0]);
    assert_eq!(jumps.deliver(5, &polled(2, "a0 b0 c0", 4)), ["no-silent-gap"]);
    assert_eq!(jumps.deliver(5, &polled(3, "a0 b0 c0 d0", 4)), [""; 0], "the gap is reported once");

    let mut hole = small();
    let Delivery::Polled { partition, from, position, mut batches, broker, high_watermark } =
        polled(0, "a0 b0 c0", 4)
    else {
        unreachable!("a poll")
    };
    batches.remove(1);
    let poll = Delivery::Polled { partition, from, position, batches, broker, high_watermark };
    assert_eq!(hole.deliver(5, &poll), ["no-silent-gap"]);

    let mut other = small();
    other.deliver(5, &polled(0, "a0", 4));
    assert_eq!(
        other.deliver(4, &polled(2, "a0 b0 c0", 4)),
        [""; 0],
        "a different consumer starts at that offset"
    );

    let reset = Delivery::PositionReset { partition, from: Some(Offset(1)), to: Offset(2) };
    let mut with_reset = small();
    with_reset.deliver(5, &polled(0, "a0", 4));
    with_reset.deliver(5, &reset);
    assert_eq!(with_reset.deliver(5, &polled(2, "a0 b0 c0", 4)), [""; 0]);
    let mut seeks = small();
    seeks.deliver(5, &polled(0, "a0", 4));
    seeks.positions.on_handed(NodeId(5), &Handed::Position(partition));
    assert_eq!(seeks.deliver(5, &polled(2, "a0 b0 c0", 4)), [""; 0]);
    let mut back = small();
    back.deliver(5, &polled(0, "a0 b0", 4));
    assert_eq!(back.deliver(5, &polled(1, "a0 b0 c0", 4)), [""; 0], "reading a record twice is not a gap");
}

#[test]
fn records_rewritten_below_the_position_are_a_gap() {
    // Test setup: a consumer has read the records `a`, `b` and `c` at offsets 0 to 2. The partition then lost `b` and
    // `c`, and committed the records `x`, `y` and `z` at offsets 1 to 3.
    let rewritten = || {
        let mut small = Small::new(["a0 b0 c0"; 3], 0, 3).commit("a0 b0 c0");
        assert_eq!(small.deliver(5, &polled(0, "a0 b0 c0", 3)), [""; 0]);
        small = small.commit("a0 x1 y1 z1");
        (small.committed_log().rewrites, small.committed_log().rewritten_from) = (1, Offset(1));
        small.force = PROPERTIES.iter().map(|info| info.name == "no-silent-gap").collect();
        small
    };
    let mut small = rewritten();
    assert_eq!(small.deliver(5, &polled(3, "a0 x1 y1 z1", 4)), ["no-silent-gap"]);
    assert_eq!(
        small.findings.violations[0].place().1,
        Offset(1),
        "the gap starts at the first replaced record"
    );
    // In this test case, the new leader has replaced records that the consumer had read. But the consumer still fetches
    // from the old leader, so it has not skipped any record yet.
    let mut small = rewritten();
    assert_eq!(small.deliver(5, &polled(3, "a0 b0 c0 d0", 4)), [""; 0]);
    // Records that the consumer had read were replaced in the log. The consumer moves back to the first replaced
    // offset, so it skips nothing.
    let mut small = rewritten();
    assert_eq!(small.deliver(5, &polled(1, "a0 x1 y1 z1", 4)), [""; 0]);
    // In this test case, the consumer has read records that only a deposed leader had. It then continues from its
    // position, and so skips the committed records at those offsets. That is a violation, although no committed record
    // was lost.
    let mut small = rewritten();
    (small.committed_log().rewrites, small.committed_log().rewritten_from) = (0, Offset(i64::MAX));
    assert_eq!(small.deliver(5, &polled(3, "a0 x1 y1 z1", 4)), ["no-silent-gap"]);
    assert_eq!(small.findings.violations[0].place().1, Offset(1));
}

fn failed(id: u64, may_have_been_appended: bool) -> Delivery {
    let error = ClientError::Kafka(ErrorCode::NOT_ENOUGH_REPLICAS);
    Delivery::Failed { send: SendId(id), partition: partition(), error, may_have_been_appended }
}

fn given(value: &'static str) -> (Batch, Delivery) {
    let batch = records::build(&[(Timestamp(7), record(value))]);
    let poll = Delivery::Polled {
        partition: partition(),
        from: Offset(0),
        position: Offset(1),
        batches: vec![batch.clone()],
        broker: BrokerId(1),
        high_watermark: Offset(1),
    };
    (batch, poll)
}

#[test]
fn a_definitely_failed_record_must_not_be_read() {
    for (certain, sends, read, broken) in [
        (true, 1, "m", true),
        (false, 1, "m", false),
        (true, 1, "n", false),
        // A `send()` call failed, and the application sent the same record again. The consumer reads that second copy,
        // which is not a violation.
        (true, 2, "m", false),
    ] {
        let mut small = Small::new(["a0", "a0", "a0"], 0, 1).commit("a0");
        (1..=sends).for_each(|id| small.send(id, "m"));
        small.deliver(4, &failed(1, !certain));
        let found = small.deliver(5, &given(read).1);
        assert_eq!(found.contains(&"definite-error"), broken, "{certain} {sends} {read}: {found:?}");
    }
}

#[test]
fn a_definitely_failed_record_must_not_be_committed_at_the_end() {
    for (certain, high_watermark, broken) in [(true, 1, true), (true, 0, false), (false, 1, false)] {
        let mut small = Small::new(["", "", ""], 0, high_watermark);
        small.send(1, "m");
        small.deliver(4, &failed(1, !certain));
        let (batch, _) = given("m");
        small.committed_log().replicas[0].batches =
            [simulator::story::names::info(&batch)].into_iter().collect();
        let on_disk = |node, _| if node == NodeId(1) { vec![batch.clone()] } else { Vec::new() };
        let audit = Audit::new(&small.history, &small.ledger, &small.nodes, &on_disk);
        let Small { nodes, history, ledger, force, findings, .. } = &mut small;
        findings.violations.clear();
        let mut context = Context::new(Time(5), EventId(1), nodes, ledger, force, findings);
        definite_error::finish(&audit, history, &mut context);
        assert_eq!(small.found().contains(&"definite-error"), broken, "{certain} {high_watermark}");
    }
}

#[test]
fn the_wait_of_a_send_without_a_partition_counts_for_its_topic() {
    let mut small = Small::new([""; 3], 0, 0);
    small.send(1, "m1");
    let (send, partition) = (SendId(1), TopicPartition::any_of("orders"));
    let error = ClientError::TimedOut;
    small.deliver(4, &Delivery::Failed { send, partition, error, may_have_been_appended: false });
    assert_eq!(small.ledger.longest_wait_of_all(Time(9)), Some((partition, kafka::time::Micros(5))));
}
