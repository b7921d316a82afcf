//! The part of a record that identifies it to the user's application (`trial serve --record-id`).

use crate::base::markers::markers_in;
use crate::base::numeric_markers::NumericMarkers;
use kafka::ids::Topic;
use kafka::log::batch::RecordBatch;
use kafka::log::records::Record;
use serde_json::value::RawValue;
use std::collections::BTreeMap;
use std::fmt;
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
    Marker(SystemIds),
}

/// How the ids of a system are found.
#[derive(Clone, PartialEq, Eq, Default, Debug)]
pub struct SystemIds {
    pub numeric: NumericMarkers,
    /// The topics whose records have their id in one part, which need not be a marker.
    pub places: Vec<(Topic, RecordId)>,
}

impl SystemIds {
    pub fn place_in(&self, topic: Topic) -> Option<&RecordId> {
        self.places.iter().find(|(own, _)| *own == topic).map(|(_, place)| place)
    }
}

/// The ids of consecutive records. A record that lacks the key, value or header has no id.
pub(crate) type Ids = Arc<[Option<Box<str>>]>;

impl RecordId {
    /// Returns the bytes of the key, the value or the header that this names.
    fn bytes_in<'a>(&self, record: &'a Record) -> Option<&'a [u8]> {
        match self {
            RecordId::Key => record.key.as_deref(),
            RecordId::Value => record.value.as_deref(),
            RecordId::Header(name) => record.headers.iter().rfind(|(header, _)| header == name)?.1.as_deref(),
            RecordId::Field(_) | RecordId::Marker(_) => None,
        }
    }

    /// Returns the id of a record. Of several markers it is the lowest. Bytes that are not UTF-8 are written as `0x`
    /// and hexadecimal digits.
    pub fn read(&self, topic: Topic, record: &Record) -> Option<Box<str>> {
        match self {
            RecordId::Field(path) => field_of(record.value.as_ref()?, path),
            RecordId::Marker(_) => self.read_each(topic, record).into_iter().next(),
            _ => self.bytes_in(record).map(text_of),
        }
    }

    /// Returns this part of a record as its application means it. Four or eight bytes that are no text are an integer,
    /// as Kafka's serializers write it. A JSON string, in which Spring writes a header, loses its quotes.
    pub fn text_in(&self, record: &Record) -> Option<Box<str>> {
        if let RecordId::Field(path) = self {
            let field = raw_field(record.value.as_ref()?, path)?.get();
            return Some(serde_json::from_str(field).unwrap_or_else(|_| field.into()));
        }
        let bytes = self.bytes_in(record)?;
        let is_text = std::str::from_utf8(bytes).is_ok_and(|text| !text.contains(char::is_control));
        let integer = <[u8; 8]>::try_from(bytes).map(i64::from_be_bytes);
        match integer.or_else(|_| <[u8; 4]>::try_from(bytes).map(|own| i32::from_be_bytes(own).into())) {
            Ok(integer) if !is_text => Some(integer.to_string().into()),
            _ => Some(serde_json::from_slice(bytes).unwrap_or_else(|_| text_of(bytes))),
        }
    }

    /// Returns all different ids of a record.
    pub fn read_each(&self, topic: Topic, record: &Record) -> Vec<Box<str>> {
        let RecordId::Marker(ids) = self else { return Vec::from_iter(self.read(topic, record)) };
        if let Some(place) = ids.place_in(topic) {
            return Vec::from_iter(place.text_in(record).filter(|id| &**id != "null"));
        }
        let headers = record.headers.iter().map(|(_, value)| value);
        let parts = [&record.key, &record.value].into_iter().chain(headers);
        markers_in(&parts.filter_map(Option::as_deref).collect::<Vec<_>>(), ids.numeric)
    }

    /// Reads the text of a session file, which unlike an option can also name markers. The scenario says which.
    ///
    /// # Errors
    /// What was expected instead.
    pub fn of_session(text: &str) -> Result<RecordId, String> {
        if text == MARKER { Ok(RecordId::Marker(SystemIds::default())) } else { text.parse() }
    }

    /// Returns the ids of the records in `batches`.
    pub fn read_all(&self, topic: Topic, batches: &[RecordBatch]) -> Ids {
        let records = batches.iter().flat_map(|batch| batch.records().map_while(Result::ok));
        records.map(|record| self.read(topic, &record)).collect()
    }
}

fn raw_field<'a>(json: &'a [u8], path: &str) -> Option<&'a RawValue> {
    let mut value: &RawValue = serde_json::from_slice(json).ok()?;
    for name in path.split('.') {
        let fields: BTreeMap<String, &RawValue> = serde_json::from_str(value.get()).ok()?;
        value = fields.get(name)?;
    }
    Some(value)
}

/// Returns the string or the number at `path` in a JSON text. A number is returned as it is written.
pub fn field_of(json: &[u8], path: &str) -> Option<Box<str>> {
    let text = raw_field(json, path)?.get();
    if text.starts_with(|first: char| first == '-' || first.is_ascii_digit()) {
        return Some(text.into());
    }
    serde_json::from_str(text).ok()
}

fn text_of(bytes: &[u8]) -> Box<str> {
    std::str::from_utf8(bytes).map_or_else(|_| format!("0x{}", hex::encode(bytes)).into(), Box::from)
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
            RecordId::Marker(_) => f.write_str(MARKER),
        }
    }
}
