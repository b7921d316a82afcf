//! Accepts alternative spellings in a scenario file: comments, trailing commas, quoted numbers and booleans, and
//! keywords in any letter case.
//!
//! The text is rewritten into strict JSON before serde reads it. Every rewrite keeps the length in bytes, so a
//! byte position in the rewritten text is also a position in the user's file.
//!
//! The JSON Schema of scenario files says where a number, a boolean or a keyword is expected, so a new kind of step
//! needs no code here. [`widen`] adds the alternative spellings to the JSON Schema that text editors use to check these
//! files.

use kafka::rules::original_name;
use schemars::transform::transform_subschemas;
use schemars::{Schema, json_schema};
use serde_json::Value;
use simulator::checkers::PROPERTIES;
use simulator::language::check::eras::respell_override;
use simulator::language::grammar::file::{Scenario, strict_schema};
use simulator::language::grammar::numbers::{forms, forms_of_part};
use simulator::language::grammar::step::{Step, each_step};
use simulator::language::syntax::source::{Positions, Segment, ValueSpan};
use simulator::language::syntax::strict::any_case;
use std::ops::Range;

/// Replaces comments and trailing commas with spaces. Every other byte keeps its position, but not always its line.
pub(super) fn without_comments(text: &str) -> String {
    // The library ends a comment only at a line feed.
    let lines = text.replace('\r', "\n");
    let mut plain = lines.clone();
    if json_strip_comments::strip(&mut plain).is_err() {
        // It has stopped after it blanked a `/` that starts no comment. With that put back, the JSON parser reports the
        // file's first error, and its position.
        let slash = lines.bytes().zip(plain.bytes()).rposition(|(before, after)| before != after);
        let slash = slash.expect("the slash was replaced");
        plain.replace_range(slash..=slash, "/");
    }
    plain
}

/// Returns the position of a `/*` whose comment is never closed. `plain` is `text` without its comments.
pub(super) fn unclosed_comment(text: &str, plain: &str) -> Option<usize> {
    let from = plain.trim_end().len().max(text.rfind("*/").map_or(0, |close| close + 2));
    let start = from + text[from..].find("/*")?;
    // A `/*` within a line comment opens nothing, so a further line would be kept.
    without_comments(&format!("{text}\n0")).ends_with(' ').then_some(start)
}

/// Rewrites a scenario's text into the spelling that the parser requires. Where the JSON Schema expects a number or a
/// boolean, removes the quotes around it. Where it expects a keyword, corrects the letter case.
pub(super) fn respelled(text: &str) -> String {
    let schema = strict_schema();
    let mut rewriter = Rewriter { schema: &schema, text: text.to_owned() };
    rewriter.value(Positions::of(text).root(), &forms(&schema, [&schema]));
    rewriter.text
}

struct Rewriter<'a> {
    schema: &'a Value,
    text: String,
}

impl<'a> Rewriter<'a> {
    /// Rewrites a JSON value of a scenario file, and all values nested in it, into strict JSON. Removes the quotes
    /// around numbers and booleans, and corrects the letter case of keywords. `allowed` lists the forms that the JSON
    /// Schema accepts for the value.
    fn value(&mut self, spot: &ValueSpan, allowed: &[&'a Value]) {
        if let Some(spelling) = self.string_at(&spot.value).and_then(|given| strict_spelling(given, allowed))
        {
            self.text.replace_range(spot.value.clone(), &spelling);
        }
        for (segment, inner) in &spot.parts {
            let segment = self.key(&inner.key, allowed).map_or_else(|| segment.clone(), Segment::Key);
            self.value(inner, &forms_of_part(self.schema, allowed, &segment));
        }
    }

    /// Rewrites a JSON key in the scenario text to the letter case that the JSON Schema uses. Returns the corrected
    /// key.
    fn key(&mut self, bytes: &Range<usize>, allowed: &[&'a Value]) -> Option<String> {
        let given = self.string_at(bytes)?;
        let keys = allowed.iter().filter_map(|form| form.get("properties")?.as_object());
        let key = keys.flat_map(|keys| keys.keys()).find(|key| key.eq_ignore_ascii_case(given))?.clone();
        self.text.replace_range(bytes.clone(), &format!("\"{key}\""));
        Some(key)
    }

    /// Returns the contents of the JSON string in the range `bytes` of the scenario text, without the quotes. Returns
    /// `None` if that range does not hold a string.
    fn string_at(&self, bytes: &Range<usize>) -> Option<&str> {
        self.text.get(bytes.clone())?.strip_prefix('"')?.strip_suffix('"')
    }
}

/// Converts the string `given` from a scenario file to the spelling that the JSON Schema requires. For example, the
/// quoted number `"3"` becomes `3`. The result is padded to the original length, including the quotes, so that later
/// positions in the file do not shift. Returns `None` if the string needs no conversion.
fn strict_spelling(given: &str, allowed: &[&Value]) -> Option<String> {
    if let Some(word) =
        allowed.iter().flat_map(|form| keywords(form)).find(|word| word.eq_ignore_ascii_case(given))
    {
        return Some(format!("\"{word}\""));
    }
    let allows =
        |kind: &str| allowed.iter().any(|form| has_type(form, kind) && keywords(form).next().is_none());
    let bare = given.to_ascii_lowercase();
    let is_meant = match serde_json::from_str(&bare).ok()? {
        Value::Number(_) => allows("integer"),
        Value::Bool(_) => allows("boolean"),
        _ => false,
    };
    (is_meant && !allows("string")).then(|| format!(" {bare} "))
}

/// Corrects the letter case of three kinds of keywords in a parsed scenario, which serde reads as plain strings:
/// - the names of the correctness properties that the simulator checks;
/// - the names of rules, which are the Kafka behaviours that differ between releases;
/// - the argument `all` of a `release` step.
///
/// Also replaces each alias of a rule with the rule's original name.
pub(super) fn respell_names(scenario: &mut Scenario) {
    let violated = scenario.verdicts.0.iter_mut().flat_map(|(_, verdict)| &mut verdict.violates);
    for name in violated.chain(&mut scenario.also_check) {
        if PROPERTIES.iter().any(|property| property.name.eq_ignore_ascii_case(name)) {
            name.make_ascii_lowercase();
        }
    }
    let of_changes = scenario.what_if.iter_mut().flat_map(|change| &mut change.rules.0);
    of_changes.chain(&mut scenario.rules.0).for_each(respell_override);
    for entry in &mut scenario.read {
        *entry = original_name(entry).to_owned();
    }
    let mut held_as = Vec::new();
    each_step(&mut scenario.steps, &mut |step| held_as.extend(step.rule_name().cloned().flatten()));
    each_step(&mut scenario.steps, &mut |step| match step {
        Step::Release(name) if name.eq_ignore_ascii_case("all") && !held_as.contains(name) => {
            name.make_ascii_lowercase();
        }
        _ => {}
    });
}

/// Extends a JSON Schema so that it also accepts quoted numbers, quoted booleans and keywords in any letter case. The
/// scenario parser accepts these spellings too (see [`respelled`]).
pub(crate) fn widen(schema: &mut Schema) {
    transform_subschemas(&mut widen, schema);
    let form = schema.as_value();
    let words: Vec<String> = keywords(form).map(any_case).collect();
    let pattern = match (has_type(form, "string"), has_type(form, "integer"), has_type(form, "boolean")) {
        _ if !words.is_empty() => format!("^({})$", words.join("|")),
        (false, true, _) => "^ *-?[0-9]+ *$".to_owned(),
        (false, _, true) => {
            let (true_pattern, false_pattern) = (any_case("true"), any_case("false"));
            format!("^ *({true_pattern}|{false_pattern}) *$")
        }
        _ => return,
    };
    let description = form.get("description").cloned();
    *schema = json_schema!({ "anyOf": [schema.clone(), { "type": "string", "pattern": pattern }] });
    if let Some(description) = description {
        schema.insert("description".to_owned(), description);
    }
}

/// Returns the fixed string values that the JSON Schema `form` allows in its `const` or `enum` keyword.
pub fn keywords(form: &Value) -> impl Iterator<Item = &str> {
    let listed = form.get("enum").and_then(Value::as_array).into_iter().flatten();
    listed.chain(form.get("const")).filter_map(Value::as_str)
}

pub fn has_type(form: &Value, kind: &str) -> bool {
    match form.get("type") {
        Some(Value::Array(kinds)) => kinds.iter().any(|one| one == kind),
        one => one.is_some_and(|one| one == kind),
    }
}
