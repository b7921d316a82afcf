//! Tracks leaders, committed offsets and group members that were already reported, so that the story can leave out
//! repetitions. Tracking includes cluster startup, which is not printed.

use kafka::collections::{SortedMap, SortedSet};
use kafka::ids::{BrokerId, LeaderEpoch, NodeId, Offset, TopicPartition};
use kafka::messages::ApiKey;
use kafka::partition_map::PartitionMap;
use std::collections::BTreeMap;
use std::sync::Arc;

/// The most member ids whose `client.id` is stored. The story shows any others as they are.
const MOST_NAMED_MEMBERS: usize = 10_000;

/// A partition's leader, as a controller most recently sent it to a broker. The first element is the leader's broker
/// id. If the request was LeaderAndIsr, the second element holds the controller that sent the request, and the leader
/// epoch.
type SentLeader = (BrokerId, Option<(NodeId, LeaderEpoch)>);

/// Remembers information that has already appeared in a run, so that the story does not repeat it: the partition
/// leaders that controllers sent to brokers, and each consumer group's committed offsets and members.
#[derive(Clone, Default, Debug)]
pub struct News {
    /// The partition leaders that controllers most recently sent to each broker, by API and broker.
    leaders: SortedMap<(ApiKey, BrokerId), PartitionMap<SentLeader>>,
    /// The last committed offsets, by group id.
    committed: SortedMap<Arc<str>, BTreeMap<TopicPartition, Offset>>,
    /// The partitions from which each group has received records.
    read: SortedSet<(Arc<str>, TopicPartition)>,
    /// Maps each group member id to the incarnation of the consumer process that joined under that id. Each restart of
    /// a process is a new incarnation.
    incarnations: SortedMap<Arc<str>, u32>,
    /// The `client.id` of each member of a consumer group, by member id.
    clients: BTreeMap<Arc<str>, Arc<str>>,
    /// The KRaft partitions that are recovering from an unclean election, each with the elected leader and the offset
    /// of the election in the metadata log.
    unclean: SortedMap<TopicPartition, (BrokerId, Offset)>,
    /// What the latest disk fault did to the stored data.
    pub(super) damage: Damage,
}

/// What a disk fault does to the data that a node has stored.
#[derive(Copy, Clone, Default, Debug)]
pub(crate) enum Damage {
    /// A file is corrupted or deleted.
    #[default]
    File,
    /// The whole disk is replaced by an empty one.
    EmptyDisk,
    /// The disk of one log directory is replaced by an empty one.
    EmptyDirectory,
}

impl News {
    /// Stores the partition leaders that controller `by` sends to broker `to`. Returns whether the request contains
    /// anything new for that broker.
    pub fn on_leaders_sent(
        &mut self,
        by: NodeId,
        api: ApiKey,
        to: BrokerId,
        partitions: &[(TopicPartition, Option<(BrokerId, LeaderEpoch)>)],
    ) -> bool {
        let known = self.leaders.entry((api, to)).or_default();
        let mut is_news = api == ApiKey::StopReplica || partitions.is_empty();
        for (partition, named) in partitions {
            let Some((leader, epoch)) = *named else { continue };
            let leader = (leader, (api == ApiKey::LeaderAndIsr).then_some((by, epoch)));
            is_news |= known.insert(*partition, leader) != Some(leader);
        }
        is_news
    }

    /// Stores the change of a partition at offset `at` of the metadata log. A partition is recovering from an unclean
    /// election until its leader reports otherwise, so only the first such change with a leader is the election.
    pub fn on_partition_change(
        &mut self,
        partition: TopicPartition,
        leader: BrokerId,
        is_recovering: bool,
        at: Offset,
    ) {
        if !is_recovering {
            self.unclean.remove(&partition);
        } else if leader != BrokerId::NONE
            && self.unclean.get(&partition).is_none_or(|(known, _)| *known != leader)
        {
            self.unclean.insert(partition, (leader, at));
        }
    }

    /// Returns whether the latest change of a partition, at offset `at` of the metadata log, is an unclean election.
    pub fn is_unclean_election(&self, partition: TopicPartition, at: Offset) -> bool {
        self.unclean.get(&partition).is_some_and(|(_, elected_at)| *elected_at == at)
    }

    /// Forgets which partition leaders controllers have sent to a broker. Called when that broker has just started.
    pub fn forgets(&mut self, broker: BrokerId) {
        self.leaders.retain(|(_, known), _| *known != broker);
    }

    /// Stores the offsets that a consumer group commits, and returns whether any of them changed. Often none did,
    /// because consumers commit the same offsets again every few seconds.
    pub fn committed(&mut self, group: &Arc<str>, offsets: &[(TopicPartition, Offset)]) -> bool {
        let committed = self.committed.entry(Arc::clone(group)).or_default();
        let mut is_news = false;
        for (partition, offset) in offsets {
            is_news |= committed.insert(*partition, *offset) != Some(*offset);
        }
        is_news
    }

    pub(super) fn on_read(&mut self, group: &Arc<str>, partition: TopicPartition) {
        self.read.insert((Arc::clone(group), partition));
    }

    /// Returns whether a group has received records from a partition.
    pub(super) fn has_read(&self, group: &Arc<str>, partition: TopicPartition) -> bool {
        self.read.contains(&(Arc::clone(group), partition))
    }

    /// Stores which incarnation of a consumer process joined its group under the member id `member`. `incarnation` is
    /// the incarnation number, which increases with each restart of the process.
    pub fn joined(&mut self, member: &Arc<str>, incarnation: u32) {
        self.incarnations.insert(Arc::clone(member), incarnation);
    }

    /// Stores the `client.id` of a member of a consumer group, whose member id does not contain it.
    pub fn named(&mut self, member: &Arc<str>, client: &Arc<str>) {
        if self.clients.len() == MOST_NAMED_MEMBERS {
            self.clients.pop_first();
        }
        self.clients.insert(Arc::clone(member), Arc::clone(client));
    }

    /// Returns the `client.id` that [`News::named`] has stored for a member id.
    pub fn client_of(&self, member: &str) -> Option<&str> {
        self.clients.get(member).map(|client| &**client)
    }

    /// Returns which incarnation of the consumer process joined the group under the member id `member`. Each restart of
    /// a process is a new incarnation.
    pub fn incarnation_of(&self, member: &str) -> Option<u32> {
        self.incarnations.get(member).copied()
    }
}
