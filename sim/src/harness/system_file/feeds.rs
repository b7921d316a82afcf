//! Reads the entries of `feed`, with their samples.

use super::commands::Entry;
use super::file::Feed;
use super::node::Node;
use crate::formats::samples;
use crate::harness::plan::system::{Script, System};
use simulator::base::markers::{LENGTHS, UUID_LENGTH};
use simulator::base::part_name::PartName;
use simulator::history::accounts::external::{RecordId, field_of};
use simulator::language::grammar::step::outline::{
    FedRecords, FeedOutline, HIGHEST_RATE, ID_IN_4_BYTES, ID_IN_8_BYTES, LONGEST_VALUE, LOWEST_RATE,
};
use simulator::language::grammar::words::Table;
use simulator::language::syntax::problem::Problem;
use simulator::language::syntax::source::Source;
use std::io::Read;
use std::path::Path;

/// The ids per second of a topic and of a command. Each call of a command costs a process.
const RATE_OF_TOPIC: f64 = 10.0;
const RATE_OF_COMMAND: f64 = 2.0;

/// `rate` is that of `--rate`, which replaces the file's. Returns the feed, and its command if it has one.
pub(super) fn read(
    name: PartName,
    feed: &Feed,
    rate: Option<u32>,
    node: Node<'_>,
    system: &System,
) -> Result<(FeedOutline, Option<Script>), Problem> {
    let usual = if node.has_command() { RATE_OF_COMMAND } else { RATE_OF_TOPIC };
    if feed.rate.is_some_and(|rate| !(LOWEST_RATE..=HIGHEST_RATE.into()).contains(&rate)) {
        return Err(node
            .at("rate")
            .problem(format!("expected {LOWEST_RATE} to {HIGHEST_RATE} ids a second")));
    }
    let rate = rate.map(f64::from).or(feed.rate).unwrap_or(usual);
    let mut numeric = feed.numeric;
    if node.has_command() {
        node.allow_with_command("a feed with a command", &["numeric", "rate"])?;
        let owner = Path::new("feed").join(name.text());
        let command = Entry { node, run: feed.run.as_deref(), env: &feed.env, owner, part: None };
        return Ok((
            FeedOutline { name, rate, numeric, records: None },
            Some(command.judged_script(system)?),
        ));
    }
    let mut records = FedRecords {
        topic: feed.topic.clone().unwrap_or_else(|| name.to_string()),
        key: feed.key.as_ref().map(|key| key.0.clone()),
        headers: Table(feed.headers.0.iter().map(|(name, value)| (name.clone(), value.0.clone())).collect()),
        values: feed.value.clone(),
        sample: None,
        id: None,
    };
    if let Some(file) = &feed.sample {
        node.allow("a feed with a sample", &["topic", "key", "headers", "sample", "id", "numeric", "rate"])?;
        let id = feed.id.as_ref().map(|id| id.0.as_str());
        add_sample(&node.path(file), id, &mut numeric, &mut records)
            .map_err(|problem| node.at("sample").locate(problem))?;
    } else {
        node.allow(
            "a feed without `sample` and `run`",
            &["topic", "key", "headers", "value", "numeric", "rate"],
        )?;
        if records.values.is_empty() {
            records.values.push(if numeric { r#"{"id":{id}}"# } else { r#"{"id":"{id}"}"# }.to_owned());
        }
    }
    records.check(numeric).map_err(|(key, what)| node.at(key).problem(what))?;
    Ok((FeedOutline { name, rate, numeric, records: Some(records) }, None))
}

/// Returns whether the records of a feed have exactly its id in a part. That is unknown for the value of a sample.
pub(super) fn has_id_in(records: &FedRecords, part: &RecordId) -> bool {
    let is_id =
        |template: &String| ["{id}", "\"{id}\"", ID_IN_4_BYTES, ID_IN_8_BYTES].contains(&template.as_str());
    let has_field = |template: &String, path: &str| {
        let value = template.replace("{id}", "7").replace("{number}", "0").replace("{now}", "0");
        field_of(value.as_bytes(), path).as_deref() == Some("7")
    };
    match part {
        RecordId::Key => records.key.as_ref().is_some_and(is_id),
        RecordId::Header(name) => records.headers.get(name).is_some_and(is_id),
        RecordId::Value => records.values.iter().all(is_id),
        RecordId::Field(path) => records.values.iter().all(|template| has_field(template, path)),
        RecordId::Marker(_) => true,
    }
}

/// Returns the text of a sample, unless it is binary. A Protobuf message often begins with the byte of a line feed.
fn text_of(path: &Path) -> Option<String> {
    let text = Source::read_as(path, "sample", LONGEST_VALUE as u64).ok()?.text.clone();
    let is_binary = text.starts_with('\n')
        || text.contains(|letter: char| letter.is_control() && !"\t\r\n".contains(letter));
    (!is_binary).then_some(text)
}

fn bytes_of(path: &Path) -> Result<Vec<u8>, Problem> {
    let mut bytes = Vec::new();
    let read = std::fs::File::open(path)
        .and_then(|file| file.take(LONGEST_VALUE as u64 + 1).read_to_end(&mut bytes));
    read.map_err(|error| Problem::new(format!("{} cannot be read: {error}", path.display())))?;
    if bytes.is_empty() || bytes.len() > LONGEST_VALUE {
        return Err(Problem::new(format!("{} must have 1 to {LONGEST_VALUE} bytes", path.display())));
    }
    Ok(bytes)
}

/// Returns a text in which `{id}` replaces an id that is so short that it may also be a part of other values.
fn with_short_id(text: &str, id: &str) -> String {
    // A separator with a digit behind it continues a number, a date or a time.
    let continues = |mut next: std::vec::IntoIter<char>| match next.next() {
        Some('.' | ':' | '-') => next.next().is_some_and(|letter| letter.is_ascii_digit()),
        letter => letter.is_some_and(char::is_alphanumeric),
    };
    let mut template = String::new();
    let mut copied = 0;
    for (start, _) in text.match_indices(id) {
        let end = start + id.len();
        let before = Vec::from_iter(text[..start].chars().rev().take(2));
        let after = Vec::from_iter(text[end..].chars().take(2));
        if !continues(before.into_iter()) && !continues(after.into_iter()) {
            template += &text[copied..start];
            template += "{id}";
            copied = end;
        }
    }
    if copied == 0 { text.replace(id, "{id}") } else { template + &text[copied..] }
}

/// Returns whether a sample in JSON has its id outside quotes, where only a number is valid.
fn needs_number(sample: &str, template: &str) -> bool {
    let is_json = |text: &str| serde_json::from_str::<serde::de::IgnoredAny>(text).is_ok();
    is_json(sample) && !is_json(&template.replace("{id}", "a"))
}

/// `is_numeric` becomes true if the sample shows that.
fn add_sample(
    path: &Path,
    id: Option<&str>,
    is_numeric: &mut bool,
    records: &mut FedRecords,
) -> Result<(), Problem> {
    let bytes = match (text_of(path), id) {
        (Some(text), None) => {
            records.values = samples::of_text(&text, path)?;
            return Ok(());
        }
        (Some(text), Some(id)) => {
            // An editor adds the end of the last line, which is no part of the record.
            let text = text.replace("\r\n", "\n").trim_end_matches(['\r', '\n']).to_owned();
            // In a text, an id that is too short for a marker can become longer.
            if !id.is_empty() && text.contains(id) {
                let is_short = id.len() < *LENGTHS.start();
                let template = if is_short { with_short_id(&text, id) } else { text.replace(id, "{id}") };
                *is_numeric |= needs_number(&text, &template);
                if *is_numeric || id.len() == UUID_LENGTH || !LENGTHS.contains(&id.len()) {
                    records.values = vec![template];
                    return Ok(());
                }
            }
            text.into_bytes()
        }
        (None, _) => bytes_of(path)?,
    };
    records.sample = Some(hex::encode(bytes));
    records.id = id.map(str::to_owned);
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_short_id_is_replaced_only_where_it_is_a_whole_value() {
        let cases = [
            (
                r#"{"id": "42", "cents": 4200, "price": 1.42}"#,
                r#"{"id": "{id}", "cents": 4200, "price": 1.42}"#,
                false,
            ),
            (
                r#"{"id": 42, "at": "10:42:00", "url": "/a/42"}"#,
                r#"{"id": {id}, "at": "10:42:00", "url": "/a/{id}"}"#,
                true,
            ),
            ("order-42;142", "order-{id};142", false),
            ("ORD42", "ORD{id}", false),
        ];
        for (sample, template, is_number) in cases {
            assert_eq!(with_short_id(sample, "42"), template);
            assert_eq!(needs_number(sample, template), is_number, "{sample}");
        }
    }
}
