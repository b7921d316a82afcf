//! The order in which a producer takes batches from its partitions' queues to send them (`RecordAccumulator`). This
//! module decides which partition goes first after a Produce request has reached its size limit. It also ends the retry
//! back-off of batches whose partition has a new leader.
//!
//! Left out: a broker's partitions are drained in the order of their names, whereas Kafka follows the order of the
//! Metadata response.

use super::Producer;
use crate::client::Leader;
use crate::collections::SortedMap;
use crate::ids::{BrokerId, NodeId, TopicPartition};
use crate::node::Env;

/// The state that determines the order in which a producer sends its batches. It has two parts:
///
/// - The partition whose batch goes first into the next Produce request. This is set once a request has reached
///   `max.request.size`.
/// - The leaders at which batches failed, so that the retry back-off can end early if a partition gets a new leader.
#[derive(Clone, Default, Debug)]
pub(super) struct DrainOrder {
    /// For each broker, the index of the partition whose batch goes first into the next Produce request (`drainIndex`).
    /// In Kafka releases that keep a single index for all brokers, that index is stored under the key `None`.
    places: SortedMap<Option<NodeId>, usize>,
    /// For each partition whose batches wait for a retry, the leader to which the failed Produce request was sent. The
    /// value is `None` if the producer already knew of a different leader when the request failed.
    failed_at: SortedMap<TopicPartition, Option<Leader>>,
}

impl Producer {
    /// Returns the partitions that a broker leads, according to the producer's metadata.
    fn led_by(&self, node: NodeId) -> Vec<TopicPartition> {
        let metadata = &self.client.metadata;
        let all = metadata.topics().flat_map(|(topic, count)| {
            (0..count.unwrap_or(0)).map(move |partition| TopicPartition { topic, partition })
        });
        all.filter(|partition| metadata.leader(*partition).is_some_and(|leader| leader.node == node))
            .collect()
    }

    /// Returns the partition whose batch goes first into the next Produce request to a broker. `None` means the
    /// broker's first partition.
    pub(super) fn first_partition_to_drain(&mut self, node: NodeId) -> Option<TopicPartition> {
        if self.drain_order.places.is_empty() {
            return None;
        }
        let led = self.led_by(node);
        let place = self
            .drain_order
            .places
            .get_mut(&self.client.rules().full_request.is_per_broker().then_some(node))?;
        *place = place.checked_rem(led.len())?;
        Some(led[*place])
    }

    /// Chooses the partition whose batch goes first into the next Produce request. Called when a request to the broker
    /// `node` was too full to hold the batch of the partition `full_at`.
    pub(super) fn on_request_full(&mut self, node: NodeId, full_at: TopicPartition, env: &mut Env<'_>) {
        let (rule, led) = (self.client.rules().full_request, self.led_by(node));
        let Some(place) = led.iter().position(|partition| *partition == full_at) else { return };
        let next = env.decide(rule, |rule| rule.next(place)) % led.len();
        self.drain_order.places.insert(rule.is_per_broker().then_some(node), next);
    }

    /// Remembers the leader to which a failed batch was sent. If the partition gets a new leader, the batch's retry
    /// back-off can then end early.
    pub(super) fn watch_leader(&mut self, partition: TopicPartition, broker: BrokerId) {
        if self.client.rules().retry_at_new_leader.ends_back_off() {
            let leader = self.client.metadata.leader(partition).filter(|leader| leader.broker == broker);
            self.drain_order.failed_at.insert(partition, leader);
        }
    }

    /// Lets failed batches be retried at once, without the rest of their retry back-off, if their partition has a new
    /// leader.
    pub(super) fn follow_leaders(&mut self, env: &mut Env<'_>) {
        if self.drain_order.failed_at.is_empty() {
            return;
        }
        self.drain_order.failed_at.retain(|partition, former| {
            let leader = self.client.metadata.leader(*partition).filter(|leader| leader.epoch.is_some());
            if leader.is_some() && leader != *former {
                for batch in self.accumulator.retries_mut(*partition) {
                    batch.not_before = env.now;
                }
            }
            self.accumulator.retries(*partition).any(|batch| batch.not_before > env.now)
        });
    }
}
