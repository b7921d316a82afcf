//! `exactly-one-result`: a consume-transform-produce application commits exactly one output record for each input
//! record.
//!
//! The property is checked against the leaders' logs at the end of the run. No input record may have two committed
//! output records. Once the group has committed an offset past an input record, the output record must exist. Its
//! transaction marker may still be in flight.
//!
//! Output records are matched to input records by value. Several input records may produce the same value. The checker
//! then compares the numbers of input and output records for that value.

use super::whole_transaction::is_incomplete;
use crate::base::nodes::Nodes;
use crate::observers::checkers::accounts::transactions::{Decided, Input, Written};
use crate::observers::checkers::findings::{Context, Property, PropertyIndex, exceptions, report};
use crate::observers::checkers::observation::groups_seen::{led_offsets_partition, offsets_partition};
use crate::observers::checkers::observation::history::History;
use bytes::Bytes;
use kafka::collections::SortedMap;
use kafka::ids::{Offset, Topic, TopicPartition};
use kafka::transaction::TRANSACTION_STATE_TOPIC;

pub(crate) const INFO: Property = Property {
    name: "exactly-one-result",
    claim: "a consume-transform-produce application commits at most one output record for each input \
         record. It never commits the offset of an input record without committing the output record",
    broken: "an input record has two committed output records, or none",
    also_called: "Exactly-once semantics; Jepsen's `duplicate` and `lost-write` anomalies",
    source: "KIP-98",
    exceptions: Exception::ALL,
    ..Property::promise(PropertyIndex::exactly_one_result)
};

exceptions! {
    /// A coordinator has lost or deleted records, or the settings allow it to have lost some. They must be in
    /// `__transaction_state`, or in the partition of `__consumer_offsets` that has a group which has read the input.
    LostCoordinatorState,
    /// An output record is missing because its input record was deleted or compacted before it could be read again, or
    /// because a partition of the output topic has no leader or has lost, deleted or compacted records.
    RemovedRecord,
}

/// The copies of one output record that a consume-transform-produce application has written. Records count as copies if
/// they have the same topic and value.
#[derive(Default)]
struct Results {
    /// The partition and offset of each committed output record.
    committed: Vec<(TopicPartition, Offset)>,
    /// The number of output records whose transaction is still open: the log has no commit or abort marker for it yet.
    open: usize,
}

pub(crate) fn finish(written: &Written, history: &History, context: &mut Context<'_>) {
    let all = &context.ledger.transactions.inputs;
    let nodes = context.nodes;
    if all.is_empty() {
        return;
    }
    let mut results = results(written);
    for ((topic, value), inputs) in all.iter() {
        let Results { committed, open } =
            results.remove(&(*topic, Bytes::from(value.clone()))).unwrap_or_default();
        let done = inputs.iter().filter(|input| committed_offset(input, history, nodes) > Some(input.offset));
        let deleted = context.ledger.transactions.deleted_inputs.get(&(*topic, value.clone()));
        let has_lost_state = || {
            let mut all = inputs.iter().chain(deleted.into_iter().flatten().map(|(_, input)| input));
            all.any(|input| lacks_coordinator_state(&input.group, history, nodes))
        };
        let last = inputs.last().or_else(|| deleted?.last().map(|(_, input)| input));
        if let (Some((output_partition, output_offset)), Some(Input { group, partition, offset })) =
            (committed.get(inputs.len() + deleted.map_or(0, |deleted| deleted.len())), last)
        {
            if context.excuses(Exception::LostCoordinatorState, has_lost_state()) {
                continue;
            }
            let place = (*output_partition, *output_offset);
            report!(context, &INFO, { partition: *partition, offset: *offset, record: value, group, place },
                "the output record {record} for input offset {offset} of {partition} is committed a second time, \
                 at offset {output_offset} of {output_partition}.");
        } else if done.clone().count() > committed.len() + open {
            if context.excuses(Exception::LostCoordinatorState, has_lost_state()) {
                continue;
            }
            let input = done.filter(|input| !is_removed(input, history)).nth(committed.len() + open);
            let Some(Input { group, partition, offset }) = input.filter(|_| has_all_records(*topic, history))
            else {
                context.count(Exception::RemovedRecord);
                continue;
            };
            report!(context, &INFO, { partition: *partition, offset: *offset, record: value, group },
                "group {group} has committed an offset past input offset {offset} of {partition}, but the output \
                 record {record} for that input is not committed.");
        }
    }
}

/// Returns whether a coordinator may lack the offsets of a group, or the outcome of a transaction.
fn lacks_coordinator_state(group: &str, history: &History, nodes: &Nodes) -> bool {
    let transactions =
        history.committed_logs().filter(|log| log.partition.topic.name() == TRANSACTION_STATE_TOPIC);
    transactions.chain(offsets_partition(history, nodes, group)).any(is_incomplete)
}

fn results(written: &Written) -> SortedMap<(Topic, Bytes), Results> {
    let mut all: SortedMap<_, Results> = SortedMap::new();
    for (partition, batches) in written {
        for (batch, decided) in batches {
            for record in batch.records().map_while(Result::ok) {
                let results = all.entry((partition.topic, record.value.unwrap_or_default())).or_default();
                match decided {
                    Decided::Committed(_) => results.committed.push((*partition, record.offset)),
                    Decided::Open => results.open += 1,
                    Decided::Aborted(_) => {}
                }
            }
        }
    }
    all
}

/// Returns whether retention, compaction or DeleteRecords has removed an input record. An application that has aborted
/// the record's transaction may then be unable to read the record again.
fn is_removed(input: &Input, history: &History) -> bool {
    history.get(input.partition).is_some_and(|committed_log| input.offset < committed_log.deleted)
        || history.cleanups.has_compacted(input.partition, input.offset)
}

/// Returns whether each partition of a topic has a leader that has every record that was ever committed.
fn has_all_records(topic: Topic, history: &History) -> bool {
    history.committed_logs().filter(|log| log.partition.topic == topic).all(|log| {
        log.leader().is_some_and(|leader| leader.start == Offset::ZERO)
            && log.lost.is_empty()
            && log.declared().is_none()
            && history.cleanups.get(log.partition).is_none_or(|cleanup| cleanup.cleaned.is_empty())
    })
}

/// Given an input record of a consume-transform-produce application, returns the offset that the application's group
/// has committed for that record's partition.
fn committed_offset(input: &Input, history: &History, nodes: &Nodes) -> Option<Offset> {
    let log = led_offsets_partition(history, nodes, &input.group)?;
    let coordinator = nodes.broker(log.leader()?.node)?.groups();
    Some(coordinator.group(&input.group)?.offsets.get(&input.partition)?.committed.offset)
}
