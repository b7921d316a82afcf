//! Compares a broker's state for share groups with its replicas.

use super::Shares;
use super::partitions::Led;
use crate::broker::replica::partition::Partition;
use crate::common::SHARE_STATE_TOPIC;
use crate::coordinator::LoadState;
use crate::ids::TopicPartition;
use crate::invariant::Checked;
use crate::log::batch::RecordBatch;
use crate::rules::Rules;

impl Shares {
    /// Returns whether the share coordinator has loaded this partition.
    pub(in crate::broker) fn coordinates(&self, partition: TopicPartition) -> bool {
        partition.topic.name() == SHARE_STATE_TOPIC
            && self.state_topic.coordinator.owned.state(partition.partition) == Some(LoadState::Active)
    }

    /// Checks the share-partitions that read a replica, and the share coordinator if it writes to that replica.
    pub(in crate::broker) fn check_invariants(
        &self,
        replica: &Partition,
        batches: &[RecordBatch],
        rules: &Rules,
    ) -> Checked {
        for (key, led) in &self.partitions {
            if let Some(active) = Led::active(led).filter(|active| active.partition == replica.tp) {
                let checked = active.check_invariants(rules);
                checked.map_err(|difference| format!("in share group {}, {difference}", key.group))?;
            }
        }
        if self.coordinates(replica.tp) && replica.high_watermark == replica.log.end_offset() {
            self.state_topic.coordinator.check_invariants(replica.tp, replica.log.start_offset(), batches)?;
        }
        Ok(())
    }
}
