//! `committed-read`: a `read_committed` consumer receives no record that the producing application did not commit.
//!
//! The checker takes a transaction's outcome from the application's calls, because the markers in the log can be wrong.
//! A record that arrives after its transaction was aborted may be committed with the next transaction (KAFKA-14562). A
//! delayed commit or abort may be applied to the next transaction (KAFKA-17754).
//!
//! While `commitTransaction()` has not returned, or after it threw, either outcome is correct. The logs are also
//! checked at the end of the run, because a later consumer would receive every record committed there.
//!
//! To find a record's transaction, the checker needs the `send()` call that produced the record. It finds the call by
//! the acknowledged batch, or by the value of the call's first record. That value must be unique.

use crate::base::nodes::{Nodes, Process};
use crate::base::record_name::RecordName;
use crate::checkers::findings::{Context, Property, PropertyClass, PropertyIndex, report};
use crate::history::accounts::ledger::{Ledger, Send};
use crate::history::accounts::transactions::{Decided, Written};
use crate::history::observation::history::History;
use kafka::command::Delivery;
use kafka::ids::{NodeId, TopicPartition};
use kafka::log::batch::RecordBatch;
use kafka::log::partition_log::BatchInfo;

pub(crate) const INFO: Property = Property {
    name: "committed-read",
    claim: "a consumer with isolation.level=read_committed gets no record of a transaction that the application has \
         aborted, or has not yet tried to commit",
    broken: "a read_committed consumer receives a record that was never committed",
    also_called: "Jepsen's `G1a` (aborted read) and `G1b` (intermediate read) anomalies",
    class: PropertyClass::Reads,
    source: "KIP-98",
    ..Property::promise(PropertyIndex::committed_read)
};

/// Returns whether the node is a consumer with `isolation.level=read_committed`.
pub(crate) fn reads_committed(node: NodeId, nodes: &Nodes) -> bool {
    let process = nodes.slots.get(usize::from(node.0)).map(|slot| &*slot.process);
    matches!(process, Some(Process::Consumer(consumer)) if consumer.reads_committed())
}

pub(crate) fn on_delivery(node: NodeId, delivery: &Delivery, history: &History, context: &mut Context<'_>) {
    let Delivery::Polled { partition, from, batches, .. } = delivery else { return };
    if context.ledger.transactions.are_possible() && reads_committed(node, context.nodes) {
        let received = batches.iter().filter(|batch| batch.header.last_offset() >= *from);
        on_read(node, *partition, received, history, context);
    }
}

/// Checks the batches that a `read_committed` consumer passes to its application.
pub(crate) fn on_read<'a>(
    node: NodeId,
    partition: TopicPartition,
    batches: impl Iterator<Item = &'a RecordBatch>,
    history: &History,
    context: &mut Context<'_>,
) {
    let ledger = context.ledger;
    if history.get(partition).is_none() {
        return;
    }
    for batch in batches {
        let Some(send) = unwanted(partition, batch, ledger) else { continue };
        let outcome = ledger.transactions.of(send.id).map_or("", |transaction| transaction.told());
        let offset = batch.header.base_offset;
        report!(context, &INFO, { partition, offset, record: &send.called_at(offset), node },
            "{node} uses read_committed and received record {record} (offset {offset} of {partition}), but \
             {outcome}.");
    }
}

pub fn finish(written: &Written, context: &mut Context<'_>) {
    let ledger = context.ledger;
    for (partition, batches) in written {
        for (batch, decided) in batches {
            let Decided::Committed(marker) = decided else { continue };
            let Some(send) = unwanted(*partition, batch, ledger) else { continue };
            let outcome = ledger.transactions.of(send.id).map_or("", |transaction| transaction.told());
            let offset = batch.header.base_offset;
            report!(context, &INFO, { partition: *partition, offset, record: &send.called_at(offset) },
                "record {record} (offset {offset} of {partition}) is committed by the transaction marker at \
                 offset {marker}, but {outcome}.");
        }
    }
}

/// Returns whether a sent record belongs to a transaction that `read_committed` consumers must not see.
pub(crate) fn is_unwanted(send: &Send, ledger: &Ledger) -> bool {
    ledger.transactions.of(send.id).is_some_and(|transaction| !transaction.may_count())
}

/// Looks in this batch for records that `read_committed` consumers must not see. Returns the `send()` call that
/// produced such a record, if there is one.
pub fn unwanted<'a>(
    partition: TopicPartition,
    batch: &'a RecordBatch,
    ledger: &'a Ledger,
) -> Option<&'a Send> {
    // Skip a batch without records. Compaction may leave only the header of an aborted batch, and a consumer gets no
    // record from it.
    Some(batch).filter(|batch| batch.header.records_count > 0)?;
    sends_in(partition, batch, ledger).find(|send| is_unwanted(send, ledger))
}

/// Returns the `send()` calls that are known to have written records into a transactional batch.
fn sends_in<'a>(
    partition: TopicPartition,
    batch: &'a RecordBatch,
    ledger: &'a Ledger,
) -> impl Iterator<Item = &'a Send> {
    let of_batch = ledger.send_of(partition, &BatchInfo::of(&batch.header));
    let records = ledger.transactions.has_named_records().then(|| batch.records());
    let named = records.into_iter().flatten().map_while(Result::ok).filter_map(move |record| {
        let name = RecordName::of(record.value.as_deref());
        let send = ledger.transactions.named(partition.topic, &name)?;
        ledger.is_unique(partition.topic, &name).then(|| ledger.get(send))?
    });
    // If the scenario names a record by its value, find the record's `send()` call by that value. The offset is
    // unreliable: a delayed record may be written at an offset that was acknowledged for another record.
    let is_nameless = |send: &&Send| !matches!(send.record, RecordName::Own(_));
    of_batch.into_iter().filter(is_nameless).chain(named)
}
