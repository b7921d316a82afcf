//! Tests of `simulator::language::grammar::words::quantities`.

use simulator::language::grammar::words::quantities::{Bandwidth, ByteSize, CpuTime};

#[test]
fn quantities_are_printed_as_they_are_parsed() {
    for (text, bytes) in [("0B", 0), ("64MB", 64_000_000), ("1.25GB", 1_250_000_000), ("8GiB", 8 << 30)] {
        assert_eq!(ByteSize::parse(text), Ok(ByteSize(bytes)));
        assert_eq!(ByteSize(bytes).to_string(), text);
    }
    for value in [1, 999, 1_001, 1_024, 1_000_001, 123_456_000, u64::MAX] {
        assert_eq!(ByteSize::parse(&ByteSize(value).to_string()), Ok(ByteSize(value)));
        assert_eq!(Bandwidth::parse(&Bandwidth(value).to_string()), Ok(Bandwidth(value)));
        let time = CpuTime::parse(&format!("{value}ns")).unwrap();
        assert_eq!(time.0, value);
        assert_eq!(CpuTime::parse(&time.to_string()), Ok(time));
    }
    assert_eq!(Bandwidth::parse("1 Gbit/s").map(|rate| rate.to_string()).as_deref(), Ok("125MB/s"));
    assert_eq!(CpuTime::parse("1.3us").map(|time| time.0), Ok(1_300));
}

#[test]
fn ambiguous_and_inexact_quantities_are_rejected() {
    for bad in ["", "64", "MB", "64Mb", "64M", "-1MB", "0.5B", "1MB/s", "99999999999TB"] {
        assert!(ByteSize::parse(bad).is_err(), "{bad}");
    }
    for bad in ["125MB", "1Gb/s", "/s", "1MB/h"] {
        assert!(Bandwidth::parse(bad).is_err(), "{bad}");
    }
    for bad in ["50", "0.5ns", "1m"] {
        assert!(CpuTime::parse(bad).is_err(), "{bad}");
    }
}
