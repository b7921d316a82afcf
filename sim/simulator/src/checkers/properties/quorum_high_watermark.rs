//! `quorum-high-watermark`: the high watermark of the metadata quorum never decreases.
//!
//! A new leader has no high watermark at first. Its first one is higher than that of every earlier leader, because a
//! record of its own epoch is committed by then.

use super::committed_metadata::{self, Exception};
use crate::checkers::findings::{Context, Property, PropertyIndex, report};
use crate::history::observation::quorum_seen::{Leading, QuorumSeen};
use kafka::era::Release;
use kafka::raft::metadata_log::MetadataLog;

pub(crate) const INFO: Property = Property {
    name: "quorum-high-watermark",
    claim: "the high watermark of the metadata quorum never decreases, even across a leader change",
    broken: "the high watermark of the metadata quorum decreases",
    also_called: "Kafka's Raft simulation test calls this property MonotonicHighWatermark",
    source: "KIP-595",
    scope: "It is checked only with KRaft.",
    exceptions: committed_metadata::INFO.exceptions.shared(),
    ..Property::mechanism(PropertyIndex::quorum_high_watermark, Release::new(3, 3, 0))
};

pub fn on_leading(leading: &Leading<'_>, seen: &QuorumSeen, context: &mut Context<'_>) {
    let Some(now) = leading.high_watermark.filter(|now| *now < seen.high_watermark) else { return };
    if !leading.is_newest || context.excuses(Exception::MajorityLostData, seen.is_excused(context.nodes)) {
        return;
    }
    report!(context, &INFO, { partition: MetadataLog::partition(), offset: now, node: leading.node },
        "{node} leads the quorum in epoch {epoch} with high watermark {offset}, but the high watermark had \
         already reached {before}.",
        epoch = leading.epoch, before = seen.high_watermark);
}
