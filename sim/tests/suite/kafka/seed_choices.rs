//! Tests the choices that the seed makes for Kafka, where these change the result of a run.

use crate::support::folder::Folder;
use serde_json::{Value, json};

/// Returns, for each of the first seeds, whether the expectations in `steps` hold.
fn holds_by_seed(release: &str, cluster: &Value, steps: &Value) -> Vec<bool> {
    let verdicts = json!({ release: "holds" });
    let scenario =
        json!({ "format": 4, "title": "t", "cluster": cluster, "steps": steps, "verdicts": verdicts });
    let folder = Folder::with(&[("s.json", &scenario.to_string())]);
    let holds = |seed: u64| {
        let ran = folder.trial(&format!("run s.json --summary --seed {seed}"));
        assert!(ran.code < 2, "{}\n{}", ran.out, ran.errors);
        ran.code == 0
    };
    (0..8).map(holds).collect()
}

#[test]
fn either_member_can_stay_in_an_isr_that_fails_at_once() {
    let cluster =
        json!({ "brokers": 3, "controller_at": "broker-2", "topics": { "t": { "assignment": [[0, 1]] } } });
    let [first, second] = ["broker-0", "broker-1"].map(|member| {
        let steps = json!([
            { "kill": "broker-0" }, { "kill": "broker-1" }, { "pause": "broker-2" },
            { "fence": "broker-0" }, { "fence": "broker-1" }, { "run_for": "100ms" }, { "resume": "broker-2" },
            { "run_for": "1s" }, { "expect": { "isr": { "of": "t-0", "is": [member] } } },
        ]);
        holds_by_seed("2.8", &cluster, &steps)
    });
    assert!(second[0] && first.contains(&true), "{first:?}");
    assert!(first.iter().zip(&second).all(|(first, second)| first != second), "{first:?} {second:?}");
}

#[test]
fn a_client_before_2_7_waits_two_minutes_if_it_tries_a_bootstrap_broker_without_power() {
    let cluster = json!({
        "brokers": 2,
        "controller_at": "broker-1",
        "topics": { "t": { "assignment": [[1]] } },
        "clients": { "producer-1": { "max.block.ms": 200_000 } },
    });
    let is_acked_within = |release: &str, time: &str| {
        let steps = json!([
            { "power_off": "broker-0" }, { "kill": "producer-1" }, { "restart": "producer-1" },
            { "produce": { "to": "t-0", "value": "m1" } }, { "run_for": time }, { "expect": { "acked": "m1" } },
        ]);
        holds_by_seed(release, &cluster, &steps)
    };
    let at_once = is_acked_within("2.6", "1s");
    assert!(at_once.contains(&true) && at_once.contains(&false), "{at_once:?}");
    assert_eq!(is_acked_within("2.6", "133s"), at_once);
    assert_eq!(is_acked_within("2.6", "136s"), [true; 8]);
    assert_eq!(is_acked_within("2.7", "15s"), [true; 8]);
}
