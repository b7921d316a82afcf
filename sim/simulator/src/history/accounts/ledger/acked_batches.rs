//! Determines the batches that an acknowledgement refers to.
//!
//! A response has only an offset, and the log can have another batch there when the response arrives. So the batches
//! are looked up when the broker sends the response, and are kept until the producer completes its `send()` call.
//!
//! A leader recognizes a duplicate only by its producer id, epoch and sequence numbers. If a producer uses those
//! numbers for a second batch, the leader acknowledges it with the offset of the first one, and does not append it.
//! The `send()` calls of the second batch are *mistaken*.

use super::calls::Ledger;
use super::send::{Send, Stored};
use crate::history::observation::committed_log::{CommittedLog, holding};
use crate::history::observation::history::History;
use kafka::command::{Delivery, SendId};
use kafka::ids::{BrokerId, NodeId, Offset, TopicPartition};
use kafka::log::partition_log::{BatchInfo, PartitionLog};
use kafka::producer::batches::ProducerBatch;
use kafka::time::Time;

/// Returns the CRCs that a batch has had in its attempts.
fn crcs_of(sent: &ProducerBatch) -> impl Iterator<Item = u32> {
    sent.records.entries().iter().map(|entry| entry.header.crc).chain(sent.earlier_crcs.iter().copied())
}

impl Ledger {
    /// Called when the broker on `server` sends the acknowledgement of a batch, with the batch's first offset in `log`.
    pub(crate) fn on_acknowledgement_sent(
        &mut self,
        sent: &ProducerBatch,
        base_offset: Offset,
        (server, log): (NodeId, &PartitionLog),
        history: &History,
    ) {
        let cleanup = history.cleanups.get(sent.partition);
        for part in sent.parts() {
            let Some(send) = self.get(part.send) else { continue };
            let mut next = base_offset + i64::from(part.first);
            let mut end = next + send.count as i64;
            if part.piece.1 > 1 {
                end = end.min(base_offset + sent.records.count() as i64);
            }
            // The response to an earlier attempt may have had the same offset.
            self.acknowledged.remove(&(part.send, next));
            // Retention may have removed the batch before a duplicate of it is acknowledged.
            if next < log.start_offset()
                && let Some(old) = history.get(sent.partition).and_then(|it| it.committed_with(next))
                && self.has_records_of(sent, &old.batch)
            {
                self.acknowledged.insert((part.send, next), Stored::Own(old.batch));
                next = old.batch.last_offset + 1;
            }
            // Before message format v2, each record is a batch of its own.
            for batch in log.batches_from(next) {
                let batch = cleanup.map_or(*batch, |cleanup| cleanup.original(batch));
                if next >= end || next < batch.base_offset {
                    break;
                }
                let Some(stored) = self.identify(sent, batch, (server, log), history) else { break };
                self.acknowledged.insert((part.send, next), stored);
                next = batch.last_offset + 1;
            }
        }
    }

    fn has_records_of(&self, sent: &ProducerBatch, stored: &BatchInfo) -> bool {
        let crc_as_sent = self.rewritten.as_sent(sent.partition, stored).crc;
        crcs_of(sent).any(|crc| crc == crc_as_sent)
    }

    /// Compares an acknowledged batch with the one at its offset. Returns `None` if the broker has meant neither, which
    /// it can in the releases whose producer state outlasts the truncation of a batch.
    fn identify(
        &self,
        sent: &ProducerBatch,
        stored: BatchInfo,
        (server, log): (NodeId, &PartitionLog),
        history: &History,
    ) -> Option<Stored> {
        let Some((producer_id, _)) = sent.identity() else { return Some(Stored::Own(stored)) };
        // A batch that the checkers have yet to observe was appended for this request, whatever its CRC is.
        let is_observed = || {
            let replica = history.get(sent.partition).and_then(|committed_log| committed_log.replica(server));
            replica.is_some_and(|seen| holding(&seen.batches, stored.base_offset) == Some(&stored))
        };
        if self.has_records_of(sent, &stored) || !is_observed() {
            return Some(Stored::Own(stored));
        }
        let mut remembered = log.producers().known().get(&producer_id)?.batches.iter();
        remembered
            .any(|batch| batch.last_offset == stored.last_offset && batch.timestamp == stored.max_timestamp)
            .then(|| Stored::Other { sent_crcs: crcs_of(sent).collect() })
    }

    /// Gives a `send()` call the batches with which `broker` has acknowledged it at `offset`. The call is stored as
    /// mistaken if they have other records.
    pub(super) fn enter_batches(
        &mut self,
        send: SendId,
        (partition, offset): (TopicPartition, Offset),
        broker: BrokerId,
        history: &History,
    ) {
        let Some(entry) = self.get(send) else { return };
        let end = offset + entry.count as i64;
        let sent_at = entry.at;
        let first = match self.acknowledged.remove(&(send, offset)) {
            Some(Stored::Own(batch)) => Some(batch),
            Some(Stored::Other { sent_crcs }) => {
                self.mistaken.insert(send, sent_crcs);
                None
            }
            None => recover_batch(history, (partition, offset), broker, sent_at, |_| false),
        };
        let Some(first) = first else { return };
        self.became(partition, &first, send);
        // The result of a call has only one offset, so a further batch counts only if it follows without a gap.
        let mut rest = Vec::new();
        let mut next = first.last_offset + 1;
        while next < end
            && let Some(Stored::Own(batch)) = self.acknowledged.remove(&(send, next))
        {
            self.became(partition, &batch, send);
            rest.push(batch);
            next = batch.last_offset + 1;
        }
        let entry = self.get_mut(send).expect("the send() call was just found");
        entry.batch = Some(first);
        entry.rest = (!rest.is_empty()).then(|| Box::new(rest));
    }

    /// Returns whether an acknowledgement is that of a `send()` call with several batches, of which a deleted topic has
    /// acknowledged the first. The result has that batch's offset, even if the new topic has acknowledged the last.
    pub(crate) fn began_in_deleted_topic(&self, delivery: &Delivery, history: &History) -> bool {
        let Delivery::Acked { send, partition, base_offset: Some(offset), .. } = *delivery else {
            return false;
        };
        let Some(Stored::Own(first)) = self.acknowledged.get(&(send, offset)) else { return false };
        let Some((entry, new_topic)) = self.get(send).zip(history.deleted.get(partition)) else {
            return false;
        };
        let has_further_batch = first.last_offset + 1 < offset + entry.count as i64;
        let in_new_topic = history.get(partition).and_then(|log| log.committed_with(offset));
        has_further_batch && entry.at < new_topic.since && in_new_topic.is_none_or(|it| it.batch != *first)
    }

    /// Forgets the acknowledgements of a completed `send()` call that its result has not used.
    pub(super) fn forget_acknowledgements(&mut self, send: SendId) {
        let all = (send, Offset::NONE)..(send, Offset(i64::MAX));
        loop {
            let Some((&key, _)) = self.acknowledged.range(all.clone()).next() else { return };
            self.acknowledged.remove(&key);
        }
    }

    /// Returns whether a `send()` call was acknowledged with the offset of another batch.
    pub(crate) fn is_mistaken(&self, send: &Send) -> bool {
        self.mistaken.contains_key(&send.id)
    }

    /// Returns the batch of a mistaken `send()` call, if a leader has appended an attempt with other sequence numbers.
    pub(crate) fn other_attempt_of_mistaken(&self, send: &Send, log: &CommittedLog) -> Option<BatchInfo> {
        let sent_crcs = self.mistaken.get(&send.id)?;
        let committed = log.committed.iter().map(|committed| committed.batch);
        let stored = log.replicas.iter().flat_map(|seen| seen.batches.iter().copied());
        let dropped = log.drops.iter().map(|drop| drop.batch);
        let mut batches = committed.chain(stored).chain(dropped);
        batches.find(|batch| sent_crcs.contains(&self.rewritten.as_sent(send.partition, batch).crc))
    }
}

/// Searches a partition's history for the batch that `broker` has acknowledged at `offset`, for a request that was sent
/// at time `since`. This is needed for a real client, whose batches in flight are not visible, and if the broker had
/// already removed the batch when it responded.
///
/// `is_own` recognizes the batch by its bytes, which works unless the broker has rewritten the batch.
pub(crate) fn recover_batch(
    history: &History,
    (partition, offset): (TopicPartition, Offset),
    broker: BrokerId,
    since: Time,
    is_own: impl Fn(&BatchInfo) -> bool,
) -> Option<BatchInfo> {
    let committed_log = history.get(partition)?;
    let seen = committed_log.replica_of(broker);
    let stored = seen.and_then(|seen| holding(&seen.batches, offset)).copied();
    if stored.as_ref().is_some_and(&is_own) {
        return stored;
    }
    let recent = committed_log.drops.iter().rev().take_while(|drop| drop.at >= since);
    let dropped = recent
        .map(|drop| drop.batch)
        .filter(|batch| (batch.base_offset..=batch.last_offset).contains(&offset));
    let committed = committed_log.committed_with(offset).map(|old| old.batch);
    let own = dropped.chain(committed).find(&is_own);
    let truncated = seen.and_then(|seen| committed_log.cut_as_leader(seen.node, offset, since));
    let expired = || history.cleanups.get(partition)?.expired_uncommitted_at(offset);
    own.or(truncated).or(stored).or(committed).or_else(expired)
}
