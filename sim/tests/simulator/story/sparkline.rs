//! Tests of `simulator::story::sparkline`.

use simulator::story::sparkline::sparkline;

#[test]
fn bars_are_scaled_from_zero_to_the_top() {
    assert_eq!(sparkline(&[0, 100, 200, 300, 400, 500, 600, 700].map(Some), 700), "▁▂▃▄▅▆▇█");
    assert_eq!(sparkline(&[Some(1), None, Some(u64::MAX), Some(0)], 700), "▂ █▁");
    assert_eq!(sparkline(&[Some(0)], 0), "▁");
}
