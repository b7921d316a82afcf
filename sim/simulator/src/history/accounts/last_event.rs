//! What the checkers have found out about the last event, for the other observers.

use super::consumed::Receipt;
use kafka::ids::{NodeId, TopicPartition};

/// The facts that the observation and the accounts have derived from the last event.
#[derive(Clone, Default, Debug)]
pub(crate) struct LastEvent {
    /// The replicas that were deleted, or whose role, ISR or `min.insync.replicas` has changed.
    pub role_or_isr_changed: Vec<(NodeId, TopicPartition)>,
    /// The partitions that were removed because their topic was deleted.
    pub deleted_partitions: Vec<TopicPartition>,
    /// One entry for each result that a client has given to its application, in the order of the results.
    pub receipts: Vec<Receipt>,
}

impl LastEvent {
    #[inline]
    pub fn clear(&mut self) {
        self.role_or_isr_changed.clear();
        self.deleted_partitions.clear();
        self.receipts.clear();
    }
}
