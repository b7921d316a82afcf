//! Tests of `simulator::story::duration`.

use kafka::time::Micros;
use simulator::story::duration::{brief, elapsed, in_two_units, latency};

#[test]
fn a_duration_has_at_most_two_units() {
    let shown =
        [0, 999, 90_000, 3_600_000, 86_430_000, 93_600_000].map(|ms| in_two_units(Micros::from_millis(ms)));
    assert_eq!(shown, ["0ms", "999ms", "1m 30s", "1h", "1d", "1d 2h"]);
}

#[test]
fn elapsed_times_and_long_latencies_are_rounded_down() {
    let spans = [0, 1_560, 1_234_600, 12_390_000].map(Micros);
    assert_eq!(spans.map(elapsed), ["0 ms", "1 ms", "1234 ms", "12.3 s"]);
    assert_eq!(spans.map(latency), ["0 ms", "1.6 ms", "1234 ms", "12.4 s"]);
    assert_eq!(spans.map(brief), ["0 ms", "2 ms", "1.2 s", "12.4 s"]);
}
