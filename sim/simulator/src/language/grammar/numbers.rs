//! Looks up the valid range of an integer in the JSON Schema of scenario files. An error message can then state that
//! range instead of the name of a Rust integer type.

use super::file::strict_schema;
use crate::language::syntax::source::{Path, Segment};
use kafka::collections::SortedSet;
use serde_json::Value;
use std::collections::VecDeque;

/// Describes which integers are valid at the JSON path `path` of a scenario file, for an error message. `kind` is the
/// name of the Rust type that serde expected there. Returns `None` if `kind` is not an integer type.
pub fn expected(path: &Path, kind: &str) -> Option<String> {
    let (least, most) = bounds(kind)?;
    let schema = strict_schema();
    let descend = |here: Vec<_>, segment| forms_of_part(&schema, &here, segment);
    let here = path.segments().iter().fold(forms(&schema, [&schema]), descend);
    let is_number = |kind: &Value| {
        kind == "integer" || kind.as_array().is_some_and(|all| all.iter().any(|one| one == "integer"))
    };
    let numbers = || here.iter().filter(|form| form.get("type").is_some_and(is_number));
    let bound = |key: &'static str| numbers().filter_map(move |form| form.get(key)?.as_i64()).map(i128::from);
    let least = bound("minimum").min().map_or(least, |own| own.max(least));
    let most = bound("maximum").max().map_or(most, |own| own.min(most));
    Some(format!("a whole number from {least} to {most}"))
}

fn bounds(kind: &str) -> Option<(i128, i128)> {
    Some(match kind {
        "i16" => (i16::MIN.into(), i16::MAX.into()),
        "i32" => (i32::MIN.into(), i32::MAX.into()),
        "i64" | "isize" => (i64::MIN.into(), i64::MAX.into()),
        "u8" => (0, u8::MAX.into()),
        "u16" => (0, u16::MAX.into()),
        "u32" => (0, u32::MAX.into()),
        "u64" | "usize" => (0, u64::MAX.into()),
        _ => return None,
    })
}

/// Returns the JSON Schemas `schemas` and all schemas that they include, directly or indirectly, through `$ref`,
/// `anyOf`, `oneOf` or `allOf`. Each schema is returned only once: references can form cycles, and duplicates would
/// multiply with each level of nested steps.
pub fn forms<'a>(root: &'a Value, schemas: impl IntoIterator<Item = &'a Value>) -> Vec<&'a Value> {
    let (mut found, mut known) = (Vec::new(), SortedSet::new());
    let mut left = VecDeque::from_iter(schemas);
    while let Some(schema) = left.pop_front() {
        if !known.insert(std::ptr::from_ref(schema)) {
            continue;
        }
        found.push(schema);
        let referred = schema.get("$ref").and_then(Value::as_str);
        left.extend(referred.and_then(|to| root.pointer(to.trim_start_matches('#'))));
        left.extend(
            ["anyOf", "oneOf", "allOf"].iter().filter_map(|key| schema.get(key)?.as_array()).flatten(),
        );
    }
    found
}

/// Returns the [`forms`] that the part `segment` of a value can have, if that value has one of the forms `allowed`.
pub fn forms_of_part<'a>(root: &'a Value, allowed: &[&'a Value], segment: &Segment) -> Vec<&'a Value> {
    forms(root, allowed.iter().filter_map(|form| part(form, segment)))
}

/// Descends one level in the JSON Schema `form`. If `segment` is an object key, returns the schema of that key's value.
/// If `segment` is a list index, returns the schema of the list's elements.
fn part<'a>(form: &'a Value, segment: &Segment) -> Option<&'a Value> {
    match segment {
        Segment::Key(key) => {
            form.get("properties").and_then(|known| known.get(key)).or(form.get("additionalProperties"))
        }
        Segment::Index(_) => form.get("items"),
    }
}

/// Rewrites a serde message to use JSON terms (object, list, number range) instead of Rust type names.
pub fn in_json_terms(text: &str, path: &Path) -> String {
    if let Some(field) = text.strip_prefix("missing field ") {
        return format!("{field} is missing");
    }
    let (error_message, expected) = text.split_once(", expected ").unwrap_or((text, ""));
    let expected = match expected {
        "" => return text.to_owned(),
        name if name.starts_with("struct ") => "an object".to_owned(),
        other => self::expected(path, other).unwrap_or_else(|| other.to_owned()),
    };
    let error_message = error_message.replace(": map", ": an object").replace(": sequence", ": a list");
    let expected_type = expected.replace("a sequence", "a list").replace("a map", "an object");
    format!("{error_message}, expected {expected_type}")
}
