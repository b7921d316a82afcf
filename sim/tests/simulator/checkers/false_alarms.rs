//! Correct runs that resemble a violation, and in which no property may report one.

use kafka::command::Delivery;
use kafka::consumer::membership::RebalanceEvent;
use kafka::era::Era;
use kafka::messages::Request;
use simulator::causes::case::Case;
use simulator::history::observation::late_heartbeats::LateHeartbeats;
use simulator::language::syntax::source::Source;
use simulator::runner::Budget;
use simulator::simulation::World;
use trial::internal::parse::parse;

const EXPIRY_AT_LOAD: &str = r#"{ "title": "A slow coordinator lets an offset expire in the step in which it loads it",
  "cluster": { "brokers": 3,
    "settings": { "offsets.retention.minutes": 1, "offsets.retention.check.interval.ms": 10,
      "group.initial.rebalance.delay.ms": 0 },
    "topics": { "in": { "assignment": [[0]] }, "__consumer_offsets": { "assignment": REPLICAS } },
    "clients": { "consumer-1": { "group.id": "g", "subscribe": "in" },
      "consumer-2": { "group.id": "h", "subscribe": "in" } } },
  "steps": [
    { "run_for": "1s" }, { "close": "consumer-1" }, { "run_for": "1s" },
    { "step_clock": { "node": "broker-1", "by": "2m" } }, { "slow_cpu": { "node": "broker-1", "factor": 1000 } },
    { "shutdown": "broker-0" }, { "run_for": "2s" }],
  "verdicts": { "4.4": "holds" } }"#;

const DEPOSED_LEADER: &str = r#"{ "title": "A deposed leader acknowledges the offset of an aborted record",
  "cluster": { "brokers": 2, "controllers": 1,
    "topics": { "t": { "assignment": [[0, 1]] }, "__transaction_state": { "assignment": [[1]] } },
    "clients": { "producer-1": {}, "producer-2": { "transactional.id": "a" },
      "consumer-1": { "isolation.level": "read_committed" } } },
  "also_check": ["complete-read"],
  "steps": [
    { "produce": { "by": "producer-1", "to": "t-0", "value": "first" } }, { "run_for": "1s" },
    { "shutdown": "broker-1" }, { "run_for": "5s" },
    { "cut": { "from": "broker-0", "to": ["controller", "broker-1", "producer-2", "consumer-1"] } },
    { "restart": "broker-1" }, { "run_for": "15s" }, { "elect_unclean": "t-0" }, { "run_for": "1s" },
    { "init": "producer-2" }, { "begin": "producer-2" },
    { "produce": { "by": "producer-2", "to": "t-0", "value": "aborted" } }, { "run_until": { "acked": "aborted" } },
    { "abort": "producer-2" },
    { "produce": { "by": "producer-1", "to": "t-0", "value": "late" } }, { "run_until": { "acked": "late" } },
    { "consume": { "by": "consumer-1", "from": "t-0", "start": "earliest" } }, { "run_until": { "read": "first" } },
    { "run_for": "1s" }],
  "verdicts": { "4.4": "holds" } }"#;

fn assert_no_violation(scenario: &str) {
    let parsed = parse(Source::of("case.json", scenario)).unwrap();
    let seed = parsed.scenario.seed.unwrap_or(0);
    let result = Case::of(&parsed.scenario, &Era::parse("4.4").unwrap(), seed).first(false).unwrap().result;
    assert!(result.unmet.is_none(), "the run does not reach its end");
    assert!(result.violations.is_empty(), "{:?}", result.violations);
}

#[test]
fn an_offset_may_expire_in_the_step_that_loads_it() {
    // With two replicas, the new coordinator is alone in the ISR, and commits the tombstone in that step too.
    for replicas in ["[[1, 0], [0, 1]]", "[[1, 0, 2], [0, 1, 2]]"] {
        assert_no_violation(&EXPIRY_AT_LOAD.replace("REPLICAS", replicas));
    }
}

#[test]
fn a_coordinator_may_refuse_to_load_a_damaged_log() {
    assert_no_violation(include_str!("../../suite/kafka/safety_cases/group-second-owner-in-log.json"));
}

#[test]
fn a_consumer_need_not_receive_the_record_of_a_deposed_leader() {
    assert_no_violation(DEPOSED_LEADER);
}

#[test]
fn plans_of_the_guided_search_raise_no_false_alarm() {
    let plans = [
        ("producer-order", include_str!("found_plans/last-producer-epoch.json")),
        ("partition-changes", include_str!("found_plans/unclean-cancellation.json")),
        ("partition-changes", include_str!("found_plans/heartbeat-after-shutdown.json")),
        ("no-silent-gap", include_str!("found_plans/compacted-deleted-topic.json")),
        ("share-stored-state", include_str!("found_plans/uncommitted-share-state.json")),
        ("producer-transactions", include_str!("found_plans/refused-offsets.json")),
        ("offset-unique", include_str!("found_plans/response-of-deleted-topic.json")),
        ("restart-keeps", include_str!("found_plans/unassigned-directory.json")),
        ("complete-read", include_str!("found_plans/send-in-two-batches.json")),
        ("partition-changes", include_str!("found_plans/fenced-broker-in-isr.json")),
        ("candidate-completeness", include_str!("found_plans/cancellation-without-leader.json")),
        ("replication-steps", include_str!("found_plans/truncation-inside-batch.json")),
        ("committed-offset-owner", include_str!("found_plans/late-leave-and-join.json")),
        ("partition-changes", include_str!("found_plans/unfenced-with-failed-directory.json")),
        ("quorum-superset", include_str!("found_plans/leader-leaves-voters.json")),
        ("broker-registrations", include_str!("found_plans/shutdown-after-voter-change.json")),
        ("member-protocol", include_str!("found_plans/restored-subscription.json")),
        ("share-stored-state", include_str!("found_plans/deposed-share-coordinator.json")),
        ("quorum-leadership", include_str!("found_plans/restarted-candidate.json")),
        ("committed-offset-owner", include_str!("found_plans/late-response-during-load.json")),
        ("lost-heartbeat", include_str!("found_plans/fenced-by-late-join.json")),
        ("lost-heartbeat", include_str!("found_plans/fenced-before-next-epoch.json")),
        ("committed-offset-owner", include_str!("found_plans/commit-before-rejoin.json")),
        ("committed-offset-owner", include_str!("found_plans/response-of-deposed-coordinator.json")),
        ("committed-offset-owner", include_str!("found_plans/two-coordinators-in-one-generation.json")),
        ("committed-offset-owner", include_str!("found_plans/commit-before-downgrade.json")),
        ("committed-offset-owner", include_str!("found_plans/commit-before-cooperative-revocation.json")),
        ("coordinator-loads", include_str!("found_plans/tombstone-of-deposed-coordinator.json")),
        ("derived-state", include_str!("found_plans/zeros-in-time-index.json")),
        ("offset-retention", include_str!("found_plans/static-member-adds-topic.json")),
        ("producer-state", include_str!("found_plans/log-restarted-below-its-start.json")),
        ("producer-state", include_str!("found_plans/log-restarted-at-its-start.json")),
        ("producer-transactions", include_str!("found_plans/cancelled-epoch-of-upgrade.json")),
        ("reset-for-cause", include_str!("found_plans/validation-by-leader-of-deleted-topic.json")),
        ("needed-revocation", include_str!("found_plans/reverted-revocation.json")),
        ("writes-succeed", include_str!("found_plans/size-limit-ends-late.json")),
        ("prefix-per-epoch", include_str!("found_plans/first-fetch-of-new-topic.json")),
        ("one-member-per-instance", include_str!("found_plans/late-sync-of-replaced-member.json")),
        ("transaction-log", include_str!("found_plans/marker-before-resignation.json")),
        ("acked-durable", include_str!("found_plans/retention-on-diverged-follower.json")),
        ("coordinator-responses", include_str!("found_plans/coordinator-in-failed-directory.json")),
        ("share-progress", include_str!("found_plans/share-coordinator-is-down.json")),
        ("share-stored-state", include_str!("found_plans/late-load-of-share-coordinator.json")),
        ("acked-durable", include_str!("found_plans/duplicate-acked-before-kill.json")),
        ("acked-durable", include_str!("found_plans/late-ack-of-deleted-topic.json")),
        ("group-epoch-monotone", include_str!("found_plans/group-replaced-in-one-batch.json")),
        ("weak-isr", include_str!("found_plans/compacted-end-after-unclean-election.json")),
        ("share-progress", include_str!("found_plans/lock-expires-on-deposed-leader.json")),
        ("share-start-offset", include_str!("found_plans/uncommitted-load-of-deposed-coordinator.json")),
        ("coordinator-responses", include_str!("found_plans/tombstones-too-large.json")),
        ("compaction-keeps-latest", include_str!("found_plans/compaction-by-deposed-leader.json")),
    ];
    for (property, plan) in plans {
        let scenario = parse(Source::of("found.json", plan)).unwrap().scenario;
        let case = Case::of(&scenario, &Era::parse("4.4").unwrap(), scenario.seed.unwrap_or(0));
        let result = case.first(false).unwrap().result;
        assert!(result.unmet.is_none(), "{}: the run does not reach its end", scenario.title);
        let violations = result.violations;
        assert!(violations.iter().all(|it| it.property != property), "{}: {violations:?}", scenario.title);
    }
}

#[test]
fn a_restarted_quorum_leader_sends_a_snapshot_for_an_epoch_that_it_has_deleted() {
    assert_no_violation(include_str!("found_plans/voter-behind-deleted-epochs.json"));
}

#[test]
fn a_controller_that_is_no_voter_starts_no_election() {
    assert_no_violation(include_str!("found_plans/removed-voter-grants-vote.json"));
}

#[test]
fn a_commit_at_the_end_of_the_run_need_not_be_complete() {
    assert_no_violation(
        r#"{ "title": "The run ends while a marker is on its way",
          "cluster": { "brokers": 2, "clients": { "producer-1": { "transactional.id": "a" } },
            "topics": { "t": { "assignment": [[1]] }, "__transaction_state": { "assignment": [[0, 1]] } } },
          "also_check": ["operations-finish"],
          "steps": [
            { "init": "producer-1" }, { "run_for": "3m" }, { "begin": "producer-1" },
            { "produce": { "to": "t-0", "value": "m1" } }, { "commit": "producer-1" },
            { "run_until": { "transaction": { "id": "a", "is": "PrepareCommit" } } }],
          "verdicts": { "4.4": "holds" } }"#,
    );
}

#[test]
fn the_loss_of_the_first_segment_is_judged_like_that_of_a_later_one() {
    let story = include_str!("../../../../scenarios/log/segment-lost-in-swap.json");
    let mut written: serde_json::Value =
        serde_json::from_str(&story.replace("\"bytes_at_most\": 300", "\"bytes_at_most\": 200")).unwrap();
    // These steps fill the segment before the one that is lost.
    written["steps"].as_array_mut().unwrap().drain(..4);
    let scenario = parse(Source::of("first.json", &written.to_string())).unwrap().scenario;
    let result = Case::of(&scenario, &Era::parse("4.4").unwrap(), 1).first(false).unwrap().result;
    assert_eq!(result.verdict.violates, ["restart-keeps"]);
    assert_eq!(Vec::from_iter(result.audit.losses().map(|(record, _)| &*record.name)), ["m2"]);
}

#[test]
fn races_with_the_requests_of_a_zookeeper_controller_are_no_violations() {
    for (release, plan) in [
        ("2.5.0", include_str!("found_plans/isr-grows-during-cancellation.json")),
        ("2.7.2", include_str!("found_plans/stop-of-absent-replica.json")),
    ] {
        let scenario = parse(Source::of("found.json", plan)).unwrap().scenario;
        let case = Case::of(&scenario, &Era::parse(release).unwrap(), scenario.seed.unwrap());
        let violations = case.first(false).unwrap().result.violations;
        assert!(violations.is_empty(), "{release}: {violations:?}");
    }
}

#[test]
fn only_its_own_coordinator_excuses_a_share_group() {
    let story = include_str!("../../../../scenarios/share-groups/big-abort.json");
    let own = kafka::coordinator::partition_for("workers", 2) as usize;
    for (down, is_reported) in [(own, false), (1 - own, true)] {
        let mut written: serde_json::Value = serde_json::from_str(story).unwrap();
        let mut assignment = [[0], [0]];
        assignment[down] = [3];
        written["cluster"]["brokers"] = 4.into();
        written["cluster"]["topics"]["__consumer_offsets"]["assignment"] = serde_json::json!(assignment);
        written["steps"].as_array_mut().unwrap().push(serde_json::json!({ "kill": "broker-3" }));
        let scenario = parse(Source::of("down.json", &written.to_string())).unwrap().scenario;
        let result = Case::of(&scenario, &Era::parse("4.4").unwrap(), 0).first(false).unwrap().result;
        assert!(result.unmet.is_none());
        assert_eq!(result.violations.iter().any(|it| it.property == "share-progress"), is_reported);
    }
}

#[test]
fn the_offset_of_a_deleted_topic_excuses_no_later_commit_of_the_same_offset() {
    let written = r#"{ "title": "A group reaches the offset of a deleted topic in its successor",
      "cluster": { "brokers": 1, "topics": { "t": { "assignment": [[0]] } },
        "settings": { "offsets.topic.num.partitions": 1, "group.initial.rebalance.delay.ms": 0,
          "auto.create.topics.enable": false },
        "clients": { "producer-1": {},
          "consumer-1": { "group.id": "g", "subscribe": "t", "auto.offset.reset": "earliest",
            "enable.auto.commit": false, "commits": "before-work", "processing": "1s" } } },
      "steps": [
        { "produce": { "to": "t-0", "values": ["m1", "m2"] } }, { "run_for": "5s" },
        { "expect": { "committed": { "group": "g", "of": "t-0", "is": 2 } } },
        { "delete_topic": { "topic": "t" } }, { "run_for": "1s" },
        { "create_topic": { "topic": "t", "assignment": [[0]] } }, { "run_for": "1s" },
        { "produce": { "to": "t-0", "value": "m3" } }, { "run_for": "10s" },
        { "expect": { "committed": { "group": "g", "of": "t-0", "is": 1 } } },
        { "produce": { "to": "t-0", "value": "m4" } },
        { "run_until": { "committed": { "group": "g", "of": "t-0", "is": 2 } } },
        { "kill": "consumer-1" }, { "run_for": "1s" }],
      "verdicts": { "4.4": "holds" } }"#;
    let scenario = parse(Source::of("again.json", written)).unwrap().scenario;
    let result = Case::of(&scenario, &Era::parse("4.4").unwrap(), 0).first(false).unwrap().result;
    assert!(result.unmet.is_none());
    assert_eq!(result.verdict.violates, ["at-least-once"]);
}

#[test]
fn the_listed_epoch_of_a_deleted_topic_does_not_stop_a_consumer() {
    // The consumer of real Kafka 4.4.0 reads the record too.
    assert_no_violation(include_str!("found_plans/late-offset-of-deleted-topic.json"));
}

#[test]
fn the_cleaner_applies_a_deleted_tombstone_before_2_3_1() {
    let plan = include_str!("found_plans/deleted-tombstone-before-2.3.1.json");
    let scenario = parse(Source::of("found.json", plan)).unwrap().scenario;
    for (release, is_skipped) in [("2.3.0", false), ("2.3.1", true)] {
        let result = Case::of(&scenario, &Era::parse(release).unwrap(), 0).first(false).unwrap().result;
        assert_eq!(result.violations.iter().any(|it| it.property == "compaction-keeps-latest"), is_skipped);
    }
}

#[test]
fn a_late_request_to_join_or_to_leave_may_take_a_partition_from_its_member() {
    assert_no_violation(include_str!("found_plans/late-leave-releases-partition.json"));
    assert_no_violation(include_str!("found_plans/late-join-during-revocation.json"));
}

#[test]
fn a_static_member_keeps_its_old_id_if_the_write_of_the_new_one_times_out() {
    assert_no_violation(include_str!("found_plans/static-member-id-times-out.json"));
}

#[test]
fn a_late_request_to_join_does_not_excuse_the_next_process_of_its_consumer() {
    let written = r#"{ "title": "A member restarts",
      "cluster": { "brokers": 1, "topics": { "t": { "assignment": [[0]] } },
        "clients": { "consumer-1": { "group.id": "g", "group.protocol": "consumer" } } },
      "steps": [
        { "subscribe": { "by": "consumer-1", "to": "t" } }, { "run_for": "10s" },
        { "kill": "consumer-1" }, { "restart": "consumer-1" }, { "run_for": "1m" }],
      "verdicts": { "4.4": "holds" } }"#;
    let scenario = parse(Source::of("restart.json", written)).unwrap().scenario;
    let case = Case::of(&scenario, &Era::parse("4.4").unwrap(), 0);
    let mut late = LateHeartbeats::default();
    let mut first_join = None;
    let mut excused = Vec::new();
    case.watched(Budget::default(), &mut |world: &World| {
        world.under_way(&mut |request| {
            if let Request::ConsumerGroupHeartbeat(_) = request {
                first_join.get_or_insert_with(|| request.clone());
            }
        });
        for (node, delivery) in world.deliveries() {
            if let Delivery::Rebalanced(RebalanceEvent::Assigned(added)) = delivery
                && let Some(partition) = added.first()
            {
                late.on_delivery(*node, delivery, &world.nodes);
                late.on_request(*node, first_join.as_ref().unwrap(), &world.nodes);
                excused.push(late.has_released(*node, *partition));
            }
        }
        true
    });
    assert_eq!(excused, [true, false]);
}

#[test]
fn the_only_replica_may_lose_its_records_with_its_log_directory() {
    assert_no_violation(include_str!("found_plans/only-replica-without-directory.json"));
}

#[test]
fn a_producer_gets_its_id_from_a_broker_that_was_registering_again() {
    assert_no_violation(include_str!("found_plans/producer-id-without-broker-epoch.json"));
}

#[test]
fn a_voter_that_keeps_its_log_in_a_power_loss_keeps_its_directory_id() {
    let plan = include_str!("found_plans/power-loss-after-kraft-upgrade.json");
    let scenario = parse(Source::of("found.json", plan)).unwrap().scenario;
    for seed in 0..8 {
        let result = Case::of(&scenario, &Era::parse("4.4").unwrap(), seed).first(false).unwrap().result;
        assert!(result.unmet.is_none(), "the voter does not elect itself with seed {seed}");
    }
}
