//! Tests what the steps of a Rust test do, and what its read-only types show.

use super::{assert_fails, orders};
use std::time::Duration;

const SECOND: Duration = Duration::from_secs(1);

#[test]
fn the_state_shows_a_failover() {
    orders().seeds(0..3).check(|cluster| {
        let record = cluster.produce("orders-0", "m1");
        assert_eq!(cluster.now().send_result(record), None);
        cluster.run_until(|now| now.is_acked("m1"));
        let now = cluster.now();
        assert_eq!(now.brokers(), ["broker-0", "broker-1", "broker-2"]);
        assert_eq!(now.isr("orders-0"), now.replicas("orders-0"));
        assert_eq!(now.high_watermark("orders-0"), Some(1));
        assert!(now.controller().is_some_and(|node| node.to_string() == format!("controller-{}", node.id())));

        cluster.kill("leader of orders-0");
        assert!(
            cluster.now().replica("broker-0", "orders-0").is_none() && !cluster.now().is_alive("broker-0")
        );
        assert_eq!(cluster.now().high_watermark("orders-0"), None);
        cluster.run_until(|now| now.high_watermark("orders-0").is_some());
        assert_eq!(cluster.now().isr("orders-0"), ["broker-1", "broker-2"]);
        let replica = cluster.now().replica("broker-1", "orders-0").expect("the broker is running");
        assert_eq!(replica.leader(), Some(cluster.leader("orders-0")));
        assert_eq!((replica.log_start_offset(), replica.log_end_offset(), replica.leader_epoch()), (0, 1, 1));
        assert_eq!(replica.log(), [record]);
        assert!(cluster.holds(r#"{"fenced": "broker-0"}"#) && !cluster.holds(r#"{"fenced": "broker-1"}"#));
    });
}

#[test]
fn a_failed_send_has_the_class_of_its_exception() {
    orders().set("min.insync.replicas", "3").set("retries", "0").set("enable.idempotence", "false").check(
        |cluster| {
            cluster.shutdown("broker-2");
            cluster.run_until(|now| !now.is_alive("broker-2"));
            let record = cluster.produce("orders-0", "m1");
            cluster.run_until(|now| now.send_result(record).is_some());
            assert_eq!(cluster.now().send_result(record), Some(Err("NotEnoughReplicasException".to_owned())));
        },
    );
}

#[test]
fn read_all_returns_each_partition_from_its_start_every_time() {
    for era in ["0.10.2", "4.4"] {
        trial::cluster().era(era).topic("orders", 2, 3).set("acks", "1").seeds(0..5).check(|cluster| {
            assert!(cluster.read_all("orders-0").is_empty());
            let records =
                [cluster.produce("orders-0", "m1"), cluster.produce_with_key("orders-1", "k", "m2")];
            cluster.workload("orders-1", 2, Duration::from_millis(1));
            cluster.run_for(Duration::from_millis(3));
            cluster.run_until(|now| records.iter().all(|record| now.is_acked(record)));
            // With acks=1, the followers may still lack the record.
            assert_eq!(cluster.read_all("orders-0"), ["m1"]);
            cluster.expect_no_send_failed();
            assert_eq!(cluster.read_all("orders-1"), ["m2", "#1", "#2"]);
            assert_eq!(cluster.read_all("orders-1"), ["m2", "#1", "#2"]);
            assert_eq!(cluster.read_all("orders-0"), ["m1"]);
            cluster.expect_read_once();
        });
    }
}

#[test]
fn read_all_waits_for_a_send_and_leaves_other_partitions_unjudged() {
    trial::cluster().era("4.4").topic("orders", 2, 3).seeds(0..3).check(|cluster| {
        cluster.produce("orders-0", "m1");
        cluster.produce("orders-1", "m2");
        assert_eq!(cluster.read_all("orders-0"), ["m1"]);
        cluster.expect_clients_ok();
    });
}

#[test]
fn a_call_in_the_wrong_state_is_a_step_without_effect_unless_the_test_reads_its_result() {
    let check = || orders().client("producer-1", &[("transactional.id", "payments")]);
    check().check(|cluster| {
        cluster.begin_transaction("producer-1");
        assert_eq!(cluster.wait_for_call("producer-1"), Err("IllegalStateException".to_owned()));
    });
    assert_fails(check(), &["`begin` had no effect"], |cluster| {
        cluster.begin_transaction("producer-1");
        cluster.run_for(SECOND);
    });
}

#[test]
fn read_all_sees_only_committed_transactions_and_waits_for_their_markers() {
    let check = orders().client("producer-1", &[("transactional.id", "payments")]);
    let check = check.client("producer-2", &[("transactional.id", "payments")]);
    check.set("transaction.state.log.num.partitions", "1").seeds(0..5).check(|cluster| {
        cluster.init_transactions("producer-1");
        cluster.wait_for_call("producer-1").unwrap();
        for (value, commits, visible) in [("m1", true, 0), ("m2", false, 1), ("m3", true, 1)] {
            cluster.begin_transaction("producer-1");
            let record = cluster.produce("orders-0", value);
            cluster.run_until(|now| now.is_acked(record));
            assert_eq!(cluster.read_all("orders-0").len(), visible);
            match commits {
                true => cluster.commit_transaction("producer-1"),
                false => cluster.abort_transaction("producer-1"),
            }
            cluster.wait_for_call("producer-1").unwrap();
        }
        assert_eq!(cluster.read_all("orders-0"), ["m1", "m3"]);

        cluster.begin_transaction("producer-1");
        let record = cluster.produce_by("producer-1", "orders-0", "m4");
        cluster.run_until(|now| now.is_acked(record));
        cluster.init_transactions("producer-2");
        cluster.wait_for_call("producer-2").unwrap();
        cluster.commit_transaction("producer-1");
        assert_eq!(cluster.wait_for_call("producer-1"), Err("ProducerFencedException".to_owned()));
        assert_eq!(cluster.read_all("orders-0"), ["m1", "m3"]);
    });
}

#[test]
fn the_state_shows_a_rebalance_and_the_reader_stays_outside_the_group() {
    let check = trial::cluster().era("3.9").topic("orders", 2, 3).set("offsets.topic.num.partitions", "1");
    let check = check.with(r#"{"consumers": {"group.id": "billing", "auto.offset.reset": "earliest"}}"#);
    check.client("consumer-1", &[]).client("consumer-2", &[]).check(|cluster| {
        cluster.produce("orders-1", "m1");
        cluster.expect_no_send_failed();
        assert_eq!(cluster.read_all("orders-1"), ["m1"]);
        cluster.run_for(10 * SECOND);
        assert_eq!(cluster.now().committed_offset("billing", "orders-1"), None);

        cluster.subscribe("consumer-1", "orders");
        cluster.subscribe("consumer-2", "orders");
        cluster.run_until(|now| now.received("consumer-2") == ["m1"]);
        assert_eq!(cluster.now().assignment("consumer-2"), ["orders-1"]);
        cluster.close("consumer-2");
        cluster.run_until(|now| now.assignment("consumer-1") == ["orders-0", "orders-1"]);
        assert_eq!(cluster.now().committed_offset("billing", "orders-1"), Some(1));
        assert!(cluster.now().received("consumer-1").is_empty());
        cluster.expect_clients_ok();
    });
}

#[test]
fn steps_that_a_file_prepares_at_its_start_work_in_json() {
    assert_fails(orders().set("cores", "2"), &["the test ends"], |cluster| {
        cluster.produce("orders-0", "m1");
        cluster.step(
            r#"[{"run_until": {"read": "m1", "within": "1s"}, "allow_no_effect": true}, {"ask": "Why?"}]"#,
        );
        cluster.step(r#"{"add_broker": {"name": "broker-3", "settings": {"broker.rack": "b"}}}"#);
        cluster.step(r#"{"run_until": {"session_of": {"node": "broker-3", "is": "there"}}}"#);
        cluster.step(r#"{"drain_broker": "broker-2"}"#);
        assert_eq!(cluster.now().isr("orders-0"), ["broker-0", "broker-1", "broker-3"]);
        cluster.kill("rack b");
        cluster.step(serde_json::json!({ "run_until": { "quiet": "1s" } }));
        assert_eq!(cluster.now().isr("orders-0"), ["broker-0", "broker-1"]);
        assert!(
            cluster.holds(r#"{"metric": {"at": "producer-1", "name": "record-send-total", "at_least": 1}}"#)
        );
        panic!("the test ends");
    });
}

#[test]
fn a_fork_leaves_the_cluster_and_its_random_numbers_as_they_were() {
    orders().seeds(3..4).check(|cluster| {
        let record = cluster.produce("orders-0", "m1");
        let began = cluster.now().time();
        let future = |cluster: &mut trial::Cluster| {
            cluster.run_until(|now| now.is_acked(record));
            (cluster.now().time(), cluster.random(0..u64::MAX), cluster.story())
        };
        let first = cluster.fork(future);
        assert_eq!((cluster.now().time(), cluster.now().is_acked(record)), (began, false));
        assert_eq!(cluster.fork(future), first);
        assert_eq!(future(cluster), first);
    });
}

#[test]
fn random_numbers_depend_only_on_the_seed() {
    let mut numbers = Vec::new();
    trial::cluster().brokers(1).seeds(0..2).check(|cluster| {
        numbers.push((cluster.seed(), cluster.random(10..1_000), cluster.pick(&['a', 'b', 'c'])));
        let mut seen = [0; 3];
        (0..300).for_each(|_| seen[cluster.random(0..3) as usize] += 1);
        assert!(seen.iter().all(|count| (70..130).contains(count)), "{seen:?}");
    });
    // A change of these numbers would change the run of every user's seed.
    assert_eq!(numbers, [(0, 112, 'c'), (1, 526, 'b')]);
}

#[test]
fn the_story_is_a_snapshot() {
    orders().check(|cluster| {
        let record = cluster.produce("orders-0", "m1");
        cluster.run_until(|now| now.is_acked(record));
        cluster.kill("broker-0");
        cluster.read_all("orders-0");
        cluster.expect_clients_ok();
        insta::assert_snapshot!(cluster.story());
    });
}
