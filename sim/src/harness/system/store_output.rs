//! Reads what the command of a store has printed.

use crate::gateway::authentication::Users;
use crate::gateway::system_ports::listed_ids;
use crate::harness::run_history::printed_errors::{is_error, is_warning};
use crate::harness::run_history::system::{Item, Reading};
use regex_lite::Regex;
use simulator::base::markers::occurrences;
use simulator::base::numeric_markers::NumericMarkers;
use simulator::language::grammar::step::id_place::TextPlace;
use simulator::language::syntax::encoding::decode;
use std::sync::LazyLock;

/// The most bytes and lines that a store may print.
pub(super) const MOST_BYTES: u64 = 32 << 20;
pub(super) const MOST_LINES: usize = 1_000_000;

/// The most lines of an error that a command prints in place of its result.
const LINES_OF_ERROR: usize = 3;

pub(super) struct StoreOutput {
    bytes: Vec<u8>,
    numeric: NumericMarkers,
}

fn sorts_by_first_column(command: &str) -> bool {
    static QUERY: LazyLock<Regex> = LazyLock::new(|| {
        Regex::new(r"(?is)\bselect\s+(?:distinct\s+)?([\w.]+).*\border\s+by\s+([\w.]+)")
            .expect("the pattern is valid")
    });
    if let Some(query) = QUERY.captures(command) {
        return &query[2] == "1" || query[2].eq_ignore_ascii_case(&query[1]);
    }
    let mut words = command.split(|letter: char| letter.is_whitespace() || "|;&()".contains(letter));
    words.any(|word| word == "sort") && !command.contains(" -k")
}

impl StoreOutput {
    /// Returns `None` if the output is beyond a limit.
    pub fn of(bytes: Vec<u8>, numeric: NumericMarkers) -> Option<StoreOutput> {
        if bytes.len() as u64 > MOST_BYTES {
            return None;
        }
        let decoded = decode(&bytes);
        // A store may also print binary data, whose ids are found in the bytes themselves.
        let bytes =
            if decoded.is_valid || decoded.is_utf_16 { decoded.text.as_bytes().to_vec() } else { bytes };
        let output = StoreOutput { bytes, numeric };
        (output.lines().count() <= MOST_LINES).then_some(output)
    }

    fn lines(&self) -> impl Iterator<Item = &[u8]> {
        self.bytes.split(|byte| *byte == b'\n').map(<[u8]>::trim_ascii_end).filter(|line| !line.is_empty())
    }

    /// The text of a line is kept only if an expectation compares it. Without a `place`, the ids are markers.
    pub fn items(&self, place: Option<&TextPlace>, is_compared: bool, users: &Users) -> Vec<Item> {
        let text = |line| users.hidden_in(&String::from_utf8_lossy(line)).into_owned();
        let ids = |line| match place {
            Some(place) => Vec::from_iter(place.read(&String::from_utf8_lossy(line))),
            None => listed_ids(&[line], self.numeric),
        };
        self.lines().map(|line| Item { ids: ids(line), text: is_compared.then(|| text(line)) }).collect()
    }

    /// `errors` has the last lines on the standard error of the `command`.
    pub fn reading(
        &self,
        command: &str,
        errors: Vec<String>,
        lines_before_feed: usize,
        users: &Users,
    ) -> Reading {
        Reading {
            error: self.error(errors).map(|line| users.hidden_in(&line).into_owned()),
            lines_before_feed,
            is_sorted_by_id: self.is_sorted_by_id(command),
        }
    }

    /// A pipeline succeeds although its first command has failed, and some clients print an error as their result.
    fn error(&self, errors: Vec<String>) -> Option<String> {
        if self.lines().count() > LINES_OF_ERROR || !occurrences(&self.bytes, self.numeric).is_empty() {
            return None;
        }
        let on_standard_error = errors.into_iter().rfind(|line| is_error(line) && !is_warning(line));
        let mut lines = self.lines().map(|line| String::from_utf8_lossy(line).into_owned());
        lines.find(|line| is_error(line)).or(on_standard_error)
    }

    fn is_sorted_by_id(&self, command: &str) -> bool {
        if !sorts_by_first_column(command) {
            return false;
        }
        let mut with_id = self
            .lines()
            .filter_map(|line| Some((occurrences(line, self.numeric).into_iter().min()?.0, line)));
        let begins_with_id = |(start, line): (usize, &[u8])| !line[..start].iter().any(u8::is_ascii_digit);
        with_id.all(begins_with_id) && self.lines().is_sorted()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use simulator::base::markers::{UUID_LENGTH, marker};

    fn reading(command: &str, printed: &str, errors: &[&str]) -> Reading {
        let [a, b] = [1, 2].map(|number| marker(0, number, UUID_LENGTH));
        let output = StoreOutput::of(
            printed.replace("<a>", &a).replace("<b>", &b).into_bytes(),
            NumericMarkers::default(),
        )
        .unwrap();
        output.reading(command, errors.iter().map(ToString::to_string).collect(), 0, &Users::default())
    }

    #[test]
    fn an_error_counts_only_in_place_of_the_result() {
        let missing = "cat: rows: No such file or directory";
        let refused = "NOAUTH Authentication required.";
        let cases = [
            ("", &[missing][..], Some(missing)),
            (refused, &[], Some(refused)),
            ("id\n(0 rows)", &[], None),
            ("", &["mysql: [Warning] Using a password is insecure."], None),
            ("", &["% Reached end of topic rows [0] at offset 0"], None),
            (r#"{"error": null, "rows": []}"#, &[], None),
            ("<a> | ERROR: no such customer", &[missing], None),
        ];
        for (printed, errors, expected) in cases {
            assert_eq!(reading("", printed, errors).error.as_deref(), expected, "{printed}");
        }
    }

    #[test]
    fn only_a_command_that_sorts_by_the_ids_hides_their_order() {
        let cases = [
            ("cat rows | sort", "<a>\n<b>", true),
            ("cat rows", "<a>\n<b>", false),
            ("psql -Atc 'SELECT id FROM rows ORDER BY id'", "<a>\n<b>", true),
            ("psql -Atc 'SELECT id FROM rows ORDER BY serial'", "<a>\n<b>", false),
            ("sort rows", "1 <a>\n2 <b>", false),
            ("sort -k2 rows", "<a> 1\n<b> 2", false),
        ];
        for (command, printed, expected) in cases {
            assert_eq!(reading(command, printed, &[]).is_sorted_by_id, expected, "{command}");
        }
    }

    #[test]
    fn a_text_in_utf_16_has_its_ids() {
        let id = marker(0, 1, UUID_LENGTH);
        for unit in [u16::to_le_bytes, u16::to_be_bytes] {
            let bytes = format!("\u{feff}{id}\r\n").encode_utf16().flat_map(unit).collect();
            let output = StoreOutput::of(bytes, NumericMarkers::default()).unwrap();
            let items = output.items(None, false, &Users::default());
            assert_eq!(items, [Item { ids: vec![id.as_str().into()], text: None }]);
        }
    }
}
