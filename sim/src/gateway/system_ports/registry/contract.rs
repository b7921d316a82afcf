//! The metadata and the rules of a schema, which Confluent calls a data contract. The registry stores, inherits and
//! compares them. Clients execute the rules.

use serde_json::{Map, Value, json};

/// The property in which the registry repeats the version of a schema.
const VERSION: &str = "confluent:version";

type Object = Map<String, Value>;

/// A part is `None` if the client has not sent it. Only such a part is inherited, and an empty one is not.
#[derive(Clone, Default, Debug)]
pub(super) struct Contract {
    metadata: Option<Object>,
    rule_set: Option<Object>,
}

/// Removes the entries that only state a default, because clients differ in which of those they send.
fn remove_defaults(object: &mut Object) {
    let defaults = [Value::Null, json!(false), json!(""), json!([]), json!({})];
    object.retain(|_, value| !defaults.contains(value));
}

/// Returns metadata or a rule set without defaults, also in each of its rules.
fn plain(part: &Value) -> Option<Object> {
    let mut part = part.as_object()?.clone();
    remove_defaults(&mut part);
    for list in part.values_mut().filter_map(Value::as_array_mut) {
        for rule in list.iter_mut().filter_map(Value::as_object_mut) {
            remove_defaults(rule);
        }
    }
    Some(part)
}

/// Returns metadata or a rule set with the entries of both. Of two with the same name, that of `upper` counts.
fn merged(lower: Option<Object>, upper: Option<Object>) -> Option<Object> {
    let Some(mut all) = lower else { return upper };
    for (key, added) in upper.unwrap_or_default() {
        match (all.entry(key).or_insert(Value::Null), added) {
            (Value::Object(entries), Value::Object(added)) => entries.extend(added),
            (Value::Array(items), Value::Array(added)) => {
                let name = |item: &Value| item.get("name").unwrap_or(item).clone();
                items.retain(|item| !added.iter().any(|other| name(other) == name(item)));
                items.extend(added);
            }
            (entry, added) => *entry = added,
        }
    }
    Some(all)
}

impl Contract {
    pub fn new(metadata: &Value, rule_set: &Value) -> Contract {
        Contract { metadata: plain(metadata), rule_set: plain(rule_set) }
    }

    /// Returns this contract with the parts that it lacks from `previous`.
    pub fn or(&self, previous: &Contract) -> Contract {
        Contract {
            metadata: self.metadata.clone().or_else(|| previous.metadata.clone()),
            rule_set: self.rule_set.clone().or_else(|| previous.rule_set.clone()),
        }
    }

    /// Returns this contract with the properties and rules of `upper`, which replace those of the same name.
    pub fn overridden_by(self, upper: Contract) -> Contract {
        Contract {
            metadata: merged(self.metadata, upper.metadata),
            rule_set: merged(self.rule_set, upper.rule_set),
        }
    }

    pub fn property(&self, name: &str) -> Option<&str> {
        self.metadata.as_ref()?.get("properties")?.get(name)?.as_str()
    }

    /// Returns the version that the metadata states.
    pub fn version(&self) -> Option<i64> {
        self.property(VERSION)?.parse().ok()
    }

    pub fn with_version(self, version: i64) -> Contract {
        let metadata = json!({ "properties": { VERSION: version.to_string() } });
        self.overridden_by(Contract::new(&metadata, &Value::Null))
    }

    /// Returns the parts that are not empty, under their names in a response.
    pub fn fields(&self) -> Object {
        let mut fields = Object::new();
        fields.insert("metadata".to_owned(), json!(self.metadata));
        fields.insert("ruleSet".to_owned(), json!(self.rule_set));
        remove_defaults(&mut fields);
        fields
    }

    /// Returns whether a request with this contract finds the `stored` contract of a `version`. Either of the two may
    /// leave the version out of its metadata.
    pub fn finds(&self, stored: &Contract, version: i64) -> bool {
        let stated = stored.version().unwrap_or(version);
        self.version().is_none_or(|own| own == stated)
            && self.clone().with_version(stated).fields() == stored.clone().with_version(stated).fields()
    }
}
