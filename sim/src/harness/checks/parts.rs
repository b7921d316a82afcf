//! Divides a record into parts, so that those which vary even without faults can be left out of a comparison.
//!
//! A JSON object or array consists of its fields, other text of its words, and any other value of its bytes.

use crate::harness::run_history::Entry;
use crate::harness::run_history::baseline::{Output, Part};
use serde_json::value::RawValue;
use simulator::base::layout::{abbreviated, few};
use std::collections::{BTreeMap, BTreeSet};

/// The depth from which a nested JSON value counts as one field.
const DEEPEST: usize = 16;

/// The characters between words, besides white space. `-` and `.` belong to numbers, dates and UUIDs.
const SEPARATORS: &str = ",;:|&=@/#\"'()[]{}<>";

/// The most characters of a part that a sentence quotes, and how many of them precede the first difference.
const LONGEST_QUOTE: usize = 60;
const CONTEXT: usize = 20;

enum Value<'a> {
    Null,
    /// The texts of the strings, numbers and other plain values under each path.
    Json(BTreeMap<String, Vec<&'a str>>),
    /// The words, each with the separator that follows it.
    Text(Vec<&'a str>),
    Binary(&'a [u8]),
}

fn as_text(bytes: &[u8]) -> Option<&str> {
    let is_binary = |character: char| character.is_control() && !character.is_ascii_whitespace();
    std::str::from_utf8(bytes).ok().filter(|text| !text.contains(is_binary))
}

impl<'a> Value<'a> {
    fn of(entry: &'a Entry) -> Value<'a> {
        let Some(bytes) = &entry.value else { return Value::Null };
        let Some(text) = as_text(bytes) else { return Value::Binary(bytes) };
        if text.trim_start().starts_with(['{', '['])
            && let Ok(json) = serde_json::from_str(text)
        {
            let mut fields = BTreeMap::new();
            add_fields(json, "", DEEPEST, &mut fields);
            return Value::Json(fields);
        }
        let ends_word = |character: char| character.is_whitespace() || SEPARATORS.contains(character);
        Value::Text(text.split_inclusive(ends_word).collect())
    }
}

/// Adds the plain values of `json`, which is at `path`. All elements of an array have the same path.
fn add_fields<'a>(json: &'a RawValue, path: &str, depth: usize, fields: &mut BTreeMap<String, Vec<&'a str>>) {
    let text = json.get();
    let mut nested: Vec<(String, &RawValue)> = Vec::new();
    if depth > 0 && text.starts_with('{') {
        let object: BTreeMap<String, &RawValue> = serde_json::from_str(text).unwrap_or_default();
        for (name, value) in object {
            nested.push((if path.is_empty() { name } else { format!("{path}.{name}") }, value));
        }
    } else if depth > 0 && text.starts_with('[') {
        for value in serde_json::from_str::<Vec<&RawValue>>(text).unwrap_or_default() {
            nested.push((format!("{path}[]"), value));
        }
    }
    if nested.is_empty() {
        fields.entry(path.to_owned()).or_default().push(text);
    }
    for (path, value) in nested {
        add_fields(value, &path, depth - 1, fields);
    }
}

fn differing_indexes<T: PartialEq>(one: &[T], other: &[T], part: fn(usize) -> Part) -> BTreeSet<Part> {
    if one.len() != other.len() {
        return BTreeSet::from([Part::Value]);
    }
    (0..one.len()).filter(|index| one[*index] != other[*index]).map(part).collect()
}

/// Returns the parts in which two records differ.
pub(super) fn differing(one: &Entry, other: &Entry) -> BTreeSet<Part> {
    let mut parts = match (Value::of(one), Value::of(other)) {
        (Value::Null, Value::Null) => BTreeSet::new(),
        (Value::Json(one), Value::Json(other)) => {
            let paths = one.keys().chain(other.keys()).filter(|path| one.get(*path) != other.get(*path));
            paths.cloned().map(Part::Field).collect()
        }
        (Value::Text(one), Value::Text(other)) => differing_indexes(&one, &other, Part::Word),
        (Value::Binary(one), Value::Binary(other)) => differing_indexes(one, other, Part::Byte),
        _ => BTreeSet::from([Part::Value]),
    };
    if one.key != other.key {
        parts.insert(Part::Key);
    }
    parts
}

/// Returns bytes as hexadecimal digits, with `..` for each one that is left out.
fn masked(bytes: &[u8], left_out: &BTreeSet<Part>) -> String {
    let mut digits = hex::encode(bytes);
    for index in (0..bytes.len()).filter(|index| left_out.contains(&Part::Byte(*index))) {
        digits.replace_range(2 * index..2 * index + 2, "..");
    }
    format!("0x{digits}")
}

/// Returns a record without the parts `left_out`.
pub(super) fn without(entry: &Entry, left_out: &BTreeSet<Part>) -> Output {
    let mut parts = Vec::new();
    if let Some(key) = entry.key.as_ref().filter(|_| !left_out.contains(&Part::Key)) {
        let text = as_text(key).map_or_else(|| format!("0x{}", hex::encode(key)), str::to_owned);
        parts.push(("the key".to_owned(), text));
    }
    match Value::of(entry) {
        _ if left_out.contains(&Part::Value) => {}
        Value::Null => parts.push(("the value".to_owned(), "NULL".to_owned())),
        Value::Json(fields) => {
            for (path, texts) in fields {
                if !left_out.contains(&Part::Field(path.clone())) {
                    parts.push((format!("the field `{path}`"), texts.join(", ")));
                }
            }
        }
        Value::Text(words) => {
            let shown = |(index, word)| if left_out.contains(&Part::Word(index)) { "* " } else { word };
            parts.push(("the value".to_owned(), words.into_iter().enumerate().map(shown).collect()));
        }
        Value::Binary(bytes) => parts.push(("the value".to_owned(), masked(bytes, left_out))),
    }
    Output { topic: entry.position.dataset().name().to_owned(), parts }
}

/// Names parts for a reader, as in "the field `at`, words 3, 4".
pub(super) fn in_words(parts: &BTreeSet<Part>) -> String {
    let mut names = Vec::new();
    let mut words = Vec::new();
    let mut bytes = Vec::new();
    for part in parts {
        match part {
            Part::Key => names.push("the key".to_owned()),
            Part::Value => names.push("the whole value".to_owned()),
            _ if parts.contains(&Part::Value) => {}
            Part::Field(path) => names.push(format!("the field `{}`", abbreviated(path, LONGEST_QUOTE))),
            Part::Word(index) => words.push((index + 1).to_string()),
            Part::Byte(index) => bytes.push((index + 1).to_string()),
        }
    }
    for (kind, numbers) in [("word", words), ("byte", bytes)] {
        if !numbers.is_empty() {
            names.push(format!("{kind} {} of the value", few(&numbers, ", ")));
        }
    }
    few(&names, ", ")
}

/// Says where an output first differs from the one without faults, as in "the field `n` is 5, and 4 without faults".
pub(super) fn first_difference(got: &Output, wanted: &Output) -> String {
    let text_in = |output: &'_ Output, name: &str| -> Option<String> {
        output.parts.iter().find(|(own, _)| own == name).map(|(_, text)| text.clone())
    };
    let mut names = got.parts.iter().chain(&wanted.parts).map(|(name, _)| name);
    let name = names.find(|name| text_in(got, name) != text_in(wanted, name)).expect("the outputs differ");
    let [got, wanted] = excerpts([text_in(got, name), text_in(wanted, name)], LONGEST_QUOTE)
        .map(|text| text.unwrap_or_else(|| "absent".to_owned()));
    format!("{} is {got}, and {wanted} without faults", abbreviated(name, LONGEST_QUOTE))
}

/// Shortens two texts to `longest` characters, so that both still show where they first differ.
pub(crate) fn excerpts(texts: [Option<String>; 2], longest: usize) -> [Option<String>; 2] {
    let equal = match &texts {
        [Some(one), Some(other)] => one.chars().zip(other.chars()).take_while(|(a, b)| a == b).count(),
        _ => 0,
    };
    let skipped = if equal + CONTEXT > longest { equal - CONTEXT } else { 0 };
    texts.map(|text| {
        let rest: String = text?.chars().skip(skipped).take(longest + 1).collect();
        Some(format!("{}{}", if skipped > 0 { "…" } else { "" }, abbreviated(&rest, longest)))
    })
}

#[cfg(test)]
mod tests {
    use super::excerpts;

    #[test]
    fn excerpts_show_a_late_difference() {
        let [one, other] = excerpts(["1", "2"].map(|end| Some("x".repeat(500) + end)), 60);
        assert_eq!(one.unwrap(), format!("…{}1", "x".repeat(20)));
        assert!(other.unwrap().ends_with('2'));
    }
}
