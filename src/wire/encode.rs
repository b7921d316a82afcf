//! Writes a message by its schema. Large byte fields, such as record batches, become pieces of the frame without being
//! copied.

use crate::collections::SharedSort;
use crate::wire::Refusal;
use crate::wire::schema::{Field, Kind, Message};
use crate::wire::value::{Struct, Value};
use bytes::{BufMut, Bytes, BytesMut};

/// A byte buffer of at least this size becomes a separate piece of the response frame, instead of being copied.
const SHARED_FROM: usize = 1024;

/// The API key of ApiVersions. Its response header never has tagged fields, so that every client can read it.
const API_VERSIONS: i16 = 18;

/// Returns the pieces of a response frame, beginning with its size.
pub(crate) fn response(
    message: &Message,
    version: i16,
    correlation_id: i32,
    body: &Struct,
) -> Result<Vec<Bytes>, Refusal> {
    let mut writer = Writer::new(message, version);
    writer.open.put_i32(correlation_id);
    if writer.is_flexible && message.key != API_VERSIONS {
        writer.varint(0);
    }
    writer.write_struct(&message.fields, body)?;
    let mut pieces = writer.finish();
    let size = i32::try_from(pieces.iter().map(Bytes::len).sum::<usize>())
        .map_err(|_| Refusal::new("the response is larger than 2 GiB"))?;
    pieces.insert(0, Bytes::copy_from_slice(&size.to_be_bytes()));
    Ok(pieces)
}

pub(crate) struct Writer {
    pieces: Vec<Bytes>,
    /// The buffer that is being written. It follows `pieces` in the frame.
    open: BytesMut,
    version: i16,
    is_flexible: bool,
}

impl Writer {
    pub fn new(message: &Message, version: i16) -> Writer {
        let is_flexible = message.flexible.contains(&version);
        Writer { pieces: Vec::new(), open: BytesMut::with_capacity(256), version, is_flexible }
    }

    pub fn finish(mut self) -> Vec<Bytes> {
        self.pieces.push(self.open.freeze());
        self.pieces
    }

    pub fn write_struct(&mut self, fields: &[Field], given: &Struct) -> Result<(), Refusal> {
        for (name, _) in &given.0 {
            if cfg!(feature = "slow-assertions") {
                assert!(fields.iter().any(|field| field.name == *name), "the schema has no field {name}");
            }
        }
        let mut tagged = Vec::new();
        for field in fields {
            if !field.versions.contains(&self.version) {
                continue;
            }
            let is_allowed =
                |value: &&Value| **value != Value::Null || field.nullable.contains(&self.version);
            let value = given.find(field.name).filter(is_allowed).unwrap_or(&field.default);
            match field.tag {
                None => self.field(field, value)?,
                Some(tag) if *value != field.default => tagged.push((tag, field, value)),
                Some(_) => {}
            }
        }
        if self.is_flexible {
            tagged.shared_sort_by_key(|(tag, ..)| *tag);
            self.varint(tagged.len());
            for (tag, field, value) in tagged {
                let mut inner = Writer { pieces: Vec::new(), open: BytesMut::new(), ..*self };
                inner.field(field, value)?;
                let contents = inner.finish().concat();
                self.varint(tag as usize);
                self.varint(contents.len());
                self.open.put_slice(&contents);
            }
        }
        Ok(())
    }

    fn field(&mut self, field: &Field, value: &Value) -> Result<(), Refusal> {
        let is_nullable = field.nullable.contains(&self.version);
        match (&field.kind, value) {
            (Kind::Struct(_), Value::Null) if !field.is_array => self.open.put_i8(-1),
            (kind, Value::Null) => {
                let size = if matches!(kind, Kind::Str) && !field.is_array { 2 } else { 4 };
                self.length((!is_nullable).then_some(0), size);
            }
            (Kind::Struct(fields), Value::Struct(child)) => {
                if is_nullable {
                    self.open.put_i8(1);
                }
                self.write_struct(fields, child)?;
            }
            (Kind::Struct(fields), Value::Structs(all)) => {
                self.length(Some(all.len()), 4);
                all.iter().try_for_each(|element| self.write_struct(fields, element))?;
            }
            (_, Value::Array(all)) => {
                self.length(Some(all.len()), 4);
                all.iter().try_for_each(|element| self.primitive(field, element))?;
            }
            _ => self.primitive(field, value)?,
        }
        Ok(())
    }

    fn primitive(&mut self, field: &Field, value: &Value) -> Result<(), Refusal> {
        match (&field.kind, value) {
            (Kind::Bool, Value::Int(flag)) => self.open.put_u8(u8::from(*flag != 0)),
            (Kind::Int(size), Value::Int(number)) => self.open.put_int(*number, *size),
            (Kind::Uuid, Value::Uuid(id)) => self.open.put_u128(*id),
            (Kind::Str, Value::Str(text)) => {
                if i16::try_from(text.len()).is_err() {
                    return Err(Refusal::new(format!(
                        "the response field {} is longer than 32767 bytes",
                        field.name
                    )));
                }
                self.length(Some(text.len()), 2);
                self.open.put_slice(text.as_bytes());
            }
            (Kind::Bytes, Value::Bytes(bytes)) => self.bytes(std::slice::from_ref(bytes)),
            (Kind::Bytes, Value::Pieces(pieces)) => self.bytes(pieces),
            _ => panic!("{value:?} is not of the type of {}", field.name),
        }
        Ok(())
    }

    fn bytes(&mut self, pieces: &[Bytes]) {
        self.length(Some(pieces.iter().map(Bytes::len).sum()), 4);
        for piece in pieces {
            if piece.len() < SHARED_FROM {
                self.open.put_slice(piece);
            } else {
                self.pieces.extend([self.open.split().freeze(), piece.clone()]);
            }
        }
    }

    /// Writes the length prefix of a string, an array or bytes. `None` means null. The prefix has `size` bytes, or is a
    /// varint in a flexible version.
    fn length(&mut self, length: Option<usize>, size: usize) {
        match self.is_flexible {
            true => self.varint(length.map_or(0, |length| length + 1)),
            false => self.open.put_int(length.map_or(-1, |length| length as i64), size),
        }
    }

    fn varint(&mut self, mut number: usize) {
        while number >= 0x80 {
            self.open.put_u8(number as u8 | 0x80);
            number >>= 7;
        }
        self.open.put_u8(number as u8);
    }
}
