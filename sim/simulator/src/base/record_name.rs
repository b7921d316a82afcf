//! The names of records, as used in scenario files, conditions, checkers and printed output.
//!
//! A record's value is its name if the value is text of 1 to [`LONGEST`] characters without control characters. An
//! author who writes `"value": "größte Überweisung €"` therefore finds exactly that text in the run's printed output.
//! Other records have no name and are described by their size. Values that a workload generates start with a zero byte,
//! so that even short values are not mistaken for names.

use std::fmt;
use std::sync::Arc;

/// The maximum length, in characters, of a record value that can serve as the record's name in scenarios and printed
/// output.
pub const LONGEST: usize = 24;

/// The name by which a run's printed output and its result refer to a record.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum RecordName {
    /// The record's value is short text that the scenario's author chose, so printed output uses that text as the
    /// record's name.
    Own(Arc<str>),
    /// The record is a tombstone: it has no value.
    Tombstone,
    /// The size of the record's value in bytes. Output shows this size when the value cannot serve as the record's
    /// name.
    Bytes(usize),
}

impl RecordName {
    /// Returns how printed output refers to a record with this value: by the value's text, by the value's size, or as a
    /// tombstone.
    pub fn of(value: Option<&[u8]>) -> RecordName {
        match value.map(|value| (own(value), value.len())) {
            None => RecordName::Tombstone,
            Some((Some(text), _)) => RecordName::Own(text.into()),
            Some((None, size)) => RecordName::Bytes(size),
        }
    }

    /// Returns whether printed output lists the record individually. That is the case for a tombstone, and for a record
    /// whose value is short text that serves as its name. Other records are only counted.
    pub fn is_named(&self) -> bool {
        !matches!(self, RecordName::Bytes(_))
    }

    /// Returns the text that stands for the record in printed output: its value, its size in bytes, or "a tombstone".
    pub fn text(&self) -> Arc<str> {
        match self {
            RecordName::Own(name) => Arc::clone(name),
            other => other.to_string().into(),
        }
    }
}

impl fmt::Display for RecordName {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            RecordName::Own(name) => f.pad(name),
            RecordName::Tombstone => f.pad("a tombstone"),
            RecordName::Bytes(size) => f.pad(&format!("{size} bytes")),
        }
    }
}

/// Returns a record's value as text if the value can serve as the record's name in printed output. The value must be
/// short UTF-8 text that is not empty and has no control characters.
pub fn own(value: &[u8]) -> Option<&str> {
    // A record's value serves as its name only if it has at most `LONGEST` characters. A UTF-8 character has at most
    // four bytes, so very long values can be rejected without decoding them.
    if value.is_empty() || value.len() > 4 * LONGEST || value[0] == 0 {
        return None;
    }
    let text = std::str::from_utf8(value).ok()?;
    is_name(text).then_some(text)
}

/// Returns whether the text is a valid record name.
pub fn is_name(text: &str) -> bool {
    !text.is_empty() && text.chars().count() <= LONGEST && !text.chars().any(char::is_control)
}
