//! Tests what a list of steps waits for. It never waits for another list.

use super::support::Server;
use std::process::Command;

/// Waits until another list has killed `broker`, or has begun to shut it down.
fn until_down(broker: &str) -> String {
    format!(r#"{{"run_until": {{"not": {{"alive": "{broker}"}}}}}}"#)
}

#[test]
fn a_test_can_skip_through_a_rolling_restart_and_the_session_replays() {
    let directory = tempfile::tempdir().unwrap();
    let file = directory.path().join("rolling.session");
    let server = Server::start(&["--record", file.to_str().unwrap()]);
    std::thread::scope(|threads| {
        threads.spawn(|| server.steps(r#"[{"rolling_restart": {"of": "brokers", "down_for": "2m"}}]"#));
        server.steps(&format!(r#"[{}, {{"say": "meanwhile"}}, {{"skip": "7m"}}]"#, until_down("broker-0")));
    });
    let story = server.text("/story");
    assert!(story.find("meanwhile").unwrap() < story.find("restart broker-0").unwrap(), "{story}");
    assert_eq!(server.stop().0, 0);
    let replay = Command::new(env!("CARGO_BIN_EXE_trial")).arg("replay").arg(&file).output().unwrap();
    assert!(String::from_utf8_lossy(&replay.stdout).contains("the replay has the recorded hash\n"));
}

#[test]
fn an_admin_command_that_waits_delays_neither_faults_nor_other_admin_commands() {
    for era in ["2.8", "4.4"] {
        let server = Server::start(&["--era", era]);
        server.steps(r#"[{"create_topic": {"topic": "alone", "assignment": [[2]]}}, {"skip": "2s"}]"#);
        std::thread::scope(|threads| {
            let waiting = threads.spawn(|| {
                let steps = r#"[{"kill": "broker-2"}, {"delete_records": {"of": "alone-0", "before": 0}}]"#;
                let (status, body) = server.post("/steps", steps);
                // The request can reach the restarted broker before that has its metadata, or is the leader again.
                let too_early = ["UNKNOWN_TOPIC_OR_PARTITION", "NOT_LEADER_OR_FOLLOWER"];
                assert!(status == 200 || too_early.iter().any(|error| body.contains(error)), "{body}");
            });
            let create = r#"{"create_topic": {"topic": "other", "assignment": [[0]]}}"#;
            server.steps(&format!(r#"[{}, {{"skip": "20s"}}, {create}]"#, until_down("broker-2")));
            assert!(!waiting.is_finished(), "{era}");
            server.steps(r#"[{"restart": "broker-2"}, {"skip": "30s"}]"#);
        });
        assert_eq!(server.get("/state")["clients"], serde_json::json!([]));
        assert!(server.text("/view").contains("operator-2"));
        assert_eq!(server.stop().0, 0);
    }
}

#[test]
fn a_long_skip_lets_other_lists_and_a_reset_through() {
    let server = Server::start(&[]);
    std::thread::scope(|threads| {
        let skip = threads.spawn(|| server.post("/steps", r#"[{"kill": "broker-2"}, {"skip": "24h"}]"#).0);
        server.steps(&format!("[{}]", until_down("broker-2")));
        assert!(server.get("/state")["time_ms"].as_u64().unwrap() < 24 * 3_600_000);
        assert_eq!((server.post("/reset", "").0, skip.join().unwrap()), (200, 503));
    });
}

#[test]
fn a_fault_for_a_client_beyond_the_limit_names_the_limit() {
    let server = Server::start(&[]);
    let clients: Vec<String> = (0..501).map(|number| format!("client:c{number}")).collect();
    let cut = serde_json::json!([{ "cut": { "from": clients, "to": "broker-0" } }]);
    let (status, body) = server.post("/steps", &cut.to_string());
    assert!(status == 409 && body.contains("only the first 500 client ids"), "{body}");
}

#[test]
fn new_partitions_have_leaders_when_their_step_ends() {
    for era in ["0.10.2", "3.9", "4.4"] {
        let server = Server::start(&["--era", era]);
        server.steps(
            r#"[{"create_topic": {"topic": "orders", "replication-factor": 3}},
                {"add_partitions": {"topic": "orders", "partitions": 2}},
                {"kill": "leader of orders-1"}]"#,
        );
        assert_eq!(server.get("/state")["topics"]["orders"].as_array().unwrap().len(), 2, "{era}");
    }
}

#[test]
fn a_topic_can_be_created_although_no_controller_elects_its_leader() {
    let server = Server::start(&["--era", "2.0"]);
    server.steps(r#"[{"pause": "controller"}, {"create_topic": {"topic": "orders"}}]"#);
}
