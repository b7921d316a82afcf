//! Checks the topic ids in requests (KIP-516). The ids distinguish a deleted topic from a new topic with the same name.
//! A request for one of them must not reach a log of the other.
//!
//! | request      | the id is not in the metadata cache | the log has another id |
//! |--------------|-------------------------------------|------------------------|
//! | Produce      | UNKNOWN_TOPIC_ID                    | UNKNOWN_TOPIC_ID       |
//! | Fetch        | UNKNOWN_TOPIC_ID                    | INCONSISTENT_TOPIC_ID  |
//! | LeaderAndIsr | not checked                         | INCONSISTENT_TOPIC_ID  |
//!
//! A fetch session or a waiting fetch looks an id up only once. If the topic is deleted afterwards, the fetch gets the
//! error of a fetch by name, or INCONSISTENT_TOPIC_ID if the broker has a log of a new topic with that name.

use crate::broker::replica::replica_manager::ReplicaManager;
use crate::error::ErrorCode;
use crate::ids::{TopicId, TopicPartition};
use crate::safety::ReplicaCheck;

impl ReplicaManager {
    /// Checks that the metadata cache has the topic id that a Produce or Fetch request names.
    #[inline]
    pub(in crate::broker) fn check_topic_id(
        &self,
        tp: TopicPartition,
        id: Option<TopicId>,
    ) -> Result<(), ErrorCode> {
        match id.is_some() && id != self.metadata.topic_id(tp.topic) {
            true => Err(ErrorCode::UNKNOWN_TOPIC_ID),
            false => Ok(()),
        }
    }

    /// Checks that the log of a partition has the topic id that a request names, if both have an id
    /// (`ReplicaManager.hasConsistentTopicId`).
    #[inline]
    pub(in crate::broker) fn check_log_id(
        &self,
        tp: TopicPartition,
        id: Option<TopicId>,
    ) -> Result<(), ErrorCode> {
        let of_log = || self.partition(tp)?.log.topic_id();
        match id.is_some_and(|id| of_log().is_some_and(|of_log| of_log != id)) {
            true => Err(ErrorCode::INCONSISTENT_TOPIC_ID),
            false => Ok(()),
        }
    }

    /// Checks the topic id of a partition in a Produce request against the metadata cache and the log.
    #[inline]
    pub(super) fn check_produced_id(&self, tp: TopicPartition, id: Option<TopicId>) -> Result<(), ErrorCode> {
        let is_other_topic = self.check_topic_id(tp, id).is_err() || self.check_log_id(tp, id).is_err();
        match ReplicaCheck::ProduceTopicId.decides(is_other_topic) {
            true => Err(ErrorCode::UNKNOWN_TOPIC_ID),
            false => Ok(()),
        }
    }
}
