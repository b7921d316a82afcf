//! Tests `trial test` in virtual time, and the library's `trial::test`.

use super::services::trial;
use super::support::{Client, connect};
use serde_json::Value;
use std::io::{Read, Write};
use std::path::Path;
use std::time::Duration;

/// Returns the JSON object of a run with one seed.
fn run(folder: &Path, options: &str, script: &str) -> Value {
    let options = ["test", "--clock", "virtual", "--format", "json"].into_iter().chain(options.split(' '));
    let ran = trial(folder, "", &options.chain(["--", "sh", "-c", script]).collect::<Vec<_>>());
    serde_json::from_str(ran.output.lines().next().unwrap()).expect(&ran.output)
}

#[test]
fn a_failure_repeats_and_its_output_is_in_the_story() {
    let folder = tempfile::tempdir().unwrap();
    let script = "sleep 100; date -u +%FT%T; od -An -N4 -tx4 /dev/urandom; printf '\\033[31m\\n'; exit 3";
    let [first, again, other] =
        ["1", "1", "2"].map(|seed| run(folder.path(), &format!("--chaos none --seed {seed}"), script));
    assert_eq!((&first["repeats"], &first["difference"]), (&true.into(), &Value::Null), "{first}");
    assert!(first["hash"] == again["hash"] && first["details"] == again["details"]);
    assert_ne!(first["details"][2], other["details"][2]);
    let story = trial(folder.path(), "", &["replay", first["session"].as_str().unwrap()]);
    story.has(1, &["the replay has the recorded hash"]);
    let line =
        story.output.lines().find(|line| line.contains("prints: 2026-01-01T00:01:40")).expect(&story.output);
    assert!(line.contains("10500") && !story.output.contains('\u{1b}'), "{line}");
}

#[test]
fn twice_names_the_first_difference() {
    let folder = tempfile::tempdir().unwrap();
    let twice = |script| {
        trial(
            folder.path(),
            "",
            &["test", "--twice", "--seed", "1", "--chaos", "none", "--", "sh", "-c", script],
        )
    };
    twice("echo $TRIAL_DIR; sleep 1").has(0, &["seed 1 ok", "repeats exactly"]);
    twice("echo >> lines; wc -l < lines")
        .has(0, &["line 1 of the output of instance 1 is `1`, and then `2`"]);
    twice("echo >> exits; exit $(wc -l < exits)").has(1, &["does NOT repeat", "exits with code 2"]);
    let difference =
        ["seed 1 DIFFERS", "exits with code 0 at 6.0", "exits with code 0 at 7.0", "files that have changed"];
    twice("echo >> runs; sleep $(wc -l < runs)").has(1, &difference);
    trial(folder.path(), "", &["test", "--twice", "--clock", "real", "--", "true"])
        .has(2, &["needs the virtual clock"]);
}

#[test]
fn a_test_that_waits_forever_fails() {
    let folder = tempfile::tempdir().unwrap();
    let ran = run(folder.path(), "--chaos none --seed 1 --era 2.8 --brokers 1", "sleep infinity");
    assert_eq!(ran["summary"], "the command does not end: all its threads wait without a timeout");
}

#[test]
fn all_requests_that_a_test_sends_just_before_its_exit_arrive() {
    let folder = tempfile::tempdir().unwrap();
    let mut frames = Client::new(std::io::Cursor::new(Vec::new()), "shop");
    frames.produce("orders", 0, "m");
    std::fs::write(folder.path().join("frames"), frames.stream.into_inner().repeat(500)).unwrap();
    let cluster = r#"{ "title": "t", "cluster": { "brokers": 1, "topics": { "orders": {} } }, "steps": [] }"#;
    std::fs::write(folder.path().join("cluster.json"), cluster).unwrap();
    let script = "bash -c 'cat frames > /dev/tcp/${BOOTSTRAP_SERVERS/://}'";
    let result = run(folder.path(), "cluster.json --chaos none --seed 0", script);
    assert_eq!(result["verdict"]["records"]["sent_without_acks"], 500, "{result}");
}

/// Calls the control API, and returns the whole response.
fn call(method_and_path: &str, body: &str) -> String {
    let mut stream = connect(std::env::var("TRIAL_CONTROL").unwrap().trim_start_matches("http://"));
    let headers = "Host: localhost\r\nConnection: close\r\nContent-Type: application/json";
    write!(stream, "{method_and_path} HTTP/1.1\r\n{headers}\r\nContent-Length: {}\r\n\r\n{body}", body.len())
        .unwrap();
    let mut response = String::new();
    stream.read_to_string(&mut response).unwrap();
    assert!(response.starts_with("HTTP/1.1 200"), "{response}");
    response
}

#[test]
#[allow(clippy::disallowed_methods, clippy::disallowed_types, reason = "the test's clock is virtual")]
fn a_rust_test_runs_itself_and_uses_the_control_api() {
    trial::test(
        &["--clock", "virtual", "--twice", "--chaos", "none", "--brokers", "1", "--seeds", "0..2"],
        |servers| {
            for _ in 0..2 {
                call(
                    "POST /steps",
                    r#"[{"create_topic": {"topic": "orders", "partitions": 1}}, {"skip": "10s"}]"#,
                );
                assert_eq!(Client::new(connect(servers), "shop").produce("orders", -1, "m1"), Some((0, 0)));
                let began = std::time::Instant::now();
                call("POST /steps", r#"[{"run_for": "3s"}]"#);
                std::thread::sleep(Duration::from_secs(60));
                assert_eq!(began.elapsed().as_secs(), 63);
                assert!(call("GET /verdict", "").contains(r#""acknowledged":1"#));
                assert!(call("GET /view", "").trim_end().ends_with("</html>"));
                call("POST /reset", "");
            }
        },
    );
}

#[test]
fn a_long_skip_is_allowed_and_a_half_closed_connection_is_answered() {
    trial::test(
        &["--clock", "virtual", "--chaos", "none", "--era", "2.8", "--brokers", "1", "--seed", "1"],
        |servers| {
            call("POST /steps", r#"[{"skip": "13h"}, {"skip": "13h"}]"#);
            let (mut stream, mut response) = (connect(servers), Vec::new());
            // ApiVersions version 0, with the correlation id 7 and no client id.
            stream.write_all(&[0, 0, 0, 10, 0, 18, 0, 0, 0, 0, 0, 7, 255, 255]).unwrap();
            stream.shutdown(std::net::Shutdown::Write).unwrap();
            stream.read_to_end(&mut response).unwrap();
            assert_eq!(response[4..10], [0, 0, 0, 7, 0, 0]);
        },
    );
}

#[test]
#[should_panic = "MADSIM_TEST_SEED=4 cargo test serve::virtual_time::a_rust_test_that_fails_prints_its_seed -- --exact"]
fn a_rust_test_that_fails_prints_its_seed() {
    // The panic that this test expects would make the process of each seed succeed.
    trial::test(&["--chaos", "none", "--seeds", "4..6"], |_| std::process::exit(1));
}
