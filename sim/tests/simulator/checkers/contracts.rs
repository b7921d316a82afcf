//! Tests of the contracts of requests. They take the requests of a correct run, and forge their epochs.

use kafka::era::Era;
use kafka::error::ErrorCode;
use kafka::ids::{BrokerEpoch, ConnectionId, LeaderEpoch, Offset, TopicPartition};
use kafka::log::batch::RecordSet;
use kafka::messages::delete_records::{DeleteRecordsRequest, DeleteRecordsResponse};
use kafka::messages::heartbeat::{HeartbeatRequest, HeartbeatResponse};
use kafka::messages::offset_fetch::OffsetFetchRequest;
use kafka::messages::{Request, Response};
use kafka::node::{Effect, ReplyTo};
use kafka::time::Micros;
use simulator::base::facts::EventId;
use simulator::causes::case::Case;
use simulator::checkers::properties::contracts::exchanges::add_demands;
use simulator::checkers::properties::demand::Required;
use simulator::history::observation::exchange::Exchange;
use simulator::language::syntax::source::Source;
use simulator::runner::Budget;
use simulator::simulation::World;
use std::collections::BTreeSet;
use trial::internal::parse::parse;

const SCENARIO: &str = r#"{ "title": "All kinds of clients, and a change of the ISR and of the controller",
  "cluster": { "brokers": 3, "controllers": 3,
    "topics": { "in": { "assignment": [[0, 1, 2]] }, "out": { "assignment": [[0, 1]] },
      "__consumer_offsets": { "assignment": [[0]] }, "__transaction_state": { "assignment": [[0]] },
      "__share_group_state": { "assignment": [[0, 1]] } },
    "clients": { "producer-1": {}, "producer-2": { "transactional.id": "t" },
      "consumer-1": { "group.id": "classic", "enable.auto.commit": false, "auto.offset.reset": "earliest" },
      "consumer-2": { "group.id": "new", "group.protocol": "consumer", "subscribe": "in" },
      "consumer-3": { "group.id": "queue" } } },
  "also_check": ["expected-errors"],
  "steps": [
    { "transform": { "by": { "consumer-1": "producer-2" }, "from": "in", "to": "out" } },
    { "share_subscribe": { "by": "consumer-3", "to": "in" } },
    { "produce": { "to": "in-0", "by": "producer-1", "count": 8, "every": "1s" } },
    { "shutdown": "broker-2" }, { "run_for": "3s" }, { "restart": "broker-2" }, { "run_for": "8s" },
    { "kill": "controller" }, { "run_for": "5s" }],
  "verdicts": { "4.4": "holds" } }"#;

/// Runs the scenario, which must violate nothing, and returns its final state.
fn watch(mut observe: impl FnMut(&World)) -> World {
    let parsed = parse(Source::of("contracts.json", SCENARIO)).unwrap();
    let case = Case::of(&parsed.scenario, &Era::parse("4.4").unwrap(), 0);
    case.ready().unwrap_or_else(|problem| panic!("{problem}"));
    let mut onlooker = |world: &World| {
        observe(world);
        true
    };
    let result = case.watched(Budget::default(), &mut onlooker).unwrap().result;
    assert!(result.violations.is_empty(), "{:?}", result.violations);
    result.world
}

fn forged(request: &Request) -> Option<Request> {
    let mut forged = request.clone();
    match &mut forged {
        Request::Heartbeat(it) => it.generation += 1,
        Request::OffsetCommit(it) => it.generation += 1,
        Request::ConsumerGroupHeartbeat(it) => it.epoch += 5,
        Request::ShareGroupHeartbeat(it) => it.epoch += 5,
        Request::EndTxn(it) => it.producer.1 += 5,
        Request::AlterPartition(it) => it.broker_epoch = BrokerEpoch(it.broker_epoch.0 - 1),
        Request::Vote(it) => it.epoch.0 = 0,
        Request::Fetch(it) => it.partitions.first_mut()?.current_leader_epoch = Some(LeaderEpoch(99)),
        Request::Produce(it) => match &mut it.partitions[0].1 {
            RecordSet::Batch(batch) => batch.header.base_sequence += 100,
            _ => return None,
        },
        _ => return None,
    }
    Some(forged)
}

/// Returns for each node the property by which it must refuse a request, if there is one.
fn refusals(world: &World, request: &Request) -> Vec<Option<&'static str>> {
    let refusal = |server| {
        let mut demands = Vec::new();
        add_demands(server, (request, i16::MAX), &mut demands);
        let refusal = demands.iter().find(|demand| {
            use Required::{NoVote, Refusal, RefusalWhilePending, RefusalWhileUnchanged};
            matches!(demand.required, Refusal | RefusalWhileUnchanged | RefusalWhilePending(_) | NoVote)
        });
        refusal.map(|demand| demand.property.name)
    };
    world.nodes.slots.iter().map(|slot| refusal(&slot.process)).collect()
}

#[test]
fn a_server_that_may_serve_a_request_must_refuse_its_forgery() {
    let mut caught = BTreeSet::new();
    watch(|world| {
        let mut compare = |genuine: &Request, other: &Request| {
            for (before, after) in refusals(world, genuine).into_iter().zip(refusals(world, other)) {
                if let (None, Some(property)) = (before, after) {
                    caught.insert(format!("{:?} {property}", genuine.api()));
                }
            }
        };
        world.under_way(&mut |request| forged(request).iter().for_each(|other| compare(request, other)));
        let [any, stable] = [false, true].map(|require_stable| {
            let partitions = Some(vec![TopicPartition::new("in", 0)]);
            Request::from(OffsetFetchRequest {
                group: "classic".into(),
                partitions,
                require_stable,
                member: None,
                topic_ids: Vec::new(),
            })
        });
        compare(&any, &stable);
    });
    let expected = [
        "AlterPartition isr-change-conditions",
        "ConsumerGroupHeartbeat member-fencing",
        "EndTxn transaction-requests",
        "Fetch read-conditions",
        "Heartbeat member-fencing",
        "OffsetCommit member-fencing",
        "OffsetFetch stable-offsets",
        "Produce produce-conditions",
        "ShareGroupHeartbeat member-fencing",
        "Vote vote-conditions",
    ];
    assert_eq!(Vec::from_iter(caught), expected);
}

#[test]
fn a_response_is_judged_by_the_demands_of_its_request() {
    let world = watch(|_| {});
    let [server, client] = ["broker-0", "consumer-1"].map(|name| world.nodes.find(name).unwrap());
    let group = world.nodes.broker(server).unwrap().groups().group("classic").unwrap();
    for (ahead, error, violated) in [
        (0, None, None),
        (0, Some(ErrorCode::ILLEGAL_GENERATION), Some("member-fencing")),
        (1, None, Some("member-fencing")),
        (1, Some(ErrorCode::ILLEGAL_GENERATION), None),
        (1, Some(ErrorCode::UNKNOWN_SERVER_ERROR), Some("expected-errors")),
    ] {
        let member = group.members.first().unwrap().id.clone();
        let generation = group.generation + ahead;
        let request = HeartbeatRequest { group: group.name.clone(), generation, member, instance: None };
        let exchange =
            Exchange { client, server, reply_to: ReplyTo { connection: ConnectionId(9999), ordinal: 0 } };
        let mut checks = world.checks.clone();
        checks.on_request(EventId(1), exchange, (&request.into(), 4), &world.nodes);
        checks.on_response(EventId(1), exchange, &Response::from(HeartbeatResponse { error }), &world.nodes);
        assert_eq!(checks.violations().first().map(|it| it.property), violated, "{ahead} {error:?}");
    }
}

/// Returns an exchange of `consumer-1` with `broker-0`, which leads `in-0` and coordinates all groups.
fn new_exchange(world: &World) -> Exchange {
    Exchange {
        client: world.nodes.find("consumer-1").unwrap(),
        server: world.nodes.find("broker-0").unwrap(),
        reply_to: ReplyTo { connection: ConnectionId(9999), ordinal: 0 },
    }
}

#[test]
fn a_coordinator_without_uncommitted_writes_must_answer_at_once() {
    let world = watch(|_| {});
    let exchange = new_exchange(&world);
    let request =
        HeartbeatRequest { group: "classic".into(), generation: 0, member: "a".into(), instance: None };
    let response = HeartbeatResponse { error: Some(ErrorCode::UNKNOWN_MEMBER_ID) }.into();
    let reply = Effect::Reply { to: exchange.reply_to, response };
    for (effects, violated) in [(vec![reply], None), (vec![], Some("member-fencing"))] {
        let mut checks = world.checks.clone();
        checks.on_request(EventId(1), exchange, (&request.clone().into(), 4), &world.nodes);
        checks.on_effects(exchange.server, &effects);
        checks.check_owed_responses(exchange.server, EventId(1), &world.nodes);
        assert_eq!(checks.violations().first().map(|it| it.property), violated);
    }
}

#[test]
fn a_leader_must_delete_committed_records_and_no_others() {
    let world = watch(|_| {});
    let exchange = new_exchange(&world);
    let partition = TopicPartition::new("in", 0);
    for (before, result, violated) in [
        (2, Ok(Offset(2)), None),
        (2, Err(ErrorCode::REQUEST_TIMED_OUT), None),
        (2, Ok(Offset(1)), Some("produce-conditions")),
        (2, Err(ErrorCode::POLICY_VIOLATION), Some("produce-conditions")),
        (99, Err(ErrorCode::OFFSET_OUT_OF_RANGE), None),
        (99, Ok(Offset(99)), Some("produce-conditions")),
    ] {
        let request =
            DeleteRecordsRequest { timeout: Micros::ZERO, partitions: vec![(partition, Offset(before))] };
        let response = DeleteRecordsResponse { partitions: vec![(partition, result)] };
        let mut checks = world.checks.clone();
        checks.on_request(EventId(1), exchange, (&request.into(), 2), &world.nodes);
        checks.on_response(EventId(1), exchange, &response.into(), &world.nodes);
        assert_eq!(checks.violations().first().map(|it| it.property), violated, "{before} {result:?}");
    }
}

#[test]
fn a_replica_that_returns_to_a_partition_is_eligible_only_with_all_records() {
    const MOVED_AND_BACK: &str = r#"{ "title": "A replica is removed, and added again",
      "cluster": { "brokers": 2, "topics": { "t": { "assignment": [[0, 1], [0, 1]], "min.insync.replicas": 2 } } },
      "rules": { "eligible-replicas": "RULE" },
      "also_check": ["eligible-completeness"],
      "steps": [
        { "produce": { "to": "t-1", "value": "a" } }, { "run_until": { "acked": "a" } },
        { "reassign": { "t-1": [0] } }, { "run_for": "1s" },
        { "reassign": { "t-1": [0, 1] } }, { "run_for": "1s" }],
      "verdicts": { "4.4": "holds" } }"#;
    for (rule, expected) in [("whoever", vec!["eligible-completeness"]), ("assigned", vec![])] {
        let parsed = parse(Source::of("eligible.json", &MOVED_AND_BACK.replace("RULE", rule))).unwrap();
        let case = Case::of(&parsed.scenario, &Era::parse("4.4").unwrap(), 0);
        let violations = case.first(false).unwrap().result.violations;
        assert_eq!(Vec::from_iter(violations.iter().map(|it| it.property)), expected, "{rule}");
    }
}

#[test]
fn a_partition_that_was_reduced_to_one_replica_may_lose_records_with_it() {
    const REDUCED: &str = r#"{ "title": "The only replica loses power before a second one has copied it",
      "cluster": { "brokers": 3, "topics": { "t": { "assignment": [[0, 1]], "min.insync.replicas": 2 } } },
      "steps": [
        { "produce": { "to": "t-0", "value": "a" } }, { "run_until": { "acked": "a" } },
        { "reassign": { "t-0": [0] } }, { "run_for": "1s" }, { "power_off": "broker-0" },
        { "reassign": { "t-0": [0, 2] } }, { "run_for": "15s" }, { "restart": "broker-0" }, { "run_for": "5s" }],
      "verdicts": { "4.4": "holds" } }"#;
    let parsed = parse(Source::of("reduced.json", REDUCED)).unwrap();
    let result = Case::of(&parsed.scenario, &Era::parse("4.4").unwrap(), 0).first(false).unwrap().result;
    assert!(result.violations.is_empty(), "{:?}", result.violations);
    assert_eq!(Vec::from_iter(result.audit.losses().map(|(_, allowed)| allowed.is_some())), [true]);
}
