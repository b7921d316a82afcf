//! `isr-entry`: a leader adds a follower to the ISR only if the follower has caught up. The follower must have reached
//! both the leader's high watermark and the start offset of the leader's epoch.
//!
//! A new leader's high watermark may be below records that the previous leader committed. All of those records are
//! below the start of the new epoch (KAFKA-7128).
//!
//! The checker uses what the leader knew when it proposed the ISR change. The leader cannot know what the follower has
//! lost since its last fetch.

use crate::checkers::findings::{Context, Property, PropertyIndex, report};
use crate::history::observation::committed_log::CommittedLog;
use crate::history::observation::history::Change;
use kafka::broker::replica::view::ReplicaView;
use kafka::era::Release;

pub(crate) const INFO: Property = Property {
    name: "isr-entry",
    claim: "a leader adds a follower to the ISR only if the follower has reached the leader's high \
         watermark and the start of the leader's epoch",
    broken: "a follower joins the ISR although it lacks records that may be committed",
    source: "KAFKA-7128",
    ..Property::mechanism(PropertyIndex::isr_entry, Release::new(2, 0, 1))
};

#[inline]
pub(crate) fn on_change(
    change: &Change,
    view: &ReplicaView<'_>,
    committed_log: &CommittedLog,
    context: &mut Context<'_>,
) {
    for member in &change.admitted {
        let Some(remote) = view.followers.iter().find(|remote| remote.broker == *member) else { continue };
        let Some(required) = view.epoch_start.map(|start| start.max(view.high_watermark)) else { continue };
        if remote.log_end < required {
            report!(context, &INFO, {
                    partition: committed_log.partition,
                    offset: remote.log_end,
                    node: *member,
                    peer: change.node,
                },
                "{partition}: {peer} adds {node} to the ISR, although that follower's log ends at offset \
                 {offset}. To join, it must reach offset {required}.");
        }
    }
}
