//! The schemas of the registry: when two are the same, and in which form a client gets one.

use super::protobuf::ProtoFile;
use serde::{Deserialize, Serialize};
use serde_json::{Map, Value, json};
use std::path::Path;

/// The largest schema, in bytes.
pub(crate) const LARGEST_SCHEMA: u64 = 1 << 20;

#[derive(Copy, Clone, Default, PartialEq, Eq, Debug, Deserialize, Serialize)]
#[serde(rename_all = "UPPERCASE")]
enum Kind {
    #[default]
    Avro,
    Protobuf,
    Json,
}

/// The body of a request that has a schema. Clients send `null` for a field that they lack.
#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct Sent {
    schema: String,
    schema_type: Option<Kind>,
    references: Option<Vec<Value>>,
    metadata: Option<Value>,
    rule_set: Option<Value>,
}

#[derive(Clone, Debug)]
pub(crate) struct Schema {
    kind: Kind,
    text: String,
    /// The references, the metadata and the rules, as far as the schema has them.
    extras: Map<String, Value>,
    meaning: Meaning,
}

/// A schema without its layout.
#[derive(Clone, Debug)]
enum Meaning {
    Json(Value),
    Protobuf(Box<ProtoFile>),
}

/// Returns an Avro schema in which `{"type": "string"}` is `"string"`, and each name is a full one. Serializers write
/// a schema in their own way before they look it up.
fn plain_avro(schema: &Value, namespace: &str) -> Value {
    let full = |name: &str, namespace: &str| {
        let is_primitive =
            ["null", "boolean", "int", "long", "float", "double", "bytes", "string"].contains(&name);
        if is_primitive || name.contains('.') || namespace.is_empty() {
            name.to_owned()
        } else {
            format!("{namespace}.{name}")
        }
    };
    let mut object = match schema {
        Value::String(name) => return full(name, namespace).into(),
        Value::Array(branches) => {
            return branches.iter().map(|branch| plain_avro(branch, namespace)).collect();
        }
        Value::Object(object) if object.len() == 1 && object.contains_key("type") => {
            return plain_avro(&object["type"], namespace);
        }
        Value::Object(object) => object.clone(),
        other => return other.clone(),
    };
    let declared = object.remove("namespace");
    let name = object.get("name").and_then(Value::as_str);
    let name = name.map(|name| full(name, declared.as_ref().and_then(Value::as_str).unwrap_or(namespace)));
    let inner =
        name.as_deref().map_or(namespace, |name| name.rsplit_once('.').map_or("", |(inner, _)| inner));
    for (key, value) in &mut object {
        match (key.as_str(), value) {
            ("name", value) if name.is_some() => *value = json!(name),
            ("items" | "values", value) => *value = plain_avro(value, inner),
            ("fields", Value::Array(fields)) => {
                for kind in fields.iter_mut().filter_map(|field| field.get_mut("type")) {
                    *kind = plain_avro(kind, inner);
                }
            }
            _ => {}
        }
    }
    object.into()
}

impl Schema {
    fn new(
        kind: Kind,
        text: String,
        extras: Map<String, Value>,
        imported: &[&ProtoFile],
    ) -> Result<Schema, String> {
        if text.len() as u64 > LARGEST_SCHEMA {
            return Err(format!("it is larger than the limit of {LARGEST_SCHEMA} bytes"));
        }
        let json = || serde_json::from_str(&text).map_err(|error| format!("it is not valid JSON: {error}"));
        let meaning = match kind {
            Kind::Avro => Meaning::Json(plain_avro(&json()?, "")),
            Kind::Json => Meaning::Json(json()?),
            Kind::Protobuf => Meaning::Protobuf(Box::new(ProtoFile::read(&text, imported)?)),
        };
        Ok(Schema { kind, text, extras, meaning })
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
        Schema::new(kind, text.to_owned(), Map::new(), &[])
    }

    /// `find` returns the schema with a subject and a version, for references.
    pub(super) fn of_request<'a>(
        body: &[u8],
        find: impl Fn(&str, u64) -> Option<&'a Schema>,
    ) -> Result<Schema, String> {
        let sent: Sent = serde_json::from_slice(body).map_err(|error| error.to_string())?;
        let mut imported = Vec::new();
        for reference in sent.references.iter().flatten() {
            let schema = reference["subject"]
                .as_str()
                .zip(reference["version"].as_u64())
                .and_then(|(subject, version)| find(subject, version));
            if let Some(Meaning::Protobuf(file)) = schema.map(|schema| &schema.meaning) {
                imported.push(&**file);
            }
        }
        let references = sent.references.filter(|all| !all.is_empty()).map(Value::from);
        let extras = [("references", references), ("metadata", sent.metadata), ("ruleSet", sent.rule_set)];
        let extras = extras.into_iter().filter_map(|(name, value)| Some((name.to_owned(), value?))).collect();
        Schema::new(sent.schema_type.unwrap_or_default(), sent.schema, extras, &imported)
    }

    pub(super) fn size(&self) -> usize {
        self.text.len() + Value::from(self.extras.clone()).to_string().len()
    }

    pub(super) fn is_same(&self, other: &Schema) -> bool {
        let has_same_meaning = match (&self.meaning, &other.meaning) {
            (Meaning::Protobuf(one), Meaning::Protobuf(another)) => one.plain == another.plain,
            (Meaning::Json(one), Meaning::Json(another)) => one == another,
            _ => false,
        };
        self.kind == other.kind && self.extras == other.extras && has_same_meaning
    }

    /// Returns whether the schema was given as a Protobuf descriptor.
    pub(super) fn is_serialized(&self) -> bool {
        matches!(&self.meaning, Meaning::Protobuf(file) if file.was_serialized)
    }

    /// Returns whether the schema's metadata has a property.
    pub(super) fn has_property(&self, name: &str, value: &str) -> bool {
        self.extras.get("metadata").is_some_and(|metadata| metadata["properties"][name] == value)
    }

    /// Returns the text. With `is_serialized`, that of a Protobuf schema is its descriptor in Base64.
    pub(super) fn text(&self, is_serialized: bool) -> String {
        match &self.meaning {
            Meaning::Protobuf(file) if is_serialized && !file.was_serialized => file.serialized(),
            Meaning::Protobuf(file) if !is_serialized && file.was_serialized => file.plain.clone(),
            _ => self.text.clone(),
        }
    }

    /// Returns the fields that every answer about the schema has.
    pub(super) fn fields(&self, is_serialized: bool) -> Map<String, Value> {
        let mut fields = self.extras.clone();
        // Confluent's registry leaves the default out, and old clients know no other kind.
        if self.kind != Kind::Avro {
            fields.insert("schemaType".to_owned(), json!(self.kind));
        }
        fields.insert("schema".to_owned(), self.text(is_serialized).into());
        fields
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn file(name: &str, text: &str) -> Schema {
        Schema::of_file(Path::new(name), text).unwrap()
    }

    #[test]
    fn the_way_in_which_an_avro_schema_is_written_does_not_matter() {
        let written = r#"{"namespace": "shop", "name": "Order", "type": "record", "fields": [
            {"name": "id", "type": {"type": "string"}}, {"name": "next", "type": ["null", "Order"]}]}"#;
        let sent = r#"{"type":"record","name":"shop.Order","fields":[{"name":"id","type":"string"},
            {"name":"next","type":["null","shop.Order"]}]}"#;
        assert!(file("a.avsc", written).is_same(&file("b.json", sent)));
        assert!(!file("a.avsc", written).is_same(&file("a.avsc", &sent.replace("string", "bytes"))));
    }
}
