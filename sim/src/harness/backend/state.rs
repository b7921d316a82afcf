//! What a cluster shows of its brokers, and what follows from that about its health and the progress of a service.

use crate::harness::plan::ServicePlan;
use crate::harness::run_history::{Ending, Observations, Positions, ServiceHistory};
use kafka::collections::SortedMap;
use kafka::ids::{BrokerId, Offset, Topic, TopicPartition};
use simulator::base::nodes::Status;
use simulator::programs::Programs;
use std::sync::Arc;

/// A client may ask once or twice whether an optional topic exists, so only this many requests make one missing.
const REQUESTS_FOR_MISSING_TOPIC: u64 = 3;

pub(crate) trait ClusterState {
    fn programs(&self) -> &Programs;

    /// Returns the brokers and controllers that have ever run, and ZooKeeper.
    fn servers(&self) -> Vec<ServerHealth>;

    fn partitions(&self) -> Vec<TopicPartition>;

    /// Returns none for a partition that does not exist.
    fn replicas(&self, partition: TopicPartition) -> &[BrokerId];

    /// Returns the leader and the ISR in the cluster metadata, if there is a leader.
    fn elected(&self, partition: TopicPartition) -> Option<(BrokerId, &[BrokerId])>;

    /// Returns what that leader knows, if it acts as the leader.
    fn leading(&self, partition: TopicPartition) -> Option<Leading<'_>>;

    fn has_replica(&self, broker: BrokerId, partition: TopicPartition) -> bool;

    fn min_insync_replicas(&self, partition: TopicPartition) -> Option<usize>;

    /// Returns the groups that have committed an offset.
    fn groups(&self) -> Vec<GroupOffsets>;

    /// Returns the offset below which each share group has finished each of its partitions.
    fn shares(&self) -> Vec<(TopicPartition, Offset)>;

    /// Returns the start offset of each share-partition.
    fn share_starts(&self) -> Vec<(TopicPartition, Offset)> {
        self.shares()
    }

    /// Returns whether a link is cut, a name or an address does not lead to its server, or messages are held.
    fn has_blocked_link(&self) -> bool;

    /// Returns whether a client waits for a broker that has lost its request.
    fn has_half_open_request(&self) -> bool;

    /// Returns whether a client or a server waits for a message that a fault has blocked. After a heal, that lasts
    /// until the next retransmission, or until a timeout if the sender has given up.
    fn awaits_retransmission(&self) -> bool;

    /// Returns whether a coordinator waits for a group member or a transaction of a process that has ended.
    fn awaits_ended_process(&self) -> bool;
}

#[derive(Clone)]
pub(crate) struct ServerHealth {
    pub name: String,
    /// `None` for ZooKeeper, and for a dedicated controller.
    pub broker: Option<BrokerId>,
    pub status: Status,
    pub is_voter: bool,
    pub is_active_controller: bool,
    /// Whether a broker runs, but does not serve clients.
    pub is_unready: bool,
    /// Whether `lose_broker` has killed it, and it is still down.
    pub stays_away: bool,
    pub has_zookeeper_session: bool,
    pub has_authorizer: bool,
}

pub(crate) struct Leading<'a> {
    pub isr: &'a [BrokerId],
    pub min_insync_replicas: usize,
    pub high_watermark: Offset,
}

#[derive(Clone)]
pub(crate) struct GroupOffsets {
    pub name: Arc<str>,
    pub offsets: SortedMap<TopicPartition, Offset>,
    pub is_rebalancing: bool,
}

/// The settings of a topic that decide which faults it can have.
#[derive(Clone, Debug)]
pub(crate) struct Replication {
    pub partitions: i32,
    /// The brokers that have its first partition.
    pub replicas: Vec<i32>,
    /// The leader of each partition.
    pub leaders: Vec<Option<i32>>,
    pub min_insync_replicas: usize,
}

/// The state of a cluster's own processes.
pub(crate) struct Health {
    /// The brokers and controllers that have ever run, and ZooKeeper, without the brokers that stay away.
    pub servers: Vec<ServerHealth>,
    /// Whether there is a controller, all running brokers serve, and all partitions have a leader and a full ISR.
    pub is_in_sync: bool,
}

impl dyn ClusterState + '_ {
    pub fn health(&self) -> Health {
        let (away, servers): (Vec<_>, Vec<_>) =
            self.servers().into_iter().partition(|server| server.stays_away);
        let away = Vec::from_iter(away.iter().filter_map(|server| server.broker));
        let is_in_sync = servers.iter().any(|server| server.is_active_controller)
            && !servers.iter().any(|server| server.is_unready)
            && self.partitions().iter().all(|partition| self.is_complete(*partition, &away));
        Health { servers, is_in_sync }
    }

    /// Returns whether a partition has a leader, and its ISR has exactly the replicas that are not `away`.
    fn is_complete(&self, partition: TopicPartition, away: &[BrokerId]) -> bool {
        let Some((_, isr)) = self.elected(partition) else { return false };
        self.replicas(partition).iter().all(|broker| {
            if away.contains(broker) {
                !isr.contains(broker)
            } else {
                isr.contains(broker) && self.has_replica(*broker, partition)
            }
        })
    }

    /// Returns whether every request of a client could succeed now. A broker that is down does not prevent that, once
    /// others have taken over its partitions.
    pub fn is_available(&self) -> bool {
        let servers = self.servers();
        // A client may wait for any paused broker, because its connection stays open.
        let has_paused_broker = servers.iter().any(|it| it.broker.is_some() && it.status == Status::Paused);
        let running =
            Vec::from_iter(servers.iter().filter(|it| it.status != Status::Down).filter_map(|it| it.broker));
        let accepts_writes = |leader: Leading<'_>| {
            leader.isr.len() >= leader.min_insync_replicas && leader.isr.iter().all(|it| running.contains(it))
        };
        !has_paused_broker
            && !self.has_blocked_link()
            && !self.has_half_open_request()
            && !self.awaits_retransmission()
            && servers.iter().any(|server| server.is_active_controller)
            && self.partitions().iter().all(|partition| self.leading(*partition).is_some_and(accepts_writes))
    }

    /// Returns whether the cluster is available, and no coordinator waits for a process that has ended.
    pub fn can_serve(&self) -> bool {
        !self.awaits_ended_process() && self.is_available()
    }

    /// Returns whether every partition would keep enough in-sync replicas without any one broker, and the quorum a
    /// majority.
    pub fn can_lose_broker(&self) -> bool {
        let has_spare_replica = |leader: Leading<'_>| leader.isr.len() > leader.min_insync_replicas.max(1);
        let mut voters = self.servers();
        voters.retain(|server| server.is_voter);
        (voters.len() >= 3 || voters.iter().all(|voter| voter.broker.is_none()))
            && self
                .partitions()
                .iter()
                .all(|partition| self.leading(*partition).is_some_and(has_spare_replica))
    }

    pub fn has_authorizer(&self) -> bool {
        self.servers().iter().any(|server| server.has_authorizer)
    }

    /// Returns the partitions of a topic in their order.
    fn partitions_of(&self, topic: Topic) -> Vec<TopicPartition> {
        let all = (0..i32::MAX).map(|partition| TopicPartition { topic, partition });
        all.take_while(|partition| !self.replicas(*partition).is_empty()).collect()
    }

    /// Returns how a topic is replicated, if it exists.
    pub fn replication(&self, topic: Topic) -> Option<Replication> {
        let partitions = self.partitions_of(topic);
        let first = *partitions.first()?;
        Some(Replication {
            partitions: partitions.len() as i32,
            replicas: self.replicas(first).iter().map(|broker| broker.0).collect(),
            leaders: partitions.iter().map(|one| self.elected(*one).map(|(leader, _)| leader.0)).collect(),
            min_insync_replicas: self.min_insync_replicas(first)?,
        })
    }

    /// Returns the sum of the high watermarks of the output, and of the positions of all consumers.
    pub(super) fn sum_of_offsets(&self, service: &ServicePlan) -> i128 {
        let mut offsets = Vec::from_iter(self.share_starts().into_iter().map(|(_, start)| start));
        for partition in service.outputs().flat_map(|topic| self.partitions_of(topic)) {
            offsets.extend(self.leading(partition).map(|leader| leader.high_watermark));
        }
        let groups = self.groups();
        offsets.extend(groups.iter().flat_map(|group| group.offsets.values()));
        // The fetch offsets of a service that keeps crashing change without progress, so commits take precedence.
        if groups.is_empty() {
            for partition in service.fed.iter().flat_map(|topic| self.partitions_of(*topic)) {
                offsets.extend(self.programs().instances.fetch_offset(partition));
            }
        }
        offsets.into_iter().map(|offset| i128::from(offset.0)).sum()
    }

    pub fn positions(&self, service: &ServicePlan) -> Positions {
        let mut positions = Positions::default();
        let instances = &self.programs().instances;
        let shares = self.shares();
        let all_groups = self.groups();
        for topic in service.inputs() {
            let mut groups = Vec::from_iter(&all_groups);
            groups.retain(|group| group.offsets.keys().any(|partition| partition.topic == topic));
            if !groups.is_empty() || shares.iter().any(|(partition, _)| partition.topic == topic) {
                positions.committed_topics.insert(topic);
            } else if service.is_system() && !service.fed.contains(&topic) && !instances.has_fetched(topic) {
                positions.unread.insert(topic);
            }
            for partition in self.partitions_of(topic) {
                let committed = groups.iter().map(|group| group.offsets.get(&partition).copied());
                let shared =
                    shares.iter().filter(|(own, _)| *own == partition).map(|(_, finished)| Some(*finished));
                // A group without a commit for this partition gives `None`, which is the lowest.
                let lowest = committed.chain(shared).min().unwrap_or(instances.fetch_offset(partition));
                positions.offsets.insert(partition, lowest.unwrap_or(Offset::ZERO));
            }
        }
        let of_groups = all_groups.into_iter().map(|group| (group.name, group.offsets)).collect();
        Positions { of_groups, of_shares: shares, ..positions }
    }

    /// Returns the history that a service would have if its run ended now.
    pub fn service_history(
        &self,
        plan: &ServicePlan,
        observed: &Arc<Observations>,
        ending: Option<Ending>,
    ) -> ServiceHistory {
        let mut missing_topics = Vec::new();
        for (topic, usage) in &observed.conduct.topics {
            // A test may ask for a missing topic on purpose.
            if plan.is_fed()
                && usage.requests >= REQUESTS_FOR_MISSING_TOPIC
                && self.partitions_of(*topic).is_empty()
            {
                missing_topics.push(*topic);
            }
        }
        // Only the next leader of a partition shows what is lost.
        let mut unavailable = SortedMap::new();
        for partition in plan.inputs().into_iter().chain(plan.outputs()).flat_map(|it| self.partitions_of(it))
        {
            if self.leading(partition).is_none() {
                unavailable.entry(partition.topic).or_insert_with(|| format!("{partition} has no leader"));
            }
        }
        ServiceHistory {
            plan: plan.clone(),
            observed: Arc::clone(observed),
            missing_topics,
            positions: self.positions(plan),
            unavailable,
            ending,
            rebalancing: self.groups().into_iter().filter(|it| it.is_rebalancing).map(|it| it.name).collect(),
        }
    }
}
