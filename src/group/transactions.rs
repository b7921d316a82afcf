//! Offsets that are committed with a transaction (`handleTxnCommitOffsets`, `scheduleHandleTxnCompletion`).
//!
//! 1. They are appended to the group's partition under the producer's id and epoch, and stay *pending* until the transaction ends.
//! 2. The marker of the transaction decides: they count, unless something newer was committed meanwhile, or they are forgotten.
//! 3. Whoever asks for offsets that are stable waits for that (KIP-447).
//!
//! Who commits need not be a member, unless it says which one it is (rule `offsets-of-members`).
//!
//! In some releases the decision is taken on the thread that also loads groups, after the marker was answered (KAFKA-17507). Here a
//! step is atomic: it is taken with the marker.

use super::coordinator::{Asker, GroupCoordinator, Then};
use super::metadata::{CommittedRecord, Group};
use super::records::{Key, OffsetAndMetadata};
use super::{Name, offsets};
use crate::error::KafkaError;
use crate::ids::{Offset, TopicPartition};
use crate::messages::txn_offset_commit::{
    ConsumerGroupMetadata, TxnOffsetCommitRequest, TxnOffsetCommitResponse,
};
use crate::node::Env;
use crate::note::{GroupNote, Note};
use crate::rules::loading_group::Asks;

/// A commit on its way into the log.
#[derive(Clone, Debug)]
pub(super) struct TxnCommit {
    asker: Asker,
    producer_id: i64,
    offsets: Vec<(TopicPartition, OffsetAndMetadata)>,
}

impl GroupCoordinator {
    /// Offsets are committed with a transaction. `refused`: why its coordinator does not know of them. Replies, now or later.
    pub fn on_txn_offset_commit(
        &mut self,
        asker: Asker,
        request: TxnOffsetCommitRequest,
        refused: Option<KafkaError>,
        env: &mut Env<'_>,
    ) {
        let partitions: Vec<TopicPartition> =
            request.partitions.iter().map(|committed| committed.partition).collect();
        let accepted = refused.map_or(Ok(()), Err).and_then(|()| self.accept_txn_commit(&request.group, env));
        if let Err(error) = accepted {
            let error =
                env.decide(self.era.rules.offsets_while_loading, |rule| rule.told(error, asker.version));
            return answer(asker, &partitions, Some(error), env);
        }
        let (group, producer) = (request.group.group.clone(), request.producer);
        let committed = request.partitions.into_iter();
        let offsets: Vec<(TopicPartition, OffsetAndMetadata)> = committed
            .map(|committed| (committed.partition, self.committed(committed, None, env.wall)))
            .collect();
        let key = |partition| Key::Offset { group: group.clone(), partition }.write();
        let records =
            offsets.iter().map(|(partition, of)| (key(*partition), Some(of.write(&self.era)))).collect();
        let Some((known, mut turn)) = self.turn(&group, env) else { return };
        let pending = known.pending_txn_offsets.entry(producer.0).or_default();
        for (partition, committed) in &offsets {
            // Where it stands is known when it does.
            let record = CommittedRecord { appended_at: Offset::NONE, committed: committed.clone() };
            pending.insert(*partition, record);
        }
        let then = Then::TxnCommit(TxnCommit { asker, producer_id: producer.0, offsets });
        turn.store_in_transaction(&group, records, producer, then);
    }

    fn accept_txn_commit(
        &mut self,
        who: &ConsumerGroupMetadata,
        env: &mut Env<'_>,
    ) -> Result<(), KafkaError> {
        self.refuse(&who.group, Asks::Other).map_err(|error| error.unwrap_or(KafkaError::NotCoordinator))?;
        let says_who = who.generation >= 0 || !who.member.is_empty() || who.instance.is_some();
        if !self.groups.contains_key(&who.group) {
            if who.generation >= 0 && self.era.rules.offsets_of_members.is_checked() {
                return Err(KafkaError::IllegalGeneration);
            }
            self.get_or_add(&who.group, env);
        }
        let group = &self.groups[&who.group];
        let is_checked = says_who && env.decide(self.era.rules.offsets_of_members, |rule| rule.is_checked());
        if !is_checked {
            Ok(())
        } else if group.is_fenced(&who.member, who.instance.as_ref()) {
            Err(KafkaError::FencedInstanceId)
        } else if !group.has(&who.member) {
            Err(KafkaError::UnknownMemberId)
        } else if who.generation != group.generation {
            Err(KafkaError::IllegalGeneration)
        } else {
            Ok(())
        }
    }

    /// What was to be written stands in the log, or does not.
    pub(super) fn on_txn_commit_stored(
        &mut self,
        name: &Name,
        commit: TxnCommit,
        stored: Result<Offset, KafkaError>,
        env: &mut Env<'_>,
    ) {
        let TxnCommit { asker, producer_id, offsets } = commit;
        if let Some(group) = self.groups.get_mut(name)
            && let Some(pending) = group.pending_txn_offsets.get_mut(&producer_id)
        {
            for (partition, committed) in &offsets {
                match (stored, pending.get_mut(partition)) {
                    (Ok(at), Some(known)) if known.committed == *committed => known.appended_at = at,
                    (Err(_), Some(known)) if known.committed == *committed => _ = pending.remove(partition),
                    _ => {}
                }
            }
            if pending.is_empty() {
                group.pending_txn_offsets.remove(&producer_id);
            }
        }
        let partitions: Vec<TopicPartition> = offsets.iter().map(|(partition, _)| *partition).collect();
        answer(asker, &partitions, stored.err().map(offsets::of_commit), env);
    }

    /// The transaction of a producer has ended in a partition of groups.
    pub fn on_transaction_completed(
        &mut self,
        partition: i32,
        producer_id: i64,
        committed: bool,
        env: &mut Env<'_>,
    ) {
        let partitions = self.partitions;
        let of_partition = |name: &Name| super::partition_for(name, partitions) == partition;
        for (name, group) in self.groups.iter_mut().filter(|(name, _)| of_partition(name)) {
            let Some(pending) = group.pending_txn_offsets.remove(&producer_id) else { continue };
            let offsets = if committed { group.take_over(pending) } else { Vec::new() };
            if committed {
                env.note(|| Note::Group(name.clone(), GroupNote::Committed { offsets }));
            }
        }
    }
}

impl Group {
    /// Whether an open transaction may move a committed offset.
    pub(super) fn is_unstable(&self, partition: TopicPartition) -> bool {
        self.pending_txn_offsets.values().any(|pending| pending.contains_key(&partition))
    }

    /// Offsets of a transaction that was committed count, unless newer ones are known. Returns them.
    pub(super) fn take_over(
        &mut self,
        pending: impl IntoIterator<Item = (TopicPartition, CommittedRecord)>,
    ) -> Vec<(TopicPartition, Offset)> {
        let mut taken = Vec::new();
        for (partition, record) in pending {
            let known = self.offsets.get(&partition);
            if known.is_none_or(|known| known.appended_at < record.appended_at) {
                taken.push((partition, record.committed.offset));
                self.offsets.insert(partition, record);
                self.changes.count(partition);
            }
        }
        taken
    }
}

fn answer(asker: Asker, partitions: &[TopicPartition], error: Option<KafkaError>, env: &mut Env<'_>) {
    let partitions = partitions.iter().map(|partition| (*partition, error)).collect();
    env.reply(asker.to, TxnOffsetCommitResponse { partitions }.into());
}
