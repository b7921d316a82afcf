//! The names by which violation messages and the audit refer to records.

use super::calls::Ledger;
use super::send::{Outcome, Send};
use crate::base::nodes::Nodes;
use crate::base::record_name::RecordName;
use crate::history::observation::committed_log::{Committed, CommittedLog};
use kafka::command::{NodeCommand, ProducerRecord};
use kafka::ids::TopicPartition;
use kafka::log::partition_log::BatchInfo;
use kafka::messages::produce::Acks;
use std::sync::Arc;

/// A cache for the labels by which reports refer to sent records. Consecutive records that are labelled with the same
/// size, such as "100 bytes", share one string.
#[derive(Default)]
pub(crate) struct Names {
    sized: Option<(usize, Arc<str>)>,
}

impl Names {
    /// Returns the label for the first record of a `send()` call: the record's value if that is short text, and
    /// otherwise its size.
    pub fn of(&mut self, send: &Send) -> Arc<str> {
        match (&send.record, &self.sized) {
            (RecordName::Bytes(size), Some((known, name))) if size == known => Arc::clone(name),
            (RecordName::Bytes(size), _) => Arc::clone(&self.sized.insert((*size, send.record.text())).1),
            _ => send.name(),
        }
    }
}

impl Ledger {
    /// Stores the names of a command's records, if it sends several that have names.
    #[inline]
    pub(crate) fn keep_names(&mut self, command: &NodeCommand) {
        let name = |record: &ProducerRecord| RecordName::of(record.value.as_deref());
        if let NodeCommand::Produce { send, records, .. } = command
            && records.len() > 1
            && matches!(name(&records[0]), RecordName::Own(_))
        {
            Arc::make_mut(&mut self.names).insert(*send, records.iter().map(name).collect());
        }
    }

    /// Returns the name of the record at an index of a `send()` call, if the record has one.
    pub(crate) fn name_at<'a>(&'a self, send: &'a Send, index: usize) -> Option<&'a RecordName> {
        let name = if index == 0 { Some(&send.record) } else { self.names.get(&send.id)?.get(index) };
        name.filter(|name| name.is_named())
    }

    /// Returns a label that identifies a batch in reports: the value that the scenario gave to the batch's first
    /// record, or else the batch's offset.
    pub fn name(&self, partition: TopicPartition, batch: &BatchInfo) -> String {
        let Some(send) = self.send_of(partition, batch) else {
            return format!("the record at offset {}", batch.base_offset);
        };
        match send.rest().iter().position(|own| own == batch) {
            Some(index) => {
                format!("record {} of the send() call that starts with {}", index + 2, send.name())
            }
            None => send.called_at(batch.base_offset),
        }
    }

    /// Returns the start of a violation message, which names a committed batch and says when it was acknowledged or
    /// committed.
    pub fn promise(&self, committed_log: &CommittedLog, committed: &Committed, nodes: &Nodes) -> String {
        let (partition, batch) = (committed_log.partition, &committed.batch);
        let record = format!("{} ({partition} offset {})", self.name(partition, batch), batch.base_offset);
        match self.send_of(partition, batch).map(|send| (send, &send.outcome)) {
            Some((send, Outcome::Acked(at, _))) => {
                format!("{record}, acked at {} ms with acks={}", at.millis(), acks_name(send.acks))
            }
            _ => format!(
                "{record}, committed at {time} ms when the high watermark of {leader} passed it",
                time = committed.at.millis(),
                leader = nodes.name(committed.by)
            ),
        }
    }
}

/// Returns the value of the `acks` setting as it is written in a configuration.
pub fn acks_name(acks: Acks) -> &'static str {
    match acks {
        Acks::None => "0",
        Acks::Leader => "1",
        Acks::All => "all",
    }
}
