//! Tests of `simulator::trials::progress`.

use simulator::trials::progress::Progress;

#[test]
fn a_search_without_trials_is_not_said_to_reach_new_states() {
    assert!(Progress::default().text().contains("too few trials to tell"));
}
