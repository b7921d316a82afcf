//! Tests of `simulator::metrics::sampled`.

use kafka::time::Time;
use simulator::metrics::sampled::Sampled;

fn at(seconds: u64) -> Time {
    Time(seconds * 1_000_000)
}

#[test]
fn a_rate_is_over_one_whole_window_at_least() {
    let mut sampled = Sampled::default();
    assert_eq!((sampled.rate(at(5)), sampled.average(at(5)), sampled.largest(at(5))), (0, None, None));
    sampled.record(60, at(10));
    assert_eq!(sampled.rate(at(10)), 2000, "60 in 30 s");
    // The test expects the rate to be computed over 40 s, although only 10 s have passed since the first value.
    // Like Kafka's `Rate.windowSize`, the calculation adds one sample window (30 s) when less than one window has
    // passed.
    assert_eq!(sampled.rate(at(20)), 1500, "60 recorded in 40 s is a rate of 1.5 per second");
    assert_eq!(sampled.rate(at(50)), 1500, "60 in the 40 s that have passed");
}

#[test]
fn what_began_too_long_ago_does_not_count() {
    let mut sampled = Sampled::default();
    sampled.record(10, at(0));
    sampled.record(20, at(29));
    sampled.record(4, at(30));
    assert_eq!((sampled.average(at(59)), sampled.largest(at(59))), (Some(11_333), Some(20_000)));
    assert_eq!((sampled.average(at(60)), sampled.largest(at(60))), (Some(4000), Some(4000)));
    sampled.record(6, at(61));
    assert_eq!(sampled.average(at(61)), Some(5000), "the oldest window is used again");
    assert_eq!((sampled.average(at(130)), sampled.rate(at(130))), (None, 0));
}
