//! Replaces `$NAME` and `${NAME}` in a text, by the rules of the Compose specification.

use super::variables::split_at_closing_brace;

/// The longest text in which something was replaced, in bytes. Linux takes no much longer variable.
const LONGEST: usize = 100_000;

/// The deepest nesting of defaults, as in `${A:-${B:-1}}`.
const DEEPEST: usize = 16;

/// The variables to which a text can refer.
pub trait Scope {
    fn get(&self, name: &str) -> Option<String>;

    /// Returns what stands for a variable that has neither a value nor a default.
    fn missing(&mut self, name: &str) -> String;
}

fn name_at_start_of(text: &str) -> &str {
    if text.starts_with(|first: char| first.is_ascii_digit()) {
        return "";
    }
    &text[..text.find(|letter: char| !letter.is_ascii_alphanumeric() && letter != '_').unwrap_or(text.len())]
}

/// # Errors
/// What is wrong with a reference. It quotes nothing, because the text may be a password.
pub fn interpolated(text: &str, scope: &mut dyn Scope) -> Result<String, String> {
    at_depth(text, scope, 0)
}

fn at_depth(text: &str, scope: &mut dyn Scope, depth: usize) -> Result<String, String> {
    if depth > DEEPEST {
        return Err(format!("defaults are nested more than {DEEPEST} levels deep"));
    }
    let mut result = String::new();
    let mut rest = text;
    while let Some((before, after)) = rest.split_once('$') {
        result += before;
        let name = name_at_start_of(after);
        if let Some(inner) = after.strip_prefix('{') {
            let (reference, next) =
                split_at_closing_brace(inner).ok_or("a `${` has no `}`; write `$$` for a `$`")?;
            result += &value_of(reference, scope, depth)?;
            rest = next;
        } else if name.is_empty() {
            result.push('$');
            rest = after.strip_prefix('$').unwrap_or(after);
        } else {
            result += &value_of(name, scope, depth)?;
            rest = &after[name.len()..];
        }
        if result.len() > LONGEST {
            return Err(format!("a value grows to more than {LONGEST} bytes"));
        }
    }
    Ok(result + rest)
}

/// `reference` is what stands between the braces.
fn value_of(reference: &str, scope: &mut dyn Scope, depth: usize) -> Result<String, String> {
    let name = name_at_start_of(reference);
    let after_name = &reference[name.len()..];
    let operation = after_name.strip_prefix(':').unwrap_or(after_name);
    // With a colon, as in `${NAME:-1}`, an empty variable counts as not set.
    let value = scope.get(name).filter(|value| !(value.is_empty() && after_name.starts_with(':')));
    match (operation.chars().next(), value) {
        _ if name.is_empty() || after_name == ":" => Err(invalid_reference()),
        (None | Some('-' | '?'), Some(value)) => Ok(value),
        (None | Some('?'), None) => Ok(scope.missing(name)),
        (Some('-'), None) | (Some('+'), Some(_)) => at_depth(&operation[1..], scope, depth + 1),
        (Some('+'), None) => Ok(String::new()),
        _ => Err(invalid_reference()),
    }
}

fn invalid_reference() -> String {
    "expected ${NAME}, ${NAME:-DEFAULT}, ${NAME:+TEXT} or ${NAME:?ERROR}; write `$$` for a `$`".to_owned()
}
