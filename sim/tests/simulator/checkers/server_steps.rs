//! Tests of the properties that check each step of a replica or a controller. One scenario runs with a correct Kafka,
//! and with one wrong rule for each property.

use kafka::era::Era;
use simulator::causes::case::Case;
use simulator::checkers::properties::protocols::ALL;
use simulator::language::syntax::source::Source;
use simulator::simulation::World;
use trial::internal::parse::parse;

const SCENARIO: &str = r#"{ "title": "A transaction, a reassignment, and a broker that dies",
  "cluster": { "brokers": 3, "controllers": 3, "controller": "kraft",
    "topics": { "t": { "assignment": [[0, 1, 2]], "segment.ms": 100 }, "u": { "assignment": [[2]] },
      "__transaction_state": { "assignment": [[0, 1]] } },
    "features": { "transaction.version": 1 },
    "clients": { "producer-1": {}, "producer-2": { "transactional.id": "a" } } },
  "rules": { RULE },
  "also_check": PROPERTIES,
  "steps": [
    { "init": "producer-2" }, { "begin": "producer-2" },
    { "produce": { "to": "t-0", "by": "producer-2", "value": "m1" } }, { "commit": "producer-2" },
    { "produce": { "to": "t-0", "by": "producer-1", "count": 4, "every": "300ms" } }, { "run_for": "2s" },
    { "kill": "broker-2" }, { "reassign": { "u-0": [1] } }, { "run_for": "25s" },
    { "restart": "broker-2" }, { "kill": "controller" }, { "run_for": "8s" }],
  "verdicts": { "4.4": "holds" } }"#;

fn run(scenario: &str, release: &str, rule: &str) -> World {
    let text =
        scenario.replace("PROPERTIES", &format!("{:?}", ALL.map(|info| info.name))).replace("RULE", rule);
    let parsed = parse(Source::of("server-steps.json", &text)).unwrap();
    Case::of(&parsed.scenario, &Era::parse(release).unwrap(), 0).first(false).unwrap().result.world
}

fn violated(rule: &str) -> Vec<&'static str> {
    run(SCENARIO, "4.4", rule).checks.violations().iter().map(|violation| violation.property).collect()
}

#[test]
fn correct_servers_violate_nothing() {
    assert_eq!(violated(""), [""; 0]);
}

#[test]
fn each_property_reports_a_wrong_step() {
    let cases = [
        ("quorum-voters", r#""planted-in-quorum": "unflushed-counts""#),
        ("quorum-voters", r#""missing-check": "raft/follower-flush""#),
        ("quorum-leadership", r#""planted-in-quorum": "commits-alone""#),
        ("committed-responses", r#""planted-in-quorum": "answers-uncommitted""#),
        ("broker-registrations", r#""planted-in-quorum": "silent-broker-stays""#),
        ("partition-changes", r#""planted-in-quorum": "laggard-elected""#),
        ("replication-steps", r#""planted": "acked-at-once""#),
        ("replication-steps", r#""planted": "high-watermark-of-the-fastest""#),
        ("producer-state", r#""transaction-verification": "nothing""#),
        ("durable-checkpoints", r#""planted": "rolls-unflushed""#),
    ];
    for (property, rule) in cases {
        let violated = violated(rule);
        assert!(violated.contains(&property), "{rule} violates {violated:?}");
    }
}

#[test]
fn an_older_release_is_not_judged() {
    let is_listed = |world: World| {
        let not_judged = world.checks.not_judged(&world.nodes, world.now());
        not_judged.iter().any(|it| it.property == "quorum-voters")
    };
    let without_feature = SCENARIO.replace(r#""transaction.version": 1"#, "");
    assert!(is_listed(run(&without_feature, "3.9", "")));
    assert!(!is_listed(run(&without_feature, "4.4", "")));
}
