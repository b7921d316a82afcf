//! Tests that check which offset commits the group coordinator accepts.

use super::*;

#[test]
fn offset_commits_by_member_generation_and_group_state() {
    let mut bench = Bench::of("2.8");
    assert_eq!(bench.fetch(), Ok(-1), "no offset is committed");
    assert_eq!(bench.commit("a", 3, 5), Some(ErrorCode::ILLEGAL_GENERATION), "no such group");
    assert_eq!(bench.commit("", -1, 5), None, "a simple consumer only stores offsets");
    assert_eq!(bench.fetch(), Ok(5));
    let members = bench.stable(&["a"]);
    let generation = bench.generation();
    bench.answers();
    assert_eq!(bench.commit("", -1, 6), Some(ErrorCode::UNKNOWN_MEMBER_ID), "the group has members now");
    assert_eq!(bench.commit("stranger", generation, 6), Some(ErrorCode::UNKNOWN_MEMBER_ID));
    assert_eq!(bench.commit(&members[0], generation - 1, 6), Some(ErrorCode::ILLEGAL_GENERATION));
    assert_eq!(bench.commit(&members[0], generation, 6), None);
    assert_eq!(bench.fetch(), Ok(6));
    // A committed offset is not visible to clients until its record has been written to the log.
    bench.ask(commit(&members[0], generation, 7));
    assert_eq!((bench.fetch(), bench.answers().len()), (Ok(6), 0));
    bench.complete_stores(Some(ErrorCode::NOT_ENOUGH_REPLICAS));
    let Some((_, Response::OffsetCommit(answer))) = bench.answers().pop() else { panic!("answered") };
    assert_eq!(answer.partitions[0].1, Some(ErrorCode::COORDINATOR_NOT_AVAILABLE));
    assert_eq!(bench.fetch(), Ok(6));
    // The coordinator must accept an offset commit while the group is in PreparingRebalance, and must reject one in
    // CompletingRebalance.
    bench.ask(join("", "b"));
    bench.join_new("b");
    bench.answers();
    assert_eq!(bench.state(), GroupState::PreparingRebalance);
    assert_eq!(bench.commit(&members[0], generation, 8), None);
    bench.ask(join(&members[0], "a"));
    bench.wait(SESSION);
    assert_eq!(bench.state(), GroupState::CompletingRebalance);
    bench.answers();
    assert_eq!(bench.commit(&members[0], generation + 1, 9), Some(ErrorCode::REBALANCE_IN_PROGRESS));
    assert_eq!(bench.commit(&members[0], generation, 9), Some(ErrorCode::ILLEGAL_GENERATION));
}

#[test]
fn commits_of_unknown_members_in_completing_rebalance() {
    for (release, error) in [("2.3", ErrorCode::REBALANCE_IN_PROGRESS), ("2.4", ErrorCode::UNKNOWN_MEMBER_ID)]
    {
        let mut bench = Bench::of(release);
        bench.join_new("a");
        bench.wait(3_000);
        bench.answers();
        assert_eq!(bench.commit("stranger", 1, 9), Some(error), "{release}");
    }
}
