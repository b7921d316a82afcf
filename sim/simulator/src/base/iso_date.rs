//! Writes a time as ISO 8601 has it, in UTC.

use kafka::time::Timestamp;

const MILLIS_PER_DAY: i64 = 86_400_000;

/// The calendar repeats after 400 years, which have this many days.
const DAYS_IN_400_YEARS: i64 = 146_097;

fn days_in_months(year: i64) -> [i64; 12] {
    let is_leap = year % 4 == 0 && (year % 100 != 0 || year % 400 == 0);
    [31, 28 + i64::from(is_leap), 31, 30, 31, 30, 31, 31, 30, 31, 30, 31]
}

/// Returns the day of a time, as in `2026-01-31`.
pub fn day(time: Timestamp) -> String {
    let days = time.0.div_euclid(MILLIS_PER_DAY);
    let mut year = 1970 + 400 * days.div_euclid(DAYS_IN_400_YEARS);
    let mut left = days.rem_euclid(DAYS_IN_400_YEARS);
    loop {
        for (month, length) in (1..).zip(days_in_months(year)) {
            if left < length {
                return format!("{year:04}-{month:02}-{:02}", left + 1);
            }
            left -= length;
        }
        year += 1;
    }
}

/// Returns a time as in `2026-01-31T12:30:00.250Z`.
pub fn day_and_time(time: Timestamp) -> String {
    let millis = time.0.rem_euclid(MILLIS_PER_DAY);
    let seconds = millis / 1000;
    format!(
        "{}T{:02}:{:02}:{:02}.{:03}Z",
        day(time),
        seconds / 3600,
        seconds / 60 % 60,
        seconds % 60,
        millis % 1000
    )
}

/// Returns the placeholders for the current time in the templates and commands of feeds, with their values.
pub fn placeholders(now: Timestamp) -> [(&'static str, String); 3] {
    [("{now}", now.0.to_string()), ("{now:iso}", day_and_time(now)), ("{now:date}", day(now))]
}
