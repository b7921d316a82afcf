//! The known flaw `unflushed-time-index`: retention deletes records too early.
//!
//! No node can mark it. It happens in the file system, while the broker is off.

use crate::causes::flaws::prelude::*;

pub const FLAW: Known = Known {
    name: "unflushed-time-index",
    source: "KIP-33",
    about: "If all records of a segment are flushed before it is rolled, the last entry of its time index is not. \
        After a power failure, retention can take the segment for older than it is. The flaw was not reproduced on \
        real brokers.",
    end: End::Never,
    subject: Subject::Storing,
    violates: &["retention-allows"],
    evidence: Evidence::replayed(largest_timestamp_lost).explaining(&["retention-allows"]),
    without: |case| written_back_by(case, false),
};

pub const DETAILS: Details = Details {
    consequence: "retention deletes records too early",
    needs: "a power failure soon after a roll",
    clusters: "`flush.messages` or `flush.ms`",
    description: "A roll adds a segment's largest timestamp to its time index. If all records are flushed already, the \
        flush after the roll does nothing. A power failure can then lose that entry, and a segment below the recovery \
        point is not recovered. Retention uses an earlier entry, or the modification time of the file.",
    source: "`UnifiedLog.flush` does nothing up to the recovery point, and `AbstractIndex.close` does not flush \
        (4.3.0).",
    scenarios: &["log/time-index-lost-by-power-loss"],
    prevention: "leave `flush.messages` and `flush.ms` at their defaults.",
    test: "the brokers flush their page caches before a power failure. In the failing run, a restart must have lowered \
        the largest timestamp of the segment.",
    real_remark: Some("The power failure of `trial confirm` keeps what was written to a mapped index."),
};

/// Searches the failing run for a restart that lowered the largest timestamp of the segment with the deleted record.
fn largest_timestamp_lost(run: &Run<'_>, violation: &Finding) -> Option<String> {
    let partition = violation.partition();
    let node = violation.subject.node.filter(|_| violation.property == "retention-allows")?;
    let mut last_seen = None;
    run.first(|world| {
        let log = world.nodes.broker(node)?.replica(partition)?.log;
        let segment = *log.segments().take_while(|segment| segment.base <= violation.offset()).last()?;
        let life = world.checks.history.get(partition)?.replicas.iter().find(|it| it.node == node)?.life;
        let (earlier_life, earlier) = last_seen.replace((life, segment))?;
        let is_lost = life != earlier_life
            && (segment.base, segment.size) == (earlier.base, earlier.size)
            && segment.largest_timestamp.timestamp < earlier.largest_timestamp.timestamp;
        is_lost.then(|| {
            let name = world.nodes.name(node);
            format!(
                "{name} restarted without the largest timestamp of segment {} of {partition}.",
                segment.base
            )
        })
    })
}
