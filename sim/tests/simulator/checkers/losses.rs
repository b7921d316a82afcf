//! Tests of which missing records count as lost: deleted records, losses that the settings allow, and power losses.

use super::*;

#[test]
fn records_that_an_operator_has_deleted_are_not_lost() {
    // An operator has deleted the records below offset 1. A leader with log start offset 1 has therefore lost nothing.
    // A leader with log start offset 2 has lost a record.
    for (start, found) in [(1, vec![]), (2, vec!["candidate-completeness", "leader-completeness"])] {
        let mut small = Small::new(["a0 b0 c0", "a0 b0 c0", "a0 b0 c0"], 0, 3).commit("a0 b0 c0");
        small.send(1, "a");
        small.deliver(4, &acked(1, 0));
        small.committed_log().ordered = Offset(1);
        small.committed_log().deleted = Offset(1);
        let leader = &mut small.committed_log().replicas[0];
        leader.start = Offset(start);
        leader.batches.drop_front(start as usize);
        assert_eq!(small.change(1, |change| change.cut = true), found, "starts at {start}");
        let audit = Audit::new(&small.history, &small.ledger, &small.nodes, &|_, _| Vec::new());
        assert_eq!(first(&audit).fate, RecordFate::Deleted(Offset(1)), "starts at {start}");
    }
    // An operator deleted a record with DeleteRecords. The leader then crashed and reverted to its old log start
    // offset, so it has the record again. The follower does not have the record, and that is not a violation.
    let mut small = Small::new(["a0 b0"; 3], 0, 2).commit("a0 b0");
    small.committed_log().replicas[1].batches.drop_front(1);
    small.committed_log().ordered = Offset(1);
    small.committed_log().deleted = Offset(1);
    assert_eq!(small.change(2, |change| change.cut = true), [""; 0]);
    // A follower's log starts at offset 1, although no operator has sent DeleteRecords. The checkers must report that
    // the follower has lost its first record.
    let mut small = Small::new(["a0 b0", "a0 b0", "a0 b0"], 0, 2).commit("a0 b0");
    let follower = &mut small.committed_log().replicas[2];
    follower.start = Offset(1);
    follower.batches.drop_front(1);
    assert_eq!(small.change(3, |change| change.cut = true), ["weak-isr", "candidate-completeness"]);
    // It is not a violation if a consumer skips records that an operator has deleted. Skipping any other record is a
    // violation.
    for (ordered, found) in [(1, vec![]), (0, vec!["no-silent-gap"])] {
        let mut small = Small::new(["a0 b0 c0"; 3], 0, 3).commit("a0 b0 c0");
        small.deliver(5, &polled(0, "", 3));
        small.committed_log().ordered = Offset(ordered);
        small.committed_log().deleted = Offset(ordered);
        small.committed_log().replicas[0].start = Offset(1);
        assert_eq!(small.deliver(5, &polled(1, "a0 b0 c0", 3)), found, "{ordered}");
    }
}

#[test]
fn a_deleted_topic_is_not_lost_and_its_name_can_be_reused() {
    let how = "broker-3 dropped the record at 9 ms due to the deletion of the replica".to_owned();
    for (ordered, fate) in
        [(true, RecordFate::TopicDeleted), (false, RecordFate::Lost { declared: None, how })]
    {
        let mut small = Small::new(["a0"; 3], 0, 1).commit("a0");
        small.send(1, "a");
        small.deliver(4, &acked(1, 0));
        if ordered {
            small.history.order_deletion(Topic::new("t"));
        }
        let of_a = |small: &Small| {
            let audit = Audit::new(&small.history, &small.ledger, &small.nodes, &|_, _| Vec::new());
            first(&audit).fate
        };
        assert_eq!(of_a(&small), RecordFate::Kept, "the request alone deletes nothing");
        (1..=3).for_each(|node| small.committed_log().forget(NodeId(node), Time(9000)));
        assert_eq!(of_a(&small), fate);
        // The checkers treat a topic as deleted only when its partition is gone from ZooKeeper. This test never stores
        // the partition in ZooKeeper, so it does not have to remove it first.
        let gone = small.history.end_deleted(&small.nodes);
        assert_eq!(gone, if ordered { vec![partition()] } else { vec![] });
        gone.into_iter().for_each(|partition| small.ledger.topic_is_deleted(partition));
        assert_eq!(of_a(&small), fate, "ordered {ordered}");
        assert_eq!(
            small.committed_log().committed.len(),
            usize::from(!ordered),
            "a new topic starts with an empty committed log"
        );
    }
}

#[test]
fn an_allowed_loss_is_not_a_violation() {
    let mut small = Small::new(["a0", "a0", "a0"], 1, 1).commit("a0 b0");
    small.committed_log().lossy.insert(NodeId(1));
    assert_eq!(small.change(1, |change| change.role_changed = true), [""; 0]);
}

#[test]
fn a_power_loss_is_judged_by_the_min_isr_at_commit_time() {
    // In this test, one machine loses a committed record in a power loss. The variable `then` is `min.insync.replicas`
    // at the time of the commit, and `now` is that setting at the power loss. Only the value at the commit decides
    // whether the loss is a violation.
    for (then, now, broken) in [(1, 1, false), (2, 2, true), (1, 2, false), (2, 1, true)] {
        let small = || {
            let mut small = Small::new(["a0", "a0", "a0"], 1, 1).commit("a0 b0");
            let committed_log = small.committed_log();
            committed_log.committed = committed_log
                .committed
                .iter()
                .map(|old| Committed { minimum: then, ..old.clone() })
                .collect();
            committed_log.lossy.insert(NodeId(1));
            committed_log.set_minimum(then);
            committed_log.set_minimum(now);
            small
        };
        let found = small().change(1, |change| change.role_changed = true);
        assert_eq!(found.contains(&"leader-completeness"), broken, "{then}, then {now}: {found:?}");
        let found = small().change(3, |change| change.cut = true);
        assert_eq!(found.contains(&"candidate-completeness"), broken, "{then}, then {now}: {found:?}");
        // In this test case, a consumer reads a record that a power loss then destroys. The consumer reads the same
        // offset again, and receives a different record.
        let mut small = small();
        small.deliver(5, &polled(0, "a0 b0", 2));
        let found = small.deliver(5, &polled(1, "a0 c1", 2));
        assert_eq!(found, if broken { vec!["offset-unique"] } else { vec![] }, "{then}, then {now}");
    }
}

#[test]
fn a_power_loss_is_allowed_even_before_a_new_leader_is_elected() {
    // Record `b` was on only one machine, and that machine lost it. The loss is allowed with `min.insync.replicas=1`,
    // but is a violation with `min.insync.replicas=2`.
    for (minimum, expected) in [(1, Some("power-loss")), (2, None)] {
        let mut small = Small::new(["a0 b0", "a0", "a0"], 0, 2);
        small.committed_log().min_insync_replicas = minimum;
        small.send(1, "b");
        small.deliver(4, &acked(1, 1));
        let batch = log("a0 b0")[1];
        let why = "a power loss".into();
        small.committed_log().drops.push(Drop { batch, node: NodeId(1), at: Time(5), why, by_loss: true });
        small.committed_log().replicas[0].batches = log("a0").into_iter().collect();
        small.committed_log().replicas.iter_mut().for_each(|seen| seen.role = Role::Idle);
        let audit = Audit::new(&small.history, &small.ledger, &small.nodes, &|_, _| Vec::new());
        let RecordFate::Lost { declared, .. } = &first(&audit).fate else { panic!("{:?}", first(&audit)) };
        assert_eq!(*declared, expected, "{minimum}");
    }
}

fn first(audit: &Audit) -> AuditedRecord {
    audit.records.all().next().expect("a record was sent")
}

fn lost() -> RecordFate {
    RecordFate::Lost {
        declared: None,
        how: "broker-3 dropped the record at 0 ms due to rule truncation to-high-watermark".into(),
    }
}

#[test]
fn the_audit_searches_the_logs_for_unacknowledged_records() {
    // The producer sends the records `m` and `n`, and neither is acknowledged. Only `m` reaches the leader's log.
    let mut small = Small::new(["a0 b0", "a0", "a0"], 0, 1);
    small.send(1, "m");
    small.send(2, "n");
    let written = records::build(&[(Timestamp(7), record("m"))]);
    let info = simulator::story::names::info(&written);
    small.committed_log().replicas[0].batches = [info].into_iter().collect();
    let on_disk = |node, _| if node == NodeId(1) { vec![written.clone()] } else { Vec::new() };
    let audit = Audit::new(&small.history, &small.ledger, &small.nodes, &on_disk);
    let records: Vec<_> = audit.records.all().collect();
    let found: Vec<_> = records.iter().map(|record| (record.batch, &record.copies[..])).collect();
    assert_eq!(found, [(Some(info), &["broker-1".into()][..]), (None, &[][..])]);
    assert!(records.iter().all(|record| record.fate == RecordFate::NotPromised));
}

#[test]
fn a_duplicate_is_the_same_record_at_another_offset() {
    // In this test, record `b` was acknowledged at offset 1, but no replica has it at that offset any more. In the
    // first case, a producer retry left a duplicate at offset 2, so `b` is not lost. In the second case, no log has
    // `b`.
    for (log_now, fate) in [("a0 c1 b1", RecordFate::Duplicate(Offset(2))), ("a0 c1", lost())] {
        let mut small = Small::new(["a0 b0"; 3], 0, 2).commit("a0 b0");
        small.send(1, "b");
        small.deliver(4, &acked(1, 1));
        small.force = PROPERTIES.iter().map(|info| info.name == "acked-durable").collect();
        let batch = log("a0 b0")[1];
        for (index, node) in [NodeId(1), NodeId(2), NodeId(3)].into_iter().enumerate() {
            small.committed_log().replicas[index].batches = log(log_now).into_iter().collect();
            let why = "rule truncation to-high-watermark".into();
            small.committed_log().drops.push(Drop { batch, node, at: Time(5), why, by_loss: false });
        }
        let is_lost = fate == lost();
        let found = small.change(3, |change| change.cut = true);
        assert_eq!(found.contains(&"acked-durable"), is_lost, "{log_now}: {found:?}");
        let audit = Audit::new(&small.history, &small.ledger, &small.nodes, &|_, _| Vec::new());
        assert_eq!(first(&audit).fate, fate, "{log_now}");
        assert_eq!(audit.losses().count(), usize::from(is_lost));
    }
}

#[test]
fn a_later_read_from_a_deposed_leader_may_differ_only_after_an_unclean_election() {
    for (unclean, may_differ) in [(Some(LeaderEpoch(1)), true), (None, false)] {
        let mut small = Small::new(["a0", "a0", "a0"], 1, 1).commit("a0 b1");
        small.committed_log().unclean = unclean;
        small.deliver(5, &polled(0, "a0 b1", 2));
        let found = small.deliver(5, &polled(1, "a0 c0", 2));
        assert_eq!(found.contains(&"offset-unique"), !may_differ, "{unclean:?}: {found:?}");
    }
}

#[test]
fn a_batch_that_was_not_lost_must_not_be_committed_again() {
    for (unclean, deleted) in [(Some(1), 1), (None, 1), (Some(1), 0)] {
        let mut small = Small::new(["a0 b1 a1"; 3], 1, 3).commit("a0 b1 a1");
        small.ledger.once_for_all = true;
        (small.committed_log().unclean, small.committed_log().deleted) =
            (unclean.map(LeaderEpoch), Offset(deleted));
        let found = small.change(1, |change| change.committed_from = 2);
        assert!(found.contains(&"exactly-once-append"), "{unclean:?}, {deleted}: {found:?}");
    }
}

#[test]
fn a_position_may_be_reset_if_the_leader_has_the_last_batch_in_another_epoch() {
    for (read, is_reported) in [("a0", false), ("a1", true)] {
        let mut small = Small::new(["a1"; 3], 1, 1).commit("a1");
        small.deliver(5, &polled(0, read, 1));
        let reset = Delivery::PositionReset { partition: partition(), from: Some(Offset(1)), to: Offset(0) };
        assert_eq!(small.deliver(5, &reset).contains(&"reset-for-cause"), is_reported, "{read}");
    }
}
