//! Divides the bytes of a connection into exchanges, and finds the ids in them, without knowing their protocol.

use crate::host::{ConnectionId, ProcessId};
use simulator::base::layout::abbreviated;
use simulator::base::markers::{LENGTHS, markers_in};
use simulator::base::numeric_markers::NumericMarkers;
use simulator::base::part_name::PartName;
use simulator::base::real_programs::system::Direction;

/// The most ids that are reported for one piece of bytes. A service that keeps reading a whole table would otherwise
/// fill the recording.
const MOST_IDS: usize = 1000;

/// The most bytes at the beginning of a request in which its subject is looked for.
const BEGINNING: usize = 2048;

/// The most characters of a subject.
const LONGEST_SUBJECT: usize = 80;

/// The only words that are quoted from a request that is not HTTP. Any other text may be a password.
const STATEMENTS: [&str; 7] = ["BEGIN", "COMMIT", "ROLLBACK", "SELECT", "INSERT", "UPDATE", "DELETE"];

/// What the relay reports.
pub(crate) enum Notice {
    /// These bytes wait until the owner has decided on their fault.
    Passing(Passing),
    Stubbed(Stubbed),
    /// A stub or a registry has got a request that it cannot answer as the user may expect.
    Warning(String),
}

/// Bytes that begin a request or a reply, or that have further ids.
pub(crate) struct Passing {
    /// The caller's connection.
    pub connection: ConnectionId,
    pub server: PartName,
    pub caller: ProcessId,
    /// `None` for a stub or a registry.
    pub callee: Option<ProcessId>,
    pub seen: Seen,
}

/// A request that a stub has taken as an effect.
pub(crate) struct Stubbed {
    pub stub: PartName,
    pub ids: Vec<Box<str>>,
    pub body: String,
}

#[derive(PartialEq, Eq, Debug)]
pub(crate) struct Seen {
    pub direction: Direction,
    pub is_first: bool,
    pub is_http: bool,
    pub subject: Option<String>,
    pub ids: Vec<Box<str>>,
}

/// What has passed on one connection.
#[derive(Default)]
pub(super) struct Exchanges {
    last: Option<Direction>,
    is_http: bool,
    /// The last bytes in the current direction, in which a marker may have begun.
    tail: Vec<u8>,
    numeric: NumericMarkers,
}

/// Returns the method and the path of an HTTP/1 request. Its query may have secrets.
fn http_subject(beginning: &str) -> Option<String> {
    let [method, target, version] = beginning.lines().next()?.split(' ').collect::<Vec<_>>()[..] else {
        return None;
    };
    let path = target.split('?').next()?;
    version
        .starts_with("HTTP/1.")
        .then(|| abbreviated(&format!("{method} {path}"), LONGEST_SUBJECT).into_owned())
}

fn http_status(reply: &[u8]) -> Option<String> {
    let digits = reply.strip_prefix(b"HTTP/1.")?.get(2..5)?;
    digits.iter().all(u8::is_ascii_digit).then(|| String::from_utf8_lossy(digits).into_owned())
}

fn sql_subject(beginning: &[u8]) -> Option<String> {
    // In a simple query of PostgreSQL, the text follows its length, whose last byte may look like a letter.
    let text = if let [b'Q', 0, _, _, _, text @ ..] = beginning { text } else { beginning };
    let text = String::from_utf8_lossy(text);
    let mut words = text.split(|letter: char| !letter.is_ascii_alphanumeric() && letter != '_');
    words
        .find_map(|word| STATEMENTS.into_iter().find(|known| known.eq_ignore_ascii_case(word)))
        .map(str::to_owned)
}

impl Exchanges {
    pub fn new(numeric: NumericMarkers) -> Exchanges {
        Exchanges { numeric: numeric.lenient(), ..Exchanges::default() }
    }

    /// Returns `None` for bytes that only continue a request or a reply.
    pub fn examine(&mut self, direction: Direction, bytes: &[u8]) -> Option<Seen> {
        let is_first = self.last.replace(direction) != Some(direction);
        let mut subject = None;
        if is_first {
            self.tail.clear();
        }
        if is_first && direction == Direction::Request {
            let beginning = &bytes[..bytes.len().min(BEGINNING)];
            subject = http_subject(&String::from_utf8_lossy(beginning));
            self.is_http = subject.is_some();
            subject = subject.or_else(|| sql_subject(beginning));
        }
        if is_first && direction == Direction::Reply && self.is_http {
            subject = http_status(bytes);
        }
        let longest = *LENGTHS.end();
        let known = markers_in(&[&self.tail], self.numeric);
        let joint = [&self.tail[..], &bytes[..bytes.len().min(longest)]].concat();
        let mut ids = markers_in(&[&joint, bytes], self.numeric);
        ids.retain(|id| !known.contains(id));
        ids.truncate(MOST_IDS);
        let end = if bytes.len() > longest { bytes } else { &joint };
        self.tail = end[end.len().saturating_sub(longest)..].to_vec();
        (is_first || !ids.is_empty()).then_some(Seen {
            direction,
            is_first,
            is_http: self.is_http,
            subject,
            ids,
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use simulator::base::markers::{UUID_LENGTH, marker};

    #[test]
    fn an_id_is_reported_once_wherever_the_request_is_divided() {
        let id = marker(0, 1, UUID_LENGTH);
        let request = format!("POST /charges?token=secret HTTP/1.1\r\n\r\n{}{id}..", " ".repeat(200));
        for size in 40..=request.len() {
            let mut exchanges = Exchanges::default();
            let pieces = request.as_bytes().chunks(size);
            let seen: Vec<Seen> =
                pieces.filter_map(|piece| exchanges.examine(Direction::Request, piece)).collect();
            assert_eq!(seen[0].subject.as_deref(), Some("POST /charges"));
            assert!(seen.iter().all(|one| one.is_http) && seen[1..].iter().all(|one| !one.is_first));
            assert_eq!(Vec::from_iter(seen.into_iter().flat_map(|one| one.ids)), [id.as_str().into()]);
        }
    }

    #[test]
    fn of_another_protocol_only_the_first_word_of_a_statement_is_quoted() {
        let subject = |bytes: &[u8]| Exchanges::default().examine(Direction::Request, bytes).unwrap().subject;
        assert_eq!(subject(b"Q\0\0\0\x0bcommit\0").as_deref(), Some("COMMIT"));
        assert_eq!(subject(b"Q\0\0\0\x61insert into").as_deref(), Some("INSERT"));
        assert_eq!(subject(b"*2\r\n$4\r\nAUTH\r\n$9\r\ncommitted\r\n"), None);
    }
}
