//! The known flaw `position-validation`: a consumer skips records.
//!
//! No node can mark it. A consumer before 2.3 gets no leader epoch with which it could notice the other log.

use crate::causes::change::rules_of;
use crate::causes::flaws::prelude::*;
use kafka::collections::SortedMap;
use kafka::command::Delivery;
use kafka::ids::Offset;

pub const FLAW: Known = Known {
    name: "position-validation",
    source: "KIP-320",
    about: "A consumer validates its position by asking the leader for the end offset of the position's leader epoch. \
        An uncleanly elected leader that never had that epoch responds with the end offset of an older epoch. If that \
        offset is beyond the position, the consumer does not detect the truncation.",
    end: End::Never,
    subject: Subject::Clients,
    violates: &["no-silent-gap"],
    evidence: Evidence::replayed(continued_in_older_epoch)
        .explaining(&["no-silent-gap"])
        .hidden_by(Changes::Any)
        .optional(),
    without: with_epochs_compared,
};

pub const DETAILS: Details = Details {
    consequence: "a consumer skips records",
    needs: "an unclean election",
    clusters: "from 0.11",
    description: "After a leader change a consumer requests the end offset of its position's epoch. An uncleanly \
        elected leader that never had that epoch returns the end of an older one. If that offset is not below the \
        position, the consumer notices no truncation and continues in a log with other records. Before 2.3 a consumer \
        does not validate its position at all, but KIP-320 does not prevent this case.",
    source: "`LeaderEpochFileCache.endOffsetFor` falls back to the next lower epoch. \
        `SubscriptionState.maybeCompleteValidation` compares the offsets, but not the epoch of the response with that \
        of the position.",
    scenarios: &["truncation/unknown-consumer-epoch"],
    prevention: "`unclean.leader.election.enable=false`.",
    test: "`--rule position-validation=same-epoch`. Before 2.3, no unclean elections, and the consumer must have \
        continued in an older epoch than that of its last record.",
    real_remark: None,
};

/// Makes consumers compare the epoch of the response with that of their position. The requests of releases without
/// KIP-320 have no epochs to compare, so only clean elections prevent the flaw there.
fn with_epochs_compared(case: &Case) -> Option<Case> {
    if rules_of(case).position_validation.tracks_epochs() {
        with_rule(case, "position-validation", "same-epoch")
    } else {
        with_clean_elections(case)
    }
}

/// Searches the failing run for the poll that skipped the record. The committed batch before the consumer's position
/// must have an older leader epoch than the batch that the consumer has read there. The leader then reports an end
/// offset at or above the position for the consumer's epoch.
fn continued_in_older_epoch(run: &Run<'_>, violation: &Finding) -> Option<String> {
    let partition = violation.subject.partition.filter(|_| violation.property == "no-silent-gap")?;
    // The position of each consumer, and the leader epoch of its last batch.
    let mut positions = SortedMap::new();
    run.first(|world| {
        for (node, delivery) in world.deliveries() {
            let Delivery::Polled { partition: polled, from, position, batches, .. } = delivery else {
                continue;
            };
            let Some(last) = batches.last().filter(|_| *polled == partition) else { continue };
            let earlier = positions.insert(*node, (*position, last.header.partition_leader_epoch));
            let Some((_, epoch)) = earlier.filter(|(position, _)| position == from) else { continue };
            let is_skip = world.now() == violation.at
                && violation.offset() < *from
                && violation.subject.node.is_none_or(|reported| reported == *node)
                && world.checks.history.deleted.get(partition).is_none();
            if is_skip
                && let Some(committed) = world.checks.history.get(partition)?.committed_with(Offset(from.0 - 1))
                && committed.batch.epoch < epoch
            {
                return Some(format!(
                    "{consumer} had read {partition} up to offset {from} in leader epoch {epoch}. The new leader's log \
                     reaches that offset in the older epoch {older}.",
                    consumer = world.nodes.name(*node),
                    older = committed.batch.epoch
                ));
            }
        }
        None
    })
}
