//! Kafka's tests of replication, elections and log directories.

use super::{both, kraft, seconds, send, zookeeper};
use trial::clients::{ErrorKind, ProducerRecord};

/// EpochDrivenReplicationProtocolAcceptanceTest.logsShouldNotDivergeOnUncleanLeaderElections
#[test]
fn logs_agree_after_three_unclean_elections() {
    let test = zookeeper().brokers(2).topic_with_assignment("t", &[&[0, 1]]);
    test.set("unclean.leader.election.enable", "true").set("acks", "1").check(|cluster| {
        cluster.allow_permitted_loss();
        let kafka = cluster.kafka();
        let producer = kafka.producer().create().unwrap();
        send(cluster, &producer, "t", "a0");
        cluster.run_until(|now| now.replica("broker-1", "t-0").unwrap().log_end_offset() == 1);
        cluster.stop("broker-0");
        send(cluster, &producer, "t", "b0");
        let rounds = [
            ("broker-1", "broker-0", &["c0", "c1", "c2"][..]),
            ("broker-0", "broker-1", &["d0"]),
            ("broker-1", "broker-0", &["e0", "e1"]),
        ];
        for (old, new, values) in rounds {
            cluster.stop(old);
            cluster.start(new);
            let producer = kafka.producer().create().unwrap();
            for value in values {
                send(cluster, &producer, "t", value);
            }
        }
        cluster.start("broker-1");
        cluster.run_until(|now| now.isr("t-0").len() == 2);
        for broker in ["broker-0", "broker-1"] {
            assert_eq!(
                cluster.now().replica(broker, "t-0").unwrap().log(),
                ["a0", "c0", "c1", "c2", "e0", "e1"]
            );
        }
    });
}

/// LogDirFailureTest.testLogDirNotificationTimeout
#[test]
fn a_leader_that_cannot_report_a_failed_directory_shuts_down() {
    let test = kraft().brokers(2).topic("t", 12, 2).set("log.dirs", "/d/a,/d/b,/d/c");
    test.set("log.dir.failure.timeout.ms", "5000").set("controlled.shutdown.enable", "false").check(
        |cluster| {
            let leader = cluster.leader("t-0");
            let directory = cluster.now().replica(leader, "t-0").unwrap().log_dir();
            cluster.stop("controller-101");
            cluster.fail_log_dir(leader, &directory);
            cluster.run_until_within(seconds(15), |now| !now.is_alive(leader));
        },
    );
}

/// ProducerFailureHandlingTest.testCannotSendToInternalTopic
#[test]
fn a_send_to_the_offsets_topic_fails() {
    for test in both() {
        test.brokers(2).topic("__consumer_offsets", 1, 2).check(|cluster| {
            let producer = cluster.kafka().producer().create().unwrap();
            let result = cluster
                .block_on(producer.send(ProducerRecord::new("__consumer_offsets", "test").key("test")));
            assert_eq!(result.unwrap_err().kind(), ErrorKind::InvalidTopic);
        });
    }
}

/// UncleanLeaderElectionTest.testUncleanLeaderElectionEnabledByTopicOverride
#[test]
fn a_topic_can_allow_an_unclean_election() {
    for test in both() {
        let test = test.brokers(2).topic("t", 1, 2).set("unclean.leader.election.enable", "false");
        test.set("t.unclean.leader.election.enable", "true").check(|cluster| {
            let [leader, follower] = cluster.now().replicas("t-0")[..] else { panic!("two replicas") };
            let produce = |cluster: &mut trial::Cluster, value| {
                let producer = cluster.kafka().producer().create().unwrap();
                send(cluster, &producer, "t", value);
            };
            produce(cluster, "first");
            assert_eq!(cluster.read_all("t-0"), ["first"]);
            cluster.stop(follower);
            produce(cluster, "second");
            assert_eq!(cluster.read_all("t-0"), ["first", "second"]);
            cluster.expect_loss(&["second"]);
            cluster.stop(leader);
            cluster.start(follower);
            cluster.run_until(|now| now.leader("t-0") == Some(follower));
            produce(cluster, "third");
            assert_eq!(cluster.metric("controller", "UncleanLeaderElectionsPerSec.Count"), Some(1.0));
            assert_eq!(cluster.read_all("t-0"), ["first", "third"]);
        });
    }
}
