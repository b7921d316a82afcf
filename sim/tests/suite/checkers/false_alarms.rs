//! Tests five kinds of correct behaviour that the property checkers must not report as a violation:
//!
//! - a consume-transform-produce loop (`transform`) with slow processing,
//! - a static group member that restarts in a new process,
//! - operator commands that have caused false alarms in randomly generated test runs,
//! - records and offsets that compaction, expiry or a power failure has removed,
//! - records that a change of leader has removed, as the settings allow.

use simulator::language::syntax::source::Source;
use simulator::runner::run;
use simulator::runner::validation::validate;
use trial::internal::parse::parse;

/// Runs a scenario in each release listed in its `verdicts`, and returns the violated properties. Panics if a step or
/// an expectation fails.
pub fn violations(text: &str) -> Vec<String> {
    let parsed = parse(Source::of("case.json", text)).unwrap_or_else(|problem| panic!("{problem}\n{text}"));
    let ready = validate(parsed, None, &[]).unwrap_or_else(|problem| panic!("{problem}"));
    let mut violated = Vec::new();
    for era in &ready.eras {
        let result = run(&ready, era, 1, false).unwrap_or_else(|aborted| panic!("{}", aborted.problem));
        assert!(result.not_reached.is_empty(), "{era}: {}\n{text}", result.not_reached[0]);
        violated.extend(result.verdict.violates);
    }
    violated
}

/// Returns a scenario in which a consume-transform-produce loop processes three records, with the given consumer
/// options and transaction timeout. `consumer-1` reads the results.
fn transform(consumer: &str, timeout: u32, steps: &str) -> String {
    format!(
        r#"{{ "title": "A transform", "cluster": {{ "brokers": 3,
        "settings": {{ "offsets.topic.num.partitions": 1, "transaction.state.log.num.partitions": 1,
            "group.initial.rebalance.delay.ms": 0,
            "transaction.abort.timed.out.transaction.cleanup.interval.ms": 500 }},
        "topics": {{ "in": {{ "replication-factor": 3 }}, "out": {{ "replication-factor": 3 }} }},
        "consumers": {{ "isolation.level": "read_committed", "auto.offset.reset": "earliest" }},
        "clients": {{ "producer-1": {{}},
            "producer-2": {{ "transactional.id": "a", "transaction.timeout.ms": {timeout} }},
            "consumer-1": {{ "assign": "out-0" }},
            "consumer-2": {{ "group.id": "g", "enable.auto.commit": false, {consumer} }} }} }},
        "steps": [
            {{ "transform": {{ "by": {{ "consumer-2": "producer-2" }}, "from": "in", "to": "out-0" }} }},
            {{ "run_until": {{ "owns": {{ "by": "consumer-2", "count": 1 }} }} }},
            {{ "produce": {{ "to": "in-0", "values": ["m1", "m2", "m3"], "by": "producer-1" }} }},
            {steps} ],
        "verdicts": {{ "2.8": "holds", "4.4": "holds" }} }}"#
    )
}

const IS_READ: &str = r#"{ "read": { "value": "m3'", "by": "consumer-1" } }"#;

#[test]
fn a_transform_commits_after_its_work() {
    for (options, work) in [
        (r#""processing": "3s""#, 9),
        (r#""processing": "3s", "once_per_key": true"#, 9),
        (r#""processing": "3s", "threads": 2"#, 6),
        // A worker thread processes the records, so the consumer keeps polling and stays in its group.
        (r#""processing": "3s", "threads": 1, "pauses": true, "max.poll.interval.ms": 4000"#, 9),
    ] {
        let steps = format!(
            r#"{{ "run_for": "{work}s" }},
            {{ "expect": [{{ "transaction": {{ "id": "a", "is": "Ongoing" }} }}, {{ "not": {IS_READ} }}] }},
            {{ "run_for": "1s" }},
            {{ "expect": [{{ "committed": {{ "group": "g", "of": "in-0", "is": 3 }} }}, {IS_READ}] }}"#
        );
        assert_eq!(violations(&transform(options, 60_000, &steps)), [""; 0], "{options}");
    }
}

#[test]
fn a_transform_that_is_killed_during_its_work_does_it_again() {
    let steps = format!(
        r#"{{ "run_for": "4s" }}, {{ "kill": "consumer-2" }}, {{ "run_for": "1s" }}, {{ "restart": "consumer-2" }},
        {{ "run_until": {IS_READ} }}"#
    );
    let options = r#""processing": "3s", "session.timeout.ms": 6000"#;
    assert_eq!(violations(&transform(options, 60_000, &steps)), [""; 0]);
}

#[test]
fn slow_work_exceeds_the_transaction_timeout_and_the_poll_interval() {
    let steps = format!(
        r#"{{ "run_for": "12s" }},
        {{ "expect": [{{ "not": {{ "committed": {{ "group": "g", "of": "in-0" }} }} }}, {{ "not": {IS_READ} }}] }}"#
    );
    for (options, timeout) in
        [(r#""processing": "3s""#, 2_000), (r#""processing": "3s", "max.poll.interval.ms": 4000"#, 60_000)]
    {
        assert_eq!(violations(&transform(options, timeout, &steps)), [""; 0], "{options}");
    }
}

#[test]
fn a_transform_that_commits_before_its_work_loses_records() {
    let steps = r#"{ "run_for": "4s" }, { "kill": "consumer-2" }, { "run_for": "1s" }"#;
    let found = violations(&transform(r#""processing": "3s", "commits": "before-work""#, 60_000, steps));
    assert!(found.iter().any(|property| property == "at-least-once"), "{found:?}");
}

#[test]
fn an_application_spends_no_time_on_transaction_markers() {
    let text = r#"{ "title": "Two transactions", "cluster": { "brokers": 1,
        "settings": { "offsets.topic.num.partitions": 1, "transaction.state.log.num.partitions": 1,
            "group.initial.rebalance.delay.ms": 0 },
        "topics": { "in": {} },
        "clients": { "producer-1": { "transactional.id": "a" },
            "consumer-1": { "group.id": "g", "auto.offset.reset": "earliest", "isolation.level": "read_committed",
                "enable.auto.commit": false, "commits": "after-work", "processing": "3s" } } },
        "steps": [
            { "init": "producer-1" }, { "run_for": "2s" },
            { "begin": "producer-1" }, { "produce": { "to": "in-0", "value": "m1", "by": "producer-1" } },
            { "run_for": "1s" }, { "abort": "producer-1" }, { "run_for": "1s" },
            { "begin": "producer-1" }, { "produce": { "to": "in-0", "value": "m2", "by": "producer-1" } },
            { "run_for": "1s" }, { "commit": "producer-1" }, { "run_for": "1s" },
            { "subscribe": { "by": "consumer-1", "to": "in" } },
            { "run_until": { "committed": { "group": "g", "of": "in-0", "is": 4 }, "within": "5s" } } ],
        "verdicts": { "2.8": "holds", "4.4": "holds" } }"#;
    assert_eq!(violations(text), [""; 0]);
}

#[test]
fn the_new_process_of_a_static_member_may_commit() {
    for (old_process, topics) in [
        ("", r#""t""#),
        ("", r#"["t", "u"]"#),
        (r#"{ "kill": "consumer-1" },"#, r#""t""#),
        (r#"{ "close": "consumer-1" }, { "run_for": "1s" },"#, r#"["t", "u"]"#),
    ] {
        let text = format!(
            r#"{{ "title": "A rolling update", "cluster": {{ "brokers": 3,
            "settings": {{ "offsets.topic.num.partitions": 1 }},
            "topics": {{ "t": {{ "replication-factor": 3 }}, "u": {{ "replication-factor": 3 }} }},
            "consumers": {{ "group.id": "g", "group.instance.id": "pod-0", "auto.offset.reset": "earliest" }},
            "clients": {{ "consumer-1": {{ "subscribe": "t" }}, "consumer-2": {{}} }} }},
            "steps": [
                {{ "run_until": {{ "owns": {{ "by": "consumer-1", "count": 1 }} }} }},
                {old_process}
                {{ "subscribe": {{ "by": "consumer-2", "to": {topics} }} }},
                {{ "run_for": "10s" }},
                {{ "produce": {{ "to": "t-0", "value": "m1" }} }},
                {{ "run_until": {{ "committed": {{ "group": "g", "of": "t-0", "is": 1 }} }} }},
                {{ "run_for": "1s" }},
                {{ "expect": {{ "read": {{ "value": "m1", "by": "consumer-2" }} }} }} ],
            "verdicts": {{ "2.4": "holds", "3.9": "holds", "4.4": "holds" }} }}"#
        );
        assert_eq!(violations(&text), [""; 0], "{old_process} {topics}");
    }
}

#[test]
fn a_removed_setting_is_the_same_in_the_metadata_log_and_in_a_snapshot() {
    let text = r#"{ "title": "A setting is removed", "cluster": { "brokers": 2,
        "settings": { "metadata.log.max.record.bytes.between.snapshots": 1000 }, "topics": { "t": {} } },
        "also_check": ["metadata-arrives"],
        "steps": [
            { "set_broker": { "broker": "broker-0", "settings": { "log.roll.ms": 1000 } } },
            { "set_broker": { "broker": "broker-0", "settings": { "log.roll.ms": null } } },
            { "run_for": "20s" }, { "kill": "broker-1" }, { "restart": "broker-1" }, { "run_for": "20s" } ],
        "verdicts": { "4.4": "holds" } }"#;
    assert_eq!(violations(text), [""; 0]);
}

#[test]
fn the_target_of_a_cancelled_reassignment_need_not_join_the_isr() {
    let text = r#"{ "title": "A reassignment is cancelled", "cluster": { "brokers": 3,
        "topics": { "t": { "assignment": [[1, 0]] } } },
        "also_check": ["isr-refills"],
        "steps": [
            { "hold": { "api": "Fetch", "from": "broker-2" } },
            { "reassign": { "t-0": [2, 1] } }, { "run_for": "1s" }, { "cancel_reassignment": "t-0" },
            { "release": "all" }, { "run_for": "20s" } ],
        "verdicts": { "2.8": "holds", "3.9": "holds" } }"#;
    assert_eq!(violations(text), [""; 0]);
}

#[test]
fn a_topic_can_be_created_again_with_fewer_partitions() {
    let text = r#"{ "title": "A smaller topic", "cluster": { "brokers": 1, "topics": { "t": { "partitions": 2 } } },
        "steps": [
            { "produce": { "to": "t-1", "value": "m1" } }, { "run_until": { "acked": "m1" } },
            { "delete_topic": { "topic": "t" } }, { "run_for": "1s" }, { "create_topic": { "topic": "t" } } ],
        "verdicts": { "4.4": "holds" } }"#;
    assert_eq!(violations(text), [""; 0]);
}

#[test]
fn a_broker_that_keeps_settings_of_a_deleted_topic_is_reported_only_if_the_topic_exists_again() {
    let create = r#"{ "create_topic": { "topic": "t" } },"#;
    for (between, expected) in [("", &[][..]), (create, &["metadata-arrives"][..])] {
        let text = format!(
            r#"{{ "title": "A restart after a deletion", "cluster": {{ "brokers": 2,
            "topics": {{ "t": {{ "flush.messages": 1 }} }} }},
            "also_check": ["metadata-arrives"],
            "steps": [
                {{ "delete_topic": {{ "topic": "t" }} }}, {between}
                {{ "kill": "broker-1" }}, {{ "restart": "broker-1" }}, {{ "run_for": "20s" }} ],
            "verdicts": {{ "4.4": "holds" }} }}"#
        );
        assert_eq!(violations(&text), expected, "{between}");
    }
}

#[test]
fn a_fetch_of_an_older_segment_does_not_wait_for_min_bytes() {
    let text = r#"{ "title": "Small segments", "cluster": { "brokers": 1, "topics": { "t": { "segment.bytes": 100 } },
        "clients": { "consumer-1": { "fetch.min.bytes": 5000, "fetch.max.wait.ms": 4000 } } },
        "steps": [
            { "produce": { "to": "t-0", "values": ["m1", "m2", "m3", "m4"], "every": "100ms" } }, { "run_for": "1s" },
            { "consume": { "from": "t-0", "start": "earliest" } }, { "run_for": "1s" },
            { "expect": [
                { "read": { "value": "m3", "by": "consumer-1" } },
                { "not": { "read": { "value": "m4", "by": "consumer-1" } } } ] } ],
        "verdicts": { "2.8": "holds", "3.9": "holds" } }"#;
    assert_eq!(violations(text), [""; 0]);
}

#[test]
fn a_member_may_commit_the_position_of_a_seek_before_it_polls_a_record() {
    let text = r#"{ "title": "A commit after a seek", "cluster": { "brokers": 1,
        "settings": { "offsets.topic.num.partitions": 1, "offsets.topic.replication.factor": 1,
            "group.initial.rebalance.delay.ms": 0 },
        "topics": { "t": {} },
        "clients": { "consumer-1": { "subscribe": "t", "group.id": "g", "auto.offset.reset": "earliest",
            "auto.commit.interval.ms": 500 } } },
        "steps": [
            { "produce": { "to": "t-0", "value": "m1" } },
            { "run_until": { "read": { "value": "m1", "by": "consumer-1" } } },
            { "stop_polling": "consumer-1" },
            { "produce": { "to": "t-0", "value": "m2" } }, { "run_until": { "acked": "m2" } },
            { "seek": { "by": "consumer-1", "of": "t-0", "to": "latest" } },
            { "poll_again": "consumer-1" }, { "run_for": "3s" },
            { "expect": [
                { "committed": { "group": "g", "of": "t-0", "is": 2 } },
                { "not": { "read": { "value": "m2", "by": "consumer-1" } } } ] } ],
        "verdicts": { "2.8": "holds", "4.4": "holds" } }"#;
    assert_eq!(violations(text), [""; 0]);
}

#[test]
fn a_consumer_refreshes_metadata_that_lacks_its_preferred_read_replica() {
    let text = r#"{ "title": "A preferred read replica that is not in the metadata", "cluster": {
        "brokers": { "broker-0": { "broker.rack": "west" }, "broker-1": { "broker.rack": "east" } },
        "settings": { "replica.selector.class": "org.apache.kafka.common.replica.RackAwareReplicaSelector" },
        "topics": { "t": { "assignment": [[0, 1]] } },
        "clients": { "consumer-1": { "client.rack": "east" } } },
        "steps": [
            { "kill": "broker-1" }, { "run_for": "40s" },
            { "consume": { "from": "t-0", "start": "earliest" } }, { "run_for": "1s" },
            { "restart": "broker-1" }, { "run_for": "10s" },
            { "produce": { "to": "t-0", "value": "m1" } }, { "run_for": "2s" },
            { "expect": { "read": { "value": "m1", "by": "consumer-1" } } } ],
        "verdicts": { "3.9": "holds", "4.4": "holds" } }"#;
    assert_eq!(violations(text), [""; 0]);
}

#[test]
fn a_value_that_was_compacted_too_early_may_have_a_committed_successor() {
    let text = r#"{ "title": "A new leader replaces the value", "cluster": { "brokers": 3, "controller_at": "broker-2",
        "settings": { "log.cleaner.backoff.ms": 1000, "replica.lag.time.max.ms": 30000 },
        "topics": { "t": { "assignment": [[0, 1]], "cleanup.policy": "compact", "segment.ms": 500,
            "min.cleanable.dirty.ratio": "0.01", "delete.retention.ms": 60000 } },
        "clients": { "producer-1": { "acks": "all" }, "producer-2": { "acks": 1, "enable.idempotence": false } } },
        "steps": [
            { "produce": { "to": "t-0", "key": "a", "value": "m1", "by": "producer-1" } }, { "run_for": "1s" },
            { "hold": { "api": "Fetch", "from": "broker-1", "to": "broker-0" } }, { "run_for": "1s" },
            { "produce": { "to": "t-0", "key": "a", "value": "m2", "by": "producer-2" } }, { "run_for": "1s" },
            { "produce": { "to": "t-0", "key": "b", "value": "m3", "by": "producer-2" } }, { "run_for": "3s" },
            { "kill": "broker-0" }, { "run_until": { "isr": { "of": "t-0", "is": ["broker-1"] } } },
            { "produce": { "to": "t-0", "key": "a", "value": "m4", "by": "producer-1" } }, { "run_for": "1s" },
            { "produce": { "to": "t-0", "key": "b", "value": "m5", "by": "producer-1" } }, { "run_for": "3s" },
            { "restart": "broker-0" },
            { "run_until": { "isr": { "of": "t-0", "is": ["broker-0", "broker-1"] } } } ],
        "verdicts": { "2.8": "holds" } }"#;
    assert_eq!(violations(text), [""; 0]);
}

#[test]
fn a_tombstone_may_expire_while_its_key_has_an_uncommitted_record() {
    let text = r#"{ "title": "A tombstone expires", "cluster": { "brokers": 3, "controller_at": "broker-2",
        "settings": { "log.cleaner.backoff.ms": 1000, "replica.lag.time.max.ms": 30000 },
        "topics": { "t": { "assignment": [[0, 1]], "cleanup.policy": "compact", "segment.ms": 500,
            "min.cleanable.dirty.ratio": "0.01", "delete.retention.ms": 6000, "min.compaction.lag.ms": 6000 } },
        "clients": { "producer-1": { "acks": "all" }, "producer-2": { "acks": 1, "enable.idempotence": false } } },
        "steps": [
            { "produce": { "to": "t-0", "key": "a", "value": null, "by": "producer-1" } }, { "run_for": "1s" },
            { "produce": { "to": "t-0", "key": "b", "value": "m1", "by": "producer-1" } }, { "run_for": "8s" },
            { "produce": { "to": "t-0", "key": "c", "value": "m2", "by": "producer-1" } }, { "run_for": "1s" },
            { "produce": { "to": "t-0", "key": "c", "value": "m3", "by": "producer-1" } }, { "run_for": "1s" },
            { "hold": { "api": "Fetch", "from": "broker-1", "to": "broker-0" } }, { "run_for": "1s" },
            { "produce": { "to": "t-0", "key": "a", "value": "m4", "by": "producer-2" } }, { "run_for": "9s" },
            { "kill": "broker-0" }, { "run_until": { "isr": { "of": "t-0", "is": ["broker-1"] } } },
            { "restart": "broker-0" },
            { "run_until": { "isr": { "of": "t-0", "is": ["broker-0", "broker-1"] } } } ],
        "verdicts": { "4.4": "holds" } }"#;
    assert_eq!(violations(text), [""; 0]);
}

#[test]
fn the_offsets_of_a_committed_transaction_may_expire() {
    let text = r#"{ "title": "Offsets expire", "cluster": { "brokers": 3, "controller_at": "broker-2",
        "topics": { "t": { "assignment": [[2]] },
            "__transaction_state": { "assignment": [[2]], "cleanup.policy": "compact", "min.insync.replicas": 1 },
            "__consumer_offsets": { "assignment": [[0]], "cleanup.policy": "compact" } },
        "clients": { "producer-1": { "transactional.id": "a" } } },
        "steps": [
            { "init": "producer-1" }, { "run_for": "2s" }, { "begin": "producer-1" },
            { "send_offsets": { "by": "producer-1", "group": "g", "offsets": { "t-0": 2 } } }, { "run_for": "2s" },
            { "commit": "producer-1" }, { "run_for": "1s" },
            { "expect": { "committed": { "group": "g", "of": "t-0", "is": 2 } } },
            { "age": "8d" }, { "run_for": "11m" },
            { "expect": { "not": { "committed": { "group": "g", "of": "t-0", "is": 2 } } } } ],
        "verdicts": { "2.8": "holds" } }"#;
    assert_eq!(violations(text), [""; 0]);
}

#[test]
fn a_coordinator_that_lost_a_commit_marker_has_pending_offsets() {
    let text = r#"{ "title": "A commit marker is lost", "cluster": { "brokers": 3, "controller_at": "broker-2",
        "topics": { "t": { "assignment": [[2]] },
            "__transaction_state": { "assignment": [[2]], "cleanup.policy": "compact", "min.insync.replicas": 1 },
            "__consumer_offsets": { "assignment": [[0]], "cleanup.policy": "compact" } },
        "clients": { "producer-1": { "transactional.id": "a" } } },
        "steps": [
            { "init": "producer-1" }, { "run_for": "2s" }, { "begin": "producer-1" },
            { "send_offsets": { "by": "producer-1", "group": "g", "offsets": { "t-0": 2 } } }, { "run_for": "2s" },
            { "disk": { "at": "broker-0", "fault": "written_back" } },
            { "commit": "producer-1" }, { "run_for": "1s" },
            { "expect": { "committed": { "group": "g", "of": "t-0", "is": 2 } } },
            { "power_off": "broker-0" }, { "run_for": "20s" }, { "restart": "broker-0" }, { "run_for": "5s" },
            { "expect": { "not": { "committed": { "group": "g", "of": "t-0", "is": 2 } } } } ],
        "verdicts": { "2.8": "holds" } }"#;
    assert_eq!(violations(text), [""; 0]);
}

#[test]
fn a_follower_may_start_its_log_inside_a_batch_that_compaction_has_removed() {
    let text = r#"{ "title": "The log starts inside a compacted batch", "cluster": { "brokers": 3, "controller_at": "broker-2",
        "settings": { "log.cleaner.backoff.ms": 1000 },
        "topics": { "t": { "assignment": [[0, 1]], "cleanup.policy": "compact,delete", "segment.ms": 500,
            "min.cleanable.dirty.ratio": "0.01" } },
        "clients": { "producer-1": { "acks": "all", "linger.ms": 100 } } },
        "steps": [
            { "shutdown": "broker-1" }, { "run_for": "3s" },
            { "produce": { "to": "t-0", "key": "a", "values": ["m1", "m2", "m3"] } }, { "run_for": "1s" },
            { "delete_records": { "of": "t-0", "before": 1 } }, { "run_for": "1s" },
            { "produce": { "to": "t-0", "key": "a", "values": ["m4", "m5", "m6"], "every": "1s" } }, { "run_for": "8s" },
            { "restart": "broker-1" },
            { "run_until": { "isr": { "of": "t-0", "is": ["broker-0", "broker-1"] } } },
            { "produce": { "to": "t-0", "key": "b", "value": "m7" } }, { "run_for": "1s" } ],
        "verdicts": { "2.8": "holds", "4.4": "holds" } }"#;
    assert_eq!(violations(text), [""; 0]);
}

#[test]
fn a_round_of_compaction_may_finish_with_an_earlier_delete_retention() {
    let text = r#"{ "title": "The setting is raised during a round", "cluster": { "brokers": 1,
        "settings": { "log.cleaner.backoff.ms": 1000 },
        "topics": { "t": { "assignment": [[0]], "cleanup.policy": "compact", "segment.ms": 500,
            "min.cleanable.dirty.ratio": "0.01", "delete.retention.ms": 1000 } } },
        "steps": [
            { "produce": { "to": "t-0", "key": "a", "value": null } }, { "run_for": "600ms" },
            { "produce": { "to": "t-0", "key": "b", "value": "m1" } }, { "run_for": "DELAYms" },
            { "set": { "topic": "t", "settings": { "delete.retention.ms": 3600000 } } }, { "run_for": "2s" } ],
        "verdicts": { "4.4": "holds" } }"#;
    // `delete.retention.ms` must change while the log cleaner is compacting the log. Compaction takes only a few
    // milliseconds, so repeat the run with a range of delays before the change.
    for delay in 376..=382 {
        assert_eq!(violations(&text.replace("DELAY", &delay.to_string())), [""; 0], "{delay} ms");
    }
}

/// Returns a scenario with two brokers whose default allows unclean elections.
fn with_unclean_elections(steps: &str) -> String {
    format!(
        r#"{{ "title": "Unclean elections", "cluster": {{ "brokers": 2, "controllers": 1,
        "settings": {{ "unclean.leader.election.enable": true, "broker.session.timeout.ms": 3000,
            "broker.heartbeat.interval.ms": 500 }},
        "topics": {{ "t": {{ "assignment": [[0, 1]] }} }} }},
        "steps": [{steps}], "verdicts": {{ "4.4": "holds" }} }}"#
    )
}

#[test]
fn an_unclean_election_is_allowed_while_all_brokers_are_down() {
    let steps = r#"{ "produce": { "to": "t-0", "value": "m1" } }, { "run_until": { "acked": "m1" } },
        { "reassign": { "t-0": [0] } }, { "run_for": "1s" }, { "kill": "broker-0" },
        { "reassign": { "t-0": [1] } }, { "run_for": "1500ms" }, { "kill": "broker-1" },
        { "fence": "broker-0" }, { "run_for": "100ms" }, { "expect": { "state": { "of": "t-0", "leader": 1 } } },
        { "restart": "broker-0" }, { "restart": "broker-1" }, { "run_for": "10s" }"#;
    assert_eq!(violations(&with_unclean_elections(steps)), [""; 0]);
}

#[test]
fn an_uncleanly_elected_broker_may_learn_of_its_election_after_it_was_fenced() {
    let steps = r#"{ "kill": "broker-1" }, { "fence": "broker-1" },
        { "produce": { "to": "t-0", "value": "m1" } }, { "run_until": { "acked": "m1" } },
        { "kill": "broker-0" }, { "fence": "broker-0" }, { "restart": "broker-1" },
        { "run_until": { "state": { "of": "t-0", "leader": 1 } } }, { "pause": "broker-1" }, { "run_for": "100ms" },
        { "cut": { "from": "broker-1", "to": "controller-101" } }, { "fence": "broker-1" }, { "run_for": "100ms" },
        { "resume": "broker-1" }, { "consume": { "from": "t-0", "start": "earliest" } },
        { "produce": { "to": "t-0", "values": ["m2", "m3"], "every": "1s" } }, { "run_until": { "read": "m3" } }"#;
    assert_eq!(violations(&with_unclean_elections(steps)), [""; 0]);
}

#[test]
fn a_full_disk_may_interrupt_the_truncation_of_a_follower() {
    let steps = r#"{ "hold": { "api": "Fetch", "from": "broker-1", "to": "broker-0", "response": true } },
        { "produce": { "to": "t-0", "value": "m1", "acks": 1 } }, { "run_until": { "acked": "m1" } },
        { "hold": { "api": "Fetch", "from": "broker-0", "to": "broker-1" } }, { "fence": "broker-0" },
        { "run_for": "1s" }, { "disk": { "at": "broker-0", "fault": "full" } }, { "release": "all" },
        { "run_for": "2s" }, { "disk": { "at": "broker-0", "fault": "repaired" } }, { "restart": "broker-0" },
        { "run_for": "10s" }"#;
    assert_eq!(violations(&with_unclean_elections(steps)), [""; 0]);
}

#[test]
fn a_deposed_leader_may_delete_its_replica_before_its_acknowledgement_arrives() {
    let steps = r#"{ "produce": { "to": "t-0", "value": "m1" } }, { "run_until": { "acked": "m1" } },
        { "cut": { "from": "broker-1", "to": "broker-0" } }, { "fence": "broker-1" }, { "run_for": "2s" },
        { "cut": { "from": "broker-0", "to": "controller-101" } }, { "fence": "broker-0" },
        { "run_until": { "leader": { "of": "t-0", "is": "broker-1" } } },
        { "hold": { "api": "Produce", "response": true } }, { "produce": { "to": "t-0", "value": "m2" } },
        { "reassign": { "t-0": [1] } }, { "run_for": "1s" }, { "heal": { "from": "broker-0", "to": "controller-101" } },
        { "run_for": "5s" }, { "release": "all" }, { "run_until": { "acked": "m2" } }"#;
    assert_eq!(violations(&with_unclean_elections(steps)), [""; 0]);
}

#[test]
fn a_deposed_leader_may_delete_its_replica_before_its_end_offset_arrives() {
    let steps = r#"{ "produce": { "to": "t-0", "value": "m1" } }, { "run_until": { "acked": "m1" } },
        { "cut": { "from": "broker-1", "to": "broker-0" } }, { "fence": "broker-1" }, { "run_for": "2s" },
        { "cut": { "from": "broker-0", "to": "controller-101" } }, { "fence": "broker-0" },
        { "run_until": { "leader": { "of": "t-0", "is": "broker-1" } } },
        { "produce": { "to": "t-0", "value": "m2" } }, { "run_until": { "acked": "m2" } },
        { "hold": { "api": "ListOffsets", "response": true } }, { "consume": { "from": "t-0", "start": "latest" } },
        { "reassign": { "t-0": [1] } }, { "run_for": "1s" }, { "heal": { "from": "broker-0", "to": "controller-101" } },
        { "run_for": "5s" }, { "release": "all" }, { "run_for": "1s" }"#;
    assert_eq!(violations(&with_unclean_elections(steps)), [""; 0]);
}

/// The broker has also truncated another record at the same offset, which the acknowledgement does not refer to.
#[test]
fn retention_may_delete_a_record_before_its_acknowledgement_arrives() {
    let text = r#"{ "title": "Retention", "cluster": { "brokers": 2, "controllers": 1,
        "settings": { "log.retention.check.interval.ms": 1000, "log.retention.ms": 1000 },
        "clients": { "producer-1": { "acks": 1 }, "producer-2": {} },
        "topics": { "t": { "assignment": [[0, 1]] } } },
        "steps": [{ "run_for": "30s" }, { "hold": { "api": "Fetch", "from": "broker-1", "as": "fetch" } },
        { "run_for": "1s" }, { "produce": { "to": "t-0", "value": "m1" } }, { "run_until": { "acked": "m1" } },
        { "hold": { "api": "Produce", "as": "request" } },
        { "produce": { "to": "t-0", "value": "m2", "by": "producer-2" } }, { "fence": "broker-0" },
        { "run_for": "1s" }, { "release": "fetch" }, { "run_for": "3s" }, { "elect_preferred": "t-0" },
        { "run_for": "1s" }, { "hold": { "api": "Produce", "response": true } }, { "release": "request" },
        { "run_for": "3s" }, { "release": "all" }, { "run_until": { "acked": "m2" } }],
        "verdicts": { "4.4": "holds" } }"#;
    assert_eq!(violations(text), [""; 0]);
}

/// The log of broker-0 has commits of group h at the offsets where broker-1 has appended commits of group g.
#[test]
fn a_coordinator_need_not_load_a_commit_that_an_unclean_election_has_replaced() {
    let text = r#"{ "title": "Two unclean elections", "verdicts": { "3.1.0": "holds", "3.9": "holds" },
        "cluster": { "brokers": 3, "controller_at": "broker-2",
        "settings": { "unclean.leader.election.enable": true },
        "topics": { "t": { "assignment": [[2]] }, "__consumer_offsets": { "assignment": [[0, 1]] } },
        "clients": { "consumer-1": { "group.id": "g" }, "consumer-2": { "group.id": "h", "subscribe": "t",
        "auto.commit.interval.ms": 500 } } },
        "steps": [{ "run_for": "5s" }, { "shutdown": "broker-1" }, { "run_for": "20s" }, { "close": "consumer-2" },
        { "shutdown": "broker-0" }, { "run_for": "20s" }, { "restart": "broker-1" },
        { "subscribe": { "by": "consumer-1", "to": "t" } }, { "run_for": "20s" }, { "kill": "broker-1" },
        { "fence": "broker-1" }, { "restart": "broker-0" }, { "run_for": "5s" }] }"#;
    assert_eq!(violations(text), [""; 0]);
}

#[test]
fn a_follower_may_keep_a_deleted_batch_where_the_leader_has_compacted_another() {
    let text = r#"{ "title": "Compaction", "verdicts": { "4.4": "holds" },
        "cluster": {"brokers": 2, "settings": {"auto.leader.rebalance.enable": false, "log.cleaner.backoff.ms":
        1000}, "topics": {"orders": {"assignment": [[0, 1]], "unclean.leader.election.enable": true,
        "cleanup.policy": "compact,delete", "segment.ms": 500, "min.cleanable.dirty.ratio": "0.01"}}},
        "steps": [{"shutdown": "broker-1"}, {"run_until": {"isr": {"of": "orders-0", "is": ["broker-0"]}}},
        {"produce": {"to": "orders-0", "key": "old", "values": ["m1"]}}, {"run_until": {"acked": ["m1"]}},
        {"produce": {"to": "orders-0", "key": "old", "values": ["m2"]}}, {"run_until": {"acked": ["m2"]}},
        {"shutdown": "broker-0"}, {"run_for": "5s"}, {"restart": "broker-1"}, {"run_until": {"leader": {"of":
        "orders-0", "is": "broker-1"}}}, {"produce": {"to": "orders-0", "key": "ann", "values": ["m3", "m4"]}},
        {"run_until": {"acked": ["m3", "m4"]}}, {"produce": {"to": "orders-0", "key": "ann", "values": ["m5"]}},
        {"run_until": {"acked": ["m5"]}}, {"run_for": "1s"}, {"produce": {"to": "orders-0", "key": "bob", "values":
        ["m6"]}}, {"run_until": {"acked": ["m6"]}}, {"run_for": "3s"}, {"delete_records": {"of": "orders-0",
        "before": 1}}, {"restart": "broker-0"}, {"run_until": {"isr": {"of": "orders-0", "is": ["broker-0",
        "broker-1"]}}}, {"run_for": "5s"}, {"kill": "broker-0"}, {"run_for": "15s"}, {"restart": "broker-0"},
        {"run_for": "15s"}, {"shutdown": "broker-1"}, {"run_until": {"leader": {"of": "orders-0", "is":
        "broker-0"}}}, {"run_for": "5s"}] }"#;
    assert_eq!(violations(text), [""; 0]);
}

/// A former leader appends records while the controller deletes the znodes of the topic.
#[test]
fn a_replica_that_a_topic_deletion_has_missed_is_not_part_of_a_new_topic() {
    let text = r#"{ "title": "A removed replica of a deleted topic", "verdicts": { "3.9": "holds" },
        "cluster": { "brokers": 2, "controller_at": "broker-1", "topics": { "t": { "assignment": [[0, 1]] } },
        "clients": { "producer-1": { "acks": 1 } } },
        "steps": [{ "produce": { "to": "t-0", "value": "m1" } }, { "run_until": { "acked": "m1" } },
        { "hold": { "api": "StopReplica", "to": "broker-0" } }, { "reassign": { "t-0": [1] } }, { "run_for": "1s" },
        { "slow_link": { "from": "broker-1", "to": "zookeeper", "latency": "200ms" } },
        { "delete_topic": { "topic": "t" } },
        { "produce": { "to": "t-0", "values": ["a", "b", "c", "d", "e", "f", "g", "h", "i"], "every": "800ms" } },
        { "run_for": "9s" }, { "kill": "broker-0" }, { "restart": "broker-0" }, { "run_for": "1s" }] }"#;
    assert_eq!(violations(text), [""; 0]);
}

#[test]
fn a_topic_whose_deletion_waits_for_an_offline_replica_needs_no_leader() {
    // The new controller bumps the leader epoch in ZooKeeper, and does not tell the leader.
    let text = r#"{ "title": "A deletion during a controller failover",
        "cluster": { "brokers": 3, "controller_at": "broker-2", "topics": { "t": { "assignment": [[0, 1, 2]] } } },
        "also_check": ["leader-arrives"],
        "steps": [{ "kill": "broker-2" }, { "delete_topic": { "topic": "t" } }, { "run_for": "40s" }],
        "verdicts": { "2.8.1": "holds", "3.9": "holds" } }"#;
    assert_eq!(violations(text), Vec::<String>::new());
}

#[test]
fn a_power_failure_may_restore_a_segment_that_delete_records_has_removed() {
    let text = r#"{ "title": "A power failure restores a deleted segment",
        "verdicts": { "4.4": { "loses": ["m3"], "by": "power-loss" } },
        "cluster": { "brokers": 1, "disks": { "journal": "strict" },
        "settings": { "log.initial.task.delay.ms": 1000, "log.retention.check.interval.ms": 1000 },
        "topics": { "t": { "assignment": [[0]], "segment.ms": 100 } } },
        "steps": [{ "produce": { "to": "t-0", "values": ["m1", "m2", "m3"], "every": "200ms" } },
        { "run_for": "1s" }, { "delete_records": { "of": "t-0", "before": 1 } }, { "run_for": "4s" },
        { "power_off": "broker-0" }, { "restart": "broker-0" }, { "run_for": "1s" }] }"#;
    assert_eq!(violations(text), [""; 0]);
}

#[test]
fn an_election_that_is_committed_together_with_an_isr_shrink_can_be_unclean() {
    let text = r#"{ "title": "An ISR shrink and an unclean election in one commit",
        "verdicts": { "4.4": { "loses": ["m1"], "by": "unclean-election" } },
        "cluster": { "brokers": 2, "controllers": 1, "settings": { "replica.lag.time.max.ms": 1500 },
        "topics": { "t": { "assignment": [[0, 1]], "unclean.leader.election.enable": true } } },
        "steps": [{ "hold": { "api": "Fetch", "from": "broker-1", "to": "broker-0" } },
        { "hold": { "api": "AlterPartition", "as": "shrink" } }, { "run_for": "1s" },
        { "produce": { "to": "t-0", "value": "m1" } }, { "run_for": "3s" },
        { "hold": { "api": "Fetch", "from": "broker-0", "to": "controller-101", "response": true } },
        { "release": "shrink" }, { "run_for": "5ms" }, { "fence": "broker-0" }, { "run_for": "1s" }] }"#;
    assert_eq!(violations(text), [""; 0]);
}

#[test]
fn a_delayed_fetch_request_does_not_show_that_a_follower_lagged_earlier() {
    let text = r#"{ "title": "A late fetch request", "verdicts": { "4.4": "holds" },
        "cluster": { "brokers": 2, "settings": { "replica.lag.time.max.ms": 1500, "request.timeout.ms": 1500,
        "max.incremental.fetch.session.cache.slots": 0 }, "topics": { "t": { "assignment": [[0, 1]] } } },
        "steps": [{ "hold": { "api": "Fetch", "from": "broker-1", "to": "broker-0", "count": 1, "as": "late" } },
        { "run_for": "5s" }, { "produce": { "to": "t-0", "value": "m1" } }, { "run_for": "5s" },
        { "hold": { "api": "Fetch", "from": "broker-1", "to": "broker-0" } }, { "run_for": "600ms" },
        { "release": "late" }, { "produce": { "to": "t-0", "value": "m2" } }, { "run_for": "1s" }] }"#;
    assert_eq!(violations(text), [""; 0]);
}

#[test]
fn a_broker_that_is_elected_during_a_verification_appends_no_unverified_records() {
    let text = r#"{ "title": "An election during a verification", "verdicts": { "4.4": "holds" },
        "cluster": { "brokers": 2, "clients": { "producer-1": { "transactional.id": "a" } },
        "topics": { "t": { "assignment": [[0, 1], [0, 1]] },
        "__transaction_state": { "assignment": [[1]], "min.insync.replicas": 1 } } },
        "also_check": ["stable-offset-arrives"],
        "steps": [{ "init": "producer-1" }, { "run_until": { "call_result": { "by": "producer-1", "call": "init" } } },
        { "hold": { "api": "Produce", "as": "produce" } }, { "hold": { "api": "AddPartitionsToTxn" } },
        { "begin": "producer-1" }, { "produce": { "to": "t-0", "value": "a" } },
        { "produce": { "to": "t-1", "value": "b" } }, { "run_for": "1s" },
        { "reassign": { "t-1": [1, 0] } }, { "run_for": "1s" }, { "elect_preferred": "t-1" }, { "run_for": "1s" },
        { "release": "produce" },
        { "reassign": { "t-1": [0, 1] } }, { "run_for": "1s" }, { "elect_preferred": "t-1" }, { "run_for": "1s" },
        { "release": "all" }, { "run_until": { "acked": ["a", "b"] } },
        { "commit": "producer-1" }, { "run_for": "70s" }] }"#;
    assert_eq!(violations(text), [""; 0]);
}

#[test]
fn a_transform_skips_nothing_in_a_batch_that_compaction_has_shortened() {
    let scenario = r#"{ "title": "t",
      "cluster": { "brokers": 3,
        "settings": { "offsets.topic.num.partitions": 1, "transaction.state.log.num.partitions": 1, "log.cleaner.backoff.ms": 1000 },
        "topics": { "orders": { "cleanup.policy": "compact", "segment.ms": 1000 }, "bills": {} },
        "clients": { "producer-1": {}, "producer-2": { "transactional.id": "t" },
          "consumer-1": { "group.id": "g", "enable.auto.commit": false, "auto.offset.reset": "earliest" } } },
      "steps": [
        { "produce": { "to": "orders-0", "key": "a", "values": ["m1", "m2"] } }, { "run_for": "2s" },
        { "produce": { "to": "orders-0", "key": "b", "value": "m3" } }, { "run_for": "3s" },
        { "transform": { "by": { "consumer-1": "producer-2" }, "from": "orders", "to": "bills" } }, { "run_for": "6s" },
        { "kill": "consumer-1" }, { "kill": "coordinator of g" }, { "run_for": "1s" }],
      "verdicts": { "4.4": "holds" } }"#;
    assert_eq!(violations(scenario), Vec::<String>::new());
}

#[test]
fn a_share_consumer_may_stop_if_its_group_is_lost_as_the_settings_allow() {
    let scenario = r#"{ "title": "The only replica of a share group's coordinator loses power",
      "cluster": { "controllers": 1, "brokers": 2, "clients": { "consumer-1": { "group.id": "w" } },
        "topics": { "jobs": { "assignment": [[0]] }, "__consumer_offsets": { "assignment": [[1]] } } },
      "also_check": ["members-join"],
      "steps": [
        { "share_subscribe": { "by": "consumer-1", "to": "jobs" } }, { "run_for": "2s" },
        { "power_off": "broker-1" }, { "run_for": "12s" }, { "restart": "broker-1" }, { "run_for": "60s" }],
      "verdicts": { "4.4": "holds" } }"#;
    assert_eq!(violations(scenario), [""; 0]);
}

#[test]
fn a_transform_need_not_advance_while_its_output_has_no_leader() {
    let scenario = r#"{ "title": "The output partition of a transform has no leader",
      "cluster": { "controllers": 1, "brokers": 2,
        "topics": { "orders": { "assignment": [[0]] }, "bills": { "assignment": [[1]] },
          "__consumer_offsets": { "assignment": [[0]] }, "__transaction_state": { "assignment": [[0]] } },
        "clients": { "producer-1": {}, "producer-2": { "transactional.id": "t" },
          "consumer-1": { "group.id": "g", "enable.auto.commit": false, "auto.offset.reset": "earliest" } } },
      "also_check": ["consumers-arrive", "consumer-progress"],
      "steps": [
        { "transform": { "by": { "consumer-1": "producer-2" }, "from": "orders", "to": "bills" } }, { "run_for": "6s" },
        { "kill": "broker-1" }, { "produce": { "to": "orders-0", "value": "m1" } }, { "run_for": "2s" },
        { "produce": { "to": "orders-0", "value": "m2" } }, { "run_for": "45s" }],
      "verdicts": { "4.4": "holds" } }"#;
    assert_eq!(violations(scenario), [""; 0]);
}

#[test]
fn an_application_that_subscribes_again_finishes_the_records_that_close_has_committed() {
    let scenario = r#"{ "title": "A consumer is closed during its work, and subscribes again",
      "cluster": { "controllers": 1, "brokers": 3, "topics": { "t": {} },
        "clients": { "producer-1": {}, "consumer-1": { "group.id": "g", "subscribe": "t", "processing": "1s" } } },
      "steps": [
        { "run_for": "10s" }, { "produce": { "to": "t-0", "values": ["m1", "m2", "m3"] } }, { "run_for": "500ms" },
        { "close": "consumer-1" }, { "run_for": "100ms" }, { "subscribe": { "by": "consumer-1", "to": "t" } },
        { "run_for": "10s" }, { "kill": "consumer-1" }, { "run_for": "1s" }],
      "verdicts": { "4.4": "holds" } }"#;
    assert_eq!(violations(scenario), [""; 0]);
}

#[test]
fn an_empty_isr_is_excused_only_while_its_eligible_replicas_are_down() {
    let scenario = |fault: &str| {
        format!(
            r#"{{ "title": "An empty ISR", "cluster": {{ "brokers": 3, "controllers": 1,
            "topics": {{ "t": {{ "assignment": [[0, 1]], "min.insync.replicas": 2 }} }} }},
            "also_check": ["leader-arrives"],
            "steps": [{fault}, {{ "run_for": "30s" }},
                {{ "expect": {{ "elr": {{ "of": "t-0", "is": ["broker-0", "broker-1"] }} }} }}],
            "verdicts": {{ "4.4": "holds" }} }}"#
        )
    };
    assert_eq!(violations(&scenario(r#"{ "kill": ["broker-0", "broker-1"] }"#)), [""; 0]);
    let stay_fenced = r#"{ "drop": { "api": "BrokerHeartbeat" } }"#;
    assert_eq!(violations(&scenario(stay_fenced)), ["leader-arrives"]);
}

#[test]
fn a_record_that_was_sent_before_init_expires_without_harm() {
    let text = r#"{ "title": "No init", "cluster": { "brokers": 3, "topics": { "t": {} },
        "clients": { "producer-1": { "transactional.id": "a" } } },
        "steps": [{ "produce": { "to": "t-0", "value": "m1", "by": "producer-1" }, "allow_no_effect": true },
            { "run_for": "130s" }, { "expect": { "failed": "m1" } }],
        "verdicts": { "3.4": "holds" } }"#;
    assert_eq!(violations(text), [""; 0]);
}

#[test]
fn a_coordinator_that_loads_before_it_has_metadata_aborts_a_transaction_that_times_out() {
    let text = r#"{ "format": 3, "title": "t", "verdicts": { "3.7": "holds" }, "also_check": ["stable-offset-arrives"],
          "cluster": { "brokers": 1, "topics": { "t": { "assignment": [[0]] }, "__transaction_state": { "assignment": [[0]] } },
            "clients": { "producer-1": { "transactional.id": "a", "transaction.timeout.ms": 30000 } } },
          "steps": [
            { "init": "producer-1" }, { "begin": "producer-1" },
            { "produce": { "to": "t-0", "value": "m1" } }, { "run_until": { "acked": "m1" } }, { "kill": "producer-1" },
            { "kill": "broker-0" }, { "run_for": "20s" },
            { "delay": { "api": "UpdateMetadata", "by": "20ms" } }, { "restart": "broker-0" }, { "run_for": "60s" }
          ] }"#;
    assert!(violations(text).is_empty());
}
