//! Compares the groups and offsets of a coordinator of Kafka 4.0 and later with `__consumer_offsets`, and checks that
//! each group has the timers that its state needs.

use super::Name;
use super::consumer_group::{ConsumerGroup, Timeout};
use super::coordinator::GroupCoordinator;
use super::metadata::{CommittedRecord, Group, GroupState};
use super::records::{GroupMetadataValue, OffsetAndMetadata};
use super::shard_loading::changes_in;
use super::shards::{Change, Kind, Logged};
use crate::collections::{Collect, SortedMap};
use crate::ids::{Offset, TopicPartition};
use crate::invariant::{Checked, require, require_equal};
use crate::log::batch::RecordBatch;
use std::collections::BTreeMap;

/// For each group and partition, the offset of the commit's batch and what it has committed.
type Offsets = SortedMap<(Name, TopicPartition), (Offset, OffsetAndMetadata)>;

/// The state after all records of a partition of `__consumer_offsets`.
#[derive(Default)]
struct Replayed {
    groups: Logged,
    classic: SortedMap<Name, GroupMetadataValue>,
    offsets: Offsets,
    /// The offsets of each open transaction, by producer id.
    pending: SortedMap<i64, Offsets>,
}

impl Replayed {
    fn add(&mut self, change: Change, at: Offset) {
        match change {
            Change::Offsets { group, producer_id, offsets } => {
                let all = producer_id.map_or(&mut self.offsets, |id| self.pending.entry(id).or_default());
                all.extend(offsets.into_iter().map(|(of, committed)| ((group.clone(), of), (at, committed))));
            }
            Change::Tombstones { group, partitions, .. } => {
                for all in self.pending.values_mut().chain([&mut self.offsets]) {
                    all.retain(|(name, of), _| *name != group || !partitions.contains(of));
                }
            }
            Change::Marker { producer_id, is_commit } => {
                for (key, commit) in
                    self.pending.remove(&producer_id).filter(|_| is_commit).unwrap_or_default()
                {
                    if self.offsets.get(&key).is_none_or(|(known_at, _)| *known_at < commit.0) {
                        self.offsets.insert(key, commit);
                    }
                }
            }
            _ => {}
        }
    }
}

/// Returns the entries of [`Offsets`] for the commits of a group.
fn entries<'a>(
    group: &'a Name,
    commits: &'a BTreeMap<TopicPartition, CommittedRecord>,
) -> impl Iterator<Item = ((Name, TopicPartition), (Offset, OffsetAndMetadata))> + 'a {
    commits.iter().map(|(of, it)| ((group.clone(), *of), (it.appended_at, it.committed.clone())))
}

impl GroupCoordinator {
    /// Checks that nothing is left of a partition that the broker does not lead.
    pub(crate) fn check_unloaded(&self, shard: i32) -> Checked {
        let mut names =
            self.groups.names().chain(self.shards.newest.names()).chain(self.shards.committed.names());
        match names.find(|name| self.partition_of(name) == shard) {
            Some(name) => Err(format!("a follower still has group {name}")),
            None => Ok(()),
        }
    }

    /// Checks the groups of a partition that this coordinator has loaded. `batches` are all of its log.
    pub(crate) fn check_invariants(&self, shard: i32, batches: &[RecordBatch]) -> Checked {
        if !self.is_new() || self.has_uncommitted_writes(shard) {
            return Ok(());
        }
        let mut replayed = Replayed::default();
        for batch in batches {
            let changes = changes_in(batch, &mut replayed.classic).map_err(|_| "a record is malformed")?;
            for change in changes {
                // Some releases cannot load a compacted log, which the property `coordinator-loads` reports.
                if replayed.groups.replay(&change, &self.era.rules).is_err() {
                    return Ok(());
                }
                replayed.add(change, batch.header.base_offset);
            }
        }
        let groups = || self.groups.iter().filter(|group| self.partition_of(&group.name) == shard);
        let kept: Offsets = groups().flat_map(|group| entries(&group.name, &group.offsets)).collect_map();
        require_equal!(kept, replayed.offsets, "the list of offsets");
        let mut pending = SortedMap::<i64, Offsets>::new();
        for group in groups() {
            for (producer_id, commits) in group.pending_txn_offsets.iter().filter(|(_, it)| !it.is_empty()) {
                let is_indexed = self
                    .in_transactions
                    .get(&(shard, *producer_id))
                    .is_some_and(|it| it.contains(&group.name));
                require!(is_indexed, "no marker of producer {producer_id} will reach group {}", group.name);
                pending.entry(*producer_id).or_default().extend(entries(&group.name, commits));
            }
        }
        replayed.pending.retain(|_, offsets| !offsets.is_empty());
        require_equal!(pending, replayed.pending, "the list of pending offsets");

        for name in replayed.groups.names() {
            require!(self.groups.contains(name), "group {name} is in the log, but is not loaded");
        }
        for group in groups() {
            let name = &group.name;
            match (self.shards.newest.get(name), self.shards.committed.get(name)) {
                // As in Kafka, the record of a classic group is not replayed when it is written.
                (Some(Kind::Classic { .. }), Some(Kind::Classic { .. })) => {}
                (newest, committed) => require_equal!(newest, committed, "group {name}"),
            }
            match (self.shards.newest.get(name), replayed.groups.get(name)) {
                (Some(Kind::Consumer(kept)), Some(Kind::Consumer(logged))) => {
                    self.check_consumer_group(name, kept, logged)?
                }
                (Some(Kind::Share(kept)), Some(Kind::Share(logged))) => {
                    require_equal!(kept, logged, "share group {name}");
                    kept.members.keys().try_for_each(|id| self.check_session(name, id))?
                }
                (Some(Kind::Classic { .. }), Some(Kind::Classic { .. }) | None) => {
                    check_classic_group(group, replayed.classic.get(name))?
                }
                (None, None) => {}
                _ => return Err(format!("group {name} has another type in the log")),
            }
        }
        Ok(())
    }

    fn check_consumer_group(&self, name: &Name, kept: &ConsumerGroup, logged: &ConsumerGroup) -> Checked {
        let epochs = |group: &ConsumerGroup| (group.epoch, group.assignment_epoch);
        require_equal!(epochs(kept), epochs(logged), "the epoch and the assignment epoch of group {name}");
        require_equal!(kept.targets, logged.targets, "the target assignment of group {name}");
        require_equal!(kept.matches, logged.matches, "the list of matched topics of group {name}");
        require!(kept.members.keys().eq(logged.members.keys()), "group {name} has other members in the log");
        for ((id, member), logged) in kept.members.iter().zip(logged.members.values()) {
            require_equal!(member.subscription, logged.subscription, "the subscription of member {id}");
            let (own, logged) = (&member.assignment, &logged.assignment);
            let is_same = (own.epoch, own.previous_epoch, own.state)
                == (logged.epoch, logged.previous_epoch, logged.state)
                && own.assigned.keys().eq(logged.assigned.keys())
                && own.revoking.keys().eq(logged.revoking.keys());
            require!(is_same, "member {id} has the assignment {own:?}, but the log has {logged:?}");
            self.check_session(name, id)?;
        }
        kept.check_indexes(&self.era.rules).map_err(|difference| format!("in group {name}, {difference}"))
    }

    fn check_session(&self, name: &Name, id: &Name) -> Checked {
        require!(
            self.timeout_of(name, id, Timeout::Session).is_some(),
            "the session of member {id} cannot expire"
        );
        Ok(())
    }
}

fn check_classic_group(group: &Group, logged: Option<&GroupMetadataValue>) -> Checked {
    let (name, state) = (&group.name, group.state);
    let stored = logged.map_or(0, |logged| logged.generation);
    require!(stored <= group.generation, "group {name} has an older generation than the log");
    let is_rebalancing = state == GroupState::PreparingRebalance;
    require!(
        is_rebalancing == group.join.is_some(),
        "group {name} is {state:?}, which its join timer contradicts"
    );
    require!(
        is_rebalancing || (state == GroupState::Empty) == group.members.is_empty(),
        "group {name} is {state:?}"
    );
    if state == GroupState::Stable {
        // A static member is compared by its instance id. If the write of its new member id times out, Kafka returns to
        // the old one in memory, although the record can still be committed.
        let kept = group
            .members
            .iter()
            .map(|it| (it.instance.as_ref().unwrap_or(&it.id), &it.assignment))
            .collect_map();
        let members = logged.into_iter().flat_map(|logged| &logged.members);
        let logged =
            members.map(|it| (it.instance.as_ref().unwrap_or(&it.member), &it.assignment)).collect_map();
        require_equal!((group.generation, kept), (stored, logged), "the generation of group {name}");
    }
    let has_leader = group.members.iter().any(|member| Some(&member.id) == group.leader.as_ref());
    require!(has_leader || group.members.is_empty(), "the leader of group {name} is not a member");
    for member in &group.members {
        let id = &member.id;
        require!(
            is_rebalancing || member.joins.is_none(),
            "member {id} waits for a rebalance that has ended"
        );
        let may_sync = state == GroupState::CompletingRebalance;
        require!(
            may_sync || member.syncs.is_none(),
            "member {id} waits for an assignment that will not come"
        );
        require!(
            member.expires_at.is_some() || member.is_waiting(),
            "the session of member {id} cannot expire"
        );
    }
    Ok(())
}
