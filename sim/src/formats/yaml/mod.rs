//! Reads YAML documents into trees that know their lines, with aliases and merge keys resolved.
//!
//! Every scalar stays text, because Kafka parses the values of its settings itself. `typed` reads a tree into a type.

pub mod tree;
mod typed;

use super::budget::Budget;
use super::properties::{Place, plain_text};
use super::yaml::tree::{BYTES_PER_MAP, Value, Yaml};
use kafka::collections::SortedMap;
use saphyr_parser::{Event, Parser, ScalarStyle, Tag};
use simulator::language::syntax::problem::Problem;
use simulator::language::syntax::source::Source;
use std::borrow::Cow;
use std::sync::Arc;

/// The deepest nesting of lists and maps, including what aliases add.
const DEEPEST: usize = 100;
/// The most lines of a file that are indented to make it valid. The file is parsed again for each.
const MOST_LOOSE_LINES: usize = 100;

/// What it means if a map has a key twice.
#[derive(Copy, Clone, PartialEq, Eq)]
pub enum Repeated {
    /// The last of two plain values counts, as in a file with settings.
    LastCounts,
    Refused,
}

/// Builds a map from its keys and values, which alternate in `children`.
fn map(children: Vec<Yaml>, repeated: Repeated) -> Result<Value, Problem> {
    let (mut entries, mut merged) = (SortedMap::new(), Vec::new());
    let mut children = children.into_iter();
    while let Some((key, value)) = children.next().zip(children.next()) {
        let name = key.text().unwrap_or_default().to_owned();
        if name == "<<" {
            merged.push(value);
            continue;
        }
        let rank = entries.len();
        let earlier: Option<Yaml> = entries.insert(name, Yaml { place: key.place.clone(), rank, ..value });
        // Two services with one name are always a mistake, which loses a broker.
        if let Some(earlier) =
            earlier.filter(|earlier| repeated == Repeated::Refused || earlier.entries().next().is_some())
        {
            return Err(key.place.problem(format!("this key is already in line {}", earlier.place.line)));
        }
    }
    for (name, value) in merged.iter().flat_map(Yaml::items).flat_map(Yaml::entries) {
        entries.entry(name.to_owned()).or_insert_with(|| value.clone());
    }
    Ok(Value::Map(entries))
}

/// A list or a map whose end has not been read yet.
struct Open {
    place: Place,
    anchor: usize,
    tag: Option<Tag>,
    children: Vec<Yaml>,
}

/// Indents the lines between brackets that stand in or before the column of their key. YAML 1.2 forbids those, but
/// Compose and Kubernetes accept them, and a closing bracket is often written so.
fn with_loose_lines_indented<'a>(text: &'a str, budget: &Budget) -> Cow<'a, str> {
    let loose_line = |text: &str| {
        let error = Parser::new_from_str(text).find_map(Result::err)?;
        let is_loose =
            ["invalid indentation", "invalid indentation in flow construct"].contains(&error.info());
        is_loose.then(|| error.marker().line())
    };
    let mut indented = Cow::Borrowed(text);
    for _ in 0..MOST_LOOSE_LINES {
        let Some(number) = loose_line(&indented) else { return indented };
        if !budget.allows(text.len()) {
            break;
        }
        let earlier = || indented.split_inclusive('\n').take(number - 1);
        let start = earlier().map(str::len).sum();
        let deepest = earlier().map(|line| line.find(|letter| !" -".contains(letter)).unwrap_or(0)).max();
        indented.to_mut().insert_str(start, &" ".repeat(deepest.unwrap_or(0) + 1));
    }
    Cow::Borrowed(text)
}

/// Parses all documents of a file, except empty ones.
pub fn parse(source: &Source, repeated: Repeated, budget: &Budget) -> Result<Vec<Yaml>, Problem> {
    let (text, file) = (plain_text(source), Arc::from(source.name.as_str()));
    let line = |line| Place { file: Arc::clone(&file), line };
    let (mut documents, mut open) = (Vec::new(), Vec::<Open>::new());
    let mut anchors = SortedMap::<usize, Yaml>::new();
    for event in Parser::new_from_str(&with_loose_lines_indented(&text, budget)) {
        let (event, span) = event.map_err(|error| {
            line(error.marker().line()).problem(format!("this is not valid YAML: {}", error.info()))
        })?;
        let place = line(span.start.line());
        let too_deep = || place.problem(format!("the YAML is nested more than {DEEPEST} levels deep"));
        budget.spend(
            if matches!(event, Event::MappingStart(..)) { BYTES_PER_MAP } else { size_of::<Yaml>() },
            &place,
        )?;
        let copy = |original: &Yaml, level: usize| {
            let (bytes, depth) = original.size();
            budget.spend(bytes, &place)?;
            if level + depth > DEEPEST { Err(too_deep()) } else { Ok(original.clone()) }
        };
        let (complete, anchor) = match event {
            Event::SequenceStart(..) | Event::MappingStart(..) if open.len() == DEEPEST => {
                return Err(too_deep());
            }
            Event::SequenceStart(anchor, tag) | Event::MappingStart(anchor, tag) => {
                open.push(Open {
                    place: place.clone(),
                    anchor,
                    tag: tag.map(Cow::into_owned),
                    children: Vec::new(),
                });
                continue;
            }
            Event::SequenceEnd | Event::MappingEnd => {
                let Open { place, anchor, tag, children } = open.pop().expect("each end follows a start");
                let is_map = matches!(event, Event::MappingEnd);
                let value = if is_map { map(children, repeated)? } else { Value::List(children) };
                (Yaml::tagged(value, tag.as_ref(), place), anchor)
            }
            Event::Scalar(text, style, anchor, tag) => {
                let is_null = style == ScalarStyle::Plain && matches!(&*text, "" | "~" | "null");
                let value = if is_null { Value::Null } else { Value::Text(text.into_owned()) };
                (Yaml::tagged(value, tag.as_deref(), place.clone()), anchor)
            }
            Event::Alias(anchor) => {
                let original = anchors.get(&anchor);
                (
                    copy(
                        original.ok_or_else(|| place.problem("this alias is inside its own anchor"))?,
                        open.len(),
                    )?,
                    0,
                )
            }
            _ => continue,
        };
        // The parser numbers the anchors from 1.
        if anchor > 0 {
            anchors.insert(anchor, copy(&complete, 0)?);
        }
        match open.last_mut() {
            Some(parent) => parent.children.push(complete),
            None if complete.is_null() => {}
            None => documents.push(complete),
        }
    }
    Ok(documents)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn read(text: &str) -> Result<Vec<Yaml>, String> {
        parse(&Source::of("y", text), Repeated::LastCounts, &Budget::default())
            .map_err(|problem| problem.what)
    }

    #[test]
    fn own_keys_override_merged_ones_and_earlier_merges_later_ones() {
        let all =
            read("---\n---\na: &a {x: 1, y: 1}\nb: &b {y: 2, z: 2}\nc:\n  x: 03\n  <<: [*a, *b]\n").unwrap();
        let entries = all[0].get("c").unwrap().entries();
        let entries = entries.map(|(key, value)| format!("{} {key}={}", value.place, value.as_setting()));
        assert_eq!(Vec::from_iter(entries), ["y:6 x=03", "y:3 y=1", "y:4 z=2"]);
    }

    #[test]
    fn lines_between_brackets_need_no_indentation() {
        let all = read("a:\n  - b: [\n      1,\n    2,\n    ]\n    c: {\nx: 1\n}\nd: |\n  }\n").unwrap();
        let item = &all[0].get("a").unwrap().items()[0];
        assert_eq!(
            (item.get("b").unwrap().as_setting(), item.text_at(&["c", "x"])),
            ("1,2".to_owned(), Some("1"))
        );
        assert_eq!(all[0].text_at(&["d"]), Some("}\n"));
        assert!(read("a: [1,\nb: 2\nc: 3\n").is_err());
    }

    #[test]
    fn aliases_cannot_exhaust_the_memory_or_the_stack() {
        let levels = |count: usize, width: usize| -> String {
            let level =
                |n: usize| format!("a{n}: &a{n} [{}]\n", vec![format!("*a{}", n - 1); width].join(","));
            format!("a0: &a0 {}\n{}", "x".repeat(1000), (1..count).map(level).collect::<String>())
        };
        assert!(read(&levels(30, 10)).unwrap_err().contains("the files expand"));
        assert!(read(&levels(200, 1)).unwrap_err().contains("levels deep"));
        assert!(read("a: &a [*a]").is_err());
        assert_eq!(read("a:\n  b: 1\na:\n  b: 2").unwrap_err(), "y:3: this key is already in line 1");
    }
}
