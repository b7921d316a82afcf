//! Tests replication throttles (KIP-73): their rates, their settings, the steps `throttle` and `verify_reassignment`,
//! and the messages about throttles that have no effect.

use kafka::ids::{Topic, TopicPartition};
use serde_json::{Value, json};
use simulator::language::check::validate::ValidScenario;
use simulator::language::syntax::problem::Problem;
use simulator::language::syntax::source::Source;
use simulator::runner::validation::validate;
use simulator::runner::{RunResult, first_era, run};
use simulator::story::Zoom;
use trial::internal::parse::parse;
use trial::internal::run_report::story;

const RELEASES: [&str; 3] = ["0.10.2", "2.8", "4.4"];
const LEADER_RATE: &str = "leader.replication.throttled.rate";
const LEADER_REPLICAS: &str = "leader.replication.throttled.replicas";
const FOLLOWER_RATE: &str = "follower.replication.throttled.rate";
const FOLLOWER_REPLICAS: &str = "follower.replication.throttled.replicas";

/// Returns a scenario in which broker-0 has 400 records of 1000 bytes in `t-0` before `steps` begin.
fn scenario(release: &str, mut settings: Value, steps: &[Value]) -> Result<ValidScenario, Problem> {
    settings["replica.fetch.max.bytes"] = json!(5000);
    let fill = [
        json!({ "workload": { "to": "t-0", "every": "20ms", "records": 4, "size": 1000, "count": 100 } }),
        json!({ "run_for": "3s" }),
    ];
    let file = json!({
        "title": "a throttle",
        "cluster": {
            "brokers": 3,
            "controllers": 1,
            "settings": settings,
            "topics": { "t": { "assignment": [[0]] } },
            "clients": { "producer-1": { "acks": "all" } },
        },
        "steps": ([&fill, steps].concat()),
        "also_check": ["isr-refills"],
        "verdicts": { release: "holds" },
    });
    validate(parse(Source::of("throttle.json", &file.to_string()))?, None, &[])
}

fn result(release: &str, steps: &[Value]) -> RunResult {
    let ready =
        scenario(release, json!({}), steps).unwrap_or_else(|problem| panic!("{}", problem.render(false)));
    run(&ready, first_era(&ready), 0, true).unwrap_or_else(|aborted| panic!("{aborted}"))
}

/// Runs the steps, and asserts that all of them succeed and that no property is violated.
fn passes(release: &str, steps: &[Value]) -> RunResult {
    let result = result(release, steps);
    assert_eq!(result.unmet, None, "{release}");
    assert!(result.verdict.holds(), "{release}: {}", result.verdict);
    result
}

/// Returns the number of records that broker-1 has copied.
fn copied(result: &RunResult) -> i64 {
    let nodes = &result.world.nodes;
    let broker = nodes.broker(nodes.find("broker-1").expect("the broker exists")).expect("the broker runs");
    broker.replica(TopicPartition::new("t", 0)).expect("the broker has a replica").log.end_offset().0
}

fn set(name: &str, value: &str) -> Value {
    json!({ "set": { "topic": "t", "settings": { name: value } } })
}

fn set_rate(broker: &str, name: &str, rate: i64) -> Value {
    json!({ "set_broker": { "broker": broker, "settings": { name: rate } } })
}

fn reassign() -> Value {
    json!({ "reassign": { "t-0": [0, 1] } })
}

fn throttle() -> Value {
    json!({ "throttle": { "rate": 5000, "reassign": { "t-0": [0, 1] } } })
}

fn wait(duration: &str) -> Value {
    json!({ "run_for": duration })
}

#[test]
fn each_side_alone_limits_a_new_replica_to_the_rate() {
    for release in RELEASES {
        for (replicas, list, rate, broker) in [
            (LEADER_REPLICAS, "0:0", LEADER_RATE, "broker-0"),
            (FOLLOWER_REPLICAS, "*", FOLLOWER_RATE, "broker-1"),
        ] {
            let steps = [set(replicas, list), set_rate(broker, rate, 5000), reassign(), wait("40s")];
            // Each response of 5000 bytes has one whole batch of four records, so 5000 bytes per second allow about 160
            // records in 40 s. The leader also allows an initial burst.
            let records = copied(&passes(release, &steps));
            assert!((150..=205).contains(&records), "{rate} in {release}: {records} records");
        }
    }
}

#[test]
fn a_replica_that_is_not_listed_is_not_throttled() {
    let steps = [
        set(FOLLOWER_REPLICAS, "0:2,1:1"),
        set_rate("broker-1", FOLLOWER_RATE, 5000),
        reassign(),
        wait("3s"),
    ];
    assert_eq!(copied(&passes("4.4", &steps)), 400);
}

#[test]
fn a_restarted_broker_keeps_its_rate() {
    for release in RELEASES {
        let steps = [
            set(FOLLOWER_REPLICAS, "0:1"),
            set_rate("broker-1", FOLLOWER_RATE, 1000),
            reassign(),
            wait("1s"),
            json!({ "kill": "broker-1" }),
            wait("25s"),
            json!({ "restart": "broker-1" }),
            wait("20s"),
        ];
        let records = copied(&passes(release, &steps));
        assert!((12..=40).contains(&records), "{release}: {records} records");
    }
}

#[test]
fn an_in_sync_follower_is_not_held_back() {
    for release in ["2.8", "4.4"] {
        let steps = [
            reassign(),
            wait("3s"),
            set(LEADER_REPLICAS, "*"),
            set(FOLLOWER_REPLICAS, "*"),
            set_rate("broker-0", LEADER_RATE, 0),
            set_rate("broker-1", FOLLOWER_RATE, 0),
            json!({ "workload": { "to": "t-0", "every": "20ms", "size": 1000, "count": 50 } }),
            wait("1050ms"),
        ];
        assert_eq!(copied(&passes(release, &steps)), 450, "{release}");
    }
}

#[test]
fn verification_removes_the_throttles_only_after_the_reassignment() {
    let verify = json!({ "verify_reassignment": "t-0" });
    let lists = |result: &RunResult| {
        Vec::from_iter(result.world.nodes.control_plane().topic_settings(Topic::new("t")))
    };
    for release in RELEASES {
        let mut steps = vec![throttle(), wait("5s"), verify.clone(), wait("1s")];
        let expected = [(FOLLOWER_REPLICAS, "0:1"), (LEADER_REPLICAS, "0:0")];
        assert_eq!(
            lists(&passes(release, &steps)),
            expected.map(|(name, list)| (name.to_owned(), list.to_owned()))
        );

        steps.extend([json!({ "throttle": { "rate": 1_000_000 } }), wait("5s"), verify.clone(), wait("1s")]);
        assert_eq!(lists(&passes(release, &steps)), []);

        // Verifying the reassignment also removed the throttle rates, so new lists of throttled replicas do not slow
        // down the next reassignment.
        steps.extend([
            set(LEADER_REPLICAS, "*"),
            set(FOLLOWER_REPLICAS, "*"),
            verify.clone(),
            verify.clone(),
        ]);
        let again = result(release, &steps);
        let why = format!("{:?} {:?}", again.unmet, again.not_reached);
        assert!(why.contains("no throttle to remove"), "{release}: {why}");
    }
}

#[test]
fn the_story_reports_the_start_of_throttling_once_and_an_unfinished_reassignment() {
    for release in RELEASES {
        let steps = [throttle(), wait("30s")];
        let ready = scenario(release, json!({}), &steps)
            .unwrap_or_else(|problem| panic!("{}", problem.render(false)));
        let story = story(&ready, &passes(release, &steps), Zoom::Story, false);
        assert_eq!(story.matches("THROTTLES its fetches").count(), 1, "{story}");
        assert!(
            story.contains("not judged: isr-refills in t-0 (the reassignment has NOT FINISHED"),
            "{story}"
        );
    }
}

#[test]
fn a_throttle_without_effect_produces_a_note() {
    let notes = |release, settings, steps: &[Value]| {
        let ready =
            scenario(release, settings, steps).unwrap_or_else(|problem| panic!("{}", problem.render(false)));
        Vec::from_iter(ready.notes().into_iter().filter(|note| note.contains("replication"))).join("\n")
    };
    let (list, rate) = (set(LEADER_REPLICAS, "0:0"), set_rate("broker-0", LEADER_RATE, 1));
    let default = json!({ "set_broker": { "settings": { LEADER_RATE: 1 } } });
    for (release, settings, steps, expected) in [
        ("4.4", json!({}), vec![rate.clone()], "lists a broker that has this rate"),
        (
            "4.4",
            json!({}),
            vec![list.clone(), set_rate("broker-1", LEADER_RATE, 1)],
            "lists a broker that has",
        ),
        ("4.4", json!({}), vec![list.clone()], "no `set_broker` step sets"),
        ("4.4", json!({ LEADER_RATE: 1 }), vec![], "ignores it in a broker's static settings"),
        ("4.4", json!({ "replication.quota.window.num": 2 }), vec![], "sets no replication throttle"),
        ("3.8", json!({}), vec![list.clone(), default.clone()], "for all brokers has no effect in Kafka 3.8"),
    ] {
        let notes = notes(release, settings, &steps);
        assert!(notes.contains(expected) && notes.lines().count() == 1, "{expected}: {notes}");
    }
    for steps in [vec![list.clone(), rate], vec![list, default], vec![throttle()]] {
        assert_eq!(notes("3.9", json!({ "replication.quota.window.num": 2 }), &steps), "");
    }
}

#[test]
fn invalid_throttles_are_rejected_before_the_run() {
    for (step, expected) in [
        (set(LEADER_REPLICAS, "0-1"), "`partition:broker` pairs"),
        (set_rate("broker-0", LEADER_RATE, -1), "at least 0"),
        (json!({ "throttle": { "rate": 0 } }), "`rate` is 0"),
        (json!({ "throttle": { "rate": 1, "reassign": { "t-1": [0] } } }), "t-1"),
        (json!({ "set_broker": { "settings": { LEADER_RATE: 1, "log.roll.ms": 1 } } }), "only with KRaft"),
    ] {
        let problem = scenario("2.8", json!({}), &[step]).expect_err("an error").render(false);
        assert!(problem.contains(expected), "{problem}");
    }
}

/// Real Kafka 4.4.0 has copied 130 such records in 130 s: each response has 10,000 bytes, but only one whole batch.
#[test]
fn the_incomplete_batch_of_a_response_counts_towards_the_rate() {
    let file = json!({
        "format": 3,
        "title": "large batches",
        "cluster": {
            "brokers": 2,
            "controllers": 1,
            "settings": { "replica.fetch.max.bytes": 10_000 },
            "topics": { "t": { "assignment": [[0]] } },
        },
        "steps": [
            { "workload": { "to": "t-0", "every": "20ms", "size": 5000, "count": 200 } },
            { "run_for": "5s" },
            set(FOLLOWER_REPLICAS, "0:1"),
            set_rate("broker-1", FOLLOWER_RATE, 10_000),
            { "reassign": { "t-0": [0, 1] } },
            { "run_for": "130s" },
        ],
        "verdicts": { "4.4": "holds" },
    });
    let ready = validate(parse(Source::of("x.json", &file.to_string())).unwrap(), None, &[]).unwrap();
    let records = copied(&run(&ready, first_era(&ready), 0, false).unwrap());
    assert!((126..=134).contains(&records), "{records}");
}
