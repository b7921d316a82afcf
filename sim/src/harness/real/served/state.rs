//! The state of a real cluster, as it was last read. Reading takes virtual time, so no question of the harness does it.

use super::committed::CommittedLog;
use crate::harness::backend::{ClusterState, GroupOffsets, Leading, ServerHealth};
use crate::harness::real::layout::NodeKind;
use crate::harness::real::playing::player::Player;
use crate::harness::real::running::metadata::PartitionState;
use kafka::collections::SortedMap;
use kafka::coordinator::is_internal;
use kafka::ids::{BrokerId, NodeId, Offset, Topic, TopicPartition};
use simulator::base::nodes::Status;
use simulator::base::real_programs::log_change::LogChange;
use simulator::programs::Programs;
use std::collections::BTreeMap;
use std::sync::Arc;

pub(super) struct Followed {
    pub log: CommittedLog,
    /// The leader from whose files the log was last read, with its leader epoch.
    read_from: Option<(BrokerId, i32)>,
}

pub(super) struct RealState<'p, 'a> {
    pub player: &'p mut Player<'a>,
    servers: Vec<ServerHealth>,
    partitions: BTreeMap<TopicPartition, PartitionState>,
    /// The static settings of the first broker.
    defaults: BTreeMap<String, String>,
    /// The partitions of the topics that are not internal.
    pub logs: BTreeMap<TopicPartition, Followed>,
    /// The groups that have asked to commit an offset.
    groups: BTreeMap<Arc<str>, GroupOffsets>,
    pub has_half_open_request: bool,
    pub awaits_retransmission: bool,
}

impl<'p, 'a> RealState<'p, 'a> {
    pub fn new(player: &'p mut Player<'a>) -> RealState<'p, 'a> {
        let first = player.cluster.layout.select(NodeKind::is_broker)[0];
        RealState {
            defaults: player.cluster.launcher.given_settings(first),
            player,
            servers: Vec::new(),
            partitions: BTreeMap::new(),
            logs: BTreeMap::new(),
            groups: BTreeMap::new(),
            has_half_open_request: false,
            awaits_retransmission: false,
        }
    }

    /// Returns a setting that topics and brokers have under one name, unless it has Kafka's default.
    pub fn setting(&self, topic: Topic, name: &str) -> Option<&str> {
        self.player.cluster.metadata.setting(topic, name).or(self.defaults.get(name).map(String::as_str))
    }

    pub fn read_metadata(&mut self) {
        let cluster = &self.player.cluster;
        let states = cluster
            .metadata
            .partitions()
            .into_iter()
            .filter_map(|it| Some((it, cluster.metadata.state(it)?)));
        self.partitions = states.collect();
        let controller = cluster.controller();
        let servers = cluster.layout.select(|kind| kind.id().is_some() || kind == NodeKind::ZooKeeper);
        self.servers = servers.into_iter().map(|node| self.server(node, controller)).collect();
    }

    fn server(&self, node: NodeId, controller: Option<NodeId>) -> ServerHealth {
        let cluster = &self.player.cluster;
        let kind = cluster.layout.kind(node);
        let status = match (cluster.is_running(node), cluster.is_paused(node)) {
            (false, _) => Status::Down,
            (true, true) => Status::Paused,
            (true, false) => Status::Up,
        };
        ServerHealth {
            name: cluster.layout.name(node).to_owned(),
            broker: kind.id().filter(|_| kind.is_broker()),
            status,
            is_voter: kind.is_voter(),
            is_active_controller: controller == Some(node),
            is_unready: kind.is_broker() && status != Status::Down && !cluster.is_serving(node),
            stays_away: status == Status::Down && self.player.service.lost_brokers.contains(&node),
            has_zookeeper_session: kind.is_broker() && !cluster.layout.has_quorum,
            has_authorizer: self.defaults.contains_key("authorizer.class.name"),
        }
    }

    pub fn user_partitions(&self) -> Vec<TopicPartition> {
        self.partitions.keys().copied().filter(|partition| !is_internal(partition.topic.name())).collect()
    }

    /// Returns how the committed log of a partition has changed, or `None` if no leader answers.
    pub fn read_log(&mut self, partition: TopicPartition) -> Option<Vec<LogChange>> {
        let cluster = &mut self.player.cluster;
        let followed =
            self.logs.entry(partition).or_insert(Followed { log: CommittedLog::default(), read_from: None });
        let state = cluster.metadata.state(partition)?;
        let Some(leader) = cluster.layout.with_id(state.leader).filter(|node| cluster.is_running(*node))
        else {
            // A leader may come back in the same epoch, without the end of its log.
            followed.read_from = None;
            return None;
        };
        let files = cluster.log_files(leader, partition)?;
        let is_new = followed.read_from != Some((state.leader, state.leader_epoch));
        if !is_new && !followed.log.is_behind(&files) {
            return Some(Vec::new());
        }
        let high_watermark = cluster.high_watermark(leader, partition)?;
        let mut changes = Vec::new();
        if is_new {
            followed.read_from = Some((state.leader, state.leader_epoch));
            changes.extend(followed.log.on_new_leader(&files.batches(), Offset(files.end_offset())));
        }
        changes.extend(followed.log.read(&files, high_watermark));
        Some(changes)
    }

    pub fn add_group(&mut self, name: &Arc<str>) {
        let empty = GroupOffsets { name: name.clone(), offsets: SortedMap::new(), is_rebalancing: false };
        self.groups.entry(name.clone()).or_insert(empty);
    }

    /// Returns the groups whose offsets have changed. A group keeps its offsets while its coordinator moves.
    pub fn read_offsets(&mut self) -> Vec<GroupOffsets> {
        let mut changed = Vec::new();
        for (name, group) in &mut self.groups {
            if let Some(offsets) =
                self.player.cluster.offsets_of_group(name).filter(|now| *now != group.offsets)
            {
                group.offsets = offsets;
                changed.push(group.clone());
            }
        }
        changed
    }

    pub fn read_states_of_groups(&mut self) {
        for (name, group) in &mut self.groups {
            group.is_rebalancing =
                self.player.cluster.describe_group(name).is_some_and(|it| it.is_rebalancing());
        }
    }

    fn serves(&self, broker: BrokerId) -> bool {
        self.servers.iter().any(|it| it.broker == Some(broker) && it.status != Status::Down && !it.is_unready)
    }
}

impl ClusterState for RealState<'_, '_> {
    fn programs(&self) -> &Programs {
        &self.player.service.programs
    }

    fn servers(&self) -> Vec<ServerHealth> {
        self.servers.clone()
    }

    fn partitions(&self) -> Vec<TopicPartition> {
        self.partitions.keys().copied().collect()
    }

    fn replicas(&self, partition: TopicPartition) -> &[BrokerId] {
        self.partitions.get(&partition).map_or(&[], |state| &state.replicas)
    }

    fn elected(&self, partition: TopicPartition) -> Option<(BrokerId, &[BrokerId])> {
        let state = self.partitions.get(&partition).filter(|state| state.leader != BrokerId::NONE)?;
        Some((state.leader, &state.isr))
    }

    fn leading(&self, partition: TopicPartition) -> Option<Leading<'_>> {
        let state = self.partitions.get(&partition).filter(|state| self.serves(state.leader))?;
        let followed = self.logs.get(&partition);
        if followed.is_some_and(|it| it.read_from != Some((state.leader, state.leader_epoch))) {
            return None;
        }
        Some(Leading {
            isr: &state.isr,
            min_insync_replicas: self.min_insync_replicas(partition)?,
            high_watermark: followed.map_or(Offset::ZERO, |it| it.log.end()),
        })
    }

    fn has_replica(&self, broker: BrokerId, partition: TopicPartition) -> bool {
        self.serves(broker) && self.replicas(partition).contains(&broker)
    }

    fn min_insync_replicas(&self, partition: TopicPartition) -> Option<usize> {
        self.setting(partition.topic, "min.insync.replicas")
            .map_or(Some(1), |value| value.trim().parse().ok())
    }

    fn groups(&self) -> Vec<GroupOffsets> {
        self.groups.values().filter(|group| !group.offsets.is_empty()).cloned().collect()
    }

    fn shares(&self) -> Vec<(TopicPartition, Offset)> {
        self.player.shared_partitions()
    }

    fn has_blocked_link(&self) -> bool {
        self.player.cluster.network.is_blocked()
    }

    fn awaits_retransmission(&self) -> bool {
        self.awaits_retransmission
    }

    fn has_half_open_request(&self) -> bool {
        self.has_half_open_request
    }

    fn awaits_ended_process(&self) -> bool {
        !self.programs().instances.orphans.is_empty()
    }
}
