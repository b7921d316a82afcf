//! The schemas of the registry: when two are the same, and in which form a client gets one.

use super::avro::{AvroSchema, Definitions};
use super::contract::Contract;
use super::protobuf::ProtoFile;
use serde::{Deserialize, Serialize};
use serde_json::{Map, Value, json};
use std::path::Path;
use xxhash_rust::xxh3::xxh3_128;

/// The largest schema, in bytes.
pub(crate) const LARGEST_SCHEMA: u64 = 1 << 20;

#[derive(Copy, Clone, Default, PartialEq, Eq, Debug, Deserialize, Serialize)]
#[serde(rename_all = "UPPERCASE")]
pub(super) enum Kind {
    #[default]
    Avro,
    Protobuf,
    Json,
}

/// A version of a subject whose types a schema uses.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug, Deserialize, Serialize)]
pub(super) struct Reference {
    /// The name under which the schema imports it.
    pub name: String,
    pub subject: String,
    pub version: i64,
}

#[derive(Clone, Debug)]
pub(crate) struct Schema {
    pub(super) kind: Kind,
    text: String,
    pub(super) references: Vec<Reference>,
    pub(super) contract: Contract,
    /// A fault for which only a new schema is refused.
    pub(super) flaw: Option<String>,
    types: Types,
    /// The hash of the schema without its layout.
    hash: u128,
    /// Like `hash`, but also without the order of what normalization sorts.
    normal_hash: u128,
    /// Whether the schema is the same as one in another order.
    ignores_order: bool,
}

/// The types that a schema offers to those that refer to it.
#[derive(Clone, Debug)]
enum Types {
    Avro(Definitions),
    Protobuf(Box<ProtoFile>),
    Json,
}

fn parsed(text: &str) -> Result<Value, String> {
    serde_json::from_str(text).map_err(|error| format!("it is not valid JSON: {error}"))
}

fn with_sorted_keys(mut value: Value) -> String {
    value.sort_all_objects();
    value.to_string()
}

impl Schema {
    /// Returns a schema without references and contract. `imported` are those that it refers to, directly or not.
    pub(super) fn new(kind: Kind, text: String, imported: &[&Schema]) -> Result<Schema, String> {
        if text.len() as u64 > LARGEST_SCHEMA {
            return Err(format!("it is larger than the limit of {LARGEST_SCHEMA} bytes"));
        }
        let mut definitions = Vec::new();
        let mut files = Vec::new();
        for schema in imported {
            match &schema.types {
                Types::Avro(own) => definitions.push(own),
                Types::Protobuf(file) => files.push(&**file),
                Types::Json => {}
            }
        }
        let mut flaw = None;
        let (plain, normal, types) = match kind {
            Kind::Avro => {
                let avro = AvroSchema::read(&parsed(&text)?, &definitions)?;
                flaw = avro.flaw;
                let resolved = with_sorted_keys(avro.resolved);
                (resolved.clone(), resolved, Types::Avro(avro.definitions))
            }
            Kind::Protobuf => {
                let file = ProtoFile::read(&text, &files)?;
                (file.plain.clone(), file.normalized(), Types::Protobuf(Box::new(file)))
            }
            Kind::Json => {
                let value = parsed(&text)?;
                (value.to_string(), with_sorted_keys(value), Types::Json)
            }
        };
        Ok(Schema {
            kind,
            text,
            references: Vec::new(),
            contract: Contract::default(),
            flaw,
            types,
            hash: xxh3_128(plain.as_bytes()),
            normal_hash: xxh3_128(normal.as_bytes()),
            ignores_order: false,
        })
    }

    /// Reads the text of a file, whose name tells its kind.
    ///
    /// # Errors
    /// Why the text is no schema.
    pub fn of_file(path: &Path, text: &str) -> Result<Schema, String> {
        let ending = path.extension().unwrap_or_default().to_ascii_lowercase();
        let value: Value = serde_json::from_str(text).unwrap_or_default();
        let kind = match ending.to_str() {
            Some("proto") => Kind::Protobuf,
            Some("avsc") => Kind::Avro,
            _ if matches!(value["type"].as_str(), Some("record" | "enum" | "fixed")) => Kind::Avro,
            Some("json") => Kind::Json,
            _ => return Err("expected a name that ends with .avsc, .proto or .json".to_owned()),
        };
        // A file does not tell in which order its schema was registered in production.
        Ok(Schema { ignores_order: true, ..Schema::new(kind, text.to_owned(), &[])? })
    }

    /// Makes the schema the same as its sorted form, as `normalize=true` asks.
    pub(super) fn normalize(&mut self) {
        self.hash = self.normal_hash;
        self.references.sort();
        self.references.dedup();
        if self.kind == Kind::Json {
            self.text = with_sorted_keys(parsed(&self.text).expect("the text was parsed before"));
        }
    }

    pub(super) fn size(&self) -> usize {
        Value::from(self.fields(self.is_serialized())).to_string().len()
    }

    fn has_types_of(&self, stored: &Schema) -> bool {
        let is_same_when_sorted = stored.ignores_order && self.normal_hash == stored.normal_hash;
        self.kind == stored.kind && (self.hash == stored.hash || is_same_when_sorted)
    }

    /// Returns whether this schema gets the id of a `stored` one, in any subject.
    pub(super) fn is_same(&self, stored: &Schema) -> bool {
        self.has_types_of(stored)
            && self.references == stored.references
            && self.contract.fields() == stored.contract.fields()
    }

    /// Returns whether a lookup of this schema finds the `stored` one that is a `version` of its subject.
    pub(super) fn finds(&self, stored: &Schema, version: i64) -> bool {
        // A generated class has no references, because it has their types written out.
        self.has_types_of(stored)
            && (self.references.is_empty() || self.references == stored.references)
            && self.contract.finds(&stored.contract, version)
    }

    /// Returns whether the schema was given as a Protobuf descriptor.
    pub(super) fn is_serialized(&self) -> bool {
        matches!(&self.types, Types::Protobuf(file) if file.was_serialized)
    }

    /// Returns the text. With `is_serialized`, that of a Protobuf schema is its descriptor in Base64.
    pub(super) fn text(&self, is_serialized: bool) -> String {
        match &self.types {
            Types::Protobuf(file) if is_serialized && !file.was_serialized => file.serialized(),
            Types::Protobuf(file) if !is_serialized && file.was_serialized => file.plain.clone(),
            _ => self.text.clone(),
        }
    }

    /// Returns the fields that every answer about the schema has.
    pub(super) fn fields(&self, is_serialized: bool) -> Map<String, Value> {
        let mut fields = self.contract.fields();
        if !self.references.is_empty() {
            fields.insert("references".to_owned(), json!(self.references));
        }
        // Confluent's registry leaves the default out, and old clients know no other kind.
        if self.kind != Kind::Avro {
            fields.insert("schemaType".to_owned(), json!(self.kind));
        }
        fields.insert("schema".to_owned(), self.text(is_serialized).into());
        fields
    }
}
