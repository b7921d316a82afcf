//! Tests of `simulator::checkers::properties::coordinator_loads`.

use kafka::ids::Offset;
use simulator::checkers::properties::coordinator_loads::is_forgotten;

#[test]
fn a_commit_in_the_log_must_be_loaded() {
    for (known, stored_at, forgotten) in [
        (None, 7, true),
        (Some(3), 7, true),
        (Some(7), 7, false),
        (Some(8), 7, false),
        // In these two test cases the offset commit was lost or deleted, so it is not in the log of
        // `__consumer_offsets`. A new group coordinator is not required to load such a commit.
        (None, 10, false),
        (None, 1, false),
    ] {
        let is = is_forgotten(known.map(Offset), Offset(stored_at), Offset(2), Offset(10));
        assert_eq!(is, forgotten, "{known:?} {stored_at}");
    }
}
