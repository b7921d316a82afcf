//! `ripe-produce`: a delayed produce request completes as soon as the high watermark has passed its batches.
//!
//! A produce request with `acks=all` waits in the purgatory until all its batches are committed. The code that advances
//! the high watermark or changes the ISR must try to complete the waiting requests. If it does not, the request times
//! out and the producer retries records that are already committed.

use crate::checkers::findings::{Context, Property, PropertyIndex, report};
use crate::history::observation::committed_log::CommittedLog;
use crate::history::observation::history::Change;
use kafka::broker::replica::view::Role;

pub(crate) const INFO: Property = Property {
    name: "ripe-produce",
    claim: "a produce request that waits for the high watermark completes as soon as the high watermark \
         has passed all its batches",
    broken: "a produce request keeps waiting although its records are committed",
    ..Property::promise(PropertyIndex::completable_produce)
};

#[inline]
pub(crate) fn on_change(change: &Change, committed_log: &CommittedLog, context: &mut Context<'_>) {
    let seen = &committed_log.replicas[change.index];
    let partition = committed_log.partition;
    if seen.role == Role::Leader
        && context.nodes.broker(change.node).is_some_and(|broker| broker.has_completable_produce(partition))
    {
        report!(context, &INFO, { partition, offset: seen.high_watermark, node: change.node },
            "{partition}: a produce request still waits on {node}, although the high watermark ({offset}) has \
             passed its records.");
    }
}
