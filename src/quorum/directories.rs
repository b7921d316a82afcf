//! The assignment of replicas to log directories (KIP-858, from `metadata.version` 3.7-IV2 on).
//!
//! After a broker's disk is replaced, its replicas are empty. They cannot become leaders, because their assigned
//! directory is gone. The broker recreates each replica and reports the new directory. The replica is then electable
//! again, but must wait for the next periodic election.
//!
//! A broker's heartbeat can name a failed directory. The replicas in that directory then leave their ISRs and stop
//! leading, as if the broker were fenced. The broker's other replicas are not affected.

use super::partition_change::{Election, PartitionChange};
use super::{ControllerResult, QuorumController};
use crate::error::ErrorCode;
use crate::flaw;
use crate::ids::{BrokerId, DirectoryId, TopicId, TopicPartition};
use crate::messages::assign_replicas_to_dirs::{AssignReplicasToDirsRequest, AssignReplicasToDirsResponse};
use crate::messages::broker_heartbeat::BrokerHeartbeatRequest;
use crate::metadata::image::PartitionRegistration;
use crate::metadata::records::{BrokerRegistrationChangeRecord, MetadataRecord};
use crate::safety::ControllerCheck;
use crate::subject::Subject;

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
        let check = ControllerCheck::AssignmentWithStaleEpoch;
        if let Err(error) = self.check_epoch(request.broker, request.epoch, check) {
            let response = AssignReplicasToDirsResponse { partitions: Err(error) }.into();
            return ControllerResult { records: Vec::new(), response };
        }
        let (mut records, mut errors) = (Vec::new(), Vec::new());
        for partition in &request.partitions {
            let placed = self.place_replica(*partition, request.broker, request.directory);
            let error = placed.map(|changes| records.extend(changes.into_iter().flatten())).err();
            errors.push(error);
        }
        let response = AssignReplicasToDirsResponse { partitions: Ok(errors) }.into();
        ControllerResult { records, response }
    }

    /// Adds the metadata records that take log directories offline, if a broker's heartbeat reports them as failed
    /// (`handleDirectoriesOffline`).
    pub(super) fn handle_offline_directories(
        &self,
        request: &BrokerHeartbeatRequest,
        records: &mut Vec<MetadataRecord>,
    ) {
        if request.offline_log_dirs.is_empty() {
            return;
        }
        let (broker_id, broker_epoch) = (request.broker, request.epoch);
        let registered = self.state.brokers[&broker_id].directories.iter();
        let (failed, log_dirs): (Vec<DirectoryId>, Vec<DirectoryId>) =
            registered.partition(|directory| request.offline_log_dirs.contains(directory));
        if failed.is_empty() {
            return;
        }
        for (id, partition, state) in self.state.partitions() {
            if ControllerCheck::ReplicaInFailedDirectory.decides(failed.contains(&state.directory(broker_id)))
            {
                records.extend(self.remove_from_isr(broker_id, (id, partition), state));
            }
        }
        records.push(
            BrokerRegistrationChangeRecord { broker_id, broker_epoch, log_dirs, ..Default::default() }.into(),
        );
    }

    /// Returns the record that assigns a replica to a directory. If that directory is offline, also returns the record
    /// that removes the replica from the ISR.
    fn place_replica(
        &self,
        (id, partition): (TopicId, i32),
        broker: BrokerId,
        directory: DirectoryId,
    ) -> Result<[Option<MetadataRecord>; 2], ErrorCode> {
        let topic = self.state.topics.get(&id).ok_or(ErrorCode::UNKNOWN_TOPIC_ID)?;
        let state = topic.partitions.get(&partition).ok_or(ErrorCode::UNKNOWN_TOPIC_OR_PARTITION)?;
        if !state.replicas.contains(&broker) {
            return Err(ErrorCode::NOT_LEADER_OR_FOLLOWER);
        }
        let mut change = PartitionChange::of(state);
        change.placed = Some((broker, directory));
        let is_active = |other: BrokerId| self.state.is_active(other);
        let partition = TopicPartition { topic: topic.name, partition };
        let is_offline = !self.state.brokers[&broker].has_online(directory);
        let leaves_isr =
            ControllerCheck::AssignmentToFailedDirectory.decides(is_offline && state.isr.contains(&broker));
        let removal = leaves_isr.then(|| self.remove_from_isr(broker, (id, partition), state)).flatten();
        let assignment = self.change((id, partition), change, Some(Election::Online), &is_active);
        if !state.has_leader() {
            let elected = match &assignment {
                Some(MetadataRecord::PartitionChange(record)) => record.leader,
                _ => None,
            };
            if removal.is_some() && elected == Some(broker) {
                flaw::mark("offline-assignment", Subject::of(partition));
            }
            let comes_online = !is_offline && !self.is_replica_directory_online(state, broker);
            if comes_online && is_active(broker) && elected.is_none() {
                flaw::mark("former-directory", Subject { broker: Some(broker), ..Subject::of(partition) });
            }
        }
        Ok([assignment, removal])
    }
}
