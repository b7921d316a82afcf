//! Checks an Avro schema, and reduces it to a form in which its layout does not matter. Serializers write a schema in
//! their own way before they look it up: with short or full names, and with referenced types written out or not.

use kafka::collections::{SortedMap, SortedSet};
use serde_json::{Map, Value, json};

const PRIMITIVES: [&str; 8] = ["null", "boolean", "int", "long", "float", "double", "bytes", "string"];

/// The attributes that mean something only for some types. Avro drops them from the others.
const RESERVED: [&str; 9] =
    ["name", "namespace", "doc", "aliases", "fields", "symbols", "size", "items", "values"];

/// Records, enums and fixed types by their full names. Within a definition, each named type is only its full name.
pub(super) type Definitions = SortedMap<String, Value>;

pub(super) struct AvroSchema {
    /// The types that the schema itself defines.
    pub definitions: Definitions,
    /// The top-level type with the definitions of all types that it uses, wherever those are written.
    pub resolved: Value,
    /// An invalid namespace or default value. Confluent's registry refuses that only in a new schema.
    pub flaw: Option<String>,
}

struct Reader<'a> {
    imported: &'a [&'a Definitions],
    definitions: Definitions,
    /// The full names of the types whose definitions have begun.
    declared: SortedSet<String>,
    flaw: Option<String>,
}

fn full_name(name: &str, namespace: &str) -> String {
    if name.contains('.') || namespace.is_empty() {
        name.trim_start_matches('.').to_owned()
    } else {
        format!("{namespace}.{name}")
    }
}

fn check_name(name: &str) -> Result<(), String> {
    let is_valid = name.starts_with(|first: char| !first.is_ascii_digit())
        && name.chars().all(|letter| letter.is_alphanumeric() || letter == '_');
    if !is_valid {
        return Err(format!(
            "`{name}` is not a name: expected letters, digits and underscores, and no digit first"
        ));
    }
    Ok(())
}

/// Returns the name of a primitive or named type, or else `array` or `map`. For a union it is empty.
fn name_of(kind: &Value) -> &str {
    kind.as_str().or(kind["type"].as_str()).unwrap_or_default()
}

fn items_of(list: &Value) -> &[Value] {
    list.as_array().map_or(&[], Vec::as_slice)
}

/// Returns the attributes of a type, without `null` and without the reserved ones that are not in `kept`.
fn attributes(written: &Value, kept: &[&str]) -> Value {
    let mut all = written.as_object().cloned().unwrap_or_default();
    all.retain(|key, value| {
        !RESERVED.contains(&key.as_str()) || kept.contains(&key.as_str()) && !value.is_null()
    });
    all.into()
}

/// Makes the aliases of a type or a field a sorted set of full names.
fn sort_aliases(owner: &mut Map<String, Value>, namespace: &str) {
    let written = owner.remove("aliases").unwrap_or_default();
    let aliases: SortedSet<String> =
        items_of(&written).iter().map(|alias| full_name(name_of(alias), namespace)).collect();
    if !aliases.is_empty() {
        owner.insert("aliases".to_owned(), aliases.into_iter().collect());
    }
}

fn read_symbols(written: &Value, name: &str) -> Result<Value, String> {
    let wrong = || format!("`{name}` needs a list of different names as its `symbols`");
    let symbols = written["symbols"].as_array().ok_or_else(wrong)?;
    let mut names = SortedSet::new();
    for symbol in symbols {
        let symbol = symbol.as_str().ok_or_else(wrong)?;
        check_name(symbol)?;
        if !names.insert(symbol) {
            return Err(wrong());
        }
    }
    if !written["default"].is_null() && !symbols.contains(&written["default"]) {
        return Err(format!("the default of `{name}` is not one of its symbols"));
    }
    Ok(symbols.clone().into())
}

impl AvroSchema {
    /// `imported` has the definitions of the schemas that this one refers to, directly or not.
    ///
    /// # Errors
    /// Why the value is no Avro schema.
    pub fn read(written: &Value, imported: &[&Definitions]) -> Result<AvroSchema, String> {
        let mut reader =
            Reader { imported, definitions: Definitions::new(), declared: SortedSet::new(), flaw: None };
        let root = reader.read_type(written, "")?;
        let used = reader.used_by(&root)?;
        let flaw = reader.flaw.take().or_else(|| reader.invalid_default());
        Ok(AvroSchema { definitions: reader.definitions, resolved: json!([root, used]), flaw })
    }
}

impl Reader<'_> {
    fn definition(&self, name: &str) -> Option<&Value> {
        self.definitions.get(name).or_else(|| self.imported.iter().find_map(|other| other.get(name)))
    }

    fn read_type(&mut self, written: &Value, namespace: &str) -> Result<Value, String> {
        if let Value::Array(branches) = written {
            return self.read_union(branches, namespace);
        }
        match name_of(written) {
            "" => Err("a type must be a name, a list, or an object whose `type` is a name".to_owned()),
            "record" | "error" | "enum" | "fixed" if written.is_object() => self.define(written, namespace),
            kind @ ("array" | "map") if written.is_object() => {
                let key = if kind == "array" { "items" } else { "values" };
                let element = written.get(key).ok_or_else(|| format!("the type `{kind}` needs `{key}`"))?;
                let mut plain = attributes(written, &[]);
                plain[key] = self.read_type(element, namespace)?;
                Ok(plain)
            }
            name if PRIMITIVES.contains(&name) => {
                let plain = attributes(written, &[]);
                let has_properties = plain.as_object().is_some_and(|all| all.len() > 1);
                Ok(if has_properties { plain } else { name.into() })
            }
            name => {
                // A short name can also mean a type without a namespace.
                let is_known = |name: &str| self.declared.contains(name) || self.definition(name).is_some();
                let full = full_name(name, namespace);
                Ok(if is_known(name) && !is_known(&full) { name.into() } else { full.into() })
            }
        }
    }

    fn read_union(&mut self, branches: &[Value], namespace: &str) -> Result<Value, String> {
        let mut plain = Vec::new();
        let mut names = SortedSet::new();
        for branch in branches {
            if branch.is_array() {
                return Err("a union cannot be a branch of another union".to_owned());
            }
            let branch = self.read_type(branch, namespace)?;
            if !names.insert(name_of(&branch).to_owned()) {
                return Err(format!("a union has the type `{}` twice", name_of(&branch)));
            }
            plain.push(branch);
        }
        Ok(plain.into())
    }

    /// Adds the definition of a record, an enum or a fixed type. Returns its full name.
    fn define(&mut self, written: &Value, outer: &str) -> Result<Value, String> {
        let kind = name_of(written);
        let name = written["name"].as_str().ok_or_else(|| format!("the type `{kind}` needs a `name`"))?;
        let name = full_name(name, written["namespace"].as_str().unwrap_or(outer));
        if PRIMITIVES.contains(&name.as_str()) {
            return Err(format!("the primitive type `{name}` cannot be defined"));
        }
        let (namespace, short_name) = name.rsplit_once('.').unwrap_or(("", &name));
        check_name(short_name)?;
        if !namespace.is_empty()
            && let Err(why) = namespace.split('.').try_for_each(check_name)
        {
            self.flaw = Some(why);
        }
        self.declared.insert(name.clone());
        let (key, content) = match kind {
            "enum" => ("symbols", read_symbols(written, &name)?),
            "fixed" if written["size"].is_u64() => ("size", written["size"].clone()),
            "fixed" => return Err(format!("`{name}` needs a number as its `size`")),
            _ => ("fields", self.read_fields(written, &name, namespace)?),
        };
        let mut plain = attributes(written, &["doc", "aliases"]);
        plain[key] = content;
        sort_aliases(plain.as_object_mut().expect("a definition is an object"), namespace);
        if self.definition(&name).is_some_and(|earlier| *earlier != plain) {
            return Err(format!("`{name}` has two different definitions"));
        }
        self.definitions.insert(name.clone(), plain);
        Ok(name.into())
    }

    fn read_fields(&mut self, written: &Value, record: &str, namespace: &str) -> Result<Value, String> {
        let fields =
            written["fields"].as_array().ok_or_else(|| format!("`{record}` needs a list of `fields`"))?;
        let mut all = Vec::new();
        let mut names = SortedSet::new();
        for field in fields {
            let (Some(name), Some(kind)) = (field["name"].as_str(), field.get("type")) else {
                return Err(format!("each field of `{record}` needs a `name` and a `type`"));
            };
            check_name(name)?;
            if !names.insert(name) {
                return Err(format!("`{record}` has two fields with the name `{name}`"));
            }
            let order = field["order"].as_str().unwrap_or("ascending").to_ascii_lowercase();
            if !["ascending", "descending", "ignore"].contains(&order.as_str()) {
                return Err(format!(
                    "the `order` of `{record}.{name}` must be ascending, descending or ignore"
                ));
            }
            let mut plain = field.as_object().cloned().unwrap_or_default();
            plain.insert("type".to_owned(), self.read_type(kind, namespace)?);
            plain.insert("order".to_owned(), order.into());
            plain.entry("doc").or_insert(Value::Null);
            sort_aliases(&mut plain, "");
            all.push(Value::from(plain));
        }
        Ok(all.into())
    }

    /// Returns the definitions of the named types in `root`, and of those in their fields.
    fn used_by(&self, root: &Value) -> Result<Map<String, Value>, String> {
        let mut used = Map::new();
        let mut pending = vec![root];
        while let Some(kind) = pending.pop() {
            match kind {
                Value::Array(branches) => pending.extend(branches),
                Value::String(name) if !PRIMITIVES.contains(&name.as_str()) && !used.contains_key(name) => {
                    let definition = self.definition(name).ok_or_else(|| {
                        format!("the type `{name}` is not primitive, and neither defined nor referenced")
                    })?;
                    pending.extend(items_of(&definition["fields"]).iter().map(|field| &field["type"]));
                    used.insert(name.clone(), definition.clone());
                }
                _ => pending.extend(kind.get("items").or(kind.get("values"))),
            }
        }
        Ok(used)
    }

    fn invalid_default(&self) -> Option<String> {
        for (record, definition) in &self.definitions {
            for field in items_of(&definition["fields"]) {
                if field.get("default").is_some_and(|default| !self.has_type(default, &field["type"])) {
                    let name = name_of(&field["name"]);
                    return Some(format!("the default of `{record}.{name}` does not have the field's type"));
                }
            }
        }
        None
    }

    /// Returns whether a default value has the JSON type that its Avro type needs. Its elements are not checked.
    fn has_type(&self, value: &Value, kind: &Value) -> bool {
        if let Value::Array(branches) = kind {
            return branches.iter().any(|branch| self.has_type(value, branch));
        }
        match name_of(self.definition(name_of(kind)).unwrap_or(kind)) {
            "null" => value.is_null(),
            "boolean" => value.is_boolean(),
            "int" => value.as_i64().is_some_and(|number| i32::try_from(number).is_ok()),
            "long" => value.is_i64(),
            // JSON has no number for NaN or infinity, so Avro also takes a text.
            "float" | "double" => {
                value.is_number() || value.as_str().is_some_and(|text| text.parse::<f64>().is_ok())
            }
            "string" | "bytes" | "enum" | "fixed" => value.is_string(),
            "array" => value.is_array(),
            _ => value.is_object(),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn with_field(field: &Value) -> Result<AvroSchema, String> {
        AvroSchema::read(&json!({ "type": "record", "name": "shop.Order", "fields": [field] }), &[])
    }

    #[test]
    fn the_way_in_which_a_schema_is_written_does_not_matter() {
        let resolved = |field: Value| with_field(&field).unwrap().resolved;
        let short = resolved(json!({ "name": "a", "type": ["string", "Order"], "aliases": ["c", "b"] }));
        let kind = json!([{ "type": "string" }, "shop.Order"]);
        assert_eq!(
            short,
            resolved(json!({ "aliases": ["b", "c"], "order": "ascending", "type": kind, "name": "a" }))
        );
        assert_ne!(
            short,
            resolved(json!({ "name": "a", "type": ["bytes", "Order"], "aliases": ["c", "b"] }))
        );
        assert_ne!(short, resolved(json!({ "name": "a", "type": kind, "aliases": ["c", "b"], "doc": "A." })));
    }

    #[test]
    fn an_invalid_type_is_refused() {
        let field = json!({ "name": "a", "type": "int" });
        let cases = [
            (json!("strnig"), "`shop.strnig` is not primitive"),
            (json!({ "type": "map", "values": ["null", "Other"] }), "`shop.Other` is not primitive"),
            (json!({ "type": "fixed", "name": "a-b", "size": 1 }), "`a-b` is not a name"),
            (json!(7), "a type must be"),
            (json!({ "type": "array" }), "needs `items`"),
            (json!(["int", { "type": "int", "logicalType": "date" }]), "`int` twice"),
            (json!([["int"]]), "another union"),
            (json!({ "type": "fixed", "name": "F" }), "`size`"),
            (json!({ "type": "enum", "symbols": [] }), "needs a `name`"),
            (json!({ "type": "enum", "name": "E", "symbols": ["A", "A"] }), "different names"),
            (
                json!({ "type": "enum", "name": "E", "symbols": ["A"], "default": "B" }),
                "not one of its symbols",
            ),
            (json!({ "type": "record", "name": "R" }), "list of `fields`"),
            (json!({ "type": "record", "name": "R", "fields": [field, field] }), "two fields"),
            (json!({ "type": "record", "name": "Order", "fields": [] }), "two different definitions"),
        ];
        for (kind, expected) in cases {
            let why = with_field(&json!({ "name": "a", "type": kind })).err().unwrap();
            assert!(why.contains(expected), "{kind}: {why}");
        }
    }

    #[test]
    fn an_invalid_namespace_or_default_is_a_flaw() {
        let has_flaw = |field: Value| with_field(&field).unwrap().flaw.is_some();
        assert!(has_flaw(json!({ "name": "a", "type": { "type": "fixed", "name": "a-b.F", "size": 1 } })));
        assert!(has_flaw(json!({ "name": "a", "type": "string", "default": null })));
        assert!(!has_flaw(json!({ "name": "a", "type": ["string", "null"], "default": null })));
        assert!(!has_flaw(json!({ "name": "a", "type": "double", "default": "NaN" })));
    }
}
