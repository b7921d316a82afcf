//! The known flaw `deleted-producer-state`: a record is written twice.
//!
//! No node can mark it. The leader cannot tell the retry from the first batch of a new producer.

use crate::causes::cleanup::without_deletion;
use crate::causes::flaws::prelude::*;
use crate::causes::flaws::shared::duplicates::earlier_copies;

pub const FLAW: Known = Known {
    name: "deleted-producer-state",
    source: "KIP-360",
    about: "A replica learns a producer's sequence numbers only from the batches that it copies. If a batch is deleted \
        before the replica has copied it, and the replica becomes the leader, it appends the producer's retry of that \
        batch a second time.",
    end: End::Never,
    subject: Subject::Producing,
    violates: &["exactly-once-append"],
    // A change that shifts a deletion or an election hides the flaw.
    evidence: Evidence::in_history(retried_batch_deleted)
        .explaining(&["exactly-once-append"])
        .hidden_by(Changes::Of(&[Subject::Committing, Subject::Compacting, Subject::Controlling])),
    without: without_deletion,
};

pub const DETAILS: Details = Details {
    consequence: "a record is written twice",
    needs: "a retry after retention, a new replica as leader",
    clusters: "from 0.11",
    description: "A replica learns a producer's sequence numbers only from the batches that it copies. Retention or \
        DeleteRecords can delete a batch while its producer still waits for the response. A replica that starts its \
        log after that batch has no state for the producer. If it becomes the leader, it appends the producer's retry \
        a second time.",
    source: "`UnifiedLog.truncateFullyAndStartAt` clears the producer state, and a Fetch response does not contain the \
        leader's. `ProducerAppendInfo.checkSequence` accepts the first batch of an unknown producer.",
    scenarios: &["log/retry-after-retention"],
    prevention: "keep records for longer than `delivery.timeout.ms`.",
    test: "the plan without retention limits and DeleteRecords. In the failing run, the first copy of the batch must \
        be below the leader's log start offset.",
    real_remark: None,
};

/// Looks for evidence that a retried batch was appended twice because its first copy had already been deleted.
/// `violation` must report a duplicate batch, and the first copy must be below the leader's log start offset.
fn retried_batch_deleted(world: &World, violation: &Finding) -> Option<String> {
    let partition = violation.partition();
    let leader = world.checks.history.get(partition)?.leader()?;
    let first = earlier_copies(world, violation).into_iter().find(|old| old.last_offset < leader.start)?;
    Some(format!(
        "The batch at offset {offset} of {partition} was deleted before its retry arrived: the log of the leader, \
         {broker}, starts at offset {start}.",
        offset = first.base_offset,
        broker = world.nodes.name(leader.node),
        start = leader.start
    ))
}
