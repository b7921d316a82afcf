//! Reports the log directory of replicas to the controller when the metadata log names a different one
//! (`AssignmentsManager`, KIP-858).
//!
//! A simulated broker has one log directory. It therefore sends AssignReplicasToDirs only after its disk was replaced,
//! when the metadata log still names the old directory.

use super::lifecycle::Phase;
use super::{KRaftControl, RequestKind};
use crate::broker::data_plane::DataPlane;
use crate::ids::{BrokerEpoch, TopicId, TopicPartition};
use crate::messages::assign_replicas_to_dirs::{AssignReplicasToDirsRequest, AssignReplicasToDirsResponse};
use crate::metadata::image::PartitionRegistration;
use crate::time::Time;

/// The maximum number of partitions in one AssignReplicasToDirs request (`MAX_ASSIGNMENTS_PER_REQUEST`).
const MAX_ASSIGNMENTS: usize = 2250;

impl KRaftControl {
    /// Returns whether this broker hosts the replica in a different directory than the metadata log says.
    fn is_misplaced(
        &self,
        partition: TopicPartition,
        state: &PartitionRegistration,
        data: &DataPlane,
    ) -> bool {
        let own = data.config.id;
        state.replicas.contains(&own)
            && state.directory(own) != self.directory
            && data.replicas.partition(partition).is_some()
    }

    /// Checks newly hosted replicas, and schedules AssignReplicasToDirs if the metadata log names a different directory
    /// for any of them.
    pub(super) fn check_directories(&mut self, hosted: &[TopicPartition], data: &DataPlane, now: Time) {
        let is_misplaced = |partition: &TopicPartition| {
            self.image.partition(*partition).is_some_and(|state| self.is_misplaced(*partition, state, data))
        };
        if hosted.iter().any(is_misplaced)
            && self.image.metadata_version().is_directory_assignment_supported()
        {
            self.assign_later(now);
        }
    }

    fn assign_later(&mut self, now: Time) {
        self.assigns_at = self.assigns_at.min(now + self.era.rules.new_directory.delay());
    }

    /// Queues an AssignReplicasToDirs request if one is due.
    pub(super) fn assign_directories(&mut self, epoch: BrokerEpoch, data: &DataPlane, now: Time) {
        if self.assigns_at > now {
            return;
        }
        self.assigns_at = Time::NEVER;
        let misplaced = self.image.partitions().filter(|(_, of, state)| self.is_misplaced(*of, state, data));
        let partitions: Vec<(TopicId, i32)> =
            misplaced.map(|(id, of, _)| (id, of.partition)).take(MAX_ASSIGNMENTS).collect();
        if !partitions.is_empty() {
            let (broker, directory) = (data.config.id, self.directory);
            let request = AssignReplicasToDirsRequest { broker, epoch, directory, partitions };
            self.own_requests.enqueue(request.into(), RequestKind::Directories, Time::NEVER);
        }
    }

    /// Returns whether a starting broker must report its replicas' directories before it asks to be unfenced.
    pub(super) fn must_assign_directories(&self) -> bool {
        self.assigns_at != Time::NEVER && self.era.rules.new_directory.comes_first()
    }

    /// Handles an AssignReplicasToDirs response. Schedules another request if assignments failed or more may remain.
    pub(super) fn on_assigned(&mut self, answer: &AssignReplicasToDirsResponse, now: Time) {
        if self.lifecycle.phase == Phase::Recovery {
            self.lifecycle.next_heartbeat_at = now;
        }
        let is_done = |partitions: &Vec<_>| {
            partitions.len() < MAX_ASSIGNMENTS && partitions.iter().all(Option::is_none)
        };
        if !answer.partitions.as_ref().is_ok_and(is_done) {
            self.assign_later(now);
        }
    }
}
