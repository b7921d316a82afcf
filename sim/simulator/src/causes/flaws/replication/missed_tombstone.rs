//! The known flaw `missed-tombstone`: replicas of a compacted topic differ.

use crate::causes::cleanup::{DEFAULT_DELETE_RETENTION, relies_on_compaction};
use crate::causes::flaws::prelude::*;
use crate::language::grammar::step::Step;
use crate::language::grammar::words::Setting;
use kafka::collections::SortedSet;

pub const FLAW: Known = Known {
    name: "missed-tombstone",
    source: "KIP-534",
    about: "The cleaner removes tombstones and transaction markers after delete.retention.ms, even if a replica has \
        not copied them. That replica keeps the deleted value, or ends the transaction differently, and rejoins the \
        ISR.",
    end: End::Never,
    subject: Subject::Compacting,
    violates: &["compacted-replicas-agree"],
    // A change that shifts when tombstones expire hides the flaw.
    evidence: Evidence::marked(
        &[Part::Log, Part::Topic],
        "{node} missed a tombstone or a marker between offsets {offset} and {last_offset} of {partition}.",
    )
    .only_if(has_missed_ending)
    .explaining(&["compacted-replicas-agree"])
    .hidden_by(Changes::Any),
    without: with_tombstones_kept,
};

pub const DETAILS: Details = Details {
    consequence: "replicas of a compacted topic differ",
    needs: "a replica that is absent for `delete.retention.ms`",
    clusters: "all",
    description: "The cleaner removes a tombstone or a transaction marker after `delete.retention.ms`, even if an \
        absent replica has not copied it. That replica returns, fetches across the gap and rejoins the ISR. Nothing \
        compares it with the leader. When it becomes leader, a deleted key is back, aborted records are visible, \
        committed records are hidden, or a transaction stays open for ever.",
    source: "`Cleaner.cleanInto` decides from the local log and its timestamps alone. A follower's \
        `UnifiedLog.appendAsFollower` accepts a gap in the offsets. KIP-534 (3.1) changed how the time is measured, \
        and not whether replicas are awaited. Up to 3.0 a log without new records keeps its tombstones.",
    scenarios: &[
        "log/replicas-differ-deleted-key-returns",
        "log/replicas-differ-aborted-record-commits",
        "log/replicas-differ-committed-record-aborts",
        "log/replicas-differ-transaction-never-ends",
    ],
    prevention: "set `delete.retention.ms` above the longest absence of a broker. After a longer absence, delete the \
        broker's replicas of compacted topics before it starts.",
    test: "the plan with a `delete.retention.ms` of 100 years. In the failing run, a replica must have skipped the \
        tombstone of one of its values, or the marker of one of its open transactions.",
    real_remark: Some("All four forms occur with Kafka's own log and cleaner classes of 2.8.2 and 4.4.0."),
};

const DELETE_RETENTION: &str = "delete.retention.ms";

/// A value of 100 years for `delete.retention.ms`, so that the log cleaner never removes a tombstone or transaction
/// marker during a simulation.
const FOREVER: &str = "3153600000000";

/// Returns a copy of the test case in which compaction keeps all tombstones and transaction markers. Returns `None` if
/// the scenario does not rely on compaction.
fn with_tombstones_kept(case: &Case) -> Option<Case> {
    let mut plan = Some(&case.plan).filter(|plan| relies_on_compaction(plan))?.clone();
    if plan.cluster.settings.get(DEFAULT_DELETE_RETENTION).is_some() {
        plan.cluster.settings.replace(DEFAULT_DELETE_RETENTION, FOREVER);
    }
    for (_, spec) in &mut plan.cluster.topics.0 {
        spec.settings.replace(DELETE_RETENTION, FOREVER);
    }
    plan.steps = replace_steps(&plan.steps, &mut |step| {
        let mut step = step.clone();
        match step.bare_mut() {
            Step::CreateTopic(create) => create.spec.settings.replace(DELETE_RETENTION, FOREVER),
            Step::Set(change) => {
                for (_, value) in change.settings.0.iter_mut().filter(|(name, _)| name == DELETE_RETENTION) {
                    *value = Some(Setting(FOREVER.to_owned()));
                }
            }
            _ => {}
        }
        vec![step]
    });
    case.with_other_plan(plan)
}

/// Returns whether the marked gap had a tombstone of an earlier value, or the marker of an open transaction. If
/// replicas differ, the tombstone must belong to the value in which they do. A missed marker can affect any key.
fn has_missed_ending(mark: &Mark, violation: &Finding, world: &World) -> bool {
    let Some(cleanup) = world.checks.history.cleanups.get(violation.partition()) else { return false };
    let Some(gap) = &mark.subject.offsets else { return false };
    let differing = FLAW.violates.contains(&violation.property).then_some(violation.offset());
    let mut open_transactions = SortedSet::new();
    for (batch, content) in cleanup.contents.iter().take_while(|(batch, _)| batch.base_offset <= *gap.end()) {
        if batch.base_offset >= *gap.start() {
            if batch.is_control
                && cleanup.cleaned.contains_key(batch)
                && open_transactions.contains(&content.producer)
            {
                return true;
            }
        } else if batch.is_control {
            open_transactions.remove(&content.producer);
        } else {
            if batch.is_transactional {
                open_transactions.insert(content.producer);
            }
            let values = content.records.iter().filter(|record| !record.is_tombstone);
            let related = values.filter(|value| differing.is_none_or(|offset| offset == value.offset));
            let tombstones = related.filter_map(|value| cleanup.expired_tombstones.get(value.key.as_ref()?));
            if tombstones.flatten().any(|tombstone| gap.contains(tombstone)) {
                return true;
            }
        }
    }
    false
}
