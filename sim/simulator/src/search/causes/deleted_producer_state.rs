//! Recognizes failures caused by the known Kafka bug `deleted-producer-state`. This module can change a scenario to
//! prevent the bug, and can search a run for evidence of it.
//!
//! A replica learns a producer's sequence numbers only from the batches that it copies. It therefore knows nothing of a
//! batch that was deleted before it could be copied. If that replica becomes the leader, it appends the producer's
//! retry of the batch as a duplicate.

use super::case::Case;
use super::prevention::replace_steps;
use crate::observers::checkers::Violation;
use crate::observers::checkers::properties::were_sent_alike;
use crate::scenarios::step::Step;
use crate::simulation::World;

/// Returns whether a setting of a broker or a topic limits the age or the size of logs.
pub(super) fn is_retention_limit(name: &str) -> bool {
    name.trim_start_matches("log.").starts_with("retention.") && !name.contains("check")
}

/// Returns a copy of the test case in which neither retention nor DeleteRecords deletes a record. Returns `None` if the
/// scenario has no retention limit and no DeleteRecords. The change also hides any other failure that needs a deletion.
pub(super) fn without_deletion(case: &Case) -> Option<Case> {
    let mut plan = case.plan.clone();
    plan.cluster.settings.0.retain(|(name, _)| !is_retention_limit(name));
    plan.cluster
        .topics
        .0
        .iter_mut()
        .for_each(|(_, topic)| topic.settings.0.retain(|(name, _)| !is_retention_limit(name)));
    plan.steps = replace_steps(&plan.steps, &mut |step| {
        let mut step = step.clone();
        match step.bare_mut() {
            Step::DeleteRecords(_) => return Vec::new(),
            Step::CreateTopic(create) => create.spec.settings.0.retain(|(name, _)| !is_retention_limit(name)),
            Step::Set(change) => {
                change.settings.0.retain(|(name, _)| !is_retention_limit(name));
                if change.settings.0.is_empty() {
                    return Vec::new();
                }
            }
            _ => {}
        }
        vec![step]
    });
    (plan != case.plan).then(|| {
        plan.cluster.settings.replace("log.retention.ms", "-1");
        Case { plan, ..case.clone() }
    })
}

/// Looks for evidence that a retried batch was appended twice because its first copy had already been deleted.
/// `violation` must report a duplicate batch, and the first copy must be below the leader's log start offset. Returns a
/// sentence that describes the evidence. `world` is the simulation state at the time of the violation.
pub(super) fn evidence(world: &World, violation: &Violation) -> Option<String> {
    let partition = violation.partition;
    let committed_log =
        world.checks.history.get(partition).filter(|_| violation.property == "exactly-once-append")?;
    let (again, leader) = (
        committed_log.committed_at(violation.offset)?.batch,
        &committed_log.replicas[committed_log.current_leader()?],
    );
    let mut deleted =
        committed_log.committed.iter().map(|old| old.batch).take_while(|old| old.last_offset < leader.start);
    let first = deleted.find(|old| were_sent_alike(partition, old, &again, &world.checks.ledger))?;
    Some(format!(
        "The batch at offset {offset} of {partition} was deleted before its retry arrived: the log of the leader, \
         {broker}, starts at offset {start}.",
        offset = first.base_offset,
        broker = world.nodes.name(leader.node),
        start = leader.start
    ))
}
