//! Tests the scenario step `machines`, which sets the brokers' simulated hardware: the step's errors, the settings that
//! depend on the step, and the heap limit.

mod faults;
mod first_connection;
mod shutdowns;

use serde_json::{Value, json};
use simulator::language::check::validate::ValidScenario;
use simulator::language::syntax::source::Source;
use simulator::runner::validation::validate;
use simulator::runner::{RunResult, run};
use trial::internal::parse::parse;

/// Validates a scenario with two brokers. Returns the rendered error if it is invalid.
fn validated(release: &str, settings: &Value, steps: &[Value]) -> Result<ValidScenario, String> {
    let file = json!({
        "title": "t",
        "cluster": {
            "brokers": 2,
            "settings": settings,
            "topics": { "orders": { "assignment": [[0]] } },
            "clients": { "producer-1": { "acks": "all" } },
        },
        "steps": ([steps, &[json!({ "run_for": "1s" })]].concat()),
        "verdicts": { release: "holds" },
    });
    let ready = parse(Source::of("t.json", &file.to_string())).and_then(|parsed| validate(parsed, None, &[]));
    ready.map_err(|problem| problem.render(false))
}

/// Runs a scenario with two brokers. Returns the reason if the run does not complete its steps.
fn played(release: &str, settings: &Value, steps: &[Value]) -> Result<RunResult, String> {
    let ready = validated(release, settings, steps)?;
    let result = run(&ready, &ready.eras[0], 0, false).map_err(|aborted| aborted.to_string())?;
    result.unmet.as_ref().map(|unmet| unmet.what.clone()).map_or(Ok(result), Err)
}

fn assert_fails<T>(result: Result<T, String>, expected: &str) {
    let error = result.err().unwrap_or_else(|| panic!("no error, but expected: {expected}"));
    // Error messages are wrapped for the terminal, so a line break can replace any space.
    let error = error.split_whitespace().filter(|word| *word != "│").collect::<Vec<_>>().join(" ");
    assert!(error.contains(expected), "{error}\nexpected: {expected}");
}

fn machines(keys: Value) -> Value {
    json!({ "machines": keys })
}

#[test]
fn an_invalid_machine_gets_an_error_that_says_what_is_valid() {
    for (keys, expected) in [
        (json!({ "cores": 0 }), "expected a value from 1 to 1024"),
        (json!({ "network": 999 }), "expected a value from 1kB/s to 100GB/s"),
        (json!({ "network": "1Gb/s" }), "\"1Gbit/s\""),
        (json!({ "disk": "50MB" }), "`50MB` is not a bandwidth"),
        (json!({ "disk": -1 }), "a bandwidth such as \"125MB/s\""),
        (json!({ "seek": "0ms" }), "expected a value from 1us to 10s"),
        (json!({ "page_cache": "0MB" }), "`page_cache` cannot be 0B"),
        (json!({ "heap": "1G" }), "`1G` is not a size"),
        (json!({ "of": "producer-1" }), "expected a broker"),
        (json!({ "of": ["broker-0", "broker-7"] }), "there is no broker `broker-7`"),
        (json!({ "costs": { "connection": "11s" } }), "expected a value from 1ns to 10s"),
        (json!({ "costs": { "fetch_network": { "record": "11ms" } } }), "`record` cannot be 11ms"),
        (json!({ "costs": { "fetch_network": { "request": 50 } } }), "a CPU time such as"),
        (json!({ "costs": { "produce_handlers": {} } }), "did you mean `produce_handler`?"),
    ] {
        assert_fails(validated("3.9", &json!({}), &[machines(keys)]), expected);
    }
}

#[test]
fn a_key_of_a_machine_in_the_cluster_gets_an_error_that_shows_the_field() {
    let text = r#"{ "title": "t", "cluster": { "brokers": 1, "cores": 2 } }"#;
    assert_fails(
        parse(Source::of("t.json", text)).map_err(|problem| problem.render(false)),
        "{\"machines\": {",
    );
}

#[test]
fn a_later_step_keeps_the_other_keys_and_must_change_one() {
    let steps =
        |last| [machines(json!({ "cores": 2 })), machines(json!({ "disk": "1MB/s" })), machines(last)];
    assert_fails(played("3.9", &json!({}), &steps(json!({ "cores": 2 }))), "already has these values");
    assert_fails(played("3.9", &json!({}), &steps(json!({ "disk": 1_000_000 }))), "already has these values");
    played("3.9", &json!({}), &steps(json!({ "of": "broker-1", "cores": 3 })))
        .expect("the step has an effect");
}

#[test]
fn the_extreme_machines_do_not_overflow() {
    let cost = json!({ "request": "10s", "partition": "10s", "kilobyte": "10ms", "record": "10ms" });
    let slowest = json!({
        "cores": 1, "network": "1kB/s", "disk": "1kB/s", "seek": "10s", "page_cache": "1kB",
        "costs": { "produce_handler": cost, "fetch_handler": cost, "connection": "10s" },
    });
    let fastest = json!({ "cores": 1024, "network": "100GB/s", "disk": "100GB/s", "page_cache": "10TB" });
    for keys in [slowest, fastest] {
        let produce = json!({ "produce": { "to": "orders-0", "count": 10 } });
        played("2.8", &json!({}), &[machines(keys), produce, json!({ "run_for": "1m" })])
            .expect("the run ends");
    }
}

#[test]
fn thread_settings_need_a_machine() {
    let settings =
        json!({ "num.io.threads": 2, "background.threads": 2, "control.plane.listener.name": "C" });
    let notes =
        |steps: &[Value]| validated("2.8", &settings, steps).expect("the file is valid").notes().join("\n");
    let without = notes(&[]);
    assert!(without.contains("no effect from control.plane.listener.name, num.io.threads: "), "{without}");
    assert!(without.contains("{\"machines\": {"), "{without}");
    assert_eq!(notes(&[machines(json!({}))]), "");

    let many = json!({ "num.io.threads": 5000 });
    assert!(validated("2.8", &many, &[]).is_ok());
    assert_fails(validated("2.8", &many, &[machines(json!({}))]), "at most 1024 threads");
    assert_fails(
        validated("2.8", &json!({ "max.connections": 0 }), &[machines(json!({}))]),
        "expected at least 1",
    );
}

#[test]
fn a_slow_disk_gives_a_broker_a_machine_that_a_later_step_can_describe() {
    let slow = json!({ "disk": { "at": "broker-0", "fault": { "slow": 2 } }, "allow_no_effect": true });
    let steps = [slow, machines(json!({ "of": "broker-0" }))];
    let settings = json!({ "num.io.threads": 2 });
    assert_eq!(validated("3.9", &settings, &steps[..1]).expect("the file is valid").notes().join(""), "");
    played("3.9", &settings, &steps).expect("the step `machines` has an effect");
}

#[test]
fn producer_state_fills_the_heap_until_it_expires() {
    // A heap of 1 kB holds the state of three producer ids in one partition.
    let four_producers = |settings: Value, then: &[Value]| {
        let mut steps = vec![machines(json!({ "heap": "1kB" }))];
        for _ in 0..4 {
            steps.extend([
                json!({ "expect": { "alive": "broker-0" } }),
                json!({ "produce": { "to": "orders-0", "count": 1 } }),
                json!({ "run_for": "10s" }),
                json!({ "kill": "producer-1" }),
                json!({ "restart": "producer-1" }),
            ]);
        }
        let result = played("4.4", &settings, &[&steps[..], then].concat()).expect("the run ends");
        result.world.nodes.brokers().count() == 2
    };
    let restart = [json!({ "age": "2d" }), json!({ "restart": "broker-0" }), json!({ "run_for": "20s" })];
    assert!(!four_producers(json!({}), &[]));
    assert!(!four_producers(json!({}), &restart[1..]));
    assert!(four_producers(json!({}), &restart));
    let short =
        json!({ "producer.id.expiration.ms": 1000, "producer.id.expiration.check.interval.ms": 1000 });
    assert!(four_producers(short, &[]));
}

#[test]
fn set_broker_changes_thread_pools_and_connection_limits() {
    let set = |settings: Value| json!({ "set_broker": { "settings": settings } });
    let set_own = |value: Value| {
        let settings = json!({ "num.io.threads": value });
        json!({ "set_broker": { "broker": "broker-1", "settings": settings } })
    };
    let wait = json!({ "run_for": "20s" });
    for release in ["2.8", "4.4"] {
        let threads = |steps: &[Value]| {
            let result = played(release, &json!({}), &[&[machines(json!({}))][..], steps].concat())?;
            let all = result.world.nodes.brokers().map(|(_, broker)| broker.threads());
            Ok::<Vec<_>, String>(
                all.map(|of| (of.io_threads, of.network_threads, of.max_connections)).collect(),
            )
        };
        let mut steps = vec![
            set(json!({ "num.io.threads": 16, "num.network.threads": 1, "max.connections": 100 })),
            wait.clone(),
            set_own(json!(32)),
            json!({ "kill": "broker-1" }),
            wait.clone(),
            json!({ "restart": "broker-1" }),
            wait.clone(),
        ];
        assert_eq!(threads(&steps), Ok(vec![(16, 1, 100), (32, 1, 100)]), "{release}");
        steps.push(set_own(Value::Null));
        assert_eq!(threads(&steps), Ok(vec![(16, 1, 100); 2]), "{release}");

        assert_fails(threads(&[set_own(json!(17))]), "not be greater than double the current value 8");
        let mut too_few = set(json!({ "num.io.threads": 3 }));
        too_few["set_broker"]["refused"] = json!("INVALID_REQUEST");
        assert_eq!(threads(&[too_few]).map(|all| all[0].0), Ok(8), "{release}");
    }
    let resize = set(json!({ "num.io.threads": 4 }));
    assert_fails(validated("1.0", &json!({}), &[machines(json!({})), resize.clone()]), "without a restart");
    assert_fails(validated("4.4", &json!({}), &[resize]), "{\"machines\": {");
}
