//! The transactions that have timed out, and the commits that a coordinator has refused. Neither violates a property,
//! but an application that has already committed its input elsewhere loses the transaction's records.

use crate::base::nodes::Nodes;
use kafka::collections::SortedMap;
use kafka::error::ErrorCode;
use kafka::ids::{NodeId, ProducerIdAndEpoch};
use kafka::time::{Micros, Time, Timestamp};
use kafka::transaction::records::TransactionState;
use std::sync::Arc;

/// The most timeouts that are listed, and the most refused commits. Further ones are only counted.
const MOST_LISTED: usize = 100_000;

/// A transaction that was aborted after it had been open for longer than its timeout.
#[derive(Clone, Debug)]
pub struct TimedOut {
    pub transactional_id: Arc<str>,
    /// When the abort was stored in the transaction log.
    pub at: Time,
    /// The producer's `transaction.timeout.ms`.
    pub timeout: Micros,
}

/// A request to commit that has received an error after which a retry cannot succeed.
#[derive(Clone, Debug)]
pub struct RefusedCommit {
    pub transactional_id: Arc<str>,
    /// When the response reached the client.
    pub at: Time,
    pub error: ErrorCode,
}

/// The transactions that have timed out and the refused commits, oldest first.
#[derive(Clone, Default, Debug)]
pub struct FailedTransactions {
    pub timed_out: Vec<TimedOut>,
    pub timed_out_count: u64,
    pub refused: Vec<RefusedCommit>,
    pub refused_count: u64,
    /// The start of the latest aborted transaction of each `transactional.id`.
    aborted: SortedMap<Arc<str>, Timestamp>,
    /// For each `transactional.id` whose latest commit was refused, the producer that asked for it.
    last_refused: SortedMap<Arc<str>, ProducerIdAndEpoch>,
    /// For each coordinator, the incarnation of its process and the revision of its latest examined change.
    examined: SortedMap<NodeId, (u32, u64)>,
}

impl FailedTransactions {
    /// Examines the transactions that have changed on a broker. The first observed state of an abort decides, because
    /// its markers may be written long after the timeout.
    pub(super) fn on_coordinator_changed(&mut self, node: NodeId, nodes: &Nodes) {
        let Some(coordinator) = nodes.broker(node).and_then(|broker| broker.transactions()) else { return };
        let (life, revisions) = (nodes.slot(node).life, coordinator.revisions());
        let before = self.examined.insert(node, (life, revisions.latest())).filter(|(of, _)| *of == life);
        for id in revisions.since(before.map_or(0, |(_, revision)| revision)) {
            let Some(now) = coordinator.transaction(id).map(|metadata| &metadata.now) else { continue };
            let is_new_abort =
                matches!(now.state, TransactionState::PrepareAbort | TransactionState::CompleteAbort)
                    && self.aborted.insert(Arc::clone(id), now.start) != Some(now.start);
            if is_new_abort
                && now.start.0 >= 0
                && now.start.0 + (now.timeout.millis() as i64) < now.last_update.0
            {
                self.timed_out_count += 1;
                if self.timed_out.len() < MOST_LISTED {
                    self.timed_out.push(TimedOut {
                        transactional_id: Arc::clone(id),
                        at: nodes.now,
                        timeout: now.timeout,
                    });
                }
            }
        }
    }

    /// Handles the response to a request to commit. A producer that repeats a refused request counts once.
    pub(super) fn on_commit_response(
        &mut self,
        transactional_id: Arc<str>,
        producer: ProducerIdAndEpoch,
        error: Option<ErrorCode>,
        at: Time,
    ) {
        let Some(error) = error else {
            self.last_refused.remove(&transactional_id);
            return;
        };
        if error.is_retriable()
            || error == ErrorCode::CONCURRENT_TRANSACTIONS
            || self.last_refused.insert(Arc::clone(&transactional_id), producer) == Some(producer)
        {
            return;
        }
        self.refused_count += 1;
        if self.refused.len() < MOST_LISTED {
            self.refused.push(RefusedCommit { transactional_id, at, error });
        }
    }
}
