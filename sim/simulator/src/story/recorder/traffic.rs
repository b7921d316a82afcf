//! Counts the ordinary traffic of real clients between two lines of the story.

use super::selection::is_auxiliary;
use crate::base::layout::counted;
use kafka::collections::SortedMap;
use kafka::ids::Topic;
use kafka::log::batch::RecordBatch;
use kafka::log::records::ControlRecord;
use kafka::time::Time;

/// The most topics that are named in one list.
const MOST_TOPICS: usize = 4;

#[derive(Clone, Default, Debug)]
pub(super) struct Traffic {
    /// The times of the first and the last event that was counted.
    pub first: Time,
    pub last: Time,
    /// The number of records that leaders have appended for real clients, by topic.
    written: SortedMap<Topic, u64>,
    /// The number of records in the responses to real clients' Fetch requests, by topic.
    fetched: SortedMap<Topic, u64>,
    pub offset_commits: u64,
    /// The number of committed transactions.
    pub transactions: u64,
    /// The number of transactional ids that were assigned their first producer id.
    pub transactional_ids: u64,
}

impl Traffic {
    pub fn starting_at(first: Time) -> Traffic {
        Traffic { first, ..Traffic::default() }
    }

    pub fn on_append(&mut self, topic: Topic, records: u64) {
        *self.written.entry(topic).or_default() += records;
    }

    pub fn on_fetch(&mut self, topic: Topic, batches: &[RecordBatch]) {
        let data = batches.iter().filter(|batch| ControlRecord::of(batch).is_none());
        let records: u64 = data.map(|batch| batch.header.records_count.max(0) as u64).sum();
        if records > 0 {
            *self.fetched.entry(topic).or_default() += records;
        }
    }

    /// Describes the traffic, or returns `None` if there was none.
    pub fn in_words(&self) -> Option<String> {
        let records = |verb: &str, preposition: &str, by_topic: &SortedMap<Topic, u64>| {
            let records = counted(by_topic.values().sum(), "record", "records");
            (!by_topic.is_empty()).then(|| format!("{verb} {records} {preposition} {}", topics(by_topic)))
        };
        let parts = [
            records("write", "to", &self.written),
            records("fetch", "from", &self.fetched),
            (self.offset_commits > 0)
                .then(|| format!("make {}", counted(self.offset_commits, "offset commit", "offset commits"))),
            (self.transactional_ids > 0).then(|| {
                format!(
                    "register {}",
                    counted(self.transactional_ids, "transactional id", "transactional ids")
                )
            }),
            (self.transactions > 0)
                .then(|| format!("commit {}", counted(self.transactions, "transaction", "transactions"))),
        ];
        let parts: Vec<String> = parts.into_iter().flatten().collect();
        let when = match (self.first.millis(), self.last.millis()) {
            (first, last) if first == last => format!("at {first} ms"),
            (first, last) => format!("from {first} to {last} ms"),
        };
        (!parts.is_empty()).then(|| format!("{} ({when})", parts.join("; ")))
    }
}

/// Names the first of the application's own topics, and counts the other topics.
fn topics(by_topic: &SortedMap<Topic, u64>) -> String {
    let own = by_topic.keys().filter(|topic| by_topic.len() == 1 || !is_auxiliary(**topic));
    let named: Vec<&str> = own.take(MOST_TOPICS).map(|topic| topic.name()).collect();
    match (by_topic.len() - named.len()) as u64 {
        0 => named.join(", "),
        others if named.is_empty() => format!("{others} internal topics"),
        others => format!("{} and {}", named.join(", "), counted(others, "other topic", "other topics")),
    }
}
