//! The known flaw `first-sequence`: records are reordered.

use crate::search::causes::flaws::prelude::*;

pub const FLAW: Known = Known {
    name: "first-sequence",
    source: "KIP-360",
    about: "A leader that has no state for an idempotent producer accepts any sequence number. If the first batches \
        were rejected, a later batch can therefore be written first. The rejected batches are written afterwards, in a \
        new epoch.",
    end: End::Never,
    subject: Subject::Producing,
    violates: &["producer-order"],
    evidence: Evidence::SWITCH,
    without: |case| with_rule_reverted(case, "first-sequence", "any", "zero-or-unknown"),
};

pub const DETAILS: Details = Details {
    consequence: "records are reordered",
    needs: "a producer's first batches are rejected",
    clusters: "from 2.5",
    description: "A leader that has no state for an idempotent producer accepts any sequence number. If the first \
        batches were rejected, a later one can be written before them. They are then out of sequence until the first \
        one expires, and the rest are written in a new epoch.",
    source: "`ProducerAppendInfo.checkSequence` skips the check if there is no producer epoch yet, except for \
        transactions with `transaction.version` 2.",
    scenarios: &["producer/first-batch-overtaken"],
    prevention: "`max.in.flight.requests.per.connection=1`.",
    test: "`--rule first-sequence=zero-or-unknown`.",
    real_brokers: "not reproduced.",
};
