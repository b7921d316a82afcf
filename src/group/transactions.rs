//! Offsets that are committed in a transaction (`handleTxnCommitOffsets`, `scheduleHandleTxnCompletion`).
//!
//! 1. The offsets are appended to the group's `__consumer_offsets` partition with the producer's id and epoch, and stay
//!    *pending* until the transaction ends.
//! 2. A commit marker applies the offsets, unless a newer offset was committed meanwhile. An abort marker drops them.
//! 3. An OffsetFetch that requires stable offsets must be retried until the marker is written (KIP-447).
//!
//! The coordinator checks group membership from Kafka 2.5 on, and only if the request identifies a member (rule
//! `offsets-of-members`). If the request has no generation and the group has no members, the request comes from a
//! standalone consumer. The coordinator then accepts or rejects it like that consumer's OffsetCommit (rule
//! `simple-commit`).
//!
//! Some releases apply the marker on the thread that also loads groups, after the WriteTxnMarkers response
//! (KAFKA-17507). The simulator applies the marker in the same step that writes it.

use super::coordinator::{GroupCoordinator, OnAppend, Requester};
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

/// For each release, whether TxnOffsetCommit fails with UNKNOWN_MEMBER_ID if it has an unknown `group.instance.id`, but
/// no member id or generation (Kafka pull request 9958).
const INSTANCE_NAMES_MEMBER: &[(Release, bool)] = &[(Release::FIRST, false), (Release::new(3, 0, 0), true)];

/// A transactional offset commit whose append has not completed.
#[derive(Clone, Debug)]
pub(super) struct TxnCommit {
    requester: Requester,
    producer_id: i64,
    offsets: Vec<(TopicPartition, OffsetAndMetadata)>,
    /// The partitions of the TxnOffsetCommit request that were rejected and not appended, each with its error.
    refused: Vec<(TopicPartition, KafkaError)>,
}

impl GroupCoordinator {
    /// Handles TxnOffsetCommit. If the broker failed to verify the transaction with the transaction coordinator,
    /// `refused` is the error. The response is sent either at once, or when the offsets have been appended to
    /// `__consumer_offsets`.
    pub fn on_txn_offset_commit(
        &mut self,
        requester: Requester,
        request: TxnOffsetCommitRequest,
        refused: Option<KafkaError>,
        env: &mut Env<'_>,
    ) {
        self.commit_txn_offsets(requester, request, Vec::new(), refused, env);
    }

    /// Handles TxnOffsetCommit. `refused` lists the nonexistent partitions that the broker has already removed from the
    /// request. If the broker failed to verify the transaction with the transaction coordinator, `unverified` is the
    /// error.
    pub(crate) fn commit_txn_offsets(
        &mut self,
        requester: Requester,
        request: TxnOffsetCommitRequest,
        mut refused: Vec<(TopicPartition, KafkaError)>,
        unverified: Option<KafkaError>,
        env: &mut Env<'_>,
    ) {
        if request.partitions.is_empty() {
            return send_txn_commit_response(requester, &[], None, refused, env);
        }
        let accepted = unverified.map_or_else(|| self.accept_txn_commit(&request.group, env), Err);
        // Kafka throws an exception when it builds a transactional batch without a producer id or epoch.
        let has_producer = request.producer.0 >= 0 && request.producer.1 >= 0;
        let accepted = accepted.and(has_producer.then_some(()).ok_or(KafkaError::UnknownServerError));
        let accepted = accepted.map_err(|error| {
            env.decide(self.era.rules.offsets_while_loading, |rule| rule.told(error, requester.version))
        });
        let mut offsets = Vec::with_capacity(request.partitions.len());
        for committed in request.partitions {
            let partition = committed.partition;
            match accepted {
                Err(error) => refused.push((partition, error)),
                Ok(()) if self.is_metadata_too_large(&committed) => {
                    refused.push((partition, KafkaError::OffsetMetadataTooLarge));
                }
                Ok(()) => offsets.push((partition, self.to_offset_and_metadata(committed, None, env.wall))),
            }
        }
        if offsets.is_empty() {
            return send_txn_commit_response(requester, &[], None, refused, env);
        }
        let (group, producer) = (request.group.group, request.producer);
        let key = |partition| Key::Offset { group: group.clone(), partition }.write();
        let records =
            offsets.iter().map(|(partition, of)| (key(*partition), Some(of.write(&self.era)))).collect();
        let Some((known, mut context)) = self.group_with_context(&group, env) else { return };
        let pending = known.pending_txn_offsets.entry(producer.0).or_default();
        for (partition, committed) in &offsets {
            // Use a placeholder for the commit record's offset in `__consumer_offsets`. The real offset is filled in
            // when the append completes.
            let record = CommittedRecord { appended_at: Offset::NONE, committed: committed.clone() };
            pending.insert(*partition, record);
        }
        let on_append =
            OnAppend::TxnCommit(TxnCommit { requester, producer_id: producer.0, offsets, refused });
        context.store_in_transaction(&group, records, producer, on_append);
    }

    fn accept_txn_commit(
        &mut self,
        consumer: &ConsumerGroupMetadata,
        env: &mut Env<'_>,
    ) -> Result<(), KafkaError> {
        self.check_status(&consumer.group)?;
        let is_unknown = !self.groups.contains_key(&consumer.group);
        if is_unknown && consumer.generation >= 0 && offsets::is_new_coordinator(&self.era) {
            return Err(KafkaError::IllegalGeneration);
        }
        self.get_or_add(&consumer.group, env);
        let (group, rules) = (&self.groups[&consumer.group], &self.era.rules);
        let names_member = !consumer.member.is_empty() || consumer.instance.is_some();
        if consumer.generation < 0
            && group.state == GroupState::Empty
            && env.decide(rules.simple_commit, |rule| rule.is_taken(names_member))
        {
            return Ok(());
        }
        let is_fenced = group.is_fenced(&consumer.member, consumer.instance.as_ref());
        let instance_counts = is_fenced || self.era.release.look_up(INSTANCE_NAMES_MEMBER) == Some(&true);
        let identifies_member = consumer.generation >= 0
            || !consumer.member.is_empty()
            || consumer.instance.is_some() && instance_counts;
        let is_checked = identifies_member && env.decide(rules.offsets_of_members, |rule| rule.is_checked());
        if !is_checked {
            Ok(())
        } else if is_fenced {
            Err(KafkaError::FencedInstanceId)
        } else if !group.has(&consumer.member) {
            Err(KafkaError::UnknownMemberId)
        } else if consumer.generation != group.generation {
            Err(KafkaError::IllegalGeneration)
        } else {
            Ok(())
        }
    }

    /// Applies the result of appending a transactional offset commit, and responds to the request.
    pub(super) fn on_txn_commit_stored(
        &mut self,
        name: &Name,
        commit: TxnCommit,
        stored: Result<Offset, KafkaError>,
        env: &mut Env<'_>,
    ) {
        let TxnCommit { requester, producer_id, offsets, refused } = commit;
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
        let error = stored.err().map(|error| offsets::commit_error(error, &self.era));
        send_txn_commit_response(requester, &partitions, error, refused, env);
    }

    /// Applies or drops a producer's pending offsets after its marker is written to a partition of
    /// `__consumer_offsets`.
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
            let offsets = if committed { group.apply_txn_offsets(pending) } else { Vec::new() };
            if committed {
                env.note(|| Note::Group(name.clone(), GroupNote::Committed { offsets }));
            }
        }
    }
}

impl Group {
    /// Returns whether an open transaction has a pending offset for this partition.
    pub(super) fn is_unstable(&self, partition: TopicPartition) -> bool {
        self.pending_txn_offsets.values().any(|pending| pending.contains_key(&partition))
    }

    /// Makes the pending offsets of a committed transaction the group's committed offsets. Skips a partition if the
    /// group already has a newer commit for it. Returns the offsets that took effect.
    pub(super) fn apply_txn_offsets(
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

fn send_txn_commit_response(
    requester: Requester,
    stored: &[TopicPartition],
    error: Option<KafkaError>,
    refused: Vec<(TopicPartition, KafkaError)>,
    env: &mut Env<'_>,
) {
    let partitions = offsets::commit_errors(stored, error, refused);
    env.reply(requester.to, TxnOffsetCommitResponse { partitions }.into());
}
