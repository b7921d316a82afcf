//! Tests of `simulator::metrics::load`.

use kafka::time::{Micros, Time};
use simulator::engine::load::Usage;
use simulator::metrics::load::{IDLE_FRACTIONS, MachineSensors};

#[test]
fn idle_percentages_follow_saturation_as_slowly_as_in_kafka() {
    let (mut sensors, mut usage) = (MachineSensors::default(), Usage::default());
    let mut seen = Vec::new();
    for second in 1..=120 {
        for pool in [&mut usage.handlers.time, &mut usage.network_threads.time] {
            *(if second <= 60 { &mut pool.idle } else { &mut pool.blocked }) += 3_000_000;
        }
        sensors.sample(usage, Time(second * 1_000_000));
        if [4, 60, 75, 120].contains(&second) {
            seen.push(IDLE_FRACTIONS.map(|name| sensors.value(&usage, Micros::ZERO, name).to_string()));
        }
    }
    let expected = [["NaN", "1", "1"], ["1", "1", "1"], ["0.779", "0.8", "0.667"], ["0.368", "0.5", "0"]];
    assert_eq!(seen, expected);
}
