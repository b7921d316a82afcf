//! The observed state of the metadata quorum: the leader of each epoch, and the records that leaders have committed.
//!
//! The state is updated after a controller has handled an event, if that event changed a leader's epoch or high
//! watermark. Clusters with ZooKeeper do not use this module.

use super::shared_list::SharedList;
use crate::base::facts::LifeEvent;
use crate::base::nodes::Nodes;
use kafka::collections::SortedMap;
use kafka::ids::{LeaderEpoch, NodeId, Offset};
use kafka::log::partition_log::{BatchInfo, PartitionLog};
use kafka::raft::client::RaftClient;
use kafka::raft::quorum_state::Role;
use std::collections::BTreeSet;
use std::sync::Arc;

/// The observed state of the metadata quorum.
#[derive(Clone, Default, Debug)]
pub struct QuorumSeen {
    /// The first controller that led the metadata quorum in each epoch.
    pub leaders: Arc<SortedMap<LeaderEpoch, NodeId>>,
    /// The batches of the metadata log that quorum leaders have committed.
    pub committed: SharedList<BatchInfo>,
    /// The high watermark of the metadata log, according to the most recent KRaft quorum leader. The `epoch` field
    /// holds that leader's epoch.
    pub high_watermark: Offset,
    epoch: LeaderEpoch,
    /// The KRaft controllers that are running.
    alive: Arc<BTreeSet<NodeId>>,
    /// How many times a KRaft controller's process has ended.
    died: u64,
    /// The controllers whose disk was damaged and that have not yet fetched all committed records again.
    damaged: Arc<BTreeSet<NodeId>>,
    /// The last observed state of each controller that has led the metadata quorum.
    last: Arc<SortedMap<NodeId, LeaderState>>,
}

/// The last observed state of a quorum leader: the incarnation of its process, its epoch and its high watermark.
type LeaderState = (u32, LeaderEpoch, Option<Offset>);

/// A quorum leader that has just been elected, or whose high watermark has changed.
#[derive(Copy, Clone, Debug)]
pub struct Leading<'a> {
    /// The node of the controller that leads the KRaft metadata quorum.
    pub node: NodeId,
    /// The epoch in which this controller leads the KRaft metadata quorum.
    pub epoch: LeaderEpoch,
    /// Whether this controller has just become the leader of the KRaft metadata quorum in its current epoch.
    pub begins: bool,
    /// Whether this is the newest leader of the metadata quorum. False if a leader of a later epoch has committed
    /// records, which means that this leader has been deposed.
    pub is_newest: bool,
    /// The leader's high watermark, if it has one yet.
    pub high_watermark: Option<Offset>,
    /// The start offset of the quorum leader's metadata log. Earlier metadata records are in a snapshot.
    pub start: Offset,
    /// The batches in the leader's log.
    pub batches: &'a [BatchInfo],
}

/// Returns the log of a quorum member if that member is the leader.
pub(crate) fn leads(raft: &RaftClient) -> Option<&PartitionLog> {
    matches!(raft.role(), Role::Leader(_)).then(|| raft.log()).flatten().map(|log| log.log())
}

impl QuorumSeen {
    /// Observes a KRaft controller after the controller has handled an event. Returns `None` if the controller is not
    /// the quorum leader, or if its state has not changed.
    pub fn observe<'a>(&mut self, node: NodeId, nodes: &'a Nodes) -> Option<Leading<'a>> {
        let raft = nodes.quorum_controller(node)?.1;
        if !self.damaged.is_empty() {
            self.heal(node, raft);
        }
        let log = leads(raft)?;
        let (epoch, high_watermark) = (raft.election().epoch, raft.high_watermark());
        let now = (nodes.slot(node).life, epoch, high_watermark);
        if self.last.get(&node) == Some(&now) {
            return None;
        }
        let before = Arc::make_mut(&mut self.last).insert(node, now);
        let begins = before.is_none_or(|before| (before.0, before.1) != (now.0, now.1));
        let (start, batches) = (log.start_offset(), log.batches());
        Some(Leading { node, epoch, begins, is_newest: epoch >= self.epoch, high_watermark, start, batches })
    }

    /// Adds the batches below the quorum leader's high watermark to the checkers' copy of the committed metadata log.
    /// If a newly elected leader lacks a batch of that copy, first truncates the copy at that batch. The log of a
    /// deposed leader is ignored.
    pub fn record(&mut self, leading: &Leading<'_>) {
        let Leading { node, epoch, start, batches, .. } = leading;
        if !self.leaders.contains_key(epoch) {
            Arc::make_mut(&mut self.leaders).insert(*epoch, *node);
        }
        if !leading.is_newest {
            return;
        }
        if leading.begins
            && let Some(lost) = self.first_missing(*start, batches)
        {
            self.committed.truncate(lost);
        }
        let Some(high_watermark) = leading.high_watermark else { return };
        (self.high_watermark, self.epoch) = (high_watermark, *epoch);
        let known = self.committed.last().map_or(Offset::ZERO, |batch| batch.last_offset + 1);
        let new = batches[batches.partition_point(|batch| batch.base_offset < known)..].iter();
        self.committed.extend(new.take_while(|batch| batch.last_offset < high_watermark).copied());
    }

    /// Finds the first committed metadata batch that is missing from a controller's log (`batches`), and returns its
    /// index in `self.committed`. Batches below offset `start` are ignored, because they are in a snapshot.
    pub fn first_missing(&self, start: Offset, batches: &[BatchInfo]) -> Option<usize> {
        let from = self.committed.partition_point(|batch| batch.base_offset < start);
        let begins = batches.partition_point(|batch| batch.base_offset < start);
        let mut own = batches[begins..].iter();
        let missing = self.committed.iter_from(from).position(|batch| own.next() != Some(batch));
        missing.map(|after| from + after)
    }

    /// Updates the observed state of the metadata quorum after a controller's process has started or ended, or its disk
    /// was damaged.
    pub fn on_process_event(&mut self, node: NodeId, process_event: LifeEvent, nodes: &Nodes) {
        if nodes.has_zookeeper() || !nodes.controllers().any(|(controller, _)| controller == node) {
            return;
        }
        match process_event {
            LifeEvent::Started => {
                Arc::make_mut(&mut self.alive).insert(node);
            }
            LifeEvent::Ended | LifeEvent::LostPower => {
                self.died += u64::from(Arc::make_mut(&mut self.alive).remove(&node));
            }
            LifeEvent::DiskDamaged => {
                Arc::make_mut(&mut self.damaged).insert(node);
            }
        }
    }

    /// Returns how many times a KRaft controller's process has ended, and how many leaders the metadata quorum has
    /// elected.
    pub fn figures(&self) -> (u64, u64) {
        (self.died, self.leaders.len() as u64)
    }

    pub fn is_damaged(&self, controller: NodeId) -> bool {
        self.damaged.contains(&controller)
    }

    /// Returns whether so many KRaft controllers have damaged disks that the remaining controllers are not a majority.
    /// In that case Raft guarantees nothing.
    pub fn is_excused(&self, nodes: &Nodes) -> bool {
        let voters = nodes.controllers().count();
        !self.damaged.is_empty() && voters - self.damaged.len() <= voters / 2
    }

    fn heal(&mut self, node: NodeId, raft: &RaftClient) {
        let has_all = raft.log().is_some_and(|log| {
            let log = log.log();
            log.end_offset() >= self.high_watermark
                && self.first_missing(log.start_offset(), log.batches()).is_none()
        });
        if has_all && self.damaged.contains(&node) {
            Arc::make_mut(&mut self.damaged).remove(&node);
        }
    }
}
