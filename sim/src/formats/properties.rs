//! Reads Java properties files, such as `server.properties`, as `java.util.Properties.load` does. They often hold
//! passwords, so no message quotes a line.

use super::structure::check_flat;
use kafka::collections::SortedSet;
use simulator::language::check::given::{self, Given};
use simulator::language::syntax::problem::Problem;
use simulator::language::syntax::source::Source;
use std::fmt;
use std::path::Path;
use std::sync::Arc;

/// The largest size of a file with settings, in bytes.
const LARGEST: u64 = 10_000_000;

/// The characters that Java skips before a name and around the separator.
const BLANKS: [char; 3] = [' ', '\t', '\u{c}'];

/// A line of one of the user's files. It is displayed as `file:line`.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Place {
    pub file: Arc<str>,
    pub line: usize,
}

impl Place {
    pub fn start_of(source: &Source) -> Place {
        Place { file: Arc::from(source.name.as_str()), line: 1 }
    }

    /// Returns an error at this line. Unlike [`Problem::at`], it does not show the line.
    pub fn problem(&self, what: impl fmt::Display) -> Problem {
        Problem::new(format!("{self}: {what}"))
    }
}

impl fmt::Display for Place {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}:{}", self.file, self.line)
    }
}

/// A name and a value in one of the user's files.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Property {
    pub name: String,
    pub value: String,
    pub place: Place,
    /// The environment variable that the name was translated from, if any.
    pub variable: Option<String>,
}

impl Property {
    /// Creates a property. As in Kafka, the spaces around the value do not count.
    pub fn new(name: &str, value: &str, place: &Place) -> Property {
        let (name, value) = (name.to_owned(), value.trim().to_owned());
        Property { name, value, place: place.clone(), variable: None }
    }

    /// Returns the name that the user's file has for this property.
    pub fn written_name(&self) -> &str {
        self.variable.as_deref().unwrap_or(&self.name)
    }

    /// Returns whether the name has the form of a setting's name. Any other text may be part of a password.
    pub fn has_plain_name(&self) -> bool {
        let is_allowed =
            |c: char| c.is_ascii_lowercase() || c.is_ascii_digit() || matches!(c, '.' | '-' | '_');
        self.name.contains('.') && self.name.chars().all(is_allowed)
            || matches!(&*self.name, "acks" | "retries" | "listeners")
    }
}

/// Removes each property that a later one of the same name overrides.
pub fn last_of_each_name(mut all: Vec<Property>) -> Vec<Property> {
    let mut seen = SortedSet::new();
    all.reverse();
    all.retain(|property| seen.insert(property.name.clone()));
    all.reverse();
    all
}

/// Reads a file with settings in any format. `kind` names the type of file in error messages.
pub fn source(path: &Path, kind: &str) -> Result<Arc<Source>, Problem> {
    Source::read_as(path, kind, LARGEST)
}

/// Returns a file's text with plain line feeds, and without the no-break spaces of text copied from a web page.
pub fn plain_text(source: &Source) -> String {
    source.text.replace("\r\n", "\n").replace('\r', "\n").replace('\u{a0}', " ")
}

/// Reads a properties file. As in Java, the last of several entries with one name counts.
pub fn read(path: &Path) -> Result<Vec<Property>, Problem> {
    let source = source(path, "properties")?;
    check_flat(&source).map_err(|problem| problem.help("expected NAME=VALUE on each line"))?;
    parse(&source)
}

/// Reads a properties file in which every entry must be a setting, and hides its secrets.
pub fn read_settings(path: &Path) -> Result<Vec<Given>, Problem> {
    let setting = |property: Property| match property.has_plain_name() {
        true => Ok(given::of(&property.name, &property.value)),
        false => Err(property.place.problem("this line is not a setting").help("expected NAME=VALUE")),
    };
    read(path)?.into_iter().map(setting).collect()
}

/// Parses the text of a properties file.
pub fn parse(source: &Source) -> Result<Vec<Property>, Problem> {
    let (text, file) = (plain_text(source), Arc::from(source.name.as_str()));
    let mut lines = (1..).zip(text.lines().map(|line| line.trim_start_matches(BLANKS)));
    let mut all = Vec::new();
    while let Some((line, mut part)) = lines.next() {
        if part.starts_with(['#', '!']) {
            continue;
        }
        // An odd number of backslashes at the end of a line continues the entry on the next line.
        let mut entry = String::new();
        while part.chars().rev().take_while(|c| *c == '\\').count() % 2 == 1 {
            entry += &part[..part.len() - 1];
            part = lines.next().map_or("", |(_, next)| next);
        }
        entry += part;
        if entry.is_empty() {
            continue;
        }
        let place = Place { file: Arc::clone(&file), line };
        let (name, value) = split(&entry);
        let (name, value) = unescaped(name).zip(unescaped(value)).ok_or_else(|| {
            place
                .problem("`\\u` is not followed by four hexadecimal digits, so Java cannot load this file")
                .help("write a backslash as `\\\\`")
        })?;
        all.push(Property::new(&name, &value, &place));
    }
    Ok(last_of_each_name(all))
}

/// Splits an entry at the first `=`, `:` or blank that is not escaped.
fn split(entry: &str) -> (&str, &str) {
    let mut is_escaped = false;
    let end = entry.find(|c| {
        let ends = !is_escaped && (matches!(c, '=' | ':') || BLANKS.contains(&c));
        is_escaped = !is_escaped && c == '\\';
        ends
    });
    let (name, rest) = entry.split_at(end.unwrap_or(entry.len()));
    let rest = rest.trim_start_matches(BLANKS);
    (name, rest.strip_prefix(['=', ':']).unwrap_or(rest))
}

/// Replaces Java's escape sequences. Returns `None` if a `\u` is malformed.
fn unescaped(text: &str) -> Option<String> {
    let (mut chars, mut units) = (text.chars(), Vec::new());
    while let Some(first) = chars.next() {
        let c = match (first == '\\').then(|| chars.next()).flatten() {
            None => first,
            Some('t') => '\t',
            Some('n') => '\n',
            Some('r') => '\r',
            Some('f') => '\u{c}',
            Some('u') => {
                units.push(
                    (0..4).try_fold(0, |unit, _| Some(unit * 16 + chars.next()?.to_digit(16)? as u16))?,
                );
                continue;
            }
            Some(other) => other,
        };
        units.extend_from_slice(c.encode_utf16(&mut [0; 2]));
    }
    Some(String::from_utf16_lossy(&units))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn entries(text: &str) -> Vec<String> {
        let all = parse(&Source::of("s", text)).unwrap();
        all.iter().map(|it| format!("{} {}|{}", it.place, it.name, it.value)).collect()
    }

    #[test]
    fn a_file_is_read_as_java_reads_it() {
        let text =
            "\u{feff}# März\r\n a.b = 1 \r\nc.d:x,\\\r\n   y\r\n! no\r\ne.f Zürich\r\na.b=2\r\nhunter2";
        assert_eq!(entries(text), ["s:3 c.d|x,y", "s:6 e.f|Zürich", "s:7 a.b|2", "s:8 hunter2|"]);
        assert_eq!(
            entries("a\\=b\\ c = = d\\:e\rf=C:\\\\g\\\\\rh=\\"),
            ["s:1 a=b c|= d:e", "s:2 f|C:\\g\\", "s:3 h|"]
        );
        assert_eq!(entries("a=1\\\n  # 2\nb=3\\\n\nc=4"), ["s:1 a|1# 2", "s:3 b|3", "s:5 c|4"]);
    }

    #[test]
    fn escapes_count_in_entries_but_not_in_comments() {
        assert_eq!(entries("# C:\\users\\\na=\\uD83D\\uDE00\\u00e4"), ["s:2 a|😀ä"]);
        assert!(parse(&Source::of("s", "\na=C:\\users")).unwrap_err().what.starts_with("s:2: `\\u`"));
    }
}
