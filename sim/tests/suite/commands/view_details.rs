//! Tests the parts of a trace that the views of single subjects draw, against the story and the simulated cluster.

use super::view::{after, seen, story};
use kafka::ids::NodeId;
use serde_json::{Value, json};
use simulator::simulation::World;
use trial::internal::view::ViewModel;
use trial::internal::view::trace;

fn trace_of(name: &str) -> Value {
    let ready = story(name);
    trace::trace(&ViewModel::from_run(&ready, &seen(&ready, &mut |_| true)))
}

fn list(value: &Value) -> &[Value] {
    value.as_array().expect("a list")
}

#[test]
fn a_countdown_ends_shortly_before_the_event_that_it_announces() {
    // The last number is the interval, in milliseconds, at which Kafka checks the timer.
    for (name, kind, text, interval) in [
        ("tour/04-failover", "broker-session", "fences", 1125.0),
        ("truncation/high-watermark", "zookeeper-session", "EXPIRES", 0.0),
        ("tour/03-in-sync-replicas", "replica-lag", "proposes ISR", 5000.0),
        ("tour/10-rebalance-livelock", "poll", "LEAVES", 0.0),
    ] {
        let trace = trace_of(name);
        let is_it = |line: &&Value| line["kind"] == "fact" && line["text"].as_str().unwrap().contains(text);
        let line = list(&trace["story"]).iter().find(is_it).expect(name);
        let timers = after(&trace["timers"], line["event"].as_u64().unwrap() - 1);
        let timer = list(&timers).iter().find(|timer| timer["kind"] == kind).expect(name);
        let delay = line["time"].as_f64().unwrap() - timer["ends_us"].as_f64().unwrap() / 1000.0;
        assert!((0.0..=interval + 1.0).contains(&delay), "{name}: {delay} ms");
    }
}

#[test]
fn a_healthy_cluster_has_no_countdown_and_no_cut() {
    let trace = trace_of("tour/11-keys");
    assert_eq!((&trace["timers"], &trace["cuts"]), (&json!([[0, []]]), &json!([[0, []]])));
}

#[test]
fn a_metric_that_is_not_sampled_is_exact_after_every_event() {
    for name in ["transactions/commit-and-abort", "tour/04-failover", "tour/09-consumer-groups"] {
        let (ready, mut values) = (story(name), Vec::new());
        let result = seen(&ready, &mut |world: &World| {
            for (node, metric) in world.moments.iter().flat_map(|moments| moments.metrics.keys()) {
                let value = world.metrics.of(&world.nodes, *node, metric);
                values.extend(value.map(|value| (world.events() - 1, (*node, *metric), value)));
            }
            true
        });
        let model = ViewModel::from_run(&ready, &result);
        let sampled: std::collections::BTreeSet<String> =
            serde_json::from_value(trace::trace(&model)["sampled_metrics"].take()).unwrap();
        values.retain(|(_, (_, metric), _): &(_, (NodeId, &str), _)| !sampled.contains(*metric));
        assert!(values.len() > 1000, "{name}");
        for (event, key, value) in values {
            let recorded = model.moments.metrics[&key].at(simulator::base::facts::EventId(event));
            assert_eq!(recorded, Some(&value), "{name}, event {event}: {key:?}");
        }
    }
}

#[test]
fn each_removed_batch_has_its_cause() {
    let removed = |name: &str| {
        let trace = trace_of(name);
        let of_replica = |replica: &Value| {
            let removals = replica["removals"].as_object().unwrap().iter();
            let name = |index: &str| replica["log"][index.parse::<usize>().unwrap()][5].clone();
            removals.map(|(index, cause)| json!([name(index), cause])).collect::<Vec<_>>()
        };
        Value::from_iter(list(&trace["partitions"][0]["replicas"]).iter().flat_map(of_replica))
    };
    assert_eq!(removed("log/compaction"), json!([["ann1", "compaction"], ["ann2", "compaction"]]));
    assert_eq!(removed("tour/06-unclean-election"), json!([["m2", "truncation"]]));
    assert_eq!(removed("log/records-stamped-yesterday")[0][1], "retention");
    assert_eq!(removed("tour/04-failover"), json!([]));
}
