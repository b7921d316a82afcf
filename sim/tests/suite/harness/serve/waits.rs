//! Tests from outside how `trial test` spends its long wait for missing output, and what a stopped seed leaves.

use super::services::trial;
use super::systems::{SYSTEM, prepare};
use std::process::{Command, Stdio};
use std::time::Duration;

const SEARCH: [&str; 13] = [
    "test",
    "--system",
    "it's $a/shop.yaml",
    "--for",
    "9s",
    "--jobs",
    "1",
    "--chaos",
    "application",
    "--without",
    "lose_reply,answer_503,delay_connection,kill_instance,pause_instance,refuse_connections,kill_server,gateway",
    "--seeds",
    "0..3",
];

#[test]
fn a_loss_is_explained_when_it_is_suspected_and_reported_before_it_is_shrunk() {
    let folder = tempfile::tempdir().unwrap();
    prepare(folder.path(), &SYSTEM.replace("services:\n", "services:\n  bystander: sleep 9999\n"), "");
    let ran = trial(folder.path(), "swallows", &[&SEARCH[..], &["--format", "json"]].concat());
    ran.has(1, &["to 1 (lose_request)", "it also fails without bystander"]);
    let (_, suspicion) = ran.output.split_once("may fail:").unwrap();
    let (suspicion, rest) = suspicion.split_once("has failed:").unwrap();
    assert!(suspicion.contains("the request is LOST") && rest.contains("shrinking the"), "{}", ran.output);
    let mut seeds =
        ran.output.lines().filter_map(|line| serde_json::from_str::<serde_json::Value>(line).ok());
    let failure = seeds.find(|seed| seed["ok"] == false).unwrap();
    let saved = failure["found"].as_str().unwrap();
    let again = trial(folder.path(), "swallows", &[&SEARCH[..3], &[saved, "--format", "json"]].concat());
    again.has(1, &["goes on waiting", "never reached rows"]);
    assert!(!again.output.contains("leaves out"), "a fix may need the bystander: {}", again.output);
    let seed: serde_json::Value = serde_json::from_str(again.output.lines().next().unwrap()).unwrap();
    assert!(seed["virtual_ms"].as_u64().unwrap() > 360_000, "{seed}");
}

#[test]
fn output_that_arrives_within_the_long_wait_passes() {
    let folder = tempfile::tempdir().unwrap();
    prepare(folder.path(), SYSTEM, "");
    trial(
        folder.path(),
        "retries-late",
        &[&SEARCH[..11], &["--without", "stop_instance", "--seed", "0"]].concat(),
    )
    .has(0, &["seed 0 may fail:", "1 seed ok"]);
}

#[test]
#[allow(clippy::disallowed_methods, reason = "the test waits for another process")]
fn a_stopped_seed_keeps_its_logs_and_says_what_it_awaited() {
    let folder = tempfile::tempdir().unwrap();
    let system = r#"
services:
  idle: "echo cannot open the list; sleep 60; touch ../stuck; while true; do sleep 0.001; done"
feed:
  calls: { run: "true" }
expect: [calls:invoices:at-least-once]
"#;
    prepare(folder.path(), system, "");
    let mut command = Command::new(env!("CARGO_BIN_EXE_trial"));
    command.args(&SEARCH[..3]).args(["--chaos", "none", "--for", "2s", "--catch-up", "200s", "--seed", "0"]);
    let child =
        command.current_dir(folder.path()).stdout(Stdio::piped()).stderr(Stdio::null()).spawn().unwrap();
    for _ in 0..3000 {
        if folder.path().join("stuck").exists() {
            break;
        }
        std::thread::sleep(Duration::from_millis(20));
    }
    Command::new("kill").arg(child.id().to_string()).status().unwrap();
    let output = child.wait_with_output().unwrap();
    let text = String::from_utf8_lossy(&output.stdout);
    assert_eq!(output.status.code(), Some(130), "{text}");
    assert!(
        text.contains("seed 0 not judged: stopped at") && text.contains("records of calls to reach invoices"),
        "{text}"
    );
    let log = std::fs::read_to_string(folder.path().join("found/stopped/shop-0.idle-1.log")).unwrap();
    assert!(log.contains("cannot open the list"), "{log}");
}
