//! Tests of `simulator::metrics::meter`.

use kafka::time::{Micros, Time};
use simulator::metrics::meter::Meter;

#[test]
fn the_one_minute_rate_falls_by_a_factor_of_e_in_a_minute() {
    let mut meter = Meter::default();
    meter.mark(500, Time(1_000_000), Time(2_000_000));
    let rate = |seconds: u64| meter.attribute("OneMinuteRate", Micros(seconds * 1_000_000));
    assert_eq!([4, 5, 9, 10, 65].map(rate), [0, 100_000, 100_000, 92_004, 36_788]);
    assert_eq!(rate(1_000_000_000), 0);
    assert_eq!(meter.attribute("MeanRate", Micros(10_000_000)), 50_000);
}

#[test]
fn events_after_a_quiet_interval_raise_the_rate_gradually() {
    let mut meter = Meter::default();
    meter.mark(500, Time::ZERO, Time(61_000_000));
    assert_eq!(meter.attribute("OneMinuteRate", Micros(65_000_000)), 7_996);
}
