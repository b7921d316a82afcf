//! Tests of the ISR, the high watermark, role changes, and the state that survives a restart.

use super::bench::{Bench, ids, stat, t};
use crate::common::znode::{PartitionState, ZnodeData};
use crate::error::ErrorCode;
use crate::ids::{BrokerId, ControllerEpoch, LeaderEpoch, Offset, ZkVersion};
use crate::messages::produce::Acks;
use crate::messages::zookeeper::{Op, OpResult, ZkError};
use crate::note::Decided;
use crate::rules::replica::truncation::Truncation;

fn set(version: i32) -> Result<OpResult, ZkError> {
    Ok(OpResult::Set(stat(version)))
}

/// Returns broker 1 as leader of `t-0` (leader epoch 1, partition state version 10, ISR {1, 2}). Also returns the id of
/// a produce request that is waiting for broker 2 to replicate its record.
fn waiting(release: &str) -> (Bench, u32) {
    let mut broker = Bench::new(release);
    broker.lead(t(0), 1, &[1, 2]);
    let produce = broker.produce(t(0), Acks::All, "m1");
    broker.effects();
    (broker, produce)
}

#[test]
fn up_to_2_6_a_shrink_locks_the_partition_until_zookeeper_responds() {
    let (mut broker, first) = waiting("2.6.3");
    broker.pass(10_000);
    assert_eq!(broker.written(), None, "lagging is more than 10 s, checked every 5 s");
    broker.pass(5_000);
    assert_eq!(broker.written_isr(), Some((ids(&[1]), Some(ZkVersion(10)))));
    let second = broker.produce(t(0), Acks::Leader, "m2");
    let fetch = broker.fetch(2, t(0), 0);
    assert_eq!((broker.produced(second), broker.fetched(fetch)), (None, None), "both wait for the lock");
    assert_eq!(broker.manager.partition(t(0)).unwrap().log.end_offset(), Offset(1));
    assert_eq!((broker.isr(t(0)), broker.maximal_isr(t(0))), (ids(&[1, 2]), ids(&[1, 2])));

    broker.zookeeper_answers(set(11));
    assert_eq!(broker.isr(t(0)), ids(&[1]));
    assert_eq!(broker.manager.partition(t(0)).unwrap().zk_version, ZkVersion(11));
    assert_eq!(broker.produced(first), Some(Ok(Offset(0))), "the high watermark rises with the shrink");
    assert_eq!(broker.produced(second), Some(Ok(Offset(1))));
    let records = broker.fetched(fetch).expect("read after the append").records.len();
    assert_eq!(records, 2);

    broker.pass(4_000);
    assert_eq!(broker.written(), None, "the notification waits for 5 s without ISR changes");
    broker.pass(4_000);
    match broker.written() {
        Some(Op::Create { path, data: ZnodeData::IsrChange(received), sequential: true, .. }) => {
            assert_eq!((&*path, &received[..]), ("/isr_change_notification/isr_change_", &[t(0)][..]));
        }
        other => panic!("{other:?}"),
    }
}

#[test]
fn the_lag_check_blocks_at_the_first_pending_zookeeper_write() {
    let (mut broker, _) = waiting("2.4.1");
    broker.lead(t(1), 1, &[1, 2]);
    broker.produce(t(1), Acks::Leader, "m1");
    broker.effects();
    broker.pass(15_000);
    assert_eq!(broker.written_isr(), Some((ids(&[1]), Some(ZkVersion(10)))));
    assert_eq!(broker.written(), None);
    let elsewhere = broker.produce(t(1), Acks::Leader, "m2");
    assert_eq!(broker.produced(elsewhere), Some(Ok(Offset(1))), "t-1 is not locked");
    broker.pass(60_000);
    assert_eq!(broker.written(), None, "the lag check is still blocked");
    broker.zookeeper_answers(set(11));
    assert!(broker.written_isr().is_some(), "the lag check continues with t-1");
}

#[test]
fn a_bad_version_commits_the_isr_only_if_the_znode_has_the_leaders_own_write() {
    let written = |isr: &[i32]| {
        let state = PartitionState {
            leader: BrokerId(1),
            leader_epoch: LeaderEpoch(1),
            isr: ids(isr),
            controller_epoch: ControllerEpoch(1),
        };
        Ok(OpResult::Data(ZnodeData::PartitionState(state), stat(12)))
    };
    for (found, isr, version) in [(written(&[1]), vec![1], 12), (written(&[1, 2, 3]), vec![1, 2], 10)] {
        let (mut broker, produce) = waiting("1.1.1");
        broker.pass(15_000);
        assert!(broker.written_isr().is_some());
        broker.zookeeper_answers(Err(ZkError::BadVersion));
        assert!(matches!(broker.written(), Some(Op::GetData { watch: false, .. })));
        broker.zookeeper_answers(found);
        assert_eq!(
            (broker.isr(t(0)), broker.manager.partition(t(0)).unwrap().zk_version.0),
            (ids(&isr), version)
        );
        let acked = broker.produced(produce);
        assert_eq!(acked, (version == 12).then_some(Ok(Offset(0))));
        broker.pass(5_000);
        let again = broker.written_isr();
        assert_eq!(again.is_some(), version == 10, "the next check tries again: {again:?}");
    }
}

#[test]
fn an_isr_write_interrupted_by_session_expiry_is_retried_up_to_1_0() {
    for (release, again) in [("0.10.2", true), ("1.0.2", true), ("1.1.0", false), ("2.6.3", false)] {
        let (mut broker, produce) = waiting(release);
        broker.lead(t(1), 1, &[1, 2]);
        broker.produce(t(1), Acks::Leader, "m1");
        broker.pass(15_000);
        let wanted = broker.written_isr();
        assert!(wanted.is_some(), "{release}");
        broker.zookeeper_answers(Err(ZkError::SessionExpired));
        if again {
            assert_eq!(broker.written_isr(), wanted, "{release}: the write is repeated unchanged");
            let waits = broker.produce(t(0), Acks::Leader, "m2");
            assert_eq!(broker.produced(waits), None, "{release}: the lock is held");
            broker.zookeeper_answers(set(11));
            assert_eq!(broker.isr(t(0)), ids(&[1]), "{release}");
            assert_eq!(broker.produced(produce), Some(Ok(Offset(0))), "{release}");
            assert!(broker.written_isr().is_some(), "{release}: the lag check continues with t-1");
        } else {
            assert_eq!(broker.written(), None, "{release}: the exception also aborts the lag check");
            assert_eq!(broker.isr(t(0)), ids(&[1, 2]), "{release}");
            broker.pass(5_000);
            assert_eq!(broker.written_isr(), wanted, "{release}: the next lag check retries");
        }
    }
}

#[test]
fn a_fetch_that_expands_the_isr_waits_for_the_write() {
    let mut broker = Bench::new("2.6.3");
    broker.lead(t(0), 1, &[1]);
    broker.produce(t(0), Acks::All, "m1");
    broker.read(2, t(0), 0);
    assert_eq!(broker.written(), None, "broker 2 lacks a committed record");
    let fetch = broker.fetch(2, t(0), 1);
    assert_eq!(broker.written_isr(), Some((ids(&[1, 2]), Some(ZkVersion(10)))));
    assert_eq!((broker.isr(t(0)), broker.maximal_isr(t(0))), (ids(&[1]), ids(&[1, 2])));
    let produce = broker.produce(t(0), Acks::Leader, "m2");
    broker.zookeeper_answers(set(11));
    assert_eq!(broker.isr(t(0)), ids(&[1, 2]));
    assert_eq!(broker.produced(produce), Some(Ok(Offset(1))));
    assert_eq!(broker.fetched(fetch).expect("m2 has come").records.len(), 1);
    assert_eq!(broker.high_watermark(t(0)), 1, "broker 2 does not have m2");
}

#[test]
fn a_refused_expansion_is_not_tried_again_by_the_same_fetch() {
    let mut broker = Bench::new("2.6.3");
    broker.lead(t(0), 1, &[1]);
    let fetch = broker.fetch(2, t(0), 0);
    assert!(broker.written_isr().is_some());
    broker.zookeeper_answers(Err(ZkError::NoNode));
    assert_eq!((broker.written(), broker.isr(t(0))), (None, ids(&[1])));
    broker.pass(500);
    assert!(broker.fetched(fetch).is_some(), "the fetch waited for records and expired");
    broker.fetch(2, t(0), 0);
    assert!(broker.written_isr().is_some(), "the next fetch retries the expansion");
}

#[test]
fn from_2_0_1_on_a_follower_must_have_reached_the_epoch() {
    for (release, enters) in [("2.0.0", true), ("2.0.1", false)] {
        let (mut broker, _) = waiting(release);
        broker.follow(t(0), 2, 2);
        broker.lead(t(0), 3, &[1, 2]);
        broker.effects();
        broker.fetch(3, t(0), 0);
        assert_eq!(broker.written_isr().is_some(), enters, "{release}: high watermark 0, epoch start 1");
    }
}

#[test]
fn a_silent_follower_that_is_caught_up_stays_in_the_isr_from_2_1_on() {
    for (release, leaves) in [("2.0.1", true), ("2.1.1", false)] {
        let mut broker = Bench::new(release);
        broker.lead(t(0), 1, &[1, 2]);
        broker.fetch(2, t(0), 0);
        broker.pass(20_000);
        assert_eq!(broker.written_isr().is_some(), leaves, "{release}");
    }
}

#[test]
fn from_2_7_on_an_isr_change_goes_to_the_controller_without_blocking() {
    // In Kafka 2.7 to 3.0, the high watermark does not advance after an ISR shrink until the next append (KAFKA-13091).
    // `at_once` says whether the release advances it immediately.
    for (release, at_once) in [("2.8.2", false), ("3.0.2", false), ("3.1.2", true)] {
        let (mut broker, first) = waiting(release);
        broker.pass(15_000);
        assert_eq!(broker.written(), None, "{release}");
        assert_eq!(broker.requested(), Some(ids(&[1])), "{release}");
        assert_eq!(broker.maximal_isr(t(0)), ids(&[1, 2]), "{release}: the shrink may still be refused");
        let second = broker.produce(t(0), Acks::Leader, "m2");
        assert_eq!(broker.produced(second), Some(Ok(Offset(1))), "{release}");
        broker.controller_answers(Ok((&[1], 1, 11)));
        assert_eq!(broker.isr(t(0)), ids(&[1]), "{release}");
        assert_eq!(broker.produced(first).is_some(), at_once, "{release}");
        broker.produce(t(0), Acks::Leader, "m3");
        assert_eq!(broker.high_watermark(t(0)), 3, "{release}");
    }
}

#[test]
fn a_state_that_is_older_than_an_alter_partition_response_is_skipped() {
    for (version, isr) in [(10, &[1][..]), (12, &[1, 2])] {
        let (mut broker, _) = waiting("3.3.2");
        broker.pass(45_000);
        assert_eq!(broker.requested(), Some(ids(&[1])));
        broker.controller_answers(Ok((&[1], 1, 11)));
        let mut state = broker.state(t(0), 1, 1, &[1, 2]);
        state.zk_version = ZkVersion(version);
        broker.manager.make_leader(&state, &broker.topic, &mut broker.test.env()).unwrap();
        assert_eq!(broker.isr(t(0)), ids(isr), "version {version}");
    }
}

#[test]
fn the_high_watermark_waits_for_a_joining_member() {
    for (rule, committed) in [("maximal-isr", 0), ("committed-isr", 1)] {
        let mut broker = Bench::new("2.8.2");
        let mut era = crate::era::Era::clone(&broker.era);
        era.rules.set("high-watermark", rule).unwrap();
        let manager = std::mem::replace(&mut broker.manager, {
            let config = crate::config::BrokerConfig::new(&era, BrokerId(1), &[]).unwrap();
            crate::broker::replica::replica_manager::ReplicaManager::new(&config.into(), &era.into())
        });
        drop(manager);
        broker.manager.load(&mut broker.test.env()).unwrap();
        broker.lead(t(0), 1, &[1]);
        broker.fetch(2, t(0), 0);
        assert_eq!(broker.requested(), Some(ids(&[1, 2])));
        // Advance the wall clock by a minute, so that the leader does not treat follower 2 as having caught up
        // recently.
        broker.test.wall.0 += 60_000;
        broker.produce(t(0), Acks::Leader, "m1");
        assert_eq!(broker.high_watermark(t(0)), committed, "{rule}");
    }
}

#[test]
fn from_3_3_on_only_live_brokers_join_the_isr() {
    for (release, enters) in [("3.2.3", true), ("3.3.2", false)] {
        let mut broker = Bench::new(release);
        broker.lead(t(0), 1, &[1]);
        broker.fetch(2, t(0), 0);
        assert_eq!(broker.requested().is_some(), enters, "{release}: the cache has no live broker");
    }
}

#[test]
fn a_mismatched_response_leaves_the_change_pending() {
    let stale = Err(ErrorCode::INVALID_UPDATE_VERSION);
    // In each row, the leader proposes an ISR change and the controller responds with `answer`. `pending` says whether
    // the leader still treats the change as pending afterwards.
    for (release, answer, pending) in [
        ("2.8.0", stale, true),
        ("2.8.0", Ok((&[1][..], 2, 11)), true),
        ("2.8.0", Ok((&[1][..], 1, 10)), true),
        ("2.8.1", Ok((&[1][..], 1, 10)), false),
        ("2.8.0", Ok((&[1][..], 1, 11)), false),
        ("3.1.2", Err(ErrorCode::UNKNOWN_SERVER_ERROR), false),
    ] {
        let (mut broker, _) = waiting(release);
        broker.pass(15_000);
        assert!(broker.requested().is_some());
        broker.controller_answers(answer);
        let leader = broker.manager.partition(t(0)).unwrap().leader().unwrap().clone();
        assert_eq!(leader.pending.is_some(), pending, "{release} {answer:?}");
        broker.lead(t(0), 2, &[1, 2]);
        let leader = broker.manager.partition(t(0)).unwrap().leader().unwrap().clone();
        assert!(leader.pending.is_none(), "{release} {answer:?}: a LeaderAndIsr clears the change");
    }
}

#[test]
fn a_new_leader_knows_its_followers_only_from_their_fetches() {
    let mut broker = Bench::new("2.4.1");
    broker.lead(t(0), 1, &[1, 2]);
    broker.produce(t(0), Acks::Leader, "m1");
    broker.fetch(2, t(0), 1);
    assert_eq!(broker.high_watermark(t(0)), 1);
    broker.follow(t(0), 2, 2);
    broker.lead(t(0), 3, &[1, 2]);
    broker.produce(t(0), Acks::Leader, "m2");
    assert_eq!(broker.high_watermark(t(0)), 1);
    broker.fetch(2, t(0), 2);
    assert_eq!(broker.high_watermark(t(0)), 2);
}

#[test]
fn following_the_same_leader_in_a_newer_epoch() {
    let restarts = |release: &str, epoch: i32| {
        let mut broker = Bench::new(release);
        broker.follow(t(0), 2, 1);
        broker.notes(|broker| broker.follow(t(0), 2, epoch))
    };
    for (release, next, later) in [
        ("2.0.0", "KeptFollowing", "KeptFollowing"),
        ("2.0.1", "KeptFollowing", "BecameFollower"),
        ("2.1.1", "BecameFollower", "BecameFollower"),
    ] {
        assert_eq!((restarts(release, 2), restarts(release, 3)), (vec![next], vec![later]), "{release}");
    }
}

#[test]
fn a_follower_limits_the_leaders_high_watermark_to_its_own_log_end() {
    let mut leader = Bench::new("2.8.2");
    leader.lead(t(0), 1, &[1]);
    for value in ["m1", "m2"] {
        leader.produce(t(0), Acks::Leader, value);
    }
    let fetch = leader.fetch(2, t(0), 0);
    let batches = leader.fetched(fetch).unwrap().records;

    let mut follower = Bench::new("2.8.2");
    follower.follow(t(0), 2, 1);
    let append = |follower: &mut Bench, batches: &[_], high_watermark: i64| {
        let mut env = follower.test.env();
        let leader = BrokerId(2);
        follower
            .manager
            .follower_append(t(0), batches, leader, Offset(high_watermark), None, &mut env)
            .unwrap();
        follower.high_watermark(t(0))
    };
    assert_eq!(append(&mut follower, &batches[..1], 2), 1);
    assert_eq!(append(&mut follower, &batches[1..], 1), 1);
    assert_eq!(append(&mut follower, &[], 2), 2);
    let cut = Decided::by(Truncation::OnFetch);
    follower.manager.truncate(t(0), Offset(1), cut, &mut follower.test.env()).unwrap();
    assert_eq!((follower.high_watermark(t(0)), append(&mut follower, &[], 0)), (1, 0), "it can decrease");
}

#[test]
fn a_restart_restores_the_high_watermark_of_the_last_checkpoint() {
    for orderly in [false, true] {
        let mut broker = Bench::new("2.4.1");
        broker.lead(t(0), 1, &[1]);
        broker.produce(t(0), Acks::All, "m1");
        broker.pass(5_000);
        broker.produce(t(0), Acks::All, "m2");
        assert_eq!(broker.high_watermark(t(0)), 2);
        if orderly {
            broker.manager.shut_down(&mut broker.test.env());
        }
        let mut broker = broker.restart();
        assert_eq!(broker.high_watermark(t(0)), if orderly { 2 } else { 1 });
        assert_eq!(
            broker.manager.partition(t(0)).unwrap().log.end_offset(),
            Offset(2),
            "nothing is truncated"
        );
        broker.lead(t(0), 2, &[1, 2]);
        assert_eq!(broker.high_watermark(t(0)), if orderly { 2 } else { 1 });
    }
}

#[test]
fn a_replica_that_the_controller_never_assigned_loses_its_high_watermark() {
    let mut broker = Bench::new("2.4.1");
    for tp in [t(0), t(1)] {
        broker.lead(tp, 1, &[1]);
        broker.produce(tp, Acks::All, "m1");
    }
    broker.manager.shut_down(&mut broker.test.env());
    let mut broker = broker.restart();
    broker.lead(t(0), 2, &[1, 2]);
    assert_eq!((broker.high_watermark(t(0)), broker.high_watermark(t(1))), (1, 1));
    broker.pass(1);
    assert_eq!((broker.high_watermark(t(0)), broker.high_watermark(t(1))), (1, 0));
}

#[test]
fn deleting_a_replica_fails_its_delayed_requests_and_removes_its_files() {
    let (mut broker, produce) = waiting("2.4.1");
    let fetch = broker.fetch(-1, t(0), 0);
    // Empty the metadata cache first. In a cluster, UpdateMetadata removes a deleted topic from the cache before
    // StopReplica arrives.
    broker.manager.metadata = Default::default();
    broker.manager.stop_replica(t(0), true, &mut broker.test.env());
    assert_eq!(broker.produced(produce), Some(Err(ErrorCode::UNKNOWN_TOPIC_OR_PARTITION)));
    let fetched = broker.fetched(fetch).expect("nothing to wait for");
    assert_eq!(fetched.error, Some(ErrorCode::UNKNOWN_TOPIC_OR_PARTITION));
    assert!(broker.restart().manager.partitions.is_empty());
}
