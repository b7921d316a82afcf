//! Tests of the checkers that inspect a single state transition: a restart, a controller request, a position reset.

use super::*;
use kafka::broker::control_plane::CarriedOut;
use kafka::ids::BrokerEpoch;
use simulator::history::observation::committed_log::Deletion;
use simulator::history::observation::{restarts, stale_stops};

#[test]
fn a_restart_keeps_the_records_that_are_safely_on_disk() {
    let dropped = &log("a0 b0 c0 d0")[1..];
    let first = |safe, start| {
        let lost = restarts::first_lost(dropped, Offset(safe), Offset(start));
        lost.map_or(-1, |batch| batch.base_offset.0)
    };
    // Each test case is a broker restart after which the log lacks offsets 1 to 3. Records below offset `safe` must
    // survive the restart. `start` is the log start offset after the restart. `lost` is the first offset that the
    // checker must report as lost, or -1 for none.
    for (safe, start, lost) in [(4, 0, 1), (2, 0, 1), (1, 0, -1), (4, 2, 2), (4, 4, -1)] {
        assert_eq!(first(safe, start), lost, "{safe} {start}");
    }
    let mut small = Small::new(["a0 b0 c0"; 3], 0, 3);
    let seen = &mut small.committed_log().replicas[0];
    seen.flushed = Offset(2);
    assert_eq!(restarts::safe_end(seen), Offset(3), "a process that ends loses nothing");
    seen.lost_power = true;
    assert_eq!(restarts::safe_end(seen), Offset(2));
    let lost = Some(log("a0")[0]);
    assert_eq!(small.change(1, |change| change.lost_over_restart = lost), ["restart-keeps"]);
}

#[test]
fn an_interrupted_truncation_explains_only_the_loss_of_batches_that_were_not_known_as_committed() {
    let batches = log("a0 b0 c0");
    let mut small = Small::new(["a0 b0 c0"; 3], 0, 2).commit("a0 b0");
    let log = &*small.committed_log();
    let loss = |from: usize, was_interrupted| {
        let loss = restarts::loss(&batches[from..], &log.replicas[1], log, Offset::ZERO, was_interrupted);
        loss.map(|loss| (loss.first.base_offset.0, loss.may_be_truncation))
    };
    assert_eq!(loss(2, true), Some((2, true)));
    assert_eq!(loss(2, false), Some((2, false)));
    assert_eq!(loss(1, true), Some((1, false)));
    assert_eq!(loss(3, true), None);

    let change = Change { lost_over_restart: Some(batches[2]), ..plain_change(2, 2, 2) };
    let Small { nodes, history, ledger, force, findings, .. } = &mut small;
    let mut context = Context::new(Time(5), EventId(1), nodes, ledger, force, findings);
    restart_keeps::on_change(&change, true, history.committed_log_mut(partition()), &mut context);
    assert!(small.found().is_empty());
}

#[test]
fn a_controller_request_for_an_older_broker_epoch_is_a_violation() {
    for (meant_for, broken) in [(None, false), (Some(6), true), (Some(7), false), (Some(8), false)] {
        let meant_for = meant_for.map(BrokerEpoch);
        let order = CarriedOut { count: 1, meant_for, in_life: Some(BrokerEpoch(7)) };
        assert_eq!(own_orders::problem(&order).is_some(), broken);
    }
}

#[test]
fn a_reassigned_replica_must_not_be_deleted_by_a_stale_request() {
    // In each test case, a StopReplica request has deleted a replica. `own` is the replica's leader epoch. `out` is the
    // last leader epoch in which the replica was unassigned or being removed. `untimely` is true if the request was
    // stale, which the checker must report as a violation.
    for (own, out, untimely) in
        [(3, Some(4), false), (4, Some(4), false), (5, Some(4), true), (0, None, true), (-1, None, false)]
    {
        let out = out.map(LeaderEpoch);
        assert_eq!(stale_stops::is_untimely(LeaderEpoch(own), out), untimely, "{own} {out:?}");
    }
    for (ordered, untimely) in [(Deletion::NotOrdered, true), (Deletion::Ordered, false)] {
        let mut small = Small::new(["a0"; 3], 5, 1);
        let committed_log = small.committed_log();
        (committed_log.deletion, committed_log.out) = (ordered, vec![(BrokerId(2), LeaderEpoch(3))]);
        committed_log.forget(NodeId(2), Time(5));
        assert_eq!(committed_log.untimely.is_some(), untimely);
    }
}

#[test]
fn the_last_epoch_in_which_a_broker_was_unassigned_is_recorded() {
    let mut small = Small::new(["a0"; 3], 5, 1);
    let committed_log = small.committed_log();
    let all = || (1..=4).map(BrokerId);
    let replicas = [1, 2, 3].map(BrokerId);
    // In this test, a reassignment to broker 4 was cancelled, but the znode `/admin/reassign_partitions` still names
    // that broker. The checkers must nevertheless treat broker 4 as not assigned to the partition.
    committed_log.state.as_mut().expect("a state").assigned.push(BrokerId(4));
    committed_log.record_unassigned(&replicas, all());
    assert_eq!(committed_log.out, [(BrokerId(4), LeaderEpoch(5))]);
    let state = committed_log.state.as_mut().expect("a state");
    (state.leader_epoch, state.leaving) = (LeaderEpoch(6), vec![BrokerId(3)]);
    committed_log.record_unassigned(&replicas, all());
    assert_eq!(committed_log.out, [(BrokerId(4), LeaderEpoch(6)), (BrokerId(3), LeaderEpoch(6))]);
}

#[test]
fn a_valid_position_must_not_be_reset() {
    let away = |from| Delivery::PositionReset { partition: partition(), from: Some(from), to: Offset(0) };
    let small = || {
        let mut small = Small::new(["a0 b0 c0 d0"; 3], 0, 4).commit("a0 b0 c0 d0");
        assert_eq!(small.deliver(5, &polled(0, "a0 b0 c0", 4)), [""; 0]);
        small
    };
    assert_eq!(small().deliver(5, &away(Offset(3))), ["reset-for-cause"]);
    let out_of_range = Delivery::OffsetOutOfRange { partition: partition(), position: Offset(3) };
    assert_eq!(small().deliver(5, &out_of_range), ["reset-for-cause"]);
    assert_eq!(
        small().deliver(5, &away(Offset(1))),
        [""; 0],
        "the consumer has moved to a different position"
    );
    let first = Delivery::PositionReset { partition: partition(), from: None, to: Offset(0) };
    assert_eq!(small().deliver(5, &first), [""; 0], "the consumer had no position");

    // The checker must accept a consumer's offset reset in each of these three test cases:
    //
    // 1. The leader's log ends before the consumer's position.
    // 2. The leader's log has different records from those that the consumer read.
    // 3. The batch that the consumer read has been deleted from the leader's log.
    for (log_of_2, start) in [("a0 b0", 0), ("a0 b0 x1 y1", 0), ("a0 b0 c0 d0", 3)] {
        let mut small = small();
        let seen = &mut small.committed_log().replicas[1];
        seen.batches = log(log_of_2).into_iter().collect();
        (seen.start, seen.end) = (Offset(start), Offset(seen.batches.len() as i64));
        assert_eq!(small.deliver(5, &polled(2, "a0 b0 c0", 4)), [""; 0]);
        small.committed_log().replicas[1].role = Role::Leader;
        small.change(2, |change| change.role_changed = true);
        small.committed_log().replicas[1].role = Role::Follower(BrokerId(1));
        assert_eq!(small.deliver(5, &away(Offset(3))), [""; 0], "{log_of_2} {start}");
    }
}

#[test]
fn the_log_start_offset_must_not_exceed_the_requested_deletion() {
    let starts = |at: i64, ordered: i64| {
        let mut small = Small::new(["a0 b0 c0"; 3], 0, 3);
        let committed_log = small.committed_log();
        (committed_log.replicas[1].start, committed_log.ordered) = (Offset(at), Offset(ordered));
        small
    };
    assert_eq!(starts(2, 1).change(2, |change| change.start_rose = true), ["start-as-ordered"]);
    assert_eq!(starts(2, 2).change(2, |change| change.start_rose = true), [""; 0]);
    assert_eq!(starts(2, 1).change(2, |_| {}), [""; 0], "reported only when the log start offset rises");
    let mut lossy = starts(2, 1);
    lossy.committed_log().lossy.insert(NodeId(3));
    assert_eq!(lossy.change(2, |change| change.start_rose = true), [""; 0]);
    let mut recreated = starts(2, 1);
    recreated.committed_log().is_made_anew = true;
    assert_eq!(
        recreated.change(2, |change| change.start_rose = true),
        ["start-as-ordered"],
        "in a recreated topic too"
    );
}

#[test]
fn a_consumer_starts_at_a_log_start_offset_or_at_the_end_offset_it_received() {
    let begins = |to| Delivery::PositionReset { partition: partition(), from: None, to: Offset(to) };
    let small = || Small::new(["a0 b0 c0"; 3], 0, 3).commit("a0 b0 c0");
    assert_eq!(small().deliver(5, &begins(0)), [""; 0]);
    assert_eq!(small().deliver(5, &begins(1)), ["start-is-told"]);
    let mut deleted = small();
    deleted.committed_log().replicas[2].start = Offset(1);
    assert_eq!(deleted.deliver(5, &begins(1)), [""; 0]);
    let mut at_end = small();
    let (partition, offset, broker) = (partition(), Offset(3), BrokerId(1));
    at_end.deliver(5, &Delivery::EndOffset { partition, offset, broker });
    assert_eq!(at_end.deliver(5, &begins(3)), [""; 0]);
    assert_eq!(
        at_end.deliver(4, &begins(3)),
        ["start-is-told"],
        "a different client received that end offset"
    );
}

#[test]
fn a_last_stable_offset_may_decrease_only_within_deleted_records() {
    let end =
        |offset| Delivery::EndOffset { partition: partition(), offset: Offset(offset), broker: BrokerId(1) };
    for (deleted, violated) in [(2, &[][..]), (1, &["end-offset-monotone"])] {
        let mut small = Small::new(["a0 b0 c0"; 3], 0, 3).commit("a0 b0 c0");
        small.committed_log().deleted = Offset(deleted);
        small.deliver(5, &end(2));
        assert_eq!(small.deliver(5, &end(0)), violated, "deleted below {deleted}");
    }
}

#[test]
fn a_follower_learns_where_its_leaders_log_starts() {
    for (leader, follower, in_isr, broken) in
        [(2, 1, true, true), (2, 2, true, false), (1, 2, true, false), (2, 1, false, false)]
    {
        let mut small = Small::new(["a0 b0 c0"; 3], 0, 3).commit("a0 b0 c0");
        let committed_log = small.committed_log();
        committed_log.ordered = Offset(2);
        for (index, start) in [leader, follower, leader].into_iter().enumerate() {
            committed_log.replicas[index].start = Offset(start);
        }
        if !in_isr {
            committed_log.state.as_mut().expect("a state").isr = vec![BrokerId(1), BrokerId(3)];
        }
        small.force = PROPERTIES.iter().map(|info| info.name == "log-start-arrives").collect();
        assert_eq!(!small.end().is_empty(), broken, "{leader} {follower} {in_isr}");
    }
}
