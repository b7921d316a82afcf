//! The known flaw `late-offsets`: a transaction commits an outdated offset.

use crate::causes::flaws::prelude::*;

pub const FLAW: Known = Known {
    name: "late-offsets",
    source: "KIP-98",
    about: "TxnOffsetCommit has no sequence number. If the first copy of a retried request arrives after a newer \
        request of the same transaction, that transaction commits the older offset.",
    end: End::Never,
    subject: Subject::Transactions,
    violates: &["whole-transaction"],
    evidence: Evidence::marked(
        &[Part::Partition, Part::Group],
        "A transaction stored offset {offset} of {partition} for {group} after offset {last_offset}.",
    )
    .only_if(is_newer_offset_lost)
    .explaining(&["whole-transaction"]),
    without: without_late_offsets,
};

pub const DETAILS: Details = Details {
    consequence: "a transaction commits an outdated offset",
    needs: "a delayed request",
    clusters: "two calls of `sendOffsetsToTransaction` in one transaction",
    description: "A producer repeats a TxnOffsetCommit request, and then sends a newer offset in the same transaction. \
        The first copy arrives last, and replaces that offset. So can a retry for a call that has timed out after \
        `max.block.ms`. The group later processes records again whose results are committed.",
    source: "`TxnOffsetCommitRequest` has no sequence number, and `OffsetMetadataManager.replay` keeps the last \
        pending offset of a producer (4.3.0).",
    scenarios: &["transactions/late-offsets-replace-newer"],
    prevention: "call `sendOffsetsToTransaction` once in each transaction.",
    test: "transactional producers have long timeouts. In the failing run, one transaction must have stored the lost \
        offset, and then a lower one.",
    real_remark: None,
};

/// Keeps a TxnOffsetCommit request from arriving after its repetition, or after the request of the next call.
fn without_late_offsets(case: &Case) -> Option<Case> {
    let mut patient = with_long_producer_timeouts(case)?;
    for (_, client) in &mut patient.plan.cluster.clients.0 {
        // A producer keeps retrying the request of a call that has timed out.
        if client.settings.get("transactional.id").is_some() {
            client.settings.replace("max.block.ms", LONG_TIMEOUTS.1);
        }
    }
    Some(with_responses_held(patient, &["TxnOffsetCommit"]))
}

/// Returns whether the group has the late offset in place of the one that a violation of `whole-transaction` misses.
/// The late request of a fenced producer has a mark too, but its offset is dropped.
fn is_newer_offset_lost(mark: &Mark, violation: &Finding, world: &World) -> bool {
    let Some((group, offsets)) = mark.subject.group.as_ref().zip(mark.subject.offsets.as_ref()) else {
        return false;
    };
    let committed =
        violation.subject.partition.and_then(|input| world.checks.accounts().committed_offset(group, input));
    violation.property != "whole-transaction"
        || violation.offset() == *offsets.end() && committed == Some(*offsets.start())
}
