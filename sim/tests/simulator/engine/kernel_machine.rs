//! Tests of `simulator::engine::kernel::machine`.

use kafka::time::{Micros, Time};
use simulator::engine::kernel::machine::Spin;

#[test]
fn a_busy_loop_ends_after_its_current_iteration() {
    let spin = Spin { since: Time(100), cost: Micros(30) };
    for (now, end, turns) in [(100, 100, 0), (101, 130, 0), (130, 130, 1), (131, 160, 1), (400, 400, 10)] {
        assert_eq!(spin.end_of_turn(Time(now)), Time(end), "at {now}");
        assert_eq!(spin.turns(Time(now)), turns, "at {now}");
    }
}
