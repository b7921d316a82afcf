//! `exactly-one-result`: a consume-transform-produce application commits exactly one output record for each input
//! record.
//!
//! The property is checked against the leaders' logs at the end of the run. No input record may have two committed
//! output records. Once the group has committed an offset past an input record, the output record must exist. Its
//! transaction marker may still be in flight.
//!
//! Output records are matched to input records by value. Several input records may produce the same value. The checker
//! then compares the numbers of input and output records for that value.

use crate::base::nodes::Nodes;
use crate::checkers::findings::{Context, Property, PropertyIndex, exceptions, report};
use crate::history::accounts::transactions::{CoordinatorLogs, Decided, Input, Written};
use crate::history::observation::groups_seen::led_offsets_partition;
use crate::history::observation::history::History;
use bytes::Bytes;
use kafka::collections::{SharedSort, SortedMap};
use kafka::ids::{Offset, Topic, TopicPartition};
use kafka::time::Time;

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
    /// A coordinator has lost or deleted records before the markers that decided the outcome. They must be in the
    /// group's partition of `__consumer_offsets`, or in that of `__transaction_state` of one of its producers.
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
    /// When the commit marker of each of those records was committed.
    commit_times: Vec<Time>,
    /// When the last abort marker of the copies was committed.
    aborted_at: Option<Time>,
}

pub(crate) fn finish(written: &Written, history: &History, context: &mut Context<'_>) {
    let transactions = &context.ledger.transactions;
    let all = &transactions.inputs;
    let nodes = context.nodes;
    if all.is_empty() {
        return;
    }
    let mut results = results(written, history);
    for ((topic, value), inputs) in all.iter() {
        let Results { committed, open, mut commit_times, aborted_at } =
            results.remove(&(*topic, Bytes::from(value.clone()))).unwrap_or_default();
        let done = inputs.iter().filter(|input| committed_offset(input, history, nodes) > Some(input.offset));
        let deleted = transactions.deleted_inputs.get(&(*topic, value.clone()));
        let all_inputs = inputs.iter().chain(deleted.into_iter().flatten().map(|(_, input)| input));
        let mut coordinator_logs =
            all_inputs.map(|input| CoordinatorLogs::of(&input.group, transactions, history, nodes));
        let expected = inputs.len() + deleted.map_or(0, |deleted| deleted.len());
        let last = inputs.last().or_else(|| deleted?.last().map(|(_, input)| input));
        if let (Some((output_partition, output_offset)), Some(Input { group, partition, offset })) =
            (committed.get(expected), last)
        {
            commit_times.shared_sort();
            let follows_loss = coordinator_logs.any(|logs| logs.lost_by(commit_times[expected]).is_some());
            if context.excuses(Exception::LostCoordinatorState, follows_loss) {
                continue;
            }
            let place = (*output_partition, *output_offset);
            report!(context, &INFO, { partition: *partition, offset: *offset, record: value, group, place },
                "the output record {record} for input offset {offset} of {partition} is committed a second time, \
                 at offset {output_offset} of {output_partition}.");
        } else if done.clone().count() > committed.len() + open {
            let follows_loss = coordinator_logs.any(|logs| {
                let decided_at = aborted_at.max(logs.last_marker_at());
                decided_at.and_then(|at| logs.lost_by(at)).is_some()
            });
            if context.excuses(Exception::LostCoordinatorState, follows_loss) {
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

fn results(written: &Written, history: &History) -> SortedMap<(Topic, Bytes), Results> {
    let mut all: SortedMap<_, Results> = SortedMap::new();
    for (partition, batches) in written {
        // A leader may have a marker that the history does not list as committed.
        let time_of = |marker: &Offset| {
            let committed = history.get(*partition).and_then(|log| log.committed_at(*marker));
            committed.map_or(Time::NEVER, |committed| committed.at)
        };
        for (batch, decided) in batches {
            for record in batch.records().map_while(Result::ok) {
                let results = all.entry((partition.topic, record.value.unwrap_or_default())).or_default();
                match decided {
                    Decided::Committed(marker) => {
                        results.committed.push((*partition, record.offset));
                        results.commit_times.push(time_of(marker));
                    }
                    Decided::Open => results.open += 1,
                    Decided::Aborted(marker) => {
                        results.aborted_at = results.aborted_at.max(Some(time_of(marker)))
                    }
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
