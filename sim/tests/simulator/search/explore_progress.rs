//! Tests of `simulator::search::explore::progress`.

use simulator::search::explore::progress::Progress;

#[test]
fn a_search_without_trials_is_not_said_to_reach_new_states() {
    assert!(Progress::default().text().contains("too few trials to tell"));
}
