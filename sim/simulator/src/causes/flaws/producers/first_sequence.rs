//! The known flaw `first-sequence`: records are reordered.

use crate::causes::flaws::prelude::*;

pub const FLAW: Known = Known {
    name: "first-sequence",
    source: "KIP-360",
    about: "A leader that has no state for an idempotent producer accepts any sequence number. If the first batches \
        were rejected, a later batch can therefore be written first. The rejected batches are written afterwards, in a \
        new epoch.",
    end: End::Never,
    subject: Subject::Producing,
    violates: &["producer-order"],
    evidence: Evidence::marked(
        &[Part::Partition, Part::Topic, Part::Property],
        "At {millis} ms {node} accepted a later batch as its producer's first, at offset {offset} of {partition}.",
    )
    .only_if(has_overtaken)
    .explaining(&["producer-order"])
    .optional(),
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
    real_remark: None,
};

/// Returns whether the record of the violation was sent before the marked batch of its producer, and appended after it.
fn has_overtaken(mark: &Mark, violation: &Finding, world: &World) -> bool {
    let Some(log) = world.checks.history.get(violation.partition()) else { return false };
    let Some(first) = mark.subject.offset() else { return false };
    let send_at = |offset| {
        let mut sent = log.sent.iter();
        sent.find(|(node, _, at)| Some(*node) == violation.subject.node && *at == offset)
            .map(|(_, send, _)| *send)
    };
    match (send_at(violation.offset()), send_at(first)) {
        (Some(overtaken), Some(marked)) => overtaken < marked && violation.offset() > first,
        _ => false,
    }
}
