//! Finds out whether a scenario deletes or compacts records, and changes it so that it deletes none.

use super::case::Case;
use super::prevention::{all_steps, replace_steps};
use crate::language::grammar::file::Scenario;
use crate::language::grammar::step::Step;
use crate::language::grammar::words::Setting;

pub(super) const DEFAULT_DELETE_RETENTION: &str = "log.cleaner.delete.retention.ms";

/// Returns whether any non-internal topic is compacted at any time in a scenario.
fn has_compacted_topic(plan: &Scenario) -> bool {
    const POLICY: &str = "cleanup.policy";
    let compacts =
        |policy: Option<&Setting>| policy.is_some_and(|Setting(policy)| policy.contains("compact"));
    let mut topics = plan.cluster.topics.0.iter().filter(|(name, _)| !name.starts_with("__"));
    compacts(plan.cluster.settings.get("log.cleanup.policy"))
        || topics.any(|(_, spec)| compacts(spec.settings.get(POLICY)))
        || all_steps(&plan.steps).iter().any(|step| match step.bare() {
            Step::CreateTopic(create) => compacts(create.spec.settings.get(POLICY)),
            Step::Set(change) => compacts(change.settings.get(POLICY).and_then(Option::as_ref)),
            _ => false,
        })
}

/// Returns whether a scenario compacts an application's topic, or sets how long the internal topics keep tombstones.
pub(super) fn relies_on_compaction(plan: &Scenario) -> bool {
    has_compacted_topic(plan) || plan.cluster.settings.get(DEFAULT_DELETE_RETENTION).is_some()
}

/// Returns whether a scenario has retention limits or compaction, which change the logs of an idle cluster.
pub(crate) fn cleans_up(plan: &Scenario) -> bool {
    let topics = plan.cluster.topics.0.iter().map(|(_, topic)| &topic.settings);
    let mut settings = topics.chain([&plan.cluster.settings]).flat_map(|settings| &settings.0);
    settings.any(|(name, _)| is_retention_limit(name)) || has_compacted_topic(plan)
}

/// Returns whether a setting of a broker or a topic limits the age or the size of logs.
fn is_retention_limit(name: &str) -> bool {
    name.trim_start_matches("log.").starts_with("retention.") && !name.contains("check")
}

/// Returns a copy of the test case in which neither retention nor DeleteRecords deletes a record. Returns `None` if the
/// scenario has no retention limit and no DeleteRecords. The change also hides any other failure that needs a deletion.
pub(super) fn without_deletion(case: &Case) -> Option<Case> {
    let mut plan = case.plan.clone();
    plan.cluster.settings.0.retain(|(name, _)| !is_retention_limit(name));
    for (_, topic) in &mut plan.cluster.topics.0 {
        topic.settings.0.retain(|(name, _)| !is_retention_limit(name));
    }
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
