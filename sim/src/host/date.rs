//! The date that programs see.

use std::fmt;
use std::ops::RangeInclusive;
use std::time::Duration;
use time::OffsetDateTime;
use time::format_description::well_known::Rfc3339;

/// The years in which a run may begin. Many programs count nanoseconds since 1970 in 63 bits, which last until 2262.
const YEARS: RangeInclusive<i32> = 1971..=2199;

/// A second in UTC, counted from 1970.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(crate) struct Date(pub i64);

impl Date {
    /// The usual start of a run in virtual time: 2026-01-01. It is in the past, because a build tool would not rebuild
    /// a file to which it has given a date in the future.
    pub const DEFAULT: Date = Date(1_767_225_600);

    /// The first second of [`YEARS`].
    pub const EARLIEST_START: Date = Date(365 * 86_400);

    pub fn from_millis(millis: i64) -> Date {
        Date(millis.div_euclid(1000))
    }

    /// Reads the date at which a run begins: a day, or a time as in RFC 3339.
    ///
    /// # Errors
    /// What would be right.
    pub fn of_start(text: &str) -> Result<Date, String> {
        let text = text.trim();
        let parsed = OffsetDateTime::parse(text, &Rfc3339)
            .or_else(|_| OffsetDateTime::parse(&format!("{text}T00:00:00Z"), &Rfc3339))
            .map_err(|_| "expected a date such as 2027-03-01 or 2027-03-01T12:30:00Z")?;
        let date = Date(parsed.unix_timestamp());
        if !date.can_begin_a_run() {
            return Err(format!("expected a year from {} to {}", YEARS.start(), YEARS.end()));
        }
        Ok(date)
    }

    pub fn can_begin_a_run(self) -> bool {
        OffsetDateTime::from_unix_timestamp(self.0).is_ok_and(|date| YEARS.contains(&date.year()))
    }

    pub fn after(self, span: Duration) -> Date {
        Date(self.0.saturating_add_unsigned(span.as_secs()))
    }

    /// Returns the time from this date to a later one, and no time for an earlier one.
    pub fn until(self, later: Date) -> Duration {
        Duration::from_secs(u64::try_from(later.0.saturating_sub(self.0)).unwrap_or(0))
    }
}

impl fmt::Display for Date {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Ok(date) = OffsetDateTime::from_unix_timestamp(self.0) else {
            return write!(f, "{} s after 1970", self.0);
        };
        let (year, month, day) = date.to_calendar_date();
        let (hour, minute, second) = date.to_hms();
        write!(f, "{year:04}-{:02}-{day:02}T{hour:02}:{minute:02}:{second:02}Z", u8::from(month))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_date_is_a_day_or_a_time_and_is_written_in_utc() {
        assert_eq!(Date::of_start("2026-01-01"), Ok(Date::DEFAULT));
        let date = Date::of_start("2027-03-01T01:30:05+02:00").unwrap();
        assert_eq!(date.to_string(), "2027-02-28T23:30:05Z");
        assert_eq!(Date::of_start(&date.to_string()), Ok(date));
        for wrong in ["", "today", "2027-02-30", "01.03.2027", "1970-01-01", "2200-01-01"] {
            assert!(Date::of_start(wrong).is_err(), "{wrong}");
        }
    }
}
