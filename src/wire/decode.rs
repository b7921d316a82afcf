//! Reads a message by its schema. Every length is checked against the bytes that remain before anything is allocated.

use crate::wire::Refusal;
use crate::wire::schema::{Field, Kind, Message, defaults};
use crate::wire::value::{Struct, Value};
use bytes::{Buf, Bytes};
use std::sync::Arc;

/// The most fields and array elements in one request. A decoded value needs about 50 bytes, however short it is on the
/// wire, so this number limits the memory that decoding needs.
const MOST_VALUES: usize = 1_000_000;

/// The fields that every request header begins with.
pub(crate) struct Header {
    pub key: i16,
    pub version: i16,
    pub correlation_id: i32,
    /// The `client.id`. Null is read as an empty string.
    pub client_id: Arc<str>,
}

/// Reads the parts of one frame in order.
pub(crate) struct Reader {
    rest: Bytes,
    version: i16,
    is_flexible: bool,
    values_left: usize,
}

impl Reader {
    pub fn new(frame: Bytes) -> Reader {
        Reader { rest: frame, version: 0, is_flexible: false, values_left: MOST_VALUES }
    }

    /// Reads a request header up to its tagged fields, which only some versions have.
    pub fn header(&mut self) -> Result<Header, Refusal> {
        let (key, version, correlation_id) = (self.int(2)? as i16, self.int(2)? as i16, self.int(4)? as i32);
        let client_id = self.length(2)?.map(|length| self.string(length)).transpose()?.unwrap_or_default();
        Ok(Header { key, version, correlation_id, client_id })
    }

    /// Reads the tagged fields of the header, and then the body. As in Kafka, bytes after the body are ignored.
    pub fn body(mut self, message: &Message, version: i16) -> Result<Struct, Refusal> {
        if cfg!(feature = "slow-assertions") {
            assert!(message.versions.contains(&version), "the table lacks {} v{version}", message.name);
        }
        (self.version, self.is_flexible) = (version, message.flexible.contains(&version));
        let body = self.read_struct(&[]).and_then(|_| self.read_struct(&message.fields));
        body.map_err(|reason| Refusal::new(format!("{} v{version} is malformed: {reason}", message.name)))
    }

    fn read_struct(&mut self, fields: &[Field]) -> Result<Struct, Refusal> {
        self.count_values(fields.len())?;
        let mut read = defaults(fields);
        for (field, (_, value)) in fields.iter().zip(&mut read.0) {
            if field.tag.is_none() && field.versions.contains(&self.version) {
                *value = self.field(field)?;
            }
        }
        for _ in 0..if self.is_flexible { self.varint()? } else { 0 } {
            let (tag, size) = (self.varint()?, self.varint()?);
            let contents = self.take(size as usize)?;
            let is_tagged = |field: &Field| field.tag == Some(tag) && field.versions.contains(&self.version);
            if let Some(index) = fields.iter().position(is_tagged) {
                let rest = std::mem::replace(&mut self.rest, contents);
                read.0[index].1 = self.field(&fields[index])?;
                self.rest = rest;
            }
        }
        Ok(read)
    }

    fn field(&mut self, field: &Field) -> Result<Value, Refusal> {
        let is_nullable = field.nullable.contains(&self.version);
        let value = match &field.kind {
            kind if field.is_array => self.array(kind)?,
            Kind::Struct(_) if is_nullable && self.int(1)? < 0 => Value::Null,
            kind => self.value(kind)?,
        };
        if matches!(value, Value::Null) && !is_nullable {
            return Err(Refusal::new(format!("the non-nullable field {} is null", field.name)));
        }
        Ok(value)
    }

    fn array(&mut self, kind: &Kind) -> Result<Value, Refusal> {
        let Some(length) = self.length(4)? else { return Ok(Value::Null) };
        self.count_values(length)?;
        if let Kind::Struct(fields) = kind {
            return (0..length)
                .map(|_| self.read_struct(fields))
                .collect::<Result<_, _>>()
                .map(Value::Structs);
        }
        let element = |_| match self.value(kind)? {
            Value::Null => Err(Refusal::new("an element of an array is null")),
            value => Ok(value),
        };
        (0..length).map(element).collect::<Result<_, _>>().map(Value::Array)
    }

    fn value(&mut self, kind: &Kind) -> Result<Value, Refusal> {
        Ok(match kind {
            Kind::Bool => (self.int(1)? != 0).into(),
            Kind::Int(size) => Value::Int(self.int(*size)?),
            Kind::Uuid => Value::Uuid(self.take(16)?.get_u128()),
            Kind::Str => self.length(2)?.map(|length| self.string(length)).transpose()?.into(),
            Kind::Bytes => self.length(4)?.map(|length| self.take(length)).transpose()?.into(),
            Kind::Struct(fields) => Value::Struct(self.read_struct(fields)?),
        })
    }

    /// Reads the length prefix of a string, an array or bytes. The prefix has `size` bytes, or is a varint in a
    /// flexible version. Returns `None` for null.
    fn length(&mut self, size: usize) -> Result<Option<usize>, Refusal> {
        let length = if self.is_flexible { i64::from(self.varint()?) - 1 } else { self.int(size)? };
        let Ok(length) = usize::try_from(length) else { return Ok(None) };
        self.require(length)?;
        Ok(Some(length))
    }

    /// Reads a string. As in Java, invalid UTF-8 becomes replacement characters.
    fn string(&mut self, length: usize) -> Result<Arc<str>, Refusal> {
        let fits = |length: usize| i16::try_from(length).is_ok();
        let bytes = self.take(length)?;
        let text = fits(length).then(|| String::from_utf8_lossy(&bytes)).filter(|text| fits(text.len()));
        text.map(Arc::from).ok_or_else(|| Refusal::new("a string is longer than 32767 bytes"))
    }

    fn int(&mut self, size: usize) -> Result<i64, Refusal> {
        self.require(size)?;
        let unused_bits = 64 - 8 * size as u32;
        Ok((self.rest.get_uint(size) << unused_bits) as i64 >> unused_bits)
    }

    fn varint(&mut self) -> Result<u32, Refusal> {
        let mut number = 0;
        for shift in (0..32).step_by(7) {
            let byte = self.int(1)? as u8;
            number |= u32::from(byte & 0x7f) << shift;
            if byte < 0x80 {
                return Ok(number);
            }
        }
        Err(Refusal::new("a varint is longer than 5 bytes"))
    }

    fn take(&mut self, length: usize) -> Result<Bytes, Refusal> {
        self.require(length)?;
        Ok(self.rest.split_to(length))
    }

    fn require(&self, length: usize) -> Result<(), Refusal> {
        match self.rest.len() {
            left if left < length => Err(Refusal::new(format!(
                "a field needs {length} bytes, but only {left} remain in the frame"
            ))),
            _ => Ok(()),
        }
    }

    fn count_values(&mut self, count: usize) -> Result<(), Refusal> {
        let too_many =
            || Refusal::new(format!("the message has more than {MOST_VALUES} fields and array elements"));
        self.values_left = self.values_left.checked_sub(count).ok_or_else(too_many)?;
        Ok(())
    }
}
