//! `stable-offset-monotone`: a leader's last stable offset never decreases within one leader epoch.
//!
//! Every transaction below the last stable offset is complete. If that offset decreased, a `read_committed` consumer
//! could have received records of an open transaction.

use crate::checkers::findings::{Context, Property, PropertyIndex, report};
use crate::history::observation::committed_log::CommittedLog;
use crate::history::observation::history::Change;
use kafka::broker::replica::view::{ReplicaView, Role};
use kafka::collections::SortedMap;
use kafka::ids::{NodeId, Offset, TopicPartition};
use std::sync::Arc;

pub(crate) const INFO: Property = Property {
    name: "stable-offset-monotone",
    claim: "a leader's last stable offset never decreases within one leader epoch",
    broken: "a leader's last stable offset decreases",
    also_called: "LsoMonotone",
    source: "KIP-98",
    ..Property::promise(PropertyIndex::stable_offset_monotone)
};

/// The last stable offset (LSO) of each leader. A leader has an entry only while its LSO is below its high watermark.
#[derive(Clone, Default, Debug)]
pub struct StableOffsetMonotone {
    held_back: Arc<SortedMap<(TopicPartition, NodeId), Offset>>,
}

impl StableOffsetMonotone {
    pub fn on_change(
        &mut self,
        change: &Change,
        view: &ReplicaView<'_>,
        committed_log: &CommittedLog,
        context: &mut Context<'_>,
    ) {
        self.on_offset(change, view.log.last_stable_offset(view.high_watermark), committed_log, context);
    }

    /// Checks that a leader's new last stable offset (`now`) is not lower than its previous one.
    #[inline]
    pub fn on_offset(
        &mut self,
        change: &Change,
        now: Offset,
        committed_log: &CommittedLog,
        context: &mut Context<'_>,
    ) {
        let key = (committed_log.partition, change.node);
        let seen = &committed_log.replicas[change.index];
        let is_held_back = seen.role == Role::Leader && now < seen.high_watermark;
        let before = match self.held_back.contains_key(&key) || is_held_back {
            false => None,
            true => {
                let held_back = Arc::make_mut(&mut self.held_back);
                if is_held_back { held_back.insert(key, now) } else { held_back.remove(&key) }
            }
        };
        let Some(before) = before.or(change.high_watermark_before) else { return };
        if seen.role == Role::Leader && !change.role_changed && now < before {
            report!(context, &INFO, { partition: committed_log.partition, offset: now, node: change.node },
                "{partition}: the last stable offset of the leader {node} decreased from {before} to {offset} in \
                 leader epoch {epoch}.",
                epoch = seen.leader_epoch);
        }
    }
}
