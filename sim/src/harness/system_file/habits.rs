//! Handles what people write in a system file because Compose has it, and what `trial init` has left open.

use crate::commands::new::init::TO_FILL_IN;
use crate::formats::yaml::tree::{Value, Yaml};
use simulator::base::layout::abbreviated;
use simulator::language::syntax::problem::Problem;

/// The most characters of a gap that a message quotes.
const LONGEST_QUOTE: usize = 120;

/// Returns a file without its keys that begin with `x-`. Those only hold anchors.
pub(super) fn without_extensions(root: &Yaml) -> Yaml {
    let mut root = root.clone();
    if let Value::Map(entries) = &mut root.value {
        entries.retain(|key, _| !key.starts_with("x-"));
    }
    root
}

/// Returns the text with the lowest line that has a gap, from the beginning of that gap on.
fn first_gap(value: &Yaml) -> Option<(&Yaml, &str)> {
    let children: Vec<&Yaml> = match &value.value {
        Value::Null => Vec::new(),
        Value::Text(text) => return text.find(TO_FILL_IN).map(|start| (value, &text[start..])),
        Value::List(items) => items.iter().collect(),
        Value::Map(entries) => entries.values().collect(),
    };
    children.into_iter().filter_map(first_gap).min_by_key(|(own, _)| own.place.line)
}

fn check_command(entry: &Yaml) -> Result<(), Problem> {
    let is_list = |value: &&Yaml| matches!(value.value, Value::List(_));
    if let Some(list) = entry.get("env").filter(is_list) {
        return Err(list
            .place
            .problem("`env` is a list")
            .help("write `NAME: value` in place of `- NAME=value`"));
    }
    if let Some(list) = entry.get("run").filter(is_list) {
        return Err(list
            .place
            .problem("`run` is a list")
            .help("write the command as one text, as in a shell"));
    }
    let mut variables = entry.get("env").into_iter().flat_map(Yaml::entries);
    if let Some((name, value)) = variables.find(|(_, value)| value.is_null()) {
        let help = "a command without an image has the variables of your shell in any case; for an empty value, write `\"\"`";
        return Err(value.place.problem(format!("the variable `{name}` has no value")).help(help));
    }
    Ok(())
}

/// # Errors
/// The first gap, or a form that only Compose has.
pub(super) fn check(root: &Yaml) -> Result<(), Problem> {
    if let Some((value, gap)) = first_gap(root) {
        let gap = gap.split_inclusive('>').next().unwrap_or(gap);
        let problem = value.place.problem(format!("this line still has {}", abbreviated(gap, LONGEST_QUOTE)));
        return Err(problem.help("replace that text, or remove the entry"));
    }
    let sections = ["with", "services", "feed", "stores"].into_iter().filter_map(|key| root.get(key));
    let entries = sections.flat_map(Yaml::entries).map(|(_, entry)| entry);
    entries.chain([root]).chain(root.get("check")).try_for_each(check_command)
}
