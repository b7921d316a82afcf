//! Shows how far a `send()` call has come to the simulator, which explains the call's wait with it.

use super::Producer;
use super::batches::ProducerBatch;
use crate::client::{NetworkClient, Obstacle};
use crate::command::SendId;
use crate::ids::{CallId, TopicPartition};
use crate::time::Time;

/// How far a `send()` call without a result has come.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct SendProgress {
    /// The partition of the records. Its number is unknown until the producer has chosen one.
    pub partition: TopicPartition,
    /// What the records wait for.
    pub stage: SendStage,
}

/// What the records of a `send()` call wait for.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum SendStage {
    /// `send()` is blocked until the producer knows the topic's partitions.
    Metadata,
    /// The producer must first complete another request, such as InitProducerId.
    Prerequisite(Obstacle),
    /// The partition's first batch waits for more records.
    Linger,
    /// The partition's first batch waits for its retry.
    BackOff,
    /// The partition's first batch is ready to be sent.
    Ready,
    /// This request has the records, or an earlier batch of their partition.
    InFlight(CallId),
}

impl Producer {
    /// Returns how far a call has come, or `None` if the producer does not have its records. A call that waits for
    /// `buffer.memory` has come as far as the oldest batch, which must make room for it. A call that the
    /// application's thread has not reached has come as far as the call that blocks that thread.
    pub fn progress_of(&self, send: SendId, now: Time) -> Option<SendProgress> {
        let has_it = |batch: &&ProducerBatch| batch.parts().any(|part| part.send == send);
        for request in &self.in_flight {
            if let Some(batch) = request.batches().find(has_it) {
                return Some(SendProgress {
                    partition: batch.partition,
                    stage: SendStage::InFlight(request.call()),
                });
            }
        }
        let blocked = self.blocked.iter().find(|blocked| blocked.send == send);
        let partition = match blocked.or_else(|| self.blocked.front().filter(|_| self.is_queued(send))) {
            Some(blocked) if !blocked.waits_for_memory => {
                return Some(SendProgress { partition: blocked.partition, stage: SendStage::Metadata });
            }
            Some(_) => {
                let sent = self.in_flight.iter().flat_map(|request| request.batches());
                let queued =
                    self.accumulator.partitions().filter_map(|partition| self.accumulator.first(partition));
                sent.chain(queued).min_by_key(|batch| batch.created)?.partition
            }
            None => self.accumulator.all().find(has_it)?.partition,
        };
        Some(SendProgress { partition, stage: self.stage_of_queue(partition, now) })
    }

    fn stage_of_queue(&self, partition: TopicPartition, now: Time) -> SendStage {
        let is_of_partition = |batch: &ProducerBatch| batch.partition == partition;
        if let Some(request) = self.in_flight.iter().find(|request| request.batches().any(is_of_partition)) {
            return SendStage::InFlight(request.call());
        }
        if let Some(request) = self.prerequisite() {
            return SendStage::Prerequisite(request);
        }
        if self.accumulator.first(partition).is_some_and(|first| first.not_before > now) {
            SendStage::BackOff
        } else if self.accumulator.ready(now).any(|ready| ready == partition) {
            SendStage::Ready
        } else {
            SendStage::Linger
        }
    }

    /// Returns the request that the producer must complete before it sends any batch.
    pub fn prerequisite(&self) -> Option<Obstacle> {
        let needs_id = self.sequences.is_some() && self.identity().is_none();
        self.pending_coordinator_request().or(needs_id.then_some(Obstacle::ProducerId))
    }

    /// Returns the producer id, once the producer has one.
    pub fn producer_id(&self) -> Option<i64> {
        self.identity().map(|(id, _)| id)
    }

    /// Returns the producer's connections.
    pub fn network_client(&self) -> &NetworkClient {
        &self.client
    }
}
