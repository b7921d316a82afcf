//! Finds the settings that allow a loss or an outage. Many of these need a rarer failure than the standard incidents.

use crate::scenarios::validate::ValidScenario;
use crate::scenarios::words::{Setting, Table};
use crate::tools::upgrade::{Features, producers_with_weak_acks};

/// Returns one sentence for each risk. The replicas of the file's topics must have been assigned.
pub(super) fn of(ready: &ValidScenario) -> Vec<String> {
    let cluster = &ready.scenario().cluster;
    let number = |settings: &Table<Setting>, name: &str| settings.get(name)?.0.trim().parse::<usize>().ok();
    // The topics for which `is_risky` holds. It takes the replication factor and `min.insync.replicas`.
    let topics = |is_risky: fn(usize, usize) -> bool| {
        let risky = cluster.topics.0.iter().filter(|(_, spec)| {
            let replicas = spec.assignment.iter().flatten().next().map_or(1, Vec::len);
            let minimum = [&spec.settings, &cluster.settings].into_iter().find_map(|it| number(it, MINIMUM));
            is_risky(replicas, minimum.unwrap_or(1))
        });
        risky.map(|(name, _)| name.as_str()).collect::<Vec<_>>()
    };
    let mut single = topics(|replicas, _| replicas == 1);
    let has_single_offsets = number(&cluster.settings, "offsets.topic.replication.factor") == Some(1);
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

const MINIMUM: &str = "min.insync.replicas";
