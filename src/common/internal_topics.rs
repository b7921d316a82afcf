//! The names of Kafka's internal topics.

/// The topic in which group coordinators store groups and committed offsets.
pub const OFFSETS_TOPIC: &str = "__consumer_offsets";

/// The topic in which transaction coordinators store the state of transactional ids.
pub const TRANSACTION_STATE_TOPIC: &str = "__transaction_state";

/// The topic in which share coordinators store the state of share-partitions.
pub const SHARE_STATE_TOPIC: &str = "__share_group_state";

/// Whether a topic is one of Kafka's internal topics (`Topic.isInternal`).
pub fn is_internal(topic: &str) -> bool {
    [OFFSETS_TOPIC, TRANSACTION_STATE_TOPIC, SHARE_STATE_TOPIC].contains(&topic)
}
