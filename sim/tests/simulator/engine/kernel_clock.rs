//! Tests of `simulator::engine::kernel::clock`.

use kafka::time::{Time, Timestamp};
use simulator::engine::kernel::clock::WallClock;

#[test]
fn steps_and_drift_start_from_the_current_reading() {
    let mut clock = WallClock::new(1_000_000);
    assert_eq!(clock.read(Time(2_500)), Timestamp(1_000_002));
    clock.step(Time(10_000), -4);
    assert_eq!(clock.read(Time(10_000)), Timestamp(1_000_006));
    clock.skew(Time(10_000), 500_000);
    assert_eq!(clock.read(Time(12_000)), Timestamp(1_000_009));
    clock.skew(Time(12_000), -1_000_000);
    assert_eq!(clock.read(Time(99_000)), Timestamp(1_000_009), "the clock is stopped");
    clock.skew(Time(99_000), -9_000_000);
    assert_eq!(clock.read(Time(199_000)), Timestamp(1_000_009), "the clock never runs backwards");
}
