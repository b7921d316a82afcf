//! Counts the ordinary traffic of real clients between two lines of the story.

use crate::observers::trace::layout::{counted, few};
use kafka::ids::Topic;
use kafka::log::batch::RecordBatch;
use kafka::log::records::ControlRecord;
use kafka::time::Time;
use std::collections::BTreeMap;

#[derive(Clone, Default, Debug)]
pub(super) struct Traffic {
    /// The times of the first and the last event that was counted.
    pub first: Time,
    pub last: Time,
    /// The number of records that leaders have appended for real clients, by topic.
    written: BTreeMap<Topic, u64>,
    /// The number of records in the responses to real clients' Fetch requests, by topic.
    fetched: BTreeMap<Topic, u64>,
    pub offset_commits: u64,
    /// The number of committed transactions.
    pub transactions: u64,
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
        let records = |verb: &str, preposition: &str, by_topic: &BTreeMap<Topic, u64>| {
            let topics: Vec<&str> = by_topic.keys().map(|topic| topic.name()).collect();
            let records = counted(by_topic.values().sum(), "record", "records");
            (!topics.is_empty()).then(|| format!("{verb} {records} {preposition} {}", few(&topics, ", ")))
        };
        let parts = [
            records("write", "to", &self.written),
            records("fetch", "from", &self.fetched),
            (self.offset_commits > 0)
                .then(|| format!("make {}", counted(self.offset_commits, "offset commit", "offset commits"))),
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
