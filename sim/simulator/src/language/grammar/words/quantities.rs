//! The quantities that describe a machine or a link in a scenario file: sizes, bandwidths, shares and CPU times.
//!
//! As elsewhere in the format, a plain number is a number of bytes, or of bytes per second. A string has a unit.

use super::{decimal, from_text, split_while};
use schemars::{JsonSchema, Schema, SchemaGenerator, json_schema};
use serde::de::{Deserialize, Deserializer, Error, Visitor};
use std::borrow::Cow;
use std::fmt;

/// The units of a quantity: the name of each, and its value in the smallest unit, which comes first.
type Units = [(&'static str, u64)];

const DECIMAL_BYTES: &Units =
    &[("B", 1), ("kB", 1_000), ("MB", 1_000_000), ("GB", 1_000_000_000), ("TB", 1_000_000_000_000)];
const BINARY_BYTES: &Units = &[("KiB", 1 << 10), ("MiB", 1 << 20), ("GiB", 1 << 30), ("TiB", 1 << 40)];
const OTHER_BYTES: &Units = &[("KB", 1_000), ("kbit", 125), ("Mbit", 125_000), ("Gbit", 125_000_000)];
const BYTES: &[&Units] = &[DECIMAL_BYTES, BINARY_BYTES, OTHER_BYTES];
const NANOSECONDS: &Units = &[("ns", 1), ("us", 1_000), ("ms", 1_000_000), ("s", 1_000_000_000)];
const OTHER_NANOSECONDS: &Units = &[("µs", 1_000), ("μs", 1_000)];

/// The regular expression for a number and a unit in the JSON Schema. The parsers reject unknown units.
const PATTERN: &str = r" *[0-9]*\.?[0-9]+ *[a-zA-Zµμ]+";

/// Parses a number and a unit, such as `1.5MB`, and returns the value in the smallest unit. Returns `None` if the text
/// has another form, or if the value is not a whole number that fits in 64 bits.
fn parse(text: &str, units: &[&Units]) -> Option<u64> {
    let (number, name) = split_while(text.trim_matches(' '), |c| c.is_ascii_digit() || c == '.');
    let (_, unit) = units.iter().copied().flatten().find(|(known, _)| *known == name)?;
    let (digits, scale) = decimal(number)?;
    let scaled = u128::from(digits) * u128::from(*unit);
    u64::try_from(scaled / scale).ok().filter(|_| scaled.is_multiple_of(scale))
}

/// Formats a value exactly. Uses the largest of the `decimal` units that is not above the value, if that needs at most
/// three decimal places. Otherwise uses the largest of all the units that divides the value.
fn show(value: u64, decimal: &Units, binary: &Units) -> String {
    let (name, unit) = *decimal.iter().rfind(|(_, unit)| *unit <= value).unwrap_or(&decimal[0]);
    let thousandths = value % unit * 1000;
    if thousandths.is_multiple_of(unit) {
        let fraction = format!(".{:03}", thousandths / unit);
        return format!("{}{}{name}", value / unit, fraction.trim_end_matches('0').trim_end_matches('.'));
    }
    let exact = decimal.iter().chain(binary).filter(|(_, unit)| value.is_multiple_of(*unit));
    let (name, unit) = exact.max_by_key(|(_, unit)| *unit).expect("the smallest unit divides every value");
    format!("{}{name}", value / unit)
}

/// Implements `Deserialize` and `JsonSchema` for a quantity that is written as a number, or as a string with a unit.
macro_rules! from_number_or_text {
    ($type:ident, $expected:literal, $description:literal, $suffix:literal) => {
        impl<'de> Deserialize<'de> for $type {
            fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
                struct NumberOrText;
                impl Visitor<'_> for NumberOrText {
                    type Value = $type;
                    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                        f.write_str($expected)
                    }
                    fn visit_u64<E: Error>(self, number: u64) -> Result<$type, E> {
                        Ok($type(number))
                    }
                    fn visit_str<E: Error>(self, text: &str) -> Result<$type, E> {
                        text.trim().parse().map($type).or_else(|_| $type::parse(text)).map_err(E::custom)
                    }
                }
                deserializer.deserialize_any(NumberOrText)
            }
        }

        impl JsonSchema for $type {
            fn schema_name() -> Cow<'static, str> {
                stringify!($type).into()
            }
            fn json_schema(_: &mut SchemaGenerator) -> Schema {
                json_schema!({
                    "description": $description,
                    "anyOf": [
                        { "type": "integer", "minimum": 0 },
                        { "type": "string", "pattern": format!("^{PATTERN}{} *$", $suffix) }
                    ]
                })
            }
        }
    };
}

/// A size in bytes: `"64MB"`.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub struct ByteSize(pub u64);

from_number_or_text!(
    ByteSize,
    "a number of bytes, or a size such as \"64MB\"",
    "A number of bytes, or a size with a unit: 500kB, 64MB, 1.5GB, 8GiB.",
    ""
);

impl ByteSize {
    /// Parses a size such as `64MB` or `8GiB`.
    pub fn parse(text: &str) -> Result<ByteSize, String> {
        parse(text, BYTES).map(ByteSize).ok_or_else(|| {
            format!(
                "`{text}` is not a size in whole bytes; expected a number and a unit (B, kB, MB, GB, TB, KiB, \
                 MiB, GiB, TiB): \"64MB\", \"1.5GB\""
            )
        })
    }
}

impl fmt::Display for ByteSize {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(&show(self.0, DECIMAL_BYTES, BINARY_BYTES))
    }
}

/// A bandwidth in bytes per second: `"125MB/s"`.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub struct Bandwidth(pub u64);

from_number_or_text!(
    Bandwidth,
    "a number of bytes per second, or a bandwidth such as \"125MB/s\"",
    "A number of bytes per second, or a bandwidth with a unit: 500kB/s, 125MB/s, 100MiB/s, 10Gbit/s.",
    "/s"
);

impl Bandwidth {
    /// Parses a bandwidth such as `125MB/s` or `1Gbit/s`.
    pub fn parse(text: &str) -> Result<Bandwidth, String> {
        let size = text.trim_end_matches(' ').strip_suffix("/s");
        size.and_then(|size| parse(size, BYTES)).map(Bandwidth).ok_or_else(|| {
            format!(
                "`{text}` is not a bandwidth in whole bytes per second; expected a number and a unit (kB/s, \
                 MB/s, GB/s, MiB/s, Mbit/s, Gbit/s): \"125MB/s\", \"1Gbit/s\""
            )
        })
    }
}

impl fmt::Display for Bandwidth {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(&format!("{}/s", ByteSize(self.0)))
    }
}

/// A share in parts per million, written in per cent: `"0.5%"`.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub struct Share(pub u32);

from_text!(Share, "a share such as \"5%\"", {
    "type": "string",
    "description": "A share from 0% to 100%, with at most four decimal places: 0.1%, 5%.",
    "pattern": r"^ *[0-9]*\.?[0-9]+ *% *$"
});

impl Share {
    const PER_CENT: u32 = 10_000;

    /// Parses a share such as `0.5%`.
    pub fn parse(text: &str) -> Result<Share, String> {
        let parts =
            parse(text, &[&[("%", Share::PER_CENT.into())]]).and_then(|parts| u32::try_from(parts).ok());
        parts.filter(|parts| *parts <= 100 * Share::PER_CENT).map(Share).ok_or_else(|| {
            format!("`{text}` is not a share; expected 0% to 100%, with at most four decimal places: \"0.1%\", \"5%\"")
        })
    }
}

impl fmt::Display for Share {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let number = format!("{}.{:04}", self.0 / Share::PER_CENT, self.0 % Share::PER_CENT);
        f.pad(&format!("{}%", number.trim_end_matches('0').trim_end_matches('.')))
    }
}

/// An amount of CPU time in nanoseconds: `"1.3us"`.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub struct CpuTime(pub u64);

from_text!(CpuTime, "a CPU time such as \"200ns\", \"1.3us\" or \"2ms\"", {
    "type": "string",
    "description": "An amount of CPU time, in whole nanoseconds: 200ns, 1.3us, 2ms, 1s.",
    "pattern": format!("^{PATTERN} *$")
});

impl CpuTime {
    /// Parses a CPU time such as `200ns` or `1.3us`.
    pub fn parse(text: &str) -> Result<CpuTime, String> {
        parse(&text.to_ascii_lowercase(), &[NANOSECONDS, OTHER_NANOSECONDS]).map(CpuTime).ok_or_else(|| {
            format!(
                "`{text}` is not a CPU time in whole nanoseconds; expected a number and a unit (ns, us, ms, s): \
                 \"200ns\", \"1.3us\""
            )
        })
    }
}

impl fmt::Display for CpuTime {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(&show(self.0, NANOSECONDS, &[]))
    }
}
