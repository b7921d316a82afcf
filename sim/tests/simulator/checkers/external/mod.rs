//! Tests of the checks of external clients. Each test passes requests and responses to the checkers, and builds the
//! logs by hand.

mod reports;

use super::*;
use kafka::command::OperatorError;
use kafka::error::ErrorCode;
use kafka::ids::{CallId, ConnectionId};
use kafka::log::batch::RecordSet;
use kafka::log::records::ControlRecord;
use kafka::messages::elect_leaders::{ElectLeadersRequest, ElectLeadersResponse};
use kafka::messages::end_txn::{EndTxnRequest, EndTxnResponse};
use kafka::messages::fetch::{
    AbortedTransaction, FetchRequest, FetchResponse, FetchedPartition, IsolationLevel,
};
use kafka::messages::init_producer_id::{InitProducerIdRequest, InitProducerIdResponse};
use kafka::messages::list_offsets::{ListOffsetsRequest, ListOffsetsResponse, ListedOffset, OffsetQuery};
use kafka::messages::offset_commit::OffsetCommitRequest;
use kafka::messages::produce::{Acks, ProduceOutcome, ProduceRequest, ProduceResponse};
use kafka::messages::{Request, Response};
use kafka::time::Micros;
use simulator::checkers::Checks;
use simulator::checkers::pipeline::judged::Judgement;
use simulator::history::accounts::external::{ApplicationAccount, Exchange, FailOn, RecordId, RecordList};
use simulator::history::observation::cleanup::{Removal, RemovalCause};
use simulator::history::observation::groups_seen::GroupsSeen;

const NOTHING: [&str; 0] = [];
const PRODUCER: (i64, i16) = (7, 0);

/// Three brokers with an empty partition that broker 1 leads, and one external client.
struct Wire {
    checks: Checks,
    nodes: Nodes,
    /// The log of every replica.
    log: Vec<RecordBatch>,
    calls: u64,
}

/// Returns a batch with one record for each word of `values`.
fn batch(values: &str) -> RecordBatch {
    let record = |value: &str| ProducerRecord {
        key: None,
        value: Some(Bytes::from(value.to_owned())),
        headers: Vec::new(),
    };
    records::build_at(Timestamp(1), &values.split(' ').map(record).collect::<Vec<_>>())
}

fn numbered(values: &str, sequence: i32) -> RecordBatch {
    records::numbered(&batch(values), PRODUCER, sequence)
}

fn transactional(values: &str) -> RecordBatch {
    records::transactional(&batch(values), PRODUCER)
}

fn marker(marker: ControlRecord) -> RecordBatch {
    marker.build(PRODUCER.0, PRODUCER.1, Timestamp(1)).expect("the marker is a commit or an abort")
}

const COMMIT: ControlRecord = ControlRecord::Commit { coordinator_epoch: 0 };
const ABORT: ControlRecord = ControlRecord::Abort { coordinator_epoch: 0 };

/// Returns the context in which a checker examines the first event, at time zero.
fn first_event<'a>(
    nodes: &'a Nodes,
    ledger: &'a Ledger,
    force: &'a [bool],
    findings: &'a mut Findings,
) -> Context<'a> {
    Context::new(Time::ZERO, EventId(1), nodes, ledger, force, findings)
}

impl Wire {
    fn new() -> Wire {
        let Small { nodes, history, .. } = Small::new([""; 3], 0, 0);
        let mut checks = Checks::default();
        checks.on = true;
        checks.history = history;
        checks.external.application.record_id = Some(RecordId::Value);
        Wire { checks, nodes, log: Vec::new(), calls: 0 }
    }

    fn exchange(nodes: &Nodes, call: u64) -> Exchange<'_> {
        Exchange {
            node: NodeId(4),
            connection: ConnectionId(1),
            call: CallId(call),
            event: EventId(1),
            nodes,
        }
    }

    /// Sends a request to broker 1, and returns the number of the call.
    fn ask(&mut self, request: Request) -> u64 {
        self.calls += 1;
        self.checks.on_external_request(Wire::exchange(&self.nodes, self.calls), BrokerId(1), &request);
        self.calls
    }

    fn answer(&mut self, call: u64, response: Response) {
        self.checks.on_external_response(Wire::exchange(&self.nodes, call), &response, &|_, wanted| {
            self.log.iter().find(|batch| batch.header.base_offset == wanted.base_offset).cloned()
        });
    }

    fn call(&mut self, request: Request, response: Response) {
        let call = self.ask(request);
        self.answer(call, response);
    }

    fn send(&mut self, batch: &RecordBatch, acks: Acks) -> u64 {
        self.send_set(batch.clone().into(), acks)
    }

    fn send_set(&mut self, set: RecordSet, acks: Acks) -> u64 {
        self.ask(Request::Produce(ProduceRequest {
            transactional_id: Some("shop".into()),
            acks,
            timeout: Micros(0),
            partitions: vec![(partition(), set)],
            topic_ids: Vec::new(),
        }))
    }

    fn ack(&mut self, call: u64, offset: i64) {
        let outcome = ProduceOutcome {
            partition: partition(),
            result: Ok(Offset(offset)),
            log_append_time: None,
            log_start_offset: None,
            current_leader: None,
        };
        self.answer(call, Response::Produce(ProduceResponse::of(vec![outcome])));
    }

    /// Appends a batch to every replica, and commits it if `commits` is true. Returns the offset of the batch.
    fn append(&mut self, batch: &RecordBatch, commits: bool) -> i64 {
        let mut batch = batch.clone();
        batch.header.base_offset = self.log.last().map_or(Offset::ZERO, |last| last.header.next_offset());
        let info = BatchInfo::of(&batch.header);
        self.log.push(batch);
        let Checks { history, ledger, judge, .. } = &mut self.checks;
        let committed_log = history.committed_log_mut(partition());
        for seen in &mut committed_log.replicas {
            seen.batches.push(info);
            seen.end = info.last_offset + 1;
            seen.high_watermark = if commits { seen.end } else { seen.high_watermark };
        }
        let change = plain_change(1, self.log.len() - 1, committed_log.commit(0, Offset::ZERO, Time::ZERO));
        let mut findings = Findings::default();
        let mut context = first_event(&self.nodes, ledger, &judge.force, &mut findings);
        appended_once::on_change(&change, committed_log, &mut context);
        exactly_once_append::on_change(&change, committed_log, &mut context);
        self.checks.record(findings);
        info.base_offset.0
    }

    /// Sends a batch with `acks=all`, commits it and acknowledges it.
    fn write(&mut self, batch: &RecordBatch) {
        let call = self.send(batch, Acks::All);
        let offset = self.append(batch, true);
        self.ack(call, offset);
    }

    /// Removes the last batch from every replica.
    fn truncate(&mut self) {
        self.log.pop();
        let committed_log = self.checks.history.committed_log_mut(partition());
        for seen in &mut committed_log.replicas {
            let batch = seen.batches.split_off(self.log.len())[0];
            seen.end = batch.base_offset;
            committed_log.drops.push(Drop {
                batch,
                node: seen.node,
                at: Time::ZERO,
                why: "a test".into(),
                by_loss: false,
            });
        }
    }

    fn fetch(
        &mut self,
        records: &[RecordBatch],
        high_watermark: i64,
        aborted: Option<Vec<AbortedTransaction>>,
    ) {
        let request = FetchRequest {
            cluster_id: None,
            isolation: if aborted.is_some() {
                IsolationLevel::ReadCommitted
            } else {
                IsolationLevel::ReadUncommitted
            },
            replica_epoch: None,
            replica: BrokerId::NONE,
            directory: None,
            max_wait: Micros(0),
            min_bytes: 1,
            max_bytes: 1,
            rack: None,
            session: None,
            partitions: Vec::new(),
            forgotten: Vec::new(),
        };
        let fetched = FetchedPartition {
            partition: partition(),
            error: None,
            high_watermark: Offset(high_watermark),
            last_stable_offset: None,
            aborted: aborted.unwrap_or_default(),
            log_start_offset: None,
            diverging_epoch: None,
            preferred_replica: None,
            current_leader: None,
            snapshot: None,
            records: records.to_vec(),
        };
        let partitions = vec![fetched];
        let response = FetchResponse::of(partitions);
        self.call(Request::Fetch(request), Response::Fetch(response));
    }

    fn ask_end_offset(&mut self, isolation: IsolationLevel) -> u64 {
        let partitions = vec![(partition(), OffsetQuery::Latest, None)];
        self.ask(Request::ListOffsets(ListOffsetsRequest { isolation, replica: BrokerId::NONE, partitions }))
    }

    fn return_end_offset(&mut self, call: u64, offset: i64) {
        let listed = ListedOffset { offset: Offset(offset), timestamp: Timestamp::NONE, leader_epoch: None };
        self.answer(
            call,
            Response::ListOffsets(ListOffsetsResponse { partitions: vec![(partition(), Ok(listed))] }),
        );
    }

    fn end_transaction(&mut self, committed: bool, is_answered: bool) {
        let call = self.ask(Request::EndTxn(EndTxnRequest {
            transactional_id: "shop".into(),
            producer: PRODUCER,
            committed,
        }));
        if is_answered {
            self.answer(call, Response::EndTxn(EndTxnResponse { result: Ok(None) }));
        }
    }

    fn init_producer(&mut self, epoch: i16) {
        let request = InitProducerIdRequest {
            transactional_id: Some("shop".into()),
            timeout: Micros(0),
            producer: None,
        };
        let response = InitProducerIdResponse { producer: Ok((PRODUCER.0, epoch)) };
        self.call(Request::InitProducerId(request), Response::InitProducerId(response));
    }

    fn commit_offset(&mut self, offset: i64) {
        self.commit_offsets(&[("billing", offset)]);
    }

    fn commit_offsets(&mut self, offsets: &[(&str, i64)]) {
        for (group, _) in offsets {
            self.ask(Request::OffsetCommit(OffsetCommitRequest {
                group: (*group).into(),
                generation: 1,
                member: "m".into(),
                instance: None,
                retention: None,
                partitions: Vec::new(),
                topic_ids: Vec::new(),
            }));
        }
        self.checks.groups = GroupsSeen::with_offsets(partition(), offsets);
    }

    fn report(&mut self, json: &str) {
        self.checks.external.application.add_report(json).expect("the report is valid");
    }

    fn audit(&self) -> Audit {
        let on_disk = |_: NodeId, _: TopicPartition| self.log.clone();
        let mut audit = Audit::new(&self.checks.history, &self.checks.ledger, &self.nodes, &on_disk);
        audit.application = self.checks.accounts().application_account(&audit, &on_disk);
        audit
    }

    fn account(&self) -> ApplicationAccount {
        self.audit().application.expect("the test has made a report")
    }

    /// Runs the final checks of the properties about clients, and returns all violated properties.
    fn violated(&self) -> Vec<&'static str> {
        let audit = self.audit();
        let mut findings = Findings::default();
        let Checks { history, ledger, judge, clocks, .. } = &self.checks;
        let mut context = first_event(&self.nodes, ledger, &judge.force, &mut findings);
        acked_durable::finish(&audit, history, &mut context);
        whole_transaction::finish(&audit, history, clocks, &mut context);
        committed_read::finish(&audit.written, &mut context);
        audit.application.iter().for_each(|account| at_least_once::on_application(account, &mut context));
        let all = self
            .checks
            .violations()
            .iter()
            .map(|one| one.property)
            .chain(findings.violations.iter().map(|one| one.property));
        all.collect::<BTreeSet<_>>().into_iter().collect()
    }

    fn is_kept(&self, property: &str) -> bool {
        let judgements = self.checks.judgements(&self.audit(), &self.nodes);
        judgements.iter().any(|(name, judgement)| *name == property && *judgement == Judgement::Kept)
    }
}

fn texts(list: &RecordList) -> Vec<&str> {
    list.keys().map(|id| &**id).collect()
}

fn lost_ids(account: &ApplicationAccount) -> Vec<&str> {
    account.lost.iter().map(|loss| &*loss.id).collect()
}

#[test]
fn a_property_is_kept_only_after_its_checker_has_examined_something() {
    let mut wire = Wire::new();
    assert!(PROPERTIES.iter().all(|info| !wire.is_kept(info.name)));
    wire.write(&batch("a"));
    assert!(wire.is_kept("acked-durable") && wire.is_kept("log-matching"));
    assert!(
        !["consistent-read", "exactly-once-append", "definite-error"].iter().any(|name| wire.is_kept(name))
    );
}

#[test]
fn a_truncated_batch_is_lost_and_only_acks_1_allows_that() {
    for (acks, allowed_by, violated) in
        [(Acks::Leader, Some("acks=1"), &[][..]), (Acks::All, None, &["acked-durable"][..])]
    {
        let mut wire = Wire::new();
        wire.write(&batch("a"));
        let call = wire.send(&batch("b c"), acks);
        wire.append(&batch("b c"), false);
        // The batch `b c` is truncated, and `d` takes its offset. Only then is `b c` acknowledged.
        wire.truncate();
        wire.write(&batch("d"));
        wire.ack(call, 1);
        let audit = wire.audit();
        let lost: Vec<_> = audit.losses().map(|(record, by)| (&*record.name, record.count, by)).collect();
        assert_eq!((lost, wire.violated().as_slice()), (vec![("#1", 2, allowed_by)], violated));
        let send = wire.checks.ledger.sends().last().expect("three batches were acknowledged");
        assert_eq!(wire.checks.external.application.record_id_in(send.id, 1), Some("c"));
    }
}

#[test]
fn an_idempotent_producer_is_ordered_by_sequence_number() {
    for (sequences, violated) in
        [([1, 2], &[][..]), ([i32::MAX, 1], &[][..]), ([2, 1], &["producer-order"][..])]
    {
        let mut wire = Wire::new();
        sequences.into_iter().for_each(|sequence| wire.write(&numbered("a", sequence)));
        assert_eq!(wire.violated(), violated, "{sequences:?}");
    }
}

#[test]
fn other_producers_are_ordered_within_a_connection() {
    for (reconnects, violated) in [(true, &[][..]), (false, &["producer-order"][..])] {
        let mut wire = Wire::new();
        wire.append(&batch("b"), true);
        wire.write(&batch("a"));
        if reconnects {
            wire.checks.external.on_close(ConnectionId(1));
        }
        let call = wire.send(&batch("b"), Acks::All);
        wire.ack(call, 0);
        assert_eq!(wire.violated(), violated);
    }
}

#[test]
fn a_batch_is_appended_at_most_as_often_as_it_was_sent_and_once_with_idempotence() {
    for (batch, sent, violated) in [
        (batch("a"), 2, &[][..]),
        (batch("a"), 1, &["appended-once"][..]),
        (numbered("a", 0), 2, &["exactly-once-append"][..]),
    ] {
        let mut wire = Wire::new();
        (0..sent).for_each(|_| _ = wire.send(&batch, Acks::All));
        (0..2).for_each(|_| _ = wire.append(&batch, true));
        assert_eq!(wire.violated(), violated);
    }
}

#[test]
fn the_retry_of_a_deleted_batch_is_a_duplicate_but_the_next_batch_is_not() {
    for (sequence, violated) in [(0, &["exactly-once-append"][..]), (1, &[][..])] {
        let mut wire = Wire::new();
        wire.send(&numbered("a", 0), Acks::All);
        wire.append(&numbered("a", 0), true);
        wire.checks.history.committed_log_mut(partition()).deleted = Offset(1);
        wire.send(&numbered("a", sequence), Acks::All);
        wire.append(&numbered("a", sequence), true);
        assert_eq!(wire.violated(), violated);
    }
}

#[test]
fn each_of_the_equal_entries_of_one_request_may_be_appended_once() {
    let mut wire = Wire::new();
    wire.send_set(RecordSet::Messages(vec![batch("a"), batch("a")]), Acks::All);
    (0..2).for_each(|_| _ = wire.append(&batch("a"), true));
    assert_eq!(wire.violated(), NOTHING);
    wire.append(&batch("a"), true);
    assert_eq!(wire.violated(), ["appended-once"]);
}

#[test]
fn equal_batches_and_repeated_acknowledgements_are_no_violation() {
    let mut wire = Wire::new();
    (0..3).for_each(|_| wire.write(&batch("a")));
    wire.write(&numbered("b", 0));
    let retry = wire.send(&numbered("b", 0), Acks::All);
    wire.ack(retry, 3);
    assert_eq!((wire.violated(), wire.checks.ledger.sends().count()), (Vec::new(), 4));
}

#[test]
fn fetched_records_are_committed_unique_and_permanent() {
    let mut wire = Wire::new();
    wire.write(&batch("a"));
    let log = wire.log.clone();
    (0..2).for_each(|_| wire.fetch(&log, 1, None));
    assert_eq!(wire.violated(), NOTHING);
    wire.fetch(&log, 0, None);
    assert_eq!(wire.violated(), ["read-below-high-watermark"]);
    let mut other = batch("b");
    other.header.base_offset = Offset::ZERO;
    wire.fetch(&[other], 1, None);
    assert!(wire.violated().contains(&"offset-unique") && !wire.violated().contains(&"consistent-read"));
    wire.truncate();
    wire.checks.history.committed_log_mut(partition()).follow(0, 0, None, Time::ZERO);
    wire.fetch(&log, 1, None);
    assert!(wire.violated().contains(&"consistent-read"));
}

#[test]
fn an_end_offset_is_compared_with_those_received_before_the_request() {
    let mut wire = Wire::new();
    wire.write(&batch("a b"));
    let [slow, fast] = [(); 2].map(|()| wire.ask_end_offset(IsolationLevel::ReadUncommitted));
    wire.return_end_offset(fast, 2);
    wire.return_end_offset(slow, 1);
    let stable = wire.ask_end_offset(IsolationLevel::ReadCommitted);
    wire.return_end_offset(stable, 0);
    assert_eq!(wire.violated(), NOTHING);
    let later = wire.ask_end_offset(IsolationLevel::ReadUncommitted);
    wire.return_end_offset(later, 0);
    assert_eq!(wire.violated(), ["end-offset-monotone"]);
}

#[test]
fn the_marker_of_a_transaction_matches_a_confirmed_outcome() {
    for (committed, is_answered, end, violated) in [
        (true, true, COMMIT, &[][..]),
        (true, false, ABORT, &[][..]),
        (false, true, ABORT, &[][..]),
        (true, true, ABORT, &["whole-transaction"][..]),
        (false, true, COMMIT, &["committed-read"][..]),
    ] {
        let mut wire = Wire::new();
        wire.write(&transactional("a"));
        wire.end_transaction(committed, is_answered);
        wire.append(&marker(end), true);
        assert_eq!(wire.violated(), violated, "{committed} {is_answered}");
    }
}

#[test]
fn a_read_committed_fetch_lists_the_aborted_transactions() {
    let mut wire = Wire::new();
    for (values, committed, end) in [("a", false, ABORT), ("b", true, COMMIT)] {
        wire.write(&transactional(values));
        wire.end_transaction(committed, true);
        wire.append(&marker(end), true);
    }
    let log = wire.log.clone();
    wire.fetch(&log, 4, None);
    wire.fetch(
        &log,
        4,
        Some(vec![AbortedTransaction { first_offset: Offset::ZERO, producer_id: PRODUCER.0 }]),
    );
    assert_eq!(wire.violated(), NOTHING);
    wire.fetch(&log, 4, Some(Vec::new()));
    assert_eq!(wire.violated(), ["committed-read"]);
}

#[test]
fn a_producer_writes_nothing_new_after_a_takeover() {
    let mut wire = Wire::new();
    wire.init_producer(0);
    let before = wire.send(&transactional("a"), Acks::All);
    wire.init_producer(1);
    wire.append(&transactional("a"), true);
    wire.ack(before, 0);
    assert_eq!(wire.violated(), NOTHING);
    wire.write(&transactional("b"));
    assert_eq!(wire.violated(), ["fenced-producer"]);
}

#[test]
fn a_commit_past_unfetched_offsets_is_reported_but_no_violation() {
    let mut wire = Wire::new();
    ["a", "b", "c d"].into_iter().for_each(|values| wire.write(&batch(values)));
    let log = wire.log.clone();
    wire.fetch(&log[1..2], 4, None);
    wire.commit_offset(2);
    let skipped = |wire: &Wire| -> Vec<_> {
        wire.checks
            .accounts()
            .skipped_by_external_groups()
            .iter()
            .map(|one| (one.offsets.start, one.offsets.end))
            .collect()
    };
    assert_eq!(skipped(&wire), [(0, 1)]);
    wire.commit_offset(100);
    assert_eq!((skipped(&wire), wire.violated()), (vec![(0, 1), (2, 4)], Vec::new()));
}

#[test]
fn batches_that_retention_deleted_are_only_counted_but_lost_ones_remain() {
    let mut wire = Wire::new();
    let call = wire.send(&batch("lost"), Acks::Leader);
    wire.append(&batch("lost"), false);
    wire.ack(call, 0);
    wire.truncate();
    ["a b", "c", "d"].into_iter().for_each(|values| wire.write(&batch(values)));
    let deleted: Vec<BatchInfo> = wire.log.drain(..2).map(|batch| BatchInfo::of(&batch.header)).collect();
    let removal =
        Removal { at: Time::ZERO, node: NodeId(1), cause: RemovalCause::RetentionTime, was_committed: false };
    wire.checks.history.cleanups.get_mut(partition()).on_expired(deleted.iter(), removal);
    let committed_log = wire.checks.history.committed_log_mut(partition());
    committed_log.deleted = Offset(3);
    for seen in &mut committed_log.replicas {
        seen.start = Offset(3);
        seen.batches.drop_front(2);
    }
    wire.checks.traffic().forget_deleted_batches(Time::ZERO);
    assert_eq!((wire.checks.ledger.sends().count(), wire.checks.external.counts.forgotten), (2, 3));
    wire.report(r#"{"acknowledged": ["a", "c", "d", "lost"]}"#);
    assert_eq!((lost_ids(&wire.account()), wire.audit().losses().count()), (vec!["lost"], 1));
    wire.report(r#"{"processed": ["a"]}"#);
    let account = wire.account();
    assert_eq!((texts(&account.expired), texts(&account.pending)), (vec!["b", "c"], vec!["d"]));
    wire.commit_offset(2);
    assert!(wire.account().lost.iter().any(|loss| &*loss.id == "b" && loss.cause.contains("Retention")));
}

#[test]
fn a_request_permits_unclean_elections_only_until_the_controller_has_finished_it() {
    for partitions in [None, Some(vec![partition()])] {
        for (error, is_pending) in
            [(ErrorCode::ELECTION_NOT_NEEDED, false), (ErrorCode::REQUEST_TIMED_OUT, true)]
        {
            let mut wire = Wire::new();
            let call = wire.ask(ElectLeadersRequest { partitions: partitions.clone(), unclean: true }.into());
            assert!(wire.checks.history.is_unclean_election_requested(partition()));
            let mut response = ElectLeadersResponse::default();
            response.partitions.push((partition(), Err(OperatorError { error, message: String::new() })));
            wire.answer(call, response.into());
            assert_eq!(
                wire.checks.history.is_unclean_election_requested(partition()),
                is_pending,
                "{error:?}"
            );
        }
    }
}

#[test]
fn fail_on_judges_only_what_it_has_seen() {
    let all = [FailOn::Duplicated, FailOn::Repeated, FailOn::Pending];
    let mut wire = Wire::new();
    wire.checks.external.application.fail_on = all.into();
    let state = |wire: &Wire| {
        let account = wire.account();
        all.map(|finding| account.why_not_judged(finding).is_none().then(|| account.with(finding).count()))
    };
    assert_eq!(state(&wire), [None; 3]);
    wire.write(&batch("a b"));
    assert_eq!((state(&wire), wire.account().fails()), ([Some(0), None, None], false));
    wire.write(&batch("a"));
    assert_eq!((state(&wire), wire.account().fails()), ([Some(1), None, None], true));
    wire.report(r#"{"processed": ["a", "a"]}"#);
    assert_eq!(state(&wire), [Some(1); 3]);
}

#[test]
fn a_commit_is_refused_once_and_only_by_a_final_error() {
    let mut wire = Wire::new();
    for error in [ErrorCode::NOT_COORDINATOR, ErrorCode::PRODUCER_FENCED, ErrorCode::PRODUCER_FENCED] {
        let request = EndTxnRequest { transactional_id: "shop".into(), producer: PRODUCER, committed: true };
        wire.call(Request::EndTxn(request), Response::EndTxn(EndTxnResponse { result: Err(error) }));
    }
    let refused: Vec<_> =
        wire.checks.external.failed_transactions.refused.iter().map(|one| one.error).collect();
    assert_eq!(refused, [ErrorCode::PRODUCER_FENCED]);
}
