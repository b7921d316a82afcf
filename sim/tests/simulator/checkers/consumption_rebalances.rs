//! Tests of `simulator::observers::checkers::consumption::rebalances`.

use kafka::time::{Micros, Time};
use simulator::observers::checkers::consumption::rebalances::{RebalanceFigures, Rebalances};

fn figures(members: &[(i32, u64, u64)], joining_since: Option<u64>) -> (u64, u64, u64) {
    let mut rebalances = Rebalances::default();
    for (generation, start, end) in members {
        rebalances.on_member_done(*generation, (Time(*start), Time(*start)), Time(*end));
    }
    let RebalanceFigures { count, longest, total } =
        rebalances.figures(joining_since.map(|since| (Time(since), Time(since))).into_iter(), Time(100));
    (count, longest.0, total.0)
}

#[test]
fn the_members_of_one_generation_make_one_rebalance() {
    assert_eq!(figures(&[(1, 12, 20), (1, 10, 21)], None), (1, 11, 11));
    assert_eq!(figures(&[(1, 10, 20), (2, 20, 25), (2, 22, 25)], None), (2, 10, 15));
}

#[test]
fn a_static_member_that_rejoins_and_a_late_assignment_are_no_rebalance() {
    assert_eq!(figures(&[(1, 10, 20), (1, 50, 51)], None), (1, 10, 10));
    assert_eq!(figures(&[(2, 10, 20), (1, 5, 60)], None), (1, 10, 10));
}

#[test]
fn a_group_that_starts_again_at_generation_one_rebalances() {
    assert_eq!(figures(&[(5, 10, 20), (1, 50, 53)], None), (2, 10, 13));
}

#[test]
fn a_member_that_missed_a_rebalance_counts_from_its_latest_request() {
    let mut rebalances = Rebalances::default();
    rebalances.on_member_done(1, (Time(10), Time(10)), Time(20));
    rebalances.on_member_done(2, (Time(12), Time(90)), Time(95));
    rebalances.on_member_done(2, (Time(13), Time(91)), Time(95));
    assert_eq!(rebalances.figures(std::iter::empty(), Time(100)).total, Micros(15));
}

#[test]
fn an_unfinished_rebalance_lasts_until_the_end_of_the_run() {
    assert_eq!(figures(&[(1, 10, 20)], Some(60)), (2, 40, 50));
    assert_eq!(figures(&[], None), (0, 0, 0));
}
