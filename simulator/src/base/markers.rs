//! The ids of a system's feeds. Such a *marker* can be found in any bytes, without knowing their format.
//!
//! It consists of the number of its feed and the number of its record, so no text of a file becomes a part of it. It
//! usually has the form of a UUID, with only digits, so that a change of case does not hide it. To replace an id of
//! another length in a binary sample, it has the form `q7`, digits, `z`.

use memchr::memmem;
use std::collections::BTreeSet;
use std::ops::RangeInclusive;

/// The length of a marker in the form of a UUID.
pub const UUID_LENGTH: usize = 36;

/// The lengths that a marker can have.
pub const LENGTHS: RangeInclusive<usize> = 12..=128;

/// The most feeds of a system.
pub const MOST_FEEDS: usize = 100;

const UUID_PREFIX: &str = "71000000-7100-4000-80";
const OTHER_PREFIX: &str = "q7";
const OTHER_END: u8 = b'z';

/// The digits of a feed's number.
const FEED_DIGITS: usize = 2;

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

/// Returns the number of the feed that has made an id, if that is a marker.
pub fn feed_of(id: &str) -> Option<usize> {
    let rest = id.strip_prefix(UUID_PREFIX).or_else(|| id.strip_prefix(OTHER_PREFIX))?;
    rest.get(..FEED_DIGITS)?.parse().ok()
}

/// Returns the marker in the form of a UUID with which `bytes` begin, if they have its prefix and the rest.
fn uuid_at(bytes: &[u8]) -> Option<&[u8]> {
    let whole = bytes.get(..UUID_LENGTH)?;
    let (feed, rest) = whole[UUID_PREFIX.len()..].split_at(FEED_DIGITS);
    let has_digits = feed.iter().chain(&rest[1..]).all(u8::is_ascii_digit);
    (has_digits && rest[0] == b'-').then_some(whole)
}

/// Returns the marker of another length with which `bytes` begin, if they have its prefix and the rest.
fn other_at(bytes: &[u8]) -> Option<&[u8]> {
    let digits =
        bytes[OTHER_PREFIX.len()..].iter().take(*LENGTHS.end()).take_while(|byte| byte.is_ascii_digit());
    let whole = bytes.get(..OTHER_PREFIX.len() + digits.count() + 1)?;
    (whole.last() == Some(&OTHER_END) && LENGTHS.contains(&whole.len())).then_some(whole)
}

/// Returns the different markers in some pieces of bytes, in the order of their feeds and numbers.
pub fn markers_in(pieces: &[&[u8]]) -> Vec<Box<str>> {
    let mut found = BTreeSet::new();
    for bytes in pieces {
        found.extend(memmem::find_iter(bytes, UUID_PREFIX).filter_map(|start| uuid_at(&bytes[start..])));
        found.extend(memmem::find_iter(bytes, OTHER_PREFIX).filter_map(|start| other_at(&bytes[start..])));
    }
    found.into_iter().map(|marker| String::from_utf8_lossy(marker).into()).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_marker_of_any_length_is_found_once_between_other_bytes() {
        for length in LENGTHS {
            let [one, other] = [(3, 7), (41, 4_999_999)].map(|(feed, number)| marker(feed, number, length));
            let bytes = [b"\xff12", other.as_bytes(), one.as_bytes(), b"34z", other.as_bytes()].concat();
            assert_eq!(markers_in(&[&bytes, one.as_bytes()]), [one.as_str().into(), other.as_str().into()]);
            assert_eq!((feed_of(&one), feed_of(&other)), (Some(3), Some(41)));
        }
    }

    #[test]
    fn a_part_of_a_marker_is_none() {
        for length in [12, UUID_LENGTH] {
            let whole = marker(1, 2, length);
            for end in 0..length {
                let changed = format!("{}x{}", &whole[..end], &whole[end + 1..]);
                assert!(markers_in(&[&whole.as_bytes()[..end], changed.as_bytes()]).is_empty(), "{changed}");
            }
        }
        assert_eq!(feed_of("order-1"), None);
    }
}
