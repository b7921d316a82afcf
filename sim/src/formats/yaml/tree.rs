//! A YAML document as a tree whose nodes know their lines.

use crate::formats::properties::Place;
use kafka::collections::SortedMap;
use saphyr_parser::Tag;

/// About the bytes that a map takes even if it has few entries.
pub(super) const BYTES_PER_MAP: usize = 1000;

/// A value in a YAML document.
#[derive(Clone, Debug)]
pub struct Yaml {
    /// The line of the value, or of its key.
    pub place: Place,
    /// The position among the entries of its map, in the file.
    pub rank: usize,
    /// Whether the value has one of Compose's tags `!override` and `!reset`, so that it is not merged with earlier
    /// ones.
    pub replaces: bool,
    pub value: Value,
}

#[derive(Clone, Debug)]
pub enum Value {
    Null,
    Text(String),
    List(Vec<Yaml>),
    Map(SortedMap<String, Yaml>),
}

impl Yaml {
    /// Returns the value of a key. A key whose value is null counts as missing.
    pub fn get(&self, key: &str) -> Option<&Yaml> {
        let Value::Map(entries) = &self.value else { return None };
        entries.get(key).filter(|value| !value.is_null())
    }

    /// Follows a path of keys.
    pub fn at(&self, keys: &[&str]) -> Option<&Yaml> {
        keys.iter().try_fold(self, |value, key| value.get(key))
    }

    pub fn is_null(&self) -> bool {
        matches!(self.value, Value::Null)
    }

    /// Returns the text of a scalar.
    pub fn text(&self) -> Option<&str> {
        if let Value::Text(text) = &self.value { Some(text) } else { None }
    }

    /// Returns the scalar at a path of keys.
    pub fn text_at(&self, keys: &[&str]) -> Option<&str> {
        self.at(keys)?.text()
    }

    /// Returns the value of a setting. YAML takes a template's `{{ name }}` for a map, which stays a placeholder here.
    pub fn as_setting(&self) -> String {
        match &self.value {
            Value::Null => String::new(),
            Value::Text(text) => text.clone(),
            Value::List(items) => items.iter().map(Yaml::as_setting).collect::<Vec<_>>().join(","),
            Value::Map(_) => "{{ }}".to_owned(),
        }
    }

    /// Returns the items of a list. Any other value is its own only item.
    pub fn items(&self) -> &[Yaml] {
        if let Value::List(items) = &self.value { items } else { std::slice::from_ref(self) }
    }

    /// Returns the entries of a map, sorted by key. Any other value has none.
    pub fn entries(&self) -> impl Iterator<Item = (&str, &Yaml)> {
        let entries = if let Value::Map(entries) = &self.value { Some(entries) } else { None };
        entries.into_iter().flatten().map(|(key, value)| (key.as_str(), value))
    }

    /// Returns about how many bytes the value takes, and how deeply it is nested.
    pub fn size(&self) -> (usize, usize) {
        let add = |(bytes, depth): (usize, usize), (key, child): (&str, &Yaml)| {
            let (own_bytes, own_depth) = child.size();
            (bytes + key.len() + own_bytes, depth.max(own_depth + 1))
        };
        let own = (size_of::<Yaml>() + self.text().map_or(0, str::len), 0);
        match &self.value {
            Value::List(items) => items.iter().map(|item| ("", item)).fold(own, add),
            Value::Map(_) => self.entries().fold((BYTES_PER_MAP, 0), add),
            Value::Null | Value::Text(_) => own,
        }
    }

    /// Returns a value at the same line.
    pub fn with_value(&self, value: Value) -> Yaml {
        Yaml { place: self.place.clone(), rank: self.rank, replaces: self.replaces, value }
    }

    /// Changes each scalar, but no key. `change` gets its text and its line.
    pub fn change_texts<E>(
        &mut self,
        change: &mut dyn FnMut(&mut String, &Place) -> Result<(), E>,
    ) -> Result<(), E> {
        match &mut self.value {
            Value::Null => Ok(()),
            Value::Text(text) => change(text, &self.place),
            Value::List(items) => items.iter_mut().try_for_each(|item| item.change_texts(change)),
            Value::Map(entries) => entries.values_mut().try_for_each(|value| value.change_texts(change)),
        }
    }

    /// Returns a value that was read with a tag. With `!reset`, what follows the tag does not count.
    pub(super) fn tagged(value: Value, tag: Option<&Tag>, place: Place) -> Yaml {
        let has_tag = |name: &str| tag.is_some_and(|tag| tag.handle == "!" && tag.suffix == name);
        let value = if has_tag("reset") { Value::Null } else { value };
        Yaml { place, rank: 0, replaces: has_tag("reset") || has_tag("override"), value }
    }
}
