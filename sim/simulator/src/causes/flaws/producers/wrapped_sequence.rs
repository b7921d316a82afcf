//! The known flaw `wrapped-sequence`: records are reordered.

use crate::causes::flaws::prelude::*;

pub const FLAW: Known = Known {
    name: "wrapped-sequence",
    source: "KAFKA-5494",
    about: "When sequence numbers wrap around, a producer retries the batch with sequence 0 before the batch that \
        precedes it. A leader without state for that producer accepts it.",
    end: End::Never,
    subject: Subject::Producing,
    violates: &["producer-order"],
    evidence: Evidence::SWITCH,
    without: |case| with_rule(case, "wrapped-sequence", "in-order"),
};

pub const DETAILS: Details = Details {
    consequence: "records are reordered",
    needs: "a retry while sequence numbers wrap",
    clusters: "from 2.1.1",
    description: "Sequence numbers wrap from 2147483647 to 0. A producer retries the batch with sequence 0 before the \
        one that precedes it, and a leader without state for that producer accepts it.",
    source: "`RecordAccumulator.insertInSequenceOrder` compares sequence numbers as integers.",
    scenarios: &["producer/sequence-wraps-during-retry"],
    prevention: "`max.in.flight.requests.per.connection=1`.",
    test: "`--rule wrapped-sequence=in-order`.",
    real_remark: None,
};
