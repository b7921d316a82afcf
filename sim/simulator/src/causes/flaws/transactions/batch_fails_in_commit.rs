//! The known flaw `batch-fails-in-commit`: every transaction of a producer fails.

use crate::causes::flaws::prelude::*;

pub const FLAW: Known = Known {
    name: "batch-fails-in-commit",
    source: "KIP-360",
    about: "A producer whose batch fails during a commit aborts without bumping its epoch. If the leader has lost its \
        earlier batches, every later transaction fails with OUT_OF_ORDER_SEQUENCE_NUMBER. If the failed batch was \
        written, the leader can take the next one for a duplicate.",
    end: End::In(Release::new(4, 0, 0)),
    subject: Subject::Transactions,
    violates: &["consumers-arrive", "consumer-progress", "acked-durable"],
    evidence: Evidence::SWITCH,
    without: |case| {
        if has_own_epochs(case) {
            None
        } else {
            with_rule(with_transactions(case)?, "batch-fails-in-commit", "new-epoch")
        }
    },
};

pub const DETAILS: Details = Details {
    consequence: "every transaction of a producer fails",
    needs: "an unclean election, or a power failure",
    clusters: "from 2.5, without `transaction.version` 2",
    description: "After its leader has lost records, a transactional producer gets OUT_OF_ORDER_SEQUENCE_NUMBER during \
        a commit. It aborts without bumping its epoch, so every later transaction fails in the same way. If the batch \
        has timed out but was written, the producer reuses its sequence numbers, and the leader can acknowledge the \
        next batch as a duplicate without appending it.",
    source: "`TransactionManager.maybeTransitionToErrorState` requests no bump while a transaction is completing.",
    scenarios: &["transactions/batch-fails-during-commit"],
    prevention: "call `flush` before `commitTransaction`, or create a new producer after this error.",
    test: "`--rule batch-fails-in-commit=new-epoch`.",
    real_remark: None,
};
