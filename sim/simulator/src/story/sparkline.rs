//! Draws a series of values as a chart of one line of text.

/// The bars of a chart, from the lowest to the highest.
const BARS: [char; 8] = ['▁', '▂', '▃', '▄', '▅', '▆', '▇', '█'];

/// Returns one bar for each value, on a scale from 0 to `top`, and a space for each missing value. Only 0 has the
/// lowest bar, so that a small value remains visible.
pub fn sparkline(values: &[Option<u64>], top: u64) -> String {
    let steps = BARS.len() as u128 - 1;
    let bar = |value: u64| {
        let top = u128::from(top.max(value).max(1));
        let level = (u128::from(value) * steps + top / 2) / top;
        BARS[(level as usize).max(usize::from(value > 0))]
    };
    values.iter().map(|value| value.map_or(' ', bar)).collect()
}
