//! Tests the parts of a trace that the views of single subjects draw, against the story and the simulated cluster.

use super::view::{after, seen, story};
use crate::support::folder::Folder;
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

#[test]
fn the_trace_has_the_faults_of_the_network_and_their_countdowns() {
    let file = r#"{ "format": 4, "title": "t", "verdicts": { "4.4": "holds" }, "allow_no_effect": true,
      "cluster": { "brokers": 2, "network": { "dns": { "delay": "3s" } }, "topics": { "t": { "assignment": [[0]] } } },
      "steps": [
        { "produce": { "to": "t-0", "value": "m1" } }, { "run_for": "1s" },
        { "cut": { "from": "producer-1", "to": "broker-0", "listener": "clients", "answer": "unreachable" } },
        { "produce": { "to": "t-0", "value": "m2" } }, { "run_for": "4s" },
        { "heal": { "from": "producer-1", "to": "broker-0" } }, { "run_for": "4s" },
        { "slow_link": { "from": "broker-0", "to": "broker-1", "loss": "2%", "one_way": true } },
        { "advertise": { "node": "broker-1", "listener": "clients", "as": "localhost" } }, { "kill": "broker-1" },
        { "restart": { "node": "broker-1", "address": "new", "ready_after": "5s" } },
        { "dns_outage": { "for": "2s" } }, { "run_for": "6s" }
      ] }"#;
    let folder = Folder::with(&[("n.json", file)]);
    folder.trial("view n.json --format trace -o trace.json").says(0, &[]);
    let trace: Value =
        serde_json::from_str(&folder.read("trace.json").expect("the file exists")).expect("JSON");
    let all =
        |field: &str| Vec::from_iter(list(&trace[field]).iter().flat_map(|change| list(&change[1]).to_vec()));
    let impairments =
        all("impairments").into_iter().map(|own| json!([own["kind"], own["listener"], own["share"]]));
    assert_eq!(
        Value::from_iter(impairments),
        json!([["unreachable", "clients", null], ["loss", null, "2%"]])
    );
    let host = all("hosts").pop().expect("broker-1 has moved");
    assert_eq!((&host["has_moved"], &host["localhost"]), (&json!(true), &json!(["clients"])));
    let timers = all("timers");
    let tenths = |kind: &str| {
        Some(timers.iter().find(|timer| timer["kind"] == kind)?["length_us"].as_u64()? / 100_000)
    };
    assert_eq!(
        ["retransmission", "readiness", "dns-delay", "dns-outage"].map(tenths),
        [67, 50, 30, 20].map(Some)
    );
}
