//! Tests of `simulator::base::histogram`.

use kafka::time::Micros;
use simulator::base::histogram::Histogram;

#[test]
fn percentiles_have_three_significant_digits_and_need_bounded_memory() {
    let mut histogram = Histogram::default();
    assert_eq!((histogram.mean(), histogram.quantile(500), histogram.max()), (None, None, None));
    (1..=12_345).for_each(|micros| histogram.record(Micros(micros)));
    assert_eq!(
        (histogram.quantile(500), histogram.quantile(990)),
        (Some(Micros(6170)), Some(Micros(12_200)))
    );
    assert_eq!((histogram.mean(), histogram.max()), (Some(Micros(6173)), Some(Micros(12_345))));
    assert_eq!(histogram.weights.len(), 999 + 900 + 24);
}
