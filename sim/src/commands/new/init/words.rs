//! Writes the user's names, values and paths so that YAML reads them as they are.

use crate::formats::host_names::{LONGEST_HOST_NAME, is_in_host_name};
use std::path::{Component, Path, PathBuf};

/// How a text begins that the owner must replace. `trial test` refuses a file that still has one.
pub const TO_FILL_IN: &str = "<fill in";

pub(super) fn gap(what: &str) -> String {
    format!("{TO_FILL_IN}: {what}>")
}

/// Returns a text as a scalar that is valid anywhere, also within braces.
pub(super) fn scalar(text: &str) -> String {
    let is_plain = text.starts_with(|first: char| first.is_ascii_alphanumeric() || "./_".contains(first))
        && text.chars().all(|letter| letter.is_ascii_alphanumeric() || "./_-:=+@".contains(letter))
        && !text.ends_with(':')
        && !text.eq_ignore_ascii_case("null");
    if is_plain {
        text.to_owned()
    } else if text.contains(|letter: char| letter.is_control() || letter == '\u{a0}')
        || text.contains('\'') && !text.contains('"')
    {
        serde_json::Value::from(text).to_string().replace('\u{a0}', "\\u00a0")
    } else {
        format!("'{}'", text.replace('\'', "''"))
    }
}

/// Returns a text for a comment, which a line feed would end.
pub(super) fn in_comment(text: &str) -> String {
    text.replace(char::is_control, " ")
}

/// Returns a name that a part of a system can have.
pub(super) fn part_name(text: &str) -> String {
    let is_allowed = |letter: char| letter.is_ascii_alphanumeric() || "._-".contains(letter);
    let name: String =
        text.chars().take(60).map(|letter| if is_allowed(letter) { letter } else { '-' }).collect();
    Some(name.trim_matches(['.', '-'])).filter(|name| !name.is_empty()).unwrap_or("service").to_owned()
}

/// Returns whether a system file can have a text among its `names`.
pub(super) fn is_host_name(text: &str) -> bool {
    (1..=LONGEST_HOST_NAME).contains(&text.len()) && text.chars().all(is_in_host_name) && text != "localhost"
}

/// Returns an absolute path without `.` and `..`.
pub(super) fn normalized(path: &Path) -> PathBuf {
    let mut result = PathBuf::new();
    for component in std::path::absolute(Path::new(".").join(path)).unwrap_or_default().components() {
        match component {
            Component::ParentDir => _ = result.pop(),
            Component::CurDir => {}
            other => result.push(other),
        }
    }
    result
}

/// Returns the way from the directory `home` to a path.
pub(super) fn relative(path: &Path, home: &Path) -> String {
    let [path, home] = [path, home].map(normalized);
    let common = path.components().zip(home.components()).take_while(|(one, other)| one == other).count();
    let up = home.components().skip(common).map(|_| Component::ParentDir);
    let way: PathBuf = up.chain(path.components().skip(common)).collect();
    if way.as_os_str().is_empty() { ".".to_owned() } else { way.to_string_lossy().into_owned() }
}
