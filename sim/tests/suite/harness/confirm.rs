//! Tests `trial confirm` from outside. The tests that run real Kafka need Java and Maven, so only `.ci/long` runs them.

use crate::pages;
use serde_json::Value;
use std::collections::BTreeMap;
use std::process::Command;

/// Returns the exit code, and both streams. Without `has_tools`, the command has an empty cache and no Maven.
fn confirm(arguments: &[&str], has_tools: bool) -> (i32, String) {
    let mut command = Command::new(env!("CARGO_BIN_EXE_trial"));
    let cache = tempfile::tempdir().unwrap();
    if !has_tools {
        command.env("PATH", "").env_remove("JAVA_HOME").env("XDG_CACHE_HOME", cache.path());
    }
    let output = command.arg("confirm").args(arguments).output().unwrap();
    (output.status.code().unwrap(), String::from_utf8([output.stdout, output.stderr].concat()).unwrap())
}

#[test]
fn what_has_no_counterpart_is_refused_by_name_before_java_is_needed() {
    let folder = tempfile::tempdir().unwrap();
    let file = folder.path().join("own.json");
    for (settings, step, expected) in [
        ("", r#"{"disk": {"at": "broker-0", "fault": "full"}}"#, "the step `disk`"),
        (
            "",
            r#"{"when": {"alive": "broker-0", "do": [{"add_broker": {"name": "broker-1"}}]}}"#,
            "the step `add_broker`",
        ),
        (
            "",
            r#"{"expect": {"metric": {"at": "broker-0", "name": "NumGroups", "at_most": 0}}}"#,
            "the metric of a server",
        ),
        ("", r#"{"expect": {"quiet": "1s"}}"#, "`quiet` in `expect`"),
        (
            "",
            r#"{"disk": {"at": "broker-0", "fault": {"lose": "t-0/../../../other"}}}"#,
            "t-0/../../../other",
        ),
        (r#""metric.reporters": "com.example.Reporter""#, r#"{"run_for": "1s"}"#, "`metric.reporters`"),
        ("", r#"{"machines": {"cores": 2, "costs": {"segment": "1s"}}}"#, "the key `cores` of `machines`"),
        ("", r#"{"machines": {"costs": {"connection": "1s"}}}"#, "the key `costs.connection` of `machines`"),
        ("", r#"{"machines": {}}"#, "`machines` without `costs.segment`"),
        ("", r#"{"slow_link": {"from": "broker-0", "to": "controllers", "loss": "5%"}}"#, "the key `loss`"),
        ("", r#"{"run_for": "2h"}"#, "lasts too long"),
    ] {
        let text = format!(
            r#"{{"title": "A test", "cluster": {{"brokers": 1, "controllers": 1, "settings": {{{settings}}},
                "topics": {{"t": {{"partitions": 1}}}}}},
                "steps": [{step}, {{"run_for": "1s"}}], "verdicts": {{"4.4": "holds"}}}}"#
        );
        std::fs::write(&file, text).unwrap();
        let (code, output) = confirm(&[file.to_str().unwrap()], false);
        assert!(code == 2 && output.contains(expected) && output.contains("real Kafka"), "{output}");
    }
}

#[test]
fn logins_and_acls_are_played_with_a_plain_name_in_a_release_that_can_check_them() {
    for story in ["security/rotated-password", "security/first-acl", "security/acl-replaced"] {
        let (code, output) = confirm(&["--check", story, "--era", "4.4"], false);
        assert_eq!(code, 0, "{output}");
    }
    let folder = tempfile::tempdir().unwrap();
    let file = folder.path().join("own.json");
    for (user, release, expected) in [
        ("shop", "1.1", "before 2.0, a client with `sasl.username`"),
        (r#"a" b="c"#, "4.4", "this value of `sasl.username`"),
    ] {
        let scenario = serde_json::json!({
            "format": 4, "title": "A test", "verdicts": { release: "holds" }, "steps": [{ "run_for": "1s" }],
            "cluster": { "brokers": 1, "clients": { "producer-1": { "sasl.username": user } } }
        });
        std::fs::write(&file, scenario.to_string()).unwrap();
        let (code, output) = confirm(&["--check", file.to_str().unwrap()], false);
        assert!(code == 2 && output.contains(expected), "{output}");
    }
}

#[test]
fn a_check_has_one_object_for_each_file() {
    let (code, output) =
        confirm(&["--check", "--format", "json", "load/zero-copy", "election/unclean"], false);
    let objects = output.lines().filter_map(|line| serde_json::from_str::<Value>(line).ok());
    assert_eq!(Vec::from_iter(objects.map(|object| object["runnable"].clone())), [false, true], "{output}");
    assert_eq!(code, 2);
    assert_eq!(confirm(&["--check", "groups/cooperative-livelock"], false).0, 0);
}

/// Runs `trial` on a scenario in which `m1` is lost, with this value of `control`.
fn with_control(control: &str, arguments: &str) -> (i32, String) {
    let folder = tempfile::tempdir().unwrap();
    let text = r#"{"format": 3, "title": "t", "verdicts": {"2.8": {"loses": ["m1"], "by": "acks=1"}},
        "cluster": {"brokers": 2, "topics": {"t": {"assignment": [[1, 0]]}}},
        "steps": [
            {"hold": {"api": "Fetch", "from": "broker-0", "response": true}}, {"run_for": "1s"},
            {"produce": {"to": "t-0", "value": "m1"}}, {"run_until": {"acked": "m1"}}, {"run_for": "1s"},
            {"kill": "broker-1"}, {"run_until": {"leader": {"of": "t-0", "is": "broker-0"}}},
            {"expect": {"replica": {"at": "broker-0", "of": "t-0", "log": []}}}
        ], "control": CONTROL}"#;
    std::fs::write(folder.path().join("x.json"), text.replace("CONTROL", control)).unwrap();
    let (code, output, errors) =
        crate::migration::file_formats::trial_in(folder.path(), &Vec::from_iter(arguments.split(' ')));
    (code, output + &errors)
}

#[test]
fn a_control_passes_only_if_the_last_expectation_is_false_in_it() {
    let hold = r#"{"hold": {"api": "Fetch", "from": "broker-0", "response": true}}"#;
    let wait = r#"{"run_for": "1s"}"#;
    for (changes, expected_code, expected) in [
        (format!(r#""replace": [{{"step": {hold}}}]"#), 0, "no promise was broken"),
        (format!(r#""replace": [{{"step": {wait}, "occurrence": 2}}]"#), 1, "not met"),
        (r#""set": {"linger.ms": 5}"#.to_owned(), 1, "not met"),
        (format!(r#""replace": [{{"step": {wait}}}]"#), 2, "from 1 to 2"),
        (format!(r#""replace": [{{"step": {hold}}}, {{"step": {hold}}}]"#), 2, "twice"),
        (r#""replace": [{"step": {"kill": "broker-0"}}]"#.to_owned(), 2, "no such step"),
        (r#""replace": []"#.to_owned(), 2, "does not differ"),
    ] {
        let (code, output) =
            with_control(&format!(r#"{{"say": "A control.", {changes}}}"#), "run x.json --control");
        assert!(code == expected_code && output.contains(expected), "{changes}: {output}");
    }
    let refused = r#"{"say": "A control.", "replace": [
        {"step": {"kill": "broker-1"}, "with": [{"disk": {"at": "broker-1", "fault": "broken"}}]}]}"#;
    let (code, output) = with_control(refused, "confirm --check x.json");
    assert!(code == 2 && output.contains("x (control)"), "{output}");
    for (setting, expected) in
        [("linger.ms", "does not run as written"), ("lingers", "the control is not valid")]
    {
        let control = format!(r#"{{"say": "A control.", "set": {{"{setting}": 5}}}}"#);
        let (code, output) = with_control(&control, "confirm --check x.json");
        assert!(code == 2 && output.contains(expected), "{output}");
    }
}

/// `m2` is lost only if the follower's next fetch is still on its way when the leader is killed.
#[test]
fn a_shrunk_scenario_has_the_order_of_messages_that_its_failure_needs() {
    let folder = tempfile::tempdir().unwrap();
    let text = r#"{"format": 3, "title": "t", "verdicts": {"2.8": "holds"}, "seed": 2,
        "cluster": {"brokers": 2, "network": {"jitter": "20ms"}, "topics": {"t": {"assignment": [[1, 0]]}}},
        "steps": [
            {"produce": {"to": "t-0", "value": "m1"}}, {"run_until": {"acked": "m1"}},
            {"produce": {"to": "t-0", "value": "m2"}}, {"run_until": {"acked": "m2"}},
            {"kill": "broker-1"}, {"run_for": "25s"}
        ]}"#;
    std::fs::write(folder.path().join("x.json"), text).unwrap();
    let trial = |line: &str| {
        crate::migration::file_formats::trial_in(folder.path(), &Vec::from_iter(line.split(' ')))
    };
    assert_eq!(trial("run x.json --seed 1").0, 0, "the loss needs its seed");
    let (code, output, errors) = trial("shrink x.json --for-confirm -o small.json");
    assert!(
        code == 0 && output.contains("with every seed") && !output.contains("none of the rows"),
        "{output}{errors}"
    );
    assert!(std::fs::read_to_string(folder.path().join("small.json")).unwrap().contains(r#""hold""#));
    assert_eq!(trial("run small.json --seeds 100..110").0, 0);
}

#[test]
fn a_result_for_a_cut_at_a_proxy_is_none_for_a_cut_that_tcp_meets() {
    let folder = tempfile::tempdir().unwrap();
    let file = folder.path().join("cut.json");
    let fingerprint = |format: u32, more: &str| {
        let text = format!(
            r#"{{"format": {format}, "title": "t", "cluster": {{"brokers": 2}}, "verdicts": {{"4.4": "holds"}},
                "steps": [{{"cut": {{"from": "broker-0", "to": "controllers"{more}}}}}, {{"run_for": "5s"}}]}}"#
        );
        std::fs::write(&file, text).unwrap();
        let (code, output) = confirm(&["--check", "--format", "json", file.to_str().unwrap()], false);
        assert_eq!(code, 0, "{output}");
        serde_json::from_str::<Value>(output.lines().next().unwrap()).unwrap()["fingerprint"].clone()
    };
    assert_eq!(fingerprint(3, ""), fingerprint(4, r#", "proxy": true"#));
    assert_ne!(fingerprint(3, ""), fingerprint(4, ""));
}

#[test]
fn a_shrunk_scenario_avoids_what_real_kafka_cannot_play() {
    let folder = tempfile::tempdir().unwrap();
    let text = r#"{"format": 3, "title": "t", "verdicts": {"2.8": "holds"},
        "cluster": {"brokers": 2, "topics": {"t": {"assignment": [[1, 0]]}}},
        "steps": [
            {"hold": {"api": "Fetch", "from": "broker-0"}}, {"run_for": "1s"},
            {"produce": {"to": "t-0", "value": "m1"}}, {"run_until": {"acked": "m1"}},
            {"disk": {"at": "broker-1", "fault": "broken"}}, {"run_for": "40s"}
        ]}"#;
    std::fs::write(folder.path().join("x.json"), text).unwrap();
    let trial = |line: &str| {
        crate::migration::file_formats::trial_in(folder.path(), &Vec::from_iter(line.split(' ')))
    };
    assert_eq!(trial("confirm --check x.json").0, 2);
    let (code, output, errors) = trial("shrink x.json --for-confirm --tries 10 -o small.json");
    assert!(code == 0 && output.contains("plays the scenario on real Kafka"), "{output}{errors}");
    assert_eq!(trial("confirm --check small.json").0, 0);
    let small: Value =
        serde_json::from_slice(&std::fs::read(folder.path().join("small.json")).unwrap()).unwrap();
    assert_eq!(small["steps"].as_array().unwrap().last().unwrap()["run_for"], "3s");
}

#[test]
#[cfg(target_os = "linux")]
fn a_service_is_checked_without_starting_it() {
    let folder = tempfile::tempdir().unwrap();
    let file = folder.path().join("saved.json");
    for (chaos, step, expected_code, expected) in [
        ("none", r#"{"kill_instance": {}}"#, 0, "can be played on Kafka 4.4.0"),
        ("none", r#"{"age": "1d"}"#, 2, "with a service, the step `age`"),
        ("everything", r#"{"run_for": "1s"}"#, 2, "would add random faults to"),
    ] {
        let text = format!(
            r#"{{"cluster": {{"brokers": 3, "topics": {{"orders": {{}}}}}}, "verdicts": {{"4.4": "holds"}},
                "steps": [{{"service": {{"feed": ["orders"], "chaos": "{chaos}"}}}}, {step}]}}"#
        );
        std::fs::write(&file, text).unwrap();
        let (code, output) = confirm(&["--check", file.to_str().unwrap(), "--", "/bin/false"], false);
        assert!(code == expected_code && output.contains(expected), "{output}");
    }
}

#[test]
#[cfg(target_os = "linux")]
fn a_missing_tool_gets_one_line() {
    let (code, output) = confirm(&["election/unclean"], false);
    assert!(code == 2 && output.contains("apt install") && output.trim().lines().count() == 1, "{output}");
}

#[test]
#[ignore = "needs Java 17 and Maven"]
fn real_kafka_confirms_four_stories_and_repeats() {
    for arguments in [
        &["election/unclean", "--era", "0.10.2", "--twice"][..],
        &["truncation/high-watermark", "--era", "4.4"],
        &["groups/cooperative-livelock", "--era", "2.5.0"],
        &["security/password-ends-poll-loop", "--era", "4.4"],
    ] {
        let (code, output) = confirm(arguments, true);
        assert!(code == 0 && output.contains("CONFIRMED; repeats exactly"), "{output}");
    }
}

#[test]
#[ignore = "needs Java 17 and Maven"]
fn real_kafka_does_not_confirm_a_flaw_that_is_prevented() {
    let story = "consumer-protocol/follower-misses-upgrade";
    let (code, output) = confirm(&[story, "--era", "4.4", "--set", "log.cleaner.enable=false"], true);
    assert!(code == 1 && output.contains("NOT REACHED on real Kafka"), "{output}");
}

#[test]
#[ignore = "needs Java 17 and Maven"]
fn real_kafka_contradicts_a_wrong_rule() {
    let arguments = ["truncation/high-watermark", "--era", "4.4", "--rule", "truncation=to-high-watermark"];
    let (code, output) = confirm(&arguments, true);
    assert!(code == 1 && output.contains("DIFFERS: lost"), "{output}");
}

/// `sim/vectors/confirmed/README.md` says how a result is added.
#[test]
fn the_page_of_confirmed_stories_is_current() {
    let differences = pages::read("sim/vectors/confirmed/README.md");
    let mut results = BTreeMap::new();
    for line in pages::read("sim/vectors/confirmed/results.jsonl").lines() {
        let result: Value = serde_json::from_str(line).unwrap();
        let text = |key: &str| result[key].as_str().map(str::to_owned);
        let verdict = text("reason").map_or("confirmed".to_owned(), |reason| reason.replace("\n  ", "; "));
        results.insert([text("scenario").unwrap(), text("era").unwrap()], verdict);
    }
    let confirmed = results.values().filter(|verdict| *verdict == "confirmed").count();
    let mut page = format!(
        "# Stories on real Kafka\n\n[`trial confirm`](../topics/confirm.md) has confirmed {confirmed} of these {} runs. \
         Each of the others has [a known reason](../../sim/vectors/confirmed/README.md#differences).\n\n| story | release | result |\n|---|---|---|\n",
        results.len()
    );
    for ([file, release], verdict) in results {
        let name = file.trim_start_matches("scenarios/").trim_end_matches(".json");
        assert!(verdict == "confirmed" || differences.contains(name), "no reason is named for {name}");
        let verdict = verdict.replace(&format!(": {file}:"), " at ");
        page += &format!("| [{name}](../../{file}) | {release} | {verdict} |\n");
    }
    pages::whole("docs/reference/confirmed.md", &page, "suite page").unwrap();
}
