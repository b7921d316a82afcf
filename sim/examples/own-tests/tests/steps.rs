//! Example tests that drive a cluster step by step, with the test's own assertions and faults.

use std::time::Duration;

#[test]
fn an_acknowledged_record_survives_its_leader() {
    trial::cluster().era("4.4").topic("orders", 1, 3).seeds(0..20).check(|cluster| {
        let record = cluster.produce("orders-0", "m1");
        cluster.run_until(|now| now.is_acked(record));
        let leader = cluster.leader("orders-0");
        cluster.kill(leader);
        cluster.run_until(|now| now.leader("orders-0").is_some_and(|new| new != leader));
        assert_eq!(cluster.read_all("orders-0"), ["m1"]);
    });
}

/// The seed chooses the brokers, the faults and their durations. One broker fails at a time, so the producer's retries
/// must hide every fault.
#[test]
fn no_send_fails_while_one_broker_at_a_time_has_a_random_fault() {
    let test = trial::cluster().era("4.4").topic("orders", 1, 3).set("min.insync.replicas", "2");
    test.allow_no_effect().seeds(0..10).check(|cluster| {
        let mut sent = Vec::new();
        for round in 0..4 {
            let broker = cluster.pick(&cluster.now().brokers());
            let fault = cluster.pick(&["kill", "pause", "isolate"]);
            match fault {
                "kill" => cluster.kill(broker),
                "pause" => cluster.pause(broker),
                _ => cluster.isolate(broker),
            }
            for number in 0..cluster.random(1..6) {
                sent.push(cluster.produce("orders-0", format!("m{round}-{number}")));
                cluster.run_for(Duration::from_millis(cluster.random(1..5_000)));
            }
            match fault {
                "kill" => cluster.restart(broker),
                "pause" => cluster.resume(broker),
                _ => cluster.reconnect(broker),
            }
            cluster.step(r#"{"run_until": {"quiet": "2s"}}"#);
            cluster.run_until(|now| now.isr("orders-0").len() == 3);
        }
        cluster.expect_no_send_failed();
        assert_eq!(cluster.read_all("orders-0"), sent);
    });
}

/// A fork tries two futures of one moment: the leader has acknowledged a record that its followers lack.
#[test]
fn with_acks_1_a_record_is_lost_unless_its_leader_returns_in_time() {
    trial::cluster().era("4.4").topic("orders", 1, 2).set("acks", "1").seeds(0..5).check(|cluster| {
        let [leader, follower] = cluster.now().replicas("orders-0")[..] else { panic!("two replicas") };
        cluster.cut(leader, follower);
        let record = cluster.produce("orders-0", "m1");
        cluster.run_until(|now| now.is_acked(record));
        cluster.fork(|cluster| {
            cluster.heal(leader, follower);
            assert_eq!(cluster.read_all("orders-0"), [record]);
        });
        cluster.fork(|cluster| {
            cluster.expect_loss(&[record]);
            cluster.kill(leader);
            assert!(cluster.read_all("orders-0").is_empty());
        });
    });
}
