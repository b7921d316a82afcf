//! Evaluates the condition `segments`: how a replica's log is divided into segments.

use super::Evaluate;
use crate::base::layout::counted;
use crate::language::check::claims::segments::listed;
use crate::language::grammar::condition::claim;
use crate::language::grammar::condition::segments::SegmentsAre;
use crate::language::grammar::words::{Partition, Role};
use crate::language::syntax::problem::Problem;
use crate::runner::watch::Watch;
use kafka::ids::NodeId;

/// Returns the node that hosts the replica to check: the broker that `at` refers to, or by default the partition's
/// leader.
pub(super) fn host(at: Option<&Role>, of: Partition, watch: &Watch<'_>) -> Result<NodeId, Problem> {
    watch.observed().find(at.unwrap_or(&Role::Leader(of.0)))
}

/// Returns whether `value` satisfies three optional limits: an exact value, a minimum and a maximum.
fn is_within(value: u64, [exactly, least, most]: [Option<u64>; 3]) -> bool {
    exactly.is_none_or(|wanted| value == wanted)
        && least.is_none_or(|least| value >= least)
        && most.is_none_or(|most| value <= most)
}

impl Evaluate<SegmentsAre> for claim::Segments {
    fn holds(are: &SegmentsAre, watch: &Watch<'_>) -> bool {
        let Ok(node) = host(are.at.as_ref(), are.of, watch) else { return false };
        let Some(view) = watch.observed().replica(node, are.of.0) else { return false };
        let bases = || view.log.segments().map(|segment| segment.base.0);
        is_within(view.log.segment_count() as u64, are.counts())
            && is_within(view.log.size(), are.sizes())
            && are.base_offsets.as_ref().is_none_or(|wanted| bases().eq(wanted.iter().copied()))
    }

    fn what_is(are: &SegmentsAre, watch: &Watch<'_>) -> Vec<String> {
        let node = match host(are.at.as_ref(), are.of, watch) {
            Ok(node) => node,
            Err(problem) => return vec![problem.what],
        };
        let Some(view) = watch.observed().replica(node, are.of.0) else {
            return vec![watch.observed().replica_in_words(node, are.of.0)];
        };
        vec![format!(
            "the log of {partition} on {broker} has {segments} with {bytes} in total, at the base offsets [{bases}]",
            partition = are.of,
            broker = watch.world.nodes.name(node),
            segments = counted(view.log.segment_count() as u64, "segment", "segments"),
            bytes = counted(view.log.size(), "byte", "bytes"),
            bases = listed(view.log.segments().map(|segment| segment.base.0)),
        )]
    }
}
