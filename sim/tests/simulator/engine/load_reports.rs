//! Tests of `simulator::engine::load::reports`.

use simulator::engine::load::reports::apportion;

#[test]
fn each_thread_is_counted_for_one_activity() {
    assert_eq!(apportion(3, [2, 999, 1999]), [0, 1, 2]);
    assert_eq!(apportion(1, [40, 30, 30]), [1, 0, 0]);
    assert_eq!(apportion(8, [0, 500, 0]), [0, 8, 0]);
}
