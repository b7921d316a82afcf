//! Tests of `simulator::metrics::histogram`.

use kafka::time::{Micros, Time};
use simulator::metrics::histogram::BiasedHistogram;

#[test]
fn old_durations_leave_the_percentiles_but_not_the_maximum() {
    let mut histogram = BiasedHistogram::default();
    for tenth in 0..7200 {
        histogram.record(Micros(if tenth < 1200 { 9000 } else { 1000 }), Time(tenth * 100_000));
        if tenth == 1500 {
            assert_eq!(histogram.attribute("99thPercentile"), Some(9000));
        }
    }
    assert_eq!(["99thPercentile", "Max"].map(|name| histogram.attribute(name)), [Some(1000), Some(9000)]);
}
