//! Tests the broker metrics, their charts, and the load columns of `trial sweep`.

use crate::migration::file_formats::trial_in;
use serde_json::{Value, json};
use std::path::Path;

const OVERLOAD: &str = "load/handler-threads";
const SLOW_FOLLOWER: &str = "replication/slow-follower";

/// Runs the `trial` command, which must succeed, and returns its output.
fn printed(arguments: &[&str]) -> String {
    let (code, output, errors) = trial_in(Path::new(env!("CARGO_TARGET_TMPDIR")), arguments);
    assert_eq!(code, 0, "{output}{errors}");
    output
}

/// Runs the `trial` command for Kafka 4.4 with JSON output, and returns one JSON object for each simulation run.
fn runs(arguments: &[&str]) -> Vec<Value> {
    let output = printed(&[arguments, &["--era", "4.4", "--format", "json"]].concat());
    output.lines().map(|line| serde_json::from_str(line).expect("JSON")).collect()
}

/// Runs a scenario with one broker, the compacted topic `t` and the given steps. Returns the exit code and the output.
fn run_steps(name: &str, steps: &Value) -> (i32, String) {
    let topic = json!({ "assignment": [[0]], "cleanup.policy": "compact", "min.insync.replicas": 1,
        "segment.ms": 1000, "min.cleanable.dirty.ratio": 1 });
    let scenario = json!({ "title": "t", "cluster": { "brokers": 2, "topics": { "t": topic } },
        "steps": steps, "verdicts": { "4.4": "holds" } });
    let (folder, file) = (Path::new(env!("CARGO_TARGET_TMPDIR")), format!("metrics-{name}.json"));
    std::fs::write(folder.join(&file), scenario.to_string()).expect("the folder is writable");
    let (code, output, errors) = trial_in(folder, &["run", &file]);
    (code, output + &errors)
}

fn number(value: &Value) -> f64 {
    value.as_f64().unwrap_or_else(|| panic!("{value} is not a number"))
}

#[test]
fn more_handlers_are_more_idle_and_keep_the_isr() {
    let [few, many] = &runs(&["sweep", OVERLOAD, "--set", "num.io.threads=2,16"])[..] else {
        panic!("two rows")
    };
    assert_eq!(few["busiest_broker"], "broker-0");
    assert!(number(&few["handler_idle_percent"]) + 10.0 < number(&many["handler_idle_percent"]));
    assert!(number(&few["longest_request_queue"]) >= 7.0 && number(&many["longest_request_queue"]) <= 1.0);
    assert!(number(&few["produce_p50_us"]) < number(&few["produce_p99_us"]));
    assert!(number(&few["isr_shrinks"]) > 0.0 && many["isr_shrinks"] == 0);
    assert_eq!(few["metrics"]["broker-0"]["RequestQueueSize"], 0, "the queue is empty again at the end");

    let table = printed(&["sweep", OVERLOAD, "--set", "num.io.threads=2,16"]);
    let head = table.lines().find(|line| line.starts_with("num.io.threads")).expect("the table's heading");
    for column in ["idle %", "queue", "p50", "p99", "shrinks", "expands"] {
        assert!(head.contains(column), "{table}");
    }
    assert!(
        !printed(&["sweep", "replication/min-isr", "--set", "min.insync.replicas=1,2"]).contains("idle %")
    );
}

#[test]
fn the_parts_of_a_request_add_up_and_sampling_keeps_the_hash() {
    let measured = &runs(&["run", OVERLOAD, "--metrics"])[0];
    assert_eq!(measured["hash"], runs(&["run", OVERLOAD])[0]["hash"]);
    let mean = |part: &str| number(&measured["metrics"]["broker-0"][format!("{part}TimeMs.Produce.Mean")]);
    let parts: f64 =
        ["RequestQueue", "Local", "Remote", "ResponseQueue", "ResponseSend"].map(mean).iter().sum();
    assert!((mean("Total") - parts).abs() < 2.5 && mean("RequestQueue") > mean("Local"));
    let idle = &measured["charts"]["metrics"][0];
    assert_eq!(idle["name"], "RequestHandlerAvgIdlePercent");
    let points: Vec<f64> =
        idle["points"]["broker-0"].as_array().expect("points").iter().map(number).collect();
    assert!((36..=72).contains(&points.len()));
    assert!(points[points.len() / 2] < 0.01 && points[points.len() - 1] > 0.9, "{points:?}");
}

#[test]
fn any_run_can_be_charted() {
    let charted = &runs(&["run", SLOW_FOLLOWER, "--chart", "BytesInPerSec"])[0];
    assert_eq!(charted["hash"], runs(&["run", SLOW_FOLLOWER])[0]["hash"]);
    let (charts, metrics) = (&charted["charts"], &charted["metrics"]);
    let rates = charts["metrics"][0]["points"]["broker-0"].as_array().expect("points");
    let bytes = rates.iter().map(number).sum::<f64>() * number(&charts["interval_us"]) / 1e6;
    let appended = &metrics["broker-0"]["BytesInPerSec.Count"];
    assert!((bytes - number(appended)).abs() < 1.0, "the chart has {bytes} bytes, the meter {appended}");
    assert_eq!(&metrics["broker-2"]["ReplicationBytesInPerSec.Count"], appended);
    assert!(number(&metrics["broker-0"]["ReplicationBytesOutPerSec.Count"]) >= 2.0 * number(appended));

    let text = printed(&["run", SLOW_FOLLOWER, "--era", "4.4", "--chart", "UnderReplicatedPartitions"]);
    let line = text.lines().find(|line| line.starts_with("  broker-0  ▁")).expect("a chart");
    assert!(line.contains('█') && line.contains("▁  min 0  max 0."), "{line}");
}

#[test]
fn a_metric_of_threads_is_never_zero_for_lack_of_a_machine() {
    let queue =
        |at: &str| json!({ "expect": { "metric": { "at": at, "name": "RequestQueueSize", "at_most": 0 } } });
    let (code, output) = run_steps("no-machines", &json!([queue("broker-0")]));
    assert!(code == 2 && output.contains("add a `machines` step"), "{output}");
    let steps = json!([queue("broker-0"), { "machines": {} }, { "run_for": "1s" }]);
    let (code, output) = run_steps("too-early", &steps);
    assert!(code == 1 && output.contains("no `machines` step has described broker-0"), "{output}");
    let idle = json!({ "at": "broker-0", "name": "NetworkProcessorAvgIdlePercent", "at_most": 20 });
    let (code, output) =
        run_steps("fraction", &json!([{ "machines": {} }, { "expect": { "metric": idle } }]));
    assert!(code == 2 && output.contains("use `metric_percent`"), "{output}");
    let (code, _, errors) = trial_in(Path::new("."), &["run", SLOW_FOLLOWER, "--chart", "RequestQueueSize"]);
    assert!(code == 2 && errors.contains("add a `machines` step"), "{errors}");
}

#[test]
fn the_cleaner_reports_its_last_run() {
    let within = |name: &str, least: u64, most: u64| {
        let metric = json!({ "at": "broker-0", "name": name, "at_least": least, "at_most": most });
        json!({ "expect": { "metric": metric } })
    };
    let produce = |value: &str| json!({ "produce": { "to": "t-0", "key": "k", "value": value } });
    let steps = json!([
        produce("m1"),
        { "run_for": "40s" },
        within("max-dirty-percent", 0, 0),
        within("time-since-last-run-ms", 10_000, 14_999),
        produce("m2"),
        { "run_for": "15s" },
        within("max-dirty-percent", 100, 100),
    ]);
    let (code, output) = run_steps("cleaner", &steps);
    assert_eq!(code, 0, "{output}");
}
