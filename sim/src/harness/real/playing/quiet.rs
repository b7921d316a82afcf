//! Evaluates the conditions that say that no work is left: `quiet` and `caught_up`.

use super::conditions::require;
use super::player::{Holds, Player};
use crate::harness::real::layout::NodeKind;
use crate::harness::run_history::facts::RecordKind;
use crate::host::Reach;
use kafka::collections::SortedSet;
use kafka::group::OFFSETS_TOPIC;
use kafka::ids::NodeId;
use kafka::time::Micros;
use std::hash::Hash;
use xxhash_rust::xxh3::Xxh3;

impl Player<'_> {
    /// Holds if no partition has changed for `span`, and no failure waits to be detected.
    pub(super) fn is_quiet(&mut self, span: Micros) -> Holds {
        let hash = self.hash_of_partitions();
        if hash != self.unchanged.0 {
            self.unchanged = (hash, self.cluster.now());
        }
        let (_, since) = self.unchanged;
        require(self.cluster.now() >= since + span, || {
            format!("a partition has changed at {} ms", since.millis())
        })?;
        self.has_no_absent_broker()?;
        self.has_no_absent_member()
    }

    fn hash_of_partitions(&self) -> u64 {
        let mut hash = Xxh3::new();
        for partition in self.cluster.metadata.partitions() {
            let Some(state) = self.cluster.metadata.state(partition) else { continue };
            (state.version, state.controller_epoch).hash(&mut hash);
            // Groups commit even when they are idle.
            if partition.topic.name() == OFFSETS_TOPIC {
                continue;
            }
            for node in state.replicas.iter().filter_map(|broker| self.cluster.layout.with_id(*broker)) {
                for segment in self.cluster.log_files(node, partition).unwrap_or_default().segments {
                    (segment.base_offset, segment.size).hash(&mut hash);
                }
            }
        }
        hash.digest()
    }

    fn is_up(&self, node: NodeId) -> bool {
        self.cluster.is_running(node) && !self.cluster.is_paused(node)
    }

    fn has_no_absent_broker(&self) -> Holds {
        let cluster = &self.cluster;
        let layout = cluster.layout;
        let keeper = layout.select(|kind| kind == NodeKind::ZooKeeper).pop().or(cluster.controller());
        let keeper = keeper.ok_or("there is no active controller")?;
        for node in layout.select(NodeKind::is_broker) {
            let is_registered = layout.kind(node).id().is_some_and(|id| cluster.metadata.is_registered(id));
            let is_there = self.is_up(node) && cluster.network.reach(node, keeper) == Reach::Open;
            require(is_there || !is_registered, || {
                format!("{} is away, but still registered", layout.name(node))
            })?;
        }
        for partition in cluster.metadata.partitions() {
            let Some(leader) = cluster.leader(partition).filter(|_| partition.topic.name() != OFFSETS_TOPIC)
            else {
                continue;
            };
            let end = |node| cluster.log_files(node, partition).map(|log| log.end_offset());
            for member in self.state(partition)?.isr.iter().filter_map(|broker| layout.with_id(*broker)) {
                require(end(member) >= end(leader), || {
                    format!(
                        "{} has stopped fetching {partition}, but is still in the ISR",
                        layout.name(member)
                    )
                })?;
            }
        }
        Ok(())
    }

    fn has_no_absent_member(&mut self) -> Holds {
        let consumers = self.cluster.layout.select(|kind| kind == NodeKind::Consumer);
        for name in
            SortedSet::from_iter(consumers.iter().filter_map(|node| self.client_setting(*node, "group.id")))
        {
            let Some(group) = self.answered(|player| player.cluster.describe_group(name))? else { continue };
            require(!group.is_rebalancing(), || format!("group {name} is rebalancing"))?;
            let present = consumers.iter().filter(|node| self.is_member(**node, name) && self.is_up(**node));
            require(group.members.len() <= present.count(), || {
                format!("group {name} has a member that is away")
            })?;
        }
        Ok(())
    }

    /// Holds if a group has committed past every record of the topics that it reads, except for aborted ones.
    pub(super) fn has_group_caught_up(&mut self, group: &str) -> Holds {
        let offsets = self.cluster.offsets_of_group(group).ok_or("the coordinator does not answer")?;
        let members = self.cluster.clients.consumers.iter().filter(|(node, _)| self.is_member(**node, group));
        let read = members.flat_map(|(_, member)| &member.owned).chain(offsets.keys());
        let topics = SortedSet::from_iter(read.map(|partition| partition.topic));
        require(!topics.is_empty(), || format!("group {group} reads no topic"))?;
        for partition in
            self.cluster.metadata.partitions().into_iter().filter(|one| topics.contains(&one.topic))
        {
            let (_, log) = self.replica(None, partition)?;
            let records = log.records();
            let last =
                records.iter().rfind(|record| !record.is_marker() && record.kind != RecordKind::Aborted);
            if let Some(last) = last.filter(|last| Some(&last.offset) >= offsets.get(&partition)) {
                let is_deleted = last.offset.0 < self.offsets_of_leader(partition)?.log_start;
                require(is_deleted, || format!("offset {} of {partition} is not committed", last.offset))?;
            }
        }
        Ok(())
    }
}
