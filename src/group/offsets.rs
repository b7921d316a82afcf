//! Handles OffsetCommit and OffsetFetch (`handleCommitOffsets`, `storeOffsets`, `getOffsets`).
//!
//! | group state         | request's generation | member  | result of a commit                                      |
//! |---------------------|----------------------|---------|---------------------------------------------------------|
//! | no such group       | -1                   |         | accepted: a standalone consumer only stores its offsets |
//! | no such group       | any other            |         | ILLEGAL_GENERATION                                      |
//! | Empty               | -1                   |         | accepted                                                |
//! | any                 | any                  | unknown | UNKNOWN_MEMBER_ID                                       |
//! | any                 | not the current one  | known   | ILLEGAL_GENERATION                                      |
//! | CompletingRebalance | the current one      | known   | REBALANCE_IN_PROGRESS (rule `commit-while-syncing`)     |
//! | any other           | the current one      | known   | accepted, and counts as a heartbeat                     |
//!
//! A commit becomes visible, and gets its response, when its records are committed in the log. Any client may fetch
//! offsets in any group state. A fetch that requires stable offsets gets UNSTABLE_OFFSET_COMMIT while the partition has
//! a pending commit (KIP-447). A commit is pending while it is being appended, or while its transaction is open
//! (`transactions.rs`).

use super::Name;
use super::coordinator::{GroupCoordinator, OnAppend, Requester};
use super::metadata::{Group, GroupState};
use super::records::{Key, OffsetAndMetadata};
use crate::coordinator::fits_string_field;
use crate::era::{Era, Release};
use crate::error::KafkaError;
use crate::ids::{Offset, TopicPartition};
use crate::messages::offset_commit::{OffsetCommitPartition, OffsetCommitRequest, OffsetCommitResponse};
use crate::messages::offset_fetch::{CommittedOffset, OffsetFetchRequest, OffsetFetchResponse};
use crate::node::Env;
use crate::note::{GroupNote, Note};
use crate::rules::loading_group::Asks;
use crate::time::{Micros, Timestamp};

/// Whether each offset commit record has its own expiration timestamp (removed by KIP-211).
const HAS_EXPIRE_TIMESTAMP: &[(Release, bool)] = &[(Release::FIRST, true), (Release::new(2, 1, 0), false)];

impl GroupCoordinator {
    /// Handles OffsetCommit. Nonexistent partitions must already have been moved from `request` to `unknown`. The
    /// response is sent either at once or when the append completes.
    pub fn on_offset_commit(
        &mut self,
        requester: Requester,
        request: OffsetCommitRequest,
        unknown: Vec<(TopicPartition, KafkaError)>,
        env: &mut Env<'_>,
    ) {
        if request.partitions.is_empty() {
            // If the OffsetCommit request has no partitions to commit, respond without validating the group or the
            // member.
            return send_commit_response(requester, &[], None, unknown, env);
        }
        let mut refused = unknown;
        let accepted = self.accept_commit(&request, env);
        let mut offsets = Vec::with_capacity(request.partitions.len());
        for committed in request.partitions {
            let partition = committed.partition;
            match accepted {
                Err(error) => refused.push((partition, error)),
                Ok(()) if self.is_metadata_too_large(&committed) => {
                    refused.push((partition, KafkaError::OffsetMetadataTooLarge));
                }
                Ok(()) => offsets
                    .push((partition, self.to_offset_and_metadata(committed, request.retention, env.wall))),
            }
        }
        if offsets.is_empty() {
            return send_commit_response(requester, &[], None, refused, env);
        }
        let key = |partition| Key::Offset { group: request.group.clone(), partition }.write();
        let value = |committed: &OffsetAndMetadata| Some(committed.write(&self.era));
        let records =
            offsets.iter().map(|(partition, committed)| (key(*partition), value(committed))).collect();
        let (group, mut context) = self
            .group_with_context(&request.group, env)
            .expect("`accept_commit` has found or created the group");
        group.pending_commits.extend(offsets.iter().cloned());
        context.store(&group.name, records, OnAppend::Commit { requester, offsets, refused });
    }

    /// Whether the metadata string of an offset commit is too long. It must fit within `offset.metadata.max.bytes` and
    /// within the string field of the commit record.
    pub(super) fn is_metadata_too_large(&self, committed: &OffsetCommitPartition) -> bool {
        let limit = self.config.offset_metadata_max_bytes as usize;
        committed.metadata.encode_utf16().count() > limit || !fits_string_field(&committed.metadata)
    }

    pub(super) fn to_offset_and_metadata(
        &self,
        partition: OffsetCommitPartition,
        retention: Option<Micros>,
        now: Timestamp,
    ) -> OffsetAndMetadata {
        let expires =
            retention.or_else(|| has_expire_timestamp(&self.era).then_some(self.config.offsets_retention));
        OffsetAndMetadata {
            offset: partition.offset,
            leader_epoch: partition.leader_epoch,
            metadata: partition.metadata,
            commit_timestamp: now,
            expire_timestamp: expires.map(|retention| Timestamp(now.0 + retention.millis() as i64)),
        }
    }

    /// Validates the group and the member of an offset commit. If the group does not exist and the commit comes from a
    /// simple consumer (one without group membership), creates an empty group.
    fn accept_commit(&mut self, request: &OffsetCommitRequest, env: &mut Env<'_>) -> Result<(), KafkaError> {
        // OffsetCommit accepts an empty group id, for compatibility with old clients.
        if !fits_string_field(&request.group) {
            return Err(KafkaError::InvalidGroupId);
        }
        self.check_ownership(&request.group, Asks::Other)
            .map_err(|error| error.unwrap_or(KafkaError::NotCoordinator))?;
        if !self.groups.contains_key(&request.group) {
            if request.generation >= 0 {
                return Err(KafkaError::IllegalGeneration);
            }
            self.get_or_add(&request.group, env);
        }
        let Some((group, context)) = self.group_with_context(&request.group, env) else {
            return Err(KafkaError::UnknownServerError);
        };
        if group.is_fenced(&request.member, request.instance.as_ref()) {
            return Err(KafkaError::FencedInstanceId);
        } else if request.generation < 0 && group.state == GroupState::Empty {
            let names_member = !request.member.is_empty() || request.instance.is_some();
            return match context.era.rules.simple_commit.is_taken(names_member) {
                true => Ok(()),
                false => Err(KafkaError::UnknownMemberId),
            };
        }
        let not_a_member = match group.has(&request.member) {
            false => Some(KafkaError::UnknownMemberId),
            true if request.generation != group.generation => Some(KafkaError::IllegalGeneration),
            true => None,
        };
        if group.state == GroupState::CompletingRebalance {
            return Err(context.era.rules.commit_while_syncing.error(not_a_member));
        }
        not_a_member.map_or(Ok(()), Err)?;
        group.restart_session(&request.member, &context);
        Ok(())
    }

    /// Applies the result of appending an offset commit, and responds to the request.
    pub(super) fn on_offsets_stored(
        &mut self,
        group: &Name,
        requester: Requester,
        offsets: Vec<(TopicPartition, OffsetAndMetadata)>,
        refused: Vec<(TopicPartition, KafkaError)>,
        stored: Result<Offset, KafkaError>,
        env: &mut Env<'_>,
    ) {
        let error = stored.err().map(|error| commit_error(error, &self.era));
        if let Some(group) = self.groups.get_mut(group) {
            for (partition, committed) in &offsets {
                group.on_commit_stored(*partition, stored.ok(), committed);
            }
            let committed =
                || offsets.iter().map(|(partition, committed)| (*partition, committed.offset)).collect();
            if stored.is_ok() {
                env.note(|| Note::Group(group.name.clone(), GroupNote::Committed { offsets: committed() }));
            }
        }
        let partitions: Vec<TopicPartition> = offsets.iter().map(|(partition, _)| *partition).collect();
        send_commit_response(requester, &partitions, error, refused, env);
    }

    /// Handles OffsetFetch.
    pub fn on_offset_fetch(&self, requester: Requester, request: &OffsetFetchRequest, env: &mut Env<'_>) {
        let response = match self.check_ownership(&request.group, Asks::Other) {
            Err(error) => OffsetFetchResponse { error, partitions: Vec::new() },
            Ok(()) => {
                let group = self.groups.get(&request.group);
                let all = || group.into_iter().flat_map(|group| group.offsets.keys().copied()).collect();
                let asked = request.partitions.clone().unwrap_or_else(all);
                let is_pending = |partition: &TopicPartition| {
                    group.is_some_and(|group| {
                        group.pending_commits.contains_key(partition) || group.is_unstable(*partition)
                    })
                };
                let committed = |partition| match request.require_stable && is_pending(&partition) {
                    true => (partition, Err(KafkaError::UnstableOffsetCommit)),
                    false => (partition, Ok(committed_offset(group, partition))),
                };
                OffsetFetchResponse { error: None, partitions: asked.into_iter().map(committed).collect() }
            }
        };
        env.reply(requester.to, response.for_version(requester.version).into());
    }
}

fn committed_offset(group: Option<&Group>, partition: TopicPartition) -> CommittedOffset {
    match group.and_then(|group| group.offsets.get(&partition)) {
        None => CommittedOffset { offset: Offset::NONE, leader_epoch: None, metadata: "".into() },
        Some(known) => CommittedOffset {
            offset: known.committed.offset,
            leader_epoch: known.committed.leader_epoch,
            metadata: known.committed.metadata.clone(),
        },
    }
}

/// Returns whether this release has the new group coordinator (`GroupCoordinatorService`, from 4.0 on), which responds
/// differently to failed offset commits and to admin requests.
pub(super) fn is_new_coordinator(era: &Era) -> bool {
    const IS_NEW: &[(Release, bool)] = &[(Release::FIRST, false), (Release::new(4, 0, 0), true)];
    era.release.look_up(IS_NEW) == Some(&true)
}

fn has_expire_timestamp(era: &Era) -> bool {
    era.release.look_up(HAS_EXPIRE_TIMESTAMP) == Some(&true)
}

/// Maps the error of appending an offset commit to the error that the client receives.
pub(super) fn commit_error(error: KafkaError, era: &Era) -> KafkaError {
    match error {
        KafkaError::RequestTimedOut if is_new_coordinator(era) => KafkaError::CoordinatorNotAvailable,
        KafkaError::MessageTooLarge | KafkaError::RecordListTooLarge if is_new_coordinator(era) => {
            KafkaError::UnknownServerError
        }
        KafkaError::UnknownTopicOrPartition
        | KafkaError::NotEnoughReplicas
        | KafkaError::NotEnoughReplicasAfterAppend => KafkaError::CoordinatorNotAvailable,
        KafkaError::NotLeaderOrFollower | KafkaError::KafkaStorageError => KafkaError::NotCoordinator,
        KafkaError::MessageTooLarge | KafkaError::RecordListTooLarge => KafkaError::InvalidCommitOffsetSize,
        other => other,
    }
}

fn send_commit_response(
    requester: Requester,
    stored: &[TopicPartition],
    error: Option<KafkaError>,
    refused: Vec<(TopicPartition, KafkaError)>,
    env: &mut Env<'_>,
) {
    env.reply(
        requester.to,
        OffsetCommitResponse { partitions: commit_errors(stored, error, refused) }.into(),
    );
}

/// Builds the per-partition error codes of an offset commit response. The partitions in `stored` were sent to the log,
/// and all get the result of that append (`error`). The partitions in `refused` were rejected earlier, and each keeps
/// its own error.
pub(super) fn commit_errors(
    stored: &[TopicPartition],
    error: Option<KafkaError>,
    refused: Vec<(TopicPartition, KafkaError)>,
) -> Vec<(TopicPartition, Option<KafkaError>)> {
    let refused = refused.into_iter().map(|(partition, error)| (partition, Some(error)));
    stored.iter().map(|partition| (*partition, error)).chain(refused).collect()
}
