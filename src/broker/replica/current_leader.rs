//! Adds the partition's current leader to an error response for a client (KIP-951; `KafkaApis.getCurrentLeader`).

use super::replica_manager::ReplicaManager;
use crate::error::ErrorCode;
use crate::ids::{BrokerId, TopicPartition};
use crate::messages::fetch::CurrentLeader;

/// The first Fetch version whose error responses contain the current leader.
const FETCH_NAMES_LEADER: i16 = 16;

impl ReplicaManager {
    /// Returns the partition's current leader for an error response, if `error` is NOT_LEADER_OR_FOLLOWER or
    /// FENCED_LEADER_EPOCH. Takes the leader from this broker's replica if there is one, otherwise from the metadata
    /// cache.
    pub(in crate::broker) fn current_leader(
        &self,
        tp: TopicPartition,
        error: ErrorCode,
    ) -> Option<CurrentLeader> {
        if !matches!(error, ErrorCode::NOT_LEADER_OR_FOLLOWER | ErrorCode::FENCED_LEADER_EPOCH) {
            return None;
        }
        let (leader, epoch) = match self.partition(tp) {
            Some(own) if own.is_leader() => (self.config.id, own.leader_epoch),
            Some(own) => (own.followed()?, own.leader_epoch),
            None => self.metadata.leader_and_epoch(tp)?,
        };
        (leader.0 >= 0).then_some(CurrentLeader { leader: Some(leader), epoch })
    }
}

/// Returns whether an error in a Fetch response names the partition's current leader. It does only for consumers, and
/// only from Fetch version 16 on.
pub(super) fn is_in_fetch_response(replica: BrokerId, version: i16) -> bool {
    replica == BrokerId::NONE && version >= FETCH_NAMES_LEADER
}
