//! Tracks the state of every replica, and how that state changes, as input for all checkers.
//!
//! After an event, each changed replica is compared with its last observed state. The comparison produces a [`Change`]
//! and updates the partition's list of committed batches ([`super::committed_log`]). Its cost depends on the size of
//! the change, not on the size of the log.

use super::cleanup::CleanupHistory;
use super::committed_log::{CommittedLog, Deletion, Drop, Seen, StateChange, StateSeen};
use super::deleted_topics::{DeletedTopics, ResponseId};
use super::drop_cause::{drop_cause, mark_drops_by_compaction};
use super::logical_log::{CleanupHistories, Task};
use super::restarts;
use super::reused_offsets::ReusedOffsets;
use super::seen::share_log;
use crate::base::facts::LifeEvent;
use crate::base::nodes::{NodeSlot, Nodes, Process, Status};
use kafka::broker::Broker;
use kafka::broker::replica::view::{ReplicaView, Role};
use kafka::collections::{SortedMap, SortedSet};
use kafka::common::znode::{ZnodeData, topic_path};
use kafka::ids::{BrokerId, LeaderEpoch, NodeId, Offset, Topic, TopicId, TopicPartition};
use kafka::log::partition_log::BatchInfo;
use kafka::messages::Response;
use kafka::partition_map::PartitionMap;
use kafka::time::Time;
use std::collections::BTreeMap;
use std::sync::Arc;

/// A replica that has changed.
pub(crate) struct Observed<'history, 'nodes> {
    pub change: Change,
    pub view: ReplicaView<'nodes>,
    pub committed_log: &'history mut CommittedLog,
    /// The partition's [`History::ever_deleted`].
    pub ever_deleted: Offset,
    /// Whether an interrupted truncation can explain [`Change::lost_over_restart`].
    pub may_be_truncation: bool,
}

/// Describes how one event changed a replica of a partition: for example its log, its role or its ISR.
#[derive(Clone, Debug)]
pub struct Change {
    /// The node that hosts the replica.
    pub node: NodeId,
    /// The index of the changed replica in the checkers' list of the partition's replicas ([`CommittedLog::replicas`]).
    pub index: usize,
    /// The number of batches in the replica's log that have not changed since the checkers last examined the log. All
    /// later batches are new.
    pub kept: usize,
    /// Whether the replica's log has lost or truncated batches, or its broker has restarted.
    pub cut: bool,
    /// Whether the replica's role or leader epoch changed.
    pub role_changed: bool,
    /// Whether the replica's ISR changed.
    pub isr_changed: bool,
    /// Whether the replica is the leader and its `min.insync.replicas` changed.
    pub minimum_changed: bool,
    /// Whether the replica's leader epoch cache changed.
    pub epochs_changed: bool,
    /// Whether the replica's log start offset increased.
    pub start_rose: bool,
    /// The brokers that this replica, as leader, has added or proposed to add to its ISR. An ISR change that comes with
    /// a new leader epoch does not count.
    pub admitted: Vec<BrokerId>,
    /// The first batch that disappeared from the replica's log when the broker restarted, although Kafka should have
    /// kept it across the restart.
    pub lost_over_restart: Option<BatchInfo>,
    /// The replica's previous high watermark. `None` if its process has restarted.
    pub high_watermark_before: Option<Offset>,
    /// The number of committed batches in the partition before the replica changed. If the partition has more committed
    /// batches now, this replica committed them by advancing its high watermark.
    pub committed_from: usize,
}

/// The observed state of all partitions.
#[derive(Clone, Default, Debug)]
pub struct History {
    committed_logs: PartitionMap<Arc<CommittedLog>>,
    /// The change counter of the partitions' leaders, ISRs and replica assignments, as of the last time the checkers
    /// read them. The checkers read them again when the counter changes.
    pub states_version: u64,
    /// The change counter of the partitions' replica assignments, as of the last time the checkers read the
    /// assignments. The checkers compare it with the current counter to detect a reassignment.
    assignments_version: u64,
    /// The replicas that a reassignment is adding to each partition, as the checkers last read them (in `read_added`).
    /// A partition to which no replicas are being added is not in the map. Each has its leader epoch of that time.
    added: BTreeMap<TopicPartition, (LeaderEpoch, Vec<BrokerId>)>,
    /// The names of all topics that an operator has asked to delete during the run. In KRaft mode, each name maps to
    /// the id of the most recent topic with that name.
    to_delete: SortedMap<Topic, Option<TopicId>>,
    /// The partitions for which an external client has requested an unclean election that may still happen. `None`
    /// stands for all partitions. Each entry has the number of such requests.
    unclean_requests: SortedMap<Option<TopicPartition>, u64>,
    /// The followers whose log directory has failed since they were last observed. The failure may have interrupted a
    /// truncation, so their logs may be shorter than observed.
    failed_followers: SortedSet<(NodeId, TopicPartition)>,
    /// The partitions whose topic has been deleted, and what a new topic of the same name has sent to clients.
    pub(crate) deleted: DeletedTopics,
    /// For each partition, the history of what retention and compaction have removed.
    pub cleanups: CleanupHistories,
    /// The deleted offsets that later leaders have used again.
    pub(crate) reused: ReusedOffsets,
    /// When each partition first had a leader that lacked a committed batch.
    pub(crate) first_losses: SortedMap<TopicPartition, Time>,
}

impl History {
    /// Returns whether the current leader still has a record that the cleaner of some replica has removed.
    pub(crate) fn leader_stores(&self, partition: TopicPartition, batch: &BatchInfo, offset: Offset) -> bool {
        let Some((log, cleanup)) = self.get(partition).zip(self.cleanups.get(partition)) else {
            return false;
        };
        log.leader().is_some_and(|leader| cleanup.stores(leader, batch, offset))
    }

    /// Returns every known partition.
    pub fn partitions(&self) -> impl Iterator<Item = TopicPartition> + '_ {
        self.committed_logs.keys()
    }

    /// Returns the observed state of every partition.
    pub fn committed_logs(&self) -> impl Iterator<Item = &CommittedLog> {
        self.committed_logs.values().map(|committed_log| &**committed_log)
    }

    /// Returns the observed state of a partition.
    #[inline]
    pub fn get(&self, partition: TopicPartition) -> Option<&CommittedLog> {
        self.committed_logs.get(partition).map(|committed_log| &**committed_log)
    }

    /// Returns the highest offset below which any replica has deleted records, even if the offsets were reused since.
    pub(crate) fn ever_deleted(&self, committed_log: &CommittedLog) -> Offset {
        self.reused.ever_deleted(committed_log)
    }

    /// Frees each partition's list of all batches that were ever in a replica's log ([`CommittedLog::links`]). The
    /// checkers do not need that list after the run has ended.
    pub(crate) fn forget_links(&mut self) {
        self.committed_logs
            .values_mut()
            .for_each(|committed_log| Arc::make_mut(committed_log).links = Default::default());
    }

    /// Returns the observed state of a partition for modification, and creates it if necessary.
    pub fn committed_log_mut(&mut self, partition: TopicPartition) -> &mut CommittedLog {
        Arc::make_mut(
            self.committed_logs.get_or_insert_with(partition, || Arc::new(CommittedLog::new(partition))),
        )
    }

    /// Returns the observed state of a partition, and its `CleanupHistory` for modification. The `CleanupHistory` lists
    /// what retention and compaction have removed.
    pub(crate) fn with_cleanup_mut(
        &mut self,
        partition: TopicPartition,
    ) -> Option<(&CommittedLog, &mut CleanupHistory)> {
        Some((self.committed_logs.get(partition)?, self.cleanups.get_mut(partition)))
    }

    /// Marks a topic, and its existing partitions, as ones that an operator has asked to delete.
    pub fn order_deletion(&mut self, topic: Topic) {
        let of_topic = self.committed_logs.iter_mut().filter(|(partition, _)| partition.topic == topic);
        for (_, committed_log) in of_topic {
            let committed_log = Arc::make_mut(committed_log);
            if committed_log.deletion == Deletion::NotOrdered && committed_log.state.is_some() {
                committed_log.deletion = Deletion::Ordered;
            }
        }
        self.to_delete.entry(topic).or_default();
    }

    /// Returns whether an operator has deleted a topic or is deleting it. This becomes true when the topic is marked
    /// for deletion. It stays true until a topic with the same name is created.
    pub(crate) fn is_being_deleted(&self, topic: Topic, nodes: &Nodes) -> bool {
        let agreed = nodes.control_plane();
        self.to_delete.contains_key(&topic)
            && (agreed.is_being_deleted(topic) || agreed.topic_id(topic).is_none())
    }

    /// Finds the partitions that are gone from ZooKeeper or the KRaft metadata because an operator deleted their topic.
    /// Resets the checkers' state of those partitions, and returns them. A later partition with the same name is
    /// treated as part of a new topic.
    pub fn end_deleted(&mut self, nodes: &Nodes) -> Vec<TopicPartition> {
        if self.to_delete.is_empty() {
            return Vec::new();
        }
        let agreed = nodes.control_plane();
        let mut gone = Vec::new();
        if nodes.has_zookeeper() {
            let ordered =
                self.committed_logs().filter(|committed_log| committed_log.deletion != Deletion::NotOrdered);
            gone.extend(
                ordered
                    .map(|committed_log| committed_log.partition)
                    .filter(|of| agreed.partition_state(*of).is_none()),
            );
        } else {
            // In KRaft mode, detect a topic's deletion by a change of its topic id. The name may never disappear from
            // the metadata, because one commit can both delete and recreate the topic.
            for (topic, id) in &mut self.to_delete {
                let before = std::mem::replace(id, agreed.topic_id(*topic));
                if before.is_some() && before != *id {
                    gone.extend(self.committed_logs.keys().filter(|partition| partition.topic == *topic));
                }
            }
        }
        for &partition in &gone {
            let committed_log =
                self.committed_logs.get_mut(partition).expect("the partition was just listed");
            self.deleted.add(partition, nodes.now);
            self.cleanups.remove(partition);
            self.reused.remove(partition);
            // Reset the checkers' state of the deleted partition, but keep the offset that DeleteRecords requested.
            // That request has no topic id. If it is still in flight, it will apply to a new topic with the same name.
            *committed_log = Arc::new(CommittedLog {
                is_made_anew: true,
                ordered: committed_log.ordered,
                ..CommittedLog::new(partition)
            });
        }
        gone
    }

    /// Returns whether a broker still leads the partition of a deleted topic with this name.
    pub(crate) fn has_leader_of_deleted_topic(&self, partition: TopicPartition, nodes: &Nodes) -> bool {
        if self.deleted.get(partition).is_none() {
            return false;
        }
        let Some(current) = nodes.control_plane().topic_id(partition.topic) else { return false };
        let mut replicas = nodes.brokers().filter_map(|(_, broker)| broker.replica(partition));
        replicas.any(|view| view.role == Role::Leader && view.log.topic_id().is_some_and(|id| id != current))
    }

    /// Observes a response that the broker on `server` sends.
    #[inline]
    pub(crate) fn on_response(&mut self, server: NodeId, id: ResponseId, response: &Response) {
        if !self.deleted.is_empty() {
            let logs = &self.committed_logs;
            let is_new = |partition| logs.get(partition).is_some_and(|log| log.replica(server).is_some());
            self.deleted.on_sent(id, response, is_new);
        }
    }

    /// Observes an external client's request for unclean elections. `None` stands for all partitions.
    pub(crate) fn on_unclean_request(&mut self, partitions: &[Option<TopicPartition>]) {
        for partition in partitions {
            *self.unclean_requests.entry(*partition).or_default() += 1;
        }
    }

    /// Observes that the controller has finished a request for unclean elections, which then permits no further ones.
    pub(crate) fn on_unclean_request_done(&mut self, partitions: &[Option<TopicPartition>]) {
        for partition in partitions {
            self.unclean_requests.entry(*partition).and_modify(|requests| *requests -= 1);
        }
        self.unclean_requests.retain(|_, requests| *requests > 0);
    }

    pub fn is_unclean_election_requested(&self, partition: TopicPartition) -> bool {
        [None, Some(partition)].iter().any(|of| self.unclean_requests.contains_key(of))
    }

    /// Reads the partitions' leaders, ISRs and replica assignments from ZooKeeper or the KRaft metadata. Returns a
    /// `StateChange` for each partition that has changed since the previous call.
    ///
    /// `deleted` lists the partitions of topics that were just deleted. These partitions are read even if they look
    /// unchanged, because a new topic with the same name can have exactly the same state.
    pub(crate) fn read_states(&mut self, nodes: &Nodes, deleted: &[TopicPartition]) -> Vec<StateChange> {
        let agreed = nodes.control_plane();
        let reassigned = self.assignments_version != agreed.assignments_version();
        self.assignments_version = agreed.assignments_version();
        let newest_controller = agreed.controller_epoch();
        let candidates = agreed.partitions_changed_since(self.states_version);
        self.states_version = agreed.partition_states_version();
        let mut changed = Vec::new();
        for partition in
            candidates.unwrap_or_else(|| agreed.partitions()).into_iter().chain(deleted.iter().copied())
        {
            let Some((state, _)) = agreed.partition_state(partition) else { continue };
            let old = self.get(partition).and_then(|committed_log| committed_log.state.as_ref());
            let same = old.is_some_and(|old| {
                old.leader == state.leader && old.leader_epoch == state.leader_epoch && old.isr == state.isr
            });
            if same && !reassigned {
                continue;
            }
            let assigned = agreed.assigned(partition);
            let leaving = agreed.leaving(partition);
            if same && old.is_some_and(|old| old.assigned == assigned && old.leaving == leaving) {
                continue;
            }
            let change = StateChange {
                partition,
                by_controller: old.is_none_or(|old| old.leader_epoch != state.leader_epoch),
                controller_epoch: state.controller_epoch,
                newest_controller,
                entered: entered(old.map_or(&[], |old| &old.isr), &state.isr),
            };
            // A KRaft controller can commit an ISR shrink and an unclean election together. The last observed ISR then
            // still contains the new leader, so the leader recovery state is needed to detect the unclean election.
            let clean = old.is_none_or(|old| {
                if state.leader == BrokerId::NONE {
                    // The unclean cancellation of a reassignment can replace the ISR with a fenced broker.
                    return state.isr.is_empty() || state.isr.iter().any(|member| old.isr.contains(member));
                }
                state.leader == old.leader
                    || old.isr.contains(&state.leader)
                        && (old.isr.len() == 1 || !agreed.is_recovering(partition))
            });
            // Data loss after an unclean election is expected only if the operator allowed such elections.
            let declared =
                !clean && (self.is_unclean_election_requested(partition) || may_be_unclean(partition, nodes));
            let committed_log = self.committed_log_mut(partition);
            if declared {
                committed_log.unclean = Some(state.leader_epoch);
                committed_log.unclean_pending = true;
            }
            committed_log.limit_guarantee_before(&assigned);
            committed_log.state = Some(StateSeen {
                leader: state.leader,
                leader_epoch: state.leader_epoch,
                isr: state.isr.clone(),
                assigned,
                leaving,
            });
            committed_log.record_unassigned(
                agreed.assignment(partition),
                nodes.broker_nodes().map(|(broker, _)| broker),
            );
            changed.push(change);
        }
        changed
    }

    /// Returns the replicas that a reassignment is adding to a partition (ZooKeeper mode only). If the reassignment is
    /// cancelled, the replicas that it added are still returned until they leave the ISR. Call this function after
    /// every change of the partition's state or replica assignment.
    pub(crate) fn read_added(&mut self, partition: TopicPartition, nodes: &Nodes) -> Vec<BrokerId> {
        if !nodes.has_zookeeper() {
            return Vec::new();
        }
        let (epoch, mut added) = self.added.remove(&partition).unwrap_or((LeaderEpoch::NONE, Vec::new()));
        let held = match nodes.zookeeper().get(&topic_path(partition.topic)) {
            Some((ZnodeData::Topic(topic), _)) => topic.get(&partition.partition),
            _ => None,
        };
        let (Some(held), Some((state, _))) = (held, nodes.control_plane().partition_state(partition)) else {
            return Vec::new();
        };
        // Until the controller has raised the leader epoch, the leader can still add such a replica to the ISR.
        let may_join = state.leader_epoch == epoch;
        added.retain(|member| (may_join || state.isr.contains(member)) && !held.replicas.contains(member));
        added.extend(held.adding.iter().copied());
        if !added.is_empty() {
            self.added.insert(partition, (state.leader_epoch, added.clone()));
        }
        added
    }

    /// Updates a node's replicas after its process started or ended, its machine lost power, or its disk was damaged.
    pub(crate) fn on_process_event(&mut self, node: NodeId, process_event: LifeEvent, nodes: &Nodes) {
        let alive = nodes.slot(node).status != Status::Down;
        for committed_log in self.committed_logs.values_mut() {
            if !committed_log.replicas.iter().any(|seen| seen.node == node) {
                continue;
            }
            let committed_log = Arc::make_mut(committed_log);
            if matches!(process_event, LifeEvent::LostPower | LifeEvent::DiskDamaged) {
                committed_log.lossy.insert(node);
                if process_event == LifeEvent::DiskDamaged {
                    committed_log.damaged.insert(node);
                }
            }
            let is_offline =
                nodes.broker(node).is_some_and(|broker| broker.is_replica_offline(committed_log.partition));
            let seen = committed_log
                .replicas
                .iter_mut()
                .find(|seen| seen.node == node)
                .expect("the replica was just found");
            seen.alive = alive && !is_offline;
            seen.lost_power |= process_event == LifeEvent::LostPower;
            if process_event != LifeEvent::DiskDamaged {
                seen.role = Role::Idle;
                seen.isr.clear();
            }
        }
    }

    /// Updates the checkers' copy of a replica's state after the replica has changed. Returns `None` if the replica
    /// does not exist.
    #[inline]
    pub(crate) fn on_replica_changed<'nodes>(
        &mut self,
        node: NodeId,
        partition: TopicPartition,
        nodes: &'nodes Nodes,
        at: Time,
    ) -> Option<Observed<'_, 'nodes>> {
        self.observe_replica(node, partition, nodes.broker(node)?, nodes, at)
    }

    /// Updates the checkers' copy of a replica's state one last time when the broker's process ends. The update is
    /// needed because a broker can commit records, send responses and stop, all in one event. Call this function before
    /// passing the end of the process to [`History::on_process_event`].
    pub(crate) fn on_last_change(
        &mut self,
        node: NodeId,
        partition: TopicPartition,
        broker: &Broker,
        nodes: &Nodes,
        at: Time,
    ) {
        if broker.replica(partition).is_some() {
            self.observe_replica(node, partition, broker, nodes, at);
        }
    }

    /// Observes which replicas were in a failed log directory when the broker's process ended. Call this function
    /// before passing the end of the process to [`History::on_process_event`].
    pub(crate) fn on_broker_exit(&mut self, node: NodeId, broker: &Broker) {
        let partitions = self.committed_logs.values().map(|committed_log| committed_log.partition);
        let failed: Vec<_> = partitions.filter(|partition| broker.has_failed_directory(*partition)).collect();
        failed.into_iter().for_each(|partition| self.on_offline(node, partition));
    }

    /// Counts no record of a broker as flushed.
    pub(crate) fn forget_flushes(&mut self, node: NodeId) {
        for committed_log in self.committed_logs.values_mut() {
            if let Some(index) = committed_log.replicas.iter().position(|seen| seen.node == node) {
                Arc::make_mut(committed_log).replicas[index].flushed = Offset::ZERO;
            }
        }
    }

    /// Observes that the log directory of a replica has failed.
    fn on_offline(&mut self, node: NodeId, partition: TopicPartition) {
        let seen = self.get(partition).and_then(|committed_log| committed_log.replica(node));
        if seen.is_some_and(|seen| matches!(seen.role, Role::Follower(_))) {
            self.failed_followers.insert((node, partition));
        }
    }

    /// Updates the checkers' state when a broker turns out to have no replica of a partition. Either the broker has
    /// deleted the replica, or its replica belongs to a deleted topic with the same name.
    #[cold]
    fn on_no_replica(
        &mut self,
        node: NodeId,
        partition: TopicPartition,
        broker: &Broker,
        nodes: &Nodes,
        at: Time,
    ) {
        if broker.is_replica_offline(partition) {
            self.on_offline(node, partition);
        }
        if broker.is_replica_offline(partition) || broker.has_two_logs(partition) {
            // The replica's log still exists, but the broker does not use it: its log directory has failed, or the
            // broker has loaded the log of a deleted topic first. Treat the replica as if its broker were down.
            for seen in self.committed_log_mut(partition).replicas.iter_mut().filter(|seen| seen.node == node)
            {
                (seen.alive, seen.role) = (false, Role::Idle);
                seen.isr.clear();
            }
            return;
        }
        let is_being_deleted = self.is_being_deleted(partition.topic, nodes);
        let committed_log = self.committed_log_mut(partition);
        if committed_log.deletion != Deletion::Begun {
            // The broker has removed this replica. With ZooKeeper, treat the removal as part of a topic deletion only
            // if the topic is marked for deletion. An operator's request to delete the topic is not enough: the request
            // may have been refused, or may be older than the partition. KRaft mode needs no such check, because
            // brokers remove a deleted topic's replicas only after the topic is gone from the metadata.
            let is_marked = nodes.has_zookeeper() && is_being_deleted && committed_log.state.is_some();
            committed_log.deletion = if is_marked { Deletion::Ordered } else { Deletion::NotOrdered };
        }
        committed_log
            .record_unassigned(nodes.control_plane().assignment(partition), [broker.id()].into_iter());
        committed_log.forget(node, at);
    }

    /// Returns whether a replica is left over from a deleted topic that had the same name as the current topic. With
    /// ZooKeeper, a topic deletion can miss a replica that an earlier reassignment left behind.
    ///
    /// A replica is left over if its log has a different topic id. If the log has no topic id, the replica is left over
    /// if its broker is not assigned to the partition.
    #[inline]
    fn is_stray(
        &self,
        node: NodeId,
        broker: BrokerId,
        partition: TopicPartition,
        view: &ReplicaView<'_>,
        nodes: &Nodes,
    ) -> bool {
        if !self
            .get(partition)
            .is_some_and(|committed_log| committed_log.is_made_anew && committed_log.replica(node).is_none())
        {
            return false;
        }
        let agreed = nodes.control_plane();
        if nodes.has_zookeeper() && agreed.partition_state(partition).is_none() {
            // The controller deletes a partition's state znode before the topic's znode. In between, ZooKeeper still
            // has the id and the assignment of the deleted topic.
            return true;
        }
        match view.log.topic_id() {
            Some(id) => Some(id) != agreed.topic_id(partition.topic),
            None => !agreed.assigned(partition).contains(&broker),
        }
    }

    fn observe_replica<'nodes>(
        &mut self,
        node: NodeId,
        partition: TopicPartition,
        broker: &'nodes Broker,
        nodes: &Nodes,
        at: Time,
    ) -> Option<Observed<'_, 'nodes>> {
        let slot = nodes.slot(node);
        let view = nodes.replica(broker, partition);
        let Some(view) = view.filter(|view| !self.is_stray(node, broker.id(), partition, view, nodes)) else {
            self.on_no_replica(node, partition, broker, nodes, at);
            return None;
        };
        let committed_log = Arc::make_mut(
            self.committed_logs.get_or_insert_with(partition, || Arc::new(CommittedLog::new(partition))),
        );
        let index = match committed_log.replicas.iter().position(|seen| seen.node == node) {
            Some(index) => index,
            None => {
                let place = committed_log.replicas.partition_point(|seen| seen.node < node);
                committed_log.replicas.insert(place, Seen::empty(node, broker.id()));
                place
            }
        };
        let seen = &mut committed_log.replicas[index];
        let restarted = seen.life != slot.life;
        let role_changed = restarted || seen.role != view.role || seen.leader_epoch != view.leader_epoch;
        let before = (!restarted).then_some(seen.high_watermark);
        let (start, deleted_before) = (view.log.start_offset(), committed_log.deleted);
        let lost_front = if restarted { committed_log.lost_below(index, start) } else { Vec::new() };
        let (kept, mut dropped) = self.cleanups.take_log(committed_log, index, &view, restarted, at);
        let rightful_start = lost_front.first().map_or(start, |first| first.base_offset);
        if !lost_front.is_empty() {
            dropped.retain(|batch| batch.last_offset >= start);
            dropped.splice(..0, lost_front);
        }
        if kept < committed_log.replicas[index].batches.len() {
            share_log(&mut committed_log.replicas, index, kept);
        }
        let seen = &committed_log.replicas[index];
        let start_rose = seen.start < start;
        // A broker that was removed from the partition's replicas and added again starts with a new log.
        let was_removed = || {
            view.log.end_offset() == Offset::ZERO
                && committed_log
                    .out
                    .iter()
                    .any(|(out, epoch)| *out == seen.broker && *epoch >= seen.leader_epoch)
        };
        let may_have_truncated = restarted && self.failed_followers.remove(&(node, partition));
        let is_substitute = restarted && restarts::is_substitute(broker, view.log);
        let loss = if restarted && seen.life > 0 && !was_removed() {
            // Do not count a batch that compaction has removed as lost in the broker's restart. If compaction
            // removed the last batches of a log, the log end offset is lower after a restart although nothing was
            // lost.
            let cleanup = self.cleanups.get(partition);
            let is_stored =
                |batch: &BatchInfo| cleanup.is_none_or(|cleanup| cleanup.cleaned.get(batch) != Some(&true));
            let lost: Vec<BatchInfo> = dropped.iter().copied().filter(is_stored).collect();
            restarts::loss(&lost, seen, committed_log, rightful_start, may_have_truncated)
        } else {
            None
        };
        let leads_on = !role_changed && view.role == Role::Leader;
        let came = view.maximal_isr.iter().copied().filter(|member| !seen.maximal_isr.contains(member));
        let admitted = came.filter(|_| leads_on).collect();
        let seen = &mut committed_log.replicas[index];
        let (isr_changed, epochs_changed) = seen.observe(&view, slot.life);
        committed_log.deleted = committed_log.deleted.max(seen.start.min(committed_log.ordered));
        if committed_log.deleted > deleted_before {
            self.reused.on_deletion(committed_log, index, deleted_before, start_rose);
        }
        if (isr_changed || role_changed)
            && view.role == Role::Leader
            && self.cleanups.get(partition).is_some_and(|cleanup| !cleanup.cleaned.is_empty())
        {
            self.cleanups.tasks.push((node, partition, Task::Isr));
        }
        let cut = restarted || !dropped.is_empty();
        if cut {
            let seen = &mut committed_log.replicas[index];
            let kept_to = dropped.first().map_or(seen.end, |first| first.base_offset);
            let complete = committed_log.committed.partition_point(|old| old.batch.last_offset < kept_to);
            seen.complete = seen.complete.min(complete);
            committed_log.matched.cut(node, kept_to);
            committed_log.weakly_matched.cut(node, kept_to);
        }
        if !dropped.is_empty() {
            // Damage to a file can go unnoticed through a clean restart, until a later log recovery reads that file.
            if restarted && committed_log.damaged.contains(&node) || is_substitute {
                committed_log.lossy.insert(node);
            }
            let (why, by_loss) = drop_cause(committed_log, node, &view, is_substitute);
            let drop = |batch| Drop { batch, node, at, why: why.clone(), by_loss };
            let first_drop = committed_log.drops.len();
            committed_log.drops.extend(dropped.into_iter().map(drop));
            if restarted && let Some(cleanup) = self.cleanups.get(partition) {
                mark_drops_by_compaction(committed_log, node, first_drop, cleanup);
            }
        }
        let minimum_changed =
            view.role == Role::Leader && view.min_insync_replicas != committed_log.min_insync_replicas;
        if view.role == Role::Leader {
            committed_log.set_minimum(view.min_insync_replicas);
        }
        // The elected broker may already be behind the controller's leader epoch when it learns of its election.
        let is_unclean = committed_log.unclean_pending
            && view.role == Role::Leader
            && Some(view.leader_epoch) >= committed_log.unclean;
        let is_elected = is_unclean || role_changed && committed_log.current_leader() == Some(index);
        let reuses_offsets = is_elected && self.reused.on_election(committed_log, index);
        if is_unclean || reuses_offsets {
            committed_log.follow(index, committed_log.common_prefix(index), committed_log.declared(), at);
        }
        committed_log.unclean_pending &= !is_unclean;
        let passed_before = before.filter(|_| !role_changed).unwrap_or(Offset::ZERO);
        let committed_from = committed_log.commit(index, passed_before, at);
        let change = Change {
            node,
            index,
            kept,
            cut,
            role_changed,
            isr_changed,
            minimum_changed,
            epochs_changed,
            start_rose,
            admitted,
            lost_over_restart: loss.map(|loss| loss.first),
            high_watermark_before: before,
            committed_from,
        };
        let ever_deleted = self.reused.ever_deleted(committed_log);
        let may_be_truncation = loss.is_some_and(|loss| loss.may_be_truncation);
        Some(Observed { change, view, committed_log, ever_deleted, may_be_truncation })
    }
}

/// Returns whether an unclean election is allowed: by an operator's command, or by `unclean.leader.election.enable` in
/// the topic's settings or in the defaults of a running broker or KRaft controller.
pub(crate) fn may_be_unclean(partition: TopicPartition, nodes: &Nodes) -> bool {
    let allows = |slot: &NodeSlot| matches!(&*slot.process, Process::Operator(operator) if operator.has_allowed_loss(partition));
    if nodes.slots.iter().any(allows) {
        return true;
    }
    let settings = nodes.control_plane().topic_settings(partition.topic);
    match settings.get("unclean.leader.election.enable") {
        Some(value) => value.trim().eq_ignore_ascii_case("true"),
        None => {
            let mut controllers = nodes.controllers().filter_map(|(node, _)| nodes.quorum_controller(node));
            nodes.brokers().any(|(_, broker)| broker.allows_unclean_elections())
                || controllers.any(|(controller, _)| controller.allows_unclean(partition.topic))
        }
    }
}

/// Returns the brokers that are in the new ISR (`now`) but not in the previous ISR (`before`). Returns no brokers if
/// there was no previous ISR.
fn entered(before: &[BrokerId], now: &[BrokerId]) -> Vec<BrokerId> {
    if before.is_empty() {
        return Vec::new();
    }
    now.iter().copied().filter(|member| !before.contains(member)).collect()
}
