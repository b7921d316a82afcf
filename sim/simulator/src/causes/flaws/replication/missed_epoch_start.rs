//! The known flaw `missed-epoch-start`: a replica keeps uncommitted records.

use crate::causes::cleanup::relies_on_compaction;
use crate::causes::flaws::prelude::*;
use kafka::broker::replica::view::Role;
use kafka::ids::Offset;

pub const FLAW: Known = Known {
    name: "missed-epoch-start",
    source: "KIP-101",
    about: "If compaction has removed the first batches of a leader epoch, a follower records too high a start offset \
        for that epoch. When that follower becomes the leader, it lets the previous leader rejoin the ISR with \
        uncommitted records.",
    end: End::Never,
    subject: Subject::Compacting,
    violates: &["log-matching", "prefix-per-epoch"],
    evidence: Evidence::marked(
        &[Part::Log, Part::Topic],
        "{node} took offset {last_offset} of {partition} for the start of an epoch that had begun in a gap.",
    )
    .only_if(has_epoch_begun_earlier)
    .explaining(&["log-matching", "prefix-per-epoch"]),
    without: without_compaction,
};

pub const DETAILS: Details = Details {
    consequence: "a replica keeps uncommitted records",
    needs: "compaction, two leader changes",
    clusters: "from 0.11",
    description: "A follower learns where a leader epoch starts from the first batch of that epoch that it copies. If \
        compaction has removed the first batches, it records a later offset. When it becomes leader, it reports too \
        high an end offset for the previous epoch. The leader of that previous epoch returns, keeps its uncommitted \
        records, and rejoins the ISR.",
    source: "`UnifiedLog.append` passes the base offset of each batch to `assignEpochStartOffset`. A follower never \
        asks its leader for the start of an epoch that it skipped. `LeaderEpochFileCache.endOffsetFor` returns the \
        recorded start of the next epoch.",
    scenarios: &["log/compaction-hides-epoch-start"],
    prevention: "set `min.compaction.lag.ms` above the longest absence of a broker.",
    test: "the plan with `log.cleaner.enable=false`. In the failing run, a follower must have passed a gap in \
        which a leader epoch started.",
    real_remark: None,
};

/// Returns a copy of the test case with the log cleaner disabled, or `None` if it does not rely on compaction. A
/// failure that depends on compaction does not occur in the copy.
fn without_compaction(case: &Case) -> Option<Case> {
    if relies_on_compaction(&case.plan) { without_cleaner(case) } else { None }
}

/// Returns whether a leader epoch has started within the marked gap. If logs differ, they must do so in that gap.
/// Any other violation needs the follower to have led since, because only a leader reports where an epoch ends.
fn has_epoch_begun_earlier(mark: &Mark, violation: &Finding, world: &World) -> bool {
    let Some(gap) = &mark.subject.offsets else { return false };
    let Some(log) = world.checks.history.get(violation.partition()) else { return false };
    let epoch_before = |offset: &Offset| log.committed_with(Offset(offset.0 - 1)).map(|old| old.batch.epoch);
    let missed_epoch = epoch_before(gap.end());
    let is_related = if FLAW.violates.contains(&violation.property) {
        gap.contains(&violation.offset())
    } else {
        log.replica(mark.node).is_some_and(|seen| seen.role == Role::Leader)
            || log.appenders.iter().any(|(epoch, node)| *node == mark.node && Some(*epoch) > missed_epoch)
    };
    is_related && epoch_before(gap.start()) < missed_epoch
}
