//! The known flaw `uncommitted-transaction-state`: aborted records are read.

use crate::causes::flaws::prelude::*;
use crate::causes::flaws::shared::transactions::{coordinator_of, hanging};

pub const FLAW: Known = Known {
    name: "uncommitted-transaction-state",
    source: "KIP-98",
    about: "A new transaction coordinator confirms a partition from a record above the high watermark. If another \
        election truncates that record, the partition gets no marker, and the next commit includes the aborted \
        records.",
    end: End::Never,
    subject: Subject::Transactions,
    violates: &["committed-read", "stable-offset-arrives"],
    evidence: Evidence::marked(
        &[],
        "At {millis} ms {node} loaded uncommitted records of {partition}, which it truncated later.",
    )
    .only_if(is_hanging_after_truncation)
    .explaining(&["stable-offset-arrives"])
    .optional(),
    without: |case| with_rule(with_transactions(case)?, "uncommitted-transaction-state", "awaited"),
};

pub const DETAILS: Details = Details {
    consequence: "aborted records are read",
    needs: "two clean elections in the transaction log",
    clusters: "from 0.11",
    description: "A new transaction coordinator loads a record above the high watermark, and confirms from it that a \
        partition is in a transaction. After another clean election, the next coordinator aborts the transaction \
        without that partition, which gets no marker. With `transaction.version` 2, the producer's next commit there \
        includes the aborted records.",
    source: "`TransactionStateManager.loadTransactionMetadata` reads up to the log end offset. \
        `TransactionCoordinator.handleAddPartitionsToTransaction` responds without a write if the transaction already \
        has the partition.",
    scenarios: &[
        "transactions/coordinator-loads-uncommitted-state",
        "transactions/former-coordinator-aborts-without-markers",
    ],
    prevention: "no setting.",
    test: "`--rule uncommitted-transaction-state=awaited`. A hanging transaction needs no reruns if its last \
        coordinator has truncated a record that it had loaded.",
    real_remark: Some("Both forms occur there."),
};

/// Returns whether the marking coordinator has truncated a record that it had loaded, and the violation is a hanging
/// transaction of that log which no coordinator will end.
fn is_hanging_after_truncation(mark: &Mark, violation: &Finding, world: &World) -> bool {
    let Some(stored_in) = mark.subject.partition else { return false };
    let Some(log) = world.checks.history.get(stored_in).filter(|log| log.lost.is_empty()) else {
        return false;
    };
    let mut later = log.drops.iter().filter(|drop| drop.node == mark.node && drop.at >= mark.at);
    let is_stored_elsewhere = |producer: i64| {
        world.nodes.brokers().filter_map(|(_, broker)| broker.transactions()).any(|coordinator| {
            let mut all = coordinator.transactions();
            all.any(|(id, state)| {
                state.now.producer.0 == producer && coordinator.partition_of(id) != stored_in
            })
        })
    };
    violation.property == "stable-offset-arrives"
        && later.any(|drop| !drop.by_loss && mark.covers(drop.batch.last_offset))
        && hanging(world, violation).any(|transaction| {
            coordinator_of(world, transaction).is_none() && !is_stored_elsewhere(transaction.producer)
        })
}
