//! The smallest forms of the false alarms that spliced scenarios have raised.

use super::generator::validated;
use simulator::runner::{RunResult, run};

/// Runs a scenario in each of its releases with several seeds. Panics if a step or an expectation fails.
fn results(text: &str) -> Vec<RunResult> {
    let ready = validated(&serde_json::from_str(text).expect("the case is JSON")).expect("the case is valid");
    let runs = ready.eras.iter().flat_map(|era| (0..4).map(move |seed| (era, seed)));
    let results = runs.map(|(era, seed)| {
        let result = run(&ready, era, seed, false).unwrap_or_else(|aborted| panic!("{}", aborted.problem));
        assert!(result.not_reached.is_empty(), "{era}, seed {seed}: {}", result.not_reached[0]);
        result
    });
    results.collect()
}

fn assert_holds(text: &str) {
    for result in results(text) {
        assert_eq!(result.violations, []);
        assert_eq!(result.verdict.loses, [""; 0]);
    }
}

#[test]
fn retention_may_delete_segments_in_the_step_in_which_a_full_directory_fails() {
    assert_holds(
        r#"{ "title": "Retention on a full disk", "verdicts": { "3.9": "holds", "4.4": "holds" },
        "cluster": { "brokers": 1, "controller": "kraft",
        "settings": { "log.retention.check.interval.ms": 2000, "log.initial.task.delay.ms": 1000,
            "log.dirs": "/data/a,/data/b", "metadata.log.dir": "/meta" },
        "topics": { "t": { "internal.segment.bytes": 1000, "retention.ms": 5000 } } },
        "steps": [{ "workload": { "to": "t-0", "every": "200ms", "count": 20 } }, { "run_for": "5s" },
        { "log_dir": { "at": "broker-0", "dir": "/data/a", "fault": "full" } }, { "run_for": "6s" },
        { "kill": "broker-0" }, { "log_dir": { "at": "broker-0", "dir": "/data/a", "fault": "repaired" } },
        { "restart": "broker-0" }, { "run_for": "15s" }] }"#,
    );
}

#[test]
fn retention_may_delete_an_offset_that_a_transaction_has_committed() {
    assert_holds(
        r#"{ "title": "Retention of offsets", "verdicts": { "3.9": "holds", "4.4": "holds" },
        "cluster": { "brokers": 2, "clients": { "producer-1": { "transactional.id": "a" } },
        "settings": { "log.retention.check.interval.ms": 1000, "log.initial.task.delay.ms": 1000 },
        "topics": { "t": {}, "__transaction_state": { "assignment": [[0]] },
            "__consumer_offsets": { "assignment": [[0, 1]], "cleanup.policy": "delete", "retention.ms": 1000 } } },
        "steps": [{ "init": "producer-1" }, { "run_for": "3s" }, { "begin": "producer-1" },
        { "send_offsets": { "by": "producer-1", "group": "g", "offsets": { "t-0": 0 } } }, { "run_for": "1s" },
        { "commit": "producer-1" }, { "run_until": { "call_result": { "by": "producer-1", "call": "commit" } } },
        { "run_for": "10s" }, { "shutdown": "broker-0" }, { "run_for": "10s" }] }"#,
    );
}

#[test]
fn a_damaged_copy_of_a_record_that_compaction_has_replaced_is_no_loss() {
    assert_holds(
        r#"{ "title": "A damaged obsolete record", "verdicts": { "3.9": "holds", "4.4": "holds" },
        "cluster": { "brokers": 2, "settings": { "auto.leader.rebalance.enable": false },
        "topics": { "t": { "assignment": [[0, 1]], "cleanup.policy": "compact", "internal.segment.bytes": 100 } } },
        "steps": [{ "produce": { "to": "t-0", "key": "a-long-record-key", "values": ["m1", "m2", "m3"], "every": "100ms" } },
        { "run_until": { "acked": "m3" } },
        { "disk": { "at": "broker-1", "fault": { "rot": { "file": "t-0/00000000000000000000.log", "position": 61 } } } },
        { "run_for": "31s" }, { "shutdown": "broker-0" }, { "run_for": "5s" }] }"#,
    );
}

#[test]
fn damage_that_only_a_second_restart_finds_explains_a_loss() {
    let text = r#"{ "title": "Damage that is found late", "verdicts": { "3.9": "holds" },
        "cluster": { "brokers": 1, "topics": { "t": {} } },
        "steps": [{ "produce": { "to": "t-0", "value": "m1" } }, { "run_until": { "acked": "m1" } },
        { "disk": { "at": "broker-0", "fault": { "rot": { "file": "t-0/00000000000000000000.log", "position": 61 } } } },
        { "shutdown": "broker-0" }, { "run_until": { "not": { "alive": "broker-0" } } }, { "restart": "broker-0" },
        { "run_for": "5s" }, { "kill": "broker-0" }, { "restart": "broker-0" }, { "run_for": "30s" }] }"#;
    for result in results(text) {
        assert_eq!(result.violations, []);
        assert_eq!(result.verdict.loses, ["m1"]);
    }
}

#[test]
fn an_input_record_that_is_deleted_after_its_transaction_was_aborted_needs_no_output() {
    assert_holds(
        r#"{ "title": "A deleted input", "verdicts": { "3.9": "holds", "4.4": "holds" },
        "cluster": { "brokers": 1, "topics": { "in": {}, "out": { "cleanup.policy": "compact" } },
        "settings": { "offsets.topic.num.partitions": 1, "transaction.state.log.num.partitions": 1 },
        "clients": { "producer-1": {}, "producer-2": { "transactional.id": "a" },
            "consumer-1": { "group.id": "g", "enable.auto.commit": false, "auto.offset.reset": "earliest" } } },
        "steps": [{ "transform": { "by": { "consumer-1": "producer-2" }, "from": "in", "to": "out-0" } },
        { "produce": { "to": "in-0", "value": "keyless", "by": "producer-1" } },
        { "run_until": { "failed": "keyless'" } }, { "delete_records": { "of": "in-0", "before": 1 } },
        { "run_for": "3s" }, { "produce": { "to": "in-0", "key": "k", "value": "m2", "by": "producer-1" } },
        { "run_until": { "committed": { "group": "g", "of": "in-0", "is": 2 } } }] }"#,
    );
}

#[test]
fn the_end_offset_may_be_lower_long_after_an_allowed_loss() {
    let text = r#"{ "title": "An end offset after a loss", "verdicts": { "3.9": "holds", "4.4": "holds" },
        "cluster": { "brokers": 1, "topics": { "t": {} } },
        "steps": [{ "produce": { "to": "t-0", "value": "m1" } }, { "run_until": { "acked": "m1" } },
        { "consume": { "from": "t-0", "start": "latest" } }, { "run_for": "1s" }, { "kill": "consumer-1" },
        { "power_off": "broker-0" }, { "run_for": "20s" }, { "restart": "broker-0" }, { "run_for": "20s" },
        { "restart": "consumer-1" }, { "consume": { "from": "t-0", "start": "latest" } }, { "run_for": "1s" }] }"#;
    for result in results(text) {
        assert_eq!(result.violations, []);
        assert_eq!(result.verdict.loses, ["m1"]);
    }
}
