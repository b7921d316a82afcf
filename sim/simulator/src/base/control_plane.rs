//! Reads the cluster metadata through one interface for both ZooKeeper and KRaft. The metadata includes each
//! partition's leader, ISR and replica assignment.
//!
//! The correctness checkers, reports, statistics and scenario conditions use this module.

use kafka::collections::{Collect, SortedMap, SortedSet};
use kafka::common::znode::{self, PartitionState, ZnodeData};
use kafka::ids::{BrokerId, ControllerEpoch, NodeId, Offset, Topic, TopicId, TopicPartition, ZkVersion};
use kafka::metadata::fields::LeaderRecoveryState;
use kafka::metadata::image::{Change, MetadataImage, PartitionRegistration};
use kafka::quorum::{NewState, QuorumController};
use kafka::raft::client::RaftClient;
use kafka::time::Time;
use kafka::zookeeper::ZooKeeper;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

/// The values of configuration settings, by name.
pub type Settings = BTreeMap<String, String>;

/// Read access to the cluster metadata, whether ZooKeeper or the KRaft metadata log stores it.
pub trait ControlPlane {
    /// Returns all partitions, sorted.
    fn partitions(&self) -> Vec<TopicPartition>;
    /// Returns a partition's leader and ISR, and the version of that state.
    fn partition_state(&self, partition: TopicPartition) -> Option<(&PartitionState, ZkVersion)>;
    /// Returns a partition's replicas, preferred leader first. Empty if the partition does not exist.
    fn assignment(&self, partition: TopicPartition) -> &[BrokerId];
    /// Returns all brokers assigned to a partition, including both the old and the new replicas of a reassignment.
    fn assigned(&self, partition: TopicPartition) -> Vec<BrokerId>;
    /// Returns the replicas that a reassignment is removing from a partition. The list is empty until all target
    /// replicas of the reassignment are in sync.
    fn leaving(&self, partition: TopicPartition) -> Vec<BrokerId>;
    /// Returns whether the KRaft metadata marks a partition's leader as recovering from an unclean election (KIP-704).
    fn is_recovering(&self, _: TopicPartition) -> bool {
        false
    }
    /// Returns the eligible leader replicas (KIP-966), which may become leader although they are not in the ISR.
    fn eligible(&self, _: TopicPartition) -> &[BrokerId] {
        &[]
    }
    /// Returns the broker that is elected if there is neither an ISR nor an eligible leader replica (KIP-966).
    fn last_known_leader(&self, _: TopicPartition) -> Option<BrokerId> {
        None
    }
    /// Returns the replicas that a reassignment is adding to a partition, or `None` if the partition is not being
    /// reassigned.
    fn adding(&self, _: TopicPartition) -> Option<Vec<BrokerId>> {
        None
    }
    /// Returns whether a reassignment is both adding and removing one replica. With KRaft, that happens if a second
    /// reassignment reverses the first one, and it may then never complete.
    fn is_reversed(&self, _: TopicPartition) -> bool {
        false
    }
    /// Returns whether any partition is being reassigned.
    fn is_moving(&self) -> bool;
    /// Returns a number that increases with every change to any partition's leader, ISR or assignment.
    fn partition_states_version(&self) -> u64;
    /// Returns the partitions whose leader, ISR or assignment may have changed since an earlier call of
    /// `partition_states_version`. `version` is the result of that call. Returns `None` if those partitions are not
    /// known.
    fn partitions_changed_since(&self, version: u64) -> Option<Vec<TopicPartition>>;
    /// Returns a number that increases with every change to a replica assignment.
    fn assignments_version(&self) -> u64;
    /// Returns the epoch of the newest controller.
    fn controller_epoch(&self) -> ControllerEpoch;
    /// Returns a topic's configuration overrides.
    fn topic_settings(&self, topic: Topic) -> Settings;
    /// Returns whether a broker is registered and, with KRaft, not fenced.
    fn is_registered(&self, broker: BrokerId) -> bool;
    /// Returns a topic's id, if the cluster uses topic ids. A log with a different id belongs to a deleted topic.
    fn topic_id(&self, _: Topic) -> Option<TopicId> {
        None
    }
    /// Returns whether a topic is being deleted.
    fn is_being_deleted(&self, topic: Topic) -> bool;
}

impl ControlPlane for ZooKeeper {
    fn partitions(&self) -> Vec<TopicPartition> {
        ZooKeeper::partitions(self)
    }
    fn partition_state(&self, partition: TopicPartition) -> Option<(&PartitionState, ZkVersion)> {
        ZooKeeper::partition_state(self, partition)
    }
    fn assignment(&self, partition: TopicPartition) -> &[BrokerId] {
        ZooKeeper::assignment(self, partition)
    }
    fn assigned(&self, partition: TopicPartition) -> Vec<BrokerId> {
        ZooKeeper::assigned(self, partition)
    }
    fn leaving(&self, partition: TopicPartition) -> Vec<BrokerId> {
        ZooKeeper::leaving(self, partition)
    }
    fn adding(&self, partition: TopicPartition) -> Option<Vec<BrokerId>> {
        if let Some((ZnodeData::Topic(topic), _)) = self.get(&znode::topic_path(partition.topic))
            && let Some(held) = topic.get(&partition.partition)
            && !(held.adding.is_empty() && held.removing.is_empty())
        {
            return Some(held.adding.clone());
        }
        // Up to Kafka 2.3, ZooKeeper does not store which replicas are new. Count the target replicas outside the ISR
        // as new.
        let (ZnodeData::ReassignPartitions(targets), _) = self.get(znode::REASSIGN_PARTITIONS)? else {
            return None;
        };
        let (state, _) = ZooKeeper::partition_state(self, partition)?;
        Some(targets.get(&partition)?.iter().copied().filter(|broker| !state.isr.contains(broker)).collect())
    }
    fn is_moving(&self) -> bool {
        self.get(znode::REASSIGN_PARTITIONS).is_some()
            || ControlPlane::partitions(self).into_iter().any(|partition| self.adding(partition).is_some())
    }
    fn partition_states_version(&self) -> u64 {
        ZooKeeper::partition_states_version(self)
    }
    fn partitions_changed_since(&self, version: u64) -> Option<Vec<TopicPartition>> {
        ZooKeeper::partitions_changed_since(self, version)
    }
    fn assignments_version(&self) -> u64 {
        ZooKeeper::assignments_version(self)
    }
    fn controller_epoch(&self) -> ControllerEpoch {
        ZooKeeper::controller_epoch(self)
    }
    fn topic_settings(&self, topic: Topic) -> Settings {
        match self.get(&znode::topic_config_path(topic)) {
            Some((ZnodeData::Config(settings), _)) => (**settings).clone(),
            _ => Settings::new(),
        }
    }
    fn is_registered(&self, broker: BrokerId) -> bool {
        self.get(&znode::broker_path(broker)).is_some()
    }
    fn topic_id(&self, topic: Topic) -> Option<TopicId> {
        // The controller derives a topic's id from the zxid that created the topic's znode.
        self.get(&znode::topic_path(topic)).map(|(_, stat)| TopicId(stat.czxid as u128))
    }
    fn is_being_deleted(&self, topic: Topic) -> bool {
        self.get(&format!("{}/{topic}", znode::DELETE_TOPICS)).is_some()
    }
}

/// A copy of the KRaft metadata, up to the highest offset that any controller knows to be committed. The simulator
/// keeps this copy even when all controllers are down.
#[derive(Clone, Default, Debug)]
pub struct Agreed {
    committed_to: Offset,
    changed_to: Offset,
    changed_at: Time,
    epoch: ControllerEpoch,
    partitions: SortedMap<TopicPartition, Partition>,
    settings: SortedMap<Topic, Settings>,
    unfenced: BTreeSet<BrokerId>,
    topic_ids: BTreeMap<Topic, TopicId>,
    states_version: u64,
    assignments_version: u64,
    unfenced_version: u64,
    /// The partitions that changed in the most recent KRaft metadata update that changed any partition, sorted.
    last_changed: Vec<TopicPartition>,
    /// Identifies the KRaft controller process from which this copy of the metadata was last updated: its node id, and
    /// its incarnation number (which changes with each restart).
    source: Option<(NodeId, u32)>,
    /// The states that the latest commit has passed through and replaced, oldest first, and the time of that commit.
    replaced: Vec<Arc<Agreed>>,
    replaced_at: Time,
}

#[derive(Clone, PartialEq, Debug)]
struct Partition {
    state: PartitionState,
    version: ZkVersion,
    replicas: Vec<BrokerId>,
    adding: Vec<BrokerId>,
    removing: Vec<BrokerId>,
    elr: Vec<BrokerId>,
    last_known_leader: Option<BrokerId>,
    recovery: LeaderRecoveryState,
}

impl Agreed {
    /// Returns the highest offset of the KRaft metadata log that any controller has known to be committed.
    pub fn committed_to(&self) -> Offset {
        self.committed_to
    }

    /// Returns a change counter for the KRaft metadata. It increases whenever the state of a partition or the
    /// controller epoch changes.
    pub(crate) fn version(&self) -> u64 {
        self.states_version + self.epoch.0.unsigned_abs() as u64
    }

    /// Returns whether a KRaft controller has committed records that this copy of the metadata does not include yet.
    pub(super) fn is_behind(&self, controller: &QuorumController) -> bool {
        controller.committed_to() > self.committed_to
    }

    /// Returns the offset in the KRaft metadata log of the latest change to the metadata, including changes to brokers.
    pub(crate) fn changed_to(&self) -> Offset {
        self.changed_to
    }

    /// Returns the simulated time at which the latest change to the KRaft metadata was committed.
    pub(crate) fn changed_at(&self) -> Time {
        self.changed_at
    }

    /// Returns a number that increases whenever a broker is fenced or unfenced.
    pub(crate) fn unfenced_version(&self) -> u64 {
        self.unfenced_version
    }

    /// Updates the simulator's copy of the KRaft metadata from the metadata that a controller has committed. `source`
    /// identifies the controller's process.
    pub(super) fn read(
        &mut self,
        source: (NodeId, u32),
        controller: &QuorumController,
        raft: &RaftClient,
        now: Time,
    ) {
        // The simulator's copy of the KRaft metadata can be updated incrementally only from the controller process that
        // supplied the previous update. For any other process, copy all the metadata, because its metadata log may
        // differ if the quorum has lost committed records.
        let same_source = self.source.replace(source) == Some(source);
        let changes = controller.committed_changes_since(self.committed_to).filter(|_| same_source);
        self.epoch = self.epoch.max(ControllerEpoch(raft.election().epoch.0));
        self.keep_replaced_states(controller.committed_states_since(self.committed_to), now);
        self.committed_to = controller.committed_to();
        if self.changed_to != controller.changed_at() {
            (self.changed_to, self.changed_at) = (controller.changed_at(), now);
        }
        if changes.is_none_or(|changes| !changes.is_empty()) {
            self.update(controller.committed(), changes);
        }
    }

    /// Returns the states of the metadata that were committed at the time `now`, but replaced in the same commit.
    #[inline]
    pub(crate) fn replaced_at(&self, now: Time) -> &[Arc<Agreed>] {
        if self.replaced_at == now { &self.replaced } else { &[] }
    }

    /// Keeps a copy of the metadata from before each record of a commit that changes a partition or a broker once more.
    /// Most commits have no such record, and need no copy.
    fn keep_replaced_states<'a>(&mut self, states: impl Iterator<Item = &'a NewState> + Clone, now: Time) {
        if self.replaced_at != now {
            self.replaced.clear();
        }
        let mut partitions = SortedSet::new();
        let mut brokers = SortedSet::new();
        let mut unapplied = states.clone().enumerate().peekable();
        let mut copies: Vec<Arc<Agreed>> = Vec::new();
        for (index, state) in states.enumerate() {
            let is_repeated = match state {
                NewState::Partition(partition, _) => partitions.contains(partition),
                NewState::Broker { id, .. } => brokers.contains(id),
            };
            if is_repeated {
                let previous = copies.last().map_or(&*self, Arc::as_ref);
                let mut copy = Agreed { replaced: Vec::new(), ..previous.clone() };
                while let Some((_, earlier)) = unapplied.next_if(|(own, _)| *own < index) {
                    copy.apply(earlier);
                }
                copies.push(Arc::new(copy));
                partitions.clear();
                brokers.clear();
            }
            match state {
                NewState::Partition(partition, _) => partitions.insert(*partition),
                NewState::Broker { id, .. } => brokers.insert(*id),
            };
        }
        self.replaced.extend(copies);
        self.replaced_at = now;
    }

    fn apply(&mut self, state: &NewState) {
        match state {
            NewState::Partition(partition, registration) => {
                self.update_partition(*partition, registration.as_ref())
            }
            NewState::Broker { id, is_unfenced: true } => self.unfenced.insert(*id),
            NewState::Broker { id, is_unfenced: false } => self.unfenced.remove(id),
        };
    }

    /// Updates the simulator's copy of the KRaft metadata from a controller's metadata image. Copies only the
    /// partitions and topics that are named in `changes`, or everything if `changes` is `None`.
    fn update(&mut self, image: &MetadataImage, changes: Option<&[Change]>) {
        let (mut partitions, mut topics) = (SortedSet::new(), SortedSet::new());
        for change in changes.unwrap_or_default() {
            match change {
                Change::Partition(partition) => partitions.extend([*partition]),
                Change::TopicRemoved(_, removed) => partitions.extend(removed),
                Change::Settings(topic) => topics.extend(*topic),
                Change::Broker(_) | Change::Nothing => {}
            }
        }
        if changes.is_none() {
            partitions.extend(self.partitions.keys().copied().chain(image.partitions().map(|(_, of, _)| of)));
        }
        topics.extend(partitions.iter().map(|partition| partition.topic));
        topics.into_iter().for_each(|topic| self.update_topic(topic, image));
        let changed: Vec<_> =
            partitions.into_iter().filter(|of| self.update_partition(*of, image.partition(*of))).collect();
        if !changed.is_empty() {
            self.states_version += 1;
            self.last_changed = changed;
        }
        let unfenced = image.brokers.iter().filter(|(_, broker)| !broker.fenced).map(|(id, _)| id);
        if unfenced.clone().ne(&self.unfenced) {
            self.unfenced = unfenced.copied().collect_btree_set();
            self.unfenced_version += 1;
        }
    }

    fn update_topic(&mut self, topic: Topic, image: &MetadataImage) {
        let Some(id) = image.topic_ids.get(&topic) else {
            self.topic_ids.remove(&topic);
            self.settings.remove(&topic);
            return;
        };
        let own = image.topic_settings(topic).into_iter().flatten();
        self.settings.insert(
            topic,
            own.map(|(name, value)| (name.to_string(), value.to_string())).collect_btree_map(),
        );
        self.topic_ids.insert(topic, *id);
    }

    /// Updates one partition in the simulator's copy of the KRaft metadata from its registration. Returns whether
    /// the partition's state has changed.
    fn update_partition(&mut self, of: TopicPartition, registration: Option<&PartitionRegistration>) -> bool {
        let before = self.partitions.remove(&of);
        let now = registration.map(|now| {
            let version = ZkVersion(now.partition_epoch.0);
            let unchanged = before.as_ref().filter(|before| before.version == version);
            let controller_epoch = unchanged.map_or(self.epoch, |before| before.state.controller_epoch);
            let (leader, leader_epoch, isr) = (now.leader, now.leader_epoch, now.isr.clone());
            let state = PartitionState { leader, leader_epoch, isr, controller_epoch };
            let (replicas, adding) = (now.replicas.clone(), now.adding.clone());
            let (removing, elr) = (now.removing.clone(), now.elr.clone());
            let last_known_leader = now.last_known_elr.first().copied();
            Partition {
                state,
                version,
                replicas,
                adding,
                removing,
                elr,
                last_known_leader,
                recovery: now.recovery,
            }
        });
        let [old_replicas, new_replicas] = [&before, &now].map(|one| one.as_ref().map(|one| &one.replicas));
        self.assignments_version += u64::from(old_replicas != new_replicas);
        let has_changed = before != now;
        self.partitions.extend(now.map(|now| (of, now)));
        has_changed
    }
}

impl ControlPlane for Agreed {
    fn partitions(&self) -> Vec<TopicPartition> {
        self.partitions.keys().copied().collect()
    }
    fn partition_state(&self, partition: TopicPartition) -> Option<(&PartitionState, ZkVersion)> {
        self.partitions.get(&partition).map(|known| (&known.state, known.version))
    }
    fn assignment(&self, partition: TopicPartition) -> &[BrokerId] {
        self.partitions.get(&partition).map_or(&[], |known| &known.replicas)
    }
    fn assigned(&self, partition: TopicPartition) -> Vec<BrokerId> {
        self.assignment(partition).to_vec()
    }
    fn leaving(&self, _: TopicPartition) -> Vec<BrokerId> {
        // With KRaft, a replica is never waiting to be removed at the end of a reassignment. A single metadata record
        // both completes the reassignment and removes the old replicas.
        Vec::new()
    }
    fn is_recovering(&self, partition: TopicPartition) -> bool {
        self.partitions.get(&partition).is_some_and(|known| known.recovery == LeaderRecoveryState::Recovering)
    }
    fn eligible(&self, partition: TopicPartition) -> &[BrokerId] {
        self.partitions.get(&partition).map_or(&[], |known| &known.elr)
    }
    fn last_known_leader(&self, partition: TopicPartition) -> Option<BrokerId> {
        let known = self.partitions.get(&partition)?;
        known.last_known_leader.filter(|broker| known.replicas.contains(broker))
    }
    fn adding(&self, partition: TopicPartition) -> Option<Vec<BrokerId>> {
        let known = self.partitions.get(&partition)?;
        (!known.adding.is_empty() || !known.removing.is_empty()).then(|| known.adding.clone())
    }
    fn is_reversed(&self, partition: TopicPartition) -> bool {
        self.partitions
            .get(&partition)
            .is_some_and(|known| known.adding.iter().any(|it| known.removing.contains(it)))
    }
    fn is_moving(&self) -> bool {
        self.partitions.values().any(|known| !known.adding.is_empty() || !known.removing.is_empty())
    }
    fn partition_states_version(&self) -> u64 {
        self.states_version
    }
    fn partitions_changed_since(&self, version: u64) -> Option<Vec<TopicPartition>> {
        match self.states_version.checked_sub(version)? {
            0 => Some(Vec::new()),
            1 => Some(self.last_changed.clone()),
            _ => None,
        }
    }
    fn assignments_version(&self) -> u64 {
        self.assignments_version
    }
    fn controller_epoch(&self) -> ControllerEpoch {
        self.epoch
    }
    fn topic_settings(&self, topic: Topic) -> Settings {
        self.settings.get(&topic).cloned().unwrap_or_default()
    }
    fn is_registered(&self, broker: BrokerId) -> bool {
        self.unfenced.contains(&broker)
    }
    fn topic_id(&self, topic: Topic) -> Option<TopicId> {
        self.topic_ids.get(&topic).copied()
    }
    fn is_being_deleted(&self, topic: Topic) -> bool {
        // With KRaft, one record deletes a topic. Each broker deletes its replicas when it reads that record.
        !self.settings.contains_key(&topic)
    }
}
