//! `retention-allows`: retention deletes only committed records that the topic's settings allow it to delete.
//!
//! The checker checks each deleted batch, not at the segments' metadata. It compares the batch's age, by the deleting
//! broker's clock, with `retention.ms`. It compares the size of the log after the batch with `retention.bytes`.
//!
//! Up to Kafka 0.11.0.0, retention can also delete records at or above the high watermark (KAFKA-5634).

use crate::checkers::findings::{Context, Property, PropertyIndex, report};
use kafka::config::TopicConfig;
use kafka::ids::{NodeId, Offset, TopicPartition};
use kafka::log::partition_log::BatchInfo;
use kafka::time::Timestamp;

pub(crate) const INFO: Property = Property {
    name: "retention-allows",
    claim: "retention deletes a record at or above the log start offset only if the record is committed, and \
         retention.ms (by the broker's clock) or retention.bytes allows it",
    broken: "retention deletes a record that it must keep",
    source: "KAFKA-5634",
    scope: "The age of a record without a timestamp is not checked.",
    ..Property::promise(PropertyIndex::retention_allows)
};

/// The details of one deletion of a replica's oldest log segments by retention.
pub struct Deletion<'a> {
    /// The deleted batches, oldest first.
    pub batches: &'a [BatchInfo],
    /// The replica's log start offset before the deletion.
    pub start: Offset,
    /// The replica's high watermark before the deletion.
    pub high_watermark: Offset,
    /// The size of the log in bytes after the deletion.
    pub remaining_bytes: u64,
    /// The time on the broker's wall clock at the deletion.
    pub wall: Timestamp,
    /// The topic's configuration, which includes `retention.ms`, `retention.bytes` and `cleanup.policy`.
    pub config: &'a TopicConfig,
}

impl Deletion<'_> {
    /// Returns the first deleted batch that retention was not allowed to delete, and the reason.
    fn problem(&self) -> Option<(&BatchInfo, String)> {
        let Deletion { batches, config, high_watermark, .. } = *self;
        let mut bytes_after =
            self.remaining_bytes + batches.iter().map(|batch| u64::from(batch.size)).sum::<u64>();
        batches.iter().find_map(|batch| {
            bytes_after -= u64::from(batch.size);
            let age = self.wall.0.saturating_sub(batch.max_timestamp.0);
            let is_old = config
                .retention_ms
                .is_some_and(|most| batch.max_timestamp.0 < 0 || age > most.millis() as i64);
            let is_excess = config.retention_bytes.is_some_and(|least| bytes_after >= least);
            let why = if batch.last_offset < self.start {
                return None;
            } else if batch.last_offset >= high_watermark {
                format!("the record is not committed: the high watermark is {high_watermark}")
            } else if !config.cleanup.delete {
                "the topic's cleanup.policy does not include delete".to_owned()
            } else if is_old || is_excess {
                return None;
            } else {
                let or_off = |value: Option<u64>| value.map_or("-1".to_owned(), |value| value.to_string());
                format!(
                    "the record is only {age} ms old (retention.ms={retention_ms}), and only {bytes_after} \
                     bytes follow it (retention.bytes={retention_bytes})",
                    retention_ms = or_off(config.retention_ms.map(|most| most.millis())),
                    retention_bytes = or_off(config.retention_bytes)
                )
            };
            Some((batch, why))
        })
    }
}

pub fn on_deletion(
    node: NodeId,
    partition: TopicPartition,
    deletion: &Deletion<'_>,
    context: &mut Context<'_>,
) {
    let Some((batch, reason_to_keep)) = deletion.problem() else { return };
    let record = &context.ledger.name(partition, batch);
    report!(context, &INFO, { partition, offset: batch.base_offset, record, node },
        "{partition}: retention on {node} deleted {record}, but {reason_to_keep}.");
}
