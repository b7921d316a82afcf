//! The known flaw `refused-completion`: a producer cannot write in its next transaction.

use crate::causes::flaws::prelude::*;

pub const FLAW: Known = Known {
    name: "refused-completion",
    source: "KIP-98",
    about: "If the append that completes a transaction fails with an unexpected error, the coordinator does not repeat \
        it. The producer cannot write in another transaction until the coordinator changes.",
    end: End::Never,
    subject: Subject::Transactions,
    violates: &["operations-finish"],
    evidence: Evidence::marked(
        &[Part::Partition, Part::TransactionalId],
        "At {millis} ms {node} failed to complete the transaction of {transactional_id}, and did not retry.",
    )
    .explaining(&["operations-finish"]),
    without: without_size_limits,
};

pub const DETAILS: Details = Details {
    consequence: "a producer cannot write in its next transaction",
    needs: "a failed append to `__transaction_state`, so far only with a tiny `max.message.bytes`",
    clusters: "all",
    description: "A coordinator has written all markers, and the append of CompleteCommit or CompleteAbort fails with \
        an unexpected error. The coordinator does not repeat it, and answers CONCURRENT_TRANSACTIONS until it loads \
        its log again.",
    source: "`TransactionMarkerChannelManager.tryAppendToLog` retries only after COORDINATOR_NOT_AVAILABLE (4.3.0).",
    scenarios: &["transactions/completion-is-refused"],
    prevention: "move the leadership of the partition of `__transaction_state`.",
    test: "the plan without its changes of `max.message.bytes`. In the failing run, the coordinator must have \
        failed to append that transaction's completion.",
    real_remark: None,
};
