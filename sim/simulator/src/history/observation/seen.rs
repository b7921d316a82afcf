//! The checkers' copy of a replica's state and log, which is updated from the broker after an event.

use super::logs::{Log, find};
use kafka::broker::replica::view::{ReplicaView, Role};
use kafka::ids::{BrokerId, LeaderEpoch, NodeId, Offset};
use kafka::log::leader_epochs::EpochEntry;
use kafka::log::partition_log::BatchInfo;

/// The last observed state of a replica.
#[derive(Clone, Debug)]
pub struct Seen {
    /// The node that hosts the replica.
    pub node: NodeId,
    /// The id of the replica's broker.
    pub broker: BrokerId,
    /// Whether the broker's process is running.
    pub alive: bool,
    /// The incarnation of the broker's process in which the replica was observed.
    pub life: u32,
    /// The replica's role.
    pub role: Role,
    /// The replica's leader epoch.
    pub leader_epoch: LeaderEpoch,
    /// The replica's high watermark.
    pub high_watermark: Offset,
    /// The replica's log start offset.
    pub start: Offset,
    /// The replica's log end offset.
    pub end: Offset,
    /// The ISR as the replica knows it, if the replica is the leader.
    pub isr: Vec<BrokerId>,
    /// The batches in the replica's log, in their original form. Includes batches that compaction has since removed.
    pub batches: Log,
    /// The replica's leader epoch cache.
    pub epochs: Vec<EpochEntry>,
    /// If the replica is the leader: its ISR, plus the followers that it has proposed to add (the maximal ISR).
    pub maximal_isr: Vec<BrokerId>,
    /// The recovery point: the offset below which the log is flushed.
    pub flushed: Offset,
    /// Whether the replica's machine has lost power since the replica was last observed.
    pub lost_power: bool,
    /// The length of the prefix of the committed log that the replica is known to have, in batches.
    pub complete: usize,
}

/// Saves memory in the checkers' copies of a partition's replica logs, by storing identical parts only once. Compares
/// the log of `replicas[index]` with the other logs. Its first `kept` batches are skipped, because they have not
/// changed since the last call.
pub(crate) fn share_log(replicas: &mut [Seen], index: usize, kept: usize) {
    let (before, rest) = replicas.split_at_mut(index);
    let Some((seen, after)) = rest.split_first_mut() else { return };
    for other in before.iter().chain(&*after) {
        seen.batches.share_with(&other.batches, kept);
    }
}

impl Seen {
    /// Returns whether the replica's log has this batch.
    #[inline]
    pub(crate) fn has(&self, batch: &BatchInfo) -> bool {
        find(&self.batches, batch.base_offset) == Some(batch)
    }

    /// Returns whether the replica's log lacks a batch that it needs, because the batch is not below `deleted`.
    #[inline]
    pub(super) fn lacks(&self, batch: &BatchInfo, deleted: Offset) -> bool {
        batch.last_offset >= deleted && !self.has(batch)
    }

    pub(crate) fn empty(node: NodeId, broker: BrokerId) -> Seen {
        Seen {
            node,
            broker,
            alive: true,
            life: 0,
            role: Role::Idle,
            leader_epoch: LeaderEpoch::NONE,
            high_watermark: Offset::ZERO,
            start: Offset::ZERO,
            end: Offset::ZERO,
            isr: Vec::new(),
            batches: Log::default(),
            epochs: Vec::new(),
            maximal_isr: Vec::new(),
            flushed: Offset::ZERO,
            lost_power: false,
            complete: 0,
        }
    }

    /// Copies the replica's current state, except its log, from the broker's `view`. Returns whether the ISR changed
    /// and whether the leader epoch cache changed.
    pub(crate) fn observe(&mut self, view: &ReplicaView<'_>, incarnation: u32) -> (bool, bool) {
        self.alive = true;
        self.flushed = view.log.recovery_point();
        self.lost_power = false;
        if self.maximal_isr != view.maximal_isr {
            self.maximal_isr.clear();
            self.maximal_isr.extend_from_slice(view.maximal_isr);
        }
        self.life = incarnation;
        self.role = view.role;
        self.leader_epoch = view.leader_epoch;
        self.high_watermark = view.high_watermark;
        self.start = view.log.start_offset();
        self.end = view.log.end_offset();
        let isr_changed = self.isr != view.isr;
        if isr_changed {
            self.isr.clear();
            self.isr.extend_from_slice(view.isr);
        }
        let epochs_changed = self.epochs != view.log.epochs();
        if epochs_changed {
            self.epochs.clear();
            self.epochs.extend_from_slice(view.log.epochs());
        }
        (isr_changed, epochs_changed)
    }

    /// Updates the checkers' copy of a replica's log from the actual log, which starts at offset `start`. Returns the
    /// number of unchanged batches, and the batches that the replica has truncated or lost.
    ///
    /// The comparison runs backwards and stops at the first batch that is the same in the copy and in the actual log.
    /// The earlier batches must be the same too, because a log changes only at its start and its end (apart from
    /// compaction).
    pub(crate) fn take_log(&mut self, now: &[BatchInfo], start: Offset) -> (usize, Vec<BatchInfo>) {
        let mut dropped = Vec::new();
        // Find the offset at which the replica's first batch starts. Use the log start offset if retention has deleted
        // all batches. In that case the log is empty and starts at its previous log end offset.
        let first = now.first().map(|first| first.base_offset).or((start == self.end).then_some(start));
        if let (Some(old), Some(first)) = (self.batches.get(0), first)
            && old.base_offset < first
        {
            let front = self.batches.partition_point(|batch| batch.base_offset < first);
            // Some batches have disappeared from the start of the replica's log. Those below the log start offset were
            // deleted on purpose, so ignore them. Count the others as lost by the replica.
            dropped
                .extend(self.batches.iter().take(front).filter(|batch| batch.last_offset >= start).copied());
            self.batches.drop_front(front);
        }
        // A power failure can restore deleted segments. Add their batches to the start of the copy, so that each batch
        // has the same index in the copy and in the actual log.
        if let Some(old) = self.batches.get(0)
            && first.is_some_and(|first| first < old.base_offset)
            && let Some(restored) = now.iter().position(|batch| batch == old)
        {
            let batches: Log = now[..restored].iter().chain(self.batches.iter()).copied().collect();
            self.batches = batches;
        }
        let mut kept = self.batches.len().min(now.len());
        while kept > 0 && self.batches.get(kept - 1) != Some(&now[kept - 1]) {
            kept -= 1;
        }
        if kept < self.batches.len() {
            dropped.extend(self.batches.split_off(kept));
        }
        self.batches.extend(now[kept..].iter().copied());
        (kept, dropped)
    }
}
