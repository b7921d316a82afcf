//! Finds the settings that allow a loss or an outage. Many of these need a rarer failure than the standard incidents.

use super::incidents::Subject;
use crate::tools::upgrade::{Features, producers_with_weak_acks};

/// Returns one sentence for each risk.
pub(super) fn of(Subject { cluster: ready, minimums, .. }: &Subject) -> Vec<String> {
    let cluster = &ready.scenario().cluster;
    // The topics for which `is_risky` holds. It takes the replication factor and `min.insync.replicas`.
    let topics = |is_risky: fn(usize, usize) -> bool| {
        let risky = cluster.topics.0.iter().filter(|(name, spec)| {
            let replicas = spec.assignment.iter().flatten().next().map_or(1, Vec::len);
            minimums.get(name).is_some_and(|minimum| is_risky(replicas, *minimum))
        });
        risky.map(|(name, _)| name.as_str()).collect::<Vec<_>>()
    };
    let mut single = topics(|replicas, _| replicas == 1);
    let has_single_offsets =
        cluster.settings.get("offsets.topic.replication.factor").is_some_and(|factor| factor.0.trim() == "1");
    single.extend(has_single_offsets.then_some("__consumer_offsets"));
    let risks = [
        (
            "Without acks=all, a leader that fails can lose acknowledged records",
            producers_with_weak_acks(ready),
        ),
        ("A partition with one replica is offline while its broker is down, and can lose records", single),
        (
            "With min.insync.replicas=1, a leader that is alone in the ISR acknowledges records that only it has",
            topics(|replicas, minimum| replicas > 1 && minimum == 1),
        ),
        (
            "With min.insync.replicas at the replication factor, writes stop whenever one replica is down",
            topics(|replicas, minimum| replicas > 1 && minimum >= replicas),
        ),
    ];
    let risks =
        risks.into_iter().filter(|(_, names)| !names.is_empty()).map(|(risk, names)| match names.len() {
            1 => format!("{risk} ({})", names[0]),
            count => format!(
                "{risk} ({first_name} and {other_count} more)",
                first_name = names[0],
                other_count = count - 1
            ),
        });
    let unclean = "An unclean leader election, which is enabled, can lose acknowledged records";
    risks.chain(Features::of(ready).unclean_election.then(|| unclean.to_owned())).collect()
}
