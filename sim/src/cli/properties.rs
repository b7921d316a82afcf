//! Reads Java properties files, such as `server.properties`. They often hold passwords, so no message quotes a line.

use crate::scenarios::given::Given;
use crate::scenarios::problem::Problem;
use crate::scenarios::source::Source;
use java_properties::{LineContent, PropertiesIter};
use std::path::Path;

/// The largest size of a properties file, in bytes.
const LARGEST: u64 = 1_000_000;

/// One entry of a properties file.
pub struct Property {
    pub name: String,
    pub value: String,
    /// The file and the line, as `file:line`.
    pub place: String,
}

impl Property {
    /// Returns whether the name has the form of a setting's name. Any other text may be part of a password.
    pub fn has_plain_name(&self) -> bool {
        let is_allowed =
            |c: char| c.is_ascii_lowercase() || c.is_ascii_digit() || matches!(c, '.' | '-' | '_');
        self.name.contains('.') && self.name.chars().all(is_allowed)
            || matches!(&*self.name, "acks" | "retries" | "listeners")
    }
}

/// Reads a properties file. As in Java, the last of several entries with one name counts.
pub fn read(path: &Path) -> Result<Vec<Property>, Problem> {
    // ISO 8859-1 is the standard encoding of Java's properties files.
    let latin_1 = |bytes: &[u8]| bytes.iter().copied().map(char::from).collect();
    parse(&*Source::read_with(path, "properties", LARGEST, Some(latin_1))?)
}

/// Reads a properties file in which every entry must be a setting.
pub fn read_settings(path: &Path) -> Result<Vec<Given>, Problem> {
    let setting = |property: Property| match property.has_plain_name() {
        true => Ok((property.name, property.value)),
        false => Err(Problem::new(format!("{}: this line is not a setting", property.place))
            .help("expected NAME=VALUE")),
    };
    read(path)?.into_iter().map(setting).collect()
}

fn parse(source: &Source) -> Result<Vec<Property>, Problem> {
    // The parser reads ISO 8859-1 with escapes, as Java does. It gets every other character as an escape.
    let escaped =
        |unit: u16| if unit < 128 { char::from(unit as u8).to_string() } else { format!("\\u{unit:04x}") };
    let text: String = source
        .text
        .replace('\u{a0}', " ")
        .chars()
        .map(|c| escaped(u16::try_from(c).unwrap_or(0xfffd)))
        .collect();
    let mut all = std::collections::BTreeMap::new();
    for line in PropertiesIter::new(text.as_bytes()) {
        let line = line.map_err(|error| {
            let place = error.line_number().map_or(String::new(), |line| format!(":{line}"));
            Problem::new(format!("{}{place}: this is not a valid properties file", source.name))
                .help("expected NAME=VALUE, with `\\u` only before four hexadecimal digits")
        })?;
        let number = line.line_number();
        if let LineContent::KVPair(name, value) = line.consume_content() {
            let (name, value) = (name.trim().to_owned(), value.trim().to_owned());
            all.insert(
                name.clone(),
                (number, Property { name, value, place: format!("{}:{number}", source.name) }),
            );
        }
    }
    let mut all: Vec<(usize, Property)> = all.into_values().collect();
    all.sort_by_key(|(line, _)| *line);
    Ok(all.into_iter().map(|(_, property)| property).collect())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_file_is_read_as_java_reads_it() {
        let text =
            "\u{feff}# März\r\n a.b = 1 \r\nc.d:x,\\\r\n   y\r\n! no\r\ne.f Zürich\r\na.b=2\r\nhunter2";
        let all = parse(&Source::of("s", text)).unwrap();
        let all: Vec<_> =
            all.iter().map(|it| (&*it.name, &*it.value, &*it.place, it.has_plain_name())).collect();
        assert_eq!(
            all,
            [
                ("c.d", "x,y", "s:3", true),
                ("e.f", "Zürich", "s:6", true),
                ("a.b", "2", "s:7", true),
                ("hunter2", "", "s:8", false)
            ]
        );
    }
}
