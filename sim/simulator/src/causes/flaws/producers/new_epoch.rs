//! The known flaw `new-epoch`: a record is written twice.

use crate::causes::flaws::prelude::*;

pub const FLAW: Known = Known {
    name: "new-epoch",
    source: "KIP-360",
    about: "After a batch has failed, an idempotent producer bumps its epoch and resends the following batches. If \
        their original requests reach the leader first, those batches are written twice.",
    end: End::Never,
    subject: Subject::Producing,
    violates: &["exactly-once-append"],
    evidence: Evidence::marked(
        &[Part::Partition],
        "At {millis} ms {node} gave a batch for {partition} a new epoch. Both copies were committed.",
    )
    .only_if(has_copy_of_other_epoch)
    .explaining(&["exactly-once-append"]),
    without: |case| with_rule(with_value(case, "lost-sequence", "new-epoch")?, "renumbered-batch", "failed"),
};

pub const DETAILS: Details = Details {
    consequence: "a record is written twice",
    needs: "an expired batch, a late request",
    clusters: "from 2.5",
    description: "An idempotent producer that has given up a batch starts a new epoch, and sends the following batches \
        again with new sequence numbers. If the requests of the old epoch still reach the leader first, those batches \
        are written twice.",
    source: "`TransactionManager.handleFailedBatch` requests the new epoch, and `bumpIdempotentProducerEpoch` rewrites \
        the sequence numbers of the batches in flight. `ProducerAppendInfo.checkSequence` accepts sequence 0 of a new \
        epoch.",
    scenarios: &["producer/duplicate-in-a-new-epoch"],
    prevention: "transactions, or a `delivery.timeout.ms` that is never reached.",
    test: "`--rule renumbered-batch=failed`. The run must contain a duplicate with two epochs.",
    real_remark: None,
};

/// Returns whether the batch at the offset of the violation was committed before, with another epoch.
fn has_copy_of_other_epoch(_: &Mark, violation: &Finding, world: &World) -> bool {
    let partition = violation.partition();
    let ledger = &world.checks.ledger;
    let Some(log) = world.checks.history.get(partition) else { return false };
    let Some(again) = log.committed_with(violation.offset()) else { return false };
    let again = ledger.rewritten.as_sent(partition, &again.batch);
    // The producer id, epoch and sequence number are part of a batch's CRC.
    let other_attempts = ledger.retried.other_attempts(partition, again.crc);
    let committed = log.committed.iter().map(|old| ledger.rewritten.as_sent(partition, &old.batch));
    let mut before = committed.take_while(|batch| *batch != again);
    before.any(|batch| batch.crc != again.crc && other_attempts.contains(&batch.crc))
}
