//! Tests of `simulator::causes::triggers`, and of the claims of the protocols that it asks for.

use kafka::era::Era;
use kafka::error::ErrorCode;
use kafka::ids::{BrokerId, ConnectionId, LeaderEpoch, Offset, TopicPartition};
use kafka::log::batch::RecordSet;
use kafka::messages::fetch::DivergingEpoch;
use kafka::messages::heartbeat::HeartbeatResponse;
use kafka::messages::offsets_for_leader_epoch::{
    EpochEndOffset, EpochQuestion, OffsetsForLeaderEpochRequest, OffsetsForLeaderEpochResponse,
};
use kafka::messages::produce::Acks;
use kafka::messages::{ApiKey, Request, Response};
use kafka::node::{Effect, Input, ReplyTo};
use kafka::time::Time;
use simulator::base::facts::EventId;
use simulator::causes::case::Case;
use simulator::causes::triggers::WrongTriggers;
use simulator::checkers::Checks;
use simulator::checkers::properties::protocols::OF_TRIGGERS;
use simulator::engine::disk::SimDisk;
use simulator::history::observation::steps::FinishedStep;
use simulator::language::syntax::source::Source;
use simulator::runner::Budget;
use simulator::simulation::World;
use simulator::trials::profile::Profile;
use simulator::trials::trial::Question;
use std::collections::BTreeMap;
use trial::internal::parse::parse;

fn scenario(release: &str, cluster: &str, steps: &str) -> Case {
    let text = format!(
        r#"{{ "title": "A trigger", "cluster": {{ {cluster} }}, "steps": [{steps}],
          "verdicts": {{ "{release}": "holds" }} }}"#
    );
    let parsed = parse(Source::of("trigger.json", &text)).unwrap();
    let case = Case::of(&parsed.scenario, &Era::parse(release).unwrap(), 0);
    case.ready().unwrap_or_else(|problem| panic!("{problem}"));
    case
}

fn with(case: &Case, rule: &str, value: &str) -> Case {
    case.with(&[(rule.to_owned(), value.to_owned())])
}

fn watch(case: &Case, mut observe: impl FnMut(&World)) -> World {
    let mut case = case.clone();
    case.plan.also_check.extend(OF_TRIGGERS.map(|info| info.name.to_owned()));
    let mut onlooker = |world: &World| {
        observe(world);
        true
    };
    case.watched(Budget::default(), &mut onlooker).unwrap().result.world
}

/// Returns the first wrong trigger of a run. A failure of `at-least-once` can follow from any.
fn first_wrong(case: &Case) -> Option<String> {
    let all = WrongTriggers::new(case, Time::NEVER, Budget::default());
    all.before("at-least-once", None).map(|wrong| wrong.finding.report.join(" "))
}

/// Returns the first violation of checkers that see only the steps which `forge` passes to them after each event.
fn first_forged(case: &Case, mut forge: impl FnMut(&World, &mut Checks) -> Option<String>) -> Option<String> {
    let mut checks = None;
    let mut found = None;
    watch(case, |world| {
        let checks = checks.get_or_insert_with(|| world.checks.clone());
        found = found.take().or_else(|| forge(world, checks));
    });
    found
}

#[track_caller]
fn assert_found(found: Option<String>, words: &str) {
    assert!(found.as_ref().is_some_and(|it| it.contains(words)), "{found:?} lacks `{words}`");
}

/// Checks that a scenario has a wrong trigger with these words if a bug is planted, and none otherwise.
#[track_caller]
fn assert_only_with(case: &Case, (rule, bug): (&str, &str), words: &str) {
    assert_eq!(first_wrong(case), None);
    assert_found(first_wrong(&with(case, rule, bug)), words);
}

/// Tells the checkers that a server has received a request and sent a response, and returns their first objection.
fn step(
    world: &World,
    checks: &mut Checks,
    server: &str,
    request: Option<&Request>,
    response: Option<Response>,
) -> Option<String> {
    let node = world.nodes.find(server).unwrap();
    let slot = world.nodes.slot(node);
    let now = world.now();
    let reply_to = ReplyTo { connection: ConnectionId(9999), ordinal: 0 };
    let input = request.map_or(Input::Wake, |request| Input::Request {
        reply_to,
        from: node,
        version: 12,
        request: request.clone(),
    });
    checks.before_step(node, slot, &input, now);
    let finished = FinishedStep {
        node,
        era: &slot.era,
        process: &slot.process,
        now,
        wall: world.wall_clock(node),
        effects: &Vec::from_iter(response.map(|response| Effect::Reply { to: reply_to, response })),
        changed: &[],
        disk: &SimDisk::new(),
    };
    checks.after_step(EventId(1), &finished, &world.nodes);
    checks.findings().first().map(|finding| finding.report.join(" "))
}

/// Returns whether a broker may not send this response at once.
fn is_unjustified(world: &World, server: &str, request: &Request, response: Response) -> bool {
    let mut checks = world.checks.clone();
    step(world, &mut checks, server, Some(request), Some(response));
    checks.findings().iter().any(|finding| finding.property == "justified-responses")
}

fn in_flight(world: &World, api: ApiKey) -> Vec<Request> {
    let mut all = Vec::new();
    world.under_way(&mut |request| all.extend((request.api() == api).then(|| request.clone())));
    all
}

const TWO_REPLICAS: &str =
    r#""controller_at": "broker-0", "brokers": 3, "topics": { "t": { "assignment": [[1, 2]] } }"#;

#[test]
fn an_unclean_election_needs_a_permission() {
    let outage = r#"{ "shutdown": "broker-2" }, { "run_for": "5s" }, { "kill": "broker-1" }, { "run_for": "25s" },
        { "restart": "broker-2" }, { "run_for": "5s" }, { "elect_unclean": "t-0" }, { "run_for": "1s" }"#;
    assert_only_with(
        &scenario("3.9", TWO_REPLICAS, outage),
        ("planted", "unclean-although-off"),
        "outside the ISR",
    );
}

/// broker-1 returns with two records above its high watermark, and the new leader has the first of them.
fn divergence(release: &str) -> Case {
    let cluster = r#""controller_at": "broker-0", "brokers": 4, "topics": { "t": { "assignment": [[1, 2, 3]] } },
        "clients": { "producer-1": { "acks": "1", "enable.idempotence": false } }"#;
    let steps = r#"{ "produce": { "to": "t-0", "value": "m0" } }, { "run_for": "2s" },
        { "hold": { "api": "Fetch", "from": "broker-3" } }, { "run_for": "1s" },
        { "produce": { "to": "t-0", "value": "m1" } }, { "run_for": "1s" },
        { "hold": { "api": "Fetch", "from": "broker-2" } }, { "run_for": "1s" },
        { "produce": { "to": "t-0", "value": "m2" } }, { "run_for": "1s" },
        { "kill": "broker-1" }, { "release": "all" }, { "run_for": "25s" },
        { "restart": "broker-1" }, { "run_for": "5s" }"#;
    scenario(release, cluster, steps)
}

#[test]
fn a_follower_truncates_only_what_its_leader_lacks() {
    assert_only_with(&divergence("3.9"), ("planted", "cut-at-high-watermark"), "which its leader has too");
}

#[test]
fn a_follower_truncates_all_that_has_diverged() {
    let steps = r#"{ "produce": { "to": "t-0", "value": "m0" } }, { "run_for": "2s" },
        { "shutdown": "broker-2" }, { "run_for": "5s" }, { "produce": { "to": "t-0", "value": "m1" } },
        { "run_for": "6s" }, { "kill": "broker-1" }, { "run_for": "25s" }, { "restart": "broker-2" },
        { "run_for": "5s" }, { "elect_unclean": "t-0" }, { "restart": "broker-1" }, { "run_for": "5s" }"#;
    assert_only_with(
        &scenario("3.9", TWO_REPLICAS, steps),
        ("planted", "cut-at-high-watermark"),
        "does not truncate",
    );
}

#[test]
fn a_new_leader_keeps_its_high_watermark() {
    assert_only_with(&divergence("3.9"), ("planted", "high-watermark-falls"), "lowers its high watermark");
}

#[test]
fn the_triggers_of_an_old_release_are_not_judged() {
    assert_eq!(first_wrong(&with(&divergence("2.8"), "planted", "cut-at-high-watermark")), None);
}

#[test]
fn a_wrong_trigger_counts_only_for_the_failures_that_it_can_lead_to() {
    let case = with(&divergence("3.9"), "planted", "cut-at-high-watermark");
    let all = WrongTriggers::new(&case, Time::NEVER, Budget::default());
    let wrong = all.before("isr-refills", None).unwrap();
    assert_eq!(all.before("isr-refills", Some((Time::ZERO, TopicPartition::new("t", 0)))), None);
    let [own, other] = [0, 1].map(|index| Some(TopicPartition::new("t", index)));
    assert!(wrong.can_lead_to("isr-refills", own) && wrong.can_lead_to("at-least-once", other));
    assert!(!wrong.can_lead_to("isr-refills", other) && !wrong.can_lead_to("committed-metadata", own));
}

const ONE_IN_FLIGHT: &str = r#""brokers": 1, "topics": { "t": { "assignment": [[0]] } }, "clients": { "producer-1":
    { "enable.idempotence": true, "request.timeout.ms": 1000, "max.in.flight.requests.per.connection": 1 } }"#;

const RETRY: &str = r#"{ "produce": { "to": "t-0", "value": "m0" } }, { "run_until": { "acked": "m0" } },
    { "hold": { "api": "Produce", "count": 1 } }, { "produce": { "to": "t-0", "value": "m1" } }, { "run_for": "500ms" },
    { "produce": { "to": "t-0", "value": "m2" } }, { "run_for": "3s" }"#;

#[test]
fn a_producer_sends_its_retries_first() {
    assert_only_with(
        &scenario("3.9", ONE_IN_FLIGHT, RETRY),
        ("planted", "retry-goes-last"),
        "waits for its retry",
    );
}

#[test]
fn a_leader_knows_the_producers_of_its_batches_until_they_expire() {
    // The forgery claims that the batches in the log are from a producer that the leader does not know.
    let with_other_author = |case: &Case| {
        let mut sent = Vec::new();
        first_forged(case, |world, checks| {
            sent.extend(in_flight(world, ApiKey::Produce));
            let forgery = sent.first().filter(|_| world.checks.ledger.open().next().is_none());
            step(world, checks, "broker-0", Some(&changed(forgery?, Change::OtherProducer)), None)
        })
    };
    assert_found(with_other_author(&scenario("3.9", ONE_IN_FLIGHT, RETRY)), "producer state");
    let expiring = format!(r#"{ONE_IN_FLIGHT}, "settings": {{ "producer.id.expiration.ms": 1 }}"#);
    assert_eq!(with_other_author(&scenario("3.9", &expiring, RETRY)), None);
}

#[test]
fn a_violated_contract_is_a_wrong_trigger() {
    let cluster = r#""controller_at": "broker-0", "brokers": 3,
        "topics": { "t": { "assignment": [[1, 2]], "min.insync.replicas": 2 } }"#;
    let steps = r#"{ "shutdown": "broker-2" }, { "run_for": "5s" },
        { "produce": { "to": "t-0", "value": "m1" } }, { "run_for": "1s" }"#;
    assert_only_with(&scenario("3.9", cluster, steps), ("planted", "minimum-ignored"), "the ISR is smaller");
}

#[test]
fn a_controller_fences_the_silent_brokers_and_no_others() {
    let steps = r#"{ "run_for": "5s" }, { "kill": "broker-1" }, { "run_for": "25s" }"#;
    let case = scenario("4.4", r#""brokers": 2, "controllers": 1"#, steps);
    assert_only_with(&case, ("planted-in-quorum", "silent-broker-stays"), "has not fenced broker 1");
    // The forgery claims that the heartbeats of the dead broker still arrive.
    let mut latest = BTreeMap::new();
    let found = first_forged(&case, |world, checks| {
        for request in in_flight(world, ApiKey::BrokerHeartbeat) {
            if let Request::BrokerHeartbeat(heartbeat) = &request {
                latest.insert(heartbeat.broker, request.clone());
            }
        }
        let (_, controller) = world.nodes.controllers().next().filter(|_| world.now().millis() > 4000)?;
        let mut inputs = [None].into_iter().chain(latest.values().map(Some));
        inputs.find_map(|request| step(world, checks, controller, request, None))
    });
    assert_found(found, "fences broker 1");
    let fenced = scenario("4.4", r#""brokers": 2, "controllers": 1"#, &steps.replace("kill", "fence"));
    assert_eq!(first_wrong(&fenced), None);
}

#[test]
fn a_coordinator_removes_only_the_members_that_are_silent_or_leave_or_are_evicted() {
    let cluster = r#""brokers": 1, "topics": { "t": { "assignment": [[0]] } },
        "clients": { "consumer-1": { "group.id": "g", "subscribe": "t", "session.timeout.ms": 10000 } }"#;
    let ending = |step: &str| {
        scenario("4.4", cluster, &format!(r#"{{ "run_for": "15s" }}, {step}, {{ "run_for": "15s" }}"#))
    };
    let killed = ending(r#"{ "kill": "consumer-1" }"#);
    for case in [
        &killed,
        &ending(r#"{ "close": "consumer-1" }"#),
        &ending(r#"{ "evict": { "before": "Heartbeat" } }"#),
    ] {
        assert_eq!(first_wrong(case), None);
    }
    // The forgery claims that the heartbeats of the dead member are still accepted.
    let mut last = None;
    let found = first_forged(&killed, |world, checks| {
        last = in_flight(world, ApiKey::Heartbeat).pop().or(last.take());
        step(world, checks, "broker-0", Some(last.as_ref()?), Some(HeartbeatResponse { error: None }.into()))
    });
    assert_found(found, "although its session lasts");
}

/// A change to a request of a correct run.
#[derive(Copy, Clone, Debug)]
enum Change {
    Nothing,
    /// The request goes to a follower, which is no coordinator either.
    OtherBroker,
    /// Adds this number to the leader epoch, the generation or the producer epoch.
    Epoch(i16),
    Beyond,
    OtherMember,
    OtherInstance,
    OtherProducer,
    /// The request goes to a topic that has one replica in its ISR, and a limit of ten bytes.
    StrictTopic,
}

fn changed(request: &Request, change: Change) -> Request {
    let mut request = request.clone();
    match (&mut request, change) {
        (_, Change::Nothing | Change::OtherBroker) => {}
        (Request::Fetch(fetch), _) => {
            for asked in &mut fetch.partitions {
                match change {
                    Change::Epoch(more) => asked.current_leader_epoch = Some(LeaderEpoch(more.into())),
                    _ => asked.fetch_offset = Offset(999),
                }
            }
        }
        (Request::Produce(produce), Change::StrictTopic) => {
            produce.acks = Acks::All;
            produce.partitions[0].0 = TopicPartition::new("strict", 0);
        }
        (Request::Produce(produce), _) => {
            let RecordSet::Batch(batch) = &mut produce.partitions[0].1 else {
                panic!("a producer sends batches")
            };
            match change {
                Change::Epoch(more) => batch.header.producer_epoch += more,
                Change::Beyond => batch.header.base_sequence += 100,
                _ => batch.header.producer_id += 100,
            }
        }
        (Request::Heartbeat(heartbeat), Change::Epoch(more)) => heartbeat.generation += i32::from(more),
        (Request::TxnOffsetCommit(commit), Change::Epoch(more)) => commit.group.generation += i32::from(more),
        (Request::TxnOffsetCommit(commit), Change::OtherMember) => commit.group.member = "other".into(),
        (Request::TxnOffsetCommit(commit), Change::OtherInstance) => {
            commit.group.instance = Some("other".into())
        }
        (Request::EndTxn(end), Change::Epoch(more)) => end.producer.1 += more,
        _ => panic!("{change:?} does not apply"),
    }
    request
}

/// A correct run in which broker-0 leads and coordinates everything.
fn all_clients() -> Case {
    let cluster = r#""brokers": 3, "controllers": 1,
        "topics": { "in": { "assignment": [[0, 1]] }, "out": { "assignment": [[0, 1]] },
          "strict": { "assignment": [[0, 2]], "min.insync.replicas": 2, "max.message.bytes": 10 },
          "__consumer_offsets": { "assignment": [[0]] }, "__transaction_state": { "assignment": [[0]] } },
        "clients": { "producer-1": {}, "producer-2": { "transactional.id": "t" },
          "consumer-1": { "group.id": "g", "enable.auto.commit": false, "auto.offset.reset": "earliest" } }"#;
    let steps = r#"{ "shutdown": "broker-2" }, { "run_for": "3s" },
        { "transform": { "by": { "consumer-1": "producer-2" }, "from": "in", "to": "out" } },
        { "produce": { "to": "in-0", "by": "producer-1", "count": 8, "every": "1s" } }, { "run_for": "10s" }"#;
    scenario("4.4", cluster, steps)
}

#[test]
fn an_error_is_wrong_without_its_reason_and_right_with_it() {
    use ApiKey::{EndTxn, Fetch, Heartbeat, Produce, TxnOffsetCommit};
    // Each error, with a change that gives it a reason.
    let errors = [
        (Produce, ErrorCode::NOT_LEADER_OR_FOLLOWER, Change::OtherBroker),
        (Produce, ErrorCode::UNKNOWN_TOPIC_OR_PARTITION, Change::OtherBroker),
        (Produce, ErrorCode::NOT_ENOUGH_REPLICAS, Change::StrictTopic),
        (Produce, ErrorCode::NOT_ENOUGH_REPLICAS_AFTER_APPEND, Change::StrictTopic),
        (Produce, ErrorCode::MESSAGE_TOO_LARGE, Change::StrictTopic),
        (Produce, ErrorCode::INVALID_PRODUCER_EPOCH, Change::Epoch(-100)),
        (Produce, ErrorCode::OUT_OF_ORDER_SEQUENCE_NUMBER, Change::Beyond),
        (Produce, ErrorCode::UNKNOWN_PRODUCER_ID, Change::OtherBroker),
        (Fetch, ErrorCode::NOT_LEADER_OR_FOLLOWER, Change::OtherBroker),
        (Fetch, ErrorCode::FENCED_LEADER_EPOCH, Change::Epoch(-2)),
        (Fetch, ErrorCode::UNKNOWN_LEADER_EPOCH, Change::Epoch(99)),
        (Fetch, ErrorCode::OFFSET_OUT_OF_RANGE, Change::Beyond),
        (Heartbeat, ErrorCode::NOT_COORDINATOR, Change::OtherBroker),
        (Heartbeat, ErrorCode::REBALANCE_IN_PROGRESS, Change::Epoch(9)),
        (TxnOffsetCommit, ErrorCode::ILLEGAL_GENERATION, Change::Epoch(9)),
        (TxnOffsetCommit, ErrorCode::UNKNOWN_MEMBER_ID, Change::OtherMember),
        (TxnOffsetCommit, ErrorCode::FENCED_INSTANCE_ID, Change::OtherInstance),
        (EndTxn, ErrorCode::NOT_COORDINATOR, Change::OtherBroker),
        (EndTxn, ErrorCode::PRODUCER_FENCED, Change::Epoch(9)),
    ];
    let is_wrong = |world: &World, api, error, change| {
        let server = if matches!(change, Change::OtherBroker) { "broker-1" } else { "broker-0" };
        in_flight(world, api).iter().map(|request| changed(request, change)).any(|request| {
            // An incremental fetch may name no partition.
            let Some(response) = request.error_response(error, 12) else { return false };
            is_unjustified(world, server, &request, response)
        })
    };
    let mut verdicts = errors.map(|_| (false, false));
    watch(&all_clients(), |world| {
        // A leader without any state for a producer has no reason for an error about its epoch or its sequence.
        let has_state = |topic| {
            world
                .checks
                .history
                .get(TopicPartition::new(topic, 0))
                .is_some_and(|log| !log.committed.is_empty())
        };
        for ((api, error, change), (without, with)) in errors.into_iter().zip(&mut verdicts) {
            *without = *without || is_wrong(world, api, error, Change::Nothing);
            *with |= has_state("in") && has_state("out") && is_wrong(world, api, error, change);
        }
    });
    let misjudged =
        Vec::from_iter(errors.iter().zip(verdicts).filter(|(_, verdict)| *verdict != (true, false)));
    assert!(misjudged.is_empty(), "{misjudged:?}");
}

#[test]
fn a_delayed_error_is_right_if_its_reason_has_appeared_since() {
    let steps = r#"{ "produce": { "to": "t-0", "value": "m1" } }, { "run_for": "1s" },
        { "reassign": { "t-0": [2, 1] } }, { "run_for": "1s" }, { "elect_preferred": "t-0" }, { "run_for": "1s" }"#;
    let mut first = None;
    let mut verdicts = Vec::new();
    watch(&scenario("3.9", TWO_REPLICAS, steps), |world| {
        first = first.take().or_else(|| {
            let request = in_flight(world, ApiKey::Produce).pop()?;
            let mut checks = world.checks.clone();
            step(world, &mut checks, "broker-1", Some(&request), None);
            Some((checks, request))
        });
        if let Some((checks, request)) = &first {
            let response = request.error_response(ErrorCode::NOT_LEADER_OR_FOLLOWER, 12);
            verdicts.push(step(world, &mut checks.clone(), "broker-1", None, response).is_some());
        }
    });
    verdicts.dedup();
    assert_eq!(verdicts, [true, false]);
}

#[test]
fn the_end_of_a_leader_epoch_must_be_that_of_the_epoch_cache() {
    let partition = TopicPartition::new("in", 0);
    let is_own = |it: &Request| {
        it.as_fetch().is_some_and(|it| it.partitions.iter().any(|it| it.partition == partition))
    };
    let mut fetch = None;
    let world = watch(&all_clients(), |world| {
        fetch = in_flight(world, ApiKey::Fetch).into_iter().find(is_own).or(fetch.take());
    });
    let is_wrong = |request: Request, response| is_unjustified(&world, "broker-0", &request, response);
    let epoch = LeaderEpoch(0);
    for (offset, has_diverged) in [(8, false), (9, true)] {
        let question = EpochQuestion { partition, current_leader_epoch: None, leader_epoch: epoch };
        let request = OffsetsForLeaderEpochRequest { replica: BrokerId::NONE, partitions: vec![question] };
        let end = EpochEndOffset { leader_epoch: Some(epoch), end_offset: Offset(offset) };
        let response = OffsetsForLeaderEpochResponse { partitions: vec![(partition, Ok(end))] };
        assert_eq!(is_wrong(request.into(), response.into()), has_diverged, "{offset}");

        let Some(Request::Fetch(mut request)) = fetch.clone() else { panic!("the topic is fetched") };
        request.partitions.retain(|it| it.partition == partition);
        request.partitions[0].fetch_offset = Offset(offset);
        request.partitions[0].last_fetched_epoch = Some(epoch);
        let request = Request::Fetch(request);
        let refusal = request.error_response(ErrorCode::OFFSET_OUT_OF_RANGE, 12);
        let Some(Response::Fetch(mut response)) = refusal else { panic!("a fetch has an error response") };
        response.error = None;
        response.partitions[0].error = None;
        response.partitions[0].diverging_epoch = Some(DivergingEpoch { epoch, end_offset: Offset(8) });
        assert_eq!(is_wrong(request, Response::Fetch(response)), !has_diverged, "{offset}");
    }
}

#[test]
fn the_wrong_order_of_wrapped_sequence_numbers_is_a_flaw_of_kafka() {
    let era = Era::parse("4.4").unwrap();
    let path = concat!(env!("CARGO_MANIFEST_DIR"), "/../scenarios/producer/sequence-wraps-during-retry.json");
    let ready = trial::internal::parse::read(std::path::Path::new(path), Some(&era), &[]).unwrap();
    assert_eq!(first_wrong(&Case::of(ready.scenario(), &era, 0)), None);
}

#[test]
fn a_replica_may_be_elected_in_the_change_that_adds_it_to_the_isr() {
    let era = Era::parse("4.4").unwrap();
    let path = concat!(env!("CARGO_MANIFEST_DIR"), "/../scenarios/quorum/eligible-replica-added-again.json");
    let ready = trial::internal::parse::read(std::path::Path::new(path), Some(&era), &[]).unwrap();
    assert_eq!(first_wrong(&Case::of(ready.scenario(), &era, 0)), None);
}

#[test]
fn a_coordinator_may_refuse_the_write_that_finds_its_directory_full() {
    let steps = r#"{ "subscribe": { "by": "consumer-1", "to": "t" } }, { "run_for": "6s" },
        { "log_dir": { "at": "broker-0", "dir": "/a", "fault": "full" } }, { "run_for": "1s" }"#;
    // The failure of the directory with the metadata log halts the broker.
    for metadata in ["/a", "/m"] {
        let cluster = format!(
            r#""brokers": 2, "controllers": 1,
            "settings": {{
              "log.dirs": "/a,/b", "metadata.log.dir": "{metadata}", "group.coordinator.append.linger.ms": 0 }},
            "topics": {{ "t": {{ "assignment": [[1]] }}, "__consumer_offsets": {{ "assignment": [[0, 1]] }} }},
            "clients": {{ "consumer-1": {{ "group.id": "g", "auto.commit.interval.ms": 100 }} }}"#
        );
        assert_eq!(first_wrong(&scenario("4.4", &cluster, steps)), None, "{metadata}");
    }
}

#[test]
fn random_trials_have_no_wrong_trigger() {
    let is_full = std::env::var_os("TRIAL_FULL").is_some();
    for (release, profile) in
        Profile::ALL.into_iter().flat_map(|profile| [("3.9", profile), ("4.4", profile)])
    {
        let era = Era::parse(release).unwrap();
        if profile.check(&era).is_err() {
            continue;
        }
        let question = Question::new(era.clone(), profile);
        for seed in 1..=if is_full { 20 } else { 1 } {
            let case = Case::of(&question.plan(seed).0.scenario, &era, seed);
            assert_eq!(first_wrong(&case), None, "{release} {profile} {seed}");
        }
    }
}
