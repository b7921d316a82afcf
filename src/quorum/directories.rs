//! The assignment of replicas to log directories (KIP-858, from `metadata.version` 3.7-IV2 on).
//!
//! After a broker's disk is replaced, the broker's replicas are empty. They are also still assigned to a directory that
//! the broker does not have, so they cannot become leaders. The broker recreates each replica and reports the new
//! directory, which makes the replica electable again. The report does not trigger an election: the replica must wait
//! for the next periodic election.

use super::partition_change::{Election, PartitionChange};
use super::{ControllerResult, QuorumController};
use crate::error::KafkaError;
use crate::ids::{BrokerId, DirectoryId, TopicId, TopicPartition};
use crate::messages::assign_replicas_to_dirs::{AssignReplicasToDirsRequest, AssignReplicasToDirsResponse};
use crate::metadata::image::PartitionRegistration;
use crate::metadata::records::MetadataRecord;

impl QuorumController {
    /// Returns the directory for a new replica: the broker's log directory, if it has exactly one.
    pub(super) fn directory(&self, broker: BrokerId) -> DirectoryId {
        match self.state.brokers.get(&broker).map(|broker| &broker.directories[..]) {
            Some([]) => DirectoryId::MIGRATING,
            Some([only]) => *only,
            _ => DirectoryId::UNASSIGNED,
        }
    }

    /// Returns whether a replica is assigned to an online directory of its broker (`LeaderAcceptor`).
    pub(super) fn is_replica_directory_online(
        &self,
        state: &PartitionRegistration,
        replica: BrokerId,
    ) -> bool {
        self.state.brokers.get(&replica).is_some_and(|broker| broker.has_online(state.directory(replica)))
    }

    /// Handles AssignReplicasToDirs. A broker sends this request to report replicas that are in a different log
    /// directory than the cluster metadata says.
    pub(super) fn assign_directories(&self, request: &AssignReplicasToDirsRequest) -> ControllerResult {
        let answer = |partitions| AssignReplicasToDirsResponse { partitions }.into();
        if let Err(error) = self.check_epoch(request.broker, request.epoch) {
            return ControllerResult { records: Vec::new(), response: answer(Err(error)) };
        }
        let mut records = Vec::new();
        let mut place = |(id, partition): &(TopicId, i32)| match self.place_replica(
            (*id, *partition),
            request.broker,
            request.directory,
        ) {
            Ok(record) => {
                records.extend(record);
                None
            }
            Err(error) => Some(error),
        };
        let partitions = request.partitions.iter().map(&mut place).collect();
        ControllerResult { records, response: answer(Ok(partitions)) }
    }

    fn place_replica(
        &self,
        (id, partition): (TopicId, i32),
        broker: BrokerId,
        directory: DirectoryId,
    ) -> Result<Option<MetadataRecord>, KafkaError> {
        let topic = self.state.topics.get(&id).ok_or(KafkaError::UnknownTopicOrPartition)?;
        let state = topic.partitions.get(&partition).ok_or(KafkaError::UnknownTopicOrPartition)?;
        if !state.replicas.contains(&broker) {
            return Err(KafkaError::NotLeaderOrFollower);
        }
        let mut change = PartitionChange::of(state);
        change.placed = Some((broker, directory));
        let is_active = |other: BrokerId| self.state.is_active(other);
        let partition = TopicPartition { topic: topic.name, partition };
        Ok(self.change((id, partition), change, Some(Election::Online), &is_active))
    }
}
