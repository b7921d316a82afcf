//! Tests of the transaction checkers: uncommitted records, fenced producers and partly lost transactions.

use super::*;
use kafka::command::{ClientError, TransactionCall, TransactionCommand};
use kafka::error::ErrorCode;
use kafka::log::records::{ControlRecord, transactional};
use kafka::messages::offset_commit::OffsetCommitPartition;
use kafka::messages::txn_offset_commit::ConsumerGroupMetadata;
use simulator::history::accounts::transactions::{Decided, End, decided};

const PRODUCER: NodeId = NodeId(4);
const SUCCESSOR: NodeId = NodeId(5);

fn small() -> Small {
    let mut small = Small::new(["a0"; 3], 0, 1).commit("a0");
    small.ledger.transactions.add_producer(PRODUCER, "shop");
    small.ledger.transactions.add_producer(SUCCESSOR, "shop");
    small
}

impl Small {
    fn asks(&mut self, node: NodeId, command: TransactionCommand) {
        self.ledger.on_handed(node, &Handed::Transaction(command), Time(0));
    }

    fn call_returns(&mut self, node: NodeId, call: TransactionCall, works: bool) {
        let result = if works { Ok(()) } else { Err(ClientError::Kafka(ErrorCode::PRODUCER_FENCED)) };
        self.ledger.transactions.on_result(node, call, result);
    }

    fn calls(&mut self, node: NodeId, command: TransactionCommand, works: bool) {
        let call = command.call();
        self.asks(node, command);
        self.call_returns(node, call, works);
    }

    fn end_of(&self, send: u64) -> Option<End> {
        self.ledger.transactions.of(SendId(send)).map(|transaction| transaction.end)
    }
}

#[test]
fn a_send_belongs_to_the_transaction_that_was_begun_before_it() {
    let mut small = small();
    small.send(1, "m1");
    small.calls(PRODUCER, TransactionCommand::Begin, true);
    small.send(2, "m2");
    assert_eq!((small.end_of(1), small.end_of(2)), (None, Some(End::Open)));
    small.asks(PRODUCER, TransactionCommand::Commit);
    // The application calls `beginTransaction()` for its next transaction while `commitTransaction()` for the previous
    // one has not returned yet.
    small.asks(PRODUCER, TransactionCommand::Begin);
    small.send(3, "m3");
    assert_eq!((small.end_of(2), small.end_of(3)), (Some(End::Committing), Some(End::Open)));
    small.call_returns(PRODUCER, TransactionCall::Commit, true);
    small.call_returns(PRODUCER, TransactionCall::Begin, true);
    small.calls(PRODUCER, TransactionCommand::Abort, true);
    assert_eq!((small.end_of(2), small.end_of(3)), (Some(End::Committed), Some(End::Aborted)));
    // The second `beginTransaction()` call throws, and so starts no new transaction. The following `send()` belongs to
    // the transaction that the first call started.
    small.calls(PRODUCER, TransactionCommand::Begin, true);
    small.calls(PRODUCER, TransactionCommand::Begin, false);
    small.send(4, "m4");
    small.calls(PRODUCER, TransactionCommand::Commit, false);
    assert_eq!(small.end_of(4), Some(End::Unknown));
    assert_eq!(small.ledger.transactions.count().begun, 3);
    // The checkers must count a transaction as open only while the application can still commit or abort it.
    small.calls(PRODUCER, TransactionCommand::Begin, true);
    small.asks(PRODUCER, TransactionCommand::Abort);
    small.asks(PRODUCER, TransactionCommand::Begin);
    assert_eq!(small.ledger.transactions.with_open().count(), 1);
    small.call_returns(PRODUCER, TransactionCall::Abort, false);
    assert_eq!(small.ledger.transactions.with_open().count(), 0);
}

#[test]
fn an_uncommitted_record_must_not_be_read_as_committed() {
    for (last, works, broken) in [
        (None, true, true),
        (Some(TransactionCommand::Abort), true, true),
        (Some(TransactionCommand::Abort), false, true),
        (Some(TransactionCommand::Commit), true, false),
        // In this test case `commitTransaction()` threw an exception, so the transaction's outcome is unknown.
        (Some(TransactionCommand::Commit), false, false),
    ] {
        let mut small = small();
        small.calls(PRODUCER, TransactionCommand::Begin, true);
        small.send(1, "m");
        let case = format!("{last:?} {works}");
        last.into_iter().for_each(|last| small.calls(PRODUCER, last, works));
        let batch = transactional(&records::build(&[(Timestamp(7), record("m"))]), (7, 0));
        let found = committed_read::unwanted(partition(), &batch, &small.ledger);
        assert_eq!(found.is_some(), broken, "{case}");
        let other = records::build(&[(Timestamp(7), record("n"))]);
        assert!(committed_read::unwanted(partition(), &other, &small.ledger).is_none());
    }
}

#[test]
fn a_fenced_producer_must_not_write() {
    let mut small = small();
    small.calls(PRODUCER, TransactionCommand::Init, true);
    small.send(1, "a");
    small.calls(SUCCESSOR, TransactionCommand::Init, true);
    assert!(
        !small.deliver(4, &acked(1, 0)).contains(&"fenced-producer"),
        "the record was sent before the takeover"
    );
    small.send(2, "a");
    assert!(small.deliver(4, &acked(2, 0)).contains(&"fenced-producer"));
    small.calls(PRODUCER, TransactionCommand::Init, true);
    small.send(3, "a");
    assert!(
        !small.deliver(4, &acked(3, 0)).contains(&"fenced-producer"),
        "the producer has taken its id back"
    );
}

#[test]
fn the_offsets_of_the_last_committed_transaction_must_be_stored() {
    let mut small = small();
    let sent = |offset| {
        let of = OffsetCommitPartition {
            partition: partition(),
            offset: Offset(offset),
            leader_epoch: None,
            metadata: "".into(),
        };
        TransactionCommand::SendOffsets(ConsumerGroupMetadata::of(&"g".into()), vec![of])
    };
    for (offset, last, works) in [
        (10, TransactionCommand::Commit, true),
        (20, TransactionCommand::Commit, true),
        (30, TransactionCommand::Abort, true),
        (40, TransactionCommand::Commit, false),
    ] {
        small.calls(PRODUCER, TransactionCommand::Begin, true);
        small.calls(PRODUCER, sent(offset), true);
        small.calls(PRODUCER, last, works);
    }
    // The application calls `sendOffsetsToTransaction` with offset 50 while no transaction is open: the previous
    // transaction is already ending, and `beginTransaction()` fails. So the checkers must not record offset 50 for any
    // transaction.
    small.calls(PRODUCER, TransactionCommand::Begin, false);
    small.calls(PRODUCER, sent(50), false);
    let key = ("g".into(), partition());
    let transactions = &small.ledger.transactions;
    let all: Vec<_> = transactions.all().filter_map(|of| Some((of, *of.offsets.get(&key)?))).collect();
    assert_eq!(all.iter().map(|(_, offset)| offset.0).collect::<Vec<_>>(), [10, 20, 30, 40]);
    for (stored, is_missing) in
        [(Some(10), true), (Some(20), false), (Some(30), true), (Some(40), false), (None, true)]
    {
        let missing = whole_transaction::missing(&all, stored.map(Offset));
        assert_eq!(missing, is_missing.then_some(Offset(20)), "{stored:?}");
    }
    let unwanted = [20, 30, 40, 77].map(|stored| whole_transaction::is_unwanted(&all, Offset(stored)));
    assert_eq!(unwanted, [false, true, false, false]);
}

#[test]
fn a_marker_ends_all_open_batches_of_its_producer() {
    let batch = |offset: i64, producer: i64| {
        let mut batch = transactional(&records::build(&[(Timestamp(7), record("m"))]), (producer, 0));
        batch.header.base_offset = Offset(offset);
        batch
    };
    let marker = |offset: i64, producer: i64, marker: ControlRecord| {
        let mut batch = marker.build(producer, 0, Timestamp(7)).expect("a marker");
        batch.header.base_offset = Offset(offset);
        batch
    };
    let (abort, commit) =
        (ControlRecord::Abort { coordinator_epoch: 0 }, ControlRecord::Commit { coordinator_epoch: 0 });
    let log = [batch(0, 7), batch(1, 8), marker(2, 7, abort), batch(3, 7), marker(4, 8, commit)];
    let expected = [
        (Offset(0), Decided::Aborted(Offset(2))),
        (Offset(1), Decided::Committed(Offset(4))),
        (Offset(3), Decided::Open),
    ];
    assert_eq!(decided(&log), expected.into_iter().collect());
}

#[test]
fn the_last_stable_offset_of_a_leader_must_not_decrease() {
    for (broker, role_changed, next, is_broken) in [
        (1, false, 0, true),
        (1, false, 1, false),
        (1, false, 2, false),
        (1, true, 0, false),
        (2, false, 0, false),
    ] {
        let mut small = Small::new(["a0 b0"; 3], 0, 2);
        let mut change = None;
        small.change(broker, |seen| change = Some(Change { role_changed, ..seen.clone() }));
        let change = change.expect("the closure was called");
        let Small { nodes, history, ledger, force, findings, .. } = &mut small;
        let mut context = Context::new(Time(5), EventId(1), nodes, ledger, force, findings);
        let mut checker = stable_offset_monotone::StableOffsetMonotone::default();
        for stable in [1, next] {
            checker.on_offset(&change, Offset(stable), history.committed_log_mut(partition()), &mut context);
        }
        assert_eq!(
            small.found().contains(&"stable-offset-monotone"),
            is_broken,
            "{broker} {role_changed} {next}"
        );
    }
}

#[test]
fn a_log_must_not_commit_an_aborted_record_even_if_it_is_never_read() {
    for (decided, is_broken) in
        [(Decided::Committed(Offset(1)), true), (Decided::Aborted(Offset(1)), false), (Decided::Open, false)]
    {
        let mut small = small();
        small.calls(PRODUCER, TransactionCommand::Begin, true);
        small.send(1, "m");
        small.calls(PRODUCER, TransactionCommand::Abort, true);
        let batch = transactional(&records::build(&[(Timestamp(7), record("m"))]), (7, 0));
        let Small { nodes, ledger, force, findings, .. } = &mut small;
        let mut context = Context::new(Time(5), EventId(1), nodes, ledger, force, findings);
        committed_read::finish(&[(partition(), vec![(batch, decided)])].into(), &mut context);
        assert_eq!(small.found() == ["committed-read"], is_broken, "{decided:?}");
    }
}
