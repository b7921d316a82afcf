//! Tests of `simulator::base::iso_date`. The expected values are those of GNU `date`.

use kafka::time::Timestamp;
use simulator::base::iso_date::day_and_time;

#[test]
fn a_time_is_written_in_utc() {
    for (millis, text) in [
        (0, "1970-01-01T00:00:00.000Z"),
        (951_868_799_999, "2000-02-29T23:59:59.999Z"),
        (1_798_720_205_007, "2026-12-31T12:30:05.007Z"),
        (4_107_542_400_000, "2100-03-01T00:00:00.000Z"),
    ] {
        assert_eq!(day_and_time(Timestamp(millis)), text);
    }
}
