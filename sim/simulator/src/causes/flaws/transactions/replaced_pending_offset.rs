//! The known flaw `replaced-pending-offset`: a committed transaction lacks its offset.

use crate::causes::change::rules_of;
use crate::causes::flaws::prelude::*;

pub const FLAW: Known = Known {
    name: "replaced-pending-offset",
    source: "KIP-98",
    about: "A late TxnOffsetCommit of a fenced producer replaces the pending offset of its successor, fails, and \
        removes it. The successor's commit then leaves the old offset in effect.",
    end: End::In(Release::new(4, 0, 0)),
    subject: Subject::Transactions,
    violates: &["whole-transaction"],
    evidence: Evidence::SWITCH,
    without: |case| {
        if rules_of(case).group_coordinator.is_new() {
            None
        } else {
            with_rule(with_transactions(case)?, "replaced-pending-offset", "after-append")
        }
    },
};

pub const DETAILS: Details = Details {
    consequence: "a committed transaction lacks its offset",
    needs: "a late request of a fenced producer",
    clusters: "0.11 to 3.9",
    description: "A late TxnOffsetCommit of a fenced producer replaces the pending offset of its successor, fails, and \
        removes it. The successor's commit then leaves the old offset in effect.",
    source: "`GroupMetadata.prepareTxnOffsetCommit` and `failPendingTxnOffsetCommit` ignore the producer epoch \
        (3.9.2).",
    scenarios: &["transactions/late-offsets-of-fenced-producer"],
    prevention: "the group coordinator of Kafka 4.0.",
    test: "`--rule replaced-pending-offset=after-append`.",
    real_remark: None,
};
