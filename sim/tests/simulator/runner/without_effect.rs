//! Tests of the detection of scenario steps that have no effect. Each test uses a small scenario.

use kafka::ids::TopicPartition;
use simulator::language::check::validate::ValidScenario;
use simulator::language::grammar::words::Role;
use simulator::language::grammar::write::write;
use simulator::language::syntax::problem::Problem;
use simulator::language::syntax::source::Source;
use simulator::runner::observe::ClusterView;
use simulator::runner::validation::{validate, validate_with};
use simulator::runner::{RunResult, run, run_regardless};
use trial::internal::parse::parse;

/// Builds the text of a test scenario file with the given steps. The first step is on line 2, so that tests can
/// identify steps by line number.
fn file(steps: &[&str], more: &str) -> String {
    let cluster = r#"{ "brokers": 3, "topics": { "orders": { "replication-factor": 3 } },
        "clients": { "producer-1": {}, "consumer-1": { "group.id": "billing", "subscribe": "orders" }, "consumer-2": {} } }"#;
    format!(
        "{{ \"steps\": [\n{}\n], {more} \"title\": \"x\", \"cluster\": {cluster}, \"verdicts\": {{ \"3.9\": \"holds\" }} }}",
        steps.join(",\n")
    )
}

fn ready(text: &str) -> Result<ValidScenario, Problem> {
    parse(Source::of("x", text)).and_then(|parsed| validate(parsed, None, &[]))
}

fn result(text: &str) -> RunResult {
    let ready = ready(text).unwrap_or_else(|problem| panic!("{problem}"));
    run(&ready, &ready.eras[0], 0, true).unwrap_or_else(|aborted| panic!("{aborted}"))
}

/// Runs a scenario with these steps, and describes each step that has no effect: its line number and the reason. If
/// validation already rejects the scenario before the run, returns the validation error instead, prefixed with `!`.
fn told(steps: &[&str]) -> Vec<String> {
    let text = file(steps, "");
    if let Err(problem) = ready(&text) {
        let said = problem.to_string();
        let mut parts = said.splitn(4, ':').skip(1);
        let (line, text) = (parts.next().unwrap_or_default(), parts.nth(1).unwrap_or_default());
        return vec![format!("!{line}{text}")];
    }
    let result = result(&text);
    assert_eq!(result.unmet.as_ref(), result.not_reached.first());
    let line = |place: &str| place.split(':').nth(1).unwrap_or_default().to_owned();
    result.not_reached.iter().map(|unmet| format!("{} {}", line(&unmet.place), unmet.what)).collect()
}

const SECOND: &str = r#"{ "run_for": "1s" }"#;

#[test]
fn steps_without_effect_are_reported() {
    for (steps, wanted) in [
        // Test cases in which the run ends, or the client stops running, before a step can take effect.
        (vec![SECOND, r#"{ "produce": { "to": "orders-0", "value": "m1" } }"#], "!3 the run ends before"),
        (
            vec![SECOND, r#"{ "consume": { "from": "orders-0", "by": "consumer-2" } }"#],
            "!3 the run ends before",
        ),
        (vec![SECOND, r#"{ "kill": "broker-1" }"#], "!3 the run ends before"),
        (vec![SECOND, r#"{ "hold": { "api": "Fetch" } }"#], "!3 the run ends before"),
        (
            vec![SECOND, r#"{ "when": { "alive": "broker-0", "do": [{ "say": "So." }] } }"#],
            "!3 the run ends before",
        ),
        (
            vec![
                r#"{ "produce": { "to": "orders-0", "value": "m1" } }"#,
                r#"{ "run_until": { "alive": "broker-0" } }"#,
            ],
            "2 `produce` had no effect: no simulated time passed after the step",
        ),
        (
            vec![
                r#"{ "when": { "acked": "m1", "do": [{ "kill": "broker-1" }] } }"#,
                r#"{ "produce": { "to": "orders-0", "value": "m1" } }"#,
                r#"{ "run_until": { "acked": "m1" } }"#,
            ],
            "2 `kill` had no effect: no simulated time passed after the step",
        ),
        (
            vec![
                r#"{ "produce": { "to": "orders-0", "value": "m1" } }"#,
                r#"{ "kill": "producer-1" }"#,
                SECOND,
            ],
            "2 `produce` had no effect: producer-1 stopped before it could execute the step",
        ),
        (
            vec![
                r#"{ "pause": "producer-1" }"#,
                r#"{ "produce": { "to": "orders-0", "value": "m1" } }"#,
                SECOND,
            ],
            "3 `produce` had no effect: producer-1 was not running at any time after the step",
        ),
        // Test cases in which a `when` step, which runs nested steps once a condition holds, has no effect.
        (
            vec![r#"{ "when": { "not": { "alive": "broker-1" }, "do": [{ "kill": "broker-2" }] } }"#, SECOND],
            "2 `when` had no effect: the step's condition never held: broker-1 is down",
        ),
        (
            vec![
                r#"{ "when": { "alive": "broker-1", "after": "5s", "do": [{ "kill": "broker-2" }] } }"#,
                SECOND,
            ],
            "2 `when` had no effect: its condition (broker-1 is up) held, but the run ended during the step's delay of 5s",
        ),
        (
            vec![r#"{ "when": { "alive": "broker-1", "do": [{ "delete_znode": "/nowhere" }] } }"#, SECOND],
            "2 `delete_znode` had no effect: the admin command was refused with",
        ),
        // Test cases in which a `hold`, `delay` or `drop` step has no effect.
        (
            vec![r#"{ "drop": { "api": "DeleteRecords" } }"#, SECOND],
            "2 `drop` had no effect: no message matched the step's filter",
        ),
        (
            vec![
                r#"{ "delay": { "api": "Produce", "by": "1s", "as": "d" } }"#,
                SECOND,
                r#"{ "release": "d" }"#,
            ],
            "2 `delay` had no effect: no message matched the step's filter",
        ),
        (vec![r#"{ "release": "all" }"#, SECOND], "!2 there is nothing to release"),
        // Test cases in which a step that changes a network link has no effect.
        (
            vec![r#"{ "heal": { "from": "broker-0", "to": "broker-1" } }"#, SECOND],
            "!2 no step cuts the link between broker-0 and broker-1",
        ),
        (
            vec![
                r#"{ "cut": { "from": "broker-0", "to": "broker-1" } }"#,
                SECOND,
                r#"{ "heal": { "from": "broker-0", "to": "broker-1" } }"#,
                r#"{ "heal": { "from": "broker-0", "to": "broker-1" } }"#,
            ],
            "5 `heal` had no effect: none of these links is cut",
        ),
        (
            vec![r#"{ "cut": { "from": "producer-1", "to": "consumer-2" } }"#, SECOND],
            "2 `cut` had no effect: no message was sent on the affected network links",
        ),
        (
            vec![r#"{ "slow_link": { "from": "broker-0", "to": "broker-1", "latency": "1ms" } }"#, SECOND],
            "2 `slow_link` had no effect: the network link already has the values that this step sets",
        ),
        (
            vec![r#"{ "sync_clock": "broker-1" }"#, SECOND],
            "2 `sync_clock` had no effect: the clock of broker-1 is already correct",
        ),
        (
            vec![
                r#"{ "skew_clock": { "node": "broker-1", "parts_per_million": 500 } }"#,
                r#"{ "sync_clock": "broker-1" }"#,
                SECOND,
            ],
            "2 `skew_clock` had no effect: no simulated time passed after the step",
        ),
        (
            vec![r#"{ "reset": { "between": ["producer-1", "consumer-2"] } }"#, SECOND],
            "2 `reset` had no effect: the two nodes have no open connection",
        ),
        // Test cases in which a machine fault or an admin command has no effect.
        (
            vec![r#"{ "slow_cpu": { "node": "broker-0", "factor": 1 } }"#, SECOND],
            "2 `slow_cpu` had no effect",
        ),
        (vec![r#"{ "disk": { "at": "broker-0", "fault": "repaired" } }"#, SECOND], "2 `disk` had no effect"),
        (
            vec![
                r#"{ "disk": { "at": "broker-0", "fault": "broken" } }"#,
                r#"{ "disk": { "at": "broker-0", "fault": "repaired" } }"#,
                SECOND,
            ],
            "2 `disk` had no effect: no simulated time passed after the step",
        ),
        (
            vec![
                r#"{ "disk": { "at": "broker-0", "fault": { "unreadable": "orders-0/00000000000000000000.log" } } }"#,
                SECOND,
            ],
            "2 `disk` had no effect: no disk operation of broker-0 was affected by the disk fault",
        ),
        (
            vec![r#"{ "pause": "broker-0" }"#, r#"{ "resume": "broker-0" }"#, SECOND],
            "2 `pause` had no effect: no simulated time passed after the step",
        ),
        (
            vec![
                r#"{ "slow_cpu": { "node": "broker-0", "factor": 3 } }"#,
                r#"{ "slow_cpu": { "node": "broker-0", "factor": 1 } }"#,
                SECOND,
            ],
            "2 `slow_cpu` had no effect: no simulated time passed after the step",
        ),
        (
            vec![
                r#"{ "run_for": "9s" }"#,
                r#"{ "stop_polling": "consumer-1" }"#,
                r#"{ "poll_again": "consumer-1" }"#,
                SECOND,
            ],
            "3 `stop_polling` had no effect: no simulated time passed after the step",
        ),
        (vec![r#"{ "resend": "producer-1" }"#, SECOND], "2 `resend` had no effect"),
        (vec![r#"{ "elect_preferred": "orders-0" }"#, SECOND], "2 `elect_preferred` had no effect"),
        (
            vec![r#"{ "delete_records": { "of": "orders-0", "before": -1 } }"#, SECOND],
            "2 `delete_records` had no effect",
        ),
        (
            vec![r#"{ "set": { "topic": "orders", "settings": { "min.insync.replicas": 1 } } }"#, SECOND],
            "2 `set` had no effect: topic orders already has these settings",
        ),
        // Test cases in which a step for a consumer group has no effect.
        (
            vec![r#"{ "consume": { "from": "orders-0" } }"#, SECOND],
            "!2 consumer-1 is a member of group billing",
        ),
        (vec![r#"{ "close": "consumer-2" }"#, SECOND], "!2 consumer-2 never subscribes to a topic"),
        (
            vec![r#"{ "expect": { "results": { "group": "billing", "of": "m1", "count": 0 } } }"#, SECOND],
            "!2 no record has the key or value `m1`",
        ),
        (
            vec![SECOND, r#"{ "poll_again": "consumer-1" }"#, SECOND],
            "3 `poll_again` had no effect: consumer-1 is already polling",
        ),
        (
            vec![r#"{ "process": { "by": "consumer-1", "each": "5ms" } }"#, SECOND],
            "2 `process` had no effect: the consumers that the step applies to processed no record afterwards",
        ),
        (
            vec![r#"{ "seek": { "by": "consumer-1", "of": "orders-0", "to": "latest" } }"#, SECOND],
            "2 `seek` had no effect: consumer-1 does not own orders-0 at this point",
        ),
    ] {
        let told = told(&steps);
        let is_told = told.iter().any(|line| line.starts_with(wanted));
        assert!(is_told && told.len() == 1, "{steps:#?}\nwanted {wanted}\ntold {told:#?}");
        // Repeat the test case with `"allow_no_effect": true` added to every scenario step. That key allows a step to
        // have no effect.
        let always =
            ["!2 consumer-1 is a member", "!2 consumer-2 never subscribes to a topic", "!2 no record"];
        if !always.iter().any(|refused| wanted.starts_with(refused)) {
            let allowed = |step: &&str| {
                let end = step.rfind('}').expect("it is an object");
                format!("{}, \"allow_no_effect\": true }}", &step[..end])
            };
            let allowed: Vec<String> = steps.iter().map(allowed).collect();
            let allowed: Vec<&str> = allowed.iter().map(String::as_str).collect();
            let inner = wanted.contains("`kill`") || wanted.contains("`delete_znode`");
            assert_eq!(self::told(&allowed).is_empty(), !inner, "{allowed:#?}");
            assert_eq!(result(&file(&steps, "\"allow_no_effect\": true,")).unmet, None, "{steps:#?}");
        }
    }
}

#[test]
fn validation_rejects_an_api_that_the_release_lacks() {
    let text = file(&[r#"{ "hold": { "api": "AlterPartition" } }"#, SECOND], "");
    let old = text.replace("\"3.9\"", "\"2.6\"");
    let said = ready(&old).unwrap_err().to_string();
    assert!(said.starts_with("x:2:20: Kafka 2.6.3 has no AlterPartition"), "{said}");
    assert!(
        result(&text).unmet.is_some_and(|unmet| unmet.what.ends_with("no message matched the step's filter"))
    );
}

#[test]
fn a_step_with_an_effect_only_in_another_release_is_listed() {
    let steps =
        [r#"{ "hold": { "api": "ControlledShutdown", "as": "it" } }"#, r#"{ "shutdown": "broker-1" }"#];
    let text = file(&[steps[0], steps[1], SECOND, r#"{ "release": "it" }"#, SECOND], "");
    let ready = ready(&text.replace("\"3.9\"", "\"4.4\": \"holds\", \"3.9\"")).unwrap();
    let told = |era: usize| {
        let result = run(&ready, &ready.eras[era], 0, false).unwrap();
        assert!(result.unmet.is_none() && result.not_reached.is_empty());
        result.only_elsewhere.into_iter().map(|unmet| unmet.what).collect::<Vec<_>>()
    };
    assert_eq!(told(0), ["`hold` had no effect: no message matched the step's filter"]);
    assert_eq!(told(1), [""; 0]);
}

#[test]
fn overridden_settings_allow_steps_without_effect() {
    let text = file(&[r#"{ "hold": { "api": "AlterPartition" } }"#, SECOND], "");
    let given = [("min.insync.replicas".to_owned(), "1".to_owned())];
    let parsed = parse(Source::of("x", &text)).unwrap();
    let ready = validate_with(parsed, None, &[], &given).unwrap();
    let result = run(&ready, &ready.eras[0], 0, true).unwrap();
    assert!(result.unmet.is_none() && result.not_reached.is_empty());
    assert_eq!(result.missed.len(), 1);
    assert!(run_regardless(&ready, &ready.eras[0], 0).is_some_and(|result| result.missed.is_empty()));
}

#[test]
fn old_saved_plans_are_recognised_by_their_replay_line() {
    let steps = [r#"{ "hold": { "api": "AlterPartition" } }"#, SECOND];
    let line = r#""about": ["trial replay era=3.9.2 profile=elections seed=1"],"#;
    assert!(result(&file(&steps, line)).unmet.is_some());
    assert!(result(&file(&steps, &format!("{line} \"event_order\": \"drawn\","))).unmet.is_none());
}

#[test]
fn allow_no_effect_is_written_as_it_is_read() {
    let step = r#"{ "kill": "broker-1", "allow_no_effect": true }"#;
    let text = file(
        &[step, SECOND, r#"{ "restart": "broker-1", "allow_no_effect": false }"#, SECOND],
        "\"allow_no_effect\": true,",
    );
    let scenario = parse(Source::of("x", &text)).unwrap().scenario;
    let written = write(&scenario);
    assert!(written.contains(step) && written.contains("{ \"restart\": \"broker-1\" }"), "{written}");
    assert_eq!(parse(Source::of("x", &written)).unwrap().scenario, scenario);
    for bad in [
        r#"{ "say": "So.", "allow_no_effect": true }"#,
        r#"{ "allow_no_effect": true }"#,
        r#"{ "kill": "broker-1", "allow_no_effect": 1 }"#,
    ] {
        assert!(ready(&file(&[bad, SECOND], "")).is_err(), "{bad}");
    }
}

#[test]
fn quiet_waits_until_a_failure_is_detected() {
    let quiet = r#"{ "run_until": { "quiet": "5s" } }"#;
    let of = TopicPartition::new("orders", 0);
    for (fault, leads_on) in [("kill", false), ("pause", false), ("power_off", false)] {
        let fault = format!(r#"{{ "{fault}": "leader of orders-0" }}"#);
        let text = file(&[r#"{ "run_for": "10s" }"#, &fault, quiet], "");
        let result = result(&text.replace(r#""group.id": "billing", "subscribe": "orders""#, ""));
        assert_eq!(result.unmet, None, "{fault}");
        let leader = ClusterView(&result.world).find(&Role::Leader(of)).expect("the partition has a leader");
        assert_eq!(
            ClusterView(&result.world).runs(leader) && result.world.nodes.name(leader) == "broker-0",
            leads_on
        );
    }
    let calm = result(&file(&[r#"{ "run_for": "10s" }"#, quiet], ""));
    assert!(calm.ended.millis() >= 20_000, "the quiet period is counted from the start of the step");
}
