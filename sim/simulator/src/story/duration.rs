//! Formats durations with their unit.

use crate::base::layout::milliseconds;
use kafka::time::Micros;

/// Formats a duration in whole milliseconds, or from 10 s on in tenths of a second. It is rounded down, as the times of
/// a story are.
pub fn elapsed(span: Micros) -> String {
    let unit = if span.millis() < 10_000 { 1000 } else { 100_000 };
    rounded(Micros(span.0 / unit * unit), 0, 10_000)
}

/// Formats a latency in milliseconds, with one decimal below 10 ms, or from 10 s on in seconds. From 1 s on, the
/// milliseconds are rounded down, so that they agree with those of a long wait in a story.
pub fn latency(span: Micros) -> String {
    rounded(if span.millis() < 1000 { span } else { Micros(span.0 / 1000 * 1000) }, 10, 10_000)
}

/// Formats a duration in milliseconds, or from 1 s on in seconds.
pub fn brief(span: Micros) -> String {
    rounded(span, 0, 1000)
}

/// Formats a duration in milliseconds, or in seconds with one decimal. Both limits are in milliseconds.
fn rounded(span: Micros, decimal_below: u64, seconds_from: u64) -> String {
    match span.millis() {
        millis if millis < seconds_from => {
            format!("{} ms", milliseconds(span, u32::from(millis < decimal_below)))
        }
        millis => format!("{} s", milliseconds(Micros(millis), 1)),
    }
}

/// Formats a duration with its two largest units, such as `1d 2h` or `5m 30s`.
pub fn in_two_units(span: Micros) -> String {
    const UNITS: [(u64, &str); 6] =
        [(31_536_000_000, "y"), (86_400_000, "d"), (3_600_000, "h"), (60_000, "m"), (1000, "s"), (1, "ms")];
    let millis = span.millis();
    let largest = UNITS.iter().position(|(unit, _)| millis >= *unit).unwrap_or(UNITS.len() - 1);
    let (unit, name) = UNITS[largest];
    match UNITS.get(largest + 1).map(|(smaller, name)| (millis % unit / smaller, name)) {
        Some((rest @ 1.., smaller)) => format!("{}{name} {rest}{smaller}", millis / unit),
        _ => format!("{}{name}", millis / unit),
    }
}
