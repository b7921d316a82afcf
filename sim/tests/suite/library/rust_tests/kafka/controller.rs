//! Kafka's tests of the controller.

use super::{both, seconds, zookeeper};
use trial::Cluster;
use trial::clients::{ErrorKind, NewTopic};

/// Proposes the ISR that `t-0` has, and expects the same state in the response.
fn propose_the_present_isr(cluster: &mut Cluster) {
    let state = cluster.now().partition_state("t-0").unwrap();
    let broker_epoch = cluster.now().broker_epoch("broker-0").unwrap();
    let admin = cluster.kafka().admin();
    assert_eq!(cluster.block_on(admin.alter_partition("t-0", broker_epoch, &state)), Ok(state));
}

/// ControllerIntegrationTest.testAlterPartition. Releases stand for the versions of the request and of the protocol.
#[test]
fn an_alter_partition_request_without_a_change_returns_the_state() {
    for release in ["2.7", "2.8", "3.2", "3.9"] {
        zookeeper().era(release).brokers(1).topic("t", 1, 1).check(propose_the_present_isr);
    }
}

/// ControllerIntegrationTest.testAlterPartitionVersion2KeepWorkingWhenControllerDowngradeToPre28IBP. Not whole: Trial
/// cannot change `inter.broker.protocol.version`, so the broker is upgraded to 2.8 and then rolled back to 2.7.
#[test]
fn alter_partition_works_after_a_downgrade_to_before_topic_ids() {
    zookeeper().era("2.7").brokers(1).topic("t", 1, 1).check(|cluster| {
        for release in ["2.8", "2.7"] {
            cluster.stop("broker-0");
            cluster.start_with("broker-0", Some(release), &[]);
        }
        cluster.run_until(|now| now.high_watermark("t-0").is_some());
        propose_the_present_isr(cluster);
    });
}

/// ControllerIntegrationTest.testAutoPreferredReplicaLeaderElectionWithSamePartitionBeingReassigned
#[test]
fn the_preferred_leader_is_elected_while_a_reassignment_is_stuck() {
    let test = zookeeper().topic_with_assignment("t", &[&[0, 1]]).rule("reassignment-tool", "znode");
    // Kafka's test writes the znode itself, without the tool's check that all brokers are running.
    let test = test.rule("reassignment-checks", "none");
    test.set("leader.imbalance.check.interval.seconds", "1").check(|cluster| {
        let admin = cluster.kafka().admin();
        let wait_for_epoch = |cluster: &mut Cluster, epoch| {
            cluster.run_until(|now| {
                now.partition_state("t-0")
                    .is_some_and(|state| state.leader == 1 && state.leader_epoch == epoch)
            });
            assert_eq!(cluster.now().controller_epoch(), Some(1));
        };
        cluster.stop("broker-2");
        cluster.block_on(admin.reassign("t-0", &[1, 0, 2])).unwrap();
        wait_for_epoch(cluster, 2);
        cluster.start("broker-2");
        wait_for_epoch(cluster, 3);
        cluster.run_for(seconds(1));
        assert_eq!(cluster.now().replicas("t-0"), ["broker-1", "broker-0", "broker-2"]);
        assert_eq!(cluster.block_on(admin.list_reassignments()), Ok(Vec::new()));
    });
}

/// ControllerIntegrationTest.testControllerRejectControlledShutdownRequestWithStaleBrokerEpoch
#[test]
fn a_shutdown_request_with_an_old_broker_epoch_is_refused() {
    zookeeper().brokers(2).check(|cluster| {
        let epoch = cluster.now().broker_epoch("broker-1").unwrap();
        let admin = cluster.kafka().admin();
        let refused = cluster.block_on(admin.controlled_shutdown(1, epoch - 1)).unwrap_err();
        assert_eq!(refused.code(), Some("STALE_BROKER_EPOCH"));
    });
}

/// ControllerIntegrationTest.testIdempotentAlterPartition
#[test]
fn a_repeated_isr_change_raises_the_partition_epoch_once() {
    zookeeper().brokers(2).topic_with_assignment("t", &[&[1, 0]]).check(|cluster| {
        let admin = cluster.kafka().admin();
        let broker_epoch = cluster.now().broker_epoch("broker-1").unwrap();
        let mut proposed = cluster.now().partition_state("t-0").unwrap();
        proposed.isr = vec![1];
        let mut expected = proposed.clone();
        expected.partition_epoch += 1;
        for request in [&proposed, &proposed, &expected] {
            assert_eq!(
                cluster.block_on(admin.alter_partition("t-0", broker_epoch, request)).as_ref(),
                Ok(&expected)
            );
        }
    });
}

/// ControllerIntegrationTest.testTopicIdCreatedOnUpgradeMultiBrokerScenario. Not whole: Trial cannot change
/// `inter.broker.protocol.version`, so all brokers start as 2.7, and are upgraded after the topic was created.
#[test]
fn a_topic_gets_an_id_in_an_upgrade() {
    zookeeper().era("2.7").brokers(4).check(|cluster| {
        let others = ["broker-1", "broker-2", "broker-3"];
        let admin = cluster.kafka().admin();
        cluster.block_on(admin.create_topic(NewTopic::with_assignment("t", &[&[1, 2, 3]]))).unwrap();
        cluster.run_until(|now| others.iter().all(|broker| now.replica(broker, "t-0").is_some()));
        assert_eq!(cluster.now().topic_id("t"), None);
        for broker in others {
            assert_eq!(cluster.now().replica(broker, "t-0").unwrap().topic_id(), None);
        }
        for broker in ["broker-1", "broker-2", "broker-3", "broker-0"] {
            cluster.stop(broker);
            cluster.start_with(broker, Some("2.8"), &[]);
        }
        cluster.run_until(|now| now.topic_id("t").is_some());
        let id = cluster.now().topic_id("t");
        cluster.run_until(|now| {
            others.iter().all(|broker| now.replica(broker, "t-0").unwrap().topic_id() == id)
        });
        cluster.block_on(admin.delete_topic("t")).unwrap();
        cluster.run_until(|now| now.topics().is_empty());
    });
}

/// ControllerIntegrationTest.testTopicIdPersistsThroughControllerRestart
#[test]
fn a_topic_keeps_its_id_when_the_controller_restarts() {
    zookeeper().brokers(1).topic("t", 1, 1).check(|cluster| {
        let id = cluster.now().topic_id("t").unwrap();
        cluster.stop("broker-0");
        cluster.start("broker-0");
        cluster.run_until(|now| now.controller_epoch() == Some(2));
        assert_eq!(cluster.now().topic_id("t"), Some(id));
    });
}

/// DeleteTopicTest.testPartitionReassignmentDuringDeleteTopic
#[test]
fn a_topic_that_is_being_deleted_cannot_be_reassigned() {
    for test in both() {
        test.brokers(4).topic_with_assignment("t", &[&[0, 1, 2]]).check(|cluster| {
            let admin = cluster.kafka().admin();
            cluster.stop("broker-2");
            cluster.block_on(admin.delete_topic("t")).unwrap();
            let refused = cluster.block_on(admin.reassign("t-0", &[1, 2, 3])).unwrap_err();
            assert_eq!(refused.kind(), ErrorKind::UnknownTopicOrPartition);
            cluster.start("broker-2");
            cluster.run_until(|now| {
                now.topics().is_empty()
                    && now.brokers().iter().all(|broker| now.replica(broker, "t-0").is_none())
            });
        });
    }
}
