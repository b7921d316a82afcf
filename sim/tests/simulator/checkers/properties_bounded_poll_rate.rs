//! Tests of `simulator::checkers::properties::bounded_poll_rate`.

use kafka::time::Time;
use simulator::checkers::properties::bounded_poll_rate::Iterations;

#[test]
fn the_limit_is_ten_thousand_iterations_a_second() {
    let mut turns = Iterations::default();
    assert!(!turns.add(10_000, Time(10_000_000)));
    assert!(!turns.add(10_000, Time(11_000_000)), "a new one-second window has started");
    assert!(turns.add(1, Time(11_999_999)));
}
