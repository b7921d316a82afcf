//! The committed log of a partition, and the last observed state of its replicas.
//!
//! The *committed log* ([`CommittedLog`]) lists the batches that some leader's high watermark has passed. Only the
//! checkers keep it. They move lost batches to [`CommittedLog::lost`], even if the loss is allowed ([`Declared`]). They
//! then change the committed log to match the new leader's log.
//!
//! Any replica may lack the records that one replica has deleted by retention or for DeleteRecords. That remains true
//! if a crash restores them on that replica. See [`CommittedLog::ordered`] and [`CommittedLog::deleted`]. If a log
//! start offset rises for any other reason, the records below it count as lost.
//!
//! A batch is identified by its [`BatchInfo`]: offsets, epoch and CRC. Logs are compared batch by batch, never record
//! by record. Every list that grows with a log is a [`SharedList`], so that cloning the simulation does not copy it.

pub use super::logs::{Log, duplicate, find, first_disagreement, goes_on_alike, holding};
pub use super::seen::Seen;

use super::agreements::Agreements;
use super::behind::Behind;
use super::shared_index::SharedIndex;
use super::shared_list::SharedList;
use super::stale_stops::{Untimely, is_untimely};
use kafka::broker::replica::view::Role;
use kafka::command::SendId;
use kafka::ids::{BrokerId, ControllerEpoch, LeaderEpoch, NodeId, Offset, TopicPartition};
use kafka::log::batch::RecordBatch;
use kafka::log::partition_log::BatchInfo;
use kafka::time::Time;
use std::collections::BTreeSet;
use std::sync::Arc;

/// A batch that was removed from a replica's log.
#[derive(Clone, Debug)]
pub struct Drop {
    /// The batch that was removed from the replica's log.
    pub batch: BatchInfo,
    /// The node from whose log the batch was removed.
    pub node: NodeId,
    /// The time at which the checkers noticed that the batch was removed from the replica's log.
    pub at: Time,
    /// Why the batch was removed, as text for a report: for example a power loss, or the rule and value that caused a
    /// truncation.
    pub why: Arc<str>,
    /// Whether a power loss or disk damage removed the batch.
    pub by_loss: bool,
}

/// A committed batch.
#[derive(Clone, Debug)]
pub struct Committed {
    /// The batch's offsets, leader epoch and CRC.
    pub batch: BatchInfo,
    /// The time at which a leader's high watermark passed the batch.
    pub at: Time,
    /// The leader whose high watermark passed the batch.
    pub by: NodeId,
    /// The batch's guaranteed number of copies: `min.insync.replicas` when it was committed, despite later changes of
    /// that setting. It is lower once the partition has had fewer replicas.
    pub minimum: usize,
}

/// A cause of data loss that the operator's settings allow. The checkers do not report such a loss as a violation.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum Declared {
    /// The operator allowed the election of a leader from outside the ISR.
    UncleanElection,
    /// At least `min.insync.replicas` machines lost their page cache or their disk. For each record, the checkers use
    /// the value that `min.insync.replicas` had when the record was committed.
    PowerLoss,
}

impl Declared {
    /// Returns the name that scenario files use for this reason for data loss.
    pub fn name(self) -> &'static str {
        match self {
            Declared::UncleanElection => "unclean-election",
            Declared::PowerLoss => "power-loss",
        }
    }
}

/// The progress of a topic's deletion.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum Deletion {
    /// No operator has requested the topic's deletion.
    NotOrdered,
    /// An operator has requested the topic's deletion. No replica is deleted yet, and none will be if
    /// `delete.topic.enable` is false.
    Ordered,
    /// The topic's deletion has begun: a broker has deleted a replica, so the records are gone or soon will be.
    Begun,
}

/// The checkers' latest copy of a partition's leader, ISR and assignment from ZooKeeper or the metadata log.
#[derive(Clone, Debug)]
pub struct StateSeen {
    /// The broker id of the partition's leader, or `BrokerId::NONE` if the partition has no leader.
    pub leader: BrokerId,
    /// The partition's leader epoch, as stored in ZooKeeper or the metadata log.
    pub leader_epoch: LeaderEpoch,
    /// The ISR as the controller knows it.
    pub isr: Vec<BrokerId>,
    /// The assigned replicas. During a reassignment, both the old and the new ones.
    pub assigned: Vec<BrokerId>,
    /// The replicas that a reassignment is removing. The controller does not elect them, and the leader need not wait
    /// for them.
    pub leaving: Vec<BrokerId>,
}

/// Describes how one event changed a partition's state (such as its leader or ISR) in ZooKeeper or in the metadata log.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct StateChange {
    /// The partition whose state changed.
    pub partition: TopicPartition,
    /// Whether a controller, not the leader, changed the partition's state. Inferred from a change of the leader epoch.
    pub by_controller: bool,
    /// The epoch of the last controller that changed the partition's state.
    pub controller_epoch: ControllerEpoch,
    /// The epoch of the most recently elected controller.
    pub newest_controller: ControllerEpoch,
    /// The brokers that this change of the partition's state added to the ISR.
    pub entered: Vec<BrokerId>,
}

/// The checkers' view of one partition: its committed log, its replicas and its state.
#[derive(Clone, Debug)]
pub struct CommittedLog {
    /// The partition that this committed log belongs to.
    pub partition: TopicPartition,
    /// The committed log: all committed batches, oldest first.
    pub committed: SharedList<Committed>,
    /// Maps the CRC with which a batch was sent to its position in `committed`. Batches are added only when a
    /// lookup needs them.
    pub by_crc: SharedIndex,
    /// The committed batches that were lost. If the settings allow the loss of a batch, its entry also has the reason,
    /// such as an unclean election.
    pub lost: SharedList<(Committed, Option<Declared>)>,
    /// The number of times that the partition has lost committed batches. After each loss, the checkers rewrite their
    /// list of committed batches.
    pub rewrites: u32,
    /// The lowest offset at which the partition has ever lost a committed batch.
    pub rewritten_from: Offset,
    /// The last observed state of each replica, sorted by node.
    pub replicas: Vec<Seen>,
    /// The batches that were removed from any replica's log, in the order of their removal.
    pub drops: SharedList<Drop>,
    /// The partition's state in ZooKeeper or the metadata log.
    pub state: Option<StateSeen>,
    /// The leader epoch of the last unclean election that the operator's settings allowed, if there was one.
    pub unclean: Option<LeaderEpoch>,
    /// Whether an unclean election has happened and the elected broker has not yet become leader. When that broker
    /// becomes leader, the checkers replace their list of committed batches with the broker's log.
    pub unclean_pending: bool,
    /// The nodes whose replica of this partition was hit by a power loss or data loss and has not recovered yet. A
    /// replica has recovered once it is in the ISR and has all committed records.
    pub lossy: BTreeSet<NodeId>,
    /// The nodes whose disk was damaged. A batch may be unreadable there even if the replica's log still lists it.
    pub damaged: BTreeSet<NodeId>,
    /// The most recent leader's value of `min.insync.replicas`.
    pub min_insync_replicas: usize,
    /// The number of copies that every committed record is guaranteed: the lowest `min.insync.replicas` that any leader
    /// of the partition has had, or the lowest number of replicas.
    pub lowest_minimum: usize,
    /// Every batch that any replica has had, with the batch that preceded it in that replica's log. Sorted by offset
    /// and then by leader epoch. Batches that retention has deleted are eventually removed from this list.
    pub links: SharedList<Link>,
    /// The offsets that were reused for a different record within one leader epoch. Offsets can be reused after a
    /// replica was deleted, or after at least `min.insync.replicas` machines lost power.
    pub given_anew: Vec<(Offset, LeaderEpoch)>,
    /// For each leader epoch, the node that appended batches as the partition's leader.
    pub appenders: Vec<(LeaderEpoch, NodeId)>,
    /// The batches that consumers have read, sorted by offset. If the offsets of two batches overlap, only the batch
    /// that was read last is kept.
    pub reads: SharedList<Read>,
    /// The producer, `SendId` and offset of the acknowledged records that the `producer-order` check still needs,
    /// sorted by `SendId`. Includes only producers whose records must stay in order.
    pub sent: SharedList<(NodeId, SendId, Offset)>,
    /// An operator has requested the deletion of the records below this offset.
    pub ordered: Offset,
    /// Some replica has deleted the records below this offset, by request or retention. Falls if offsets are reused.
    pub deleted: Offset,
    /// Whether an operator has requested the deletion of the topic, and whether a replica has been deleted since.
    pub deletion: Deletion,
    /// Whether the topic was deleted and created again. A broker that missed the deletion may still have the old log.
    pub is_made_anew: bool,
    /// The offset up to which each pair of replicas is known to have identical logs, for the `log-matching` check.
    pub matched: Agreements,
    /// For each ISR member, the offset up to which its log is known to match the leader's (property `weak-isr`).
    pub weakly_matched: Agreements,
    /// The replicas that were deleted after leaving the assignment or the ISR. Each entry also has the leader epoch in
    /// which the replica was deleted.
    pub has_left: Vec<(NodeId, LeaderEpoch)>,
    /// For each broker, the latest leader epoch in which it was unassigned. A broker that a reassignment is removing
    /// counts as unassigned. Used to detect replicas that a stale StopReplica request has deleted.
    pub out: Vec<(BrokerId, LeaderEpoch)>,
    /// A replica that a broker has wrongly deleted because of a stale StopReplica request. The `stopped-in-turn`
    /// checker reports the deletion as a violation, and then clears this field.
    pub untimely: Option<Untimely>,
    /// For each ISR member, the offset that it must reach within `replica.lag.time.max.ms` to stay in the ISR. That
    /// offset is an earlier log end offset of the leader. Used by the `isr-shrinks` check.
    pub behind: Vec<Behind>,
}

/// A batch that a consumer has received.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub struct Read {
    /// The offset of the batch's first record.
    pub base_offset: Offset,
    /// The offset of the batch's last record.
    pub last_offset: Offset,
    /// The batch's CRC.
    pub crc: u32,
}

/// A batch in a replica's log, and the batch before it.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub struct Link {
    /// The batch's offsets, leader epoch and CRC.
    pub batch: BatchInfo,
    /// The leader epoch and CRC of the batch that came just before this batch in the replica's log, if any.
    pub before: Option<(LeaderEpoch, u32)>,
    /// The first broker in whose log the checkers observed this batch.
    pub node: NodeId,
}

impl CommittedLog {
    pub fn new(partition: TopicPartition) -> CommittedLog {
        CommittedLog {
            partition,
            committed: SharedList::default(),
            by_crc: SharedIndex::default(),
            lost: SharedList::default(),
            rewrites: 0,
            rewritten_from: Offset(i64::MAX),
            replicas: Vec::new(),
            drops: SharedList::default(),
            state: None,
            unclean: None,
            unclean_pending: false,
            lossy: BTreeSet::new(),
            damaged: BTreeSet::new(),
            min_insync_replicas: 1,
            lowest_minimum: usize::MAX,
            links: SharedList::default(),
            given_anew: Vec::new(),
            appenders: Vec::new(),
            reads: SharedList::default(),
            sent: SharedList::default(),
            ordered: Offset::ZERO,
            deleted: Offset::ZERO,
            deletion: Deletion::NotOrdered,
            is_made_anew: false,
            matched: Agreements::default(),
            weakly_matched: Agreements::default(),
            has_left: Vec::new(),
            out: Vec::new(),
            untimely: None,
            behind: Vec::new(),
        }
    }

    /// Returns the replica on a node.
    pub fn replica(&self, node: NodeId) -> Option<&Seen> {
        self.replicas.iter().find(|seen| seen.node == node)
    }

    /// Returns the replica of a broker.
    pub fn replica_of(&self, broker: BrokerId) -> Option<&Seen> {
        self.replicas.iter().find(|seen| seen.broker == broker)
    }

    /// Returns the index of the replica that the controller has elected as leader. Returns `None` unless that replica
    /// is running and acts as leader in the current leader epoch.
    #[inline]
    pub fn current_leader(&self) -> Option<usize> {
        let state = self.state.as_ref()?;
        self.replicas.iter().position(|seen| {
            seen.alive
                && seen.broker == state.leader
                && seen.role == Role::Leader
                && seen.leader_epoch == state.leader_epoch
        })
    }

    /// Returns the replica at the index that [`Self::current_leader`] returns.
    pub(crate) fn leader(&self) -> Option<&Seen> {
        self.current_leader().map(|index| &self.replicas[index])
    }

    /// Returns the current leader and the first lagging follower, where `is_behind(follower, leader)` defines lagging.
    /// Only followers that are running, in the ISR and in the current leader epoch are considered.
    pub fn follower_behind(&self, is_behind: impl Fn(&Seen, &Seen) -> bool) -> Option<(&Seen, &Seen)> {
        let leader = self.leader()?;
        let behind = self.replicas.iter().find(|seen| {
            seen.alive
                && seen.role == Role::Follower(leader.broker)
                && seen.leader_epoch == leader.leader_epoch
                && self.in_controller_isr(seen)
                && is_behind(seen, leader)
        });
        Some((leader, behind?))
    }

    /// Returns whether a replica is in the controller's ISR.
    #[inline]
    pub fn in_controller_isr(&self, seen: &Seen) -> bool {
        self.state.as_ref().is_some_and(|state| state.isr.contains(&seen.broker))
    }

    /// Returns whether a reassignment has removed this replica, or is removing it now that all target replicas are in
    /// sync. The result is based on the controller's state, so the leader may not know of the removal yet.
    #[inline]
    pub fn is_leaving(&self, seen: &Seen) -> bool {
        self.state.as_ref().is_some_and(|state| {
            let has_left = !state.assigned.is_empty() && !state.assigned.contains(&seen.broker);
            has_left || state.leaving.contains(&seen.broker)
        })
    }

    /// Returns whether the replica `seen` was deleted from its broker during or after the leader epoch of `leader`. If
    /// the broker has the replica again, the replica was created anew with an empty log.
    #[inline]
    pub fn has_left_since(&self, seen: &Seen, leader: &Seen) -> bool {
        self.has_left.iter().any(|(node, epoch)| *node == seen.node && leader.leader_epoch <= *epoch)
    }

    /// Returns whether a batch was appended before the last unclean election and is not known to have been committed.
    /// The checkers never treat that batch as committed, even if the leader that the election replaced acknowledged it.
    pub fn is_of_a_deposed_leader(&self, batch: &BatchInfo) -> bool {
        self.unclean.is_some_and(|unclean| batch.epoch < unclean) && !self.was_committed(batch)
    }

    /// Returns whether a batch is committed, or was before it was lost.
    pub(crate) fn was_committed(&self, batch: &BatchInfo) -> bool {
        self.committed_at(batch.base_offset).is_some_and(|old| old.batch == *batch)
            || self.lost.iter().any(|(old, _)| old.batch == *batch)
    }

    /// Returns whether `node` has removed a batch at `offset` for which [`Self::is_of_a_deposed_leader`] holds.
    pub(crate) fn has_dropped_as_deposed_leader(&self, node: NodeId, offset: Offset) -> bool {
        self.cut_at(node, offset).any(|drop| self.is_of_a_deposed_leader(&drop.batch))
    }

    /// Returns whether the broker on `node` has appended a batch as the partition's leader in leader epoch `epoch`.
    pub fn has_led(&self, node: NodeId, epoch: LeaderEpoch) -> bool {
        self.appenders.iter().rev().any(|known| *known == (epoch, node))
    }

    /// Returns the batch at `offset` that `node` appended while it was the leader and later lost or truncated, if there
    /// is one. Only batches that were removed at or after time `since` are considered.
    pub fn cut_as_leader(&self, node: NodeId, offset: Offset, since: Time) -> Option<BatchInfo> {
        let mut since = self.cut_at(node, offset).filter(|drop| drop.at >= since);
        since.find(|drop| self.has_led(node, drop.batch.epoch)).map(|drop| drop.batch)
    }

    /// Returns the batches that were removed from the log on `node` (lost or truncated) and that contained `offset`.
    /// The most recently removed batch comes first.
    pub fn cut_at(&self, node: NodeId, offset: Offset) -> impl Iterator<Item = &Drop> {
        let mine = self.drops.iter().rev().filter(move |drop| drop.node == node);
        mine.filter(move |drop| drop.batch.base_offset <= offset && offset <= drop.batch.last_offset)
    }

    /// Returns the offset after the last committed batch.
    pub fn committed_end(&self) -> Offset {
        self.committed.last().map_or(Offset::ZERO, |last| last.batch.last_offset + 1)
    }

    /// Returns the committed batch that starts at `offset`.
    pub fn committed_at(&self, offset: Offset) -> Option<&Committed> {
        let index = self.committed.partition_point(|old| old.batch.base_offset < offset);
        self.committed.get(index).filter(|old| old.batch.base_offset == offset)
    }

    /// Returns whether a batch that a consumer has read is still committed, with its offset, CRC and leader epoch.
    pub(crate) fn has_committed(&self, batch: &RecordBatch) -> bool {
        let header = &batch.header;
        self.committed_at(header.base_offset).is_some_and(|old| {
            old.batch.crc == header.crc && old.batch.epoch == header.partition_leader_epoch
        })
    }

    /// Returns the committed batch that contains `offset`.
    pub fn committed_with(&self, offset: Offset) -> Option<&Committed> {
        let index = self.committed.partition_point(|old| old.batch.last_offset < offset);
        self.committed.get(index).filter(|old| old.batch.base_offset <= offset)
    }

    /// Returns whether a consumer has received exactly this batch.
    pub fn was_read(&self, batch: &BatchInfo) -> bool {
        let index = self.reads.partition_point(|read| read.base_offset < batch.base_offset);
        self.reads.get(index).is_some_and(|read| {
            read.base_offset == batch.base_offset
                && read.crc == batch.crc
                && read.last_offset == batch.last_offset
        })
    }

    /// Returns the latest removal of this batch from any replica's log.
    pub fn last_drop(&self, batch: &BatchInfo) -> Option<&Drop> {
        self.drops.iter().rev().find(|drop| drop.batch == *batch)
    }

    /// Returns the position, in the list of committed batches, of the first batch that a replica lacks. The search
    /// skips the batches that earlier calls have already found in the replica's log ([`Seen::complete`]).
    pub fn first_missing(&mut self, index: usize) -> Option<usize> {
        let CommittedLog { committed, replicas, deleted, .. } = self;
        let seen = &mut replicas[index];
        while let Some(next) = committed.get(seen.complete) {
            if seen.lacks(&next.batch, *deleted) {
                return Some(seen.complete);
            }
            seen.complete += 1;
        }
        None
    }

    /// Searches the list of committed batches, starting at index `from`, for a batch that the replica lacks. Returns
    /// the first such batch whose loss is not allowed by the settings (for example, by an unclean election).
    pub fn first_unexcused(&self, index: usize, from: usize) -> Option<&Committed> {
        let seen = &self.replicas[index];
        self.committed.iter_from(from).find(|old| {
            seen.lacks(&old.batch, self.deleted) && self.excuse_of(&old.batch, old.minimum).is_none()
        })
    }

    /// Returns the committed batches that a replica lacks, oldest first, and at most `most` of them.
    pub fn missing(&mut self, index: usize, most: usize) -> Vec<Committed> {
        let Some(first) = self.first_missing(index) else { return Vec::new() };
        let seen = &self.replicas[index];
        let all = (first..self.committed.len()).filter_map(|place| self.committed.get(place));
        all.filter(|one| seen.lacks(&one.batch, self.deleted)).take(most).cloned().collect()
    }

    /// Stores a leader's value of `min.insync.replicas`, and updates the lowest value seen so far.
    pub fn set_minimum(&mut self, minimum: usize) {
        self.min_insync_replicas = minimum;
        self.lowest_minimum = self.lowest_minimum.min(minimum);
    }

    /// Returns a node that had this batch, lost power or had its disk damaged, and has not restarted. If the node has
    /// lost the batch, [`CommittedLog::drops`] shows that only after the restart.
    ///
    /// Returns `None` if a replica that was not deleted has dropped the batch, because that drop may be the later loss.
    pub(crate) fn down_with_data_loss(&self, batch: &BatchInfo) -> Option<NodeId> {
        if self.last_drop(batch).is_some_and(|drop| !self.was_deleted(drop.node, LeaderEpoch::NONE)) {
            return None;
        }
        let mut down = self.replicas.iter().filter(|seen| !seen.alive && self.lossy.contains(&seen.node));
        down.find(|seen| seen.has(batch)).map(|seen| seen.node)
    }

    /// Returns whether the replica on `node` was deleted in leader epoch `epoch` or later. A deletion counts only if
    /// the replica had already been removed from the partition's assignment or ISR.
    pub fn was_deleted(&self, node: NodeId, epoch: LeaderEpoch) -> bool {
        self.has_left.iter().any(|(left, when)| *left == node && *when >= epoch)
    }

    /// Changes the checkers' list of committed batches to match a replica's log, starting at list index `from`.
    /// Committed batches that the replica lacks move to [`CommittedLog::lost`]. The batches that the replica has in
    /// their place are added as committed. Returns the lost batches whose loss the settings do not allow.
    pub fn follow(
        &mut self,
        index: usize,
        from: usize,
        declared: Option<Declared>,
        at: Time,
    ) -> Vec<Committed> {
        let gone = self.committed.split_off(from);
        self.by_crc.truncate(from);
        let seen = &self.replicas[index];
        let (kept, missing): (Vec<Committed>, Vec<Committed>) =
            gone.into_iter().partition(|old| !seen.lacks(&old.batch, self.deleted));
        let begin = self.committed_end();
        let kept_to = kept.last().map_or(Offset::ZERO, |last| last.batch.last_offset + 1);
        let limit = kept_to.max(seen.high_watermark);
        let first = seen.batches.partition_point(|batch| batch.base_offset < begin);
        let held = seen.batches.iter_from(first).take_while(|batch| batch.last_offset < limit);
        let minimum = self.min_insync_replicas;
        self.committed.extend(held.map(|batch| {
            let old = kept.iter().find(|old| old.batch == *batch).cloned();
            old.unwrap_or(Committed { batch: *batch, at, by: seen.node, minimum })
        }));
        if let Some(first) = missing.first() {
            self.rewrites += 1;
            self.rewritten_from = self.rewritten_from.min(first.batch.base_offset);
        }
        let mut undeclared = Vec::new();
        for lost in missing {
            let excuse = declared.or_else(|| self.excuse_of(&lost.batch, lost.minimum));
            if excuse.is_none() {
                undeclared.push(lost.clone());
            }
            self.lost.push((lost, excuse));
        }
        for seen in &mut self.replicas {
            seen.complete = seen.complete.min(from);
        }
        undeclared
    }

    /// Adds the batches that a leader has just committed to the checkers' list of committed batches. These are the
    /// batches from offset `passed_before` up to the high watermark of the leader, `self.replicas[index]`. Adds nothing
    /// if an unclean election has replaced that leader.
    ///
    /// Returns the length that the list had before the call.
    pub fn commit(&mut self, index: usize, passed_before: Offset, at: Time) -> usize {
        let before = self.committed.len();
        let seen = &self.replicas[index];
        let end = self.committed_end();
        let from = end.max(passed_before);
        let deposed = self.unclean.is_some_and(|epoch| seen.leader_epoch < epoch);
        if seen.role != Role::Leader || seen.high_watermark <= from || deposed {
            return before;
        }
        let first = seen.batches.partition_point(|batch| batch.base_offset < from);
        let passed =
            seen.batches.iter_from(first).take_while(|batch| batch.last_offset < seen.high_watermark);
        let minimum = self.min_insync_replicas;
        self.committed.extend(passed.map(|batch| Committed { batch: *batch, at, by: seen.node, minimum }));
        before
    }
}

impl CommittedLog {
    /// Returns the length of the prefix of the committed log that a replica has, in batches.
    pub(crate) fn common_prefix(&self, index: usize) -> usize {
        let seen = &self.replicas[index];
        self.committed.iter().take_while(|old| !seen.lacks(&old.batch, self.deleted)).count()
    }

    /// Returns the batches that a restarted replica has lost with its first segments, so that its log begins at
    /// `start`.
    pub(super) fn lost_below(&self, index: usize, start: Offset) -> Vec<BatchInfo> {
        let seen = &self.replicas[index];
        if !seen.lost_power && !self.damaged.contains(&seen.node) {
            return Vec::new();
        }
        let deletable_below = seen.start.max(self.deleted).max(self.ordered);
        let below = seen.batches.iter().take_while(|batch| batch.last_offset < start);
        below.filter(|batch| batch.last_offset >= deletable_below).copied().collect()
    }

    /// Removes a replica from `lossy` if it has recovered from a power loss or disk damage. It has recovered if it is
    /// in the ISR and has every committed record. Returns whether the replica was removed.
    pub fn heal_lossy(&mut self, index: usize) -> bool {
        let node = self.replicas[index].node;
        let healed = !self.lossy.is_empty()
            && self.lossy.contains(&node)
            && self.replicas[index].alive
            && self.replicas[index].role != Role::Idle
            && self.in_controller_isr(&self.replicas[index])
            && self.first_missing(index).is_none();
        healed && self.lossy.remove(&node)
    }

    /// Stores the current leader epoch in [`CommittedLog::out`] for each of `brokers` that is unassigned. A broker that
    /// a reassignment is removing counts as unassigned.
    ///
    /// `replicas` is the controller's list of assigned replicas. The znode `/admin/reassign_partitions` is ignored.
    /// After a cancelled reassignment, it still names the brokers whose new replicas are being deleted.
    pub fn record_unassigned(&mut self, replicas: &[BrokerId], brokers: impl Iterator<Item = BrokerId>) {
        let Some(state) = self.state.as_ref().filter(|_| !replicas.is_empty()) else { return };
        let is_in = |broker: &BrokerId| replicas.contains(broker) && !state.leaving.contains(broker);
        for broker in brokers.filter(|broker| !is_in(broker)) {
            match self.out.iter_mut().find(|(known, _)| *known == broker) {
                Some((_, epoch)) => *epoch = (*epoch).max(state.leader_epoch),
                None => self.out.push((broker, state.leader_epoch)),
            }
        }
    }

    /// Stops tracking the replica that `node` has deleted, and adds all its batches to the list of removed batches.
    pub fn forget(&mut self, node: NodeId, at: Time) {
        if self.deletion == Deletion::Ordered {
            self.deletion = Deletion::Begun;
        }
        if let Some(index) = self.replicas.iter().position(|seen| seen.node == node) {
            let seen = self.replicas.remove(index);
            if self.deletion == Deletion::Begun {
                // The topic is being deleted, so treat all records of the partition as deleted. Otherwise they could
                // appear lost. A new controller can recreate this replica as an empty ISR member before it resumes the
                // deletion.
                self.deleted = self.deleted.max(self.committed_end()).max(seen.end);
            }
            let out = self.out.iter().find(|(broker, _)| *broker == seen.broker).map(|(_, epoch)| *epoch);
            // The epoch of an idle replica is from before a restart, in which the broker may have lost the replica.
            if self.deletion == Deletion::NotOrdered
                && seen.role != Role::Idle
                && is_untimely(seen.leader_epoch, out)
            {
                self.untimely = Some(Untimely { node, epoch: seen.leader_epoch });
            }
            if self.is_leaving(&seen) || !self.in_controller_isr(&seen) {
                let epoch = self.state.as_ref().map_or(LeaderEpoch::NONE, |state| state.leader_epoch);
                self.has_left.push((node, epoch));
            }
            let why: Arc<str> = "the deletion of the replica".into();
            self.drops.extend(seen.batches.iter().map(|batch| Drop {
                batch: *batch,
                node,
                at,
                why: why.clone(),
                by_loss: false,
            }));
            self.matched.forget(node);
            self.weakly_matched.forget(node);
        }
    }
}
