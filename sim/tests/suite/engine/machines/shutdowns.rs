//! Tests the end of a process that has not finished shutting down or starting, and the key `grace_period`.

use super::faults::{assert_has, assert_lacks, control_planes, slow_disk, story};
use super::{assert_fails, validated};
use serde_json::{Value, json};

const CLEAN: &str = "starts after a clean shutdown";
const UNCLEAN: &str = "starts after an unclean shutdown";

/// Returns the keys of a cluster whose brokers need 10 s to close or load their log.
fn slow_logs() -> Value {
    json!({ "machines": { "costs": { "segment": "10s" } } })
}

/// Returns steps that write the record m1, and then `rest`.
fn after_a_write(rest: &Value) -> Value {
    let mut steps = vec![json!({ "produce": { "to": "t-0", "value": "m1" } }), json!({ "run_for": "1s" })];
    steps.extend(rest.as_array().expect("a list of steps").iter().cloned());
    json!(steps)
}

#[test]
fn a_broker_that_ends_while_it_closes_its_logs_starts_uncleanly() {
    for control_plane in control_planes() {
        for end in ["kill", "power_off"] {
            let steps = after_a_write(&json!([
                { "shutdown": "broker-1" },
                { "run_for": "8s" },
                { end: "broker-1" },
                { "run_for": "25s" },
                { "restart": "broker-1" },
                { "run_for": "40s" },
                { "expect": { "replica": { "at": "broker-1", "of": "t-0", "log": ["m1@0"] } } },
            ]));
            let story = story(&[&control_plane, &slow_logs()], &steps);
            assert_has(&story, "broker-1 has NOT FINISHED closing its logs");
            assert_has(&story, UNCLEAN);
        }
    }
}

#[test]
fn a_broker_that_is_killed_while_it_closes_its_logs_leaves_its_znode() {
    let [zookeeper, ..] = control_planes();
    // With this session, the znode outlasts the 10 s for which the broker loads its log.
    let long_session = json!({ "settings": { "zookeeper.session.timeout.ms": 40_000 } });
    for (stop, is_alive) in [(json!({ "kill": "broker-1" }), false), (json!({ "run_for": "3s" }), true)] {
        let alive = json!({ "alive": "broker-1" });
        let steps = after_a_write(&json!([
            { "shutdown": "broker-1" },
            { "run_for": "8s" },
            stop,
            { "restart": "broker-1" },
            { "run_for": "40s" },
            { "expect": if is_alive { alive } else { json!({ "not": alive }) } },
        ]));
        story(&[&zookeeper, &slow_logs(), &long_session], &steps);
    }
}

#[test]
fn a_controller_with_zookeeper_keeps_its_session_until_its_logs_are_closed() {
    let [zookeeper, ..] = control_planes();
    let short_session = json!({ "settings": { "zookeeper.session.timeout.ms": 6000 } });
    let steps = after_a_write(&json!([
        { "shutdown": "broker-2" },
        { "run_for": "9s" },
        { "expect": { "controller": { "is": "broker-2" } } },
        { "run_until": { "not": { "alive": "broker-2" }, "within": "4s" } },
        { "run_until": { "controller": {}, "within": "1s" } },
        { "restart": "broker-2" },
        { "run_for": "1s" },
    ]));
    assert_has(&story(&[&zookeeper, &slow_logs(), &short_session], &steps), CLEAN);
}

#[test]
fn a_power_failure_loses_the_records_that_the_shutdown_has_not_flushed_yet() {
    let [zookeeper, ..] = control_planes();
    for (time, log_end) in [("500ms", 0), ("15s", 1)] {
        let steps = after_a_write(&json!([
            { "shutdown": "broker-1" },
            { "run_for": time },
            { "power_off": "broker-1" },
            { "run_for": "25s" },
            { "hold": { "api": "Fetch", "from": "broker-1" }, "allow_no_effect": true },
            { "restart": "broker-1" },
            { "run_for": "40s" },
            { "expect": { "replica": { "at": "broker-1", "of": "t-0", "log_end_offset": log_end } } },
        ]));
        story(&[&zookeeper, &slow_logs()], &steps);
    }
}

#[test]
fn a_broker_that_is_killed_during_its_recovery_recovers_again() {
    let [_, kraft, _] = control_planes();
    for time in ["5s", "40s"] {
        let steps = after_a_write(&json!([
            { "kill": "broker-1" },
            { "restart": "broker-1" },
            { "run_for": time },
            { "kill": "broker-1" },
            { "restart": "broker-1" },
            { "run_for": "40s" },
            { "expect": { "replica": { "at": "broker-1", "of": "t-0", "log": ["m1@0"] } } },
        ]));
        let story = story(&[&kraft, &slow_logs()], &steps);
        assert_eq!(story.contains("has NOT FINISHED loading"), time == "5s", "{story}");
        assert_eq!(story.matches("and to recover").count(), 2, "{story}");
    }
}

#[test]
fn a_grace_period_kills_only_a_broker_that_is_still_there() {
    for control_plane in control_planes() {
        for (grace_period, is_killed) in [("8s", true), ("30s", false)] {
            let steps = after_a_write(&json!([
                { "shutdown": { "node": "broker-1", "grace_period": grace_period } },
                { "run_until": { "not": { "alive": "broker-1" } } },
                { "run_for": "25s" },
                { "restart": "broker-1" },
                { "run_for": "40s" },
                { "expect": { "alive": "broker-1" } },
            ]));
            let story = story(&[&control_plane, &slow_logs()], &steps);
            assert_eq!(story.contains("kill broker-1: its grace period"), is_killed, "{story}");
            assert_has(&story, if is_killed { UNCLEAN } else { CLEAN });
        }
    }
}

#[test]
fn a_rolling_restart_kills_the_broker_whose_disk_is_too_slow_for_its_grace_period() {
    let steps = after_a_write(&json!([
        slow_disk("broker-1", 10_000),
        { "rolling_restart": { "of": "brokers", "grace_period": "10s", "down_for": "25s" } },
    ]));
    let story = story(&[], &steps);
    assert_has(&story, "kill broker-1: its grace period");
    assert_eq!(story.matches(UNCLEAN).count(), 1, "{story}");
    assert_lacks(&story, "kill broker-0");
}

#[test]
fn a_rolling_restart_kills_only_a_consumer_that_is_still_working() {
    for (processing, is_killed) in [("1m", true), ("1ms", false)] {
        let consumer = json!({ "group.id": "g", "subscribe": "t", "processing": processing });
        let clients = json!({ "clients": { "producer-1": {}, "consumer-1": consumer } });
        let steps = json!([
            { "run_for": "10s" },
            { "produce": { "to": "t-0", "value": "m1" } },
            { "run_for": "1s" },
            { "rolling_restart": { "of": "consumers", "grace_period": "300ms", "wait": "1s" } },
        ]);
        let story = story(&[&clients], &steps);
        assert_eq!(story.contains("kill consumer-1: its grace period"), is_killed, "{story}");
    }
}

#[test]
fn an_invalid_grace_period_gets_an_error_that_says_what_is_valid() {
    for (step, expected) in [
        (json!({ "shutdown": { "node": "broker-0", "grace_period": "0s" } }), "use the step `kill`"),
        (json!({ "rolling_restart": { "of": "brokers", "grace_period": "0s" } }), "cannot be 0"),
        (json!({ "shutdown": { "node": "broker-0", "grace_priod": "1s" } }), "did you mean `grace_period`?"),
        (json!({ "shutdown": "broker-0", "grace_period": "1s" }), "put it inside the argument"),
        (json!({ "shutdown": { "node": "producer-1", "grace_period": "1s" } }), "`close` stops a client"),
    ] {
        assert_fails(validated("3.9", &json!({}), &[step]), expected);
    }
}

#[test]
fn the_controller_of_a_combined_node_votes_while_its_broker_loads_or_closes_its_logs() {
    let [.., combined] = control_planes();
    let loads = json!([{ "kill": "broker-1" }, { "run_for": "12s" }, { "restart": "broker-1" }]);
    let closes = json!([{ "shutdown": "broker-1" }, { "run_for": "2s" }]);
    for (start, unfinished) in [(loads, "has NOT FINISHED loading"), (closes, "has NOT FINISHED closing")] {
        let election = json!([
            { "run_for": "1s" },
            { "kill": "broker-2" },
            // Without the vote of broker-1, broker-0 has no majority.
            { "run_until": { "controller": {}, "within": "5s" } },
            { "kill": "broker-1" },
            { "restart": "broker-1" },
            { "restart": "broker-2" },
            { "run_for": "40s" },
            { "expect": { "replica": { "at": "broker-1", "of": "t-0", "log": ["m1@0"] } } },
        ]);
        let steps = [start, election].map(|steps| steps.as_array().expect("a list of steps").clone());
        assert_has(&story(&[&combined, &slow_logs()], &after_a_write(&json!(steps.concat()))), unfinished);
    }
}

#[test]
fn an_active_controller_resigns_only_when_its_broker_has_closed_its_logs() {
    let [.., combined] = control_planes();
    let steps = after_a_write(&json!([
        { "shutdown": "broker-2" },
        { "run_for": "9s" },
        { "expect": { "controller": { "is": "broker-2" } } },
        { "set": { "topic": "t", "settings": { "retention.ms": 1_000_000 } } },
        { "expect": { "controller": { "is": "broker-2" } } },
        { "run_until": { "not": { "alive": "broker-2" }, "within": "5s" } },
        { "run_until": { "controller": {}, "within": "1s" } },
        { "restart": "broker-2" },
        { "run_for": "1s" },
    ]));
    assert_has(&story(&[&combined, &slow_logs()], &steps), CLEAN);
}

#[test]
fn a_kraft_broker_stays_out_of_the_isr_and_ignores_sigterm_until_its_logs_are_loaded() {
    let [_, separate, combined] = control_planes();
    let isr = |members: Value| json!({ "of": "t-0", "is": members });
    let steps = after_a_write(&json!([
        { "kill": "broker-1" },
        { "run_for": "12s" },
        { "restart": "broker-1" },
        { "run_for": "9s" },
        { "expect": { "isr": isr(json!(["broker-0", "broker-2"])) } },
        { "run_until": { "isr": isr(json!(["broker-0", "broker-1", "broker-2"])), "within": "3s" } },
        { "kill": "broker-1" },
        { "restart": "broker-1" },
        { "run_for": "1s" },
        { "shutdown": "broker-1" },
        { "run_for": "8s" },
        { "expect": { "alive": "broker-1" } },
        { "run_until": { "not": { "alive": "broker-1" }, "within": "15s" } },
    ]));
    for control_plane in [separate, combined] {
        assert_lacks(&story(&[&control_plane, &slow_logs()], &steps), "NOT FINISHED");
    }
}

#[test]
fn the_loading_of_logs_slows_down_and_speeds_up_with_the_cpu() {
    let slow = |factor: u32| json!({ "slow_cpu": { "node": "broker-1", "factor": factor } });
    let steps = after_a_write(&json!([
        { "kill": "broker-1" },
        { "run_for": "20s" },
        { "restart": "broker-1" },
        { "run_for": "5s" },
        slow(10),
        { "run_for": "20s" },
        slow(1),
        // 5 s and 2 s of the work are done, so 3 s are left.
        { "run_for": "2s" },
        { "expect": { "isr": { "of": "t-0", "is": ["broker-0", "broker-2"] } } },
        { "run_until": { "isr": { "of": "t-0", "is": ["broker-0", "broker-1", "broker-2"] }, "within": "6s" } },
    ]));
    for control_plane in control_planes() {
        story(&[&control_plane, &slow_logs()], &steps);
    }
}
