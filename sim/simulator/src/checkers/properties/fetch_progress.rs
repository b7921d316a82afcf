//! `fetch-progress`: a consumer's fetches eventually succeed.
//!
//! A fetch response can be too large for the link to carry within `request.timeout.ms`. The consumer then closes the
//! connection during the response and sends the same fetch again. The link stays saturated and no client makes
//! progress. The checker detects this as repeated failed fetches of an offset that the leader has.

use super::excuse::readable_end;
use crate::base::nodes::{Process, Status};
use crate::checkers::findings::{Context, Property, PropertyIndex, report};
use crate::history::observation::history::History;
use kafka::ids::NodeId;

pub(crate) const INFO: Property = Property {
    name: "fetch-progress",
    claim: "a consumer's fetches eventually succeed. This is violated if, at the end of the run, a running \
         consumer's last three fetches of a readable offset all failed because of a disconnect",
    broken: "a consumer fetches the same offset forever",
    also_called: "Liveness: fetches make progress",
    ..Property::liveness(PropertyIndex::fetch_progress)
};

/// The number of failed fetches of one offset after which a consumer counts as stuck. One or two can result from a
/// killed broker or a broken connection.
const STUCK_AFTER_FETCHES: u32 = 3;

pub(crate) fn finish(history: &History, context: &mut Context<'_>) {
    let nodes = context.nodes;
    for (node, slot) in (0..).map(NodeId).zip(&nodes.slots).filter(|(_, slot)| slot.status == Status::Up) {
        let Process::Consumer(consumer) = &*slot.process else { continue };
        for committed_log in history.committed_logs() {
            let partition = committed_log.partition;
            let Some(leader) = committed_log.leader() else { continue };
            let Some((position, failed_fetches)) = consumer.lost_fetches(partition) else { continue };
            if failed_fetches >= STUCK_AFTER_FETCHES
                && Some(position) < readable_end(consumer, committed_log, nodes)
            {
                report!(context, &INFO, { partition, offset: position, node },
                    "{node} has sent {failed_fetches} fetches for offset {offset} of {partition} without getting \
                     a response; the high watermark is {high_watermark}.",
                    high_watermark = leader.high_watermark);
            }
        }
    }
}
