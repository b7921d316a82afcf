//! Tests the thread model of a broker whose hardware is set by a `machines` step: the broker's limits, bandwidth,
//! start-up and shutdown.

use serde_json::{Value, json};
use simulator::language::syntax::source::Source;
use simulator::runner::validation::validate;
use simulator::runner::{first_era, run};
use simulator::story::Zoom;
use trial::internal::parse::parse;
use trial::internal::run_report::story;

const RELEASES: [&str; 2] = ["2.8", "4.4"];

/// Runs `steps` on one broker that has the topic `t` and three producers. Asserts that all steps succeed, that no
/// checked property is violated, and that recording events does not change the run. Returns the printed timeline.
fn told(release: &str, partitions: u32, settings: &Value, steps: &[Value]) -> String {
    let producer = json!({ "acks": 1, "enable.idempotence": false, "linger.ms": 0 });
    let file = json!({
        "title": "threads",
        "cluster": {
            "brokers": 1,
            "controllers": 1,
            "settings": settings,
            "topics": { "t": { "partitions": partitions, "replication-factor": 1 } },
            "clients": { "producer-1": producer, "producer-2": producer, "producer-3": producer },
        },
        "steps": steps,
        "verdicts": { release: "holds" },
    });
    let ready = parse(Source::of("threads.json", &file.to_string()))
        .and_then(|parsed| validate(parsed, None, &[]))
        .unwrap_or_else(|problem| panic!("{}", problem.render(false)));
    let [recorded, silent] = [true, false].map(|record| {
        run(&ready, first_era(&ready), 0, record).unwrap_or_else(|aborted| panic!("{aborted}"))
    });
    let text = story(&ready, &recorded, Zoom::Story, false);
    assert!(recorded.unmet.is_none() && recorded.verdict.holds(), "{release}: {text}");
    assert_eq!(recorded.world.hash(), silent.world.hash(), "{release}");
    text
}

/// Returns the number that follows the text `before` in the printed timeline of a run.
fn number_after(story: &str, before: &str) -> u64 {
    let (_, rest) = story.split_once(before).unwrap_or_else(|| panic!("no `{before}` in {story}"));
    rest.split(' ').next().and_then(|word| word.parse().ok()).expect("a number follows")
}

/// Returns steps that set the broker's hardware, let each producer send one record, and run for nine seconds.
fn one_record_each(machine: &Value) -> Vec<Value> {
    let send = |by: &str| json!({ "workload": { "by": by, "to": "t-0", "every": "1s", "count": 1 } });
    let sends = ["producer-1", "producer-2", "producer-3"].map(send);
    [&[json!({ "machines": machine })], &sends[..], &[json!({ "run_for": "9s" })]].concat()
}

#[test]
fn a_full_request_queue_delays_requests_but_refuses_none() {
    let steps = one_record_each(&json!({ "costs": { "produce_handler": { "request": "300ms" } } }));
    for release in RELEASES {
        let story = told(release, 1, &json!({ "num.io.threads": 1, "queued.max.requests": 1 }), &steps);
        for line in ["FULL request queue (1)", "NO IDLE handler thread (CPU: 1)", "3 of 3 acknowledged"] {
            assert!(story.contains(line), "{story}");
        }
        let story = told(release, 1, &json!({}), &steps);
        assert!(!story.contains("FULL request queue") && !story.contains("NO IDLE"), "{story}");
    }
}

#[test]
fn the_acceptor_keeps_to_the_connection_creation_rate() {
    for release in RELEASES {
        // The rate is measured over at least `quota.window.num` - 1 seconds.
        for samples in [11, 2] {
            let settings = json!({ "max.connection.creation.rate": 1, "quota.window.num": samples });
            let story = told(release, 1, &settings, &one_record_each(&json!({})));
            assert_eq!(story.contains("DELAYS new connections"), samples == 2, "{story}");
            assert!(samples != 2 || (1900..2100).contains(&number_after(&story, "longest wait ")), "{story}");
        }
    }
}

#[test]
fn a_broker_closes_idle_connections_only_after_the_limit() {
    for (limit, closes) in [(2000, true), (20_000, false)] {
        let story =
            told("4.4", 1, &json!({ "connections.max.idle.ms": limit }), &one_record_each(&json!({})));
        assert_eq!(story.contains("closes its connection from"), closes, "{story}");
    }
}

#[test]
fn the_network_interface_limits_what_a_broker_receives() {
    // The broker needs 5 s to receive the 500,000 bytes. The producer sends the last record after 0.5 s.
    let steps = [
        json!({ "machines": { "network": "100kB/s" } }),
        json!({ "workload": { "by": "producer-1", "to": "t-0", "every": "10ms", "size": 10_000, "count": 50 } }),
        json!({ "run_for": "7s" }),
    ];
    let story = told("4.4", 1, &json!({}), &steps);
    assert!((4500..4700).contains(&number_after(&story, "longest wait ")), "{story}");
    assert!(story.contains("SATURATED its incoming network bandwidth"), "{story}");
}

#[test]
fn start_up_takes_longer_with_more_partitions_and_may_exceed_the_registration_timeout() {
    let steps = [
        json!({ "machines": { "costs": { "segment": "4s" } } }),
        json!({ "kill": "broker-0" }),
        json!({ "run_for": "20s" }),
        json!({ "restart": "broker-0" }),
        json!({ "run_for": "90s" }),
        json!({ "expect": { "alive": "broker-0" } }),
    ];
    for release in RELEASES {
        for (partitions, threads, seconds) in [(5, 1, 20), (20, 1, 80), (20, 4, 20)] {
            let story =
                told(release, partitions, &json!({ "num.recovery.threads.per.data.dir": threads }), &steps);
            let without_leader = number_after(&story, "no leader ") / 1000;
            assert_eq!(without_leader, 20 + seconds, "{story}");
        }
    }
}

#[test]
fn a_resize_is_validated_against_the_previous_resize() {
    let resize = |threads: u32| json!({ "set_broker": { "settings": { "num.io.threads": threads } } });
    for release in RELEASES {
        let steps = [json!({ "machines": {} }), resize(16), resize(32), json!({ "run_for": "1s" })];
        assert!(told(release, 1, &json!({}), &steps).contains("num.io.threads=32"));
    }
}

#[test]
fn limits_on_connections_need_no_machine() {
    let send = |by: &str| json!({ "produce": { "by": by, "to": "t-0", "value": by } });
    let acked = |by: &str| json!({ "acked": by });
    let first = [send("producer-1"), json!({ "run_until": acked("producer-1") })];
    let second = |is_acked: bool| {
        let wanted = if is_acked { acked("producer-2") } else { json!({ "not": acked("producer-2") }) };
        [send("producer-2"), json!({ "run_for": "3s" }), json!({ "expect": wanted })]
    };
    for (limit, is_acked) in [(1, false), (100, true)] {
        told("4.4", 1, &json!({ "max.connections": limit }), &[&first[..], &second(is_acked)].concat());
    }
    let lower =
        [json!({ "set_broker": { "settings": { "max.connections": 1 } } }), json!({ "run_for": "1s" })];
    let text = told("4.4", 1, &json!({}), &[&first[..], &second(true), &lower].concat());
    assert!(text.contains("closes its connection from"), "{text}");
}
