//! Groups that come and go with the leadership of their partition (`onElection`, `onResignation`,
//! `loadGroupsAndOffsets`).
//!
//! 1. This broker leads a partition of `__consumer_offsets`: its groups are loading, and who asks is told so (rule
//!    `loading-group`).
//! 2. The log is read from its start to its end (rule `loaded-offsets`), in order and a buffer at a time: the last word
//!    about a group and about an offset counts, a tombstone takes it away. A group is stable, or empty, as it was written;
//!    its members have a session time-out from now on to say that they are alive. Members that were joining are not in
//!    the log: they are told nothing, and ask again.
//! 3. If the disk fails, or a record cannot be read, Kafka logs it and coordinates the partition all the same, without any
//!    of its groups.
//! 4. This broker leads no more: the groups are forgotten. Who waits for a join or an assignment is told NOT_COORDINATOR.
//!
//! In Kafka a thread of its own loads; here one turn does, after the one that heard of the leadership.
//!
//! 5. Offsets that were committed with a transaction count from its marker on; without one they are pending still.
//!
//! Left out: the loading that never ends when the tail of the log was compacted away (KAFKA-9065);
//! in 0.11.0.0 (rule `loaded-groups`) what becomes of the newer state of a group that is read and not taken.

use super::coordinator::{GroupCoordinator, Turn};
use super::metadata::{CommittedRecord, Group};
use super::records::{GroupMetadataValue, Key, OffsetAndMetadata};
use super::{Name, join, partition_for};
use crate::coordinator::LoadState;
use crate::era::{Era, Release};
use crate::error::KafkaError;
use crate::ids::{Offset, TopicPartition};
use crate::log::batch::RecordBatch;
use crate::log::records::{ControlRecord, TRANSACTIONAL};
use crate::messages::join_group::JoinGroupResponse;
use crate::messages::schema::Malformed;
use crate::messages::sync_group::SyncGroupResponse;
use crate::node::Env;
use crate::note::{GroupNote, Note};
use crate::time::Time;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

/// Whether a release passes over records of a kind that it does not know (KIP-915).
const PASSES_OVER_UNKNOWN: &[(Release, bool)] = &[(Release::FIRST, false), (Release::new(3, 4, 1), true)];

pub use crate::coordinator::{End, Reading};

/// What the log says of groups.
#[derive(Default, Debug)]
struct Loaded {
    groups: BTreeMap<Name, GroupMetadataValue>,
    removed: BTreeSet<Name>,
    offsets: BTreeMap<(Name, TopicPartition), CommittedRecord>,
    /// Those of transactions without an end, by producer id.
    pending: BTreeMap<i64, BTreeMap<(Name, TopicPartition), CommittedRecord>>,
}

impl Loaded {
    /// The end of a transaction.
    fn end(&mut self, producer_id: i64, committed: bool) {
        for (of, record) in self.pending.remove(&producer_id).into_iter().flatten().filter(|_| committed) {
            let known = self.offsets.get(&of);
            if known.is_none_or(|known| known.appended_at < record.appended_at) {
                self.offsets.insert(of, record);
            }
        }
    }

    fn take(&mut self, batch: &RecordBatch, era: &Era) -> Result<(), Malformed> {
        let producer_id = batch.header.producer_id;
        let in_transaction = batch.header.attributes & TRANSACTIONAL != 0;
        match ControlRecord::of(batch) {
            None => {}
            Some(end) => {
                self.end(producer_id, matches!(end, ControlRecord::Commit { .. }));
                return Ok(());
            }
        }
        for record in batch.records() {
            let record = record.map_err(|_| Malformed)?;
            match (Key::read(&record.key.ok_or(Malformed)?)?, record.value) {
                (Key::Offset { group, partition }, None) => {
                    let key = (group, partition);
                    self.offsets.remove(&key);
                    if era.rules.deleted_offsets.has_tombstones() {
                        self.pending.values_mut().for_each(|pending| drop(pending.remove(&key)));
                    }
                }
                (Key::Offset { group, partition }, Some(value)) => {
                    let committed = OffsetAndMetadata::read(&value)?;
                    let appended_at = batch.header.base_offset;
                    let record = CommittedRecord { appended_at, committed };
                    let into = match in_transaction {
                        true => self.pending.entry(producer_id).or_default(),
                        false => &mut self.offsets,
                    };
                    into.insert((group, partition), record);
                }
                (Key::Group { group }, None) => {
                    self.groups.remove(&group);
                    self.removed.insert(group);
                }
                (Key::Group { group }, Some(value)) => {
                    self.removed.remove(&group);
                    self.groups.insert(group, GroupMetadataValue::read(&value)?);
                }
                (Key::Unknown { .. }, _) if era.release.look_up(PASSES_OVER_UNKNOWN) == Some(&true) => {}
                (Key::Unknown { .. }, _) => return Err(Malformed),
            }
        }
        Ok(())
    }

    fn offsets_of(&self, group: &Name) -> BTreeMap<TopicPartition, CommittedRecord> {
        let of_group = self.offsets.iter().filter(|((name, _), _)| name == group);
        of_group.map(|((_, partition), committed)| (*partition, committed.clone())).collect()
    }
}

impl GroupCoordinator {
    /// How many partitions the topic has, now that it is known.
    pub fn set_partitions(&mut self, partitions: i32) {
        self.partitions = partitions;
    }

    /// This broker leads a partition from now on, or leads on in a newer epoch.
    pub fn on_election(&mut self, partition: i32, now: Time) {
        if self.owned.start_loading(partition, ()) {
            self.go_on_loading(now);
        }
    }

    /// The partition to be read next. One thread reads them all: if it is stuck, none is.
    pub fn to_load(&self) -> Option<TopicPartition> {
        let partition = self.owned.next_to_load().filter(|_| !self.is_stuck())?;
        Some(TopicPartition { topic: self.topic(), partition })
    }

    /// Whether the thread that loads, and forgets, will never do anything else.
    pub(super) fn is_stuck(&self) -> bool {
        self.owned.states().any(|state| state == LoadState::Stuck)
    }

    fn go_on_loading(&mut self, now: Time) {
        self.load_at = self.to_load().map(|_| now);
    }

    /// A partition was read. A record that makes no sense ends the loading: what was not taken over before is lost to the
    /// group until another coordinator can read it, and this one goes on without.
    pub fn on_loaded(&mut self, partition: i32, reading: &Reading, env: &mut Env<'_>) {
        let is_stuck = reading.end == End::Never;
        self.owned.transition(partition, if is_stuck { LoadState::Stuck } else { LoadState::Active });
        self.go_on_loading(env.now);
        let era = Arc::clone(&self.era);
        let mut loaded = Loaded::default();
        for (index, buffer) in reading.buffers.iter().enumerate() {
            if buffer.iter().try_for_each(|batch| loaded.take(batch, &era)).is_err() {
                return;
            }
            let is_last = index + 1 == reading.buffers.len() && reading.end == End::Reached;
            if era.rules.loaded_groups.takes_over(is_last) && self.take_over(&loaded, env).is_err() {
                return;
            }
        }
    }

    /// Groups that it does not have yet are its own from now on.
    fn take_over(&mut self, loaded: &Loaded, env: &mut Env<'_>) -> Result<(), Malformed> {
        let mut groups: BTreeMap<Name, Group> = BTreeMap::new();
        for (name, value) in &loaded.groups {
            let group = Group::from_record(name.clone(), value.clone(), &self.era, env.wall);
            groups.insert(name.clone(), group);
        }
        for (name, _) in loaded.offsets.keys().chain(loaded.pending.values().flat_map(BTreeMap::keys)) {
            groups.entry(name.clone()).or_insert_with(|| Group::new(name.clone(), env.wall));
        }
        for (name, mut group) in groups {
            if self.groups.contains_key(&name) {
                continue;
            }
            group.offsets = loaded.offsets_of(&name);
            for (producer_id, pending) in &loaded.pending {
                let of_group = pending.iter().filter(|((group, _), _)| *group == name);
                let of_group: BTreeMap<_, _> =
                    of_group.map(|((_, partition), record)| (*partition, record.clone())).collect();
                if !of_group.is_empty() {
                    group.pending_txn_offsets.insert(*producer_id, of_group);
                }
            }
            self.groups.insert(name.clone(), group);
            self.schedule_cleanup(env.now);
            let Some((group, mut turn)) = self.turn(&name, env) else { continue };
            let members: Vec<Name> = group.members.iter().map(|member| member.id.clone()).collect();
            members.iter().for_each(|member| group.heard_of(member, &turn));
            let (generation, members, offsets) = (group.generation, members.len(), group.offsets.len());
            turn.note(group, || GroupNote::Loaded { generation, members, offsets });
        }
        // A group that is there and should not be is an error to Kafka, and ends the loading.
        let has_offsets = |name: &Name| loaded.offsets.keys().any(|(group, _)| group == name);
        let is_wrong = |name: &Name| self.groups.contains_key(name) && !has_offsets(name);
        if loaded.removed.iter().any(is_wrong) { Err(Malformed) } else { Ok(()) }
    }

    /// This broker does not lead a partition any more.
    pub fn on_resignation(&mut self, partition: i32, env: &mut Env<'_>) {
        if !self.owned.resign(partition) {
            return;
        }
        self.go_on_loading(env.now);
        let partitions = self.partitions;
        let of_partition = |name: &&Name| partition_for(name, partitions) == partition;
        let names: Vec<Name> = self.groups.keys().filter(of_partition).cloned().collect();
        for name in names {
            if let Some((group, mut turn)) = self.turn(&name, env) {
                group.unload(&mut turn);
            }
            self.groups.remove(&name);
            env.note(|| Note::Group(name, GroupNote::Unloaded));
        }
    }

    /// Up to where a partition is to be read (rule `loaded-offsets`).
    pub fn end_of_loading(&self, high_watermark: Offset, log_end: Offset) -> Offset {
        self.era.rules.loaded_offsets.end(high_watermark, log_end)
    }
}

impl Group {
    fn unload(&mut self, turn: &mut Turn<'_, '_>) {
        for member in &mut self.members {
            if let Some(asker) = member.joins.take() {
                let id = if member.is_new { join::no_member() } else { member.id.clone() };
                let refused = JoinGroupResponse::refused(id, KafkaError::NotCoordinator);
                Group::answer(turn, asker, refused.for_version(asker.version));
            }
            if let Some(asker) = member.syncs.take() {
                Group::answer(turn, asker, SyncGroupResponse::refused(KafkaError::NotCoordinator));
            }
        }
    }
}
