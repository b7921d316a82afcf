//! Tests of `simulator::history::observation::clocks`.

use kafka::ids::NodeId;
use kafka::time::{Time, Timestamp};
use simulator::history::observation::clocks::Clocks;

#[test]
fn a_clock_is_usable_until_it_jumps_back_or_changes_its_speed() {
    for last_reading in [1_503, 1_400] {
        let (node, mut clocks) = (NodeId(1), Clocks::new(1_000));
        clocks.on_change(node);
        clocks.read_changed(Time(2_000), |_| Timestamp(1_502));
        let clock = clocks.get(node, Timestamp(1_503)).expect("the clock has only jumped forward");
        assert_eq!(clock.millis_between(Time(1_000), Time(3_000)), 503);
        assert_eq!(clock.millis_between(Time(2_001), Time(3_000)), 1);
        clocks.on_change(node);
        clocks.read_changed(Time(3_000), |_| Timestamp(last_reading));
        assert!(clocks.get(node, Timestamp(last_reading)).is_none());
    }
}
