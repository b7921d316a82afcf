//! Whose turn it is: which partition goes first after a full request, and which retry need not wait (`RecordAccumulator`).
//!
//! Left out: the partitions of a broker stand in the order of their names, where Kafka's follow the response to Metadata.

use super::Producer;
use crate::client::Leader;
use crate::ids::{BrokerId, NodeId, TopicPartition};
use crate::node::Env;
use std::collections::BTreeMap;

/// What is empty as long as no request is full and no batch fails.
#[derive(Clone, Default, Debug)]
pub(super) struct Turns {
    /// The place among the partitions of a broker at which its next request begins (`drainIndex`); `None` stands for all brokers.
    places: BTreeMap<Option<NodeId>, usize>,
    /// Partitions whose batches back off, and the leader at which they failed, if that was still the one.
    failed_at: BTreeMap<TopicPartition, Option<Leader>>,
}

impl Producer {
    /// The partitions that a broker leads.
    fn led_by(&self, node: NodeId) -> Vec<TopicPartition> {
        let metadata = &self.client.metadata;
        let all = metadata.topics().flat_map(|(topic, count)| {
            (0..count.unwrap_or(0)).map(move |partition| TopicPartition { topic, partition })
        });
        all.filter(|partition| metadata.leader(*partition).is_some_and(|leader| leader.node == node))
            .collect()
    }

    /// The partition with which the next request to a broker begins, unless it is simply the first.
    pub(super) fn begin_turn(&mut self, node: NodeId) -> Option<TopicPartition> {
        if self.turns.places.is_empty() {
            return None;
        }
        let led = self.led_by(node);
        let place =
            self.turns.places.get_mut(&self.client.rules().full_request.is_per_broker().then_some(node))?;
        *place = place.checked_rem(led.len())?;
        Some(led[*place])
    }

    /// A request to a broker had no room for the batch of this partition.
    pub(super) fn end_turn(&mut self, node: NodeId, full_at: TopicPartition, env: &mut Env<'_>) {
        let (rule, led) = (self.client.rules().full_request, self.led_by(node));
        let Some(place) = led.iter().position(|partition| *partition == full_at) else { return };
        let next = env.decide(rule, |rule| rule.next(place)) % led.len();
        self.turns.places.insert(rule.is_per_broker().then_some(node), next);
    }

    /// A batch has failed at a broker, and backs off.
    pub(super) fn watch_leader(&mut self, partition: TopicPartition, broker: BrokerId) {
        if self.client.rules().retry_at_new_leader.ends_back_off() {
            let leader = self.client.metadata.leader(partition).filter(|leader| leader.broker == broker);
            self.turns.failed_at.insert(partition, leader);
        }
    }

    /// Ends the back-off of batches whose partition has a new leader.
    pub(super) fn follow_leaders(&mut self, env: &mut Env<'_>) {
        if self.turns.failed_at.is_empty() {
            return;
        }
        self.turns.failed_at.retain(|partition, former| {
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
