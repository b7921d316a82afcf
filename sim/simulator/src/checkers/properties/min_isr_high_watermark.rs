//! `min-isr-high-watermark`: the high watermark does not advance while the ISR is smaller than `min.insync.replicas`.
//!
//! Up to 3.6 it did advance, so a record whose send had an unknown outcome could be read and then lost (KAFKA-15583).

use crate::checkers::findings::{Context, Property, PropertyIndex, report};
use crate::history::observation::committed_log::CommittedLog;
use crate::history::observation::history::Change;
use kafka::broker::replica::view::Role;
use kafka::era::Release;

pub(crate) const INFO: Property = Property {
    name: "min-isr-high-watermark",
    claim: "the high watermark does not advance while the ISR is smaller than min.insync.replicas",
    broken: "the high watermark advances while the ISR is smaller than min.insync.replicas",
    also_called: "HwMinIsr",
    source: "KIP-966, KAFKA-15583",
    ..Property::mechanism(PropertyIndex::min_isr_high_watermark, Release::new(3, 7, 0))
};

#[inline]
pub fn on_change(change: &Change, committed_log: &mut CommittedLog, context: &mut Context<'_>) {
    let seen = &committed_log.replicas[change.index];
    let Some(before) = change.high_watermark_before else { return };
    if seen.role != Role::Leader || change.role_changed || seen.high_watermark <= before {
        return;
    }
    let size = seen.isr.len();
    let minimum = committed_log.min_insync_replicas;
    let now = seen.high_watermark;
    if size < minimum {
        report!(context, &INFO, { partition: committed_log.partition, offset: before, node: change.node },
            "{partition}: {node} moved its high watermark from {offset} to {now} with an ISR of size {size}; \
             min.insync.replicas is {minimum}.");
    }
}
