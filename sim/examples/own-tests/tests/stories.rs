//! The three stories of Trial's README as Rust tests. Each has the verdict of its built-in scenario file.

use std::time::Duration;
use trial::library::State;

/// `election/unclean`: up to 0.10.2, a replica outside the ISR is elected by default.
#[test]
fn an_unclean_election_loses_acknowledged_records() {
    for (era, is_unclean) in [("0.10.2", true), ("0.11.0", false), ("4.4", false)] {
        let topics = r#"{"controller_at": "broker-2", "topics": {"orders": {"assignment": [[0, 1]]}}}"#;
        let test = trial::cluster().era(era).with(topics).set("replica.lag.time.max.ms", "10000");
        let test = test.client("producer-1", &[("acks", "all"), ("retries", "1000")]);
        test.seeds(0..5).check(|cluster| {
            cluster.produce("orders-0", "m1");
            cluster.run_until(|now| now.replica("broker-1", "orders-0").unwrap().high_watermark() == 1);
            cluster.hold_responses("Fetch", "broker-1", "broker-0");
            let m2 = cluster.produce("orders-0", "m2");
            cluster.run_until(|now| now.isr("orders-0") == ["broker-0"]);
            let m3 = cluster.produce("orders-0", "m3");
            cluster.run_until(|now| now.is_acked(m2) && now.is_acked(m3));

            cluster.kill("broker-0");
            cluster.run_until(|now| now.leader("orders-0").is_none_or(|leader| leader != "broker-0"));
            assert_eq!(cluster.now().leader("orders-0").is_some(), is_unclean);
            cluster.run_for(Duration::from_secs(1));
            cluster.release_all();
            cluster.restart("broker-0");
            cluster.run_until(|now| now.isr("orders-0").len() == 2);
            if is_unclean {
                cluster.expect_loss(&[m2, m3]);
                assert_eq!(cluster.read_all("orders-0"), ["m1"]);
            } else {
                assert_eq!(cluster.read_all("orders-0"), ["m1", "m2", "m3"]);
            }
        });
    }
}

/// `truncation/high-watermark`: before KIP-101, two clean elections lose a record that all replicas had.
#[test]
fn truncation_to_the_high_watermark_loses_a_committed_record() {
    for (era, has_kip_101) in [("0.10.2", false), ("0.11.0", true), ("4.4", true)] {
        let topics = r#"{"controller_at": "broker-1", "topics": {"orders": {"assignment": [[0, 2, 1]]}}}"#;
        let test = trial::cluster().era(era).with(topics).set("acks", "all").allow_no_effect();
        test.seeds(0..5).check(|cluster| {
            let follower = |now: State| now.replica("broker-1", "orders-0").unwrap().leader();
            if !has_kip_101 {
                cluster.expect_violations(&[
                    "candidate-completeness",
                    "leader-completeness",
                    "acked-durable",
                ]);
                cluster.expect_loss(&["m2"]);
            }
            cluster.produce("orders-0", "m1");
            cluster.run_until(|now| now.replica("broker-1", "orders-0").unwrap().high_watermark() == 1);
            let m2 = cluster.produce("orders-0", "m2");
            cluster.run_until(|now| now.replica("broker-1", "orders-0").unwrap().log_end_offset() == 2);
            // The next response would tell broker-1 that m2 is committed.
            cluster.hold_responses("Fetch", "broker-1", "broker-0");
            cluster.run_until(|now| now.is_acked(m2));

            cluster.hold_requests("Fetch", "broker-1", "broker-2");
            cluster.kill("broker-0");
            cluster.run_until(|now| follower(now).is_some_and(|leader| leader == "broker-2"));
            cluster.run_for(Duration::from_millis(100));
            cluster.kill("broker-2");
            cluster.run_until(|now| follower(now).is_some_and(|leader| leader == "broker-1"));
            cluster.release_all();
            cluster.restart("broker-0");
            cluster.restart("broker-2");
            cluster.run_until(|now| now.isr("orders-0").len() == 3);
            assert_eq!(cluster.read_all("orders-0").contains(&m2.to_string()), has_kip_101);
        });
    }
}

/// `groups/cooperative-livelock`: two consumers that need 14 s for each poll are removed in turn.
#[test]
fn two_slow_consumers_keep_their_group_from_making_progress() {
    let consumers = r#"{
        "consumers": {
            "group.id": "billing", "partition.assignment.strategy": "CooperativeStickyAssignor",
            "session.timeout.ms": 10000, "max.poll.interval.ms": 10000, "auto.offset.reset": "earliest"
        },
        "clients": {
            "consumer-1": {}, "consumer-3": {"processing": "2s", "max.poll.records": 7},
            "consumer-2": {}, "consumer-4": {"processing": "2s", "max.poll.records": 7}
        }
    }"#;
    let test = trial::cluster().era("4.4").topic("orders", 6, 3).with(consumers);
    let test = test.set("offsets.topic.num.partitions", "1").set("group.initial.rebalance.delay.ms", "1000");
    test.also_check("group-converges").also_check("consumer-progress").seeds(0..3).check(|cluster| {
        cluster.expect_violations(&["group-converges", "consumer-progress"]);
        for partition in 0..6 {
            cluster.workload(&format!("orders-{partition}"), 140, Duration::from_millis(300));
        }
        for consumer in ["consumer-1", "consumer-2", "consumer-3"] {
            cluster.subscribe(consumer, "orders");
        }
        cluster.run_until(|now| now.assignment("consumer-3").len() == 2);
        let partitions = cluster.now().assignment("consumer-3");
        cluster.run_for(Duration::from_secs(5));
        cluster.subscribe("consumer-4", "orders");
        cluster.run_for(Duration::from_secs(31));
        let is_stuck = |of: &String| cluster.now().committed_offset("billing", of).unwrap_or(0) < 7;
        assert!(partitions.iter().any(is_stuck), "a partition of the slow consumer has not advanced");
    });
}
