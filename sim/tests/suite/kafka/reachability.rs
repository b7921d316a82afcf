//! Compares the simulated producer with the real ones of `sim/vectors/reachability/`, which cannot reach their brokers.

use crate::support::folder::{Folder, Ran};
use serde_json::{Value, json};
use std::collections::BTreeMap;

const BROKERS: [&str; 3] = ["broker-0", "broker-1", "broker-2"];

/// The recorded runs of one case, release and `metadata.recovery.strategy`.
struct Recorded {
    case: String,
    release: String,
    strategy: String,
    outcome: String,
    /// The shortest and the longest time, in milliseconds.
    times: (u64, u64),
}

fn recorded(is_wanted: fn(&str) -> bool) -> Vec<Recorded> {
    let text = crate::pages::read("sim/vectors/reachability/results.tsv");
    let mut all = BTreeMap::new();
    for line in text.lines().skip(1).filter(|line| is_wanted(line)) {
        let [case, release, strategy, outcome, seconds] = Vec::from_iter(line.split('\t'))[..] else {
            panic!("expected five columns: {line}")
        };
        let millis = 100 * seconds.replace('.', "").parse::<u64>().unwrap();
        let known = all.entry([case, release, strategy]).or_insert_with(|| Recorded {
            case: case.to_owned(),
            release: release.to_owned(),
            strategy: strategy.to_owned(),
            outcome: outcome.to_owned(),
            times: (millis, millis),
        });
        assert_eq!(known.outcome, outcome, "the runs agree: {line}");
        known.times = (known.times.0.min(millis), known.times.1.max(millis));
    }
    assert!(!all.is_empty(), "the case is recorded");
    all.into_values().collect()
}

impl Recorded {
    /// Returns the steps that require `condition` to become true within `margin` of the recorded times.
    fn steps_until(&self, condition: &Value, margin: u64) -> Vec<Value> {
        let (earliest, latest) = (self.times.0.saturating_sub(margin).max(1), self.times.1 + margin);
        let mut steps =
            vec![json!({ "run_for": format!("{earliest}ms") }), json!({ "expect": { "not": condition } })];
        if self.outcome != "none" {
            steps.push(
                json!({ "run_until": { "all": [condition], "within": format!("{}ms", latest - earliest) } }),
            );
        }
        steps
    }

    /// Returns the condition that the record `m1` has had the recorded outcome.
    fn first_outcome(&self) -> Value {
        if self.outcome == "acknowledged" { json!({ "acked": "m1" }) } else { json!({ "failed": "m1" }) }
    }

    fn play(&self, mut cluster: Value, steps: &[Value], seed: u64) -> Ran {
        cluster["brokers"] = 3.into();
        cluster["topics"] = json!({ "orders": { "assignment": [[1]] } });
        if self.strategy != "default" {
            cluster["clients"]["producer-1"]["metadata.recovery.strategy"] = self.strategy.as_str().into();
        }
        let title = format!("{} {}", self.case, self.strategy);
        let scenario = json!({ "format": 4, "title": title, "cluster": cluster, "steps": steps, "verdicts": { &self.release: "holds" } });
        Folder::with(&[("s.json", &scenario.to_string())])
            .trial(&format!("run s.json --summary --seed {seed}"))
    }
}

#[test]
fn a_silent_bootstrap_address_costs_the_recorded_time() {
    let cluster = json!({ "clients": { "producer-1": { "bootstrap.servers": "broker-0,broker-1" } } });
    // An idempotent producer connects as soon as it starts, so it must start after the cut.
    let start = [
        json!({ "cut": { "from": "producer-1", "to": "broker-0" }, "allow_no_effect": true }),
        json!({ "kill": "producer-1" }),
        json!({ "restart": "producer-1" }),
        json!({ "produce": { "to": "orders-0", "value": "m1" } }),
    ];
    let waits = [json!({ "run_for": "4s" }), json!({ "expect": { "not": { "acked": "m1" } } })];
    for real in recorded(|line| line.starts_with("silent-bootstrap")) {
        let play = |steps: &[Value], seed| real.play(cluster.clone(), &[&start[..], steps].concat(), seed);
        // As in the recording, only a producer counts that has chosen the silent address first.
        let seed = (0..20).find(|seed| play(&waits, *seed).code == 0).expect("half of the seeds do so");
        play(&real.steps_until(&real.first_outcome(), 3_000), seed).says(0, &[]);
    }
}

#[test]
fn a_producer_finds_moved_brokers_when_the_real_one_does() {
    for real in recorded(|line| line.starts_with("moved-")) {
        let vacant = real.case.trim_start_matches("moved-");
        let cluster = json!({
            "controller": "kraft", "controllers": 1, "advertise": { "clients": "address" }, "network": { "vacant": vacant },
            "clients": { "producer-1": {} },
            // The real brokers have moved without any downtime.
            "settings": { "broker.heartbeat.interval.ms": 200, "broker.session.timeout.ms": 1000 },
        });
        let mut steps = vec![
            json!({ "produce": { "to": "orders-0", "value": "m1" } }),
            json!({ "run_until": { "acked": "m1" } }),
            json!({ "run_for": "35s" }),
        ];
        steps.extend(BROKERS.map(|broker| json!({ "kill": broker })));
        steps.extend(BROKERS.map(|broker| json!({ "restart": { "node": broker, "address": "new" } })));
        let values = Vec::from_iter((1..=84).map(|number| format!("r{number}")));
        steps.push(json!({ "produce": { "to": "orders-0", "values": values, "every": "5s" } }));
        let any_acked =
            json!({ "any": Vec::from_iter(values.iter().map(|value| json!({ "acked": value }))) });
        steps.extend(real.steps_until(&any_acked, 5_000 + real.times.1 / 10));
        real.play(cluster, &steps, 1).says(0, &[]);
    }
}

#[test]
fn a_send_to_an_advertised_localhost_fails_after_the_recorded_time() {
    for real in recorded(|line| line.starts_with("localhost")) {
        let cluster = json!({ "advertise": { "clients": "localhost" }, "clients": { "producer-1": {} } });
        let mut steps = vec![json!({ "produce": { "to": "orders-0", "value": "m1" } })];
        steps.extend(real.steps_until(&real.first_outcome(), 2_000));
        real.play(cluster, &steps, 1).says(0, &[]);
    }
}
