//! Tests of member session timeouts, where releases differ.

use super::*;

#[test]
fn a_heartbeat_of_an_older_generation_while_others_sync() {
    for (release, error) in [
        ("2.2", ErrorCode::REBALANCE_IN_PROGRESS),
        ("2.3", ErrorCode::ILLEGAL_GENERATION),
        ("2.8", ErrorCode::ILLEGAL_GENERATION),
    ] {
        let mut bench = Bench::of(release);
        let members = bench.stable(&["a"]);
        let generation = bench.generation();
        bench.ask(join(&members[0], "other wishes"));
        assert_eq!(bench.state(), GroupState::CompletingRebalance);
        bench.answers();
        assert_eq!(bench.heartbeat(&members[0], generation), Some(error), "{release}");
    }
}

#[test]
fn a_removed_late_member_causes_another_rebalance_up_to_2_0_0() {
    for (release, rebalances) in [("1.1", true), ("2.0.0", true), ("2.0.1", false), ("2.8", false)] {
        let mut bench = Bench::of(release);
        let members = bench.stable(&["a", "b"]);
        let generation = bench.generation();
        bench.ask(join(&members[0], "other wishes"));
        // The test simulates a busy application: member "b" keeps sending heartbeats, but does not rejoin the group.
        for _ in 0..REBALANCE / 5_000 {
            bench.heartbeat_quietly(&members[1], generation);
            bench.wait(5_000);
        }
        assert_eq!(bench.members(), members[..1], "{release}: the late member is removed");
        bench.sync_all();
        let generation = bench.generation();
        let mut received = Vec::new();
        bench.answers();
        for _ in 0..SESSION / 1_000 {
            bench.wait(1_000);
            received.extend(bench.heartbeat(&members[0], generation));
        }
        assert_eq!(!received.is_empty(), rebalances, "{release}: KAFKA-7196");
    }
}

#[test]
fn a_new_member_that_sends_nothing_after_joining_never_expires_in_2_4_1() {
    for (release, stays) in [("2.4.0", false), ("2.4.1", true), ("2.5.0", false)] {
        let mut bench = Bench::of(release);
        bench.join_new("ghost");
        bench.wait(3_000);
        assert_eq!(bench.state(), GroupState::CompletingRebalance);
        bench.wait(100 * SESSION);
        let members = bench.coordinator.group(GROUP).map_or(0, |group| group.members.len());
        assert_eq!(members, usize::from(stays), "{release}: KAFKA-9752");
    }
}
