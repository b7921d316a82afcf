//! The known flaw `large-batch`: a batch is never written.

use crate::causes::flaws::prelude::*;

pub const FLAW: Known = Known {
    name: "large-batch",
    source: "KAFKA-8350",
    about: "When a batch is too large for its topic, the producer splits it into parts of batch.size bytes. If \
        splitting leaves the batch unchanged, the producer keeps resending the batch until it expires or the sender \
        thread dies.",
    end: End::In(Release::new(4, 2, 0)),
    subject: Subject::Producing,
    violates: &["sends-are-answered"],
    evidence: Evidence::SWITCH,
    without: |case| with_rule_reverted(case, "large-batch", "split", "halved"),
};

pub const DETAILS: Details = Details {
    consequence: "a batch is never written",
    needs: "`batch.size` above `max.message.bytes`",
    clusters: "up to 4.1",
    description: "A producer splits a batch that is too large for its topic into parts of `batch.size`. If the batch \
        is no larger than that, the split gives the same batch, which is sent again and again. KAFKA-8350 is the \
        report of this flaw.",
    source: "`RecordAccumulator.splitAndReenqueue` splits by `batchSize` in 3.9.2. In 4.3.0 it halves a batch that was \
        split before.",
    scenarios: &["producer/batch-too-large"],
    prevention: "keep `batch.size` below `max.message.bytes`, or use a producer from 4.2 on.",
    test: "`--rule large-batch=halved`.",
    real_remark: None,
};
