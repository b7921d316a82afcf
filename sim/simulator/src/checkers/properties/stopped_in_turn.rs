//! `stopped-in-turn`: a delayed StopReplica request must not delete a replica that has since been assigned to the
//! partition again.
//!
//! A StopReplica request carries the leader epoch in which the controller sent it (KIP-570). A replica that knows a
//! newer epoch must reject the request.
//!
//! When a replica is deleted, the checker finds the last epoch in which the replica was unassigned or being removed.
//! The deletion is a violation if the replica's own leader epoch is newer.

use crate::checkers::findings::{Context, Property, PropertyIndex, report};
use crate::history::observation::committed_log::CommittedLog;
use crate::history::observation::stale_stops::Untimely;
use kafka::era::Release;

pub(crate) const INFO: Property = Property {
    name: "stopped-in-turn",
    claim: "no replica of a topic that stays is deleted by a StopReplica request that is older than the replica's \
         current assignment",
    broken: "a replica is deleted by a stale StopReplica request",
    source: "KIP-570",
    ..Property::mechanism(PropertyIndex::stopped_in_turn, Release::new(2, 6, 0))
};

pub(crate) fn on_deletion(committed_log: &mut CommittedLog, context: &mut Context<'_>) {
    let Some(Untimely { node, epoch }) = committed_log.untimely.take() else { return };
    let partition = committed_log.partition;
    report!(context, &INFO, { partition, node, place: (partition, committed_log.committed_end()) },
        "{partition}: a stale StopReplica request deleted the replica on {node}. The replica was in leader epoch \
         {epoch}, and the request was sent in an earlier epoch.");
}
