//! Tracks the records that a scenario's applications send and read, so that scenario conditions can look them up.
//!
//! A record is looked up by its name, which is the value that the scenario file gives it. Records with
//! simulator-generated values, such as those of a `workload` step, have no names and are only counted. Whether a record
//! was acknowledged or failed is stored separately, in [`crate::history::accounts::ledger`].

use super::calls::Calls;
use super::key_readers::KeyReaders;
use super::record_styles::{StyleId, Styles};
use crate::base::nodes::Nodes;
use crate::base::record_name::{self, RecordName};
use crate::history::accounts::audit::NeverSent;
use crate::history::accounts::ledger::{Ledger, Outcome};
use crate::simulation::World;
use bytes::Bytes;
use kafka::collections::{SortedMap, SortedSet};
use kafka::command::{ClientError, Delivery, NodeCommand, ProducerRecord, SendId};
use kafka::consumer::work::RecordRange;
use kafka::era::Era;
use kafka::ids::{NodeId, Offset, TopicPartition};
use kafka::log::batch::RecordBatch;
use kafka::time::{Time, Timestamp};
use std::sync::Arc;

/// The outcome of sending a record whose value the scenario file gives, as the producer's application sees it.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum SendResult {
    /// The producer has not yet reported the record to its application, either as acknowledged or as failed.
    Open,
    /// The producer reported the record to its application as acknowledged. The value is the time of that report.
    Acked(Time),
    /// The producer reported the record to its application as failed. The values are the time of that report and the
    /// error.
    Failed(Time, ClientError),
}

/// Records that an application passed to its producer in one command, and whose values are written in the scenario
/// file.
#[derive(Clone, Debug)]
struct Named {
    by: NodeId,
    /// The partition to which the application sent the records, or a placeholder if the producer chooses the partition.
    partition: TopicPartition,
    records: Vec<ProducerRecord>,
    timestamp: Option<Timestamp>,
    values: Vec<String>,
}

/// How often the applications of a group have processed a record.
#[derive(Copy, Clone, Default, Debug)]
struct Done {
    /// The number of times in applications that do not detect repetitions.
    times: usize,
    /// Whether an application with `once_per_key` has processed it. Those share one table.
    is_in_table: bool,
}

/// A group of records that a simulated application passes to its producer at one time.
#[derive(Clone, Debug)]
pub enum Payload {
    /// Records whose values are written in the scenario file. Each value also serves as the record's name in scenario
    /// conditions and in printed output.
    Named(Vec<String>),
    /// Records with simulator-generated values. A scenario cannot refer to these records individually. The fields are
    /// the number of records and the size of each value in bytes. Size 0 means tombstones.
    Filler(u64, u32),
}

/// All records that applications passed to their producers during a run.
#[derive(Clone, Default, Debug)]
pub struct Sends {
    sent: u64,
    /// The sent records whose values are written in the scenario file, grouped by the command that passed them to a
    /// producer. Records that are resent move to the entry of the new command.
    named: SortedMap<SendId, Named>,
    /// Maps each record value that is written in the scenario file to the id of the latest command that sent the
    /// record.
    by_name: SortedMap<String, SendId>,
    read: SortedSet<(String, NodeId)>,
    /// The value and the key of each consumed record, by partition and offset. Either identifies the record when
    /// counting how many times it was processed.
    labels: SortedMap<(TopicPartition, Offset), Vec<String>>,
    /// How often the applications of each group have processed the records with a value or a key.
    done: SortedMap<(Arc<str>, String), Done>,
    batches: SortedMap<String, Vec<String>>,
    filler: u64,
    /// The number of records with simulator-generated values that scenario steps have passed to each producer.
    fillers: SortedMap<NodeId, u64>,
    /// The latest transactional calls, such as `commitTransaction`, that applications made on each producer, with their
    /// results.
    pub calls: Calls,
    /// The timestamps, keys and tombstones that producers give their records, as set by a scenario's `records` steps.
    pub styles: Styles,
    /// Readers that find the last record with a given key in a replica's log. They are used to evaluate the scenario
    /// condition `latest`.
    pub key_readers: KeyReaders,
}

impl Sends {
    /// Returns the commands that make a producer send the records in `payload`. If the scenario specifies the
    /// partition, one command sends all records as a batch. If the producer chooses the partition, there is one command
    /// per record.
    pub fn produce(
        &mut self,
        by: NodeId,
        to: TopicPartition,
        payload: Payload,
        key: Option<&str>,
    ) -> Vec<NodeCommand> {
        if let Payload::Filler(count, _) = payload {
            *self.fillers.entry(by).or_default() += count;
        }
        match payload {
            Payload::Named(values) if to.is_known() => vec![self.named(by, to, &values, key)],
            Payload::Named(values) => values.chunks(1).map(|one| self.named(by, to, one, key)).collect(),
            Payload::Filler(count, size) if to.is_known() => vec![self.filler(to, (count, size), key)],
            Payload::Filler(count, size) => (0..count).map(|_| self.filler(to, (1, size), key)).collect(),
        }
    }

    /// Returns the commands that make a producer send the records in `payload`. Unlike [`Self::produce`], it always
    /// puts records with simulator-generated values into one command, even if the producer chooses their partitions.
    /// Used for producers that send at a fixed interval.
    pub fn produce_at_once(
        &mut self,
        by: NodeId,
        to: TopicPartition,
        payload: Payload,
        key: Option<&str>,
    ) -> Vec<NodeCommand> {
        match payload {
            Payload::Filler(count @ 2.., size) if !to.is_known() => {
                *self.fillers.entry(by).or_default() += count;
                let first = self.next_id();
                self.sent += count - 1;
                vec![NodeCommand::ProduceEach {
                    first,
                    topic: to.topic,
                    records: self.nameless((count, size), key),
                    timestamps: Vec::new(),
                }]
            }
            payload => self.produce(by, to, payload, key),
        }
    }

    /// Returns the command that makes the simulated producer `by` send one batch, with one record for each of `values`.
    fn named(
        &mut self,
        by: NodeId,
        partition: TopicPartition,
        values: &[String],
        key: Option<&str>,
    ) -> NodeCommand {
        self.batches.insert(values[0].clone(), values.to_vec());
        let key = key.map(|key| Bytes::copy_from_slice(key.as_bytes()));
        let record = |value: &String| ProducerRecord {
            key: key.clone(),
            value: Some(Bytes::copy_from_slice(value.as_bytes())),
            headers: Vec::new(),
        };
        let records = values.iter().map(record).collect();
        self.send(Named { by, partition, records, timestamp: None, values: values.to_vec() })
    }

    /// Applies a producer's timestamp, key and tombstone settings (`style`) to the records of a send command. A record
    /// that is resent later keeps its key and its timestamp.
    #[inline]
    pub fn apply_style(&mut self, style: Option<StyleId>, command: &mut NodeCommand, world: &World) {
        let Some(style) = style else { return };
        let entropy = &world.kernel.scheduler.entropy;
        let wall_clock = |producer| world.wall_clock(producer);
        match command {
            NodeCommand::Produce { send, records, timestamp, .. } => {
                let named = self.named.get_mut(send);
                *timestamp = self.styles.apply(style, records, named.is_some(), entropy, wall_clock);
                if let Some(named) = named {
                    named.records.clone_from(records);
                    named.timestamp = *timestamp;
                }
            }
            NodeCommand::ProduceEach { records, timestamps, .. } => {
                let timestamp = self.styles.apply(style, records, false, entropy, wall_clock);
                *timestamps = timestamp.map_or(Vec::new(), |timestamp| vec![Some(timestamp); records.len()]);
            }
            _ => {}
        }
    }

    /// Returns the commands that resend the pending records of the producer `by`, oldest first, and the values of those
    /// records. A record is pending if it was neither acknowledged nor reported as failed. Records with
    /// simulator-generated values are not resent.
    pub fn again(&mut self, by: NodeId, ledger: &Ledger) -> (Vec<String>, Vec<NodeCommand>) {
        let is_open = |send: &SendId| ledger.get(*send).is_none_or(|entry| entry.outcome == Outcome::Open);
        let mine = self.named.iter().filter(|(send, named)| named.by == by && is_open(send));
        let unanswered: Vec<SendId> = mine.map(|(send, _)| *send).collect();
        let mut values = Vec::new();
        let mut commands = Vec::new();
        for send in unanswered {
            let named = self.named.remove(&send).expect("the entry was just found in the map");
            values.extend(named.values.iter().cloned());
            commands.push(self.send(named));
        }
        (values, commands)
    }

    fn send(&mut self, named: Named) -> NodeCommand {
        let send = self.next_id();
        let records = named.records.clone();
        self.by_name.extend(named.values.iter().map(|value| (value.clone(), send)));
        let (partition, timestamp) = (named.partition, named.timestamp);
        self.named.insert(send, named);
        NodeCommand::Produce { send, partition, records, timestamp }
    }

    /// Returns the command that makes a producer send records with simulator-generated values. `load` holds the number
    /// of records and the size of each value in bytes.
    fn filler(&mut self, partition: TopicPartition, load: (u64, u32), key: Option<&str>) -> NodeCommand {
        NodeCommand::Produce {
            send: self.next_id(),
            partition,
            records: self.nameless(load, key),
            timestamp: None,
        }
    }

    fn nameless(&mut self, (count, size): (u64, u32), key: Option<&str>) -> Vec<ProducerRecord> {
        let key = key.map(|key| Bytes::copy_from_slice(key.as_bytes()));
        if size == 0 {
            return vec![ProducerRecord { key, value: None, headers: Vec::new() }; count as usize];
        }
        // Allocate one buffer for the values of all these generated records. Each value is a slice of that buffer.
        let size = size as usize;
        let mut values = vec![b'.'; size * count as usize];
        for value in values.chunks_exact_mut(size) {
            self.filler += 1;
            value[0] = 0;
            let number = self.filler.to_le_bytes();
            match value[1..].first_chunk_mut() {
                Some(place) => *place = number,
                None => value[1..].copy_from_slice(&number[..size - 1]),
            }
        }
        let values = Bytes::from(values);
        let record = |start| {
            let value = Some(values.slice(start..start + size));
            ProducerRecord { key: key.clone(), value, headers: Vec::new() }
        };
        (0..values.len()).step_by(size).map(record).collect()
    }

    /// Returns the id for a send by a Rust test's own code. Conditions and verdicts can then use the record's `name`.
    pub(super) fn next_own_id(&mut self, name: Option<&str>) -> SendId {
        let send = self.next_id();
        if let Some(name) = name {
            self.by_name.insert(name.to_owned(), send);
            self.batches.insert(name.to_owned(), vec![name.to_owned()]);
        }
        send
    }

    /// Returns the id for a new send.
    pub fn next_id(&mut self) -> SendId {
        self.sent += 1;
        SendId(self.sent)
    }

    /// Handles a result that a client delivers to its application. Stores which records were polled or processed, and
    /// the result of each transactional call.
    pub fn on_delivery(&mut self, node: NodeId, delivery: &Delivery, nodes: &Nodes) {
        match delivery {
            Delivery::Polled { partition, batches, from, position, .. } => {
                for (offset, key, value) in batches.iter().flat_map(keys_and_values) {
                    if offset >= *from && offset < *position {
                        let key = key.filter(|key| *key != value);
                        self.labels
                            .insert((*partition, offset), key.into_iter().chain([value.clone()]).collect());
                        self.read.insert((value, node));
                    }
                }
            }
            Delivery::Worked(RecordRange { partition, from, to }) => {
                let Some(member) = nodes.member(node) else { return };
                let records = self.labels.range((*partition, *from)..(*partition, *to));
                for label in records.flat_map(|(_, labels)| labels) {
                    let done =
                        self.done.entry((member.membership.group().clone(), label.clone())).or_default();
                    if member.application.processing.once_per_key {
                        done.is_in_table = true;
                    } else {
                        done.times += 1;
                    }
                }
            }
            Delivery::Transaction { call, result } => self.calls.returned(node, *call, *result),
            _ => {}
        }
    }

    /// Returns, for each producer, the number of records that scenario steps were due to send but that never reached
    /// the producer. Counts only records with generated values, not records whose values are written in the scenario
    /// file.
    pub fn fillers_never_sent(&self, ledger: &Ledger) -> Vec<NeverSent> {
        let mut missing = self.fillers.clone();
        for send in ledger.sends().filter(|send| !matches!(send.record, RecordName::Own(_))) {
            if let Some(records) = missing.get_mut(&send.producer) {
                *records = records.saturating_sub(send.count as u64);
            }
        }
        let missing = missing.into_iter().filter(|(_, records)| *records > 0);
        missing.map(|(producer, records)| NeverSent { name: None, records, producer }).collect()
    }

    /// Looks up a sent batch by the value of its first record, and returns the values of all its records. Returns
    /// `None` for a batch whose values are not written in the scenario file.
    pub fn batch_of(&self, first: &str) -> Option<&[String]> {
        self.batches.get(first).map(Vec::as_slice)
    }

    /// Returns the outcome of sending the record with this value, or `None` if the record has not been sent.
    pub fn result_of(&self, value: &str, ledger: &Ledger) -> Option<SendResult> {
        let send = self.by_name.get(value)?;
        Some(match ledger.get(*send).map(|entry| &entry.outcome) {
            None | Some(Outcome::Open) => SendResult::Open,
            Some(Outcome::Acked(at, _)) => SendResult::Acked(*at),
            Some(Outcome::Failed(at, error, _)) => SendResult::Failed(*at, *error),
        })
    }

    pub(super) fn send_of(&self, value: &str) -> Option<SendId> {
        self.by_name.get(value).copied()
    }

    /// Returns the producer that has last sent the record with this value.
    pub(super) fn producer_of(&self, value: &str) -> Option<NodeId> {
        Some(self.named.get(self.by_name.get(value)?)?.by)
    }

    /// Returns the records that the scenario should have sent, but that never reached a producer. This happens if the
    /// producer is down, or if the run ends first. Each entry is the producer's node and the record's value. Records
    /// with generated values are not included.
    pub fn never_sent(&self, ledger: &Ledger) -> Vec<(NodeId, &str)> {
        let missing = self.named.iter().filter(|(send, _)| ledger.get(**send).is_none());
        missing.flat_map(|(_, named)| named.values.iter().map(|value| (named.by, value.as_str()))).collect()
    }

    /// Returns whether the record with this value has been read by the consumer `by`, or by any consumer if `by` is
    /// `None`.
    pub fn is_read(&self, value: &str, by: Option<NodeId>) -> bool {
        self.readers(value).any(|node| by.is_none_or(|by| by == node))
    }

    fn readers(&self, value: &str) -> impl Iterator<Item = NodeId> {
        let of = |node| (value.to_owned(), NodeId(node));
        self.read.range(of(0)..=of(u16::MAX)).map(|(_, node)| *node)
    }

    /// Returns how many times the applications of a group, including those that have ended, have processed a record
    /// with this key or value.
    pub fn times_done(&self, group: &str, label: &str) -> usize {
        let done = self.done.get(&(group.into(), label.to_owned())).copied().unwrap_or_default();
        done.times + usize::from(done.is_in_table)
    }

    /// Describes the outcome of sending the record with this value, and which consumers have read the record.
    pub fn in_words(&self, value: &str, ledger: &Ledger, nodes: &Nodes, era: &Era) -> String {
        let send_outcome = match self.result_of(value, ledger) {
            None => format!("record {value} has not been produced yet"),
            Some(SendResult::Open) => format!("sending record {value} has neither succeeded nor failed yet"),
            Some(SendResult::Acked(at)) => {
                format!("record {value} was acknowledged at {time} ms", time = at.millis())
            }
            Some(SendResult::Failed(at, error)) => format!(
                "sending record {value} failed at {time} ms with {error}",
                time = at.millis(),
                error = error.name(era)
            ),
        };
        let readers: Vec<&str> = self.readers(value).map(|node| nodes.name(node)).collect();
        match readers.is_empty() {
            true => send_outcome,
            false => {
                format!("{send_outcome}; the record was read by {consumers}", consumers = readers.join(", "))
            }
        }
    }
}

/// Returns the offset, key and value of each record in a batch, with the key and value as text. Omits records whose
/// value is not short text, because a scenario file cannot refer to such records.
pub(super) fn keys_and_values(batch: &RecordBatch) -> Vec<(Offset, Option<String>, String)> {
    let key = |key: Bytes| (key.first() != Some(&0)).then(|| String::from_utf8_lossy(&key).into_owned());
    let records = batch.records().map_while(Result::ok);
    let named = records.filter_map(|record| {
        let value = record_name::own(record.value.as_ref()?)?.to_owned();
        Some((record.offset, record.key.and_then(key), value))
    });
    named.collect()
}
