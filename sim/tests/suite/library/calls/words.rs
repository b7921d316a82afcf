//! Reads the arguments of calls, and writes their results as the recorder does.

use std::fmt::Display;
use std::time::Duration;
use trial::clients::{ConsumerRecord, Error};

pub const OK: &str = "ok";

/// The result of a client that cannot be created. The library has one kind of error for all reasons.
pub const REFUSED: &str = "refused";

/// A later timestamp is from a clock, and differs between runs.
const LAST_FIXED_TIMESTAMP: i64 = 1_000_000;

const LONGEST_SHOWN_VALUE: usize = 24;

pub fn key(pair: &str) -> &str {
    pair.split_once('=').map_or(pair, |(key, _)| key)
}

pub fn value(pair: &str) -> &str {
    pair.split_once('=').expect("a key and a value").1
}

pub fn duration(word: &str) -> Duration {
    let number = word.trim_end_matches(['m', 's']).parse().expect("a duration");
    if word.ends_with("ms") { Duration::from_millis(number) } else { Duration::from_secs(number) }
}

pub fn offsets<'a>(pairs: &[&'a str]) -> Vec<(&'a str, i64)> {
    pairs.iter().map(|pair| (key(pair), value(pair).parse().expect("an offset"))).collect()
}

/// Returns the items in their order, or `none`.
pub fn list(items: impl IntoIterator<Item: Display>) -> String {
    let items: Vec<String> = items.into_iter().map(|item| item.to_string()).collect();
    if items.is_empty() { "none".to_owned() } else { items.join(" ") }
}

pub fn sorted(items: impl IntoIterator<Item: Display>) -> String {
    let mut items: Vec<String> = items.into_iter().map(|item| item.to_string()).collect();
    items.sort();
    list(items)
}

pub fn pairs<K: Display, V: Display>(map: impl IntoIterator<Item = (K, V)>) -> String {
    sorted(map.into_iter().map(|(key, value)| format!("{key}={value}")))
}

/// Returns the records by partition, because the order of partitions depends on timing.
pub fn records(mut records: Vec<ConsumerRecord>) -> String {
    records.sort_by_key(ConsumerRecord::partition);
    list(records.iter().map(record))
}

fn record(record: &ConsumerRecord) -> String {
    let value = match record.value().len() {
        _ if record.is_tombstone() => "null".to_owned(),
        length if length > LONGEST_SHOWN_VALUE => format!("{length}B"),
        _ => record.text(),
    };
    let mut parts = vec![format!("{}@{}={value}", record.partition(), record.offset())];
    parts.extend(record.key().map(|key| format!("key={}", String::from_utf8_lossy(key))));
    parts.extend(
        (record.timestamp() <= LAST_FIXED_TIMESTAMP).then(|| format!("timestamp={}", record.timestamp())),
    );
    for (name, value) in record.headers() {
        parts.push(format!("header={name}:{}", String::from_utf8_lossy(value)));
    }
    parts.extend(record.delivery_count().map(|count| format!("delivery={count}")));
    parts.join(",")
}

pub fn result(result: Result<String, Error>) -> String {
    result.unwrap_or_else(|error| error.class().to_owned())
}

/// Returns whether a result is the recorded one. An [`Error`] has no cause, and no subclass of `TimeoutException`.
pub fn agree(result: &str, recorded: &str) -> bool {
    if result == REFUSED {
        return recorded.ends_with("Exception");
    }
    let (first, rest) = recorded.split_at(recorded.find(' ').unwrap_or(recorded.len()));
    let first = match first {
        "BufferExhaustedException" => "TimeoutException",
        wrapper if wrapper.starts_with("KafkaException/") => "KafkaException",
        other => other,
    };
    result.strip_prefix(first) == Some(rest)
}
