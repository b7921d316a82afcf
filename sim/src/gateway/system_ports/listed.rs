//! Finds the ids in one line of a store, one request or one record, as often as each is listed there.
//!
//! Something about one id often has it several times: as its key, in its payload, and in each of its items. Those count
//! once. An id is repeated only if it is in the same field of two entries of a list, and that list has other ids too,
//! or only equal entries. No format is parsed for that: brackets, commas and lines divide a text into elements, and the
//! words of an element and of those around it name its field.

use kafka::collections::{SortedMap, SortedSet};
use simulator::base::markers::{feed_of, occurrences};
use simulator::base::numeric_markers::{NumericMarkers, is_printable};
use xxhash_rust::xxh3::xxh3_64_with_seed;

/// Brackets within more than this many others count as plain text.
const DEEPEST_LIST: usize = 64;

/// An occurrence of an id, with the position of its first byte.
type Occurrence = (usize, String);

/// An id, with the hash of the field in which it is.
type Use<'a> = (&'a str, u64);

/// Returns the ids in the pieces of one item, in the order in which they are listed. An id is listed as often as it is
/// in any one field.
pub(crate) fn listed_ids(pieces: &[&[u8]], numeric: NumericMarkers) -> Vec<Box<str>> {
    let mut ids = Vec::new();
    let mut copies: SortedMap<Box<str>, usize> = SortedMap::new();
    for (number, piece) in (0..).zip(pieces) {
        let mut found = occurrences(piece, numeric);
        found.sort_unstable();
        let uses = if found.len() > 1 && is_printable(piece) {
            Text::new(piece, &found).list(number, 0)
        } else {
            uses_in_bytes(number, &found)
        };
        let mut in_field: SortedMap<Use<'_>, usize> = SortedMap::new();
        for (id, field) in uses {
            let count = in_field.entry((id, field)).or_default();
            *count += 1;
            let listed = copies.entry(id.into()).or_default();
            if *count > *listed {
                *listed += 1;
                ids.push(id.into());
            }
        }
    }
    ids
}

/// Returns whether one feed has several different ids among these.
fn is_batch<'a>(mut ids: impl Iterator<Item = &'a str>) -> bool {
    let mut first_of_feed = SortedMap::new();
    ids.any(|id| *first_of_feed.entry(feed_of(id)).or_insert(id) != id)
}

/// Returns the hash of a field, from that of its parent and the words of its element. Numbers and ids are left out.
fn field_of(parent: u64, element: &[u8]) -> u64 {
    let words = element.split(|byte| !byte.is_ascii_alphanumeric() && *byte != b'_');
    let names = words.filter(|word| word.first().is_some_and(|first| !first.is_ascii_digit()));
    names.fold(xxh3_64_with_seed(b"", parent), |hash, name| xxh3_64_with_seed(name, hash))
}

/// A binary format does not name its fields. So an id is repeated if it is in a batch more often than the rarest.
fn uses_in_bytes(piece: u64, found: &[Occurrence]) -> Vec<Use<'_>> {
    let ids = || found.iter().map(|(_, id)| id.as_str());
    let mut totals: SortedMap<&str, usize> = SortedMap::new();
    for id in ids() {
        *totals.entry(id).or_default() += 1;
    }
    let per_entry = totals.values().copied().min().filter(|_| is_batch(ids())).unwrap_or(usize::MAX);
    let mut seen: SortedMap<&str, usize> = SortedMap::new();
    let mut uses = Vec::new();
    for id in ids() {
        let earlier = seen.entry(id).or_default();
        if earlier.is_multiple_of(per_entry) {
            uses.push((id, piece));
        }
        *earlier += 1;
    }
    uses
}

/// A text that is read from its beginning to its end.
struct Text<'a> {
    bytes: &'a [u8],
    position: usize,
    found: &'a [Occurrence],
    /// The number of occurrences before the position.
    passed: usize,
    /// Whether all occurrences are in one list of equal entries.
    has_only_copies: bool,
}

impl<'a> Text<'a> {
    fn new(bytes: &'a [u8], found: &'a [Occurrence]) -> Text<'a> {
        Text { bytes, position: 0, found, passed: 0, has_only_copies: false }
    }

    /// Reads up to a closing bracket. Outside all brackets, the entries are the lines.
    fn list(&mut self, parent: u64, depth: usize) -> Vec<Use<'a>> {
        let has_first_occurrence = self.passed == 0;
        let mut uses = Vec::new();
        let mut entries = Vec::new();
        loop {
            let start = self.position;
            let end = self.entry(parent, depth, &mut uses);
            let entry = self.bytes[start..self.position - usize::from(end.is_some())].trim_ascii();
            if !entry.is_empty() {
                entries.push(entry);
            }
            if !matches!(end, Some(b',' | b'\n')) {
                break;
            }
        }
        let are_copies = entries.len() > 1 && entries.iter().all(|entry| *entry == entries[0]);
        self.has_only_copies |= are_copies && has_first_occurrence && self.passed == self.found.len();
        self.merged(uses)
    }

    /// Adds the uses in one entry of a list to `all`, and returns the byte that has ended the entry.
    fn entry(&mut self, parent: u64, depth: usize, all: &mut Vec<Use<'a>>) -> Option<u8> {
        let endings: &[u8] = if depth == 0 { b"\n" } else { b",]}" };
        let mut uses = Vec::new();
        loop {
            let rest = &self.bytes[self.position..];
            let length = rest.iter().position(|byte| b",[]{}\n".contains(byte));
            let delimiter = length.map(|length| rest[length]);
            let element = &rest[..length.map_or(rest.len(), |length| length + 1)];
            self.position += element.len();
            let field = field_of(parent, element);
            let own = self.found[self.passed..].iter().take_while(|(start, _)| *start < self.position);
            let own: Vec<Use<'a>> = own.map(|(_, id)| (id.as_str(), field)).collect();
            self.passed += own.len();
            uses.extend(self.merged(own));
            if matches!(delimiter, Some(b'[' | b'{')) && depth < DEEPEST_LIST {
                uses.extend(self.list(field, depth + 1));
            } else if delimiter.is_none_or(|byte| endings.contains(&byte)) {
                all.extend(self.merged(uses));
                return delimiter;
            }
        }
    }

    /// Removes the repeats from the uses in a part of the text, if that part is about one id.
    fn merged(&self, mut uses: Vec<Use<'a>>) -> Vec<Use<'a>> {
        if uses.len() > 1 && !self.has_only_copies && !is_batch(uses.iter().map(|(id, _)| *id)) {
            let mut seen = SortedSet::new();
            uses.retain(|one| seen.insert(*one));
        }
        uses
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use simulator::base::markers::{UUID_LENGTH, marker};

    /// Returns the listed ids of pieces in which `A` and `B` stand for two ids of one feed.
    fn listed(pieces: &[&str]) -> String {
        let [a, b] = [1, 2].map(|number| marker(0, number, UUID_LENGTH));
        let pieces = Vec::from_iter(pieces.iter().map(|piece| piece.replace('A', &a).replace('B', &b)));
        let ids = listed_ids(&Vec::from_iter(pieces.iter().map(String::as_bytes)), NumericMarkers::default());
        ids.iter().map(|id| if **id == *a { 'A' } else { 'B' }).collect()
    }

    #[test]
    fn an_id_that_is_twice_in_a_list_counts_twice() {
        let cases = [
            (r#"{"customer": 1, "payments": ["A", "A", "B", "B"]}"#, "AABB"),
            (
                r#"{"last": "A", "payments": [{"id": "B"}, {"id": "A", "at": 5}, {"id": "A", "at": 7}]}"#,
                "ABA",
            ),
            (r#"{"customer": 1, "payments": [{"id": "A"}, {"id": "A"}]}"#, "AA"),
            ("7|{B,A,B}", "BAB"),
            ("A B A", "ABA"),
            ("{\"id\":\"A\"}\n{\"id\":\"B\"}\n{\"id\":\"A\"}\n", "ABA"),
            ("\0HA\0HB\0HA", "ABA"),
        ];
        for (text, expected) in cases {
            assert_eq!(listed(&[text]), expected, "{text}");
        }
    }

    #[test]
    fn an_id_in_several_fields_counts_once() {
        let cases = [
            (r#"A|{"id": "A"}"#, "A"),
            ("A,A,100\nB,B,100", "AB"),
            (r#"[["A", "A", 100], ["B", "B", 100]]"#, "AB"),
            (r#"{"items": [{"order": "A", "sku": 1}, {"order": "A", "sku": 2}]}"#, "A"),
            (r#"[{"id": "A", "links": ["/o/A", "/o/A"]}, {"id": "B", "links": []}]"#, "AB"),
            (r#"{"before": {"id": "A"}, "after": {"id": "A"}, "id": "A"}"#, "A"),
            (r#"{"links": ["/orders/A", "/orders/A/items"], "text": "A is A", "A": "A"}"#, "A"),
            (
                "{\"index\":{\"_id\":\"B\"}}\n{\"id\":\"B\"}\n{\"index\":{\"_id\":\"A\"}}\n{\"id\":\"A\"}\n",
                "BA",
            ),
            ("\0HA\0HA", "A"),
            ("\0HA\0HA\0HB\0HB", "AB"),
        ];
        for (text, expected) in cases {
            assert_eq!(listed(&[text]), expected, "{text}");
        }
        assert_eq!(listed(&["A", r#"{"id": "A"}"#, "A"]), "A");
        assert_eq!(listed(&[&format!("{}A]B", "[".repeat(100_000))]), "AB");
    }
}
