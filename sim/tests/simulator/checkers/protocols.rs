//! Tests of the properties that follow the protocols. They continue a correct run with forged inputs and effects.

use kafka::command::{ClientError, Delivery, ProducerRecord, SendId, TransactionCall};
use kafka::era::Era;
use kafka::error::ErrorCode;
use kafka::ids::{BrokerId, CallId, ConnectionId, LeaderEpoch, NodeId, Offset, TopicPartition};
use kafka::log::batch::RecordBatch;
use kafka::log::records::{self, ControlRecord};
use kafka::messages::consumer_group_heartbeat::{ConsumerGroupHeartbeatResponse, JOIN};
use kafka::messages::fetch::IsolationLevel;
use kafka::messages::init_producer_id::InitProducerIdRequest;
use kafka::messages::list_offsets::{ListOffsetsRequest, ListOffsetsResponse, ListedOffset, OffsetQuery};
use kafka::messages::offset_commit::{OffsetCommitPartition, OffsetCommitRequest, OffsetCommitResponse};
use kafka::messages::produce::{Acks, ProduceRequest};
use kafka::messages::share_acknowledge::{OPEN, ShareAcknowledgeRequest, ShareAcknowledgeResponse};
use kafka::messages::share_group_heartbeat::{ShareGroupHeartbeatRequest, ShareGroupHeartbeatResponse};
use kafka::messages::write_txn_markers::{TxnMarker, WriteTxnMarkersRequest};
use kafka::messages::{Request, Response};
use kafka::node::{Channel, Effect, Input, ReplyTo};
use kafka::time::{Micros, Timestamp};
use simulator::base::facts::EventId;
use simulator::causes::case::Case;
use simulator::checkers::properties::protocols::ALL;
use simulator::engine::disk::SimDisk;
use simulator::history::observation::steps::FinishedStep;
use simulator::language::syntax::source::Source;
use simulator::simulation::World;
use trial::internal::parse::parse;

const ALL_CLIENTS: &str = r#"{ "title": "All kinds of clients, and a commit that waits for its marker",
  "cluster": { "brokers": 2,
    "topics": { "in": { "assignment": [[0, 1]] }, "out": { "assignment": [[1]] },
      "__consumer_offsets": { "assignment": [[0, 1]] }, "__transaction_state": { "assignment": [[0, 1]] },
      "__share_group_state": { "assignment": [[0, 1]] } },
    "clients": { "producer-1": {}, "producer-2": { "transactional.id": "t" },
      "consumer-1": { "group.id": "classic", "auto.offset.reset": "earliest", "subscribe": "in" },
      "consumer-2": { "group.id": "new", "group.protocol": "consumer", "subscribe": "in" },
      "consumer-3": { "group.id": "queue" } } },
  "also_check": PROPERTIES,
  "steps": [
    { "share_subscribe": { "by": "consumer-3", "to": "in" } },
    { "produce": { "to": "in-0", "by": "producer-1", "count": 8, "every": "1s" } }, { "run_for": "10s" },
    { "hold": { "api": "WriteTxnMarkers" } }, { "init": "producer-2" }, { "begin": "producer-2" },
    { "produce": { "to": "out-0", "by": "producer-2", "value": "last" } }, { "commit": "producer-2" },
    { "run_for": "2s" }],
  "verdicts": { "4.4": "holds" } }"#;

const IDLE_MEMBER: &str = r#"{ "title": "A member commits once, and stays for longer than the retention time",
  "cluster": { "brokers": 1,
    "settings": { "offsets.retention.minutes": 1, "offsets.retention.check.interval.ms": 1000 },
    "topics": { "in": { "assignment": [[0]] }, "__consumer_offsets": { "assignment": [[0]] } },
    "clients": { "consumer-1": { "group.id": "g", "auto.commit.interval.ms": 70000, "subscribe": "in" } } },
  "rules": { "offset-expiry": "RULE" },
  "also_check": PROPERTIES,
  "steps": [{ "run_for": "140s" }, { "kill": "consumer-1" }, { "run_for": "120s" }],
  "verdicts": { "4.4": "holds" } }"#;

const CALL: CallId = CallId(1 << 40);

/// An input of a process, and the effects with which the process is said to react.
type Forged = (Input, Vec<Effect>);

fn run(scenario: &str) -> World {
    let text = scenario.replace("PROPERTIES", &format!("{:?}", ALL.map(|info| info.name)));
    let parsed = parse(Source::of("protocols.json", &text)).unwrap();
    Case::of(&parsed.scenario, &Era::parse("4.4").unwrap(), 0).first(false).unwrap().result.world
}

/// Returns the properties that are violated once the named process has also taken the forged steps.
fn violated(world: &World, name: &str, steps: Vec<Forged>) -> Vec<&'static str> {
    let node = world.nodes.find(name).unwrap();
    let slot = world.nodes.slot(node);
    let now = world.nodes.now;
    let mut checks = world.checks.clone();
    for (input, effects) in steps {
        checks.before_step(node, slot, &input, now);
        let step = FinishedStep {
            node,
            era: &slot.era,
            process: &slot.process,
            now,
            wall: Timestamp(0),
            effects: &effects,
            changed: &[],
            disk: &SimDisk::new(),
        };
        checks.after_step(EventId(1), &step, &world.nodes);
    }
    checks.violations().iter().map(|violation| violation.property).collect()
}

/// Asserts that a process may take the steps `right`, and that the steps `wrong` violate only `property`.
fn tells_apart(property: &str, name: &str, right: Vec<Forged>, wrong: Vec<Forged>) {
    let world = run(ALL_CLIENTS);
    assert_eq!(violated(&world, name, right), [""; 0]);
    assert_eq!(violated(&world, name, wrong), [property]);
}

fn sends(request: impl Into<Request>) -> Forged {
    let request = request.into();
    let effect = Effect::Send {
        to: NodeId(1),
        channel: Channel::Data,
        call: CALL,
        version: 12,
        expects_answer: true,
        request,
    };
    (Input::Wake, vec![effect])
}

fn delivers(delivery: Delivery) -> Forged {
    (Input::Wake, vec![Effect::Deliver(delivery)])
}

fn answers(request: impl Into<Request>, response: impl Into<Response>) -> Forged {
    let reply_to = ReplyTo { connection: ConnectionId(9999), ordinal: 0 };
    let input = Input::Request { reply_to, from: NodeId(1), version: 1, request: request.into() };
    (input, vec![Effect::Reply { to: reply_to, response: response.into() }])
}

fn input_partition() -> TopicPartition {
    TopicPartition::new("in", 0)
}

fn batch() -> RecordBatch {
    records::build_at(Timestamp(0), &[ProducerRecord { key: None, value: None, headers: Vec::new() }])
}

fn polls(topic: &str, batch: RecordBatch) -> Vec<Forged> {
    vec![delivers(Delivery::Polled {
        partition: TopicPartition::new(topic, 0),
        from: Offset(0),
        position: Offset(1),
        batches: vec![batch],
        broker: BrokerId(0),
        high_watermark: Offset(1),
    })]
}

/// Returns the step in which a producer sends a batch with this sequence number, always in the same epoch.
fn produces(sequence: i32) -> Forged {
    let numbered = records::numbered(&batch(), (7, 0), sequence);
    let partitions = vec![(TopicPartition::new("out", 0), numbered.into())];
    sends(ProduceRequest {
        transactional_id: None,
        acks: Acks::All,
        timeout: Micros::ZERO,
        partitions,
        topic_ids: Vec::new(),
    })
}

#[test]
fn the_first_batch_of_an_epoch_has_sequence_number_0() {
    tells_apart("producer-sequences", "producer-1", vec![produces(0)], vec![produces(1)]);
}

#[test]
fn a_producer_keeps_its_epoch_only_if_its_request_for_a_new_one_was_cancelled() {
    let steps = |result| {
        let begin = || delivers(Delivery::Transaction { call: TransactionCall::Begin, result: Ok(()) });
        let mut steps = vec![
            begin(),
            produces(0),
            sends(InitProducerIdRequest::default()),
            delivers(Delivery::Transaction { call: TransactionCall::Commit, result }),
        ];
        if result.is_err() {
            steps.push(delivers(Delivery::Transaction { call: TransactionCall::Abort, result: Ok(()) }));
        }
        steps.extend([begin(), produces(1)]);
        steps
    };
    let world = run(&ALL_CLIENTS.replace(r#"{ "hold": { "api": "WriteTxnMarkers" } }, "#, ""));
    let is_reported =
        |result| violated(&world, "producer-2", steps(result)).contains(&"producer-transactions");
    assert!(!is_reported(Err(ClientError::Kafka(ErrorCode::OUT_OF_ORDER_SEQUENCE_NUMBER))));
    assert!(is_reported(Ok(())));
}

#[test]
fn a_transaction_with_a_failed_send_can_only_be_aborted() {
    let steps = |call| {
        vec![
            delivers(Delivery::Transaction { call: TransactionCall::Begin, result: Ok(()) }),
            delivers(Delivery::Failed {
                send: SendId(0),
                partition: input_partition(),
                error: ClientError::TimedOut,
                may_have_been_appended: true,
            }),
            delivers(Delivery::Transaction { call, result: Ok(()) }),
        ]
    };
    tells_apart(
        "producer-transactions",
        "producer-2",
        steps(TransactionCall::Abort),
        steps(TransactionCall::Commit),
    );
}

#[test]
fn a_client_gives_up_a_leader_when_it_learns_of_a_newer_epoch() {
    let steps = |epoch| {
        let partitions = vec![(input_partition(), OffsetQuery::Latest, None)];
        let request = ListOffsetsRequest {
            isolation: IsolationLevel::ReadUncommitted,
            replica: BrokerId::NONE,
            partitions,
        };
        let listed = ListedOffset {
            offset: Offset(0),
            timestamp: Timestamp(0),
            leader_epoch: Some(LeaderEpoch(epoch)),
        };
        let response = ListOffsetsResponse { partitions: vec![(input_partition(), Ok(listed))] };
        vec![sends(request), (Input::Answer { call: CALL, answer: Ok(response.into()) }, Vec::new())]
    };
    tells_apart("client-leader-epochs", "consumer-1", steps(0), steps(9));
}

#[test]
fn a_consumer_returns_no_marker() {
    let marker = ControlRecord::Commit { coordinator_epoch: 0 }.build(7, 0, Timestamp(0)).unwrap();
    tells_apart("consumer-positions", "consumer-1", polls("in", batch()), polls("in", marker));
}

#[test]
fn a_member_returns_only_records_of_its_own_partitions() {
    tells_apart("member-protocol", "consumer-1", polls("in", batch()), polls("out", batch()));
}

#[test]
fn a_coordinator_confirms_no_commit_that_its_log_lacks() {
    let steps = |error: Option<ErrorCode>| {
        let partition = input_partition();
        let offset =
            OffsetCommitPartition { partition, offset: Offset(1), leader_epoch: None, metadata: "".into() };
        let request = OffsetCommitRequest {
            group: "alone".into(),
            generation: -1,
            member: "".into(),
            instance: None,
            retention: None,
            partitions: vec![offset],
            topic_ids: Vec::new(),
        };
        vec![answers(request, OffsetCommitResponse { partitions: vec![(partition, error)] })]
    };
    for broker in ["broker-0", "broker-1"] {
        tells_apart("coordinator-responses", broker, steps(Some(ErrorCode::NOT_COORDINATOR)), steps(None));
    }
}

#[test]
fn markers_have_the_outcome_that_is_in_the_log() {
    let world = run(ALL_CLIENTS);
    let broker = world.nodes.broker(world.nodes.find("broker-0").unwrap()).unwrap();
    let producer = broker.transactions().unwrap().transaction("t").unwrap().now.producer;
    let steps = |committed| {
        let partitions = vec![TopicPartition::new("out", 0)];
        let marker =
            TxnMarker { producer, committed, coordinator_epoch: 0, transaction_version: 2, partitions };
        vec![sends(WriteTxnMarkersRequest { markers: vec![marker] })]
    };
    tells_apart("transaction-log", "broker-0", steps(true), steps(false));
}

#[test]
fn an_offset_expires_only_after_its_subscriber_has_left() {
    let with_rule = |rule: &str| violated(&run(&IDLE_MEMBER.replace("RULE", rule)), "broker-0", Vec::new());
    assert_eq!(with_rule("unsubscribed-when-stable"), [""; 0]);
    assert_eq!(with_rule("after-commit"), ["offset-retention"]);
}

#[test]
fn a_share_consumer_cannot_join_a_classic_group() {
    let steps = |error: Option<ErrorCode>| {
        let request = ShareGroupHeartbeatRequest {
            group: "classic".into(),
            member: "a".into(),
            epoch: JOIN,
            client: "a".into(),
            rack: None,
            topics: Some(vec!["in".into()]),
        };
        let mut response = ConsumerGroupHeartbeatResponse::refused(ErrorCode::GROUP_ID_NOT_FOUND);
        response.error = error;
        vec![answers(request, ShareGroupHeartbeatResponse(response))]
    };
    tells_apart("rebalance-protocol", "broker-0", steps(Some(ErrorCode::GROUP_ID_NOT_FOUND)), steps(None));
}

#[test]
fn a_share_session_serves_each_epoch_once() {
    let step = |session_epoch| {
        let request = ShareAcknowledgeRequest {
            group: "queue".into(),
            member: "a".into(),
            session_epoch,
            is_renewal: false,
            acknowledgements: Default::default(),
        };
        answers(request, ShareAcknowledgeResponse::default())
    };
    tells_apart("share-sessions", "broker-0", [OPEN, 1, 2].map(step).into(), [OPEN, 1, 1].map(step).into());
}
