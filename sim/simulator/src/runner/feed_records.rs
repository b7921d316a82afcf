//! The records of each feed: their ids, keys, values and headers.

use crate::base::iso_date;
use crate::base::numeric_markers::encodings;
use crate::history::accounts::external::RecordId;
use crate::language::grammar::step::Service;
use crate::language::grammar::step::outline::{FeedOutline, ID_IN_4_BYTES, ID_IN_8_BYTES, Rate};
use crate::language::grammar::step::service::fill_in;
use bytes::Bytes;
use kafka::command::ProducerRecord;
use kafka::ids::Topic;
use kafka::time::Timestamp;
use memchr::memmem;

/// The number of different keys if the key is not the record's id.
const KEYS: u64 = 10;

/// The records that one feed writes to its topic.
pub(super) struct Series {
    pub topic: Topic,
    pub rate: Rate,
    form: Form,
}

enum Form {
    /// The ids are `prefix-0`, `prefix-1` and so on, in one part of the record.
    Numbered { prefix: String, record_id: RecordId, templates: Vec<String> },
    /// The ids are markers. `position` is that of the feed in its system.
    Marked { feed: FeedOutline, position: usize, sample: Option<Vec<u8>> },
}

fn in_turn(templates: &[String], number: u64) -> &str {
    &templates[(number % templates.len() as u64) as usize]
}

impl Series {
    pub fn all_of(service: &Service) -> Vec<Series> {
        let mut all = Vec::new();
        let Some(system) = &service.system else {
            let topics = service.fed();
            for topic in &topics {
                // The ids of `orders` are `order-0`, `order-1` and so on, unless a topic `order` is fed too.
                let singular =
                    topic.name().strip_suffix('s').filter(|it| !it.is_empty() && !it.ends_with('s'));
                let prefix = singular.filter(|it| topics.iter().all(|other| other.name() != *it));
                let form = Form::Numbered {
                    prefix: prefix.unwrap_or(topic.name()).to_owned(),
                    record_id: service.record_id(),
                    templates: service.templates(),
                };
                all.push(Series { topic: *topic, rate: Rate::per_second(service.rate().into()), form });
            }
            return all;
        };
        for (position, feed) in system.feeds.iter().enumerate() {
            if let (Some(topic), Some(records)) = (feed.topic(), &feed.records) {
                let form = Form::Marked { feed: feed.clone(), position, sample: records.sample_bytes() };
                all.push(Series { topic, rate: feed.pace(), form });
            }
        }
        all
    }

    pub fn record(&self, number: u64, now: Timestamp) -> ProducerRecord {
        match &self.form {
            Form::Numbered { prefix, record_id, templates } => {
                let id = format!("{prefix}-{number}");
                let value = Some(Bytes::from(fill_in(in_turn(templates, number), &id, number)));
                let key = Some(Bytes::from(format!("key-{}", number % KEYS)));
                match record_id {
                    RecordId::Key => ProducerRecord { key: Some(id.into()), value, headers: Vec::new() },
                    RecordId::Header(name) => {
                        ProducerRecord { key, value, headers: vec![(name.clone(), Some(id.into()))] }
                    }
                    _ => ProducerRecord { key, value, headers: Vec::new() },
                }
            }
            Form::Marked { feed, position, sample } => {
                let records = feed.records.as_ref().expect("the feed writes records");
                let id = feed.id(*position, number);
                let filled = |template: &str| filled(template, &id, number, now);
                let value = match sample {
                    Some(sample) => with_id(sample, records.id.as_deref(), &id, feed.numeric),
                    None => filled(in_turn(&records.values, number)),
                };
                ProducerRecord {
                    key: records.key.as_deref().map(filled),
                    value: Some(value),
                    headers: records
                        .headers
                        .0
                        .iter()
                        .map(|(name, value)| (name.clone(), Some(filled(value))))
                        .collect(),
                }
            }
        }
    }
}

fn as_number(id: &str) -> u32 {
    id.parse().expect("validation has checked that the feed's ids are numbers")
}

fn filled(template: &str, id: &str, number: u64, now: Timestamp) -> Bytes {
    match template {
        ID_IN_4_BYTES => Bytes::copy_from_slice(&as_number(id).to_be_bytes()),
        ID_IN_8_BYTES => Bytes::copy_from_slice(&u64::from(as_number(id)).to_be_bytes()),
        _ => {
            let mut text = fill_in(template, id, number);
            if text.contains("{now") {
                for (placeholder, value) in iso_date::placeholders(now) {
                    text = text.replace(placeholder, &value);
                }
            }
            text.into()
        }
    }
}

/// Returns a sample in which `id` replaces each occurrence of `original`, which has the same length.
fn with_id(sample: &[u8], original: Option<&str>, id: &str, is_numeric: bool) -> Bytes {
    let forms =
        |id: &str| if is_numeric { encodings(as_number(id)).to_vec() } else { vec![id.as_bytes().to_vec()] };
    let mut bytes = sample.to_vec();
    for (old, new) in original.map(forms).into_iter().flatten().zip(forms(id)) {
        for start in memmem::find_iter(sample, &old) {
            bytes[start..start + new.len()].copy_from_slice(&new);
        }
    }
    bytes.into()
}
