//! Batching of the control requests for one state change (`ControllerBrokerRequestBatch`).
//!
//! 1. The state machines add requests to the batch. LeaderAndIsr goes to a partition's replicas, together with
//!    UpdateMetadata to every registered broker. StopReplica goes to the replicas that must stop.
//! 2. When the state change is complete, each broker is sent one LeaderAndIsr, then one UpdateMetadata, then its
//!    StopReplica requests. A broker therefore learns of a new leader from LeaderAndIsr before it does from
//!    UpdateMetadata. Metadata that must arrive first, such as a new broker, is sent in an earlier batch.
//!
//! Left out:
//! - The *empty* StopReplica request that Kafka up to 2.2 sends before the other StopReplica requests.
//! - The list of offline replicas in UpdateMetadata.

use super::KafkaController;
use super::calls::Work;
use super::context::{ControllerContext, Leadership, LiveBroker};
use crate::collections::SortedMap;
use crate::common::znode::ReplicaAssignment;
use crate::ids::{BrokerId, LeaderEpoch, Topic, TopicId, TopicPartition, ZkVersion};
use crate::messages::Request;
use crate::messages::leader_and_isr::{LeaderAndIsrPartition, LeaderAndIsrRequest};
use crate::messages::stop_replica::{StopReplicaPartition, StopReplicaRequest};
use crate::messages::update_metadata::UpdateMetadataRequest;
use std::collections::BTreeSet;
use std::sync::Arc;

/// `LeaderAndIsr.LeaderDuringDelete`: the special leader id that the metadata shows for a partition that is being
/// deleted.
const LEADER_DURING_DELETE: BrokerId = BrokerId(-2);
/// `LeaderAndIsr.EpochDuringDelete`: the special leader epoch in a StopReplica request for a topic deletion. Brokers
/// accept it whatever their current leader epoch is (KIP-570).
const EPOCH_DURING_DELETE: LeaderEpoch = LeaderEpoch(-2);

/// The control requests that have been batched and not sent yet.
#[derive(Clone, Debug, Default)]
pub(super) struct RequestBatch {
    leader_and_isr: SortedMap<BrokerId, SortedMap<TopicPartition, LeaderAndIsrPartition>>,
    stop_replica: SortedMap<BrokerId, Vec<StopReplicaPartition>>,
    metadata_to: BTreeSet<BrokerId>,
    metadata: SortedMap<TopicPartition, LeaderAndIsrPartition>,
}

/// The partitions to include in an UpdateMetadata request.
#[derive(Clone, Debug)]
pub(super) enum MetadataScope {
    /// The UpdateMetadata request is sent only to announce the list of live brokers. Before Kafka 2.2 the request
    /// still includes all partitions; from 2.2 on it includes none (rule `full-metadata`).
    BrokersOnly,
    /// The UpdateMetadata request includes every partition whose leader and ISR state is in the controller's cache.
    AllPartitions,
    /// The UpdateMetadata request includes only the listed partitions.
    Partitions(Vec<TopicPartition>),
}

fn partition_state_of(
    partition: TopicPartition,
    leadership: &Leadership,
    assignment: &ReplicaAssignment,
    is_new: bool,
) -> LeaderAndIsrPartition {
    LeaderAndIsrPartition {
        partition,
        controller_epoch: leadership.state.controller_epoch,
        leader: leadership.state.leader,
        leader_epoch: leadership.state.leader_epoch,
        isr: leadership.state.isr.clone(),
        zk_version: leadership.version,
        replicas: assignment.replicas.clone(),
        adding: assignment.adding.clone(),
        removing: assignment.removing.clone(),
        is_new,
    }
}

impl RequestBatch {
    /// Adds a partition to the LeaderAndIsr requests for `brokers`, and to the UpdateMetadata for all brokers.
    pub fn add_leader_and_isr(
        &mut self,
        context: &ControllerContext,
        brokers: &[BrokerId],
        partition: TopicPartition,
        assignment: &ReplicaAssignment,
        is_new: bool,
    ) {
        let Some(leadership) = context.leadership.get(&partition) else { return };
        for broker in brokers.iter().filter(|broker| broker.0 >= 0) {
            let partitions = self.leader_and_isr.entry(*broker).or_default();
            let already_new = partitions.get(&partition).is_some_and(|already| already.is_new);
            let state = partition_state_of(partition, leadership, assignment, is_new || already_new);
            partitions.insert(partition, state);
        }
        self.add_update_metadata(context, &context.live_or_shutting_down(), &[partition]);
    }

    /// Adds a partition to the batched StopReplica request for `broker`. If `delete` is true, the request tells the
    /// broker to delete its replica as well as to stop it.
    pub fn add_stop_replica(
        &mut self,
        context: &ControllerContext,
        broker: BrokerId,
        partition: TopicPartition,
        delete: bool,
    ) {
        let leader_epoch = if context.is_queued_for_deletion(partition.topic) {
            EPOCH_DURING_DELETE
        } else {
            context.leadership.get(&partition).map_or(LeaderEpoch::NONE, |held| held.state.leader_epoch)
        };
        let stop = StopReplicaPartition { partition, delete, leader_epoch: Some(leader_epoch) };
        let stops = self.stop_replica.entry(broker).or_default();
        match stops.iter_mut().find(|already| already.partition == partition) {
            Some(already) => already.delete |= delete,
            None => stops.push(stop),
        }
    }

    /// Adds UpdateMetadata for `brokers`, with these partitions and the list of live brokers.
    pub fn add_update_metadata(
        &mut self,
        context: &ControllerContext,
        brokers: &[BrokerId],
        partitions: &[TopicPartition],
    ) {
        self.metadata_to.extend(brokers);
        for partition in partitions {
            let (Some(leadership), Some(assignment)) =
                (context.leadership.get(partition), context.assignments.get(partition))
            else {
                continue;
            };
            let replicas = ReplicaAssignment { replicas: assignment.replicas.clone(), ..Default::default() };
            let mut state = partition_state_of(*partition, leadership, &replicas, false);
            if let Some(epoch) = context.metadata_epochs.get(partition) {
                state.leader_epoch = *epoch;
            }
            if context.is_queued_for_deletion(partition.topic) {
                state.leader = LEADER_DURING_DELETE;
                state.leader_epoch = LeaderEpoch(0);
                state.zk_version = ZkVersion(0);
            }
            self.metadata.insert(*partition, state);
        }
    }

    /// Discards the batched control requests, when their controller event is aborted.
    pub fn clear(&mut self) {
        *self = RequestBatch::default();
    }
}

impl KafkaController {
    /// Sends the batched requests (`sendRequestsToBrokers`).
    pub(super) fn send_requests(&mut self, w: &mut Work<'_, '_>) {
        let batch = std::mem::take(&mut self.batch);
        let requests = batch.into_requests(self);
        for (broker, request) in requests {
            self.channels.send(broker, request, w.env);
        }
    }

    /// Sends UpdateMetadata to `brokers`, in a batch of its own (`sendUpdateMetadataRequest`).
    pub(super) fn send_update_metadata(
        &mut self,
        brokers: &[BrokerId],
        about: MetadataScope,
        w: &mut Work<'_, '_>,
    ) {
        let partitions = match about {
            MetadataScope::BrokersOnly if !self.era.rules.full_metadata.no_partition_means_all() => {
                Vec::new()
            }
            MetadataScope::Partitions(partitions) => partitions,
            MetadataScope::BrokersOnly | MetadataScope::AllPartitions => {
                self.context.leadership.keys().copied().collect()
            }
        };
        self.batch.add_update_metadata(&self.context, brokers, &partitions);
        self.send_requests(w);
    }
}

impl RequestBatch {
    fn into_requests(self, of: &KafkaController) -> Vec<(BrokerId, Request)> {
        let context = &of.context;
        let (controller, controller_epoch) = (of.id, context.epoch);
        let broker_epoch = |broker: &BrokerId| context.brokers.get(broker).map(|live| live.epoch);
        let listeners = || context.brokers.iter().map(|(broker, live)| (*broker, live.endpoints));
        let topic_ids_of = |partitions: &[LeaderAndIsrPartition]| -> Vec<(Topic, TopicId)> {
            let mut topics: Vec<Topic> = partitions.iter().map(|state| state.partition.topic).collect();
            topics.dedup();
            topics.into_iter().filter_map(|topic| Some((topic, *context.topic_ids.get(&topic)?))).collect()
        };
        let mut requests = Vec::new();
        for (broker, partitions) in self.leader_and_isr {
            let partitions: Vec<LeaderAndIsrPartition> = partitions.into_values().collect();
            let leads = |broker: BrokerId| partitions.iter().any(|partition| partition.leader == broker);
            let leaders = listeners().filter(|(broker, _)| leads(*broker));
            let live_leaders = leaders.map(|(broker, endpoints)| (broker, endpoints.for_brokers())).collect();
            let (broker_epoch, topic_ids) = (broker_epoch(&broker), topic_ids_of(&partitions));
            let request = LeaderAndIsrRequest {
                controller,
                controller_epoch,
                broker_epoch,
                partitions,
                topic_ids,
                live_leaders,
            };
            requests.push((broker, request.into()));
        }
        let partitions: Vec<LeaderAndIsrPartition> = self.metadata.into_values().collect();
        let topic_ids = topic_ids_of(&partitions);
        let rack = |(broker, live): (&BrokerId, &LiveBroker)| Some((*broker, live.rack.clone()?));
        let racks: Vec<(BrokerId, Arc<str>)> = context.brokers.iter().filter_map(rack).collect();
        for broker in self.metadata_to {
            let request = UpdateMetadataRequest {
                controller,
                controller_epoch,
                broker_epoch: broker_epoch(&broker),
                partitions: partitions.clone(),
                topic_ids: topic_ids.clone(),
                live_brokers: listeners().collect(),
                racks: racks.clone(),
            };
            requests.push((broker, request.into()));
        }
        for (broker, stops) in self.stop_replica {
            let broker_epoch = broker_epoch(&broker);
            for partitions in of.era.rules.stop_replica_requests.requests(stops) {
                let request = StopReplicaRequest { controller, controller_epoch, broker_epoch, partitions };
                requests.push((broker, request.into()));
            }
        }
        requests
    }
}
