//! Plain names for some words of the scenario format.
//!
//! A file may use either name of a word. The parser converts a plain name to the original name, so the rest of Trial
//! sees only original names. Trial also writes the original names, because other programs read its files. Help texts
//! and error messages show the plain names. For the plain names of rules, see [`kafka::rules::plain_name`].

use kafka::rules::plain_name;
use serde::de::Error;
use serde_json::{Value, json};

/// The part of a scenario file in which a word is valid.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum Scope {
    /// A key at the top level of the file.
    File,
    /// A verb, or a key next to a verb.
    Step,
    /// The name of a condition.
    Condition,
    /// A disk fault.
    Fault,
}

/// The words that have two names: the scope, the original name and the plain name.
const ALIASES: &[(Scope, &str, &str)] = &[
    (Scope::File, "told", "story_release"),
    (Scope::File, "may_miss", "allow_no_effect"),
    (Scope::File, "sees", "expect_notes"),
    (Scope::File, "in_force", "also_check"),
    (Scope::File, "not_since", "impossible_since"),
    (Scope::File, "ties", "event_order"),
    (Scope::Step, "may_miss", "allow_no_effect"),
    (Scope::Step, "read_on", "resume_reading"),
    (Scope::Condition, "told", "call_result"),
    (Scope::Fault, "mended", "repaired"),
];

impl Scope {
    /// Returns the original and the plain name of a word that has both. `word` may be either name.
    fn names(self, word: &str) -> Option<(&'static str, &'static str)> {
        let found = ALIASES.iter().find(|alias| alias.0 == self && (alias.1 == word || alias.2 == word));
        found.map(|(_, original, plain)| (*original, *plain))
    }

    /// Returns the plain name of a word, or the word itself if it has only one name.
    pub fn plain(self, word: &str) -> &str {
        self.names(word).map_or(word, |(_, plain)| plain)
    }

    /// Returns the original name of a word, or the word itself if it has only one name.
    pub fn original(self, word: &str) -> &str {
        self.names(word).map_or(word, |(original, _)| original)
    }

    /// Returns the JSON pointers to the parts of the schema that list the words of this scope, the main part first.
    pub fn schema_pointers(self) -> &'static [&'static str] {
        match self {
            Scope::File => &[""],
            Scope::Step => &["/$defs/Step"],
            Scope::Condition => &["/$defs/Condition", "/$defs/RunUntil", "/$defs/When"],
            Scope::Fault => &["/$defs/Fault"],
        }
    }
}

/// Returns whether `word` is the plain name of the rule or format word `original`, in any scope.
pub fn is_plain_name(word: &str, original: &str) -> bool {
    plain_name(original) == Some(word) || ALIASES.iter().any(|alias| alias.1 == original && alias.2 == word)
}

/// Converts the keys of one JSON object to their original names.
pub struct Keys {
    scope: Scope,
    /// The original names of the keys read so far, for words with two names only.
    seen: Vec<&'static str>,
}

impl Keys {
    /// Creates a converter for one object in this scope.
    pub fn new(scope: Scope) -> Keys {
        Keys { scope, seen: Vec::new() }
    }

    /// Returns the original name of the object's next key. Fails if a word with two names appears twice.
    pub fn original<E: Error>(&mut self, key: &str) -> Result<String, E> {
        let Some((original, plain)) = self.scope.names(key) else { return Ok(key.to_owned()) };
        if self.seen.contains(&original) {
            return Err(E::custom(format!(
                "`{key}` appears twice (`{plain}` is another name for `{original}`)"
            )));
        }
        self.seen.push(original);
        Ok(original.to_owned())
    }
}

/// Adds every plain name to the schema of a scenario, before its original name. The plain name gets the description.
pub fn add_to_schema(schema: &mut Value) {
    for (scope, original, plain) in ALIASES.iter().copied() {
        for pointer in scope.schema_pointers() {
            let part = schema.pointer_mut(pointer).expect("the schema has a part for each scope");
            if !add_variant(part, original, plain) {
                add_optional_key(part, original, plain);
            }
        }
    }
}

/// Adds a copy of an enum variant under its plain name. Returns false if `schema` has no variant `original`.
fn add_variant(schema: &mut Value, original: &str, plain: &str) -> bool {
    let Some(forms) = schema.get_mut("oneOf").and_then(Value::as_array_mut) else { return false };
    let is_variant = |form: &Value| form["const"] == original || form["required"][0] == original;
    let Some(index) = forms.iter().position(is_variant) else { return false };
    let mut copy = forms[index].clone();
    match copy.get_mut("properties").and_then(Value::as_object_mut) {
        Some(properties) => {
            let argument = properties.shift_remove(original).expect("a variant's name is one of its keys");
            properties.shift_insert(0, plain.to_owned(), argument);
            copy["required"][0] = plain.into();
        }
        None => copy["const"] = plain.into(),
    }
    describe_as_older(&mut forms[index], plain);
    forms.insert(index, copy);
    true
}

/// Adds a copy of an optional key under its plain name, to an object or to every variant of an enum. The schema then
/// rejects an object that has both names.
fn add_optional_key(schema: &mut Value, original: &str, plain: &str) {
    let add = |object: &mut Value| {
        let properties = object["properties"].as_object_mut().expect("the schema describes an object");
        let index = properties.keys().position(|key| key == original).expect("the object has this key");
        let copy = properties[original].clone();
        describe_as_older(&mut properties[original], plain);
        properties.shift_insert(index, plain.to_owned(), copy);
    };
    match schema.get_mut("oneOf").and_then(Value::as_array_mut) {
        Some(forms) => forms.iter_mut().for_each(add),
        None => add(schema),
    }
    let mut rejected = schema["not"]["anyOf"].as_array().cloned().unwrap_or_default();
    rejected.push(json!({ "required": [plain, original] }));
    schema["not"] = json!({ "anyOf": rejected });
}

/// Replaces the description of an original name with a reference to the plain name.
fn describe_as_older(schema: &mut Value, plain: &str) {
    schema["description"] = format!("The older name of `{plain}`.").into();
}
