//! Formats a scenario as JSON text, in the style of the files in `scenarios/`.
//!
//! The text is indented by two spaces, and default values are omitted. Each entry of `steps`, `cluster`, `about` and
//! `verdicts` starts a new line. Any other value is written on one line if it fits. If it does not fit:
//! - An object with one key shares a line with the start of its value: `{ "run_until": { "all": [`.
//! - A list of scalars has as many elements on each line as fit.
//! - Any other list or object has one entry per line.

use super::file::{Scenario, default_release};
use crate::base::layout::harmless_page;
use crate::language::syntax::ordered::{Entries, Ordered};
use kafka::rules::plain_name;
use serde_json::Value;

/// The maximum line width. Only a single long string can exceed it.
const WIDTH: usize = 120;

/// Returns the text of a scenario file, which parses to an equal scenario. Control characters are written as JSON
/// escapes. A rule with two names has the one that the manual uses.
pub fn write(scenario: &Scenario) -> String {
    let mut entries = entries(scenario);
    for (key, value) in &mut entries {
        match key.as_str() {
            "rules" => value.rename_keys(&plain_rule),
            "read" => value.each(&|source| source.rename_word(&plain_rule)),
            "steps" => value.each(&use_plain_rules),
            "what_if" => value.each(&|variation| {
                if let Some(rules) = variation.get_mut("rules") {
                    rules.rename_keys(&plain_rule);
                }
            }),
            _ => {}
        }
    }
    harmless_page(&layout(&entries), false).into_owned()
}

fn plain_rule(name: &str) -> &str {
    plain_name(name).unwrap_or(name)
}

fn use_plain_rules(step: &mut Ordered) {
    if let Some(rules) = step.get_mut("show").and_then(|show| show.get_mut("rules")) {
        rules.each(&|rule| rule.rename_word(&plain_rule));
    }
    if let Some(steps) = step.get_mut("when").and_then(|when| when.get_mut("do")) {
        steps.each(&use_plain_rules);
    }
}

pub(super) fn entries(scenario: &Scenario) -> Entries {
    let first = scenario.verdicts.names().next();
    if first.is_some() && first != default_release(scenario) {
        // In memory, the default release is the first key of `verdicts`. The parser ignores the order of keys, so
        // without `story_release` it would choose another one.
        return entries(&Scenario { story_release: first.map(str::to_owned), ..scenario.clone() });
    }
    let Ordered::Object(entries) = Ordered::of(scenario) else { unreachable!("a scenario is an object") };
    entries
}

pub(super) fn layout(entries: &[(String, Ordered)]) -> String {
    let mut text = String::from("{\n");
    let last = entries.len() - 1;
    for (index, (key, value)) in entries.iter().enumerate() {
        let apart = matches!(key.as_str(), "about" | "cluster" | "steps" | "verdicts");
        let comma = if index < last { "," } else { "" };
        text += &format!("  {}: ", quoted(key));
        match value {
            Ordered::Object(_) | Ordered::Array(_) if apart => spread(value, 2, &mut text),
            value => block(value, 2, comma.len(), &mut text),
        }
        text += &format!("{comma}\n");
    }
    text + "}\n"
}

fn quoted(text: &str) -> String {
    Value::from(text).to_string()
}

/// Formats a JSON value, including all values nested in it, as a single line of text.
pub fn inline(value: &Ordered) -> String {
    match value {
        Ordered::Array(all) => format!("[{}]", all.iter().map(inline).collect::<Vec<_>>().join(", ")),
        Ordered::Object(entries) if entries.is_empty() => "{}".to_owned(),
        Ordered::Object(entries) => {
            let entries = entries.iter().map(|(key, value)| format!("{}: {}", quoted(key), inline(value)));
            let json_members = entries.collect::<Vec<_>>().join(", ");
            format!("{{ {json_members} }}")
        }
        value => value.to_string(),
    }
}

/// Appends a JSON value to `text`. The value stays on the current line if it fits there, and is otherwise written on
/// several lines. `after` is the number of characters to reserve after the value, for example for a comma.
fn block(value: &Ordered, indent: usize, after: usize, text: &mut String) {
    let line = inline(value);
    let before = text.rsplit('\n').next().unwrap_or_default().chars().count();
    match value {
        Ordered::Array(_) | Ordered::Object(_) if before + line.chars().count() + after > WIDTH => {}
        _ => {
            *text += &line;
            return;
        }
    }
    match value {
        Ordered::Array(all) if all.iter().all(Ordered::is_scalar) => {
            fill(all, indent, text);
        }
        Ordered::Object(entries) if entries.len() == 1 => {
            let (key, value) = &entries[0];
            *text += &format!("{{ {}: ", quoted(key));
            block(value, indent, after + 2, text);
            *text += " }";
        }
        value => spread(value, indent, text),
    }
}

/// Appends a JSON list of scalar values, such as numbers or strings, to `text`. Each line holds as many elements as
/// fit.
fn fill(words: &[Ordered], indent: usize, text: &mut String) {
    let margin = " ".repeat(indent + 2);
    let mut line = margin.clone();
    text.push('[');
    for (index, word) in words.iter().enumerate() {
        let comma = if index + 1 < words.len() { "," } else { "" };
        let word = format!("{word}{comma}");
        if line.len() > margin.len() && line.chars().count() + 1 + word.chars().count() > WIDTH {
            *text += &format!("\n{line}");
            line.clone_from(&margin);
        }
        let space = if line.len() > margin.len() { " " } else { "" };
        line += &format!("{space}{word}");
    }
    *text += &format!("\n{line}\n{}]", &margin[2..]);
}

/// Appends a JSON list or object to `text`, and starts a new line for each element or key.
fn spread(value: &Ordered, indent: usize, text: &mut String) {
    let (entries, open, close): (Vec<(Option<&String>, &Ordered)>, _, _) = match value {
        Ordered::Array(all) => (all.iter().map(|value| (None, value)).collect(), '[', ']'),
        Ordered::Object(all) => (all.iter().map(|(key, value)| (Some(key), value)).collect(), '{', '}'),
        value => unreachable!("{value} has no entries"),
    };
    text.push(open);
    let margin = " ".repeat(indent);
    for (index, (key, value)) in entries.iter().enumerate() {
        let comma = if index + 1 < entries.len() { "," } else { "" };
        *text += &format!("\n{margin}  ");
        if let Some(key) = key {
            *text += &format!("{}: ", quoted(key));
        }
        block(value, indent + 2, comma.len(), text);
        *text += comma;
    }
    if !entries.is_empty() {
        *text += &format!("\n{margin}");
    }
    text.push(close);
}
