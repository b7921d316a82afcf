//! Tests the verdicts about applications, their explanations, and waiting for a group or a topic.

use super::support::{Client, Server, string};
use bytes::Buf;
use serde_json::json;
use std::path::Path;
use std::process::Command;

/// Starts one broker with these topics and the group coordinator, and returns a client of it.
fn start(topics: &[&str], options: &[&str]) -> (Server, Client) {
    let fixed = "--era 3.9 --brokers 1 --record-id value --set group.initial.rebalance.delay.ms=0 \
        --set offsets.topic.num.partitions=1 --set transaction.state.log.num.partitions=1";
    let server = Server::start(&[&fixed.split_whitespace().collect::<Vec<_>>(), options].concat());
    for topic in topics {
        server.steps(&json!([{ "create_topic": { "topic": topic } }, { "skip": "1s" }]).to_string());
    }
    let mut client = server.client(0, "shop");
    for key_type in [0, 1] {
        server.retry(|| {
            client.call(10, 1, &[string("x"), vec![key_type]].concat()).unwrap().slice(4..).get_i16()
        });
    }
    server.steps(r#"[{"skip": "2s"}]"#);
    (server, client)
}

fn write(client: &mut Client, topic: &str, ids: &[&str]) {
    ids.iter().for_each(|id| assert_eq!(client.produce(topic, -1, id).unwrap().0, 0));
}

fn report(server: &Server, report: serde_json::Value) {
    assert_eq!(server.post("/report", &report.to_string()).0, 200);
}

/// Runs `trial`, and returns its exit code and all its output as one line.
fn trial(directory: &Path, arguments: &str) -> (i32, String) {
    let mut command = Command::new(env!("CARGO_BIN_EXE_trial"));
    let output =
        command.args(arguments.split(' ')).current_dir(directory).env("NO_COLOR", "1").output().unwrap();
    let text = String::from_utf8([output.stdout, output.stderr].concat()).unwrap();
    (output.status.code().unwrap(), text.split_whitespace().collect::<Vec<_>>().join(" "))
}

#[track_caller]
fn assert_in_order(text: &str, parts: &[&str]) {
    parts.iter().fold(text, |rest, part| rest.split_once(part).unwrap_or_else(|| panic!("{part}: {text}")).1);
}

#[test]
fn a_group_is_judged_by_the_topics_of_its_reports_and_never_by_internal_ones() {
    let (server, mut client) = start(&["orders", "retries", "app-x-repartition"], &[]);
    for (topic, ids) in [("orders", ["a", "b"]), ("retries", ["a", "b"]), ("app-x-repartition", ["c", "c"])] {
        write(&mut client, topic, &ids);
        ["app", "other"].into_iter().for_each(|group| assert_eq!(client.commit(group, topic, 2), 0));
    }
    report(&server, json!({ "group": "app", "processed": ["a", "b", "a"] }));
    report(&server, json!({ "group": "other", "topic": "orders", "processed": ["a", "b"] }));
    let verdict = server.get("/verdict");
    let application = &verdict["application"];
    assert_eq!(
        json!([verdict["ok"], application["repeated"], application["duplicated"]]),
        json!([true, [], []])
    );
    report(&server, json!({ "group": "other", "topic": "retries", "processed": ["a"] }));
    report(&server, json!({ "group": "ohter", "processed": [] }));
    let (code, text) = server.stop();
    assert_in_order(
        &text,
        &["LOST 1 record", r#""b" (retries-0 offset 1)"#, "group other", "did you mean `other`?"],
    );
    assert_eq!(code, 1);
}

#[test]
fn replay_why_and_shrink_follow_fail_on() {
    let directory = tempfile::tempdir().unwrap();
    let (directory, file) = (directory.path(), directory.path().join("s.session"));
    let (server, mut client) =
        start(&["orders"], &["--fail-on", "duplicated,pending", "--record", file.to_str().unwrap()]);
    write(&mut client, "orders", &["a", "a"]);
    let (code, text) = server.stop();
    assert_in_order(
        &text,
        &["FAILED (--fail-on duplicated): 1 record written", "not judged: --fail-on pending"],
    );
    assert_eq!((code, trial(directory, "replay s.session").0), (1, 1));
    assert_in_order(
        &trial(directory, "why s.session").1,
        &["sends a to", "sends a to", "written more than once"],
    );
    assert_in_order(
        &trial(directory, "shrink s.session").1,
        &["1 client", "all steps are kept", "`trial test`"],
    );
    assert_eq!(trial(directory, "replay s-shrunk.session").0, 1);
    let (code, text) = trial(directory, "serve --fail-on pending -- true");
    assert!(code == 2 && text.contains("--record-id"), "{text}");
}

#[test]
fn why_names_the_timeout_and_the_commit_that_took_effect() {
    let directory = tempfile::tempdir().unwrap();
    let (directory, file) = (directory.path(), directory.path().join("s.session"));
    let (server, mut client) = start(&["orders"], &["--record", file.to_str().unwrap()]);
    server.steps(r#"[{"pause": "broker-0"}, {"skip": "1s"}, {"resume": "broker-0"}, {"skip": "1s"}]"#);
    write(&mut client, "orders", &["a", "b"]);
    let mut producer = Vec::new();
    server.retry(|| {
        let response = client.call(22, 0, &[string("tx"), 20_000i32.to_be_bytes().into()].concat()).unwrap();
        producer = response[6..16].to_vec();
        response.slice(4..).get_i16()
    });
    let mut error = |key, parts: &[&[u8]]| {
        let response = client.call(key, 0, &[&string("tx")[..], &parts.concat()].concat()).unwrap();
        response.slice(response.len() - 2..).get_i16()
    };
    let (group, one) = (string("app"), 1i32.to_be_bytes());
    assert_eq!(error(25, &[&producer, &group]), 0);
    let offset = [&one[..], &string("orders"), &one, &[0; 4], &1i64.to_be_bytes(), &string("")].concat();
    assert_eq!(error(28, &[&group, &producer, &offset]), 0);
    server.steps(r#"[{"skip": "40s"}]"#);
    assert_ne!(error(26, &[&producer, &[1]]), 0);
    let verdict = server.get("/verdict");
    let counts = ["timed_out_count", "refused_commit_count"].map(|count| &verdict["transactions"][count]);
    assert_eq!(json!([verdict["ok"], counts]), json!([true, [1, 1]]));
    assert_eq!(client.commit("app", "orders", 2), 0);
    report(&server, json!({ "group": "app", "processed": ["b"] }));
    assert_in_order(&server.stop().1, &["1 transaction timed out", "1 commit of a transaction was refused"]);
    let (_, why) = trial(directory, "why s.session");
    let parts = [
        "adds offset 1 to its transaction",
        "`skip 40s`",
        "exceeded its timeout",
        "commits offset 2",
        "stores offset 2 of orders-0 for group app, PAST a",
    ];
    assert_in_order(&why, &parts);
    assert!(!why.contains("pause"), "{why}");
}

#[test]
fn a_group_without_commits_is_behind() {
    let (server, mut client) = start(&["orders"], &[]);
    write(&mut client, "orders", &["a", "b"]);
    let subscription = [&[0, 0, 0, 0, 0, 1][..], &string("orders"), &[0; 4]].concat();
    let protocols =
        [&[0, 0, 0, 1][..], &string("range"), &(subscription.len() as i32).to_be_bytes(), &subscription]
            .concat();
    let timeouts = [60_000i32.to_be_bytes(); 2].concat();
    client
        .call(11, 2, &[string("app"), timeouts, string(""), string("consumer"), protocols].concat())
        .unwrap();
    assert_eq!(client.commit("done", "orders", 2), 0);
    let state = server.get("/state");
    let lags = |group: &str| ["lag", "total_lag", "caught_up"].map(|field| &state["groups"][group][field]);
    assert_eq!(json!([lags("app"), lags("done")]), json!([[0, 2, false], [0, 0, true]]));
    server.steps(r#"[{"run_until": {"caught_up": "done"}}]"#);
    let (status, body) = server.post("/steps", r#"[{"run_until": {"caught_up": "app", "within": "10ms"}}]"#);
    assert!(status == 409 && body.contains("a lag of 2 and no committed offset in orders-0"), "{body}");
}

#[test]
fn a_topic_need_only_exist_when_its_step_is_due() {
    let directory = tempfile::tempdir().unwrap();
    let file = directory.path().join("cluster.json");
    std::fs::write(&file, "\u{feff}{\r\n \"cluster\": {\"brokers\": 3}, // only a cluster\r\n}\r\n").unwrap();
    let server = Server::start(&[file.to_str().unwrap()]);
    for step in [
        r#"{"kill": "leader of none-0"}"#,
        r#"{"run_until": {"elr": {"of": "none-0", "is": []}, "within": "1ms"}}"#,
    ] {
        let (status, body) = server.post("/steps", &format!(r#"[{{"run_for": "1ms"}}, {step}]"#));
        assert!(status == 409 && body.contains("there is no topic `none`"), "{body}");
    }
    std::thread::scope(|threads| {
        let leads = r#"{"run_until": {"leader": {"of": "later-0", "is": "broker-1"}}}"#;
        let server = &server;
        threads.spawn(move || {
            server.steps(&format!(r#"[{{"kill": "broker-2"}}, {leads}, {{"kill": "leader of later-0"}}]"#))
        });
        server.steps(r#"[{"run_until": {"not": {"alive": "broker-2"}}}, {"create_topic": {"topic": "later", "assignment": [[1]]}}]"#);
    });
    assert_eq!(server.get("/state")["brokers"][1]["status"], "down");
}
