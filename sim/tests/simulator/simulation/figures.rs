//! Tests of `simulator::simulation::figures`.

use kafka::time::Micros;
use simulator::language::check::validate::ValidScenario;
use simulator::runner::{RunResult, run_measured};
use simulator::simulation::figures::Figures;

/// A test helper that runs scenario steps on a cluster of three Kafka 3.9 brokers. One partition is replicated on
/// all three brokers, and its leader is not the controller.
fn run(clients: &str, minimum: u32, steps: &str) -> RunResult {
    let text = format!(
        r#"{{
                "title": "t",
                "cluster": {{
                    "brokers": 3,
                    "controller_at": "broker-2",
                    "topics": {{ "orders": {{ "assignment": [[0, 1, 2]], "min.insync.replicas": {minimum} }} }},
                    "clients": {clients}
                }},
                "steps": [{steps}],
                "verdicts": {{ "3.9": "holds" }}
            }}"#
    );
    let scenario = serde_json::from_str(&text).expect("the text is a scenario");
    let ready = ValidScenario::of(scenario, "test").expect("the scenario is valid");
    run_measured(&ready, &ready.eras[0], 0, false).expect("the run is not aborted")
}

/// Returns scenario steps that run the step `produce`, and then kill the leader before any follower has replicated
/// the produced records.
fn leader_dies_with(produce: &str) -> String {
    format!(
        r#"{{ "hold": {{ "api": "Fetch" }} }}, {{ "run_for": "1s" }}, {produce}, {{ "run_for": "1s" }},
            {{ "kill": "broker-0" }}, {{ "release": "all" }},
            {{ "run_until": {{ "leader": {{ "of": "orders-0", "is": "broker-1" }} }} }}, {{ "run_for": "2s" }},
            {{ "restart": "broker-0" }}, {{ "run_for": "10s" }}"#
    )
}

#[test]
fn failed_writes_are_reported_even_if_the_verdict_holds() {
    let steps = r#"{ "kill": "broker-1" }, { "run_for": "30s" },
            { "produce": { "to": "orders-0", "count": 7, "every": "10ms" } }, { "run_for": "20s" }"#;
    let result =
        run(r#"{ "producer-1": { "delivery.timeout.ms": 8000, "request.timeout.ms": 4000 } }"#, 3, steps);
    let figures = &result.figures;
    assert_eq!((figures.written, figures.failed(), figures.wanted()), (0, 7, 7));
    let producer = result.world.nodes.find("producer-1").expect("the node exists");
    let total = result.world.metrics.of(&result.world.nodes, producer, "record-error-total");
    assert_eq!(total.expect("the producer is running").to_string(), "7", "Kafka's metric has the same count");
    assert!(figures.waited() >= Micros(8_000_000), "a failed send counts as waiting until it fails");
    assert!(figures.below_min_isr() > Micros(40_000_000) && figures.leaderless() == Micros::ZERO);
    let damage = figures.damage(result.experience().stuck);
    assert!(damage[0].starts_with("all 7 records FAILED ("), "{damage:?}");
    assert!(result.verdict.holds(), "failed sends violate no property");
}

#[test]
fn unreplicated_records_are_lost_by_acks_0() {
    let workload = r#"{ "workload": { "to": "orders-0", "every": "50ms", "count": 9, "by": "producer-1" } }"#;
    let lost = run(r#"{ "producer-1": { "acks": 0 } }"#, 2, &leader_dies_with(workload));
    assert_eq!((lost.verdict.to_string().as_str(), lost.figures.lost), ("loses 9 batches by acks=0", 9));
    let steps = format!("{workload}, {{ \"run_for\": \"5s\" }}");
    let kept = run(r#"{ "producer-1": { "acks": 0 } }"#, 2, &steps);
    assert!(kept.verdict.holds() && kept.audit.records.all().all(|record| record.fate.is_kept()));
}

#[test]
fn a_record_keeps_its_name_even_if_it_looks_like_a_description() {
    for name in ["größte Überweisung €", "10 bytes", "a tombstone"] {
        let produce =
            format!(r#"{{ "produce": {{ "to": "orders-0", "value": "{name}", "by": "producer-1" }} }}"#);
        let lost = run(r#"{ "producer-1": { "acks": 1 } }"#, 2, &leader_dies_with(&produce));
        assert_eq!(lost.verdict.to_string(), format!("loses {name} by acks=1"));
        assert!(lost.audit.records.all().next().is_some_and(|first| first.is_named && *first.name == *name));
    }
}

#[test]
fn every_record_has_one_outcome() {
    let steps = r#"{ "produce": { "to": "orders-0", "every": "1s", "count": 10 } }, { "run_for": "3500ms" },
            { "kill": "producer-1" }, { "run_for": "3s" }"#;
    let Figures { written, unanswered, never_sent, .. } = run("{}", 2, steps).figures;
    assert_eq!(
        (written, unanswered, never_sent),
        (4, 0, 6),
        "three while the producer was down, three after the run ended"
    );
}
