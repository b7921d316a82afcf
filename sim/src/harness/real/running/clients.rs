//! What the drivers of the clients have reported.

use crate::harness::run_history::facts::{Consumed, Read};
use kafka::collections::{SortedMap, SortedSet};
use kafka::ids::{NodeId, TopicPartition};
use kafka::time::{Micros, Time};
use serde::Deserialize;
use serde_json::Value;
use simulator::language::grammar::words::Partition;
use std::collections::VecDeque;

/// A line of a driver.
#[derive(Deserialize)]
#[serde(tag = "event", rename_all = "snake_case")]
pub(super) enum DriverEvent {
    Acked {
        id: usize,
        partition: i32,
        offset: i64,
    },
    Failed {
        id: usize,
        error: String,
    },
    Returned(Returned),
    Read(ConsumedRecord),
    Processed {
        #[serde(flatten)]
        record: ConsumedRecord,
        key: Option<String>,
    },
    Owns {
        partitions: Vec<Partition>,
        is_assignment: bool,
    },
    /// A share consumer has got a record.
    Delivered {
        partition: Partition,
        offset: i64,
        is_rejected: bool,
    },
    /// An exception or a record of `dies_on` ends the process of a consumer.
    Dies,
    /// The application of a consumer does not catch this exception of `poll`.
    Uncaught {
        exception: String,
    },
    /// The application of a consumer has ended, and its process waits for a further step.
    Ended,
    /// A consumer uses the producer of its `transform`.
    Uses(Usage),
    Crashed {
        message: String,
    },
}

#[derive(Deserialize)]
pub(super) struct ConsumedRecord {
    partition: Partition,
    offset: i64,
    name: Option<String>,
    number: Option<i64>,
}

impl From<ConsumedRecord> for Read {
    fn from(ConsumedRecord { partition, offset, name, number }: ConsumedRecord) -> Read {
        Read { partition: partition.0, offset, name, number }
    }
}

#[derive(Deserialize)]
#[serde(tag = "method", rename_all = "camelCase")]
pub(crate) enum Usage {
    Send { key: Option<String>, value: String },
    Flush,
    InitTransactions,
    BeginTransaction,
    SendOffsetsToTransaction { arguments: Value },
    AbortTransaction,
}

/// The end of a transactional call, an admin command, or a question to a consumer.
#[derive(Clone, Deserialize)]
pub(crate) struct Returned {
    id: u64,
    pub error: Option<String>,
    #[serde(default)]
    pub result: Value,
}

impl Returned {
    /// Says how an admin command has ended, unless it was `refused` with that error, or has succeeded as expected.
    pub fn complaint(&self, refused: Option<&str>) -> Option<String> {
        match self.error.as_deref() {
            error if error == refused => None,
            Some(error) => Some(format!("the admin command was refused with {error}")),
            None => Some("the admin command has succeeded".to_owned()),
        }
    }
}

pub(crate) struct Sent {
    pub producer: NodeId,
    /// Its number is unknown until the acknowledgement, if the producer chooses it.
    pub partition: TopicPartition,
    pub name: Option<String>,
    /// The bytes with which only this record's value begins. A tombstone has none.
    pub prefix: Option<Vec<u8>>,
    pub has_key: bool,
    pub at: Time,
    pub result: SendResult,
    /// When the result has arrived, or the producer has ended without one.
    pub waited_until: Option<Time>,
    /// Whether an operator has deleted the record or its topic.
    pub is_deleted: bool,
}

#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) enum SendResult {
    Open,
    /// With `acks=0` there is no offset.
    Acked(Option<i64>),
    Failed(String),
}

impl Sent {
    pub fn wait(&self, now: Time) -> Micros {
        self.waited_until.unwrap_or(now).since(self.at)
    }
}

pub(crate) struct Delivery {
    pub consumer: NodeId,
    pub partition: TopicPartition,
    pub offset: i64,
    pub is_rejected: bool,
}

#[derive(Default)]
pub(crate) struct Clients {
    /// The id of a record is its position here.
    pub sent: Vec<Sent>,
    by_name: SortedMap<String, usize>,
    pub returned: SortedMap<u64, Returned>,
    pub consumers: SortedMap<NodeId, Consumed>,
    /// The consumers that have read each named record.
    pub readers: SortedMap<String, SortedSet<NodeId>>,
    /// The consumer of each time that a named record was processed, by its key or else its value.
    pub processed: SortedMap<String, Vec<NodeId>>,
    pub deliveries: Vec<Delivery>,
    /// The consumers that have died, and have not been started again.
    pub deaths: VecDeque<(NodeId, Time)>,
    /// The class of the first exception from `poll` that each consumer's application has not caught.
    pub uncaught: SortedMap<NodeId, String>,
    /// The running consumers whose application has ended.
    pub ended: SortedSet<NodeId>,
    /// What consumers have asked of their producers, and those have not got yet.
    pub usages: Vec<(NodeId, Usage)>,
}

impl Clients {
    /// Returns the id of the record.
    pub fn add(&mut self, sent: Sent) -> usize {
        let id = self.sent.len();
        if let Some(name) = &sent.name {
            self.by_name.insert(name.clone(), id);
        }
        self.sent.push(sent);
        id
    }

    pub fn result_of(&self, name: &str) -> &SendResult {
        self.by_name.get(name).map_or(&SendResult::Open, |id| &self.sent[*id].result)
    }

    /// # Errors
    /// The exception with which the driver has ended.
    pub(super) fn on_report(&mut self, node: NodeId, report: DriverEvent, now: Time) -> Result<(), String> {
        match report {
            DriverEvent::Acked { id, partition, offset } => {
                self.sent[id].partition.partition = partition;
                self.complete(id, SendResult::Acked(Some(offset).filter(|offset| *offset >= 0)), now);
            }
            DriverEvent::Failed { id, error } => self.complete(id, SendResult::Failed(error), now),
            DriverEvent::Returned(returned) => _ = self.returned.insert(returned.id, returned),
            DriverEvent::Read(record) => {
                if let Some(name) = &record.name {
                    self.readers.entry(name.clone()).or_default().insert(node);
                }
                self.consumers.entry(node).or_default().reads.push(record.into());
            }
            DriverEvent::Processed { record, key } => {
                if record.name.is_some() {
                    self.processed.entry(key.unwrap_or_default()).or_default().push(node);
                }
                self.consumers.entry(node).or_default().processed.push(record.into());
            }
            DriverEvent::Owns { partitions, is_assignment } => {
                let consumer = self.consumers.entry(node).or_default();
                consumer.owned = partitions.into_iter().map(|partition| partition.0).collect();
                if is_assignment {
                    consumer.assigned_at = Some(now);
                }
            }
            DriverEvent::Delivered { partition, offset, is_rejected } => {
                self.deliveries.push(Delivery {
                    consumer: node,
                    partition: partition.0,
                    offset,
                    is_rejected,
                });
            }
            DriverEvent::Dies => self.deaths.push_back((node, now)),
            DriverEvent::Uncaught { exception } => _ = self.uncaught.entry(node).or_insert(exception),
            DriverEvent::Ended => _ = self.ended.insert(node),
            DriverEvent::Uses(usage) => self.usages.push((node, usage)),
            DriverEvent::Crashed { message } => return Err(message),
        }
        Ok(())
    }

    fn complete(&mut self, id: usize, result: SendResult, now: Time) {
        // A `send()` that has thrown can still call its callback. As in Trial, the first result counts.
        if self.sent[id].result != SendResult::Open {
            return;
        }
        self.sent[id].result = result;
        self.sent[id].waited_until = Some(now);
    }

    pub(super) fn on_end_of_process(&mut self, node: NodeId, now: Time) {
        self.ended.remove(&node);
        if let Some(consumer) = self.consumers.get_mut(&node) {
            consumer.owned.clear();
            consumer.reads_of_ended_processes = consumer.reads.len();
        }
        for sent in self.sent.iter_mut().filter(|sent| sent.producer == node) {
            sent.waited_until.get_or_insert(now);
        }
    }
}
