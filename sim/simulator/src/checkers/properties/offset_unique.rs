//! `offset-unique`: every consumer that reads an offset receives the same record.

use crate::checkers::findings::{Context, Property, PropertyClass, PropertyIndex, exceptions, report};
use crate::history::accounts::ledger::Outcome;
use crate::history::observation::committed_log::{CommittedLog, Read, find};
use crate::history::observation::history::History;
use kafka::command::{Delivery, SendId};
use kafka::ids::{BrokerId, NodeId, Offset, TopicPartition};
use kafka::log::partition_log::BatchInfo;

pub(crate) const INFO: Property = Property {
    name: "offset-unique",
    claim: "every consumer that reads an offset of a partition receives the same record",
    broken: "two reads of the same offset return different records",
    also_called: "the property is also called OffsetUnique; Jepsen calls a violation `inconsistent-offsets`",
    class: PropertyClass::Reads,
    exceptions: Exception::ALL,
    ..Property::promise(PropertyIndex::offset_unique)
};

exceptions! {
    /// The settings allow the loss of a batch at this offset, or one of the two reads came from a leader that an
    /// unclean election had replaced.
    PermittedLoss,
    /// A crash after a deletion of records can let a new record have the same offset. The earlier read must be of a
    /// deleted offset.
    DeletedRecord,
}

/// Checks that each offset holds only one record. Each polled or acknowledged record is compared with the records that
/// were seen earlier at its offset.
pub fn on_delivery(node: NodeId, delivery: &Delivery, history: &mut History, context: &mut Context<'_>) {
    if let Delivery::Acked { send, partition, base_offset: Some(offset), broker } = delivery {
        acked_twice(*send, *partition, (*offset, *broker), history, context);
    }
    let Delivery::Polled { partition, from, batches, .. } = delivery else { return };
    let committed_log = history.committed_log_mut(*partition);
    for batch in batches.iter().filter(|batch| batch.header.last_offset() >= *from) {
        let header = &batch.header;
        let read =
            Read { base_offset: header.base_offset, last_offset: header.last_offset(), crc: header.crc };
        let place = committed_log.reads.partition_point(|old| old.last_offset < read.base_offset);
        match committed_log.reads.get(place) {
            Some(old) if *old == read => continue,
            Some(old) if old.base_offset <= read.last_offset => {
                let old = *old;
                let mut after = committed_log.reads.split_off(place);
                after.retain(|old| old.base_offset > read.last_offset);
                committed_log.reads.push(read);
                committed_log.reads.extend(after);
                report(node, old, read, committed_log, context);
            }
            _ => committed_log.reads.insert(place, read),
        }
    }
}

/// Reports a violation if two different `send()` calls to one partition were acknowledged with the same offset.
fn acked_twice(
    send: SendId,
    partition: TopicPartition,
    (offset, broker): (Offset, BrokerId),
    history: &History,
    context: &mut Context<'_>,
) {
    let Some(committed_log) = history.get(partition) else { return };
    let Some(seen) = committed_log.replica_of(broker) else { return };
    // Skip the check if the leader has truncated this offset since the record was sent. The acknowledgement to the
    // producer may have been delayed, so the offset may hold a different batch by now.
    let since = context.ledger.get(send).map(|entry| entry.at);
    if since.is_some_and(|since| committed_log.cut_as_leader(seen.node, offset, since).is_some()) {
        return;
    }
    let Some(batch) = find(&seen.batches, offset).copied() else { return };
    let other = context.ledger.send_of(partition, &batch).filter(|other| other.id != send);
    let Some(other) =
        other.filter(|other| matches!(other.outcome, Outcome::Acked(_, Some(at)) if at == offset))
    else {
        return;
    };
    let second = context.ledger.get(send).map_or_else(String::new, |entry| entry.name().to_string());
    report!(context, &INFO, { partition, offset, record: &other.name(), node: seen.node },
        "{partition}: two different records, {record} and {second}, were both acknowledged at offset {offset}.");
}

fn report(node: NodeId, old: Read, read: Read, committed_log: &CommittedLog, context: &mut Context<'_>) {
    let offset = read.base_offset;
    let overlaps = |old: &BatchInfo| old.base_offset <= read.last_offset && old.last_offset >= offset;
    let declared =
        committed_log.lost.iter().any(|(old, declared)| declared.is_some() && overlaps(&old.batch));
    let was_committed = |read: Read| {
        let is_it = |batch: &BatchInfo| batch.base_offset == read.base_offset && batch.crc == read.crc;
        committed_log.committed_at(read.base_offset).is_some_and(|one| is_it(&one.batch))
            || committed_log.lost.iter().any(|(one, _)| is_it(&one.batch))
    };
    let deposed = committed_log.unclean.is_some() && !(was_committed(old) && was_committed(read));
    let is_permitted = declared || deposed || committed_log.declared_at(offset).is_some();
    if context.excuses(Exception::PermittedLoss, is_permitted)
        || context.excuses(Exception::DeletedRecord, old.last_offset < committed_log.deleted)
    {
        return;
    }
    report!(context, &INFO, { partition: committed_log.partition, offset, node },
        "{partition}: {node} read a different record at offset {offset} than an earlier read returned.");
}
