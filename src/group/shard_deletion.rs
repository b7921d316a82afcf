//! How the group coordinator of Kafka 4.0 and later deletes offsets and groups: on request, when they expire, and with
//! their topic. Each deletion is an ordinary write, so reads see it when its tombstones are committed.

use super::Name;
use super::coordinator::{GroupCoordinator, OnAppend, Requester};
use super::metadata::{CommittedRecord, Group, GroupState};
use super::records::Key;
use super::shards::{Change, Kind};
use crate::collections::Collect;
use crate::error::ErrorCode;
use crate::ids::{Offset, TopicPartition};
use crate::messages::Response;
use crate::messages::delete_groups::DeleteGroupsResponse;
use crate::node::Env;
use crate::note::OffsetsRemoval;
use crate::rules::group::offset_expiry::Users;
use crate::safety::GroupCheck;

/// The most offsets in one write that no request waits for. Kafka spreads such tombstones over several batches too.
const OFFSETS_PER_WRITE: usize = 1_000;

impl GroupCoordinator {
    /// Returns a copy of a group's entry in the table, with the offsets that are not committed yet. For a consumer
    /// group, it also has the subscribed topics.
    pub(super) fn newest_offsets(&self, name: &Name) -> Group {
        let mut group = self.groups.get(name).expect("every group has an entry in the table").clone();
        if let Some(consumer) = self.consumer_group(name) {
            let known =
                consumer.subscribed_topics().into_iter().filter_map(|name| self.shards.topics.get(name));
            group.subscribed = Some(known.map(|info| info.topic).collect_btree_set());
        }
        // Only the order of these commits matters, which is after all others.
        let changes = self.shards.runtime.uncommitted(self.partition_of(name));
        for (appended_at, change) in (i64::MAX / 2..).map(Offset).zip(changes) {
            match change {
                Change::Offsets { group: of, producer_id, offsets } if of == name => {
                    let into = match producer_id {
                        Some(producer_id) => group.pending_txn_offsets.entry(*producer_id).or_default(),
                        None => &mut group.offsets,
                    };
                    into.extend(offsets.iter().map(|(partition, it)| {
                        (*partition, CommittedRecord { appended_at, committed: it.clone() })
                    }));
                }
                Change::Tombstones { group: of, partitions, .. } if of == name => {
                    group.remove_offsets(partitions)
                }
                Change::Marker { producer_id, is_commit } => {
                    let pending = group.pending_txn_offsets.remove(producer_id).filter(|_| *is_commit);
                    group.apply_txn_offsets(pending.into_iter().flatten());
                }
                _ => {}
            }
        }
        group
    }

    /// Returns whether a group exists and has no members.
    fn is_empty(&self, name: &str) -> bool {
        match self.shards.newest.get(name) {
            Some(Kind::Consumer(group)) => group.members.is_empty(),
            Some(Kind::Share(group)) => group.members.is_empty(),
            Some(Kind::Classic { .. }) => {
                self.groups.get(name).is_some_and(|group| group.state == GroupState::Empty)
            }
            None => false,
        }
    }

    /// Writes the tombstones of offsets, and of the group itself if `removes_group`.
    pub(super) fn write_tombstones(
        &mut self,
        name: &Name,
        (partitions, cause): (&[TopicPartition], OffsetsRemoval),
        removes_group: bool,
        reply: Option<(Requester, Response)>,
        env: &mut Env<'_>,
    ) {
        let written = self.operate(name, env, |operation| {
            if !partitions.is_empty() {
                let keys = partitions
                    .iter()
                    .map(|partition| Key::Offset { group: name.clone(), partition: *partition });
                let change =
                    Change::Tombstones { group: name.clone(), partitions: partitions.to_vec(), cause };
                operation.change(change, keys.map(|key| (key.write(), None)))?;
            }
            if removes_group {
                operation.delete_group()?;
            }
            Ok(reply.map(|(requester, response)| OnAppend::Reply(requester, Box::new(response))))
        });
        written.expect("the tombstones of a whole group fit that group");
    }

    /// Handles DeleteGroups for a group of a loaded partition.
    pub(super) fn delete_logged_group(&mut self, requester: Requester, name: &Name, env: &mut Env<'_>) {
        let exists = self.shards.newest.get(name).is_some();
        if !exists || GroupCheck::DeletionOfActiveGroup.decides(!self.is_empty(name)) {
            let error = Some(if exists { ErrorCode::NON_EMPTY_GROUP } else { ErrorCode::GROUP_ID_NOT_FOUND });
            return self.reply_after_writes(name, requester, DeleteGroupsResponse { error }.into(), env);
        }
        let partitions = Vec::from_iter(self.newest_offsets(name).partitions_with_offsets());
        let reply = (requester, DeleteGroupsResponse { error: None }.into());
        self.write_tombstones(name, (&partitions, OffsetsRemoval::Requested), true, Some(reply), env);
    }

    /// Deletes the offsets of a group that have expired, and the group if it has neither members nor other offsets.
    pub(super) fn expire_logged(&mut self, name: &Name, env: &mut Env<'_>) {
        let Some(kind) = self.shards.newest.get(name) else { return };
        let group = self.newest_offsets(name);
        let users = match kind {
            Kind::Consumer(_)
                if self.is_empty(name) && self.era.rules.empty_group_expiry.counts_from_departure() =>
            {
                Users::Gone
            }
            Kind::Consumer(_) => Users::Members { stable: true },
            Kind::Classic { .. } => group.users(),
            Kind::Share(_) => return,
        };
        let retention = self.config.offsets_retention;
        let expired = group.expired(self.era.rules.offset_expiry.runs(users), retention, env.wall);
        if !expired.is_empty() {
            if !self.is_empty(name) {
                group.mark_expiry("unsubscribed-expiry", retention, env.wall);
            } else if matches!(kind, Kind::Consumer(_)) && matches!(users, Users::Members { .. }) {
                group.mark_expiry("empty-group-expiry", retention, env.wall);
            }
        }
        let mut awaits_marker = || {
            !group.pending_txn_offsets.is_empty()
                && (!group.offsets.is_empty()
                    || env.decide(self.era.rules.transactional_group, |rule| rule.is_kept()))
        };
        let is_dead = expired.len() == group.offsets.len()
            && !GroupCheck::ExpiryOfActiveGroup.decides(!self.is_empty(name))
            && !GroupCheck::ExpiryOfGroupInTransaction.decides(awaits_marker());
        for part in expired.chunks(OFFSETS_PER_WRITE) {
            self.write_tombstones(name, (part, OffsetsRemoval::Expired), false, None, env);
        }
        if is_dead {
            self.write_tombstones(name, (&[], OffsetsRemoval::Expired), true, None, env);
        }
    }

    /// Deletes the committed and pending offsets that a group has for deleted partitions.
    pub(super) fn delete_logged_offsets(
        &mut self,
        name: &Name,
        deleted: &[TopicPartition],
        env: &mut Env<'_>,
    ) {
        if self.share_group(name).is_some() {
            return self.forget_share_topics(name, deleted, env);
        }
        let group = self.newest_offsets(name);
        let needs_tombstone = |partition: &TopicPartition| {
            group.offsets.contains_key(partition)
                || group.is_unstable(*partition)
                    && env.decide(self.era.rules.deleted_offsets, |rule| rule.has_tombstones())
        };
        let mut gone: Vec<TopicPartition> = deleted.iter().copied().filter(needs_tombstone).collect();
        gone.retain(|_| GroupCheck::OffsetsOfDeletedTopic.decides(true));
        for part in gone.chunks(OFFSETS_PER_WRITE) {
            self.write_tombstones(name, (part, OffsetsRemoval::TopicDeleted), false, None, env);
        }
    }
}
