//! The markers of a feed whose ids must be numbers.
//!
//! Each has ten digits and fits into a signed 32-bit integer. Other data can equal such a number by chance, so only the
//! numbers that a run can feed are looked for, and only in forms that are long enough.

/// The most feeds of a system. A marker of any form has two digits for its feed.
pub const MOST_FEEDS: usize = 100;

/// The first id of the first feed. As seconds since 1970, all ids are dates from 2008 to 2011, which few data have.
const FIRST: u32 = 1_207_000_000;

/// The most ids of one feed.
pub const MOST_IDS: u64 = 1_000_000;

/// The digits of an id, and its bytes as a varint of Protobuf or Avro.
const DIGITS: usize = 10;
const VARINT_BYTES: usize = 5;

/// The least value of an id in a binary sample. From there on, each encoding of a number has the length of a marker's.
pub const LEAST_IN_SAMPLE: u32 = 1_000_000_000;

/// Returns the id of the record `number` of a feed.
pub fn marker(feed: usize, number: u64) -> u32 {
    assert!(feed < MOST_FEEDS && number < MOST_IDS, "validation has limited the feeds and their records");
    FIRST + (feed as u64 * MOST_IDS + number) as u32
}

/// Returns the number of the feed and that of the record, if a value is in the range of the markers.
pub(super) fn parts_of(value: u64) -> Option<(usize, u64)> {
    let rest = value.checked_sub(FIRST.into())?;
    let feed = rest / MOST_IDS;
    (feed < MOST_FEEDS as u64).then_some((feed as usize, rest % MOST_IDS))
}

fn varint(value: u64) -> Vec<u8> {
    let group = |index: usize| (value >> (7 * index)) as u8 & 0x7f;
    let continuation = |index: usize| if index + 1 < VARINT_BYTES { 0x80 } else { 0 };
    (0..VARINT_BYTES).map(|index| group(index) | continuation(index)).collect()
}

fn of_varint(bytes: &[u8]) -> Option<u64> {
    let (last, others) = bytes.get(..VARINT_BYTES)?.split_last()?;
    let is_whole = *last < 0x80 && others.iter().all(|byte| *byte >= 0x80);
    is_whole.then(|| others.iter().rfold(u64::from(*last), |value, byte| value << 7 | u64::from(byte & 0x7f)))
}

/// Returns the encodings of a number in a sample: digits, the varints of Protobuf and Avro, and the four significant
/// bytes of an integer in both orders.
pub fn encodings(value: u32) -> [Vec<u8>; 5] {
    assert!((LEAST_IN_SAMPLE..=i32::MAX as u32).contains(&value), "all such numbers have the same lengths");
    [
        value.to_string().into_bytes(),
        varint(value.into()),
        varint(u64::from(value) * 2),
        value.to_be_bytes().to_vec(),
        value.to_le_bytes().to_vec(),
    ]
}

/// Returns whether bytes have no ASCII control characters other than white space.
pub fn is_printable(bytes: &[u8]) -> bool {
    bytes.iter().all(|byte| !byte.is_ascii_control() || byte.is_ascii_whitespace())
}

/// Which numbers are ids in a run.
#[derive(Copy, Clone, PartialEq, Eq, Default, Debug)]
pub struct NumericMarkers {
    /// A bit for each feed with numeric ids.
    feeds: u128,
    /// No feed has more ids than this.
    count: u64,
    /// Whether four bytes count within other bytes too.
    is_lenient: bool,
}

impl NumericMarkers {
    pub fn add_feed(&mut self, feed: usize, count: u64) {
        self.feeds |= 1 << feed;
        self.count = self.count.max(count);
    }

    /// Returns markers that are found more often, and sometimes by chance. They can aim a fault, but prove nothing.
    pub fn lenient(self) -> NumericMarkers {
        NumericMarkers { is_lenient: true, ..self }
    }

    fn has(self, value: u64) -> bool {
        parts_of(value).is_some_and(|(feed, number)| self.feeds & 1 << feed != 0 && number < self.count)
    }

    /// Returns each occurrence of a marker with the position at which it begins.
    pub(super) fn occurrences(self, bytes: &[u8]) -> Vec<(usize, String)> {
        let mut found: Vec<(usize, String)> = Vec::new();
        if self.feeds == 0 {
            return found;
        }
        let is_text = std::str::from_utf8(bytes).is_ok() && is_printable(bytes);
        for start in 0..bytes.len() {
            let value =
                self.in_digits(bytes, start, is_text).or_else(|| self.in_binary(bytes, start, is_text));
            found.extend(value.map(|value| (start, value.to_string())));
        }
        found
    }

    fn in_digits(self, bytes: &[u8], start: usize, is_text: bool) -> Option<u64> {
        let digits = bytes.get(start..start + DIGITS).filter(|own| own.iter().all(u8::is_ascii_digit))?;
        // In binary data, the neighbour may be the length of a field.
        let is_in_longer_number = is_text
            && (bytes[..start].last().is_some_and(u8::is_ascii_digit)
                || bytes.get(start + DIGITS).is_some_and(u8::is_ascii_digit));
        let value = digits.iter().fold(0, |value, digit| value * 10 + u64::from(digit - b'0'));
        (!is_in_longer_number && self.has(value)).then_some(value)
    }

    fn in_binary(self, bytes: &[u8], start: usize, is_text: bool) -> Option<u64> {
        let is_alone = bytes.len() == size_of::<u32>();
        if is_text && !is_alone {
            return None;
        }
        let (before, rest) = bytes.split_at(start);
        let own: [u8; 4] = *rest.first_chunk()?;
        let is_enough = self.is_lenient || is_alone;
        // The other half of a 64-bit integer is zero.
        let big_endian = (is_enough || before.ends_with(&[0; 4])).then(|| u32::from_be_bytes(own).into());
        let little_endian =
            (is_enough || rest[4..].starts_with(&[0; 4])).then(|| u32::from_le_bytes(own).into());
        let of_protobuf = of_varint(rest);
        let of_avro = of_protobuf.filter(|value| value.is_multiple_of(2)).map(|value| value / 2);
        [big_endian, little_endian, of_protobuf, of_avro].into_iter().flatten().find(|value| self.has(*value))
    }
}
