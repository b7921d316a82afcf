//! Finds the first copy of a batch that was appended twice.

use crate::causes::flaws::prelude::*;
use crate::checkers::properties::were_sent_alike;
use kafka::log::partition_log::BatchInfo;

/// Returns the committed batches of which the batch of a violation of `exactly-once-append` can be a retry.
pub fn earlier_copies(world: &World, violation: &Finding) -> Vec<BatchInfo> {
    let partition = violation.partition();
    let log = world.checks.history.get(partition).filter(|_| violation.property == "exactly-once-append");
    let Some(log) = log else { return Vec::new() };
    let Some(again) = log.committed_at(violation.offset()) else { return Vec::new() };
    let earlier = log.committed.iter().map(|old| old.batch).take_while(|old| *old != again.batch);
    earlier.filter(|old| were_sent_alike(partition, old, &again.batch, &world.checks.ledger)).collect()
}
