//! The property that makes a Rust test repeatable: any sequence of calls, saved as a scenario, has the same hash.

use super::{assert_replays, failure};
use crate::size;
use proptest::prelude::*;
use proptest::test_runner::{Config, RngAlgorithm, TestRng, TestRunner};
use std::time::Duration;
use trial::Cluster;

const NODES: [&str; 5] = ["broker-0", "broker-1", "broker-2", "consumer-1", "producer-1"];

/// The number of kinds of call that [`call`] makes.
const KINDS: u8 = 22;

/// Makes one call. `number` is its position in the test, and `argument` chooses its nodes and durations.
fn call(cluster: &mut Cluster, number: usize, (kind, argument): (u8, u16)) {
    let node = NODES[usize::from(argument) % NODES.len()];
    let broker = NODES[usize::from(argument) % 3];
    let other_broker = NODES[(usize::from(argument) + 1) % 3];
    let partition = format!("orders-{}", argument % 2);
    let is_alive = |cluster: &Cluster, node: &str| cluster.now().is_alive(node);
    match kind {
        0 | 1 if is_alive(cluster, "producer-1") => _ = cluster.produce(&partition, format!("m{number}")),
        2 if is_alive(cluster, "producer-1") => cluster.workload("orders", 20, Duration::from_millis(70)),
        3 if is_alive(cluster, node) => cluster.kill(node),
        3 | 4 if !is_alive(cluster, node) => cluster.restart(node),
        4 => cluster.power_off(node),
        5 if cluster.now().is_paused(node) => cluster.resume(node),
        5 if is_alive(cluster, node) => cluster.pause(node),
        6 => cluster.cut(broker, other_broker),
        7 => cluster.isolate(node),
        8 => cluster.reconnect(node),
        9 => cluster.hold_responses("Fetch", broker, other_broker),
        10 => cluster.release_all(),
        11 => cluster.run_for(Duration::from_micros(u64::from(argument) * 150)),
        // These waits end at an arbitrary event, possibly in a microsecond that has further events.
        12 | 13 => {
            let mut calls = 0;
            cluster.run_until(|_| {
                calls += 1;
                calls > argument % 40
            });
        }
        14 => {
            let end = cluster.now().time() + Duration::from_secs(12);
            let isr = cluster.now().isr(&partition);
            cluster.run_until(|now| now.isr(&partition) != isr || now.time() > end);
        }
        15 => cluster.step(r#"{"run_until": {"quiet": "300ms", "within": "3s"}, "allow_no_effect": true}"#),
        16 => _ = cluster.holds(r#"{"metric": {"at": "producer-1", "name": "record-error-total", "at_most": 0}}"#),
        17 => cluster.step(format!(r#"{{"add_broker": {{"name": "broker-{}"}}}}"#, 3 + number)),
        18 => cluster.step(format!(
            r#"{{"when": {{"not": {{"alive": "{broker}"}}, "after": "1s", "do": [{{"fence": "{other_broker}"}}]}}}}"#
        )),
        19 if cluster.now().brokers().into_iter().all(|it| cluster.now().is_alive(it)) => {
            cluster.read_all(&partition);
        }
        20 => cluster.fork(|future| future.run_for(Duration::from_millis(u64::from(argument % 900)))),
        21 if is_alive(cluster, "consumer-1") => cluster.subscribe("consumer-1", "orders"),
        _ => {}
    }
}

#[test]
fn a_random_sequence_of_calls_replays_from_its_file_with_the_same_hash() {
    let eras = proptest::sample::select(&["0.10.2", "2.8", "4.4"][..]);
    let calls = proptest::collection::vec((0..KINDS, any::<u16>()), 1..30);
    let cases = if size::is_full() { 1_000 } else { 40 };
    let config = Config { cases, failure_persistence: None, ..Config::default() };
    let mut runner = TestRunner::new_with_rng(config, TestRng::deterministic_rng(RngAlgorithm::ChaCha));
    let result = runner.run(&(eras, 0..4u64, calls), |(era, seed, calls)| {
        let check = trial::cluster().era(era).topic("orders", 2, 3).set("offsets.topic.num.partitions", "1");
        let check = check.client("consumer-1", &[("group.id", "billing")]);
        // A call may also fail, for example by a timeout. The run up to any failure must be repeated.
        let (finding, _folder) =
            failure(check.allow_no_effect().shrink(0).seeds(seed..seed + 1), |cluster| {
                cluster.allow_permitted_loss();
                for (number, arguments) in calls.iter().enumerate() {
                    call(cluster, number, *arguments);
                }
                panic!("the last call has returned");
            });
        assert_replays(&finding);
        let message = finding.to_string();
        let reasons = [
            "the last call has returned",
            "was not read to its end",
            "the condition was not met",
            "is VIOLATED",
        ];
        let first_line = message.lines().next().expect("the message has a line");
        assert!(reasons.iter().any(|reason| first_line.contains(reason)), "{message}");
        Ok(())
    });
    result.unwrap_or_else(|error| panic!("{error}"));
}

#[test]
fn the_steps_of_a_test_have_the_hash_of_the_same_steps_in_a_file() {
    let folder = tempfile::tempdir().expect("a directory");
    let file = folder.path().join("same.json");
    let text = r#"{
      "title": "The same steps",
      "cluster": {
        "brokers": 3,
        "topics": { "orders": { "assignment": [[0, 1, 2]] } },
        "clients": {
          "producer-1": {},
          "reader": { "auto.offset.reset": "earliest", "isolation.level": "read_committed" }
        }
      },
      "steps": [
        { "produce": { "to": "orders-0", "value": "m1" } },
        { "run_until": { "acked": "m1" } },
        { "kill": "leader of orders-0" },
        { "run_for": "15s" }
      ],
      "verdicts": { "4.4": "holds" }
    }"#;
    std::fs::write(&file, text).expect("the file is written");
    let of_file = trial::scenario(&file).seeds(5..6).run().expect("the file is valid").remove(0).result.hash;
    let (finding, _folder) = failure(super::orders().seeds(5..6), |cluster| {
        let record = cluster.produce("orders-0", "m1");
        cluster.run_until(|now| now.is_acked(record));
        cluster.kill(cluster.leader("orders-0"));
        cluster.run_for(Duration::from_secs(15));
        panic!("the test ends");
    });
    assert_eq!(finding.hash, of_file);
}
