//! The known flaw `first-commit`: a consumer skips records.
//!
//! No node can mark it. A consumer that resets its position cannot know that another member has started earlier.

use crate::causes::flaws::prelude::*;
use crate::causes::flaws::shared::groups::{is_about, membership_of};
use crate::language::check::names::ClientKind;
use crate::language::grammar::step::Step;
use crate::language::grammar::words::{Setting, Table};
use kafka::collections::SortedMap;
use kafka::command::Delivery;

pub const FLAW: Known = Known {
    name: "first-commit",
    source: "KAFKA-1760",
    about: "A group with auto.offset.reset=latest that loses a partition before its first commit starts at the end of \
        the log again, and skips the records in between.",
    end: End::Never,
    subject: Subject::Members,
    violates: &["at-least-once"],
    evidence: Evidence::replayed(reset_before_first_commit).explaining(&["at-least-once"]),
    without: with_earliest_reset,
};

pub const DETAILS: Details = Details {
    consequence: "a consumer skips records",
    needs: "`latest`, and a failure before the first commit",
    clusters: "all",
    description: "A group with `auto.offset.reset=latest` loses a partition before its first commit. It starts at the \
        end of the log again, and skips the records in between.",
    source: "`auto.offset.reset` applies whenever a group has no committed offset.",
    scenarios: &["groups/restart-before-first-commit"],
    prevention: "use `earliest`, or set the offsets before the group starts.",
    test: "the plan with `auto.offset.reset=earliest`. In the failing run, the group must have reset its position \
        twice without a commit.",
    real_remark: None,
};

/// Returns a copy of the test case in which a group without a committed offset starts at the beginning of the log. This
/// change also hides any other failure in which a group has lost its offset.
fn with_earliest_reset(case: &Case) -> Option<Case> {
    let mut plan = case.plan.clone();
    let has_group = |settings: &Table<Setting>| settings.get("group.id").is_some();
    let has_default_group = has_group(&plan.cluster.consumers.settings);
    let steps = all_steps(&plan.steps);
    for (name, client) in &mut plan.cluster.clients.0 {
        // A share consumer refuses the setting.
        if steps.iter().any(|step| matches!(step, Step::ShareSubscribe(share) if share.by.0.contains(name))) {
            continue;
        }
        let is_consumer = ClientKind::of_client(name, client) == Some(ClientKind::Consumer);
        if is_consumer && (has_default_group || has_group(&client.settings)) {
            client.settings.replace("auto.offset.reset", "earliest");
        }
    }
    case.with_other_plan(plan)
}

/// Searches the failing run for a group without a committed offset that applied `auto.offset.reset` a second time, and
/// passed the skipped record.
fn reset_before_first_commit(run: &Run<'_>, violation: &Finding) -> Option<String> {
    let partition = violation.partition();
    // Where each group without a committed offset has started last. Its earlier offsets may have expired.
    let mut starts = SortedMap::new();
    run.first(|world| {
        let groups = world.nodes.brokers().flat_map(|(_, broker)| broker.groups().groups());
        for group in groups.filter(|it| it.offsets.contains_key(&partition)) {
            starts.remove(&group.name);
        }
        world.deliveries().iter().find_map(|(node, delivery)| {
            let Delivery::PositionReset { partition: of, from: None, to } = delivery else { return None };
            let group = membership_of(world, *node).filter(|_| *of == partition)?.group();
            let earlier = starts.insert(group.clone(), *to)?;
            ((earlier..*to).contains(&violation.offset()) && is_about(violation, group)).then(|| {
                let millis = world.now().millis();
                format!("Group {group} had not committed yet, and started {partition} again at offset {to} at {millis} ms.")
            })
        })
    })
}
