//! Finds what delays a producer, for the story of a run.

use super::Producer;
use crate::client::Obstacle;
use crate::collections::Collect;
use crate::ids::NodeId;
use crate::messages::produce::Acks;
use crate::time::{Micros, Time};
use std::collections::BTreeSet;

/// A batch or a request is part of a backlog if it has waited for this long.
const BACKLOG_AGE: Micros = Micros(1_000_000);

impl Producer {
    /// Returns what delays the producer at the time `now`.
    pub fn obstacles(&self, now: Time) -> Vec<Obstacle> {
        let mut all: Vec<Obstacle> = self.client.throttles(now).collect();
        let needs_id = self.sequences.is_some() && self.identity().is_none();
        let request = self.pending_coordinator_request();
        all.extend((needs_id && (self.has_batches() || request.is_some())).then_some(Obstacle::ProducerId));
        all.extend(request);
        let sent = self.in_flight.iter().flat_map(|request| request.batches());
        let first_queued =
            self.accumulator.partitions().filter_map(|partition| self.accumulator.first(partition));
        let retried =
            sent.chain(first_queued).filter(|batch| batch.attempts > 0 && self.config.acks == Acks::All);
        all.extend(retried.map(|batch| batch.partition).collect_set().into_iter().map(Obstacle::Retries));
        let busy: BTreeSet<NodeId> = self.client.unanswered().map(|(node, _)| node).collect_btree_set();
        all.extend(busy.into_iter().filter(|node| self.has_backlog(*node, now)).map(Obstacle::Queue));
        all
    }

    /// Returns whether requests or batches wait behind earlier requests on the connection to a broker.
    fn has_backlog(&self, node: NodeId, now: Time) -> bool {
        let Some(in_flight) = self.client.in_flight_to(node) else { return false };
        let is_old = |expires_at: Time| expires_at + BACKLOG_AGE <= now + self.config.request_timeout;
        if in_flight.len() > 1 && is_old(in_flight[0].expires_at) {
            return true;
        }
        let is_led =
            |partition: &_| self.client.metadata.leader(*partition).is_some_and(|it| it.node == node);
        let mut queued =
            self.accumulator.partitions().filter(is_led).filter_map(|of| self.accumulator.first(of));
        in_flight.len() >= self.config.max_in_flight as usize
            && queued
                .any(|batch| batch.attempts == 0 && batch.created + self.config.linger + BACKLOG_AGE <= now)
    }
}
