//! Reads the numbers that a user has typed.

use std::ops::RangeInclusive;

/// Parses a whole number within `range`.
pub fn whole(text: &str, range: RangeInclusive<u64>) -> Result<u64, String> {
    let number = text.parse::<u64>().ok().filter(|number| range.contains(number));
    let (min, max) = range.into_inner();
    number.ok_or_else(|| format!("expected a whole number from {min} to {max}"))
}
