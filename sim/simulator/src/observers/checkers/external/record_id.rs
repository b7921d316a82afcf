//! The part of a record that identifies it to the user's application (`trial serve --record-id`).

use crate::base::markers::markers_in;
use kafka::log::batch::RecordBatch;
use kafka::log::records::Record;
use serde_json::value::RawValue;
use std::collections::BTreeMap;
use std::fmt::{self, Write};
use std::str::FromStr;
use std::sync::Arc;

const MARKER: &str = "marker";

/// The part of a record that holds its id.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum RecordId {
    /// The record's key.
    Key,
    /// The record's value.
    Value,
    /// The value of the record's last header with this name.
    Header(String),
    /// A string or a number in a value that is a JSON object. Dots separate the names of nested fields.
    Field(String),
    /// A marker of a system's feed, anywhere in the record. A record can have several.
    Marker,
}

/// The ids of consecutive records. A record that lacks the key, value or header has no id.
pub(super) type Ids = Arc<[Option<Box<str>>]>;

impl RecordId {
    /// Returns the id of a record. Of several markers it is the lowest. Bytes that are not UTF-8 are written as `0x`
    /// and hexadecimal digits.
    pub fn read(&self, record: &Record) -> Option<Box<str>> {
        let bytes = match self {
            RecordId::Key => record.key.as_ref(),
            RecordId::Value => record.value.as_ref(),
            RecordId::Header(name) => record.headers.iter().rfind(|(header, _)| header == name)?.1.as_ref(),
            RecordId::Field(path) => return field_of(record.value.as_ref()?, path),
            RecordId::Marker => return self.read_each(record).into_iter().next(),
        }?;
        Some(std::str::from_utf8(bytes).map_or_else(|_| hexadecimal(bytes).into(), Box::from))
    }

    /// Returns all different ids of a record.
    pub fn read_each(&self, record: &Record) -> Vec<Box<str>> {
        if *self != RecordId::Marker {
            return Vec::from_iter(self.read(record));
        }
        let headers = record.headers.iter().map(|(_, value)| value);
        let parts = [&record.key, &record.value].into_iter().chain(headers);
        markers_in(&parts.filter_map(Option::as_deref).collect::<Vec<_>>())
    }

    /// Reads the text of a session file, which unlike an option can also name markers.
    ///
    /// # Errors
    /// What was expected instead.
    pub fn of_session(text: &str) -> Result<RecordId, String> {
        if text == MARKER { Ok(RecordId::Marker) } else { text.parse() }
    }

    /// Returns the ids of the records in `batches`.
    pub fn read_all(&self, batches: &[RecordBatch]) -> Ids {
        let records = batches.iter().flat_map(|batch| batch.records().map_while(Result::ok));
        records.map(|record| self.read(&record)).collect()
    }
}

/// Returns the string or the number at `path` in a JSON text. A number is returned as it is written.
pub fn field_of(json: &[u8], path: &str) -> Option<Box<str>> {
    let mut value: &RawValue = serde_json::from_slice(json).ok()?;
    for name in path.split('.') {
        let fields: BTreeMap<String, &RawValue> = serde_json::from_str(value.get()).ok()?;
        value = fields.get(name)?;
    }
    let text = value.get();
    if text.starts_with(|first: char| first == '-' || first.is_ascii_digit()) {
        return Some(text.into());
    }
    serde_json::from_str(text).ok()
}

fn hexadecimal(bytes: &[u8]) -> String {
    let mut text = "0x".to_owned();
    bytes.iter().for_each(|byte| _ = write!(text, "{byte:02x}"));
    text
}

impl FromStr for RecordId {
    type Err = String;

    fn from_str(text: &str) -> Result<RecordId, String> {
        match (text, text.split_once(':')) {
            ("key", _) => Ok(RecordId::Key),
            ("value", _) => Ok(RecordId::Value),
            (_, Some(("header", name))) if !name.is_empty() => Ok(RecordId::Header(name.to_owned())),
            (_, Some(("json", path))) if !path.split('.').any(str::is_empty) => {
                Ok(RecordId::Field(path.to_owned()))
            }
            _ => Err(format!(
                "{text:?} is not a part of a record; expected key, value, header:NAME or json:FIELD"
            )),
        }
    }
}

impl fmt::Display for RecordId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            RecordId::Key => f.write_str("key"),
            RecordId::Value => f.write_str("value"),
            RecordId::Header(name) => write!(f, "header:{name}"),
            RecordId::Field(path) => write!(f, "json:{path}"),
            RecordId::Marker => f.write_str(MARKER),
        }
    }
}
