//! Tests how a Rust test fails: its message, its line, its files, and the failures that it expects.

use super::{assert_fails, assert_replays, failure, orders};
use crate::migration::file_formats::trial_in;
use std::process::Command;
use std::time::Duration;
use trial::Cluster;
use trial::clients::{AlterConfigOp, ConfigResource};
use trial::library::{ClusterCheck, Failed};

const SECOND: Duration = Duration::from_secs(1);

/// With `acks=1`, this loses `m1`, which Kafka permits.
fn lose_a_record(cluster: &mut Cluster) {
    cluster.cut("broker-0", "broker-1");
    cluster.cut("broker-0", "broker-2");
    let record = cluster.produce("orders-0", "m1");
    cluster.run_until(|now| now.is_acked(record));
    cluster.kill("broker-0");
    cluster.run_for(15 * SECOND);
}

/// In Kafka 0.10.2, this makes a member of the ISR truncate a committed record.
fn truncate_a_committed_record(cluster: &mut Cluster) {
    let record = cluster.produce("orders-0", "m1");
    cluster.run_until(|now| now.replica("broker-2", "orders-0").is_some_and(|it| it.log_end_offset() == 1));
    cluster.hold_responses("Fetch", "broker-2", "broker-0");
    cluster.run_until(|now| now.is_acked(record));
    cluster.kill("broker-0");
    cluster.run_for(15 * SECOND);
}

fn before_kip_101() -> ClusterCheck {
    orders().era("0.10.2").set("acks", "all").allow_no_effect()
}

#[test]
fn a_violation_ends_the_test_and_its_files_open_in_the_commands() {
    let (finding, folder) = failure(before_kip_101().shrink(10).seeds(2..9), |cluster| {
        truncate_a_committed_record(cluster);
        unreachable!("the violation has ended the test");
    });
    let message = finding.to_string();
    assert!(message.starts_with("candidate-completeness is VIOLATED at "), "{message}");
    assert!(message.contains("TRUNCATES 1 → 0") && message.contains("seed 2 in Kafka 0.10.2.2"), "{message}");
    assert_eq!((finding.fails_by[0].as_str(), finding.files.len()), ("candidate-completeness", 2));
    assert_replays(&finding);
    let file = finding.files[0].to_str().expect("the path is text");
    let (code, story, _) = trial_in(folder.path(), &["run", file]);
    assert!(code == 0 && story.contains(&format!("hash {:016x}", finding.hash)), "{story}");
    assert_eq!(trial_in(folder.path(), &["view", file, "-o", "page.html"]).0, 0);
}

#[test]
fn a_false_expectation_is_shrunk() {
    let (finding, folder) = failure(orders().era("4.4").allow_no_effect().shrink(60), |cluster| {
        cluster.pause("broker-2");
        cluster.run_for(SECOND);
        cluster.resume("broker-2");
        for broker in ["broker-0", "broker-1", "broker-2"] {
            cluster.kill(broker);
        }
        let record = cluster.produce("orders-0", "m1");
        cluster.expect_no_send_failed();
        unreachable!("{record:?} has no broker");
    });
    let [_, shrunk] = &finding.files[..] else { panic!("{finding}") };
    let (code, story, _) = trial_in(folder.path(), &["run", shrunk.to_str().expect("the path is text")]);
    assert!(code == 1 && story.contains("no-send-failed") && !story.contains("pause"), "{story}");
}

#[test]
fn expected_failures_must_happen_and_no_others_may() {
    before_kip_101().check(|cluster| {
        cluster.expect_violations(&["candidate-completeness"]);
        truncate_a_committed_record(cluster);
    });
    assert_fails(
        orders().allow_no_effect(),
        &["candidate-completeness was expected to be violated"],
        |cluster| {
            cluster.expect_violations(&["candidate-completeness"]);
            truncate_a_committed_record(cluster);
        },
    );
    let acks_1 = || orders().set("acks", "1");
    assert_fails(acks_1(), &["the run LOSES m1", "Kafka permits this with acks=1"], lose_a_record);
    acks_1().check(|cluster| {
        cluster.expect_loss(&["m1"]);
        lose_a_record(cluster);
    });
    acks_1().check(|cluster| {
        cluster.allow_permitted_loss();
        lose_a_record(cluster);
    });
    assert_fails(acks_1(), &["m2 was expected to be lost"], |cluster| {
        cluster.expect_loss(&["m1", "m2"]);
        lose_a_record(cluster);
    });
}

#[test]
fn a_step_without_effect_fails_the_test_at_its_line_unless_that_is_allowed() {
    let mut line = 0;
    let mut test = |cluster: &mut Cluster| {
        line = line!() + 1;
        cluster.hold_requests("Produce", "producer-1", "broker-0");
        cluster.run_for(SECOND);
    };
    orders().allow_no_effect().check(&mut test);
    let (finding, _folder) = failure(orders(), &mut test);
    let expected = format!("failures.rs:{line}:17: `hold` had no effect: no message matched");
    assert!(finding.to_string().contains(&expected), "{finding}");
}

#[test]
fn a_failed_assertion_names_the_steps_without_effect_and_an_impossible_step_has_its_events() {
    assert_fails(orders(), &["until then, ", "`hold` had no effect"], |cluster| {
        cluster.hold_responses("Fetch", "broker-0", "broker-1");
        cluster.run_for(SECOND);
        panic!("an assertion");
    });
    let (finding, _folder) = failure(orders(), |cluster| {
        cluster.kill("broker-1");
        cluster.step(r#"{"when": {"fenced": "broker-1", "do": [{"kill": "broker-1"}]}}"#);
        cluster.run_for(30 * SECOND);
    });
    let message = finding.to_string();
    assert!(
        message.starts_with("broker-1 is not running") && message.contains("fences broker-1"),
        "{message}"
    );
    assert!(message.contains("open it with `trial run`\n"), "{message}");
}

#[test]
fn a_step_before_a_fork_needs_an_effect_in_only_one_future() {
    let test = |cluster: &mut Cluster, produces: bool| {
        cluster.hold_requests("Produce", "producer-1", "broker-0");
        cluster.fork(|future| future.run_for(SECOND));
        cluster.fork(|future| {
            if produces {
                future.produce("orders-0", "m1");
            }
            future.run_for(SECOND);
        });
    };
    orders().check(|cluster| test(cluster, true));
    assert_fails(orders(), &["`hold` had no effect"], |cluster| test(cluster, false));
}

#[test]
fn a_failure_in_a_fork_saves_the_run_of_the_fork() {
    assert_fails(orders().set("acks", "1"), &["at the end of this fork, the run LOSES m1"], |cluster| {
        cluster.fork(lose_a_record);
    });
    assert_fails(orders(), &["in the fork", "is KILLED"], |cluster| {
        cluster.fork(|future| {
            future.kill("broker-1");
            panic!("in the fork");
        })
    });
}

#[test]
fn an_invalid_or_impossible_step_says_what_would_be_right() {
    type Test = fn(&mut Cluster);
    let cases: [(&str, Test); 16] = [
        ("did you mean `orders`?", |cluster| _ = cluster.produce("ordres-0", "m1")),
        ("did you mean `orders`?", |cluster| cluster.run_until(|now| now.leader("ordres-0").is_none())),
        ("the topic's last partition is `orders-0`", |cluster| _ = cluster.read_all("orders-1")),
        ("no step produces `m1`", |cluster| cluster.run_until(|now| now.is_acked("m1"))),
        ("`m1` is produced twice", |cluster| _ = [0, 1].map(|_| cluster.produce("orders-0", "m1"))),
        ("must have 1 to 24 printable", |cluster| _ = cluster.produce("orders-0", "x".repeat(200))),
        ("broker-1 is running at this moment", |cluster| cluster.restart("broker-1")),
        ("there is no broker", |cluster| _ = cluster.now().replica("broker-7", "orders-0")),
        ("did you mean `Fetch`?", |cluster| cluster.hold_requests("Fech", "broker-1", "broker-0")),
        ("did you mean `kill`?", |cluster| cluster.step(r#"{"kil": "broker-1"}"#)),
        ("requires ZooKeeper", |cluster| cluster.step(r#"{"expire_session": "broker-1"}"#)),
        ("has no topic setting", |cluster| {
            cluster.step(r#"{"set": {"topic": "orders", "settings": {"a.b": 1}}}"#)
        }),
        ("has no producer for this step", |cluster| {
            cluster.step(r#"{"produce": {"to": "orders", "count": 1, "acks": 0}}"#)
        }),
        ("did you mean `acked-durable`?", |cluster| cluster.expect_violations(&["acked-durabel"])),
        ("is too long", |cluster| cluster.run_for(Duration::MAX)),
        ("\\u001b[2J", |cluster| cluster.kill("\x1b[2J")),
    ];
    for (message, test) in cases {
        assert_fails(orders(), &[message], test);
    }
    let member = orders().client("consumer-1", &[("group.id", "billing")]);
    assert_fails(member, &["cannot use both subscribe() and assign()"], |cluster| {
        cluster.subscribe("consumer-1", "orders");
        cluster.consume("consumer-1", "orders-0");
    });
}

#[test]
fn an_invalid_cluster_is_one_error_with_the_callers_line() {
    for (check, expected) in [
        (orders().era("7.7"), "7.7"),
        (orders().topic("payments", 1, 4), "between 1 and the number of brokers"),
        (orders().set("acsk", "1"), "acsk"),
        (orders().with("brokers = 3"), "is not a JSON object"),
        (orders().with(r#"{"topcs": {}}"#), "did you mean `topics`?"),
        (orders().rule("truncatoin", "on-fetch"), "there is no rule `truncatoin`"),
        (orders().also_check("consumer-progres"), "did you mean `consumer-progress`?"),
        (orders().seeds(3..3), "the range of seeds 3..3 is empty"),
    ] {
        let failed = check.try_check(|_| unreachable!("the cluster is invalid")).expect_err("it is invalid");
        assert!(matches!(failed, Failed::BadInput(_)), "{failed}");
        let message = failed.to_string();
        assert!(message.contains(expected) && message.contains("rust_tests/failures.rs:"), "{message}");
    }
}

#[test]
fn a_setting_of_consumers_needs_a_consumer_by_the_end_of_the_test() {
    let check = orders().set("max.poll.records", "1");
    let failed = check.try_check(|_| {}).expect_err("the setting has no effect");
    assert!(failed.to_string().contains("the scenario has no consumer"), "{failed}");
    check.check(|cluster| _ = cluster.kafka().consumer("billing").create().unwrap());
}

/// Not a test on its own. The next test runs it in a child process, and reads what it prints.
#[test]
#[ignore = "run by another test"]
fn fails_with_seed_2() {
    let kind = std::env::var("FAILURE").expect("the parent says how to fail");
    let check = if kind == "violation" { before_kip_101() } else { orders() };
    check.found(".").shrink(0).seeds(0..5).check(|cluster| {
        println!("running seed {}", cluster.seed());
        if cluster.seed() != 2 {
            return;
        }
        match kind.as_str() {
            "assertion" => assert_eq!(cluster.read_all("orders-0"), ["m1"]),
            "timeout" => cluster.run_until(|now| now.leader("orders-0").is_none()),
            _ => truncate_a_committed_record(cluster),
        }
    });
}

#[test]
fn a_failure_points_at_the_line_of_the_test_and_its_command_repeats_the_seed() {
    const TEST: &str = "library::rust_tests::failures::fails_with_seed_2";
    let output_of = |kind: &str, variables: &[(&str, &str)]| {
        let folder = tempfile::tempdir().expect("a directory");
        let mut child = Command::new(std::env::current_exe().expect("the path of the test executable"));
        child.args(["--exact", TEST, "--ignored", "--show-output"]).current_dir(folder.path());
        child.env_remove("TRIAL_SEED").env_remove("TRIAL_SEEDS").env("FAILURE", kind);
        let output = child.envs(variables.iter().copied()).output().expect("the test starts");
        String::from_utf8(output.stdout).expect("the output is text")
    };
    let source: Vec<&str> = include_str!("failures.rs").lines().collect();
    for (kind, code) in [("assertion", "assert_eq!"), ("timeout", "run_until"), ("violation", "run_for(15")] {
        let output = output_of(kind, &[]);
        let places: Vec<&str> = output.split("panicked at ").skip(1).collect();
        assert_eq!(places.len(), 1, "{output}");
        let line: usize = places[0].split(':').nth(1).and_then(|line| line.parse().ok()).expect("a line");
        assert!(places[0].contains("failures.rs") && source[line - 1].contains(code), "{output}");
        assert!(output.contains(&format!("TRIAL_SEED=2 cargo test {TEST} -- --exact")), "{output}");
        assert!(output.contains("the last events:") && !output.contains("running seed 3"), "{output}");
    }
    let seeds = |variables| {
        let output = output_of("assertion", variables);
        Vec::from_iter(output.lines().filter_map(|line| line.strip_prefix("running seed "))).join(" ")
    };
    assert_eq!(seeds(&[("TRIAL_SEED", "2")]), "2");
    assert_eq!(seeds(&[("TRIAL_SEEDS", "7..9")]), "7 8");
    assert_eq!(seeds(&[("MADSIM_TEST_SEED", "30"), ("MADSIM_TEST_NUM", "2")]), "30 31");
}

#[test]
fn neither_the_report_nor_the_saved_file_has_a_secret() {
    let check = orders()
        .set("ssl.keystore.password", "hunter-a")
        .client("producer-2", &[("ssl.key.password", "hunter-b")])
        .with(r#"{"settings": {"delegation.token.secret.key": "hunter-c"}}"#);
    let (finding, _folder) = failure(check.shrink(0), |cluster| {
        let builder =
            cluster.kafka().producer().set("sasl.jaas.config", r#"Module required password="hunter-d";"#);
        assert!(!format!("{builder:?}").contains("hunter-"));
        let _producer = builder.create().unwrap();
        let admin = cluster.kafka().admin();
        let changes = [
            ("listener.name.outer.ssl.key.password", AlterConfigOp::Set("hunter-g".to_owned())),
            ("listener.name.outer.ssl.keystore.password", AlterConfigOp::Delete),
        ];
        let answer = cluster.block_on(admin.incremental_alter_configs(ConfigResource::Broker(0), changes));
        assert!(!format!("{answer:?}").contains("hunter-"));
        cluster.kill("broker-2");
        cluster.start_with("broker-2", None, &[("ssl.key.password", "hunter-e")]);
        cluster.kill("broker-1");
        cluster
            .step(r#"{"restart_with": {"node": "broker-1", "settings": {"ssl.key.password": "hunter-f"}}}"#);
        panic!("stop here");
    });
    let all = format!("{finding}{finding:?}{}", std::fs::read_to_string(&finding.files[0]).unwrap());
    assert!(all.contains("stop here") && all.contains("[hidden]") && !all.contains("hunter-"), "{all}");
    assert_replays(&finding);
}
