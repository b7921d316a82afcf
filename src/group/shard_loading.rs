//! How the group coordinator of Kafka 4.0 and later loads a partition of `__consumer_offsets`
//! (`CoordinatorLoaderImpl`).
//!
//! It replays each record as it does when it writes one. Batches above the high watermark count as uncommitted writes,
//! so reads do not see them yet. After a disk error, or a record that is malformed or does not fit its group, the
//! coordinator serves no group of the partition until the next leader epoch.

use super::consumer_group::Inconsistent;
use super::consumer_group::records::Record;
use super::coordinator::GroupCoordinator;
use super::metadata::Group;
use super::records::{GroupMetadataValue, Key, OffsetAndMetadata};
use super::shards::{Change, Kind};
use super::{Name, share_group};
use crate::collections::SortedMap;
use crate::coordinator::{End, LoadState, Reading};
use crate::flaw;
use crate::ids::{Offset, TopicPartition};
use crate::log::batch::RecordBatch;
use crate::log::records::{ControlRecord, TRANSACTIONAL};
use crate::messages::schema::Malformed;
use crate::node::Env;
use crate::note::{GroupNote, Note, OffsetsRemoval};
use crate::safety::TransactionCheck;
use crate::subject::Subject;
use std::ops::Range;
use std::sync::Arc;

const MALFORMED: Inconsistent = Inconsistent("a record is malformed");
const UNREADABLE: Inconsistent = Inconsistent("the log cannot be read");

/// The last metadata record of each classic group.
type ClassicGroups = SortedMap<Name, GroupMetadataValue>;

/// The ticket and the offsets of each loaded batch that is not committed yet.
pub(crate) type Uncommitted = Vec<(u64, Range<Offset>)>;

/// Returns the changes in a batch. Records of an unknown type are skipped.
pub(super) fn changes_in(batch: &RecordBatch, classic: &mut ClassicGroups) -> Result<Vec<Change>, Malformed> {
    let producer_id = batch.header.producer_id;
    if let Some(end) = ControlRecord::of(batch) {
        return Ok(vec![Change::Marker {
            producer_id,
            is_commit: matches!(end, ControlRecord::Commit { .. }),
        }]);
    }
    let producer_id = (batch.header.attributes & TRANSACTIONAL != 0).then_some(producer_id);
    let mut changes = Vec::new();
    for record in batch.records() {
        let record = record.map_err(|_| Malformed)?;
        let key = record.key.ok_or(Malformed)?;
        changes.extend(match (Key::read(&key)?, record.value) {
            (Key::Offset { group, partition }, Some(value)) => Some(Change::Offsets {
                group,
                producer_id,
                offsets: vec![(partition, OffsetAndMetadata::read(&value)?)],
            }),
            (Key::Offset { group, partition }, None) => {
                Some(Change::Tombstones { group, partitions: vec![partition], cause: OffsetsRemoval::Loaded })
            }
            (Key::Group { group }, Some(value)) => {
                let value = GroupMetadataValue::read(&value)?;
                let is_simple = value.protocol_type.is_empty() && value.members.is_empty();
                classic.insert(group.clone(), value);
                Some(Change::Classic { group, is_simple })
            }
            (Key::Group { group }, None) => {
                classic.remove(&group);
                Some(Change::Removal(group))
            }
            (Key::Unknown { .. }, value) => match Record::read(&key, value.as_ref())? {
                Some((group, record)) => Some(Change::Consumer(group, record)),
                None => share_group::records::Record::read(&key, value.as_ref())?
                    .map(|(group, record)| Change::Share(group, record)),
            },
        });
    }
    Ok(changes)
}

impl GroupCoordinator {
    /// Loads a partition whose records are committed up to `high_watermark`.
    pub(super) fn load_shard(
        &mut self,
        shard: i32,
        reading: &Reading,
        high_watermark: Offset,
        env: &mut Env<'_>,
    ) -> Uncommitted {
        self.shards.inconsistencies.remove(&shard);
        // What the records did when they were written is not reported again.
        let notes_wanted = std::mem::replace(&mut env.notes_wanted, false);
        let loaded = self.replay_log(shard, reading, high_watermark, env);
        env.notes_wanted = notes_wanted;
        self.owned.transition(shard, if loaded.is_ok() { LoadState::Active } else { LoadState::Failed });
        let names: Vec<Name> =
            self.groups.names().filter(|name| self.partition_of(name) == shard).cloned().collect();
        let (mut classic, uncommitted) = match loaded {
            Ok(loaded) => loaded,
            Err(Inconsistent(reason)) => {
                self.shards.runtime.unload(shard);
                self.drop_shard(shard);
                if ![MALFORMED, UNREADABLE].contains(&Inconsistent(reason)) {
                    self.shards.inconsistencies.insert(shard, Inconsistent(reason));
                }
                self.in_transactions.retain(|(of, _), _| *of != shard);
                let partition = TopicPartition { topic: self.topic(), partition: shard };
                if Inconsistent(reason) == Inconsistent::MIXED_GROUP {
                    flaw::mark("missed-upgrade", Subject::of(partition));
                }
                for name in names {
                    self.groups.remove(&name);
                    env.note(|| Note::Group(name, GroupNote::LoadFailed { partition, reason }));
                }
                return Vec::new();
            }
        };
        self.shards.last_loaded.extend(uncommitted.last().map(|(ticket, _)| (shard, *ticket)));
        // Topics may have been created while another broker coordinated the groups.
        let topics = Arc::make_mut(&mut self.shards.topics);
        topics.created_at = topics.changed_at;
        for name in names {
            self.prune(&name, env);
            let (generation, members) = match self.shards.newest.get(&name) {
                None => continue,
                Some(Kind::Consumer(group)) => (group.epoch, group.members.len()),
                Some(Kind::Share(group)) => (group.epoch, group.members.len()),
                Some(Kind::Classic { .. }) => {
                    let loaded = classic
                        .remove(&name)
                        .map(|value| Group::from_record(name.clone(), value, &self.era, env.wall));
                    let group = self.table_entry(&name, env);
                    loaded.into_iter().for_each(|loaded| group.replace_members(loaded));
                    group
                        .members
                        .iter_mut()
                        .for_each(|member| member.expires_at = Some(env.now + member.session_timeout));
                    (group.generation, group.members.len())
                }
            };
            self.start_loaded_timeouts(&name, env.now);
            env.note(|| {
                let offsets = self.newest_offsets(&name).offsets.len();
                Note::Group(name, GroupNote::Loaded { generation, members, offsets })
            });
        }
        uncommitted
    }

    fn replay_log(
        &mut self,
        shard: i32,
        reading: &Reading,
        high_watermark: Offset,
        env: &mut Env<'_>,
    ) -> Result<(ClassicGroups, Uncommitted), Inconsistent> {
        let (mut classic, mut uncommitted) = (ClassicGroups::new(), Vec::new());
        for batch in reading.buffers.iter().flatten() {
            let changes = changes_in(batch, &mut classic).map_err(|_| MALFORMED)?;
            for change in &changes {
                change.group().into_iter().for_each(|name| _ = self.table_entry(name, env));
                if !self.era.rules.planted_in_groups.skips_stored_targets()
                    || !matches!(change, Change::Consumer(_, Record::Target(..)))
                {
                    self.shards.newest.replay(change, &self.era.rules)?;
                }
            }
            let offsets = batch.header.base_offset..batch.header.next_offset();
            if !TransactionCheck::UncommittedLoadedBatch.decides(offsets.start >= high_watermark) {
                changes.into_iter().for_each(|change| self.commit(shard, change, offsets.start, env));
            } else {
                uncommitted.push((self.shards.runtime.add_appended(shard, changes, None), offsets));
            }
        }
        (reading.end == End::Reached).then_some((classic, uncommitted)).ok_or(UNREADABLE)
    }
}
