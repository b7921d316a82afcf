//! Offsets that are committed with a transaction (`handleTxnCommitOffsets`, `scheduleHandleTxnCompletion`).
//!
//! 1. They are appended to the group's partition under the producer's id and epoch, and stay *pending* until the transaction ends.
//! 2. The marker of the transaction decides: they count, unless something newer was committed meanwhile, or they are forgotten.
//! 3. Whoever asks for offsets that are stable waits for that (KIP-447).
//!
//! Who commits need not be a member, unless it says which one it is (rule `offsets-of-members`). A commit without a generation
//! to a group without members follows rule `simple-commit`, as in OffsetCommit.
//!
//! In some releases the decision is taken on the thread that also loads groups, after the marker was answered (KAFKA-17507). Here a
//! step is atomic: it is taken with the marker.

use super::coordinator::{Asker, GroupCoordinator, Then};
use super::metadata::{CommittedRecord, Group, GroupState};
use super::records::{Key, OffsetAndMetadata};
use super::{Name, offsets};
use crate::era::Release;
use crate::error::KafkaError;
use crate::ids::{Offset, TopicPartition};
use crate::messages::txn_offset_commit::{
    ConsumerGroupMetadata, TxnOffsetCommitRequest, TxnOffsetCommitResponse,
};
use crate::node::Env;
use crate::note::{GroupNote, Note};

/// Whether a `group.instance.id` that the group does not know makes a commit one of an unknown member (PR 9958).
const INSTANCE_NAMES_MEMBER: &[(Release, bool)] = &[(Release::FIRST, false), (Release::new(3, 0, 0), true)];

/// A commit on its way into the log.
#[derive(Clone, Debug)]
pub(super) struct TxnCommit {
    asker: Asker,
    producer_id: i64,
    offsets: Vec<(TopicPartition, OffsetAndMetadata)>,
    /// The other partitions of the request, each with its error.
    refused: Vec<(TopicPartition, KafkaError)>,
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
        self.commit_txn_offsets(asker, request, Vec::new(), refused, env);
    }

    /// Handles TxnOffsetCommit. `refused` has the partitions that were removed from the request because they do not exist;
    /// `unverified` is the error with which the verification of the transaction has failed.
    pub(crate) fn commit_txn_offsets(
        &mut self,
        asker: Asker,
        request: TxnOffsetCommitRequest,
        mut refused: Vec<(TopicPartition, KafkaError)>,
        unverified: Option<KafkaError>,
        env: &mut Env<'_>,
    ) {
        if request.partitions.is_empty() {
            return answer(asker, &[], None, refused, env);
        }
        let accepted = unverified.map_or_else(|| self.accept_txn_commit(&request.group, env), Err);
        let accepted = accepted.map_err(|error| {
            env.decide(self.era.rules.offsets_while_loading, |rule| rule.told(error, asker.version))
        });
        let mut offsets = Vec::with_capacity(request.partitions.len());
        for committed in request.partitions {
            let partition = committed.partition;
            match accepted {
                Err(error) => refused.push((partition, error)),
                Ok(()) if self.is_metadata_too_large(&committed) => {
                    refused.push((partition, KafkaError::OffsetMetadataTooLarge));
                }
                Ok(()) => offsets.push((partition, self.committed(committed, None, env.wall))),
            }
        }
        if offsets.is_empty() {
            return answer(asker, &[], None, refused, env);
        }
        let (group, producer) = (request.group.group, request.producer);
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
        let then = Then::TxnCommit(TxnCommit { asker, producer_id: producer.0, offsets, refused });
        turn.store_in_transaction(&group, records, producer, then);
    }

    fn accept_txn_commit(
        &mut self,
        who: &ConsumerGroupMetadata,
        env: &mut Env<'_>,
    ) -> Result<(), KafkaError> {
        self.check_status(&who.group)?;
        let is_unknown = !self.groups.contains_key(&who.group);
        if is_unknown && who.generation >= 0 && offsets::has_new_errors(&self.era) {
            return Err(KafkaError::IllegalGeneration);
        }
        self.get_or_add(&who.group, env);
        let (group, rules) = (&self.groups[&who.group], &self.era.rules);
        let names_member = !who.member.is_empty() || who.instance.is_some();
        if who.generation < 0
            && group.state == GroupState::Empty
            && env.decide(rules.simple_commit, |rule| rule.is_taken(names_member))
        {
            return Ok(());
        }
        let is_fenced = group.is_fenced(&who.member, who.instance.as_ref());
        let instance_counts = is_fenced || self.era.release.look_up(INSTANCE_NAMES_MEMBER) == Some(&true);
        let says_who =
            who.generation >= 0 || !who.member.is_empty() || who.instance.is_some() && instance_counts;
        let is_checked = says_who && env.decide(rules.offsets_of_members, |rule| rule.is_checked());
        if !is_checked {
            Ok(())
        } else if is_fenced {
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
        let TxnCommit { asker, producer_id, offsets, refused } = commit;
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
        let error = stored.err().map(|error| offsets::of_commit(error, &self.era));
        answer(asker, &partitions, error, refused, env);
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

fn answer(
    asker: Asker,
    stored: &[TopicPartition],
    error: Option<KafkaError>,
    refused: Vec<(TopicPartition, KafkaError)>,
    env: &mut Env<'_>,
) {
    let partitions = offsets::commit_errors(stored, error, refused);
    env.reply(asker.to, TxnOffsetCommitResponse { partitions }.into());
}
