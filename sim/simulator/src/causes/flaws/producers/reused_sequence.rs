//! The known flaw `reused-sequence`: an acknowledged record is not written.

use crate::causes::flaws::prelude::*;
use crate::history::accounts::ledger::Outcome;

pub const FLAW: Known = Known {
    name: "reused-sequence",
    source: "KAFKA-14397",
    about: "If a batch fails although it was written, a producer can give its sequence numbers to the next batch. The \
        leader takes that batch for a duplicate, and acknowledges it without appending it.",
    end: End::Never,
    subject: Subject::Producing,
    violates: &["acked-durable"],
    // Later releases prevent most forms of the flaw, and such a change is the better explanation.
    evidence: Evidence::marked(
        &[Part::Partition],
        "At {millis} ms {node} failed a batch that {partition} had, and reused its sequence numbers.",
    )
    .only_if(is_taken_for_duplicate)
    .explaining(&["acked-durable"])
    .hidden_by(Changes::Of(&[])),
    without: |case| with_rule(case, "reused-sequence", "reserved"),
};

pub const DETAILS: Details = Details {
    consequence: "an acknowledged record is not written",
    needs: "a batch that fails although it was written",
    clusters: "from 0.11",
    description: "A batch is written, but its request fails just after `delivery.timeout.ms`, or in 0.11 on its last \
        retry. The producer gives its sequence numbers to the next batch. If both have the same number of records, the \
        leader acknowledges the second as a duplicate of the first. With producers and brokers from 2.5 on, the \
        producer starts a new epoch, so this affects only the transaction that must abort. The exception is \
        `batch-fails-in-commit`, where it affects the next transaction.",
    source: "`Sender.completeBatch` has the sequence numbers adjusted unless the batch has used up its retries. \
        KAFKA-14397 is a report of this.",
    scenarios: &["producer/sequence-reused-after-timeout"],
    prevention: "use producers and brokers from 2.5 on. Call `flush` before `commitTransaction`, and ignore the \
        acknowledgements of a transaction in which a `send()` has failed.",
    test: "`--rule reused-sequence=reserved`. The lost record must have been taken for a duplicate after a failed \
        `send()` of its producer.",
    real_remark: None,
};

/// Returns whether the marking producer got the violation's offset for a record that the leader has not appended.
fn is_taken_for_duplicate(mark: &Mark, violation: &Finding, world: &World) -> bool {
    let ledger = &world.checks.ledger;
    ledger.sends().any(|send| {
        send.producer == mark.node
            && send.partition == violation.partition()
            && matches!(send.outcome, Outcome::Acked(_, Some(acked)) if acked == violation.offset())
            && ledger.is_mistaken(send)
    })
}
