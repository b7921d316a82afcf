//! The ids of a system's feeds. Such a *marker* can be found in any bytes, without knowing their format.
//!
//! It consists of the number of its feed and the number of its record, so no text of a file becomes a part of it. It
//! usually has the form of a UUID, with only digits, so that a change of case does not hide it. A UUID is also found
//! without its dashes, and as 16 bytes, which is how database drivers send it. To replace an id of another length in a
//! binary sample, a marker has the form `q7`, digits, `z`. A feed can also have [numbers](super::numeric_markers).

use super::numeric_markers::{self, MOST_FEEDS, NumericMarkers};
use kafka::collections::SortedSet;
use memchr::memmem;
use std::ops::RangeInclusive;

/// The length of a marker in the form of a UUID.
pub const UUID_LENGTH: usize = 36;

/// The lengths that a marker can have.
pub const LENGTHS: RangeInclusive<usize> = 12..=128;

const UUID_PREFIX: &str = "71000000-7100-4000-80";
const PREFIX_WITHOUT_DASHES: &str = "710000007100400080";
const PREFIX_IN_BYTES: [u8; 9] = [0x71, 0, 0, 0, 0x71, 0, 0x40, 0, 0x80];
const OTHER_PREFIX: &str = "q7";
const OTHER_END: u8 = b'z';

/// The digits of a feed's number.
const FEED_DIGITS: usize = 2;

/// The digits of a UUID that follow its prefix.
const UUID_DIGITS: usize = FEED_DIGITS + 12;

/// Returns the marker of the record `number` of a feed.
pub fn marker(feed: usize, number: u64, length: usize) -> String {
    assert!(feed < MOST_FEEDS, "a system has few feeds");
    let text = if length == UUID_LENGTH {
        format!("{UUID_PREFIX}{feed:02}-{number:012}")
    } else {
        let digits = length - OTHER_PREFIX.len() - FEED_DIGITS - 1;
        format!("{OTHER_PREFIX}{feed:02}{number:0digits$}{}", char::from(OTHER_END))
    };
    assert_eq!(text.len(), length, "the number of a record fits into the shortest marker");
    text
}

/// Returns the number of the feed that has made an id and the number of its record, if that id is a marker.
fn parts_of(id: &str) -> Option<(usize, u64)> {
    let Some(rest) = id.strip_prefix(UUID_PREFIX).or_else(|| id.strip_prefix(OTHER_PREFIX)) else {
        return numeric_markers::parts_of(id.parse().ok()?);
    };
    let (feed, number) = rest.split_at_checked(FEED_DIGITS)?;
    // The longest marker has more digits than a number can hold, and may be one that no feed has made.
    let number = number.trim_matches(['-', char::from(OTHER_END)]).parse().unwrap_or(u64::MAX);
    Some((feed.parse().ok()?, number))
}

/// Returns the number of the feed that has made an id, if that is a marker.
pub fn feed_of(id: &str) -> Option<usize> {
    parts_of(id).map(|(feed, _)| feed)
}

/// Returns the number of the record that has got an id, if that is a marker.
pub fn number_of(id: &str) -> Option<u64> {
    parts_of(id).map(|(_, number)| number)
}

/// Returns the UUID whose prefix these characters follow, if they are enough digits.
fn uuid_with(digits: impl Iterator<Item = u8>) -> Option<String> {
    let digits: String = digits.take(UUID_DIGITS).take_while(u8::is_ascii_digit).map(char::from).collect();
    let (feed, number) = digits.split_at_checked(FEED_DIGITS).filter(|_| digits.len() == UUID_DIGITS)?;
    Some(format!("{UUID_PREFIX}{feed}-{number}"))
}

fn uuid_in_text(rest: &[u8]) -> Option<String> {
    let (feed, number) = rest.split_at_checked(FEED_DIGITS)?;
    uuid_with(feed.iter().chain(number.strip_prefix(b"-")?).copied())
}

fn uuid_without_dashes(rest: &[u8]) -> Option<String> {
    uuid_with(rest.iter().copied())
}

fn uuid_in_bytes(rest: &[u8]) -> Option<String> {
    uuid_with(rest.iter().flat_map(|byte| [b'0' + (byte >> 4), b'0' + (byte & 0xf)]))
}

fn of_other_length(rest: &[u8]) -> Option<String> {
    let digits = rest.iter().take(*LENGTHS.end()).take_while(|byte| byte.is_ascii_digit()).count();
    let own = rest.get(..=digits).filter(|own| own.last() == Some(&OTHER_END))?;
    Some(format!("{OTHER_PREFIX}{}", String::from_utf8_lossy(own)))
        .filter(|marker| LENGTHS.contains(&marker.len()))
}

/// Reads a marker from the bytes that follow its prefix.
type Reader = fn(&[u8]) -> Option<String>;

/// The prefix of each form of a marker, and the function that reads the rest.
const FORMS: [(&[u8], Reader); 4] = [
    (UUID_PREFIX.as_bytes(), uuid_in_text),
    (PREFIX_WITHOUT_DASHES.as_bytes(), uuid_without_dashes),
    (&PREFIX_IN_BYTES, uuid_in_bytes),
    (OTHER_PREFIX.as_bytes(), of_other_length),
];

/// Returns each occurrence of a marker with the position of its first byte, in no particular order.
pub fn occurrences(bytes: &[u8], numeric: NumericMarkers) -> Vec<(usize, String)> {
    let mut found = numeric.occurrences(bytes);
    for (prefix, read) in FORMS {
        for start in memmem::find_iter(bytes, prefix) {
            found.extend(read(&bytes[start + prefix.len()..]).map(|marker| (start, marker)));
        }
    }
    found
}

/// Returns the different markers in some pieces of bytes, in the order of their feeds and numbers.
pub fn markers_in(pieces: &[&[u8]], numeric: NumericMarkers) -> Vec<Box<str>> {
    let mut found = SortedSet::new();
    for bytes in pieces {
        found.extend(occurrences(bytes, numeric).into_iter().map(|(_, marker)| marker));
    }
    found.into_iter().map(Box::from).collect()
}
