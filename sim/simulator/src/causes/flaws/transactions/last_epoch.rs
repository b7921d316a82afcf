//! The known flaw `last-epoch`: a transaction stays open.

use crate::causes::change::has_quorum;
use crate::causes::flaws::prelude::*;
use crate::causes::flaws::shared::transactions::hanging;

pub const FLAW: Known = Known {
    name: "last-epoch",
    source: "KAFKA-20090",
    about: "A coordinator that fails to write the abort of a transaction keeps the raised producer epoch in memory. If \
        that epoch is 32767, the coordinator refuses every further abort, and the transaction stays open.",
    end: End::In(Release::new(4, 3, 0)),
    subject: Subject::Transactions,
    violates: &["stable-offset-arrives", "operations-finish"],
    evidence: Evidence::marked(
        &[Part::TransactionalId],
        "At {millis} ms {node} refused to abort the transaction of {transactional_id}, whose epoch is 32767.",
    )
    .only_if(is_still_open)
    .explaining(&["stable-offset-arrives"]),
    // With KRaft, the cause is the change in Kafka 4.3. No release with ZooKeeper has that change.
    without: |case| {
        if has_quorum(case) { None } else { with_rule(with_transactions(case)?, "last-epoch", "new-id") }
    },
};

pub const DETAILS: Details = Details {
    consequence: "a transaction stays open",
    needs: "a failed abort in producer epoch 32766",
    clusters: "up to 4.2",
    description: "A coordinator raises the producer epoch in memory before it writes the abort of a transaction that \
        has timed out. If the append fails and the epoch is now 32767, each later attempt throws an exception. \
        Consumers with `read_committed` stop at the transaction until a coordinator loads the log again.",
    source: "`TransactionMetadata.prepareFenceProducerEpoch` rejects epoch 32767 before it reads \
        `hasFailedEpochFence` (3.9.1).",
    scenarios: &["transactions/failed-abort-in-last-epoch"],
    prevention: "move the leadership of the partition of `__transaction_state`.",
    test: "`--rule last-epoch=new-id`. In the failing run, the coordinator must have refused to abort the transaction \
        that is open.",
    real_remark: None,
};

/// Returns whether a transaction of the marked producer is open at the violation.
fn is_still_open(mark: &Mark, violation: &Finding, world: &World) -> bool {
    hanging(world, violation).any(|transaction| mark.subject.producer == Some(transaction.producer))
}
