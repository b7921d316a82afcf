//! Replaces the old names of keywords, such as `may_miss`. Released files have them with any format number.
//!
//! A topic or a record may have such a name too. So a word is replaced only where the JSON Schema has the new keyword.

use super::replacements::Replacements;
use serde_json::Value;
use simulator::language::grammar::file::strict_schema;
use simulator::language::grammar::numbers::{forms, forms_of_part};
use simulator::language::syntax::problem::Problem;
use simulator::language::syntax::source::{Positions, Segment, Source, ValueSpan};
use std::sync::{Arc, LazyLock};

/// Each old key with its new name.
const KEYS: [(&str, &str); 8] = [
    ("in_force", "also_check"),
    ("may_miss", "allow_no_effect"),
    ("not_since", "impossible_since"),
    ("read_on", "resume_reading"),
    ("sees", "expect_notes"),
    ("ties", "event_order"),
    ("told", "call_result"),
    ("told", "story_release"),
];

/// Each old value with its new name.
const VALUES: [(&str, &str); 1] = [("mended", "repaired")];

/// Each exception that `call_result` has accepted under a name that Kafka does not have, with Kafka's name.
const EXCEPTIONS: [(&str, &str); 2] = [
    ("OffsetMetadataTooLargeException", "OffsetMetadataTooLarge"),
    ("StaleControllerEpochException", "ControllerMovedException"),
];

static SCHEMA: LazyLock<Value> = LazyLock::new(strict_schema);

/// Adds a replacement for each old keyword in `text`, which is the text of `source` without its comments.
pub(super) fn replace(
    source: &Arc<Source>,
    text: &str,
    positions: &Positions,
    replacements: &mut Replacements,
) -> Result<(), Problem> {
    let mut search = Search { source, text, replacements };
    // Generating the schema takes longer than parsing a file, and most files do not need it.
    if !search.may_have_old_keyword(positions.root()) {
        return Ok(());
    }
    search.value(positions.root(), &forms(&SCHEMA, [&*SCHEMA]))
}

/// Returns the new names of a word, which may have any letter case.
fn new_names(renamed: &'static [(&str, &str)], word: &str) -> impl Iterator<Item = &'static str> {
    renamed.iter().filter(move |(old, _)| old.eq_ignore_ascii_case(word)).map(|(_, new)| *new)
}

/// Returns the schema's spelling of `key`, if one of the forms `allowed` has that key.
fn known_key(allowed: &[&'static Value], key: &str) -> Option<&'static str> {
    let objects = allowed.iter().copied().filter_map(|form| form.get("properties")?.as_object());
    objects.flat_map(|keys| keys.keys()).map(String::as_str).find(|known| known.eq_ignore_ascii_case(key))
}

fn has_key(object: &ValueSpan, name: &str) -> bool {
    object
        .parts
        .iter()
        .any(|(segment, _)| matches!(segment, Segment::Key(key) if key.eq_ignore_ascii_case(name)))
}

struct Search<'a> {
    source: &'a Arc<Source>,
    text: &'a str,
    replacements: &'a mut Replacements,
}

impl<'a> Search<'a> {
    /// Returns the contents of a value that is a string, and otherwise an empty text.
    fn string(&self, span: &ValueSpan) -> &'a str {
        let quoted = self.text.get(span.value.clone());
        quoted.and_then(|quoted| quoted.strip_prefix('"')?.strip_suffix('"')).unwrap_or_default()
    }

    fn may_have_old_keyword(&self, span: &ValueSpan) -> bool {
        KEYS.iter().any(|(old, _)| has_key(span, old))
            || new_names(&VALUES, self.string(span)).next().is_some()
            || new_names(&EXCEPTIONS, self.string(span)).next().is_some()
            || span.parts.iter().any(|(_, part)| self.may_have_old_keyword(part))
    }

    /// Searches a value and its parts. `allowed` lists the forms that the schema has for the value.
    fn value(&mut self, span: &ValueSpan, allowed: &[&'static Value]) -> Result<(), Problem> {
        let is_allowed = |word: &&str| allowed.iter().any(|form| form["const"] == *word);
        if let Some(new) = new_names(&VALUES, self.string(span)).find(is_allowed) {
            self.replacements.add(span.value.clone(), format!("\"{new}\""));
        }
        for (segment, part) in &span.parts {
            let segment = match segment {
                Segment::Key(key) => Segment::Key(self.key(span, key, part, allowed)?),
                Segment::Index(index) => Segment::Index(*index),
            };
            if matches!(&segment, Segment::Key(key) if key == "call_result") {
                self.exception(part);
            }
            self.value(part, &forms_of_part(&SCHEMA, allowed, &segment))?;
        }
        Ok(())
    }

    /// Replaces the name of the exception in the argument of `call_result`, if it is old.
    fn exception(&mut self, argument: &ValueSpan) {
        for (segment, value) in &argument.parts {
            if matches!(segment, Segment::Key(key) if key.eq_ignore_ascii_case("error"))
                && let Some(new) = new_names(&EXCEPTIONS, self.string(value)).next()
            {
                self.replacements.add(value.value.clone(), format!("\"{new}\""));
            }
        }
    }

    /// Replaces the key of `entry` in `object` if it is old. Returns the key as the schema has it.
    fn key(
        &mut self,
        object: &ValueSpan,
        key: &str,
        entry: &ValueSpan,
        allowed: &[&'static Value],
    ) -> Result<String, Problem> {
        let Some(new) = new_names(&KEYS, key).find_map(|new| known_key(allowed, new)) else {
            return Ok(known_key(allowed, key).unwrap_or(key).to_owned());
        };
        if has_key(object, new) {
            let problem = Problem::new(format!("`{new}` appears twice (`{key}` is its old name)"));
            return Err(problem.at(self.source, entry.key.clone()));
        }
        self.replacements.add(entry.key.clone(), format!("\"{new}\""));
        Ok(new.to_owned())
    }
}
