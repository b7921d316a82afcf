//! Tests of `simulator::checkers::properties::group_converges`.

use kafka::group::metadata::GroupState;
use kafka::time::Time;
use simulator::checkers::properties::group_converges::has_converged;

#[test]
fn a_group_that_rebalances_or_has_just_done_so_has_not_converged() {
    let now = Time(60_000_000);
    for (state, since, converged) in [
        (GroupState::Stable, 45_000_000, true),
        (GroupState::Stable, 45_000_001, false),
        (GroupState::PreparingRebalance, 1, false),
        (GroupState::CompletingRebalance, 1, false),
    ] {
        assert_eq!(has_converged(state, Time(since), now), converged, "{state:?} since {since}");
    }
}
