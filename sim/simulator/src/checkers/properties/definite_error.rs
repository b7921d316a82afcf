//! `definite-error`: a record whose send failed with a definite error never becomes visible.
//!
//! A definite error is one that guarantees that the record was not written. `kafka::producer::outcome` lists these
//! errors. A `send()` call has definitely failed only if none of its attempts had an unknown outcome. A record is
//! visible if a consumer received it, or if it is below the current leader's high watermark at the end of the run.
//!
//! A broker of any Kafka release returns a definite error only before it appends the record. So no simulated release,
//! and no mix of rules from different releases, violates this property. The unit tests therefore test the checker on
//! logs that they build by hand.
//!
//! The checker recognizes a `send()` call by the value of its first record, which the scenario specifies. Records that
//! a workload generates have no specified value, so they are not checked. Neither are records that the application sent
//! again.

use crate::base::record_name::RecordName;
use crate::checkers::findings::{Context, Property, PropertyIndex, Subject, report};
use crate::history::accounts::audit::Audit;
use crate::history::accounts::ledger::{Ledger, Outcome};
use crate::history::observation::committed_log::CommittedLog;
use crate::history::observation::history::History;
use kafka::collections::SortedMap;
use kafka::command::{Delivery, SendId};
use kafka::ids::{NodeId, Offset, TopicPartition};
use kafka::log::batch::RecordBatch;
use kafka::log::partition_log::BatchInfo;
use std::sync::Arc;

pub(crate) const INFO: Property = Property {
    name: "definite-error",
    claim: "if every attempt of a send() call fails with an error that guarantees that the record was not written, \
         the record never becomes visible",
    broken: "a record becomes visible although send() failed with an error that guarantees that it was not written",
    also_called: "NegAck; Jepsen's `G1a` (aborted read) anomaly",
    ..Property::promise(PropertyIndex::definite_error)
};

/// The `send()` calls that failed with an error that guarantees that nothing was written. They are indexed by partition
/// and by record value (`RecordName`).
#[derive(Clone, Default, Debug)]
pub struct DefiniteError {
    refused: Arc<SortedMap<TopicPartition, SortedMap<RecordName, SendId>>>,
}

impl DefiniteError {
    pub fn on_delivery(
        &mut self,
        node: NodeId,
        delivery: &Delivery,
        history: &History,
        context: &mut Context<'_>,
    ) {
        match delivery {
            Delivery::Failed { send, partition, may_have_been_appended: false, .. } => {
                let entry = context.ledger.get(*send).filter(|entry| entry.is_named());
                let Some(name) = entry.map(|entry| entry.record.clone()) else { return };
                Arc::make_mut(&mut self.refused).entry(*partition).or_default().insert(name, *send);
            }
            Delivery::Polled { partition, from, batches, .. } => {
                let Some(refused) = self.refused.get(partition) else { return };
                let Some(committed_log) = history.get(*partition) else { return };
                for batch in batches.iter().filter(|batch| batch.header.last_offset() >= *from) {
                    if let Some(name) = is_refused(batch, *partition, refused, context.ledger) {
                        report(&name.text(), batch.header.base_offset, Some(node), committed_log, context);
                    }
                }
            }
            _ => {}
        }
    }
}

/// Returns the value of a record in `batch` that must not be visible, if there is one. A record must not be visible if
/// its `send()` failed with an error that guarantees that nothing was written. Records that the application sent again
/// are exempt.
pub(crate) fn is_refused(
    batch: &RecordBatch,
    partition: TopicPartition,
    refused: &SortedMap<RecordName, SendId>,
    ledger: &Ledger,
) -> Option<RecordName> {
    // Look at every record of the batch, not only the first. Several `send()` calls may share a batch, so a record of a
    // failed call can be anywhere in it.
    let mut records = batch.records().map_while(Result::ok);
    let (name, send) =
        records.find_map(|record| refused.get_key_value(&RecordName::of(record.value.as_deref())))?;
    let acked =
        ledger.send_of(partition, &BatchInfo::of(&batch.header)).is_some_and(|other| other.id != *send);
    (!acked && ledger.is_unique(partition.topic, name)).then(|| name.clone())
}

/// Checks at the end of the run that no leader has committed a record whose `send()` definitely failed. A definite
/// failure guarantees that nothing was written.
pub fn finish(audit: &Audit, history: &History, context: &mut Context<'_>) {
    for (record, send) in audit.records.all().zip(context.ledger.sends()) {
        let (Some(batch), Outcome::Failed(_, _, false)) = (record.batch, &send.outcome) else { continue };
        let Some(committed_log) = history.get(record.partition) else { continue };
        let visible = committed_log.current_leader().is_some_and(|index| {
            let leader = &committed_log.replicas[index];
            batch.last_offset < leader.high_watermark && leader.batches.iter().any(|held| *held == batch)
        });
        if visible && !context.ledger.is_sent_alike(send.id) {
            report(&record.name, batch.base_offset, None, committed_log, context);
        }
    }
}

/// Reports a record that `reader` has received, or that is committed.
fn report(
    name: &str,
    offset: Offset,
    reader: Option<NodeId>,
    committed_log: &CommittedLog,
    context: &mut Context<'_>,
) {
    let partition = committed_log.partition;
    let evidence = match reader {
        Some(reader) => format!("consumer {} has read the record", context.nodes.name(reader)),
        None => "the partition's leader has committed the record".to_owned(),
    };
    let subject = Subject { node: reader, ..Subject::cluster() };
    report!(context, &INFO, { partition, offset, record: name, ..subject },
        "send() of {record} failed with an error that guarantees that the record was not written.";
        "The record was written nevertheless, at offset {offset} of {partition}, and {evidence}.");
}
