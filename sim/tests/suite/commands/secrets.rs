//! Tests that no command prints or saves the value of a secret setting, wherever that value was given.

use crate::support::folder::Folder;

/// The start of each planted secret. The letter after it tells the place.
const PLANTED: &str = "hunter-";

/// A scenario whose last step fails, so that it can be explained and shrunk.
const SCENARIO: &str = r#"{ "format": 4, "title": "Secrets",
  "cluster": { "brokers": { "broker-0": { "ssl.key.password": "hunter-a" }, "broker-1": {} },
    "controller": "kraft", "controllers": 1, "controller_settings": { "ssl.keystore.password": "hunter-b" },
    "settings": { "listener.name.outer.plain.sasl.jaas.config": "Module required user_shop=\"hunter-c\";",
      "ssl.truststore.certificates": "hunter-d", "rsm.config.secret.access.key": "hunter-e" },
    "topics": { "orders": { "assignment": [[0, 1]] } },
    "consumers": { "ssl.keystore.key": "hunter-f" }, // "ssl.key.password": "hunter-g"
    "clients": { "producer-1": { "acks": "all", "sasl.jaas.config": "Module required password=\"hunter-h\";" },
      "consumer-1": { "assign": "orders-0", "sasl.oauthbearer.token.endpoint.url": "https://a:hunter-i@login" } } },
  "steps": [
    { "kill": "consumer-1" },
    { "restart_with": { "node": "consumer-1", "settings": { "ssl.key.password": "hunter-j" } } },
    { "produce": { "to": "orders-0", "value": "m1" } },
    { "run_until": { "acked": "m1" } },
    { "expect": { "failed": "m1" } }
  ],
  "verdicts": { "4.4": "holds" } }"#;

/// Runs a command that must end with `code`, and returns what it has printed, which must have no secret.
#[track_caller]
fn run(folder: &Folder, command: &str, code: i32) -> String {
    let ran = folder.trial(command);
    let printed = format!("{}{}", ran.says(code, &[]).out, ran.errors);
    assert!(!printed.contains(PLANTED), "{command}:\n{printed}");
    printed
}

#[test]
fn no_command_prints_a_secret_of_a_file_or_an_option() {
    let folder = Folder::with(&[("s.json", SCENARIO), ("client", "ssl.keystore.password=hunter-k")]);
    let set = "--set producer-1.ssl.key.password=hunter-l";
    assert!(run(&folder, "run s.json", 1).contains("ssl.key.password=[hidden]"));
    for (command, code) in [
        ("run s.json --zoom messages --log debug", 1),
        ("run s.json --format json", 1),
        ("eras s.json", 1),
        (&*format!("follow s.json m1 {set}"), 0),
        (&*format!("why s.json --futures 0 {set}"), 0),
        (&*format!("view s.json -o - --beside ssl.key.password=hunter-m {set}"), 0),
        ("sweep s.json --set ssl.key.password=hunter-n,hunter-o", 0),
        (&*format!("explore --cluster s.json --trials 1 {set}"), 0),
        ("replay era=4.4 profile=elections seed=1 set=ssl.key.password=hunter-p", 0),
        ("perf s.json --num-records 10 --producer.config client --broker-props ssl.key.password=hunter-q", 0),
        ("run s.json --set sasl.password=hunter-r", 2),
        ("run s.json --set ssl.key.password:hunter-s", 2),
        ("run s.json ssl.key.password=hunter-u", 2),
        ("why s.json --ssl.key.password=hunter-t", 2),
    ] {
        run(&folder, command, code);
    }
}

#[test]
fn a_saved_file_has_no_secret_and_replays() {
    let folder = Folder::with(&[("s.json", SCENARIO)]);
    let set = "--set ssl.keystore.password=hunter-k";
    for (command, file, code) in [
        ("shrink s.json --tries 3 -o small.json", "small.json", 1),
        ("report s.json --replay broker-crash --save incident.json", "incident.json", 0),
    ] {
        run(&folder, &format!("{command} {set}"), 0);
        let saved = folder.read(file).expect("the file is saved");
        assert!(saved.contains("[hidden]") && !saved.contains(PLANTED), "{saved}");
        run(&folder, &format!("run {file}"), code);
    }
}

#[test]
fn a_corpus_and_a_session_have_no_secret() {
    let folder = Folder::with(&[("s.json", SCENARIO)]);
    let mut cases = vec![("explore --cluster s.json --guided --corpus c --trials 1", "", "c/part-1.corpus")];
    if cfg!(target_os = "linux") {
        cases.push(("test s.json --seeds 0..1 --save-passing", "-- true", "found/true-0.session"));
    }
    for (command, program, file) in cases {
        run(&folder, &format!("{command} --set ssl.key.password=hunter-k {program}"), 0);
        let saved = folder.read_lossy(file);
        assert!(saved.contains("[hidden]") && !saved.contains(PLANTED), "{file}");
    }
}

#[test]
fn an_error_shows_the_lines_around_a_mistake_without_their_secrets() {
    for (right, wrong) in [
        (r#""acks": "all""#, r#""acks": "some""#),
        (r#""acks": "all""#, r#""acks": "all"#),
        (r#"password=\"hunter-h\";"#, r#"password="hunter-h";"#),
        (r#""sasl.jaas.config": "Module"#, r#""basic.auth.user.info": "Module"#),
        (r#""hunter-j""#, "hunter-j"),
        (r#""restart_with""#, r#""restart""#),
        (SCENARIO, "ssl.key.password=hunter-a\nssl.keystore.password=hunter-b"),
    ] {
        let folder = Folder::with(&[("s.json", &SCENARIO.replace(right, wrong))]);
        let printed = run(&folder, "run s.json", 2);
        assert!(printed.contains("[hidden]"), "{printed}");
    }
}
