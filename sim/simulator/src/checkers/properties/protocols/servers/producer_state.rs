//! `producer-state`: a replica keeps what it needs to fence producers, to detect duplicates and to end transactions.
//!
//! `derived-state` recomputes that state from the log, which is impossible once records have been deleted or compacted.
//! This property checks each change of the state instead.

use super::step::{ReplicaState, ReplicaStep, ServerStep};
use crate::checkers::findings::{Part, Property, PropertyIndex, breach, exceptions};
use crate::checkers::properties::protocols::report::Report;
use kafka::broker::replica::view::ReplicaView;
use kafka::collections::SortedMap;
use kafka::era::Release;
use kafka::ids::Offset;
use kafka::log::partition_log::PartitionLog;
use kafka::log::producer_state::ProducerEntry;
use kafka::messages::fetch::FetchedPartition;
use kafka::messages::{Request, Response};
use kafka::time::{Time, Timestamp};

pub(crate) const INFO: Property = Property {
    name: "producer-state",
    claim: "a replica forgets a producer only by a truncation, or when the producer has expired without an open \
         transaction. Compaction keeps the header of each producer's last batch. A leader never returns to an \
         older producer epoch or coordinator epoch, and opens a transaction only when the coordinator has just \
         confirmed it. A transaction holds back the last stable offset until its marker is committed",
    broken: "a replica forgets a producer, or accepts a write of a transaction that has ended",
    source: "KIP-98, KIP-360, KIP-890, KIP-1228",
    scope: "Confirmations are not checked with transaction.partition.verification.enable=false, or below \
         metadata.version 3.7-IV2. The epoch of a marker that ends a transaction is checked from Kafka 4.2 on.",
    exceptions: Exception::ALL,
    ..Property::protocol(PropertyIndex::producer_state, Part::Producing)
};

exceptions! {
    /// A truncation can make an earlier batch the last one of its producer, which compaction may then remove. That
    /// batch must be below the offset of the latest truncation, and the broker must not have restarted since.
    LastBatchAfterTruncation,
}

/// The producers of a replica after the previous step.
#[derive(Clone, Default)]
pub(super) struct Producers {
    known: SortedMap<i64, Producer>,
    /// The transactions whose markers are not committed: the first offset, and an offset at or below the marker.
    unreplicated: Vec<(Offset, Offset)>,
    /// The time of the latest marker of each producer that has not raised its epoch.
    ended_at: SortedMap<i64, Time>,
    /// The log end offset after the latest truncation, which can make an earlier batch the last one of its producer.
    truncated_to: Option<Offset>,
    /// The log directory of the replica. A replica that moves rebuilds its state from the batches that it has copied.
    directory: String,
}

#[derive(Copy, Clone, PartialEq)]
struct Producer {
    epoch: i16,
    coordinator_epoch: i32,
    transaction: Option<Offset>,
    last_timestamp: Timestamp,
    /// The last offset of the producer's last batch, and whether the log has that batch.
    last_offset: Option<Offset>,
    has_last_batch: bool,
}

impl Producer {
    fn of(entry: &ProducerEntry, log: &PartitionLog) -> Producer {
        let last_offset = entry.batches.back().map(|batch| batch.last_offset);
        let is_in_log =
            |offset| log.batches_from(offset).first().is_some_and(|batch| batch.last_offset == offset);
        Producer {
            epoch: entry.epoch,
            coordinator_epoch: entry.coordinator_epoch,
            transaction: entry.transaction,
            last_timestamp: entry.last_timestamp,
            last_offset,
            has_last_batch: last_offset.is_some_and(is_in_log),
        }
    }
}

impl Producers {
    pub fn of(view: &ReplicaView<'_>) -> Producers {
        let mut producers = Producers { directory: view.log.directory().to_owned(), ..Producers::default() };
        for (id, entry) in view.log.producers().known() {
            producers.known.insert(*id, Producer::of(entry, view.log));
        }
        producers
    }

    pub fn on_change(&mut self, change: &ReplicaStep<'_>, report: &mut Report<'_>) {
        let log = change.view.log;
        let entries = log.producers().known();
        let is_emptied = log.start_offset() > change.before.end && log.batches().is_empty();
        // A follower empties its log for a fetched batch that starts below it, and appends that batch in the same step.
        let is_restarted = change.before.start == change.before.end
            && log
                .batches_from(change.before.end)
                .first()
                .is_some_and(|it| it.base_offset < change.before.end);
        if change.is_truncation() || is_emptied || is_restarted || log.directory() != self.directory {
            *self = Producers { truncated_to: Some(log.end_offset()), ..Producers::of(&change.view) };
            let is_removed =
                |it: &Producer| is_emptied || it.last_offset.max(it.transaction) >= Some(log.end_offset());
            if let Some((&producer, _)) = self.known.iter().find(|(_, producer)| is_removed(producer)) {
                let deed =
                    breach!({ producer }, "keeps the state of producer {producer} from truncated records");
                report.add_in(log.partition(), &INFO, deed);
            }
            return;
        }
        self.known.retain(|id, before| {
            let is_kept = entries.contains_key(id);
            if !is_kept && !has_expired(before, change) {
                let deed = breach!({ producer: *id }, "forgets producer {producer}, which has not expired");
                report.add_in(log.partition(), &INFO, deed);
            }
            is_kept
        });
        for (id, entry) in entries {
            let after = Producer::of(entry, log);
            let before = self.known.insert(*id, after);
            if before != Some(after)
                && let Some(breach) = self.on_producer(change, *id, before, after, report)
            {
                let deed = breach!({ producer: *id }, "{breach} of producer {producer}");
                report.add_in(log.partition(), &INFO, deed);
            }
        }
        self.unreplicated.retain(|(_, marker)| *marker >= change.view.high_watermark);
    }

    fn on_producer(
        &mut self,
        change: &ReplicaStep<'_>,
        id: i64,
        before: Option<Producer>,
        after: Producer,
        report: &mut Report<'_>,
    ) -> Option<&'static str> {
        let opens = after.transaction.is_some()
            && before.is_none_or(|it| it.transaction.is_none() || it.epoch != after.epoch);
        if opens && change.stays_leader() && !self.is_verified(change, id) {
            return Some("appends to an unverified transaction");
        }
        let before = before?;
        let ended = before.transaction.filter(|first| after.transaction != Some(*first));
        self.unreplicated.extend(ended.map(|first| (first, change.before.end)));
        let is_marker = matches!(change.step.request(), Some(Request::WriteTxnMarkers(_)));
        if is_marker && after.epoch == before.epoch && after.transaction.is_none() {
            self.ended_at.insert(id, change.step.now);
        }
        let is_retained = after.last_offset >= Some(change.view.log.start_offset());
        if before.has_last_batch
            && !after.has_last_batch
            && is_retained
            && before.last_offset == after.last_offset
        {
            let is_excused =
                report.excuses(Exception::LastBatchAfterTruncation, after.last_offset < self.truncated_to);
            return (!is_excused).then_some("has compacted away the last batch");
        }
        if !change.stays_leader() {
            None
        } else if after.epoch < before.epoch {
            Some("returns to an older epoch")
        } else if after.coordinator_epoch < before.coordinator_epoch {
            Some("appends a marker of an older coordinator epoch to the transactions")
        } else if ended.is_some() && after.epoch == before.epoch && must_raise_epoch(change.step, id) {
            Some("lets the marker of an earlier transaction end the open one")
        } else {
            None
        }
    }

    /// Returns whether the step handles the coordinator's confirmation of a transaction, which no marker has overtaken.
    fn is_verified(&self, change: &ReplicaStep<'_>, id: i64) -> bool {
        // A leader skips the verification if the coordinator is older than 3.6. Directory assignments need 3.7 on all
        // brokers.
        let version = change.broker.metadata_image().map(|image| image.metadata_version());
        let may_have_old_brokers =
            !version.is_some_and(|version| version.is_directory_assignment_supported());
        if may_have_old_brokers || !change.broker.verifies_transactions() {
            return true;
        }
        let Some(Response::AddPartitionsToTxn(verification)) = change.step.response() else { return false };
        let is_current = change
            .step
            .answered
            .is_some_and(|call| self.ended_at.get(&id).is_none_or(|at| *at <= call.sent_at));
        is_current && verification.partitions.contains(&(change.view.log.partition(), None))
    }

    pub fn on_fetch_response(
        &self,
        replica: &ReplicaState,
        fetched: &FetchedPartition,
        report: &mut Report<'_>,
    ) {
        let Some(stable) = fetched.last_stable_offset.filter(|stable| *stable > replica.start) else {
            return;
        };
        if let Some((first, _)) = self.unreplicated.iter().find(|(first, _)| *first < stable) {
            let deed = breach!({ offset: *first },
                "reports the last stable offset {stable}, although the transaction from offset {offset} has no \
                 committed marker");
            report.add_in(fetched.partition, &INFO, deed);
        }
    }
}

fn has_expired(producer: &Producer, change: &ReplicaStep<'_>) -> bool {
    let idle = change.step.wall.0.saturating_sub(producer.last_timestamp.0);
    producer.transaction.is_none() && idle >= change.broker.producer_expiration().millis() as i64
}

/// Returns whether the step handles a marker that may end a transaction only with a higher epoch (KIP-1228).
fn must_raise_epoch(step: &ServerStep<'_>, id: i64) -> bool {
    let Some(Request::WriteTxnMarkers(request)) = step.request() else { return false };
    let mut markers = request.markers.iter().filter(|marker| marker.producer.0 == id);
    step.era.release.is_in(&[(Release::new(4, 2, 0), Release::NEXT)])
        && markers.all(|marker| marker.transaction_version >= 2 && marker.producer.1 < i16::MAX)
}
